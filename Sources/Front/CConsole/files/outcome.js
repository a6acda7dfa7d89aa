// The server's `outcome` of a row, and its reason, for people.

import { make } from "./dom.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * By `outcome_rule`.
 * @type {Record<string, string>}
 */
const REASONS = {
  stated: "states it",
  member: "has a JSON member that reports a failure",
  text: "contains a word for an error, so this is a guess",
};

/** @param {Row} row */
export function isFailed(row) { return row.outcome === "failed"; }

/**
 * Whether it comes from a release that has no outcomes.
 * @param {Row} row
 */
export function lacksOutcome(row) { return row.script_name !== undefined && row.outcome === undefined; }

/** @param {Row} row */
export function outcomeReason(row) {
  if (row.outcome_note !== undefined) return `Note ${row.outcome_note + 1} ${REASONS[row.outcome_rule] ?? "decided"}.`;
  return `It has ${row.stop_time ? "stopped" : "no stop"}, and no note reports a failure.`;
}

/**
 * The outcome, why, and how a script states it.
 * @param {Row} row
 */
export function explainOutcome(row) {
  if (lacksOutcome(row)) return ["unknown", make("small", null, "A server runs an older release, which reports no outcome.")];
  return [make("b", { class: isFailed(row) ? "bad" : null }, row.outcome), make("small", null, outcomeReason(row)),
    row.outcome_rule !== "stated" && make("small", null, "To state the outcome, add the note ", make("code", null, '{"outcome":"ok"}'), " or ",
      make("code", null, '{"outcome":"failed"}'), ". The last such note wins.")];
}
