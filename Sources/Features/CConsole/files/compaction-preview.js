// What a compaction would remove, and what its figures do not show.

import { ask } from "./api.js";
import { plural } from "./dom.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ kept: number, compacted: number, expired: number, erased: number, rewritten: number, freed: number, incidents: number, effect: Row | null, readers: Map<string, Row> | null, waits: Map<string, Row> }} Estimate `effect` and `readers` are null if the leader does not tell them
 */

/**
 * Adds up all pages of a dry run.
 * @param {string} path @param {Row} body @param {(segments: number) => void} progress @param {AbortSignal} signal @returns {Promise<Estimate>}
 */
export async function estimate(path, body, progress, signal) {
  /** @type {Estimate} */
  const total = { kept: 0, compacted: 0, expired: 0, erased: 0, rewritten: 0, freed: 0, incidents: 0, effect: {}, readers: new Map(), waits: new Map() };
  for (let from = 0, segments = 0; typeof from === "number";) {
    progress(segments);
    const page = await ask(path, { body: { ...body, from }, signal });
    if (page.next !== null && !(page.next > from)) throw new Error("The preview makes no progress.");
    for (const segment of page.segments) {
      total.kept += segment.events_kept;
      total.compacted += segment.events_compacted;
      total.expired += segment.events_expired ?? 0;
      total.erased += segment.events_erased;
      total.freed += segment.bytes_before - segment.bytes_after;
      if (segment.events_compacted || segment.events_expired || segment.events_erased) total.rewritten += segment.bytes_after;
    }
    const sum = total.effect;
    total.effect = sum && page.effect ? Object.fromEntries(Object.keys(page.effect).map((name) => [name, (sum[name] ?? 0) + page.effect[name]])) : null;
    total.readers = total.readers && page.readers ? addLosses(total.readers, page.readers) : null;
    addLosses(total.waits, page.waits_for ?? []);
    total.incidents += page.incidents_affected ?? 0;
    segments += page.segments.length;
    from = page.next;
  }
  return total;
}

/** @param {Row} reader */
export const readerTitle = ({ kind, name, application }) => `${kind} ${name}${application && ` of ${application}`}`;

/** @param {Map<string, Row>} sums by the reader's name @param {Row[]} losses of one page */
function addLosses(sums, losses) {
  for (const { revisions, exact, ...row } of losses) {
    const reader = readerTitle(row);
    const sum = sums.get(reader) ?? { revisions: 0, exact: true };
    sums.set(reader, { revisions: sum.revisions + revisions, exact: sum.exact && exact });
  }
  return sums;
}

/**
 * The bytes that a removal itself frees. Only an expiry shrinks index and tree.
 * @param {number} segments what it frees in them @param {number} expired @param {Row} effect
 */
export const freedBytes = (segments, expired, effect) => segments + (expired > 0 ? Math.max(-effect.derived_bytes, 0) : 0);

/** @param {Estimate} total @param {Row} advice the server's sentences for each case */
function explanations({ compacted, expired, erased, freed, effect }, advice) {
  if (!effect) return [];
  if (compacted + expired + erased === 0) return [advice.if_nothing_goes];
  return freedBytes(freed, expired, effect) <= 0 ? [advice.if_larger] : [];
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
  const losses = [...total.readers ?? []].map(([reader, { revisions, exact }]) => (
    `${reader}: it ${exact ? "will miss" : "may miss up to"} ${plural(revisions, "unread revision")} that this compaction removes`));
  for (const [reader, { revisions }] of total.waits) losses.push(`the compaction waits for ${reader}: ${plural(revisions, "outdated revision")} will stay until it has read on`);
  if (total.incidents) {
    losses.push(`${plural(total.incidents, "open incident")} would lose ${total.incidents === 1 ? "its run" : "their runs"}. An incident without runs can end although its job has not recovered`);
  }
  const sentences = [...(found.advice ? explanations(total, found.advice) : []), ...found.backups ? [found.backups] : [], ...found.notes ?? [], ...found.warnings, ...found.lagging_readers, ...losses].map((text) => `${text[0].toUpperCase()}${text.slice(1)}.`);
  return [...sentences, runningWarning(cluster)];
}

/** @param {Row} cluster */
export const runningWarning = ({ compaction }) => compaction?.run?.state === "under-way" && "An earlier compaction is still running, and continues unchanged.";
