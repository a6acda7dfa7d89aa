// What a compaction would remove, and what its figures do not show.

import { ask } from "./api.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ kept: number, compacted: number, expired: number, erased: number, rewritten: number, effect: Row | null }} Estimate `effect` is null if the leader is older
 */

/**
 * Adds up all pages of a dry run.
 * @param {string} path @param {Row} body @param {(segments: number) => void} progress @param {AbortSignal} signal @returns {Promise<Estimate>}
 */
export async function estimate(path, body, progress, signal) {
  /** @type {Estimate} */
  const total = { kept: 0, compacted: 0, expired: 0, erased: 0, rewritten: 0, effect: {} };
  for (let from = 0, segments = 0; typeof from === "number";) {
    progress(segments);
    const page = await ask(path, { body: { ...body, from }, signal });
    if (page.next !== null && !(page.next > from)) throw new Error("The preview makes no progress.");
    for (const segment of page.segments) {
      total.kept += segment.events_kept;
      total.compacted += segment.events_compacted;
      total.expired += segment.events_expired ?? 0;
      total.erased += segment.events_erased;
      if (segment.events_compacted || segment.events_expired || segment.events_erased) total.rewritten += segment.bytes_after;
    }
    const sum = total.effect;
    total.effect = sum && page.effect ? Object.fromEntries(Object.keys(page.effect).map((name) => [name, (sum[name] ?? 0) + page.effect[name]])) : null;
    segments += page.segments.length;
    from = page.next;
  }
  return total;
}

/** @param {Estimate} total @param {Row} advice the server's sentences for each case */
function explanations({ compacted, expired, erased, effect }, advice) {
  if (!effect) return [];
  if (compacted + expired + erased === 0) return [advice.if_nothing_goes];
  return dataBytes(effect) > 0 ? [advice.if_larger] : [];
}

/**
 * The change without the fixed reserve, which new events fill.
 * @param {Row} effect @returns {number}
 */
export const dataBytes = (effect) => effect.segment_bytes + effect.derived_bytes;

/** @param {string} policy @param {Estimate} total @param {AbortSignal} signal */
export function askWarnings(policy, { rewritten, effect }, signal) {
  const freed = effect ? Math.max(-dataBytes(effect), 0) : 0;
  return ask(`/v1/compactions/warnings?${new URLSearchParams({ policy, rewritten_bytes: `${rewritten}`, freed_bytes: `${freed}` })}`, { signal });
}

/** @param {string} policy @param {Estimate} total @param {AbortSignal} signal */
export async function previewWarnings(policy, total, signal) {
  const [cluster, found] = await Promise.all([ask("/v1/cluster", { signal }), askWarnings(policy, total, signal)]);
  const sentences = [...(found.advice ? explanations(total, found.advice) : []), ...found.backups ? [found.backups] : [], ...found.notes ?? [], ...found.warnings, ...found.lagging_readers].map((text) => `${text[0].toUpperCase()}${text.slice(1)}.`);
  return [...sentences, runningWarning(cluster)];
}

/** @param {Row} cluster */
export const runningWarning = ({ compaction }) => compaction?.run?.state === "under-way" && "An earlier compaction is still running, and continues unchanged.";
