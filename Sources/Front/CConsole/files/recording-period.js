// People think of the time at which events happened. Holds and signed archives go by the time of recording, which is another for imported events.

import { lines, list } from "./api.js";
import { plural } from "./dom.js";
import { quote } from "./syntax.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {Record<string, string | undefined>} Conditions parameters of a replay
 * @typedef {{ since?: string, until?: string }} Period of start times
 * @typedef {{ ids: Set<string>, isComplete: boolean }} Found
 */

/** Revisions that one count reads. */
const READ_LIMIT = 50_000;

/**
 * An import records thousands of events in a second, so bounds need more digits than a `Date` has.
 * @param {string} time @returns {number} NaN without a zone, which only the server can supply
 */
export const microseconds = (time) => (/(Z|[+-]\d\d:\d\d)$/.test(time) ? Date.parse(time) * 1000 + Number((/\.\d{3}(\d{1,3})/.exec(time)?.[1] ?? "").padEnd(3, "0")) : NaN);

/** @param {number} time in microseconds */
const exactISO = (time) => new Date(Math.floor(time / 1000)).toISOString().replace("Z", `${String(time % 1000).padStart(3, "0")}Z`);

/** @param {Conditions} conditions */
const parametersOf = (conditions) => new URLSearchParams(Object.entries(conditions).flatMap(([name, value]) => (value ? [[name, value]] : [])));

/**
 * Calls `take` with each revision that is not erased, the oldest first, until it returns false.
 * @param {Conditions} conditions @param {(row: Row) => boolean} take @param {AbortSignal} signal @returns {Promise<boolean>} whether all were read
 */
async function readWhile(conditions, take, signal) {
  const reading = new AbortController();
  if (signal.aborted) reading.abort();
  signal.addEventListener("abort", () => reading.abort());
  let hasStopped = false;
  await lines(`/v1/events?${parametersOf(conditions)}`, (row) => {
    if (hasStopped || !row.unique_id || row.erased) return;
    hasStopped = !take(row);
    if (hasStopped) reading.abort();
  }, reading.signal).catch((error) => { if (!hasStopped) throw error; });
  return !hasStopped;
}

/** @param {Conditions} conditions @param {AbortSignal} signal @returns {Promise<Row | undefined>} */
async function readOldest(conditions, signal) {
  /** @type {Row[]} */
  const rows = [];
  await readWhile(conditions, (row) => { rows.push(row); return false; }, signal);
  return rows[0];
}

/** @param {Conditions} conditions @param {AbortSignal} signal @returns {Promise<Found>} */
export async function readIDs(conditions, signal) {
  /** @type {Set<string>} */
  const ids = new Set();
  let count = 0;
  const isComplete = await readWhile(conditions, (row) => { ids.add(row.unique_id); return (count += 1) < READ_LIMIT; }, signal);
  return { ids, isComplete };
}

/** @param {Found} found */
export const foundText = ({ ids, isComplete }) => `${isComplete ? "" : "at least "}${plural(ids.size, "event")}`;

/**
 * The period of recording that has every event which started in `period`: that period itself, widened as far as needed. A past
 * period in which nothing was recorded is left out.
 * @param {Conditions} conditions without times @param {Period} period @param {AbortSignal} signal
 * @returns {Promise<{ recorded_since?: string, recorded_until?: string }>}
 */
export async function recordingPeriod(conditions, { since, until }, signal) {
  const own = { recorded_since: since, recorded_until: until };
  if (!since && !until) return own;
  const started = { ...conditions, since, until_time: until };
  const [oldest, newestRows, recorded] = await Promise.all([readOldest(started, signal),
    list(`/v1/events?${parametersOf({ ...started, newest: "1" })}`, signal), readOldest({ ...conditions, ...own }, signal)]);
  if (!oldest) return own;
  const [first, end] = [microseconds(oldest.recorded_at), microseconds((newestRows.at(-1) ?? oldest).recorded_at) + 1];
  const keepsOwn = Boolean(recorded) || !until || Date.parse(until) > Date.now();
  return { recorded_since: since && (keepsOwn && microseconds(since) <= first ? since : exactISO(first)),
    recorded_until: until && (keepsOwn && microseconds(until) >= end ? until : exactISO(end)) };
}

/**
 * The events that meet the conditions and did not start in the period.
 * @param {Conditions} conditions whose `q`, if any, is one term @param {Period} period @param {AbortSignal} signal @returns {Promise<Found>}
 */
export async function readOthers(conditions, { since, until }, signal) {
  const inside = [since && `started:>=${quote(since)}`, until && `started:<${quote(until)}`].filter(Boolean).join(" ");
  return inside ? readIDs({ ...conditions, q: `${conditions.q ?? ""} NOT (${inside})`.trim() }, signal) : { ids: new Set(), isComplete: true };
}
