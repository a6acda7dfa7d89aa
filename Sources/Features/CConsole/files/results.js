// The rows of a search, page by page, with the line above them that counts them.

import { Refusal, baseURL, search, session } from "./api.js";
import { askForColumns } from "./columns.js";
import { copy, make, plural } from "./dom.js";
import { earlierMatches, searchesEarlierVersions } from "./earlier-matches.js";
import { readOneNode } from "./outage.js";
import { isEdge, lastDays, periodWords } from "./period.js";
import { adding, address, asOf, bodyParameters, removing, words } from "./query.js";
import { eventRow, eventTable } from "./rows.js";
import { queryRemark } from "./searchbox.js";
import { may, who } from "./session.js";
import { similarMatches } from "./similar-matches.js";
import { quote } from "./syntax.js";
import { whole } from "./time.js";
import { currentVisit } from "./visits.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row */

/** Rows of the first page, which should come soon, of a further page, and of the largest that the server returns. */
const [FIRST_PAGE, NEXT_PAGE, LARGEST_PAGE] = [50, 200, 1000];
/** A search that ran out of time is continued so often, while it has found fewer than `FEW_ROWS`. */
const [CONTINUATIONS, FEW_ROWS] = [5, 20];
/** Rows are not sorted by the start times that they show. */
const ORDER = ", last recorded first";

/** A sentence for each reason in `may_lack`. Expiry has its own, with a date, below the last row. */
export const MAY_LACK = {
  compacted: "Events may be missing here, because a compaction has removed old events or revisions.",
  erased: "Events may be missing here, because some were erased after that moment.",
  damaged: "Damaged events were skipped, so some may be missing here.",
};

export class Results {
  /** The rows of the previous search stay, dimmed, until the first page arrives. */
  body = make("tbody", { class: "old", "aria-busy": "true", inert: true }, [...document.querySelectorAll(".rows tr[data-id]")]);
  status = make("div", { class: "bar", role: "status" });
  /** How the query was read, or why it may not select what was meant. */
  remark = make("div", { id: "query-remark", role: "status" });
  #more = make("div", { class: "actions" });
  #earlier = make("div");
  #missing = make("div", { id: "may-lack" });
  /**
   * The reasons in `may_lack` of all pages so far.
   * @type {Set<string>}
   */
  #reasons = new Set();
  #total = make("span", { id: "total" });
  #visit = currentVisit();
  /** @type {{ count: number, isExact: boolean } | null} */
  #counted = null;
  /**
   * The last page's response.
   * @type {Row}
   */
  #page = {};
  /**
   * The first rows, whose members are offered as columns.
   * @type {Row[]}
   */
  #sample = [];
  #query;
  #signal;

