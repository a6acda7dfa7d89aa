// Events: found by text and filters, counted by value and time, and followed live.

import { Refusal, list, search, session } from "./api.js";
import { draw } from "./bars.js";
import { copy, find, make, plural } from "./dom.js";
import { askForFilter } from "./filter.js";
import { readOneNode } from "./outage.js";
import { lacksOutcome } from "./outcome.js";
import { isEdge, lastDays, periodChoice, periodWords } from "./period.js";
import { adding, address, bodyParameters, chip, readQuery, removing, validate, withoutLanguage, words } from "./query.js";
import { eventRow, eventTable } from "./rows.js";
import { searchBox, syntaxError } from "./searchbox.js";
import { may } from "./session.js";
import { FACETS, count, edge, timeOf, valuesIn, volume } from "./sums.js";
import { liveButton } from "./tail.js";
import { duration, whole } from "./time.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row */

/** @returns {[string, string[], string][]} names of ready-made searches, with their filters and text */
const ready = () => [
  ["Running now", ["running"], ""], ["No stop after 1 h", ["running", `until:${new Date(Date.now() - 3600000).toISOString()}`], ""],
  ["Failed", [], "outcome:failed"], ["Over 10 min", ["longer_than:600"], ""],
];
// One value of these divides nothing.
const OPTIONAL = ["application", "updated_in"];

/** @param {URLSearchParams} parameters @param {AbortSignal} signal @returns {Promise<void>} */
export async function showEvents(parameters, signal) {
  const query = readQuery(parameters);
  if (parameters.has("around")) return showNeighbours(query, Number(parameters.get("around")), signal);
  try {
    return await showHits(query, query, "", signal);
  } catch (error) {
    if (!(error instanceof Refusal) || signal.aborted) throw error;
    if (error.queryError) {
      find("main").replaceChildren(form(query, false));
      return find("main").append(syntaxError(error.queryError));
    }
    if (!error.isFromOlderRelease || !bodyParameters(query).q) throw error;
    const { query: simple, phrase, dropped } = withoutLanguage(query);
    return showHits(query, simple, `It does not know the query language.${phrase && ` “${phrase}” was searched for as one text.`}${
      dropped.length ? ` The list below ignores “${dropped.join(" ")}”.` : ""}`, signal);
  }
}

/**
 * @param {Query} asked what the form shows @param {Query} query what is searched for
 * @param {string} warning why the two differ @param {AbortSignal} signal
 */
async function showHits(asked, query, warning, signal) {
  const body = make("tbody", { class: "old", "aria-busy": "true", inert: true }, [...document.querySelectorAll(".rows tr[data-id]")]);
  const status = make("div", { class: "bar", role: "status" });
  const figure = make("div");
  const summary = make("p", { id: "summary" });
  const facets = make("aside", { "aria-label": "Values" });
  const more = make("div", { class: "actions" });
  // Rows behind those that the live tail left are searched for anew.
  const trimmed = () => more.replaceChildren(make("button", { onclick: () => {
    const last = /** @type {HTMLElement} */ (body.lastElementChild).dataset.recorded;
    return page({ ...query, filters: [...query.filters, `recorded_until:${last}`] }, body, status, more, signal);
  } }, "Show more"));
  const live = may("events/replay") && !session.asksOneNode && liveButton(query, { body, status, trimmed }, signal);
  find("main").replaceChildren(form(asked, live), olderWarning(warning), figure, summary,
    make("div", { class: "columns" }, facets, make("section", null, status, eventTable(body, query), more)));
  document.title = query.text ? `${query.text} – Daybook` : "Daybook";
  await validate(query, signal);
  if (session.asksOneNode) return pageOfOneNode(query, { body, status, facets, more }, signal, new Set());
  const volumes = volume(query, signal).catch(() => null);
  // Rows first: the sums may take longer.
  const found = await page(query, body, status, more, signal);
  if (live) live.removeAttribute("disabled");
  if (!found.rows.length) return undefined;
  // A count that fails leaves the rows.
  return sum(query, found, volumes, { figure, summary, facets }, signal).catch((error) => {
    if (!signal.aborted) summary.replaceChildren(make("span", { class: "warn" }, `The events could not be counted: ${error.message}`));
  });
}

