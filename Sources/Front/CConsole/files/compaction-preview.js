// What a compaction would remove, and what its figures do not show.

import { ask, list } from "./api.js";
import { plural } from "./dom.js";
import { may } from "./session.js";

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

/**
 * A policy goes by the time of recording. Says so if that keeps events which started long before; "" otherwise.
 * @param {string} policy @param {AbortSignal} signal
 */
export async function keptOldText(policy, signal) {
  const days = Number(policy.split(":")[1]);
  if (!days) return "";
  const ago = (/** @type {number} */ count) => new Date(Math.max(Date.now() - count * 86_400_000, 0)).toISOString();
  // The extra day leaves out the runs that merely ended after the limit.
  const kept = new URLSearchParams({ until_time: ago(days + 1), recorded_since: ago(days), newest: "1" });
  const rows = may("events/replay") ? await list(`/v1/events?${kept}`, signal).catch(() => null) : null;
  if (!rows) return "The age of an imported event counts from the day of its import.";
  if (!rows.length) return "";
  return `Some older events stay for now. They were imported or changed recently, and their ${plural(days, "day")} count from then.`;
}

/** @param {string} policy @param {AbortSignal} signal */
export async function previewWarnings(policy, signal) {
  const [cluster, found] = await Promise.all([ask("/v1/cluster", { signal }), ask(`/v1/compactions/warnings?${new URLSearchParams({ policy })}`, { signal })]);
  const sentences = [...found.warnings, ...found.lagging_readers].map((text) => `${text[0].toUpperCase()}${text.slice(1)}.`);
  return [...sentences, runningWarning(cluster)];
}

/** @param {Row} cluster */
export const runningWarning = ({ compaction }) => compaction?.run?.state === "under-way" && "An earlier clean-up is still running, and continues unchanged.";
