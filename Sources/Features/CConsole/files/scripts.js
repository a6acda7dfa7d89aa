// The start page: the problems of now, the recent failures, and then every script.

import { call } from "./api.js";
import { dateLabel, guarded, runsLegend, smallBars } from "./day-charts.js";
import { find, make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { mayOpen } from "./navigation.js";
import { PROBLEMS, ProblemList, findings, problemBadge, timeElement } from "./problems.js";
import { MOST_SCRIPTS, failureReader, failureSection, failuresAddress } from "./recent-failures.js";
import { keepFresh, newestOnly, replaceKeepingFocus } from "./refresh.js";
import { eventAddress } from "./rows.js";
import {
  gapNotices, hasSeveralApplications, lastRunRemark, linkedRow, nameOf, notice, outcomeWord, placeOf, readReport, scheduleSource, scheduleText,
} from "./script-data.js";
import { scriptAddress, scriptKey } from "./script-links.js";
import { may, who } from "./session.js";
import { clock, duration } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ search: string, application: string, problem: string, offset: string }} Filter as in the address; "" for none
 */

const PAGE_SIZE = 100;
/** Problems above the list of scripts. The counts lead to the others. */
const PROBLEMS_OF_A_KIND = 5;
const TYPING_MILLISECONDS = 250;

/** Applications whose scripts were listed, so that the choice stays when one is picked. @type {Set<string>} */
const applications = new Set();

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showScripts(parameters, signal) {
  document.title = "Scripts – Daybook";
  const filter = readFilter(parameters);
  const readFailures = failureReader();
  const read = newestOnly(async (own) => {
    // The first page also asks for the rows of `readFailures`, because the server assesses every script for each request.
    const report = await readReport("/v1/scripts", { ...given(filter), limit: String(filter.problem || filter.offset ? PAGE_SIZE : MOST_SCRIPTS) }, own);
    const failures = await readFailures(report, given({ ...filter, problem: "", offset: "" }), own);
    return Object.assign(report, { failures }, report.scripts.length > PAGE_SIZE && { scripts: report.scripts.slice(0, PAGE_SIZE), next_offset: PAGE_SIZE });
  }, signal);
  const status = make("p", { id: "checked", class: "soft" });
  const results = make("div");
  const draw = (/** @type {Row} */ report) => {
    status.textContent = `${plural(report.counts.scripts, "script")}, checked at ${clock(report.as_of)}`;
    problems.namesApplications = hasSeveralApplications(report.scripts) || (applications.size > 1 && !filter.application);
    replaceKeepingFocus(results, gapNotices(report), ...overview(report, filter, problems));
  };
  const reload = async () => { const report = await read(); if (report) draw(report); };
  const problems = new ProblemList(reload, true);
  const first = await read();
  if (!first) return;
  if (mayOpen("welcome") && isEmptyStore(first, filter) && !first.expired && !first.may_lack && location.hash.length <= "#/".length) return location.replace("#/welcome");
  const apply = async () => {
    if (signal.aborted) return;
    filter.offset = "";
    history.replaceState(history.state, "", filterAddress(filter));
    await reload().catch((error) => { status.textContent = ""; results.replaceChildren(notice(`The scripts could not be read: ${errorText(error)}`)); });
  };
  draw(first);
  find("main").replaceChildren(make("div", { class: "page-head" }, make("h1", null, "Scripts"), status,
    mayOpen("connect") && make("a", { href: "#/connect" }, "Connect a server or job"), filterForm(filter, first, apply, signal)),
    keepFresh(reload, signal), problems.undoBanner, results);
}

/** @param {URLSearchParams} parameters @returns {Filter} */
function readFilter(parameters) {
  const [search, application, problem, offset] = ["search", "application", "problem", "offset"].map((name) => parameters.get(name) ?? "");
  return { search, application, problem: Object.hasOwn(PROBLEMS, problem) ? problem : "", offset: /^[1-9]\d{0,8}$/.test(offset) ? offset : "" };
}

/** @param {Filter} filter */
function given(filter) { return Object.fromEntries(Object.entries(filter).filter(([, value]) => value)); }

/** @param {Filter} filter */
function filterAddress(filter) {
  const text = new URLSearchParams(given(filter)).toString();
  return `#/scripts${text && `?${text}`}`;
}

/** @param {Row} report @param {Filter} filter */
function isEmptyStore(report, filter) { return report.complete && !report.counts.scripts && !filter.search && !filter.application; }

