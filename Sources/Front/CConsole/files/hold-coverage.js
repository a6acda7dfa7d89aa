// Which events a hold for a case covers. It goes by the time of recording, and people think of the time at which an event started.

import { ask, lines, list } from "./api.js";
import { may } from "./session.js";
import { quote } from "./syntax.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ application?: string, script_name?: string, recorded_since?: string, recorded_until?: string }} Scope
 * @typedef {{ times: Map<string, number>, isComplete: boolean }} Found `times`: by unique_id, when the first matching revision was recorded, in microseconds
 */

/** Revisions that one count reads. */
const READ_LIMIT = 50_000;

/**
 * An import records thousands of events in a second, so a hold's bounds need more digits than a `Date` has.
 * @param {string} time
 */
const microseconds = (time) => Date.parse(time) * 1000 + Number((/\.\d{3}(\d{1,3})/.exec(time)?.[1] ?? "").padEnd(3, "0"));

/** @param {number} time in microseconds */
const exactISO = (time) => new Date(Math.floor(time / 1000)).toISOString().replace("Z", `${String(time % 1000).padStart(3, "0")}Z`);

/** @param {Scope} scope @param {Row} [more] conditions */
function replayPath({ application, script_name, recorded_since, recorded_until }, more = {}) {
  const conditions = { q: application && `application:${quote(application)}`, script_name, recorded_since, recorded_until, ...more };
  return `/v1/events?${new URLSearchParams(Object.entries(conditions).flatMap(([name, value]) => (value ? [[name, value]] : [])))}`;
}

/** @param {Scope} scope @param {AbortSignal} signal @param {Row} [more] conditions @returns {Promise<Found>} */
export async function readCovered(scope, signal, more) {
  const reading = new AbortController();
  if (signal.aborted) reading.abort();
  signal.addEventListener("abort", () => reading.abort());
  /** @type {Map<string, number>} */
  const times = new Map();
  let count = 0;
  await lines(replayPath(scope, more), (row) => {
    if (row.unique_id && !row.erased && !times.has(row.unique_id)) times.set(row.unique_id, microseconds(row.recorded_at));
    count += 1;
    if (count >= READ_LIMIT) reading.abort();
  }, reading.signal).catch((error) => { if (count < READ_LIMIT) throw error; });
  return { times, isComplete: count < READ_LIMIT };
}

/**
 * The events that started in a scope's period and that it does not cover, with a scope that covers both them and its own.
 * @param {Scope} scope @param {Found} covered @param {AbortSignal} signal
 * @returns {Promise<{ count: number, isComplete: boolean, scope: Scope } | null>}
 */
export async function findMissed(scope, covered, signal) {
  const { recorded_since: since, recorded_until: until, ...timeless } = scope;
  const started = { since, until_time: until };
  const sides = [since && { ...timeless, recorded_until: since }, until && { ...timeless, recorded_since: until }];
  const found = await Promise.all(sides.flatMap((side) => (side ? [readCovered(side, signal, started)] : [])));
  const missed = new Map(found.flatMap(({ times }) => [...times]).filter(([id]) => !covered.times.has(id)));
  if (!missed.size) return null;
  const isComplete = found.every((side) => side.isComplete);
  const unread = isComplete ? [] : await list(replayPath(timeless, { ...started, newest: "1" }), signal);
  // A past period in which nothing was recorded adds nothing to the hold.
  const own = covered.times.size || !until || Date.parse(until) > Date.now() ? [since ? microseconds(since) : 0, until ? microseconds(until) - 1 : 0] : [];
  const times = [...missed.values(), ...unread.map((row) => microseconds(row.recorded_at)), ...own.filter(Boolean)].sort((one, other) => one - other);
  return { count: missed.size, isComplete,
    scope: { ...timeless, recorded_since: since && exactISO(times[0]), recorded_until: until && exactISO(times[times.length - 1] + 1) } };
}

/**
 * The events under any hold for a case, as far as the user can read them.
 * @param {AbortSignal} signal @returns {Promise<{ ids: string[], isComplete: boolean }>}
 */
export async function readCaseHeld(signal) {
  try {
    if (!may("holds/index") || !may("events/replay")) return { ids: [], isComplete: false };
    /** @type {Found[]} */
    const found = [];
    for (const hold of (await ask("/v1/case-holds", { signal })).case_holds) found.push(await readCovered(hold, signal));
    return { ids: found.flatMap(({ times }) => [...times.keys()]), isComplete: found.every(({ isComplete }) => isComplete) };
  } catch (error) {
    if (signal.aborted) throw error;
    return { ids: [], isComplete: false };
  }
}

/**
 * Whether a hold covers the event with these revisions.
 * @param {Scope} scope @param {Row[]} revisions
 */
export function covers({ application, script_name: script, recorded_since: since, recorded_until: until }, revisions) {
  return revisions.some((row) => (!application || row.application === application) && (!script || row.script_name === script)
    && (!since || microseconds(row.recorded_at) >= microseconds(since)) && (!until || microseconds(row.recorded_at) < microseconds(until)));
}
