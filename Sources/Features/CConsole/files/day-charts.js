// Charts with one bar for each of the server's days. Each bar is a link to that day's runs.

import { make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { dayAddress } from "./script-links.js";
import { duration } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ date: string, start: string, end: string, runs: number, failures: number, median_seconds?: number, p95_seconds?: number, isMissed?: boolean }} Day
 * @typedef {{ top: number, labels: string[] }} Axis `labels` go from 0 to `top`, evenly spaced
 */

const SHORT_DATE = new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", day: "numeric", month: "short" });
const WEEKDAY = new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", weekday: "short" });
/** @type {[number, string, number[]][]} the seconds of a unit, its name, and the steps of an axis in it */
const TIME_UNITS = [[0.001, "ms", [1, 2, 5, 10, 20, 50, 100, 200]], [1, "s", [0.5, 1, 2, 5, 10, 20, 30]], [60, "min", [1, 2, 5, 10, 20, 30]], [3600, "h", [1, 2, 6, 12]]];
const MOST_STEPS = 4;

/** @param {string} date such as "2026-11-02", which is the same in every zone */
export function dateLabel(date) { return SHORT_DATE.format(new Date(date)); }

/** @param {Day} day */
function dayLabel({ date }) { return `${WEEKDAY.format(new Date(date))} ${dateLabel(date)}`; }

/** @param {number} runs @param {number} failures */
export function runsText(runs, failures) { return `${plural(runs, "run")}${failures ? `, ${failures.toLocaleString("en")} failed` : ""}`; }

/** @param {Day} day */
function dayText({ runs, failures, isMissed }) { return `${runsText(runs, failures)}${isMissed ? ", overdue" : ""}`; }

/**
 * Marks the first missed time of each problem or incident, which is all that the server names, and each later day without a run while the problem lasts.
 * @param {Row} script @param {Day[]} days @param {string[]} [reported] @returns {Day[]}
 */
function withMisses(script, days, reported = []) {
  const dueTimes = (/** @type {Row[]} */ details) => details.filter((detail) => detail.problem === "overdue" && detail.due_at).map((detail) => Date.parse(detail.due_at));
  const times = [...reported.map(Date.parse), ...dueTimes([...script.details, ...script.dismissed])];
  const overdueSince = Math.min(...dueTimes(script.details));
  return days.map((day) => ({ ...day,
    isMissed: (!day.runs && overdueSince < Date.parse(day.end)) || times.some((time) => Date.parse(day.start) <= time && time < Date.parse(day.end)) }));
}

/**
 * Draws a chart, or says why it could not.
 * @param {() => HTMLElement} draw
 */
export function guarded(draw) {
  try {
    return draw();
  } catch (error) {
    return make("p", { class: "warn" }, `This chart could not be drawn: ${errorText(error)}`);
  }
}

/** @param {string} kind @param {number} value @param {number} top */
function segment(kind, value, top) {
  const element = make("i", { class: kind });
  element.style.height = `${Math.min(value / top, 1) * 100}%`;
  return element;
}

/** @param {Day} day @param {number} top */
function runSegments({ runs, failures, isMissed }, top) {
  return [segment(runs ? "total" : "zero", runs, top), failures > 0 && segment("failures", failures, top), Boolean(isMissed) && segment("missed", 1, 1)];
}

/**
 * Small bars for a row of a table. Screen readers get the sums beside them, and the days on the script's page.
 * @param {Row} script @param {Row} report
 */
export function smallBars(script, report) {
  const top = Math.max(...script.runs_by_day, 1);
  const days = report.days.map((/** @type {Row} */ day, /** @type {number} */ index) => ({ ...day, runs: script.runs_by_day[index], failures: script.failures_by_day[index] }));
  return make("span", { class: "day-bars small", "aria-hidden": "true" }, withMisses(script, days).map((day) => (
    make("a", { href: dayAddress(script, day), tabindex: -1, title: `${dayLabel(day)}: ${dayText(day)}` }, runSegments(day, top)))));
}

export function runsLegend() { return legends(legend("total", "runs"), legend("failures", "failed"), legend("missed", "overdue")); }

/** @param {Row} report of one script @param {string[]} reported due times that monitors have reported as missed */
export function runsChart(report, reported) {
  const { script } = report;
  const days = withMisses(script, report.days, reported);
  const axis = countAxis(Math.max(...days.map((day) => day.runs), 1), 1, "");
  const bars = days.map((day) => bar(script, day, "runs", dayText(day), runSegments(day, axis.top)));
  const sum = (/** @type {"runs" | "failures"} */ name) => days.reduce((total, day) => total + day[name], 0);
  return chart("runs-chart", "Runs by day", `${runsText(sum("runs"), sum("failures"))} in ${plural(days.length, "day")}`,
    runsLegend(), axis, days, bars);
}