/** @param {Filter} filter is changed by the form @param {Row} report @param {() => void} apply @param {AbortSignal} signal */
function filterForm(filter, report, apply, signal) {
  let typing = 0;
  const search = /** @type {HTMLInputElement} */ (make("input", { id: "search", type: "search", value: filter.search, placeholder: "Script, file or host", "aria-label": "Search scripts", autocomplete: "off" }));
  const choice = /** @type {HTMLSelectElement} */ (make("select", { "aria-label": "Application" }));
  const submit = () => {
    clearTimeout(typing);
    Object.assign(filter, { search: search.value.trim(), application: choice.value });
    apply();
  };
  const offer = (/** @type {string[]} */ slugs) => {
    for (const slug of slugs) applications.add(slug);
    const all = [...new Set([...applications, filter.application])].filter(Boolean).sort();
    choice.replaceChildren(make("option", { value: "" }, "All applications"), ...all.map((slug) => make("option", { value: slug, selected: slug === filter.application }, slug)));
    choice.hidden = applications.size < 2 && !filter.application;
  };
  offer(report.scripts.map((/** @type {Row} */ script) => script.application ?? ""));
  if (report.scripts.length < report.counts.scripts && !who().application && may("applications/index")) {
    // Without the list, the choice still has the applications of the rows.
    call("applications/index", { "page.size": 1000 }, signal).then(({ results }) => offer(results.map((/** @type {Row} */ row) => row.slug)), () => {});
  }
  search.oninput = () => { clearTimeout(typing); typing = setTimeout(submit, TYPING_MILLISECONDS); };
  choice.onchange = submit;
  return make("form", { role: "search", onsubmit: (/** @type {Event} */ event) => { event.preventDefault(); submit(); } }, search, choice);
}

/** @param {Row} report @param {Filter} filter @param {ProblemList} problems */
function overview(report, filter, problems) {
  if (isEmptyStore(report, filter)) {
    return [make("div", { class: "empty" }, make("p", null, "There are no runs to show yet."),
      make("p", { class: "actions" }, mayOpen("welcome") && make("a", { class: "button", href: "#/welcome" }, "Record the first run"), make("a", { class: "button", href: "#/events" }, "Show the events")))];
  }
  const kinds = Object.keys(PROBLEMS);
  const shown = filter.problem ? findings(report.scripts, "details", filter.problem)
    : kinds.flatMap((problem) => findings(report.scripts, "details", problem).slice(0, PROBLEMS_OF_A_KIND));
  const further = filter.problem || filter.offset ? [] : kinds.filter((problem) => report.counts[problem] > shown.filter((finding) => finding.problem === problem).length);
  return [
    make("div", { class: "answers" }, failureCount(report.failures, filter), kinds.map((problem) => answer(problem, report, filter))),
    shown.length > 0 && make("div", { class: "title" }, make("h2", null, "Problems now")), problems.table(shown),
    report.other_incidents > 0 && may("monitors/index") && make("p", { class: "banner notice" }, make("a", { href: "#/monitors" }, `See ${plural(report.other_incidents, "more open incident")} under Alerts`)),
    further.length > 0 && make("p", { class: "further" }, further.map((problem) => make("a", { href: filterAddress({ ...filter, problem }) },
      `${PROBLEMS[problem].label}: show all ${report.counts[problem].toLocaleString("en")}`))),
    report.complete && !report.other_incidents && report.counts.scripts > 0 && kinds.every((problem) => !report.counts[problem]) && make("p", { id: "no-problems", class: "soft" },
      "No open problems. Daybook notices a missed run only if it knows the script's schedule."),
    problems.dismissed(findings(report.scripts, "dismissed", filter.problem)),
    !filter.problem && !filter.offset && failureSection(report.failures, filter.application, problems.namesApplications),
    scriptList(report, filter, problems.namesApplications),
  ];
}

/**
 * The count of failed runs. Unlike the other counts, it includes scripts that work again.
 * @param {import("./recent-failures.js").Failures} failures @param {Filter} filter
 */
function failureCount(failures, filter) {
  const { total, period, isComplete } = failures;
  return make("a", { id: "count-failures", class: total ? "bad" : "clear", href: failuresAddress(failures, filter.application), "data-key": "count failures" },
    make("b", null, total.toLocaleString("en")), " ", make("span", null, total === 1 ? "Failed run" : "Failed runs"), " ", make("small", null, period.text, !isComplete && ", maybe more"));
}

/**
 * One of the four counts, with the names of its scripts. It is a link that turns its filter on or off.
 * @param {string} problem @param {Row} report @param {Filter} filter
 */
