// Events as rows of a table.

import { make } from "./dom.js";
import { excerpt, marked, matches, needles } from "./highlight.js";
import { noteLine, noteSources } from "./json.js";
import { isFailed, outcomeReason } from "./outcome.js";
import { address, isByStart } from "./query.js";
import { may } from "./session.js";
import { duration, moment, whole } from "./time.js";
import { follow } from "./visits.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./query.js").Query} Query */

const SEPARATOR = " · ";

/** @param {string} id */
export function eventAddress(id) { return `#/event/${encodeURIComponent(id)}`; }

/** @param {Row} row */
export function took(row) {
  if (row.duration_seconds !== undefined) return duration(row.duration_seconds);
  if (row.stop_time) return "unknown";
  return isLost(row) ? "no stop" : "running";
}

/**
 * Whether it should have stopped by now.
 * @param {Row} row
 */
export function isLost(row) {
  return !row.stop_time && Date.now() - new Date(row.start_time_utc ?? row.recorded_at).getTime() > 3600000;
}

/**
 * Notes in one line, from the match on, or else from the note that decided the outcome.
 * @param {Row} row @param {Record<string, string[]>} wanted
 */
function notesLine(row, wanted) {
  const notes = noteSources(row).map(noteLine);
  const offset = notes.slice(0, isFailed(row) ? row.outcome_note : 0).reduce((sum, note) => sum + note.length + SEPARATOR.length, 0);
  // It has no column.
  const updatedIn = matches(row.updated_in ?? "", wanted.updated_in).length ? ["updated in ", ...marked(row.updated_in, wanted.updated_in), notes.length > 0 && SEPARATOR] : [];
  return [...updatedIn, ...excerpt(notes.join(SEPARATOR), wanted.notes, offset)];
}

/**
 * Whether it was recorded so long after it happened that this time does not tell when that was.
 * @param {Row} row
 */
function isLate(row) { return Date.parse(row.recorded_at) - Date.parse(row.stop_time_utc ?? row.start_time_utc) > 3600000; }

/** @param {Row} row @param {Query} query */
export function eventRow(row, query) {
  const wanted = needles(query);
  const isFiltered = query.text !== "" || query.filters.length > 0;
  const open = (/** @type {MouseEvent} */ event) => {
    // A link in the row is left to the browser.
    if (event.button < 2 && !/** @type {Element} */ (event.target).closest("a")) follow(eventAddress(row.unique_id), event);
  };
  const isGone = row.erased || row.compacted;
  return make("tr", {
    class: isFailed(row) ? "failed" : null, "data-id": row.unique_id, "data-recorded": row.recorded_at, "data-sequence": row.sequence,
    "data-late": !isByStart(query) && isLate(row), tabindex: isGone ? null : 0, onclick: isGone ? null : open, onauxclick: isGone ? null : open,
    onkeydown: (/** @type {KeyboardEvent} */ event) => { if (event.key === "Enter" && event.target === event.currentTarget && !isGone) location.hash = eventAddress(row.unique_id); },
  },
  make("td", { class: "time", title: `Recorded ${whole(row.recorded_at)}` }, moment((isByStart(query) && row.start_time_utc) || row.recorded_at)),
  make("td", { class: "time started", title: row.start_time_utc && whole(row.start_time_utc) }, row.start_time_utc && moment(row.start_time_utc)),
  make("td", { class: "script", title: row.script_name }, isGone ? make("i", { class: "soft" }, row.erased ? "erased" : "compacted")
    : make("a", { href: eventAddress(row.unique_id), tabindex: -1 }, marked(row.script_name, wanted.script_name))),
  make("td", { class: "host" }, marked(row.host_name ?? "", wanted.host_name)),
  make("td", { class: "file" }, marked(row.file_name ?? "", wanted.file_name)),
  make("td", { class: `took number ${!isGone && isLost(row) ? "bad" : ""}` }, isGone ? "" : took(row)),
  make("td", { class: "notes soft" }, isFailed(row) && make("span", { class: "badge", title: outcomeReason(row) }, "failed"), notesLine(row, wanted)),
  make("td", { class: "near" }, isFiltered && may("events/replay") && make("a", {
    href: `${address(query)}&around=${row.sequence}`, tabindex: -1, "aria-label": "Neighbours", title: "What was recorded before and after (n)",
  }, "±10")));
}

/** @param {HTMLElement} body @param {Query} query */
export function eventTable(body, query) {
  return make("table", { class: "rows" }, make("thead", null, make("tr", null,
    make("th", { class: "time" }, isByStart(query) ? "Started" : "Recorded"), make("th", { class: "time started" }, "Started"),
    make("th", { class: "script" }, "Script"), make("th", { class: "host" }, "Host"),
    make("th", { class: "file" }, "File"), make("th", { class: "took number" }, "Took"), make("th", { class: "notes" }, "Notes"), make("td", { class: "near" }))), body);
}
