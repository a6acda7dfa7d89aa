// One script: its problems, alerts, runs and durations by day, failures by reason, hosts and recent runs.

import { Refusal } from "./api.js";
import { durationChart, guarded, runsChart } from "./day-charts.js";
import { find, make, plural } from "./dom.js";
import { table } from "./lists.js";
import { ProblemList, findings, timeElement } from "./problems.js";
import { keepFresh, newestOnly, replaceKeepingFocus } from "./refresh.js";
import { eventAddress } from "./rows.js";
import { alertReader, alertSection } from "./script-alerts.js";
import { gapNotices, lastRunRemark, linkedRow, nameOf, outcomeWord, readReport, scheduleText } from "./script-data.js";
import { runsAddress } from "./script-links.js";
import { duration } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showScript(parameters, signal) {
  const wanted = { application: parameters.get("application") ?? "", file_name: parameters.get("file") ?? "", script_name: parameters.get("script") ?? "" };
  document.title = `${wanted.script_name || "A script"} – Daybook`;
  const readAlerts = alertReader();
  const read = newestOnly(async (own) => {
    const report = await readReport("/v1/scripts/detail", wanted, own);
    return Object.assign(report, { alerts: await readAlerts(report, own) });
  }, signal);
  const [head, body] = [make("div"), make("div")];
  const draw = (/** @type {Row} */ report) => {
    const { script, days, alerts } = report;
    const missed = alerts.incidents.map((/** @type {Row} */ incident) => incident.problem === "overdue" && incident.ending !== "withdrawn" && incident.due_at).filter(Boolean);
    replaceKeepingFocus(head, heading(script));
    replaceKeepingFocus(body, gapNotices(report), problems.table(findings([script], "details")), problems.dismissed(findings([script], "dismissed")), figures(script), alertSection(report, alerts, reload),
      guarded(() => runsChart(report, missed)), failureList(report), guarded(() => durationChart(script, days)), hostList(report), recentRuns(report));
  };
  const reload = async () => { const report = await read(); if (report) draw(report); };
  const problems = new ProblemList(reload, false);
  const first = await read().catch((error) => (error instanceof Refusal && error.code === "no-such-script" ? showMissing(wanted, error.message) : Promise.reject(error)));
  if (!first) return;
  draw(first);
  find("main").replaceChildren(make("p", null, make("a", { href: "#/scripts" }, "← Scripts")), head, keepFresh(reload, signal), problems.undoBanner, body);
}

/** @param {Row} script @param {string} cause */
function showMissing(script, cause) {
  find("main").replaceChildren(make("div", { class: "empty" }, make("h1", null, "This script was not found"),
    make("p", null, nameOf(script.script_name), " in ", nameOf(script.file_name)), make("p", null, cause),
    make("p", { class: "actions" }, make("a", { class: "button", href: "#/scripts" }, "Show all scripts"))));
}

/** @param {Row} script */
function heading(script) {
  return make("div", { class: "page-head script-head" },
    make("div", null, make("h1", null, nameOf(script.script_name)), make("p", { class: "soft" }, nameOf(script.file_name), script.application && ` · ${script.application}`)),
    make("p", { class: "actions" }, make("a", { class: "button", href: runsAddress(script), "data-key": "events" }, "Show its runs")));
}

/** @param {Row} run */
function runLink(run) { return run.unique_id ? make("a", { href: eventAddress(run.unique_id) }, timeElement(run.start_time)) : timeElement(run.start_time); }

/** @param {Row} run */
function outcomeText(run) { return make("span", { class: run.outcome === "failed" ? "badge" : "soft" }, outcomeWord(run)); }

/** @param {Row} script */
function figures(script) {
  const { last_run: last } = script;
  const figure = (/** @type {string} */ name, /** @type {(Child | Child[])[]} */ ...value) => make("div", null, make("dt", null, name), make("dd", null, ...value));
  return make("dl", { class: "key-figures" },
    figure("Last run", runLink(last), " ", outcomeText(last), script.host_count > 1 && make("span", { class: "soft" }, " on ", nameOf(last.host_name)), lastRunRemark(script)),
    // The problem above gives the durations before and now; these would mix both.
    !findings([script], "details", "slower").length && [figure("Usually takes", duration(script.median_seconds)), figure("95% finish within", duration(script.p95_seconds))]);
}

/** @param {string} id @param {string} title @param {Child} aside @param {Child[]} content */
function section(id, title, aside, ...content) {
  return make("section", { id }, make("div", { class: "title" }, make("h2", null, title), aside), content);
}

/** @param {Row} report */
function failureList({ script, days, failures, failures_total: total, complete }) {
  const rows = failures.map((/** @type {Row} */ group) => [
    make("span", null, group.message ? make("bdi", { class: "message" }, group.message) : make("i", { class: "soft" }, "No reason was recorded"),
      group.varies && make("i", { class: "soft" }, " and similar")), group.count.toLocaleString("en"),
    timeElement(group.first), runLink({ unique_id: group.unique_id, start_time: group.last }),
  ]);
  const listed = failures.reduce((/** @type {number} */ sum, /** @type {Row} */ group) => sum + group.count, 0);
  return section("failures", "Why runs failed", total > 0 && make("a", { href: runsAddress(script, "outcome:failed", `since:${days[0].start}`) }, "Show the failed runs"),
    table(["Reason", "Runs", "First", "Last"], rows, total ? "The reasons could not be read." : `No ${complete ? "run failed" : "failed run was found"} in the last ${plural(days.length, "day")}.`),
    listed > 0 && listed < total && make("p", { class: "soft" }, `These are the reasons for ${listed.toLocaleString("en")} of ${plural(total, "failed run")}.`));
}

/** @param {Row} report */
function hostList({ script, hosts, days }) {
  const rows = hosts.map((/** @type {Row} */ host) => [
    make("a", { href: runsAddress(script, `host_name:${host.host_name}`, `since:${days[0].start}`) }, nameOf(host.host_name)),
    host.runs.toLocaleString("en"), make("span", { class: host.failures ? "bad" : "soft" }, host.failures.toLocaleString("en")), duration(host.median_seconds),
    host.last_run && make("span", null, runLink(host.last_run), " ", outcomeText(host.last_run)), scheduleText(host.schedule),
  ]);
  return section("hosts", `Runs by host in the last ${plural(days.length, "day")}`, hosts.length < script.host_count && make("span", { class: "soft" }, `${hosts.length.toLocaleString("en")} of ${script.host_count.toLocaleString("en")}`),
    table(["Host", "Runs", "Failed", "Typical duration", "Last run", "Schedule"], rows, "There are none."));
}

/** @param {Row} report */
function recentRuns({ script, recent_runs: runs }) {
  const row = (/** @type {Row} */ run) => linkedRow(`run ${run.sequence}`, run.unique_id ? eventAddress(run.unique_id) : runsAddress(script),
    make("td", { class: "time" }, runLink(run)), make("td", null, nameOf(run.host_name)), make("td", null, duration(run.duration_seconds)), make("td", null, outcomeText(run)));
  return section("recent", "Recent runs", make("a", { href: runsAddress(script) }, "Show all"),
    make("table", { class: "dense" }, make("thead", null, make("tr", null, ["Started", "Host", "Took", "Outcome"].map((title) => make("th", null, title)))), make("tbody", null, runs.map(row))));
}
