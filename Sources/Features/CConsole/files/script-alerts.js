// The part of a script's page that says when its runs are expected, where, who is told, and how the last message went.

import { ask, call, list } from "./api.js";
import { make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { createMonitor, editMonitor, monitorOfScript, readTargets, testMonitor } from "./monitor-form.js";
import { NOT_EVALUATED, recipients, ruleText, statedText, waitText } from "./monitor-text.js";
import { muteScript, quietText, removeQuietTime } from "./mute.js";
import { timeElement } from "./problems.js";
import { replayParameters } from "./query.js";
import { nameOf, scheduleText } from "./script-data.js";
import { runsFilters, scriptKey } from "./script-links.js";
import { may } from "./session.js";
import { readTerms } from "./syntax.js";

/**
 * @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child
 * @typedef {object} Alerts
 * @property {Row[]} monitors those that watch the script
 * @property {string} unknown why there may be others; "" if there are none
 * @property {Row[]} incidents the script's, among the newest of all
 * @property {Row[]} notifications
 * @property {Row | null} available the response of /v1/targets
 * @property {boolean} evaluated
 */

/** Monitors whose queries are tried on a script's runs, at one request each. The page says if there are more. */
const TRIED_MONITORS = 40;

/**
 * Returns a function that reads the alerts of a report's script. It tries each query once, and does not throw.
 * @returns {(report: Row, signal: AbortSignal) => Promise<Alerts>}
 */
export function alertReader() {
  /** @type {Map<string, boolean>} */
  const selects = new Map();
  const none = { monitors: [], incidents: [], notifications: [], available: null, evaluated: true };
  return async (report, signal) => {
    if (!may("monitors/index")) return { ...none, unknown: "Your access does not let you see who gets alerts." };
    return readAlerts(report, selects, signal).catch((error) => ({ ...none, unknown: `The monitors could not be read: ${errorText(error)}` }));
  };
}

/** @param {Row} report @param {Map<string, boolean>} selects by query @param {AbortSignal} signal @returns {Promise<Alerts>} */
async function readAlerts({ script, recent_runs: runs }, selects, signal) {
  const { monitors: all, evaluated } = await ask("/v1/monitors", { signal });
  /** @type {Row[]} */
  const candidates = all.filter((/** @type {Row} */ monitor) => !monitor.application || monitor.application === script.application);
  candidates.sort((one, other) => Number(names(other, script)) - Number(names(one, script)));
  const sequences = runs.map((/** @type {Row} */ run) => run.sequence);
  const range = `from=${Math.min(...sequences)}&until=${Math.max(...sequences) + 1}&newest=1`;
  selects.set("", true).set(monitorOfScript(script).query, true);
  const queries = [...new Set(candidates.map((monitor) => monitor.query ?? ""))];
  await Promise.all(queries.slice(0, TRIED_MONITORS).filter((text) => !selects.has(text) && may("events/replay")).map((text) => (
    list(`/v1/events?${replayParameters({ text, filters: runsFilters(script) })}&${range}`, signal).then((rows) => selects.set(text, rows.length > 0), () => {}))));
  const monitors = candidates.filter((monitor) => selects.get(monitor.query ?? ""));
  const untried = candidates.filter((monitor) => !selects.has(monitor.query ?? "")).length;
  const [available, { incidents }, { results: notifications }] = await Promise.all([readTargets(signal), ask("/v1/incidents?state=all", { signal }),
    monitors.length && may("notifications/index") ? call("notifications/index", { "page.size": 100, "sort.by": "created_at", "sort.order": "desc" }, signal) : { results: [] }]);
  return {
    monitors, available, evaluated, notifications, incidents: incidents.filter((/** @type {Row} */ { run }) => run && scriptKey(run) === scriptKey(script)),
    unknown: untried ? `${plural(untried, "monitor")} could not be checked, and may watch this script. See Alerts.` : "",
  };
}

/**
 * Whether a monitor's query names this script and no other.
 * @param {Row} monitor @param {Row} script
 */
function names(monitor, script) {
  const terms = readTerms(monitor.query ?? "").filter((term) => term.field === "script");
  return monitor.query === monitorOfScript(script).query
    || (terms.length === 1 && !terms[0].isNegated && terms[0].parts.join("*").toLowerCase() === script.script_name.toLowerCase());
}

/** @param {string} name @param {(Child | Child[])[]} value */
function fact(name, ...value) { return [make("dt", null, name), make("dd", null, ...value)]; }

/** @param {Row} report @param {Alerts} alerts @param {() => Promise<void>} reload */
export function alertSection(report, alerts, reload) {
  const { script } = report;
  const { monitors, unknown } = alerts;
  /** @param {string} permission @param {string} text @param {() => Promise<unknown>} act @param {Row} [monitor] */
  const button = (permission, text, act, monitor) => may(permission) && make("button", {
    class: permission === "monitors/create" ? "main" : null, "aria-label": monitor && `${text} (${monitor.name})`, "data-key": `${text} ${monitor?.name}`, onclick: async () => { await act(); await reload(); },
  }, text);
  const hasOwn = monitors.some((monitor) => names(monitor, script));
  const shown = monitors.filter((monitor) => monitor.targets.length > 0 || names(monitor, script));
  // Repeated mutes, and those that cover other scripts too, are removed under Alerts.
  const ownMutes = monitors.flatMap((monitor) => (monitor.quiet_times ?? [])
    .filter((/** @type {Row} */ quiet) => quiet.script_name === script.script_name && !quiet.cron).map((/** @type {Row} */ quiet) => ({ monitor, quiet })));
  const unmute = async () => { for (const { monitor, quiet } of ownMutes) await removeQuietTime(monitor, quiet); };
  const warning = unknown || (monitors.length > 0 && !alerts.evaluated ? NOT_EVALUATED : gapText(script, monitors, hasOwn));
  return make("section", { id: "alerts", class: "script-alerts" },
    make("div", { class: "title" }, make("h2", null, "Alerts"), make("span", { class: "actions" },
      ownMutes.length > 0 && button("monitors/mute", "Unmute", unmute),
      shown.length > 0 && Boolean(script.script_name) && button("monitors/mute", "Mute", () => muteScript(script, monitors, report.hosts.map((/** @type {Row} */ host) => host.host_name).filter(Boolean))),
      !hasOwn && button("monitors/create", "Monitor this script", () => createMonitor(monitorOfScript(script))))),
    Boolean(warning) && make("p", { class: "warn" }, warning),
    make("dl", null, fact("Expected", expectations(report, monitors)), ...shown.map((monitor) => fact("Who is told",
      recipients(monitor, alerts.available, alerts.notifications), lastAlert(monitor, alerts.incidents), waitText(monitor), silences(monitor, report),
      make("small", null, "Monitor: ", make("a", { href: "#/monitors" }, monitor.name), ". ", ruleText(monitor)),
      make("div", { class: "actions" }, names(monitor, script) && button("monitors/update", "Edit", () => editMonitor(monitor), monitor),
        monitor.targets.length > 0 && button("monitors/update", "Send a test", () => testMonitor(monitor), monitor))))));
}

/**
 * Says so if no monitor would tell anybody of a missed run; "" if one would.
 * @param {Row} script @param {Row[]} monitors @param {boolean} hasOwn whether one of them is for this script alone
 */
function gapText({ schedule, details }, monitors, hasOwn) {
  const told = monitors.filter((monitor) => monitor.targets.length > 0);
  const advice = (/** @type {string} */ aim) => (may(hasOwn ? "monitors/update" : "monitors/create") ? `Click “${hasOwn ? "Edit" : "Monitor this script"}” ${aim}.` : "An administrator can change that.");
  if (told.some(statedText)) return "";
  if (!schedule || schedule.retired || !told.some((monitor) => monitor.observed_schedule)) return `Nobody is told if this script does not run. ${advice("to set up an alert")}`;
  // A learned schedule raises no alert for runs that were missing when its history was imported.
  const isUntold = details.some((/** @type {Row} */ detail) => detail.problem === "overdue" && !detail.incidents?.length);
  const mayFollow = told.some((monitor) => monitor.watches?.waits_until || monitor.misses > 1 || monitor.grace_seconds > 0);
  if (!isUntold) return "";
  return mayFollow ? "No alert has been raised for the missing runs yet."
    : `No alert has been raised for the missing runs. The monitor below skips a script that stopped before it was imported, or over a week ago. ${advice("to be told of the next missed run")}`;
}

/**
 * The schedules that monitors state, or else the one that was learned.
 * @param {Row} report @param {Row[]} monitors
 */
function expectations({ script, as_of: now }, monitors) {
  const due = (/** @type {string} */ time) => Date.parse(time) >= Date.parse(now) && ["The next run is due ", timeElement(time), ". "];
  const stated = monitors.filter(statedText);
  if (stated.length) return stated.map((monitor) => make("div", null, statedText(monitor), ...whereText(monitor, script), monitor.next_due?.length > 0 && make("small", null, "Next scheduled start: ", timeElement(monitor.next_due[0]))));
  const { schedule, schedule_count: count } = script;
  if (!schedule) return make("span", null, "Daybook has found no regular schedule in this script's runs.");
  return make("div", null, scheduleText(schedule), " on ", nameOf(schedule.host_name), make("small", null, schedule.expectation !== "stated" && "Daybook learned this schedule from earlier runs. ",
    !schedule.retired && due(schedule.next_due), count > 1 && `${count.toLocaleString("en")} hosts have a schedule. They are listed below.`));
}

/** @param {Row} monitor which states a schedule @param {Row} script @returns {Child[]} */
function whereText({ query, per }, { hosts, host_count: count }) {
  if (per === "all") return [", on any host"];
  if (count === 1) return [" on ", nameOf(hosts[0])];
  if (readTerms(query ?? "").some((term) => term.field === "host")) return [", on the hosts that the monitor selects"];
  return [per === "host" ? `, on each of its ${plural(count, "host")}` : ", on the hosts that usually run it then"];
}

/** @param {Row} monitor @param {Row[]} incidents the newest first */
function lastAlert(monitor, incidents) {
  const time = incidents.find((incident) => incident.monitor === monitor.name && incident.notified_at)?.notified_at;
  return time && make("small", null, "The last message about this script is from ", timeElement(time), ".");
}

/** @param {Row} monitor @param {Row} report */
function silences({ muted_until: until, quiet_times: times = [], error }, { script, hosts }) {
  const mayRunOn = (/** @type {string} */ name) => hosts.length < script.host_count || hosts.some((/** @type {Row} */ host) => host.host_name === name);
  const applies = (/** @type {Row} */ quiet) => (!quiet.script_name || quiet.script_name === script.script_name) && (!quiet.host_name || mayRunOn(quiet.host_name));
  return [Date.parse(until) > Date.now() && make("div", { class: "warn" }, "This monitor is muted until ", timeElement(until), "."),
    ...times.filter(applies).map((/** @type {Row} */ quiet) => make("div", { class: quiet.active ? "warn" : null }, quietText(quiet))),
    Boolean(error) && make("div", { class: "bad" }, `This monitor may not work: ${error}.`)];
}
