// The Events page: the search form, with its rows and their overview.

import { Refusal, list, session } from "./api.js";
import { find, make } from "./dom.js";
import { askForFilter } from "./filter.js";
import { errorText } from "./forms.js";
import { Overview } from "./overview.js";
import { isEdge, periodChoice } from "./period.js";
import { address, asOf, chip, isAsOf, readQuery, removing, validate, withTypedText, words } from "./query.js";
import { Results } from "./results.js";
import { eventRow, eventTable } from "./rows.js";
import { savedSearches } from "./saved.js";
import { searchBox, syntaxError } from "./searchbox.js";
import { may } from "./session.js";
import { valuesIn } from "./sums.js";
import { liveButton } from "./tail.js";
import { idsIn, tokenAddress } from "./token-text.js";
import { requestReturn } from "./visits.js";

/** @typedef {import("./query.js").Query} Query */

/** @type {[string, Query][]} */
const READY_MADE = [
  ["Failed", { text: "outcome:failed", filters: [] }], ["Not finished", { text: "", filters: ["running"] }],
  ["Unfinished after 1 hour", { text: "started:<-1h", filters: ["running"] }], ["Took over 10 minutes", { text: "", filters: ["longer_than:600"] }],
];

const NOTES_PREFIX = "notes.";

let lastAddress = "#/events";

/** A link to the search that was shown last, as it was left. */
export function backToEvents() { return make("a", { href: lastAddress, onclick: requestReturn }, "← Events"); }

/** The search that was shown last. */
export function lastSearch() { return readQuery(new URLSearchParams(lastAddress.replace(/^[^?]*/, ""))); }

/** @param {URLSearchParams} parameters @param {AbortSignal} signal @returns {Promise<void>} */
export async function showEvents(parameters, signal) {
  const query = readQuery(parameters);
  lastAddress = location.hash;
  document.title = `${query.text || "Events"} – Daybook`;
  if (parameters.has("around")) return showNeighbours(query, Number(parameters.get("around")), signal);
  try {
    return await showHits(query, signal);
  } catch (error) {
    if (!(error instanceof Refusal) || signal.aborted) throw error;
    const corrected = error.queryError && withNotesField(query, error.queryError);
    if (corrected) {
      history.replaceState(history.state, "", address(corrected));
      return showEvents(new URLSearchParams(location.hash.replace(/^[^?]*/, "")), signal);
    }
    if (error.queryError) {
      find("main").replaceChildren(...head(query, false));
      return find("main").append(syntaxError(error.queryError));
    }
    // The form stays, so that the moment can be changed or removed.
    if (asOf(query)) return find("main").replaceChildren(...head(query, false), make("p", { class: "warn", role: "alert" }, errorText(error)));
    throw error;
  }
}

/**
 * The search with `notes.user:tom` for `user:tom`, if that is what the server suggests.
 * @param {Query} query @param {import("./api.js").QueryError} error @returns {Query | undefined}
 */
function withNotesField(query, { query: text, position, suggestion = "" }) {
  if (!position || text !== query.text.trim() || !suggestion.startsWith(NOTES_PREFIX)) return undefined;
  // The server counts Unicode scalars, from 1.
  const [before, rest] = [[...text].slice(0, position - 1).join(""), [...text].slice(position - 1).join("")];
  return `${NOTES_PREFIX}${rest}`.startsWith(suggestion) && !rest.startsWith(NOTES_PREFIX) ? { ...query, text: `${before}${NOTES_PREFIX}${rest}` } : undefined;
}

/** @param {Query} query @param {AbortSignal} signal */
async function showHits(query, signal) {
  const results = new Results(query, signal);
  const overview = new Overview(query, results, signal);
  const live = may("events/replay") && !session.asksOneNode && !asOf(query) && liveButton(query, results, signal);
  find("main").replaceChildren(...head(query, live), pastBanner(query), tokenBanner(query), results.remark, overview.figure, overview.summary,
    make("div", { class: "columns" }, overview.facets.element, results.element));
  await validate(query, signal);
  if (session.asksOneNode && !asOf(query)) {
    const rows = await results.loadFromOneNode(new Set());
    if (rows.length) overview.facets.draw(valuesIn(rows), {}, `In the newest ${rows.length} events.`);
    return;
  }
  const found = await results.loadFirst();
  if (live) live.removeAttribute("disabled");
  if (found.rows.length) await overview.load(found);
}

