// Bars over time. Each is a button, so that keyboards and screen readers have them too; dragging over some zooms into
// their time.

import { make, plural } from "./dom.js";
import { day, fromField, moment } from "./time.js";

/** @typedef {{ start: number, end: number, count: number }} Bar */

const HOUR = 3600000;
const DAY = 24 * HOUR;
/** More would be thinner than a finger, and then than a pixel. */
const BARS = 96;

/**
 * Every hour between the first and the last, those without events too, or every day where there are many hours.
 * @param {{ time: string, count: number }[]} hours in which events started
 * @returns {Bar[]}
 */
export function spread(hours) {
  if (!hours.length) return [];
  const [first, last] = [hours[0].time, hours[hours.length - 1].time].map((time) => new Date(time).getTime());
  const isHourly = last - first < BARS * HOUR;
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { time, count } of hours) {
    const start = isHourly ? time : `${time.slice(0, 10)}T00:00`;
    sums.set(start, (sums.get(start) ?? 0) + count);
  }
  const length = isHourly ? HOUR : DAY;
  /** @type {Bar[]} */
  const bars = [];
  for (const [time, count] of sums) {
    const start = new Date(isHourly ? time : fromField(time)).getTime();
    for (let end = bars.at(-1)?.end; end !== undefined && end < start - length / 2 && bars.length < 4000; end += length) {
      bars.push({ start: end, end: end + length, count: 0 });
    }
    bars.push({ start, end: start + length, count });
  }
  return join(bars);
}

/**
 * Neighbours in one bar, as many as it takes to have few.
 * @param {Bar[]} bars
 */
function join(bars) {
  const size = Math.ceil(bars.length / BARS);
  if (size < 2) return bars;
  return Array.from({ length: Math.ceil(bars.length / size) }, (_, place) => {
    const part = bars.slice(place * size, (place + 1) * size);
    return { start: part[0].start, end: part[part.length - 1].end, count: part.reduce((sum, bar) => sum + bar.count, 0) };
  });
}

/** @param {Bar} bar */
function period({ start, end }) {
  if (end - start <= HOUR) return moment(new Date(start));
  return Math.abs(end - start - DAY) <= HOUR ? day(new Date(start)) : `${moment(new Date(start))} to ${moment(new Date(end))}`;
}

/**
 * @param {Bar[]} bars @param {string} thing that is counted @param {string} by what it stands where it does
 * @param {(from: Date, until: Date) => void} zoom
 */
export function draw(bars, thing, by, zoom) {
  const highest = Math.max(...bars.map((bar) => bar.count), 1);
  const total = bars.reduce((sum, bar) => sum + bar.count, 0);
  const label = (/** @type {number} */ time) => (bars[0].end - bars[0].start < DAY ? moment(new Date(time)) : day(new Date(time)));
  let first = -1;
  const items = bars.map((bar, place) => {
    const title = `${period(bar)}: ${plural(bar.count, thing)}`;
    const button = make("button", { type: "button", tabindex: place ? -1 : 0, title, "aria-label": title, onclick: () => zoom(new Date(bar.start), new Date(bar.end)) });
    button.style.height = `${Math.round((bar.count / highest) * 100)}%`;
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
      if (from >= 0) zoom(new Date(bars[from].start), new Date(bars[until].end));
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