/**
 * Hidden without a text, until a row lacks its outcome.
 * @param {string} text
 */
function olderWarning(text) {
  return make("p", { id: "older", class: "banner", role: "status", hidden: !text },
    make("span", null, make("b", null, "A server runs an older release."), ` ${text} Failed runs may not be marked until it is upgraded.`));
}

/**
 * What was recorded before and after a hit, in place of the hits. The search stays in the address.
 * @param {Query} query @param {number} sequence @param {AbortSignal} signal
 */
async function showNeighbours(query, sequence, signal) {
  const rows = await list(`/v1/events?from=${Math.max(sequence - 10, 0)}&until=${sequence + 11}`, signal);
  const body = make("tbody", null, rows.reverse().map((row) => eventRow(row, query)));
  // Its stop may be in a later revision.
  body.querySelectorAll(".took").forEach((cell, place) => {
    if (rows[place].start_time && !rows[place].stop_time) cell.replaceChildren(make("span", { class: "soft" }, "began"));
  });
  find("main").replaceChildren(form(query, false), make("p", { class: "banner" }, "What was recorded before and after, without the filters.",
    make("a", { id: "restore", class: "button", href: address(query) }, "Restore filters (Esc)")), eventTable(body, query));
  const hit = /** @type {HTMLElement | null} */ (body.querySelector(`[data-sequence="${sequence}"]`));
  hit?.setAttribute("aria-current", "true");
  hit?.focus();
}

/**
 * Puts rows behind those of this search, and in place of those of the search before.
 * @param {HTMLElement} body @param {Row[]} rows @param {Query} query
 */
function add(body, rows, query) {
  if (body.inert) body.replaceChildren();
  body.inert = false;
  body.classList.remove("old");
  if (rows.some(lacksOutcome)) document.getElementById("older")?.removeAttribute("hidden");
  body.append(...rows.map((row) => eventRow(row, query)));
}

/** @param {Query} query @param {HTMLElement | false} live */
function form(query, live) {
  const box = searchBox(query.text);
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const target = address({ ...query, text: box.input.value.trim() });
    if (target === location.hash) dispatchEvent(new HashChangeEvent("hashchange")); else location.hash = target;
  };
  return make("form", { class: "query", role: "search", onsubmit: submit }, box.element,
    periodChoice(query), query.filters.filter((filter) => !isEdge(filter)).map((filter) => chip(query, filter)),
    make("button", { type: "button", class: "quiet", onclick: () => askForFilter(query) }, "+ Filter"), make("span", { class: "grow" }),
    !query.text && !query.filters.length && ready().map(([name, filters, text]) => make("a", { href: address({ text, filters }) }, name)), live);
}

/**
 * One page of rows behind those that are there.
 * @param {Query} query @param {HTMLElement} body @param {HTMLElement} status @param {HTMLElement} more
 * @param {AbortSignal} signal @param {string} [after]
 */
async function page(query, body, status, more, signal, after) {
  more.hidden = true;
  body.setAttribute("aria-busy", "true");
  const end = () => { more.hidden = false; body.removeAttribute("aria-busy"); };
  /** @type {Row} */
  let found = { results: [] };
  /** @type {Row[]} */
  const rows = [];
  // Two screens full are there soonest. A search that ended early goes on by itself as long as there is little to see.
  for (let round = 0, next = after; round < 5; round += 1) {
    found = await search({
      ...bodyParameters(query), "page.size": next ? 200 : 50, "sort.by": "recorded_at", "sort.order": "desc", "page.seconds": 5, "page.after": next,
    }, signal).catch((error) => { end(); throw error; });
    query.time ??= found.queryTime;
    add(body, found.results, query);
    rows.push(...found.results);
    next = found.next;
    if (found.complete || !next || body.children.length >= 20) break;
  }
  end();
  more.replaceChildren();
  const shown = body.children.length;
  const searched = found.searched ? `, searched ${Math.floor((found.searched.events / found.searched.of) * 100)}% of the log` : "";
  status.replaceChildren(make("span", null, make("b", null, plural(shown, "event")), make("span", { id: "total" }, !found.next ? "" : found.complete ? " and more" : " so far"), `${searched}, newest first`),
    make("span", { class: "grow" }), make("button", { class: "link", onclick: () => copy(location.href, "Link") }, "Copy link"),
    shown && may("events/export") ? make("a", { href: query.text || query.filters.length ? address(query, "export") : "#/export?all" }, "Export these") : "");
  if (found.next) {
    more.replaceChildren(make("button", { onclick: () => page(query, body, status, more, signal, found.next) }, found.complete ? "Show more" : "Search further"));
  }
  if (found.expired && !found.next) {
    more.replaceChildren(make("p", { class: "soft" }, `Events recorded through ${whole(found.expired.recorded_through)} may have expired.`));
  }
  if (!shown && !found.next) body.append(make("tr", null, make("td", { colspan: 7 }, nothing(query))));
  return { rows, isAll: !found.next };
}

