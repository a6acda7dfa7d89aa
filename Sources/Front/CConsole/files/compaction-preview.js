// What a compaction would remove, and what its figures do not show.

import { ask } from "./api.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ kept: number, compacted: number, expired: number, erased: number, before: number, after: number }} Estimate
 */

/**
 * Adds up all pages of a dry run.
 * @param {string} path @param {Row} body @param {(segments: number) => void} progress @param {AbortSignal} signal @returns {Promise<Estimate>}
 */
export async function estimate(path, body, progress, signal) {
  const total = { kept: 0, compacted: 0, expired: 0, erased: 0, before: 0, after: 0 };
  for (let from = 0, segments = 0; typeof from === "number";) {
    progress(segments);
    const page = await ask(path, { body: { ...body, from }, signal });
    if (page.next !== null && !(page.next > from)) throw new Error("The preview makes no progress.");
    for (const segment of page.segments) {
      total.kept += segment.events_kept;
      total.compacted += segment.events_compacted;
      total.expired += segment.events_expired ?? 0;
      total.erased += segment.events_erased;
      total.before += segment.bytes_before;
      total.after += segment.bytes_after;
    }
    segments += page.segments.length;
    from = page.next;
  }
  return total;
}

/** @param {string} policy @param {AbortSignal} signal */
export async function previewWarnings(policy, signal) {
  const [cluster, found] = await Promise.all([ask("/v1/cluster", { signal }), ask(`/v1/compactions/warnings?${new URLSearchParams({ policy })}`, { signal })]);
  const sentences = [...found.notes ?? [], ...found.warnings, ...found.lagging_readers].map((text) => `${text[0].toUpperCase()}${text.slice(1)}.`);
  return [...sentences, runningWarning(cluster)];
}

/** @param {Row} cluster */
export const runningWarning = ({ compaction }) => compaction?.run?.state === "under-way" && "An earlier clean-up is still running, and continues unchanged.";