/** @param {Query} query */
function tokenBanner({ text }) {
  const id = idsIn(text)[0] ?? /written_by:([0-9a-f]{1,16})\b/.exec(text)?.[1];
  if (!id || !may("tokens/index")) return "";
  return make("p", { class: "banner" }, "This search looks in the text of events, not at who sent them.",
    id.length === 16 ? make("a", { href: tokenAddress(id) }, "See what the token wrote") : make("a", { href: "#/people" }, "Find the token"));
}

/** @param {Query} query */
function pastBanner(query) {
  if (!asOf(query)) return "";
  const filter = `as_of:${asOf(query)}`;
  return make("p", { id: "past", class: "banner", role: "status" },
    make("span", null, make("b", null, `Events ${words(filter)}.`), " Later changes and imports are left out. An event's own page shows it as it is now."),
    make("a", { class: "button", href: address(removing(query, filter)) }, "Back to now"));
}

/**
 * What was recorded before and after a hit, in place of the hits. The search stays in the address.
 * @param {Query} query @param {number} sequence @param {AbortSignal} signal
 */
async function showNeighbours(query, sequence, signal) {
  const rows = await list(`/v1/events?from=${Math.max(sequence - 10, 0)}&until=${sequence + 11}`, signal);
  const body = make("tbody", null, rows.reverse().map((row) => eventRow(row, query)));
  // Its stop may be in a later revision.
  body.querySelectorAll(".took").forEach((cell, index) => {
    if (rows[index].start_time && !rows[index].stop_time) cell.replaceChildren(make("span", { class: "soft" }, "started"));
  });
  find("main").replaceChildren(...head(query, false), make("p", { class: "banner" }, "All events just before and after the marked one, whether or not they match your search.",
    make("a", { id: "restore", class: "button", href: address(query), onclick: requestReturn }, "Back to the search (Esc)")), eventTable(body, query));
  const hit = /** @type {HTMLElement | null} */ (body.querySelector(`[data-sequence="${sequence}"]`));
  hit?.setAttribute("aria-current", "true");
  hit?.focus();
}

/** @param {Query} query @param {HTMLElement | false} live */
function head(query, live) { return [make("h1", { class: "unseen" }, "Events"), form(query, live)]; }

/** @param {Query} query @param {HTMLElement | false} live */
function form(query, live) {
  const box = searchBox(query.text);
  // Text that was typed and not searched for stays in the box, unless the new search has another text.
  const previous = document.querySelector("form.events #search");
  if (previous instanceof HTMLInputElement && previous.defaultValue === query.text) box.input.value = previous.value;
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const target = address(withTypedText(query));
    if (target === location.hash) dispatchEvent(new HashChangeEvent("hashchange")); else location.hash = target;
  };
  // A relative time counts from now, so its shortcut would mislead at a past moment.
  const shortcuts = READY_MADE.filter(([, { text }]) => !asOf(query) || !text.startsWith("started:"));
  const [edges, conditions] = [query.filters.filter(isEdge), query.filters.filter((filter) => !isEdge(filter))];
  return make("form", { class: "query events", role: "search", onsubmit: submit }, box.element,
    periodChoice(query), conditions.map((filter) => chip(query, filter)),
    make("button", { type: "button", class: "quiet", onclick: () => askForFilter(query) }, "+ Filter"),
    may("audit_events_fmp/history") && !asOf(query) && make("button", { type: "button", class: "quiet", onclick: () => askForFilter(query, "as_of") }, "As of …"), make("span", { class: "grow" }), live,
    may("events/export") && make("a", { id: "export", class: "button", href: address(query, "export") }, "Export"),
    make("div", { class: "shortcuts" }, shortcuts.map(([name, { text, filters }]) => make("a", { href: address({ text, filters: [...filters, ...edges, ...query.filters.filter(isAsOf)], columns: query.columns }) }, name)), savedSearches(query)));
}
