// Says when and why an event was removed, from the log's administrative records.

import { lines } from "./api.js";
import { may } from "./session.js";
import { whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * The first record of an action after a sequence whose details pass a test.
 * @param {string} action @param {number} sequence @param {(details: Row) => boolean} test @param {AbortSignal} signal
 * @returns {Promise<Row | undefined>}
 */
function firstRecord(action, sequence, test, signal) {
  const reading = new AbortController();
  signal.addEventListener("abort", () => reading.abort(), { signal: reading.signal });
  // An administrative record has its action where an event has its unique ID.
  const parameters = new URLSearchParams({ resource: "administration", unique_id: action, from: String(sequence) });
  return new Promise((resolve, reject) => {
    lines(`/v1/events?${parameters}`, (record) => { if (test(record.details ?? {})) resolve(record); }, reading.signal).then(() => resolve(undefined), reject);
  }).finally(() => reading.abort());
}

/** @param {Row} row @param {AbortSignal} signal */
async function explainErasure({ sequence }, signal) {
  const record = await firstRecord("audit_events_fmp/erase", sequence, ({ sequences }) => sequences?.includes(sequence), signal);
  if (!record) return "No record that you can read says when or why it was erased.";
  const { reason } = record.details;
  return `${record.written_by_name ?? record.written_by} erased it on ${whole(record.recorded_at)}. ${reason ? `Reason: ${reason}` : "No reason was given."}`;
}

/**
 * A removal record has only digests of what was removed, and a hold may have kept the event beyond the first one that covers it.
 * @param {Row} row @param {AbortSignal} signal
 */
async function explainCompaction({ sequence, recorded_at: recorded }, signal) {
  const covers = (/** @type {Row} */ { time_bound: bound, ranges = [] }) => Date.parse(bound) >= Date.parse(recorded)
    && ranges.some((/** @type {Row} */ { first, count }) => first <= sequence && sequence < first + count);
  const record = await firstRecord("audit_events_fmp/remove", sequence, covers, signal);
  if (!record) return "It was removed because of its age. No record that you can read says when.";
  return `It was removed because of its age. The compaction of ${whole(record.recorded_at)} `
    + `removed the events recorded before ${whole(record.details.time_bound)} that were not on hold.`;
}

/** @param {Row} row the newest revision, erased or compacted @param {AbortSignal} signal */
export async function explainRemoval(row, signal) {
  if (may("administration/replay") && may("events/replay")) return (row.erased ? explainErasure : explainCompaction)(row, signal);
  return row.erased ? "An administrator can see when and why it was erased." : "It was removed because of its age. An administrator can see when.";
}
