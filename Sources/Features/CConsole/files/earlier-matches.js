// The events that a search misses because only an earlier version matches, such as an order that somebody else changed last.

import { search } from "./api.js";
import { make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { bodyParameters } from "./query.js";
import { eventAddress } from "./rows.js";
import { may } from "./session.js";
import { readTerms } from "./syntax.js";
import { moment } from "./time.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row */

/** The newest matching revisions that are read. Beyond them, the count is a lower bound. */
const READ_LIMIT = 1000;
/** A longer list is folded. */
const UNFOLDED_EVENTS = 10;

/**
 * Whether the search is for a text. One for a state, or for the absence of something, would match the start of every run.
 * @param {Query} query
 */
export function searchesEarlierVersions({ text, filters }) {
  const terms = readTerms(text).filter(({ parts }) => parts.some(Boolean));
  return may("audit_events_fmp/history") && !filters.some((filter) => /^(running$|(not_)?outcome:)/.test(filter))
    && terms.some(({ field }) => ["", "notes"].includes(field)) && !terms.some(({ field, isNegated }) => isNegated || field === "outcome");
}

/** @param {Row} row */
function matchLine(row) {
  return make("li", null, make("a", { href: eventAddress(row.unique_id) }, `${row.script_name}: ${row.unique_id}`), " ",
    make("span", { class: "soft" }, `revision ${row.revision}, recorded ${moment(row.recorded_at)}`));
}

/**
 * Reads the same events as the search once more, so call it only when that has reached its end.
 * @param {Query} query @param {Set<string | undefined>} found the ids of all its rows @param {AbortSignal} signal
 * @returns {Promise<HTMLElement | null>} null if there is nothing to say
 */
export async function earlierMatches(query, found, signal) {
  /** @type {Row} */
  let page;
  try {
    page = await search({ ...bodyParameters(query), revisions: "any", view: "list", "page.size": READ_LIMIT, "sort.order": "desc" }, signal);
  } catch (error) {
    return signal.aborted ? null : make("p", { class: "warn" }, `Earlier revisions of events could not be searched. ${errorText(error)}`);
  }
  // Oldest first, so that the map keeps the last match of each event.
  const rows = /** @type {Row[]} */ (page.results).reverse();
  const isNewerThanSearch = (/** @type {Row} */ row) => Date.parse(row.recorded_at) > Date.parse(query.time ?? "");
  const events = new Map(rows.filter((row) => !found.has(row.unique_id) && !isNewerThanSearch(row)).map((row) => [row.unique_id, row]));
  if (!events.size) return !page.next ? null : make("p", { class: "soft" }, "There are too many matches to search all earlier revisions of events. To search them too, choose a shorter period.");
  const count = `${page.next ? "At least " : ""}${plural(events.size, found.size ? "more event" : "event")}`;
  return make("details", { id: "earlier-matches", open: events.size <= UNFOLDED_EVENTS },
    make("summary", null, `${count} ${events.size === 1 ? "has" : "have"} a match in an earlier revision`),
    make("ul", null, [...events.values()].sort((one, other) => other.sequence - one.sequence).map(matchLine)));
}
