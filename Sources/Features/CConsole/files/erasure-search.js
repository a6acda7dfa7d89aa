// Finds what an erasure would remove, with requests that put neither the query nor the ids into the log.
// A listing that is broken off or malformed fails the whole search.

import { ask, list, send } from "./api.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {Map<string, Set<number>>} Events for each unique_id, the sequences of the revisions that were found
 */

/** Beyond these, the console refers to `daybook erase`. */
export const LIMITS = { listed: 1000, matched: 100_000 };
const ID_BYTES = 255;
const PARALLEL_LOOKUPS = 4;

/**
 * The distinct lines, as `--ids-from` reads them: spaces are part of an id.
 * @param {string} text
 */
export function parseIDs(text) {
  const all = text.split(/\r\n?|\n/);
  const tooLong = all.findIndex((id) => new TextEncoder().encode(id).length > ID_BYTES);
  if (tooLong >= 0) throw new Error(`Line ${tooLong + 1} has more than ${ID_BYTES} bytes, which is too long for an event ID.`);
  const ids = [...new Set(all.filter(Boolean))];
  if (!ids.length) throw new Error("Enter an event ID.");
  if (ids.length > LIMITS.listed) throw new Error(`The console accepts up to ${LIMITS.listed.toLocaleString("en")} IDs. For more, use daybook erase --ids-from FILE.`);
  return ids;
}

/** @param {Row} row @param {unknown} sequence */
function requireEvent(row, sequence) {
  if (typeof row.unique_id !== "string" || typeof sequence !== "number") throw new Error("The server's answer could not be read.");
}

/**
 * Those of the ids that have revisions or stubs, in the same order.
 * @param {string[]} ids @param {(done: number) => void} progress @param {AbortSignal} [signal] @returns {Promise<Events>}
 */
export async function findByIDs(ids, progress, signal) {
  /** @type {Events} */
  const events = new Map();
  for (let start = 0; start < ids.length; start += PARALLEL_LOOKUPS) {
    progress(start);
    const batch = ids.slice(start, start + PARALLEL_LOOKUPS);
    const listings = await Promise.all(batch.map((id) => list(`/v1/events?${new URLSearchParams({ unique_id: id, purpose: "erasure", include_removed: "true" })}`, signal)));
    for (const row of listings.flat().filter((other) => !other.erased && !other.expired)) {
      requireEvent(row, row.sequence);
      if (batch.includes(row.unique_id)) events.set(row.unique_id, (events.get(row.unique_id) ?? new Set()).add(row.sequence));
    }
  }
  return events;
}

/**
 * The events of `daybook erase --query`.
 * @param {string} query @param {AbortSignal} signal @returns {Promise<{ events: Events, caution: string, texts: string[], understood: string, warnings: string[], hasCompacted: boolean }>}
 */
export async function findByQuery(query, signal) {
  if (!query.trim()) throw new Error("An empty search would match every event.");
  const [head, ...rows] = await previewLines(query, signal);
  if (rows.length > LIMITS.matched) throw new Error(`The search matches more than ${LIMITS.matched.toLocaleString("en")} events. Use daybook erase --query.`);
  for (const row of rows) requireEvent(row, row.sequences?.[0]);
  return { events: new Map(rows.map((row) => [row.unique_id, new Set(row.sequences)])), caution: head.caution ?? "", texts: head.texts, understood: head.understood ?? query, warnings: head.warnings ?? [],
    hasCompacted: head.may_lack?.includes("compacted") ?? false };
}

/**
 * The other events, which have the query's text only inside a word, and the query that finds them too.
 * @param {string} query @param {Events} matched @param {AbortSignal} signal
 */
export async function findInsideWords(query, matched, signal) {
  const { understood, widened } = await ask("/v1/erasures/plan", { body: { q: query }, signal });
  const ids = widened === understood ? [] : (await previewLines(widened, signal)).slice(1).map((row) => row.unique_id);
  return { count: ids.filter((id) => !matched.has(id)).length, widened };
}

/** @param {string} query @param {AbortSignal} signal @returns {Promise<Row[]>} */
async function previewLines(query, signal) {
  const response = await send("/v1/erasures/preview", { body: { q: query }, signal });
  return (await response.text()).split("\n").filter(Boolean).map((line) => JSON.parse(line));
}
