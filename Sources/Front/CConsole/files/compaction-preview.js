// What a compaction would remove, and what its figures do not show.

import { ask, list } from "./api.js";
import { readAuthority } from "./directory.js";
import { plural } from "./dom.js";
import { leaderOf } from "./settling.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ kept: number, compacted: number, expired: number, erased: number, before: number, after: number }} Estimate
 */

/** A node takes no part in a run by age if its clock is further behind the log's time. */
const CLOCK_TOLERANCE_MILLISECONDS = 300_000;
/** Older leaders leave the open segment out of a dry run. */
const WHOLE_PREVIEW_PROTOCOL = 6;
/** Lagging subscriptions that are named. The others are counted. */
const NAMED_SUBSCRIPTIONS = 20;

export const LOG_AHEAD = "The log's time is more than 5 minutes ahead of the clock, so no compaction by age completes until the clock has reached it.";

/**
 * Adds up all pages of a dry run.
 * @param {string} path @param {Row} body @param {(segments: number) => void} progress @param {AbortSignal} signal @returns {Promise<Estimate>}
 */
export async function estimate(path, body, progress, signal) {
  const total = { kept: 0, compacted: 0, expired: 0, erased: 0, before: 0, after: 0 };
  for (let from = 0, segments = 0; typeof from === "number";) {
    progress(segments);
    const page = await ask(path, { body: { ...body, from }, signal });
    if (page.next !== null && !(page.next > from)) throw new Error("The dry run makes no progress.");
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
 * Whether clocks that are behind the log's time leave a run by age without a majority.
 * @param {Row} cluster
 */
export function isLogAhead(cluster) {
  const voters = /** @type {Row[]} */ (cluster.nodes).filter((node) => node.member !== "learner");
  const reachable = voters.filter((node) => node.reachable);
  const behind = reachable.filter((node) => node.log_ahead_ms > CLOCK_TOLERANCE_MILLISECONDS).length;
  return behind > 0 && reachable.length - behind <= Math.floor(voters.length / 2);
}

/** @param {string} policy @param {AbortSignal} signal */
export async function previewWarnings(policy, signal) {
  const expires = policy.startsWith("expire");
  const [cluster, readers] = await Promise.all([ask("/v1/cluster", { signal }), laggingReaders(expires, signal)]);
  return [expires && "An expired event leaves no unique_id behind: if it is posted again, it is recorded as new.",
    policy !== "latest" && isLogAhead(cluster) && `A run would fail now and remove nothing. ${LOG_AHEAD} This preview counts ages from the log's time.`,
    leaderOf(cluster)?.protocol < WHOLE_PREVIEW_PROTOCOL && "The leader runs an older release, whose preview leaves out the open segment: a run may remove more than this.",
    runningWarning(cluster), ...readers];
}

/** @param {Row} cluster */
export const runningWarning = ({ compaction }) => compaction?.run?.state === "under-way" && `Run ${compaction.run.id} (${compaction.run.policy}) began earlier, and continues unchanged.`;

/**
 * A compaction does not wait for sinks and subscriptions.
 * @param {boolean} expires @param {AbortSignal} signal
 */
async function laggingReaders(expires, signal) {
  const listed = (/** @type {string} */ path, /** @type {string} */ name) => ask(path, { signal }).then((body) => /** @type {Row[]} */ (body[name]), () => null);
  const [sinks, subscriptions] = await Promise.all([listed("/v1/sinks", "sinks"), listed("/v1/cluster/subscriptions", "subscriptions")]);
  const lags = (/** @type {Row} */ reader, /** @type {number} */ before) => reader.behind !== 0 && reader.next_sequence < before;
  const unread = [...sinks ?? [], ...subscriptions ?? []].filter((reader) => lags(reader, Infinity));
  const end = unread.length ? await endOfAuditEvents(Math.min(...unread.map((reader) => reader.next_sequence)), signal) : 0;
  const miss = "will miss the unread events that this removes.";
  const late = subscriptions?.filter((reader) => lags(reader, end)) ?? [];
  return [!sinks && `Sinks could not be listed. Any that lags ${miss}`, !subscriptions && `Subscriptions could not be listed. Any that lags ${miss}`,
    ...(sinks ?? []).filter((sink) => lags(sink, expires && sink.administration ? Infinity : end) || sink.skipped > 0)
      .map((sink) => `The sink ${sink.name} is ${sink.state}, ${sink.behind} behind${sink.skipped ? `, with ${sink.skipped} skipped` : ""}. It ${miss}`),
    ...late.slice(0, NAMED_SUBSCRIPTIONS).map((row) => `The subscription ${row.name}${row.application ? ` of ${row.application}` : ""} is ${row.behind} behind. It ${miss}`),
    late.length > NAMED_SUBSCRIPTIONS && `The same holds for ${plural(late.length - NAMED_SUBSCRIPTIONS, "more subscription")}: see \`daybook subscription list\`.`];
}

/**
 * The sequence after the newest audit event from `first` on. Infinity if the caller cannot see all events.
 * @param {number} first @param {AbortSignal} signal
 */
async function endOfAuditEvents(first, signal) {
  if (!(await readAuthority(signal)).reachesAll("events/replay")) return Infinity;
  return list(`/v1/events?from=${first}&newest=1`, signal).then((rows) => (rows.length ? rows[rows.length - 1].sequence + 1 : first), () => Infinity);
}
