// Events as rows of a table.

import { columnOf, columnText, columnTitle } from "./columns.js";
import { make } from "./dom.js";
import { excerpt, marked, matches, needles } from "./highlight.js";
import { noteMembers, valueText } from "./members.js";
import { failureReason, isFailed, isPartOfReason } from "./outcome.js";
import { address, isByStart } from "./query.js";
import { may } from "./session.js";
import { duration, moment, whole } from "./time.js";
import { follow } from "./visits.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./query.js").Query} Query @typedef {import("./members.js").Member} Member */

const SEPARATOR = " · ";

/** @param {string} id */
export function eventAddress(id) { return `#/event/${encodeURIComponent(id)}`; }

/** @param {Row} row */
export function took(row) {
  if (row.duration_seconds !== undefined) return duration(row.duration_seconds);
  if (hasEnded(row)) return "unknown";
  return isLost(row) ? "unfinished" : "running";
}

/**
 * A note that states the outcome ends a run too.
 * @param {Row} row
 */
export function hasEnded(row) { return Boolean(row.stop_time) || row.outcome_rule === "stated"; }

/**
 * Whether it should have stopped by now.
 * @param {Row} row
 */
export function isLost(row) {
  return !hasEnded(row) && Date.now() - new Date(row.start_time_utc ?? row.recorded_at).getTime() > 3600000;
}

/**
 * Notes in one line, after the reason of a failure. A long line is shown from its match on.
 * @param {Row} row @param {Member[]} members @param {Record<string, string[]>} wanted
 */
export function notesLine(row, members, wanted) {
  const reason = failureReason(row);
  const isTold = (/** @type {Member} */ { name, note }) => note === row.outcome_note
    && ((name === "outcome" && row.outcome_rule === "stated") || (reason !== "" && (typeof row.notes[note] === "string" || isPartOfReason(name))));
  const notes = [reason, ...members.filter((member) => !isTold(member)).map((member) => `${member.name && `${member.name}: `}${valueText(member)}`)].filter(Boolean);
  // It has no column.
  const updatedIn = matches(row.updated_in ?? "", wanted.updated_in).length ? ["updated in ", ...marked(row.updated_in, wanted.updated_in), notes.length > 0 && SEPARATOR] : [];
  return [...updatedIn, ...excerpt(notes.join(SEPARATOR), wanted.notes)];
}

/**
 * Whether it was recorded so long after it happened that this time does not tell when that was.
 * @param {Row} row
 */
export function isLate(row) { return Date.parse(row.recorded_at) - Date.parse(row.stop_time_utc ?? row.start_time_utc) > 3600000; }

/**
 * A time with a year widens its column.
 * @param {string} style @param {string | undefined} time @param {string | undefined} title
 */
function timeCell(style, time, title) {
  const text = time ? moment(time) : "";
  return make("td", { class: /\d{4}/.test(text) ? `${style} with-year` : style, title }, text);
}

/** @param {Row} row @param {Query} query */
export function eventRow(row, query) {
  const wanted = needles(query);
  const isFiltered = query.text !== "" || query.filters.length > 0;
  const open = (/** @type {MouseEvent} */ event) => {
    // A link in the row is left to the browser.
    if (event.button < 2 && !/** @type {Element} */ (event.target).closest("a")) follow(eventAddress(row.unique_id), event);
  };
  const isGone = row.erased || row.compacted;
  const members = noteMembers(row);
  return make("tr", {
    class: isFailed(row) ? "failed" : null, "data-id": row.unique_id, "data-recorded": row.recorded_at, "data-sequence": row.sequence,
    "data-late": !isByStart(query) && isLate(row), tabindex: isGone ? null : 0, onclick: isGone ? null : open, onauxclick: isGone ? null : open,
    onkeydown: (/** @type {KeyboardEvent} */ event) => { if (event.key === "Enter" && event.target === event.currentTarget && !isGone) location.hash = eventAddress(row.unique_id); },
  },
  timeCell("time", (isByStart(query) && row.start_time_utc) || row.recorded_at, `Recorded ${whole(row.recorded_at)}`),
  timeCell("time started", row.start_time_utc, row.start_time_utc && `Started ${whole(row.start_time_utc)}`),
  make("td", { class: "script", title: row.script_name }, isGone ? make("i", { class: "soft" }, row.erased ? "erased" : "removed")
    : make("a", { href: eventAddress(row.unique_id), tabindex: -1 }, marked(row.script_name, wanted.script_name))),
  make("td", { class: "host" }, marked(row.host_name ?? "", wanted.host_name)),
  make("td", { class: "file" }, marked(row.file_name ?? "", wanted.file_name)),
  make("td", { class: `took number ${!isGone && isLost(row) ? "bad" : ""}` }, isGone ? "" : took(row)),
  (query.columns ?? []).map((column) => make("td", { class: "extra", "data-title": columnTitle(column) }, excerpt(columnText(column, row, members), wanted.notes).filter(Boolean))),
  make("td", { class: "notes soft" }, make("div", { class: "clamp" }, isFailed(row) && make("span", { class: "badge" }, "failed"),
    // An ordinary run has two: its start and its stop.
    row.revision > 2 && make("span", { class: "badge versions" }, `last of ${row.revision.toLocaleString("en")} revisions`),
    notesLine(row, members.filter((member) => !query.columns?.includes(columnOf(member))), wanted))),
  make("td", { class: "near" }, isFiltered && may("events/replay") && make("a", {
    href: `${address(query)}&around=${row.sequence}`, tabindex: -1, title: "Show all events just before and after this one (n)",
  }, "Nearby")));
}

/** @param {HTMLElement} body @param {Query} query */
export function eventTable(body, query) {
  return make("table", { class: "rows" }, make("thead", null, make("tr", null,
    make("th", { class: "time" }, isByStart(query) ? "Started" : "Recorded"), make("th", { class: "time started" }, "Started"),
    make("th", { class: "script" }, "Script"), make("th", { class: "host" }, "Host"),
    make("th", { class: "file" }, "File"), make("th", { class: "took number" }, "Took"),
    (query.columns ?? []).map((column) => make("th", { class: "extra" }, columnTitle(column))), make("th", { class: "notes" }, "Notes"), make("td", { class: "near" }))), body);
}
