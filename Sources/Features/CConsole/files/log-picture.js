// The picture of the log: its segments, and how far each node, reader and backup has come, on one axis of sequences.

import { ask } from "./api.js";
import { lastBackup } from "./backups.js";
import { make, plural, sized } from "./dom.js";
import { errorText } from "./forms.js";
import { nodeList } from "./hosts.js";
import { table } from "./lists.js";
import { isLagging, revisionsBehind } from "./readers.js";
import { updateChildren } from "./refresh.js";
import { may } from "./session.js";
import { size } from "./space.js";
import { moment } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ first: number, next: number, count: number, bytes: number, compactedCount: number, compactedBytes: number, sealedAt: string }} Bar one segment, or several neighbours
 * @typedef {{ name: string, kind: string, text: string, next?: number, isLagging?: boolean }} Lane `next` is the first sequence that it lacks, if that is known
 * @typedef {(sequence: number) => number} Axis a sequence's place, from 0 to 1
 */

/** A phone shows so many bars apart. More segments share bars. */
const BAR_LIMIT = 50;
/** Further readers are only in their table. */
const READER_LIMIT = 4;

/** @param {Row[]} segments @param {(segment: Row) => number} figure */
const sum = (segments, figure) => segments.reduce((total, segment) => total + figure(segment), 0);

/** @param {Row[]} segments at least one @returns {Bar} */
function barOf(segments) {
  const [last, compacted] = [segments[segments.length - 1], segments.filter(({ generation }) => generation > 0)];
  return { first: segments[0].first_sequence, next: last.next_sequence, count: segments.length, bytes: sum(segments, ({ bytes }) => bytes),
    compactedCount: compacted.length, compactedBytes: sum(compacted, ({ bytes }) => bytes), sealedAt: last.sealed_at };
}

/** @param {Row[]} segments */
function barsOf(segments) {
  const share = Math.ceil(segments.length / BAR_LIMIT);
  return Array.from({ length: share && Math.ceil(segments.length / share) }, (_, index) => barOf(segments.slice(index * share, (index + 1) * share)));
}

/** @param {{ first: number, next: number }} bar */
const sequences = ({ first, next }) => (next > first ? `${first}-${next - 1}` : "none");

/** @param {Row[]} segments @param {Bar[]} bars */
function caption(segments, bars) {
  if (!segments.length) return "All events are in the open segment.";
  const { count, bytes } = barOf(segments);
  return `${plural(count, "archived segment")}, ${size(bytes)} in all before compression.${bars[0].count > 1 ? ` A bar stands for up to ${plural(bars[0].count, "segment")}.` : ""}`;
}

/** @param {Bar[]} bars @param {number} highest the bytes of a bar of full height @param {Axis} axis */
function segmentRow(bars, highest, axis) {
  const span = (/** @type {number} */ first, /** @type {number} */ next) => ({ left: axis(first), width: axis(next) - axis(first) });
  const drawn = bars.map((bar) => sized(make("div", { class: "segment", title: `${size(bar.bytes)}, sequences ${sequences(bar)}, until ${moment(bar.sealedAt)}` },
    sized(make("div", { class: "compacted" }), { height: bar.compactedBytes / Math.max(bar.bytes, 1) })), { ...span(bar.first, bar.next), height: bar.bytes / highest }));
  const legend = [["", "as recorded"], ["compacted", "compacted"], ["open", "open, size not shown"]].map(([style, title]) => make("span", null, make("i", { class: `segment ${style}` }), title));
  return make("div", { class: `axis-row ${bars.length ? "" : "flat"}` }, make("small", { class: "scale soft" }, bars.length > 0 && size(highest)),
    make("div", { class: "segments", role: "img", "aria-labelledby": "log-caption" }, drawn, sized(make("div", { class: "segment open", title: "The open segment" }), span(bars.at(-1)?.next ?? 0, Infinity))),
    make("small", { class: "legend soft" }, bars.length ? legend : legend.at(-1)));
}

/** @param {Bar[]} bars @param {Axis} axis @param {Row} cluster */
function tickRow(bars, axis, { retention, serves }) {
  const distance = (/** @type {Bar} */ bar) => Math.abs(axis(bar.next) - 0.5);
  const [middle] = bars.filter((bar) => distance(bar) < 0.12).sort((a, b) => distance(a) - distance(b));
  return make("div", { class: "axis-row", "aria-hidden": "true" }, make("span"), make("small", { class: "ticks soft" }, make("span", null, retention?.oldest_event && moment(retention.oldest_event.recorded_at)),
    middle && sized(make("span", { class: "middle" }, moment(middle.sealedAt)), { left: axis(middle.next) }), make("span", null, serves ? "now" : "end unknown")));
}

/** @param {number} behind */
const behindText = (behind) => (behind > 0 ? `${plural(behind, "revision")} behind` : "Up to date");

/**
 * Nodes with the same position share a lane.
 * @param {Row[]} nodes @returns {Lane[]}
 */
