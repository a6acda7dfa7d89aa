// The runs that failed since the last working day, with their reasons, whether or not the script works again.

import { make, plural } from "./dom.js";
import { timeElement } from "./problems.js";
import { address } from "./query.js";
import { eventAddress } from "./rows.js";
import { linkedRow, nameOf, placeOf, readReport } from "./script-data.js";
import { identity, runsAddress, scriptAddress, scriptKey } from "./script-links.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ days: number, start: string, text: string }} Period `days` counts today
 * @typedef {{ script: Row, count: number, detail?: Row }} FailedScript `detail` is missing if it could not be read
 * @typedef {{ period: Period, total: number, scriptCount: number, listed: FailedScript[], isComplete: boolean }} Failures
 */

/** Each listed script costs a request. A link leads to the runs of the others. */
const LISTED_SCRIPTS = 20;
const REASONS_OF_A_SCRIPT = 3;
/** The most scripts whose failures are counted. */
export const MOST_SCRIPTS = 1000;

/**
 * Since yesterday, and on Sunday and Monday since Friday.
 * @param {Row[]} calendar the report's `days` @returns {Period}
 */
function periodOf(calendar) {
  const days = [3, 4][new Date(calendar[calendar.length - 1].date).getUTCDay()] ?? 2;
  return { days, start: calendar[calendar.length - days].start, text: days > 2 ? "since Friday" : "since yesterday" };
}

/**
 * Returns a function that reads the failures of a report's scripts. It reads a script's reasons again only if its counts have changed.
 * @returns {(report: Row, search: Record<string, string>, signal: AbortSignal) => Promise<Failures>}
 */
export function failureReader() {
  /** @type {Map<string, Row | undefined>} */
  let known = new Map();
  return async (report, search, signal) => {
    const period = periodOf(report.days);
    const days = String(period.days);
    const all = report.scripts.length < Math.min(report.counts.scripts, MOST_SCRIPTS) ? await readReport("/v1/scripts", { ...search, days, limit: String(MOST_SCRIPTS) }, signal) : report;
    /** @type {(FailedScript & { counts: number[] })[]} */
    const failed = all.scripts.map((/** @type {Row} */ script) => {
      /** @type {number[]} */
      const counts = script.failures_by_day.slice(-period.days);
      return { script, counts, count: counts.reduce((sum, count) => sum + count, 0) };
    }).filter((/** @type {FailedScript} */ { count }) => count > 0);
    const before = known;
    known = new Map();
    const listed = await Promise.all(failed.slice(0, LISTED_SCRIPTS).map(async ({ script, count, counts }) => {
      const key = `${scriptKey(script)} ${period.start} ${counts}`;
      const detail = before.get(key) ?? await readReport("/v1/scripts/detail", { ...identity(script), days }, signal).catch(() => undefined);
      known.set(key, detail);
      return { script, count, detail };
    }));
    listed.sort((one, other) => newest(other).localeCompare(newest(one)));
    return { period, listed, scriptCount: failed.length, total: failed.reduce((sum, { count }) => sum + count, 0), isComplete: all.complete && all.next_offset === undefined };
  };
}

/** @param {FailedScript} failed @returns {Row[]} its groups of failures, the newest first */
function reasons({ detail }) { return [...detail?.failures ?? []].sort((one, other) => other.last.localeCompare(one.last)); }

/** @param {FailedScript} failed @returns {string} */
function newest(failed) { return reasons(failed)[0]?.last ?? ""; }

/** @param {Failures} failures @param {string} application "" for all */
export function failuresAddress({ period }, application) {
  return address({ text: "", filters: ["outcome:failed", `since:${period.start}`, ...(application ? [`application:${application}`] : [])] });
}

/** @param {Failures} failures @param {string} application @param {boolean} namesApplications */
export function failureSection(failures, application, namesApplications) {
  const { period, total, listed, scriptCount, isComplete } = failures;
  return total > 0 && make("section", { id: "recent-failures" },
    make("div", { class: "title" }, make("h2", null, `${isComplete ? "" : "At least "}${plural(total, "run")} failed ${period.text}`),
      make("a", { href: failuresAddress(failures, application) }, "Show the failed runs")),
    make("table", { class: "dense problems", "aria-label": `Failed runs ${period.text}` }, make("tbody", null, listed.map((failed) => failureRow(failed, period, namesApplications)))),
    scriptCount > listed.length && make("p", { class: "soft footnote" }, `These are ${listed.length} of the ${plural(scriptCount, "script")} with failed runs.`));
}

/** @param {FailedScript} failed @param {Period} period @param {boolean} namesApplication */
function failureRow(failed, period, namesApplication) {
  const { script, count, detail } = failed;
  const groups = reasons(failed).slice(0, REASONS_OF_A_SCRIPT);
  const further = count - groups.reduce((sum, group) => sum + group.count, 0);
  const hosts = (detail?.hosts ?? []).filter((/** @type {Row} */ host) => host.failures > 0);
  return linkedRow(`failures ${scriptKey(script)}`, scriptAddress(script), make("td", { class: "kind" }, stateBadge(script, newest(failed))),
    make("td", { class: "who" }, make("a", { href: scriptAddress(script), title: script.script_name }, nameOf(script.script_name)),
      make("small", null, placeOf(script, namesApplication), hosts.length > 0 && [" · ", hosts.length > 1 ? plural(hosts.length, "host") : nameOf(hosts[0].host_name)])),
    make("td", { class: "what" }, groups.map(reason), further > 0 && make("a", { href: runsAddress(script, "outcome:failed", `since:${period.start}`) },
      groups.length ? `and ${plural(further, "more failed run")}` : `Show the ${plural(further, "failed run")}`)));
}

/** @param {Row} script @param {string} lastFailure its start */
function stateBadge({ problems, dismissed, last_run: last }, lastFailure) {
  if (problems.includes("failing")) return make("span", { class: "tag bad" }, "Failing");
  if (dismissed.some((/** @type {Row} */ detail) => detail.problem === "failing")) return make("span", { class: "tag soft" }, "Dismissed");
  const hasRecovered = last.outcome !== "failed" && last.start_time >= lastFailure;
  return make("span", { class: hasRecovered ? "tag recovered" : "tag soft" }, hasRecovered ? "Recovered" : "Failed");
}

/** @param {Row} group of failures with one message */
function reason({ message, varies, count, first, last, unique_id: id }) {
  return make("p", null, make("span", { class: "sentence" }, message ? make("bdi", null, message) : make("i", null, "No reason was recorded"), varies && make("i", { class: "soft" }, " and similar")),
    make("small", null, count > 1 ? [`${plural(count, "run")} failed, from `, timeElement(first), " to "] : "Failed ", timeElement(last), " · ",
      make("a", { href: eventAddress(id) }, count > 1 ? "Open the last one" : "Open the run")));
}