/**
 * What one node has: its rows, and the values in them.
 * @param {Query} query @param {Record<"body" | "status" | "facets" | "more", HTMLElement>} places
 * @param {AbortSignal} signal @param {Set<string>} seen @param {number} [before]
 */
async function pageOfOneNode(query, places, signal, seen, before) {
  const { results, next } = await readOneNode(query, seen, signal, before);
  add(places.body, results, query);
  places.body.removeAttribute("aria-busy");
  const shown = places.body.children.length;
  places.status.replaceChildren(make("span", null, make("b", null, plural(shown, "event")), next === undefined ? "" : " and more", ", newest first"));
  places.more.replaceChildren(next === undefined ? "" : make("button", { onclick: () => pageOfOneNode(query, places, signal, seen, next) }, "Show more"));
  if (!shown && next === undefined) places.body.append(make("tr", null, make("td", { colspan: 7 }, nothing(query))));
  if (before !== undefined) return;
  if (results.length) drawFacets(query, places.facets, valuesIn(results));
}

/** @param {Query} query */
function nothing(query) {
  if (query.text || query.filters.length) {
    const [edges, others] = [query.filters.filter(isEdge), query.filters.filter((filter) => !isEdge(filter))];
    const way = (/** @type {string} */ text, /** @type {Query} */ wider) => make("a", { class: "button", href: address(wider) }, text);
    return make("div", { class: "empty" }, make("p", null, "Nothing matches."), make("p", { class: "actions" },
      query.text && way(`Without “${query.text}”`, { ...query, text: "" }), others.map((filter) => way(`Without “${words(filter)}”`, removing(query, filter))),
      edges.length > 0 && [way(`Without “${periodWords(edges)}”`, { ...query, filters: others }), way("In the last 30 days", { ...query, filters: [...others, lastDays(30)] })]),
    make("p", null, make("a", { href: "#/events" }, "Show all events")));
  }
  return make("div", { class: "empty" }, make("p", null, "Nothing has been recorded yet. Post a first event:"),
    make("pre", null, `curl -H "Authorization: Bearer $DAYBOOK_TOKEN" -H 'Content-Type: application/json' \\\n  -d '{"unique_id":"first","script_name":"Hello","host_name":"me","file_name":"none","start_time":"${new Date().toISOString()}"}' \\\n  ${location.origin}/api/v1/audit_events_fmp/create`));
}

/**
 * Bars and values. Of many events the values of the newest are counted, and all on request.
 * @param {Query} query @param {{ rows: Row[], isAll: boolean }} found
 * @param {Promise<import("./bars.js").Bar[] | null>} volumes
 * @param {Record<"figure" | "summary" | "facets", HTMLElement>} places @param {AbortSignal} signal
 */