function answer(problem, report, filter) {
  const { label, tone, meaning } = PROBLEMS[problem];
  const count = report.counts[problem];
  const isChosen = filter.problem === problem;
  const names = findings(report.scripts, "details", problem).slice(0, PROBLEMS_OF_A_KIND).map(({ script }) => script.script_name);
  const none = report.complete ? "no script" : "none found so far";
  const text = names.length ? [...names.flatMap((name, index) => [index > 0 && ", ", nameOf(name)]), names.length < count && ", …"] : count ? meaning : none;
  return make("a", {
    id: `count-${problem}`, class: count ? tone : "clear", href: filterAddress({ ...filter, offset: "", problem: isChosen ? "" : problem }),
    title: `Scripts where ${meaning}`, "aria-current": isChosen && "true", "data-key": `count ${problem}`,
  }, make("b", null, count.toLocaleString("en")), " ", make("span", null, label), " ", make("small", null, text));
}

/** @param {Row} report @param {Filter} filter @param {boolean} namesApplications */
function scriptList(report, filter, namesApplications) {
  const isFiltered = Object.keys(given(filter)).length > 0;
  const head = make("div", { class: "title" }, make("h2", null, filter.problem ? `Scripts where ${PROBLEMS[filter.problem].meaning}` : filter.search || filter.application ? "Matching scripts" : "All scripts"),
    isFiltered && make("a", { href: "#/scripts" }, "Show all scripts"));
  if (!report.scripts.length) {
    return make("section", null, head, make("p", { class: "empty" }, report.total ? "This page is past the end of the list." : report.complete ? "No script matches." : "No matching script was found so far."));
  }
  const days = `${plural(report.days.length, "day")}`;
  const column = (/** @type {string} */ kind, /** @type {string} */ text, /** @type {string} */ period = "") => make("th", { class: kind }, text, period && make("small", null, period));
  return make("section", null, head, make("table", { id: "scripts", class: "dense" }, make("thead", null, make("tr", null,
    column("who", "Script"), column("last", "Last run"), column("days", `Last ${days}`, `from ${dateLabel(report.days[0].date)}`),
    column("number total", "Runs", days), column("number failed", "Failed", days),
    column("number median", "Usually takes"), column("schedule", "Learned schedule"))),
  make("tbody", null, report.scripts.map((/** @type {Row} */ script) => scriptRow(script, report, namesApplications)))),
  make("p", { class: "footnote" }, runsLegend()), pager(report, filter));
}

/** @param {Row} script @param {Row} report @param {boolean} namesApplication */
function scriptRow(script, report, namesApplication) {
  const { last_run: last, hosts, host_count: hostCount } = script;
  const where = [placeOf(script, namesApplication), " · ", hostCount > 1 ? plural(hostCount, "host") : nameOf(hosts[0])];
  return linkedRow(scriptKey(script), scriptAddress(script),
    make("td", { class: "who" }, make("div", null, make("a", { href: scriptAddress(script), title: script.script_name }, nameOf(script.script_name)), script.problems.map(problemBadge)),
      make("small", { title: hosts.join(", ") }, where)),
    make("td", { class: "last" }, last?.unique_id ? make("a", { href: eventAddress(last.unique_id), tabindex: -1 }, timeElement(last.start_time)) : last && timeElement(last.start_time),
      last && make("small", { class: last.outcome === "failed" ? "bad" : null }, outcomeWord(last), last.duration_seconds !== undefined && `, ${duration(last.duration_seconds)}`), lastRunRemark(script)),
    make("td", { class: "days" }, guarded(() => smallBars(script, report))),
    make("td", { class: "number total", "data-title": script.runs === 1 ? "run" : "runs" }, script.runs.toLocaleString("en")),
    make("td", { class: `number failed ${script.failures ? "bad" : "soft"}`, "data-title": "failed" }, script.failures.toLocaleString("en")),
    make("td", { class: "number median", "data-title": "usually" }, duration(script.median_seconds)),
    make("td", { class: "schedule" }, scheduleText(script.schedule), scheduleSource(script)));
}

/** @param {Row} report @param {Filter} filter */
function pager(report, filter) {
  const offset = Number(filter.offset);
  const link = (/** @type {string} */ text, /** @type {number} */ to) => make("a", { class: "button", href: filterAddress({ ...filter, offset: to > 0 ? String(to) : "" }) }, text);
  const [first, last, total] = [offset + 1, offset + report.scripts.length, report.total].map((number) => number.toLocaleString("en"));
  return report.scripts.length < report.total && make("p", { class: "actions pager" }, make("span", { class: "soft" }, `${first} to ${last} of ${total}`),
    offset > 0 && link("Previous", offset - PAGE_SIZE), report.next_offset !== undefined && link("Next", report.next_offset));
}