/** @param {Row} script @param {Day[]} days */
export function durationChart(script, days) {
  const measured = days.filter((day) => day.median_seconds !== undefined);
  if (!measured.length) return make("section", { id: "duration-chart" }, make("h2", null, "Duration by day"), make("p", { class: "soft" }, "No run in these days has reported how long it took."));
  const axis = durationAxis(highestShown(measured));
  const isCut = (/** @type {Day} */ day) => (day.p95_seconds ?? 0) > axis.top;
  const bars = days.map((day) => {
    const { median_seconds: median, p95_seconds: p95 = 0 } = day;
    if (median === undefined) return bar(script, day, "duration", day.runs ? "duration unknown" : "0 runs", [segment("zero", 0, 1)]);
    return bar(script, day, "duration", `median ${duration(median)}, 95% within ${duration(p95)}`,
      [segment("p95", p95, axis.top), segment("median", median, axis.top), isCut(day) && make("b", { class: "cut" }, "▲")]);
  });
  const latest = measured[measured.length - 1];
  return chart("duration-chart", "Duration by day", `median ${duration(latest.median_seconds ?? 0)} on ${dateLabel(latest.date)}`,
    legends(legend("median", "median"), legend("p95", "95% of the runs"), measured.some(isCut) && make("span", null, "▲ longer than shown")), axis, days, bars);
}

/**
 * A few very long runs are cut off, because they would flatten every other day and hide a slowdown.
 * @param {Day[]} measured
 */
function highestShown(measured) {
  const medians = measured.map((day) => day.median_seconds ?? 0);
  const quantile = (/** @type {number[]} */ values, /** @type {number} */ share) => [...values].sort((a, b) => a - b)[Math.floor(values.length * share)];
  const typical = Math.max(quantile(medians, 0.9), quantile(medians.slice(-3), 0.5));
  return Math.min(Math.max(...measured.map((day) => day.p95_seconds ?? 0)), typical > 0 ? typical * 3 : Infinity);
}

/** @param {number} highest @param {number} step in units @param {number} scale of a unit @param {string} unit @returns {Axis} */
function axisOf(highest, step, scale, unit) {
  const steps = Math.max(Math.ceil(highest / (step * scale)), 1);
  return { top: steps * step * scale, labels: Array.from({ length: steps + 1 }, (_, index) => (index ? `${(index * step).toLocaleString("en")}${unit}` : "0")) };
}

/**
 * An axis in steps of 1, 2 or 5 times a power of ten.
 * @param {number} highest @param {number} scale @param {string} unit
 */
function countAxis(highest, scale, unit) {
  const least = Math.max(highest / scale / MOST_STEPS, 1);
  const power = 10 ** Math.floor(Math.log10(least));
  return axisOf(highest, power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10), scale, unit);
}

/** @param {number} highest seconds */
function durationAxis(highest) {
  for (const [scale, unit, steps] of TIME_UNITS) {
    const step = steps.find((candidate) => candidate * scale * MOST_STEPS >= highest);
    if (step) return axisOf(highest, step, scale, ` ${unit}`);
  }
  return countAxis(highest, 86400, " d");
}

/** @param {Row} script @param {Day} day @param {string} chartName @param {string} text @param {(HTMLElement | false)[]} segments */
function bar(script, day, chartName, text, segments) {
  const title = `${dayLabel(day)}: ${text}`;
  return make("a", { href: dayAddress(script, day), tabindex: -1, title, "aria-label": title, "data-key": `${chartName} ${day.date}` }, segments);
}

/** @param {string} kind @param {string} text */
function legend(kind, text) { return make("span", null, make("i", { class: kind }), text); }

/** @param {(HTMLElement | false)[]} parts */
function legends(...parts) { return make("span", { class: "legend", "aria-hidden": "true" }, parts); }

/**
 * @param {string} id @param {string} title @param {string} summary @param {HTMLElement} key
 * @param {Axis} axis @param {Day[]} days @param {HTMLElement[]} bars
 */
function chart(id, title, summary, key, axis, days, bars) {
  const readout = make("span", { class: "soft readout" }, summary);
  const read = (/** @type {Event} */ event) => { readout.textContent = /** @type {Element} */ (event.target).closest("a")?.title ?? summary; };
  const reset = () => { readout.textContent = summary; };
  const move = (/** @type {KeyboardEvent} */ event) => {
    const step = Number(event.key === "ArrowRight") - Number(event.key === "ArrowLeft");
    if (step) bars[bars.indexOf(/** @type {HTMLElement} */ (event.target)) + step]?.focus();
  };
  bars[bars.length - 1].tabIndex = 0;
  // Every second week, counted back from today.
  const dates = days.map((day, index) => make("span", null, (days.length - 1 - index) % 14 === 0 && make("span", null, dateLabel(day.date))));
  return make("section", { id, class: "day-chart" },
    make("div", { class: "chart-head" }, make("h2", null, title), readout, key),
    make("div", { class: "plot" }, make("div", { class: "axis", "aria-hidden": "true" }, axis.labels.map((label) => make("div", null, make("span", null, label)))),
      make("div", { class: "day-bars", role: "group", "aria-label": title, onpointerover: read, onfocusin: read, onpointerleave: reset, onfocusout: reset, onkeydown: move }, bars)),
    make("div", { class: "dates", "aria-hidden": "true" }, dates));
}