async function sum(query, found, volumes, { figure, summary, facets }, signal) {
  const zoom = (/** @type {string} */ prefix) => (/** @type {Date} */ from, /** @type {Date} */ until) => {
    location.hash = address(adding(adding(query, `${prefix}since:${from.toISOString()}`), `${prefix}until:${until.toISOString()}`));
  };
  const from = found.isAll ? 0 : edge(found.rows);
  const bars = from ? await volumes : null;
  if (bars) figure.replaceChildren(draw(bars, "entry", "by when they were recorded", zoom("recorded_")));
  /** @param {import("./sums.js").Sums} sums */
  const drawSums = (sums) => {
    const isWhole = !sums.searched && !sums.since;
    const total = document.getElementById("total");
    if (total?.textContent && isWhole) total.textContent = ` of ${sums.count.toLocaleString("en")}`;
    // One bar says nothing.
    if (!bars && sums.bars.length > 1) figure.replaceChildren(draw(sums.bars, "event", `by when they started${sums.since ? ". There may be older ones." : ""}`, zoom("")));
    summary.replaceChildren(...figures(query, sums));
    drawFacets(query, facets, sums.values);
    if (sums.too_many_values) facets.prepend(make("p", { class: "soft" }, "There are too many different values to count. These lists may lack frequent ones; add a filter."));
    if (isWhole) return;
    const button = make("button", { class: "link", onclick: async () => {
      button.replaceWith("Counting …");
      drawSums(await count(query, found, 60, signal));
    } }, "Count all");
    facets.prepend(make("p", { class: "soft" }, `In the ${sums.since ? "newest" : "oldest"} ${sums.count.toLocaleString("en")}. `, sums.since && button));
  };
  const since = from ? await timeOf(from, signal) : undefined;
  drawSums(await count(query, found, 20, signal, since));
  // Bars are to cover the period that was chosen, unless that takes long.
  if (!since || bars || !query.filters.some(isEdge)) return;
  const all = await count(query, found, 20, signal);
  if (!all.searched) drawSums(all);
}

/**
 * Failures and durations of the counted events. Older releases count neither.
 * @param {Query} query @param {import("./sums.js").Sums} sums
 */
function figures(query, { count, failed, median_seconds: median, p95_seconds: p95, since, searched }) {
  if (failed === undefined) return [];
  const parts = [
    (since || searched) && make("span", null, `Of the ${since ? "newest" : "oldest"} ${count.toLocaleString("en")}:`),
    failed ? make("a", { class: "bad", href: address(adding(query, "outcome:failed")) }, `${failed.toLocaleString("en")} failed`) : make("span", null, "None failed"),
    median !== undefined && make("span", { title: "Half of the finished runs took at most this long" }, "median ", make("b", null, duration(median))),
    p95 !== undefined && make("span", { title: "95% of the finished runs took at most this long" }, "p95 ", make("b", null, duration(p95))),
  ];
  return /** @type {HTMLElement[]} */ (parts.filter(Boolean));
}

/** @param {Query} query @param {HTMLElement} facets @param {Record<string, Row[]>} values */
function drawFacets(query, facets, values) {
  const shown = Object.entries(FACETS).filter(([name]) => values[name].length > (OPTIONAL.includes(name) ? 1 : 0));
  facets.replaceChildren(...shown.flatMap(([name, title]) => [
    make("h2", null, title), ...values[name].map((/** @type {Row} */ row) => facet(query, name, row)),
  ]));
}

/** @param {Query} query @param {string} name @param {Row} row */
function facet(query, name, { value, count, failed, median_seconds: median, p95_seconds: p95 }) {
  const shown = value || "(none)";
  const durations = median === undefined ? null : `median ${duration(median)}, p95 ${duration(p95)}`;
  const go = (/** @type {string} */ filter) => { location.hash = address(adding(query, filter)); };
  return make("div", { class: "facet" },
    make("button", { class: "value", title: `Only ${shown}`, onclick: (/** @type {MouseEvent} */ event) => go(`${event.altKey ? "not_" : ""}${name}:${value}`) }, shown),
    make("button", { class: "without", title: `All but ${shown}`, "aria-label": `All but ${shown}`, onclick: () => go(`not_${name}:${value}`) }, "−"),
    failed > 0 && make("span", { class: "failures", title: `${failed.toLocaleString("en")} failed` }, failed.toLocaleString("en"), make("span", { class: "unseen" }, " failed"), " of"),
    make("span", { class: "count", title: durations }, count.toLocaleString("en")));
}
