// What the events of a search come to, by value and over time. Of many events the newest are counted: the rest costs
// the nodes minutes, and is counted when somebody asks for it.

import { ask, call, list } from "./api.js";
import { may, who } from "./session.js";
import { currentZone, fromField, toField } from "./time.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row @typedef {import("./bars.js").Bar} Bar */
/**
 * `since`: only what was recorded from then on is counted; `buckets` has hours in which events started.
 * @typedef {{ count: number, values: Record<string, Row[]>, buckets: { time: string, count: number }[], complete: boolean, searched?: object, too_many_values?: string[], since?: string }} Sums
 */

export const FACETS = { script_name: "Script", host_name: "Host", file_name: "File", application: "Application", updated_in: "Updated in" };
/** Values of each. */
const VALUES = 8;
/** Events that are counted unasked: some tenths of a second. */
const COUNTED = 10000;

/**
 * Of rows that are all there.
 * @param {Row[]} rows @returns {Sums}
 */
export function sumUp(rows) {
  /** @param {(row: Row) => string | undefined} key */
  const tell = (key) => {
    /** @type {Map<string, number>} */
    const sums = new Map();
    for (const value of rows.map(key)) if (value !== undefined) sums.set(value, (sums.get(value) ?? 0) + 1);
    return [...sums];
  };
  const values = Object.keys(FACETS).map((name) => [name, tell((row) => row[name] ?? "")
    .map(([value, count]) => ({ value, count })).sort((one, other) => other.count - one.count).slice(0, VALUES)]);
  const hours = tell((row) => row.start_time_utc && fromField(`${toField(row.start_time_utc).slice(0, 13)}:00`));
  return { count: rows.length, values: Object.fromEntries(values), complete: true,
    buckets: hours.sort().map(([time, count]) => ({ time, count })) };
}

/**
 * @param {Query} query @param {Row[]} rows the newest that match @param {number} seconds that it may take @param {AbortSignal} signal
 * @param {string} [since] @returns {Promise<Sums>}
 */
export async function count(query, rows, seconds, signal, since) {
  // Nothing newer matches than the first row: it need not be looked at.
  const until = new Date(new Date(rows[0].recorded_at).getTime() + 1).toISOString();
  const sums = await call("audit_events_fmp/counts", {
    "search.term": query.text || undefined, filters: [...query.filters, `recorded_until:${until}`, ...(since ? [`recorded_since:${since}`] : [])],
    by: Object.keys(FACETS), every: "hour", time_zone: currentZone(), "page.size": VALUES, "page.seconds": seconds,
  }, signal);
  return /** @type {Sums} */ ({ ...sums, since });
}

/**
 * The sequence behind which there are about as many events that match as are counted; 0: there are no more.
 * @param {Row[]} rows the newest that match
 */
export function edge(rows) {
  const [first, last] = [rows[0].sequence, rows[rows.length - 1].sequence];
  return may("events/replay") ? Math.max(0, first - Math.ceil(((first - last + 1) / rows.length) * COUNTED)) : 0;
}

/**
 * When the log came to a sequence.
 * @param {number} from @param {AbortSignal} signal @returns {Promise<string | undefined>}
 */
export async function timeOf(from, signal) {
  return (await list(`/v1/events?from=${from}&until=${from + 100}&newest=1`, signal))[0]?.recorded_at;
}

/**
 * How much was recorded over time, which nodes know without reading it; null where something else is asked for.
 * @param {Query} query @param {AbortSignal} signal
 * @returns {Promise<Bar[] | null>}
 */
export async function volume(query, signal) {
  // It counts everybody's, so only those are told who see all applications.
  if (query.text || who().application || !may("events/replay") || query.filters.some((filter) => !/^recorded_(since|until):/.test(filter))) return null;
  const parameters = new URLSearchParams(query.filters.map((filter) => [filter.split(":")[0], filter.slice(filter.indexOf(":") + 1)]));
  const { buckets, until, recorded_until: end } = await ask(`/v1/volume?${parameters}`, { signal });
  return buckets.map((/** @type {Row} */ bucket, /** @type {number} */ place) => {
    const next = buckets[place + 1] ?? { time: end, sequence: until };
    return { start: new Date(bucket.time).getTime(), end: new Date(next.time).getTime(), count: next.sequence - bucket.sequence };
  });
}
