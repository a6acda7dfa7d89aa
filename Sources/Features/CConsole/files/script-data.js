// What the pages about scripts share: requests, names, rows, and notices about gaps in the data.

import { ask } from "./api.js";
import { make } from "./dom.js";
import { explainIfSlow } from "./slow-reports.js";
import { currentZone, shownClock, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * Reads a report whose days are those of the header's zone. If the server lacks it, `send` has the page drawn again in UTC.
 * @param {string} path @param {Record<string, string>} parameters @param {AbortSignal} signal
 */
export function readReport(path, parameters, signal) {
  const query = Object.entries({ ...parameters, time_zone: currentZone() }).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
  return explainIfSlow(ask(`${path}?${query.join("&")}`, { signal }), signal);
}

/** @param {string} text */
export function notice(text) { return make("p", { class: "banner notice" }, text); }

/**
 * What a report lacks.
 * @param {Row} report
 */
export function gapNotices(report) {
  return [
    !report.complete && notice(`${report.damaged ? "Damaged events were skipped" : "Not all runs could be read"}, so the numbers and problems on this page may be wrong.`),
    report.may_lack?.includes("compacted") && make("p", { class: "soft expired" }, "A compaction has removed old runs. They are not counted."),
    report.expired && report.expired.in_period !== false && make("p", { class: "soft expired" }, `Runs recorded up to ${whole(report.expired.recorded_through)} may have expired or been dropped as damaged. Such runs are not counted.`),
  ];
}

/**
 * A name from an event. Its writing direction does not affect the text around it.
 * @param {string | undefined} name
 */
export function nameOf(name) { return name?.trim() ? make("bdi", null, name) : make("i", null, name ? "(blank)" : "(none)"); }

/** @param {Row} run */
export function outcomeWord({ outcome }) { return outcome === "running" ? "not finished" : outcome; }

/**
 * Says why a script is failing although its last run did not fail.
 * @param {Row} script
 */
export function lastRunRemark({ last_run: last, details }) {
  const hosts = details.filter((/** @type {Row} */ detail) => detail.problem === "failing").map((/** @type {Row} */ detail) => detail.host_name);
  if (!hosts.length || last.outcome === "failed") return null;
  const others = hosts.filter((/** @type {string} */ host) => host !== last.host_name);
  return make("small", { class: "bad" }, others.length ? ["but failing on ", others.length > 1 ? "other hosts" : nameOf(others[0])] : "but an earlier run failed");
}

/** @param {Row[]} scripts or runs */
export function hasSeveralApplications(scripts) { return new Set(scripts.map((script) => script.application ?? "")).size > 1; }

/**
 * The file of a script, after its application if that is wanted.
 * @param {Row} script or one of its runs @param {boolean} namesApplication
 */
export function placeOf(script, namesApplication) {
  return make("span", null, namesApplication && `${script.application || "no application"} · `, nameOf(script.file_name));
}

/**
 * Whose schedule a script shows, if it has several hosts.
 * @param {Row} script
 */
export function scheduleSource({ schedule, host_count: hosts, schedule_count: count }) {
  return Boolean(schedule) && hosts > 1 && make("small", { class: "soft" }, "on ", nameOf(schedule.host_name), count > 1 && ` (${count.toLocaleString("en")} hosts have a schedule)`);
}

/**
 * An observed schedule in words, with its zone if the header shows another.
 * @param {Row | undefined} schedule
 */
export function scheduleText(schedule) {
  if (!schedule) return make("span", { class: "soft" }, "none learned");
  const needsZone = /\d:\d\d/.test(schedule.summary) && schedule.time_zone !== currentZone();
  return make("span", null, schedule.retired ? make("span", { class: "warn" }, "no longer expected; was ") : null, schedule.summary, needsZone && make("span", { class: "soft" }, ` (${schedule.time_zone})${shownClock(schedule.summary, schedule.time_zone)}`));
}

/**
 * A row that j and k select, and that Enter or a click beside its links opens.
 * @param {string} key @param {string} target @param {import("./dom.js").Child[]} cells
 */
export function linkedRow(key, target, ...cells) {
  const row = make("tr", { tabindex: -1, "data-key": key }, cells);
  row.onkeydown = (event) => { if (event.key === "Enter" && event.target === row) location.hash = target; };
  row.onclick = (event) => {
    const isPlain = !(event.ctrlKey || event.metaKey || event.shiftKey || getSelection()?.toString());
    if (isPlain && !(/** @type {Element} */ (event.target).closest("a, button"))) location.hash = target;
  };
  return row;
}
