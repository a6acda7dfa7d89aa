// What the events of a search come to, by value and over time. Of many events the newest are counted: the rest costs
// the nodes minutes, and is counted when somebody asks for it.

import { Refusal, ask, call, list } from "./api.js";
import { asOf, bodyParameters } from "./query.js";
import { may, who } from "./session.js";
import { explainIfSlow } from "./slow-reports.js";
import { EARLIEST, LATEST, currentZone } from "./time.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row @typedef {import("./bars.js").Bar} Bar */
/**
 * The response of a count. `since`: only what was recorded from then on is counted.
 * @typedef {Row & { bars: Bar[], since?: string }} Sums
 */

export const FACETS = { script_name: "Script", host_name: "Host", file_name: "File", application: "Application", updated_in: "Updated in" };
/** The most frequent values of each that can be listed. */
const VALUES = 100;
/** Events that are counted unasked: some tenths of a second. */
const COUNTED = 10000;
const [MINUTE, HOUR, DAY] = [60000, 3600000, 86400000];
/**
 * Each size of buckets, with the longest time that it is used for.
 * @type {[string, number][]}
 */
const SIZES = [["minute", 90 * MINUTE], ["hour", 95 * HOUR], ["day", 380 * DAY], ["week", 2000 * DAY], ["month", Infinity]];

/**
 * The most frequent values in some rows, for when no count can be had.
 * @param {Row[]} rows @returns {Record<string, Row[]>}
 */
export function valuesIn(rows) {
  return Object.fromEntries(Object.keys(FACETS).map((name) => {
    /** @type {Map<string, number>} */
    const counts = new Map();
    for (const row of rows) counts.set(row[name] ?? "", (counts.get(row[name] ?? "") ?? 0) + 1);
    return [name, [...counts].map(([value, count]) => ({ value, count })).sort((one, other) => other.count - one.count).slice(0, VALUES)];
  }));
}

/** @param {number} milliseconds NaN if unknown */
function bucketSize(milliseconds) { return SIZES.find(([, longest]) => milliseconds <= longest)?.[0] ?? "day"; }

/**
 * An edge of the chosen period of start times; NaN without one.
 * @param {Query} query @param {string} name
 */
function bound(query, name) {
  return Date.parse(query.filters.find((filter) => filter.startsWith(`${name}:`))?.slice(name.length + 1) ?? "");
}

/**
 * The time that bars are to cover. A period without an end reaches to now, so that a script that stopped running shows.
 * @param {Query} query @param {number} first start @param {number} last start
 */
function span(query, first, last) {
  const [since, until] = [bound(query, "since"), bound(query, "until")];
  return [isNaN(since) ? first : since, !isNaN(until) ? until : isNaN(since) || asOf(query) ? last + 1 : Math.max(last + 1 || 0, Date.now())];
}

/**
 * A bucket's edge can lie outside the years 1 to 9999.
 * @param {string} time @param {number} fallback
 */
function readTime(time, fallback) { return isNaN(Date.parse(time)) ? fallback : Date.parse(time); }

/**
 * Bars that select what they count, also at the edges of the period.
 * @param {Query} query @param {Row[]} buckets @param {boolean} isWhole otherwise, empty buckets at the ends were not counted
 * @returns {Bar[]}
 */
function toBars(query, buckets, isWhole) {
  const [since, until] = [bound(query, "since"), bound(query, "until")];
  const used = buckets.map((bucket) => bucket.count > 0);
  return (isWhole ? buckets : buckets.slice(used.indexOf(true), used.lastIndexOf(true) + 1)).map(({ start, end, count, failed }) => ({
    start: Math.max(readTime(start, EARLIEST), isNaN(since) ? EARLIEST : since), end: Math.min(readTime(end, LATEST + 1), isNaN(until) ? LATEST + 1 : until), count, failed,
  }));
}

/**
 * Rethrows anything but a refusal of the buckets, of which there may be too many.
 * @param {unknown} error
 */
function withoutBuckets(error) {
  if (!(error instanceof Refusal) || error.isZoneUnknown || error.status !== 400) throw error;
  return null;
}

/**
 * The size of buckets is guessed first. They are counted again if the guess was bad.
 * @param {Query} query @param {{ rows: Row[], isAll: boolean }} found the newest that match
 * @param {number} seconds that a count may take @param {AbortSignal} signal @param {string} [since] @returns {Promise<Sums>}
 */
export async function count(query, { rows, isAll }, seconds, signal, since) {
  // Nothing newer matches than the first row: it need not be looked at.
  let recorded = [`recorded_until:${new Date(Date.parse(rows[0].recorded_at) + 1).toISOString()}`, ...(since ? [`recorded_since:${since}`] : [])];
  const request = (/** @type {object} */ more, /** @type {string[]} */ filters = []) => explainIfSlow(call("audit_events_fmp/counts", {
    ...bodyParameters({ ...query, filters: [...query.filters, ...recorded, ...filters] }), "page.seconds": seconds, ...more,
  }, signal), signal);
  const grouping = { by: Object.keys(FACETS), "page.size": VALUES };
  const bucketing = (/** @type {string} */ every) => ({ every, time_zone: currentZone(), empty_buckets: true });
  const starts = isAll ? rows.map((row) => Date.parse(row.start_time_utc)) : [NaN];
  const guess = span(query, Math.min(...starts), Math.max(...starts));
  const guessed = bucketSize(guess[1] - guess[0]);
  const sums = await request({ ...grouping, ...bucketing(guessed) }).catch((error) => {
    // A wrong clock may have misdated the first row.
    if (error.fault?.attr !== "recorded_until") throw error;
    recorded = recorded.slice(1);
    return request({ ...grouping, ...bucketing(guessed) });
  }).catch(withoutBuckets) ?? await request(grouping);
  if (!sums.first_start_time) return { ...sums, bars: [], since };
  const [from, until] = span(query, Date.parse(sums.first_start_time), Date.parse(sums.last_start_time));
  const every = bucketSize(until - from);
  const isWhole = !since && !sums.searched;
  /** @type {Row[]} */
  let buckets = sums.buckets ?? [];
  const endsEarly = isWhole && Date.parse(buckets.at(-1)?.end) < until;
  if (!sums.searched && (every !== guessed || endsEarly)) {
    const again = await request({ ...bucketing(every), percentiles: false }, until > LATEST ? [] : [`until:${new Date(until).toISOString()}`]).catch(withoutBuckets);
    if (again && !again.searched) buckets = again.buckets ?? [];
  }
  return { ...sums, bars: toBars(query, buckets, isWhole), since };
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
