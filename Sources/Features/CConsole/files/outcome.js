// The server's `outcome` of a row, and its reason, for people.

import { make } from "./dom.js";
import { elements, noteSources } from "./json.js";
import { noteMembers, plainName, valueText } from "./members.js";

/** @typedef {import("./api.js").Row} Row */

const ERROR_NAMES = ["error", "errors", "errorcode", "lasterror", "exitcode"];
const MESSAGE_NAMES = ["message", "msg", "errormessage", "errortext", "reason", "detail", "description"];
/** Values of error members that report no error. */
const BLANKS = ["", "0", "null", "false", "[]", "{}"];

/** @param {Row} row */
export function isFailed(row) { return row.outcome === "failed"; }

/** @param {string} source @returns {string} */
const textOf = (source) => (source.startsWith('"') ? JSON.parse(source) : source);

/**
 * Why a run failed, such as "error 301: Record is in use"; empty if its note does not say. It follows the server's `RunNotes.failure`.
 * @param {Row} row
 */
export function failureReason(row) {
  const note = (isFailed(row) && noteSources(row)[row.outcome_note]) || "";
  if (!note.startsWith("{")) return textOf(note);
  const members = elements(note).flatMap((part, index, all) => (index % 2 ? [] : [{ name: textOf(part), value: textOf(all[index + 1]), isText: all[index + 1].startsWith('"') }]));
  const named = (/** @type {string[]} */ names) => members.filter(({ name, value }) => names.includes(plainName(name)) && !BLANKS.includes(value));
  const messages = named(MESSAGE_NAMES).map(({ value }) => value);
  const errors = named(ERROR_NAMES).map(({ name, value, isText }) => (isText && !/^[+-]?\d+$/.test(value) ? value : `${name} ${value}`))
    // "exit_code 3" adds nothing to "exited with code 3".
    .filter((error) => !error.startsWith("exit_") || !messages.some((message) => message.endsWith(error.slice("exit_".length))));
  const lastLine = members.find(({ name, isText }) => name === "output" && isText)?.value.trimEnd().split(/[\r\n]/).pop();
  return [...errors, ...messages, lastLine].filter(Boolean).join(": ");
}

/**
 * The note by which a run failed, for one without a reason. The server gives all of it, but `outcome` only repeats "failed".
 * @param {Row} row
 */
export function decidingMembers(row) {
  const members = isFailed(row) ? noteMembers(row).filter(({ name, note }) => note === row.outcome_note && !(name === "outcome" && row.outcome_rule === "stated")) : [];
  return members.map((member) => `${member.name && `${member.name}: `}${valueText(member)}`).join(", ");
}

/**
 * Whether a member of the deciding note is told by the word "failed" and the reason already.
 * @param {string} name
 */
export function isPartOfReason(name) { return [...ERROR_NAMES, ...MESSAGE_NAMES].includes(plainName(name)); }

/**
 * The outcome, and what it rests on.
 * @param {Row} row
 */
export function explainOutcome(row) {
  const word = make("b", { class: isFailed(row) ? "bad" : null }, row.outcome === "running" ? "not finished" : row.outcome);
  if (row.outcome_rule === "text") {
    return [word, make("small", null, "This is a guess, because a note has a word such as “error”. If it is wrong, have the script add the note ", make("code", null, '{"outcome":"ok"}'), ".")];
  }
  const basis = row.outcome_rule === "stated" ? "as reported by the script" : !isFailed(row) && row.stop_time && "no error reported";
  return [word, basis && make("small", null, basis)];
}