function nodeLanes(nodes) {
  const key = (/** @type {Row} */ node) => `${node.confirmed_sequence} ${node.summary.position}`;
  return [...new Set(nodes.map(key))].map((shared) => {
    const group = nodes.filter((node) => key(node) === shared);
    const name = nodes.length === 1 ? "This host" : group.length === nodes.length ? "All nodes"
      : group.length > 4 ? `${group.length} nodes` : nodeList(group.map((node) => node.id), nodes, "Node");
    return { name, kind: "node", text: group[0].summary.position.replace(/^Has/, group.length > 1 ? "Have" : "Has"), next: group[0].confirmed_sequence };
  });
}

/** @param {Row} cluster @returns {Lane} */
function backupLane(cluster) {
  const [lane, last] = [{ name: "Last backup", kind: "backup" }, lastBackup(cluster)];
  if (!cluster.serves || !last) return { ...lane, text: cluster.serves ? "None on record" : "Position unknown" };
  const next = (last.last_sequence ?? -1) + 1;
  return { ...lane, next, text: behindText(cluster.next_sequence - next) };
}

/**
 * The destinations that follow the log.
 * @param {Row} cluster @returns {Lane[]}
 */
function copyLanes(cluster) {
  const copies = /** @type {Row[]} */ (cluster.backups?.copies ?? []);
  return copies.map((copy) => {
    const [lane, next] = [{ name: copies.length === 1 ? "Copy" : copy.destination, kind: "backup" }, (copy.last_sequence ?? -1) + 1];
    return cluster.serves ? { ...lane, next, text: behindText(Math.max(cluster.next_sequence - next, 0)) } : { ...lane, text: "Position unknown" };
  });
}

/** @param {Row} reader @returns {Lane} */
function readerLane(reader) {
  const behind = revisionsBehind(reader);
  return { name: reader.name, kind: "reader", next: behind ? reader.next_sequence : Infinity, text: behindText(behind), isLagging: isLagging(reader) };
}

/** @param {Lane} lane @param {Axis} axis */
function laneItem({ name, kind, text, next, isLagging: isLate }, axis) {
  return make("li", { class: `axis-row ${kind} ${isLate ? "lagging" : ""}` }, make("span", { title: name }, name),
    make("div", { class: `meter ${next === undefined ? "unknown" : ""}` }, next !== undefined && sized(make("i"), { width: axis(next) })), make("span", { class: isLate ? "warn" : "soft" }, text));
}

/** @param {AbortSignal} signal */
export function logSection(signal) {
  const element = make("section", { id: "log", class: "card", hidden: !may("compactions/index") });
  /** @type {Bar[]} */
  let bars = [];
  /** `files` is the state of the nodes' files for which the segments were read. */
  let [files, text] = ["", "The segments have not been read yet."];
  /** The scale stays while the page is open, so that a compaction visibly lowers the bars. */
  let highest = 1;

  /** @param {Row} cluster */
  async function read(cluster) {
    const state = JSON.stringify([cluster.leader, cluster.nodes.map((/** @type {Row} */ node) => [node.archived_through, node.compaction?.swapped_through])]);
    if (element.hidden || state === files) return;
    try {
      const { segments } = await ask("/v1/cluster/segments", { signal });
      bars = barsOf(segments);
      [files, text, highest] = [state, caption(segments, bars), Math.max(highest, ...bars.map(({ bytes }) => bytes))];
    } catch (error) {
      text = `The segments could not be read, so the picture may be out of date. ${errorText(error)}`;
    }
  }

  /** @param {Row} cluster @param {Row[]} readers */
  function draw(cluster, readers) {
    const lanes = [...nodeLanes(cluster.nodes), ...cluster.backups ? [backupLane(cluster), ...copyLanes(cluster)] : [], ...readers.slice(0, READER_LIMIT).map(readerLane)];
    // Expired events take no room on the axis.
    const [start, end] = [cluster.retention?.oldest_event?.sequence ?? 0, Math.max(cluster.next_sequence, bars.at(-1)?.next ?? 0)];
    /** @type {Axis} */
    const axis = (sequence) => (sequence >= end ? 1 : Math.max(sequence - start, 0) / Math.max(end - start, 1));
    updateChildren(element, make("div", { class: "title" }, make("h2", null, "The log"), make("small", { id: "log-caption", class: "soft" }, text)),
      make("div", null, files && [segmentRow(bars, highest, axis), tickRow(bars, axis, cluster)]), make("ul", { class: "lanes" }, lanes.map((lane) => laneItem(lane, axis))));
  }

  const details = () => files !== "" && [make("p", { class: "soft" }, "The open segment is archived when it is full, or by a backup or a compaction."),
    bars.length > 0 && table(["Sequences", "Recorded until", "Size", "Segments", "Compacted"], bars.map((bar) => [sequences(bar), moment(bar.sealedAt), size(bar.bytes), bar.count, bar.compactedCount]), "")];
  return { element, read, draw, details };
}
