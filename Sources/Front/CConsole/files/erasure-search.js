// Finds what an erasure would remove, with requests that put neither the query nor the ids into the log.
// A listing that is broken off or malformed fails the whole search.

import { ask, lines, send } from "./api.js";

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
  if (tooLong >= 0) throw new Error(`Line ${tooLong + 1} has more than ${ID_BYTES} bytes, which no unique_id has.`);
  const ids = [...new Set(all.filter(Boolean))];
  if (!ids.length) throw new Error("Enter a unique_id.");
  if (ids.length > LIMITS.listed) throw new Error(`The console takes up to ${LIMITS.listed.toLocaleString("en")} ids. For more, use daybook erase --ids-from FILE.`);
  return ids;
}

/**
 * @param {string} path @param {Record<string, string>} parameters @param {(id: string) => boolean} isWanted @param {AbortSignal} [signal]
 * @returns {Promise<Events>}
 */
async function listRevisions(path, parameters, isWanted, signal) {
  /** @type {Events} */
  const events = new Map();
  await lines(`${path}?${new URLSearchParams(parameters)}`, (row) => {
    if (row.erased || row.expired) return;
    if (typeof row.unique_id !== "string" || typeof row.sequence !== "number") throw new Error("The gateway sent a malformed row.");
    if (isWanted(row.unique_id)) events.set(row.unique_id, (events.get(row.unique_id) ?? new Set()).add(row.sequence));
    limit(events);
  }, signal);
  return events;
}

/** @param {Events} events */
function limit(events) {
  if (events.size > LIMITS.matched) throw new Error(`The query or its first term matches more than ${LIMITS.matched.toLocaleString("en")} events. Use daybook erase --query.`);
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
    const found = await Promise.all(ids.slice(start, start + PARALLEL_LOOKUPS).map((id) => listRevisions("/v1/events",
      { unique_id: id, purpose: "erasure", include_removed: "true" }, (other) => other === id, signal)));
    for (const one of found) merge(events, one);
  }
  return events;
}

/** @param {Events} events @param {Events} more */
function merge(events, more) {
  for (const [id, sequences] of more) events.set(id, new Set([...events.get(id) ?? [], ...sequences]));
  limit(events);
}

/**
 * The events of `daybook erase --query`: each part of the gateway's plan is listed up to the same sequence.
 * @param {string} query @param {AbortSignal} signal @returns {Promise<{ events: Events, texts: string[] }>}
 */
export async function findByQuery(query, signal) {
  if (!query.trim()) throw new Error("A blank query would match every event.");
  const { plan, texts, query_time: time } = await ask("/v1/erasures/plan", { body: { q: query }, signal });
  const beyond = await send(`/v1/events?from=${2 ** 52}`, { signal });
  await beyond.text();
  const end = beyond.headers.get("Daybook-End");
  if (end === null) throw new Error("The gateway did not say where the log ends. It may run an older release.");
  /** @param {Row} step @param {Events} [candidates] only these are kept @returns {Promise<Events>} */
  const evaluate = async (step, candidates) => {
    if (typeof step?.part === "number") {
      return listRevisions("/v1/erasures/matches", { q: query, query_time: time, part: String(step.part), until: end }, (id) => candidates?.has(id) ?? true, signal);
    }
    const [first, ...others] = step?.any ?? step?.all ?? [];
    if (!first) throw new Error("The gateway sent a malformed plan.");
    let found = await evaluate(first, candidates);
    for (const other of others) {
      if (step.any) {
        merge(found, await evaluate(other, candidates));
      } else if (found.size) {
        const both = await evaluate(other, found);
        merge(both, new Map([...found].filter(([id]) => both.has(id))));
        found = both;
      }
    }
    return found;
  };
  return { events: await evaluate(plan), texts };
}