  /** @param {Query} query @param {AbortSignal} signal */
  constructor(query, signal) {
    this.#query = query;
    this.#signal = signal;
    this.element = make("section", null, this.status, this.#missing, this.#earlier, make("div", { class: "scroller" }, eventTable(this.body, query)), this.#more);
  }

  /** Loads the first rows; after Back, as many as were shown before. */
  loadFirst() { return this.#load(this.#query, Math.max(FIRST_PAGE, this.#visit.rows)); }

  /** @param {number} count of all events that match @param {boolean} isExact otherwise there may be more */
  setTotal(count, isExact) {
    this.#counted = { count, isExact };
    this.#drawTotal();
  }

  /**
   * The live tail has changed the rows, so the total is no longer known.
   * @param {boolean} isTrimmed it removed the last ones: they are searched for again on request
   */
  changed(isTrimmed) {
    this.#counted = null;
    if (!isTrimmed) return;
    this.#offerMore("Show more", () => {
      const last = /** @type {HTMLElement} */ (this.body.lastElementChild).dataset.recorded;
      return this.#load({ ...adding(this.#query, `recorded_until:${last}`), time: this.#query.time }, FIRST_PAGE).catch((error) => {
        // A wrong clock may have misdated the last row. Then all rows are replaced.
        if (error.fault?.attr !== "recorded_until") throw error;
        this.body.inert = true;
        return this.#load(this.#query, this.body.children.length + FIRST_PAGE).finally(() => { this.body.inert = false; });
      });
    });
  }

  /**
   * Appends rows from one node, without a majority, and returns them.
   * @param {Set<string>} seen @param {number} [before]
   */
  async loadFromOneNode(seen, before) {
    const { results, next } = await readOneNode(this.#query, seen, this.#signal, before);
    this.#append(results);
    this.body.removeAttribute("aria-busy");
    const shown = this.body.children.length;
    this.status.replaceChildren(make("span", null, make("b", null, plural(shown, "event")), next === undefined ? "" : " and more", ORDER));
    if (next === undefined) this.#more.replaceChildren(); else this.#offerMore("Show more", () => this.loadFromOneNode(seen, next));
    if (!shown && next === undefined) this.#drawEmpty();
    return results;
  }

  /** @param {Query} query @param {number} wanted rows @param {string} [cursor] */
  async #load(query, wanted, cursor) {
    /** @type {Row[]} */
    const rows = [];
    this.#more.hidden = true;
    this.body.setAttribute("aria-busy", "true");
    try {
      for (let timeouts = 0, next = cursor; timeouts < CONTINUATIONS;) {
        const size = Math.min(wanted - rows.length, LARGEST_PAGE);
        this.#page = await searchPastDamage({ ...bodyParameters(query), "page.size": size, "sort.by": "recorded_at", "sort.order": "desc", "page.seconds": 5, "page.after": next }, this.#signal);
        for (const reason of this.#page.may_lack ?? []) this.#reasons.add(reason);
        query.time ??= this.#page.queryTime;
        if (!next && query === this.#query) this.remark.replaceChildren(...queryRemark(this.#page, query));
        this.#append(this.#page.results);
        rows.push(...this.#page.results);
        next = this.#page.next;
        if (!next || rows.length >= wanted || (!this.#page.complete && this.body.children.length >= FEW_ROWS)) break;
        if (!this.#page.complete) timeouts += 1;
      }
    } finally {
      this.#more.hidden = false;
      this.body.removeAttribute("aria-busy");
    }
    this.#visit.rows = this.body.children.length;
    this.#drawStatus(query);
    if (!this.#page.next) await this.#finish(query);
    return { rows, isAll: !this.#page.next };
  }

  /**
   * Adds what only earlier versions match. "Nothing matches" waits for that, and rows do not.
   * @param {Query} query
   */
  async #finish(query) {
    const ids = new Set([...this.body.querySelectorAll("tr")].map((row) => row.dataset.id));
    const searching = query === this.#query && searchesEarlierVersions(query)
      && earlierMatches(query, ids, this.#signal).then((part) => this.#earlier.replaceChildren(part ?? ""));
    if (ids.size) return;
    await searching;
    if (this.#earlier.querySelector("a")) return;
    const verdict = this.#drawEmpty().querySelector("p");
    similarMatches(query, this.#signal).then((parts) => parts.length && verdict?.replaceWith(make("p", null, "Nothing matches exactly, but these events are similar."), ...parts));
  }

  /** @param {Row[]} rows */
  #append(rows) {
    if (this.body.inert) this.body.replaceChildren();
    this.body.inert = false;
    this.body.classList.remove("old");
    this.#sample = [...this.#sample, ...rows].slice(0, NEXT_PAGE);
    this.body.append(...rows.map((row) => eventRow(row, this.#query)));
  }

  /** @param {Query} query that the last page's cursor belongs to */
  #drawStatus(query) {
    const { next, complete, searched, expired } = this.#page;
    const shown = this.body.children.length;
    const progress = searched ? `, searched ${Math.floor((searched.events / searched.of) * 100)}% of all events` : "";
    this.#drawTotal();
    this.status.replaceChildren(make("span", null, make("b", null, plural(shown, "event")), this.#total, progress, ORDER),
      make("span", { class: "grow" }), make("button", { class: "link", onclick: () => copy(location.href, "Link") }, "Copy link"),
      make("button", { class: "link choose-columns", onclick: () => askForColumns(this.#query, this.#sample) }, "Columns"));
    this.#missing.replaceChildren(...Object.entries(MAY_LACK).filter(([reason]) => this.#reasons.has(reason)).map(([, text]) => make("p", { class: "banner notice" }, text)));
    if (next) this.#offerMore(complete ? "Show more" : "Search further", () => this.#load(query, NEXT_PAGE, next));
    else this.#more.replaceChildren(expired && expired.in_period !== false ? make("p", { class: "soft" }, `Events up to ${whole(expired.recorded_through)} may have been deleted because of their age, or dropped as damaged.`) : "");
  }

  #drawTotal() {
    const { count = 0, isExact = false } = this.#counted ?? {};
    const shown = this.body.children.length;
    const isKnown = isExact ? count >= shown : count > shown;
    this.#total.textContent = !this.#page.next ? "" : isKnown ? ` of ${isExact ? "" : "at least "}${count.toLocaleString("en")}` : this.#page.complete ? " and more" : " so far";
  }

  /** @param {string} label @param {() => Promise<unknown>} onclick */
  #offerMore(label, onclick) { this.#more.replaceChildren(make("button", { onclick }, label)); }

  #drawEmpty() {
    const query = this.#query;
    const message = query.text || query.filters.length ? noMatch(query) : noEvents();
    this.body.append(make("tr", null, make("td", { colspan: 7 + (query.columns?.length ?? 0) }, message)));
    return message;
  }
}

/** @param {Row} body @param {AbortSignal} signal */
function searchPastDamage(body, signal) {
  return search(body, signal).catch((error) => {
    if (!(error instanceof Refusal) || error.reason !== "damaged") throw error;
    return search({ ...body, skip_damaged: true }, signal);
  });
}

/**
 * Offers wider searches.
 * @param {Query} query
 */
function noMatch(query) {
  const [edges, others] = [query.filters.filter(isEdge), query.filters.filter((filter) => !isEdge(filter))];
  const link = (/** @type {string} */ text, /** @type {Query} */ wider) => make("a", { class: "button", href: address(wider) }, text);
  // The page reads "error:timeout" as a member of the notes, but it may be pasted text.
  const member = /^notes\.(\w+:\S+)$/.exec(query.text)?.[1];
  return make("div", { class: "empty" }, make("p", null, "Nothing matches."),
    (query.text || others.length > 0) && (session.asksOneNode || !searchesEarlierVersions(query)) && make("p", null, `The search looks only at the newest revision of each event${asOf(query) ? " at that moment" : ""}.`),
    edges.some((filter) => filter.startsWith("recorded_")) && make("p", null, "An event that was changed later is listed under the time of its last change.", may("audit_events_fmp/history") && !asOf(query) && " To see it as it was, use “As of”."),
    make("p", { class: "actions" }, member && link(`Look for the text “${member}”`, { ...query, text: quote(member) }),
      query.text && link(`Without “${query.text}”`, { ...query, text: "" }), others.map((filter) => link(`Without “${words(filter)}”`, removing(query, filter))),
      edges.length > 0 && [link(`Without “${periodWords(edges)}”`, { ...query, filters: others }), link("In the last 30 days", { ...query, filters: [...others, lastDays(30)] })]),
    make("p", null, make("a", { href: "#/events" }, "Show all events")));
}

/** Events may also have been removed, or belong to another application. */
function noEvents() {
  const title = make("p", null, who().application ? "There are no events that you can see." : "There are no events.");
  // An event that is posted with an administrator's token has no application, so colleagues would not see it.
  if (may("tokens/create")) return make("div", { class: "empty" }, title, make("p", { class: "actions" }, make("a", { class: "button", href: "#/welcome" }, "Connect a script")));
  if (!may("audit_events_fmp/create")) return make("div", { class: "empty" }, title);
  const event = `{"unique_id":"first","script_name":"Hello","host_name":"me","file_name":"none","start_time":"${new Date().toISOString()}"}`;
  return make("div", { class: "empty" }, title, make("p", null, "To send a first one, put your application's token in DAYBOOK_TOKEN and run:"),
    make("pre", null, `curl -H "Authorization: Bearer $DAYBOOK_TOKEN" -H 'Content-Type: application/json' \\\n  -d '${event}' \\\n  ${baseURL()}/api/v1/audit_events_fmp/create`));
}
