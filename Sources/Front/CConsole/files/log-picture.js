// The picture of the log: a bar for each segment, and below them how far each node, reader and backup has come.

import { ask } from "./api.js";
import { make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { nodeState } from "./hosts.js";
import { table } from "./lists.js";
import { may } from "./session.js";
import { size } from "./space.js";
import { moment } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ first: number, next: number, count: number, bytes: number, compactedCount: number, compactedBytes: number, sealedAt: string }} Bar one segment, or several neighbours
 * @typedef {{ name: string, kind: string, next: number, behind?: number, text?: string }} Lane `next` is the first sequence that it lacks
 */

/** A phone shows so many bars apart. More segments share bars. */
const BAR_LIMIT = 50;
/** Further readers are only in their table. */
const READER_LIMIT = 6;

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

/** @param {HTMLElement} element @param {"width" | "height"} side @param {number} share from 0 to 1 */
function sized(element, side, share) {
  element.style[side] = `${(100 * share).toFixed(2)}%`;
  return element;
}

/** @param {Row[]} segments @param {Bar[]} bars */
function caption(segments, bars) {
  if (!segments.length) return "All events are in the open segment. It is archived when it is full, or by a backup or a compaction.";
  const { count, bytes, compactedCount } = barOf(segments);
  return `${plural(count, "archived segment")} of ${size(bytes)} before compression, ${compactedCount.toLocaleString("en")} compacted. ${
    bars[0].count > 1 ? `A bar stands for up to ${plural(bars[0].count, "segment")}, and the highest for` : "The largest has"} ${size(Math.max(...bars.map((bar) => bar.bytes)))}.`;
}

/** @param {Bar[]} bars @param {number} highest the bytes of a bar of full height */
function chart(bars, highest) {
  const drawn = bars.map((bar) => sized(make("div", { class: "segment", title: `${size(bar.bytes)}, sequences ${sequences(bar)}, until ${moment(bar.sealedAt)}` },
    sized(make("div", { class: "compacted" }), "height", bar.compactedBytes / Math.max(bar.bytes, 1))), "height", bar.bytes / highest));
  const ticks = [bars[0], bars.length > 3 && bars[Math.floor((bars.length - 1) / 2)]];
  return [make("div", { class: "segments", role: "img", "aria-labelledby": "log-caption" }, drawn, make("div", { class: "segment open", title: "The open segment" })),
    make("div", { class: "ticks soft", "aria-hidden": "true" }, ticks.map((bar) => make("span", null, bar && `until ${moment(bar.sealedAt)}`)), make("span", null, "now"))];
}

/** @param {Row} cluster @param {Row[]} readers @returns {Lane[]} */
function lanesOf(cluster, readers) {
  const { nodes, backups } = cluster;
  const [backup] = /** @type {Row[]} */ (backups?.destinations ?? []).filter((place) => place.succeeded_at).sort((a, b) => b.succeeded_at.localeCompare(a.succeeded_at));
  return [...nodes.map((/** @type {Row} */ node) => ({ name: nodes.length > 1 ? `Node ${node.id}` : "This host", kind: "node", ...node.reachable ? { next: node.next_sequence } : { next: 0, text: nodeState(node, cluster) } })),
    ...readers.slice(0, READER_LIMIT).map((reader) => ({ name: `Reader ${reader.name}`, kind: "reader", next: reader.next_sequence, behind: reader.behind })),
    ...backups ? [backup ? { name: `Last backup, ${moment(backup.succeeded_at)}`, kind: "backup", next: (backup.last_sequence ?? -1) + 1 } : { name: "Last backup", kind: "backup", next: 0, text: "none on record" }] : []];
}

/** @param {Lane} lane @param {Bar[]} bars @param {number} end the log's next sequence */
function laneItem(lane, bars, end) {
  const { name, kind, next, behind = end - next, text } = lane;
  const all = [...bars, { first: bars.at(-1)?.next ?? 0, next: end }];
  const place = all.findIndex((bar) => bar.next > next);
  const share = text ? 0 : place < 0 ? 1 : (place + (next - all[place].first) / (all[place].next - all[place].first)) / all.length;
  return make("li", { class: kind }, make("span", null, name), make("span", { class: text ? "warn" : "soft" }, text ?? (behind ? `${behind.toLocaleString("en")} behind` : "up to date")),
    make("div", { class: "meter" }, sized(make("i"), "width", share)));
}

/** @param {AbortSignal} signal */
export function logSection(signal) {
  const [drawing, text, lanes, figures] = [make("div"), make("p", { id: "log-caption" }), make("ul", { class: "lanes" }), make("div", { class: "figures" })];
  const legend = make("p", { class: "legend soft" }, [["", "as recorded"], ["compacted", "compacted"], ["open", "open, and still growing"]].map(([style, title]) => make("span", null, make("i", { class: `segment ${style}` }), title)));
  const details = make("details", null, make("summary", null, "Show the segments as a table"), figures);
  const element = make("section", { id: "log", class: "admin", hidden: true }, make("h2", null, "The log"), text, legend, drawing, lanes, details);
  /** @type {Bar[]} */
  let bars = [];
  /** The state of the nodes' files for which the segments were read. */
  let files = "";
  /** The scale stays while the page is open, so that a compaction visibly lowers the bars. */
  let highest = 1;

  async function readSegments() {
    const { segments } = await ask("/v1/cluster/segments", { signal });
    bars = barsOf(segments);
    text.textContent = caption(segments, bars);
    highest = Math.max(highest, ...bars.map(({ bytes }) => bytes));
    drawing.replaceChildren(...chart(bars, highest));
    figures.replaceChildren(table(["Sequences", "Recorded until", "Size", "Segments", "Compacted"], bars.map((bar) => [sequences(bar), moment(bar.sealedAt), size(bar.bytes), bar.count, bar.compactedCount]), ""));
    details.hidden = !bars.length;
  }

  /** @param {Row} cluster @param {Row[]} readers */
  async function update(cluster, readers) {
    if (!may("compactions/index")) return;
    const state = JSON.stringify([cluster.leader, cluster.nodes.map((/** @type {Row} */ node) => [node.archived_through, node.compaction?.swapped_through])]);
    if (state !== files) await readSegments().then(() => { files = state; }, (error) => { text.textContent = `The segments could not be read, so the picture may be out of date. ${errorText(error)}`; });
    const all = lanesOf(cluster, readers);
    const end = Math.max(cluster.next_sequence, bars.at(-1)?.next ?? 0, ...all.map(({ next }) => next));
    lanes.replaceChildren(...all.map((lane) => laneItem(lane, bars, end)));
    element.hidden = false;
  }
  return { element, update };
}
