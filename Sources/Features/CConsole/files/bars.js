// Bars over time. Each is a button, so that keyboards and screen readers have them too; dragging over some zooms into
// their time.

import { make, plural } from "./dom.js";
import { clock, day, moment, offsetName } from "./time.js";

/** @typedef {{ start: number, end: number, count: number, failed?: number }} Bar */

const HOUR = 3600000;
const DAY = 24 * HOUR;
/** More would be thinner than a finger, and then than a pixel. */
const BARS = 96;

/**
 * Neighbours in one bar, as many as it takes to have few.
 * @param {Bar[]} bars
 */
function join(bars) {
  const size = Math.ceil(bars.length / BARS);
  if (size < 2) return bars;
  return Array.from({ length: Math.ceil(bars.length / size) }, (_, place) => {
    const part = bars.slice(place * size, (place + 1) * size);
    const add = (/** @type {"count" | "failed"} */ name) => part.reduce((sum, bar) => sum + (bar[name] ?? 0), 0);
    return { start: part[0].start, end: part[part.length - 1].end, count: add("count"), failed: add("failed") };
  });
}

/** @param {Bar} bar */
function period({ start, end }) {
  const [first, after] = [new Date(start), new Date(end)];
  if (end - start <= HOUR) {
    // When clocks go back, an hour comes twice.
    const isTwice = [-HOUR, HOUR].some((shift) => clock(new Date(start + shift)) === clock(first));
    return isTwice ? `${moment(first)} (${offsetName(first)})` : moment(first);
  }
  const last = new Date(end - 1);
  if (day(first) === day(last) && end - start >= DAY - HOUR) return day(first);
  return [first, after].every((time) => clock(time) === "00:00:00") ? `${day(first)} to ${day(last)}` : `${moment(first)} to ${moment(after)}`;
}

/**
 * @param {Bar[]} buckets @param {string} thing that is counted @param {string} by what it stands where it does
 * @param {(start: number, end: number, event: MouseEvent) => void} zoom
 */
export function draw(buckets, thing, by, zoom) {
  const bars = join(buckets);
  const highest = Math.max(...bars.map((bar) => bar.count), 1);
  const total = bars.reduce((sum, bar) => sum + bar.count, 0);
  const label = (/** @type {number} */ time) => (bars.every((bar) => bar.end - bar.start < DAY - HOUR) ? moment(new Date(time)) : day(new Date(time)));
  let first = -1;
  const items = bars.map((bar, place) => {
    const title = `${period(bar)}: ${plural(bar.count, thing)}${bar.failed ? `, ${bar.failed.toLocaleString("en")} failed` : ""}`;
    const button = make("button", { type: "button", tabindex: place ? -1 : 0, title, "aria-label": title,
      // Only for the keyboard: the list handles pointers.
      onclick: (/** @type {MouseEvent} */ event) => { if (!event.detail) zoom(bar.start, bar.end, event); } });
    button.style.height = `${Math.round((bar.count / highest) * 100)}%`;
    if (bar.failed) button.appendChild(make("i", { class: "failed" })).style.height = `${(bar.failed / bar.count) * 100}%`;
    if (!bar.count) button.classList.add("none");
    return make("li", null, button);
  });
  const show = (/** @type {number} */ last) => {
    const [from, until] = [Math.min(first, last), Math.max(first, last)];
    items.forEach((item, place) => item.classList.toggle("in", first >= 0 && place >= from && place <= until));
  };
  const at = (/** @type {PointerEvent} */ event) => {
    const { left, width } = list.getBoundingClientRect();
    return Math.max(0, Math.min(bars.length - 1, Math.floor(((event.clientX - left) / width) * bars.length)));
  };
  const end = () => { first = -1; show(-1); };
  const list = make("ol", {
    onpointerdown: (/** @type {PointerEvent} */ event) => {
      if (event.button) return;
      // A hand that drags does not stay within the bars.
      list.setPointerCapture(event.pointerId);
      first = at(event);
    },
    onpointermove: (/** @type {PointerEvent} */ event) => { if (first >= 0) show(at(event)); },
    onpointerup: (/** @type {PointerEvent} */ event) => {
      const [from, until] = [Math.min(first, at(event)), Math.max(first, at(event))];
      end();
      if (from >= 0) zoom(bars[from].start, bars[until].end, event);
    },
    onpointercancel: end,
    onkeydown: (/** @type {KeyboardEvent} */ event) => {
      const step = Number(event.key === "ArrowRight") - Number(event.key === "ArrowLeft");
      if (step) items[items.findIndex((item) => item.contains(document.activeElement)) + step]?.querySelector("button")?.focus();
    },
  }, items);
  const text = `${plural(total, thing)} ${by}`;
  return make("figure", { class: "bars", "aria-label": text }, list,
    make("figcaption", null, make("span", null, label(bars[0].start)), make("span", null, text), make("span", null, label(bars[bars.length - 1].end - 1))));
}
