// The tab Alerts: open incidents, monitors, targets and closed incidents.

import { ask } from "./api.js";
import { find, make, plural, say } from "./dom.js";
import { formDialog, select } from "./forms.js";
import { addReasons, incidentTable } from "./incidents.js";
import { agreed } from "./lists.js";
import { mailSection, readMail } from "./mail.js";
import { ALL_SCRIPTS, createMonitor, editMonitor, monitorOfScript, monitorPath, readTargets, testMonitor } from "./monitor-form.js";
import { NOT_EVALUATED, coverageText, recipients, ruleText, waitText } from "./monitor-text.js";
import { muteMonitor, quietText, removeQuietTime, unmute } from "./mute.js";
import { problemCount } from "./problem-count.js";
import { timeElement } from "./problems.js";
import { address } from "./query.js";
import { keepFresh, newestOnly, replaceKeepingFocus } from "./refresh.js";
import { hasSeveralApplications, notice, readReport } from "./script-data.js";
import { may } from "./session.js";
import { targetSection } from "./targets.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ open: number, closed: number, monitors: number }} Lengths how many rows of each list are wanted
 * @typedef {(permission: string, text: string, act: () => Promise<unknown>, monitor?: Row) => HTMLElement | false} ButtonMaker
 */

const INCIDENTS_AT_ONCE = 25;
const MONITORS_AT_ONCE = 100;

/** @param {URLSearchParams} _ @param {AbortSignal} signal */
export async function showMonitors(_, signal) {
  document.title = "Alerts – Daybook";
  const lengths = { open: INCIDENTS_AT_ONCE, closed: INCIDENTS_AT_ONCE, monitors: MONITORS_AT_ONCE };
  const read = newestOnly((own) => readPage(lengths, own), signal);
  const [head, body] = [make("div", { class: "page-head" }), make("div")];
  const reload = async () => { const page = await read(); if (page) draw(page); };
  /** @type {ButtonMaker} */
  const button = (permission, text, act, monitor) => may(permission) && make("button", {
    "aria-label": monitor && `${text} ${monitor.name}`, "data-key": `${text} ${monitor?.name}`, onclick: async () => { await act(); await reload(); },
  }, text);
  const more = (/** @type {keyof Lengths} */ list, /** @type {number} */ step) => make("p", { class: "actions" },
    make("button", { "data-key": `more ${list}`, onclick: () => { lengths[list] += step; return reload(); } }, "Show more"));
  const draw = (/** @type {Row} */ { monitors, evaluated, available, mail, open, closed }) => {
    const runs = [...open.incidents, ...closed.incidents].map((incident) => incident.run).filter(Boolean);
    const page = { namesApplications: hasSeveralApplications(runs), reload, signal };
    const hasAll = monitors.some((/** @type {Row} */ monitor) => monitor.name === ALL_SCRIPTS.name);
    replaceKeepingFocus(head, make("h1", null, "Alerts"), make("p", { class: "soft", id: "checked" }, `${plural(monitors.length, "monitor")}, ${plural(open.total, "open incident")}`),
      make("p", { class: "actions" }, button("monitors/create", "New monitor", () => newMonitor(signal)),
        !hasAll && primary(button("monitors/create", "Monitor all scripts", () => createMonitor(ALL_SCRIPTS)))));
    replaceKeepingFocus(body,
      monitors.length > 0 && !evaluated && notice(NOT_EVALUATED),
      (monitors.length > 0 || open.total > 0) && [title("Open incidents"), open.incidents.length ? incidentTable("open-incidents", "Open incidents", open.incidents, page) : noAlerts(),
        open.hasMore && more("open", INCIDENTS_AT_ONCE), title("Monitors")],
      monitors.length ? monitorTable(monitors.slice(0, lengths.monitors), available, button) : introduction(), monitors.length > lengths.monitors && more("monitors", MONITORS_AT_ONCE),
      targetSection(available, reload), mailSection(mail, available, reload),
      closed.incidents.length > 0 && [title("Closed incidents"), incidentTable("closed-incidents", "Closed incidents", closed.incidents, page), closed.hasMore && more("closed", INCIDENTS_AT_ONCE)]);
  };
  const first = await read();
  if (!first) return;
  draw(first);
  find("main").replaceChildren(head, keepFresh(reload, signal), body);
}

/** @param {Lengths} lengths @param {AbortSignal} signal @returns {Promise<Row>} */
async function readPage(lengths, signal) {
  const [list, available, open, closed] = await Promise.all([
    ask("/v1/monitors", { signal }), readTargets(signal), readIncidents("open", lengths.open, signal), readIncidents("closed", lengths.closed, signal)]);
  const [mail] = await Promise.all([readMail(available, signal), addReasons(open.incidents, signal)]);
  // The response updates `problemCount`.
  if (!open.total && list.monitors.length && may("audit_events_fmp/index")) await ask("/v1/scripts?limit=1", { signal }).catch(() => {});
  // An alert may have opened or closed between the requests.
  for (const monitor of open.hasMore ? [] : list.monitors) monitor.open_incidents = open.incidents.filter((incident) => incident.monitor === monitor.name).length;
  return { ...list, available, mail, open, closed };
}

/** @param {string} state @param {number} wanted @param {AbortSignal} signal */
async function readIncidents(state, wanted, signal) {
  /** @type {Row[]} */
  const incidents = [];
  for (let before = ""; ;) {
    const page = await ask(`/v1/incidents?state=${state}&limit=${Math.min(wanted - incidents.length, 100)}${before}`, { signal });
    incidents.push(...page.incidents);
    if (!page.next || incidents.length >= wanted) return { incidents, total: page.open, hasMore: Boolean(page.next) };
    before = `&before=${page.next}`;
  }
}

/** @param {string} text */
function title(text) { return make("div", { class: "title" }, make("h2", null, text)); }

/** @param {HTMLElement | false} button */
function primary(button) {
  if (button) button.classList.add("main");
  return button;
}

function noAlerts() {
  const count = problemCount();
  return make("p", { class: "empty" }, count ? ["No incident is open, but ", make("a", { href: "#/scripts" }, `the Scripts page shows ${plural(count, "problem")}`),
    ". Usually that is because the runs were imported, or because no monitor watches the script."] : "No incident is open.");
}

function introduction() {
  return make("div", { class: "empty" }, make("p", null, "There are no monitors yet, so nobody is told when a script does not run."),
    make("p", null, "A monitor sends an alert when a script fails, does not run, hangs or gets slower."));
}

/** @param {Row[]} monitors @param {Row | null} available @param {ButtonMaker} button */
function monitorTable(monitors, available, button) {
  return make("table", { id: "monitors", class: "dense" },
    make("thead", null, make("tr", null, [["who", "Monitor"], ["what", "What it watches"], ["targets", "Who is told"]].map(([kind, text]) => make("th", { class: kind }, text)), make("td", { class: "act" }))),
    make("tbody", null, monitors.map((monitor) => monitorRow(monitor, available, button))));
}

/** @param {Row} monitor @param {Row | null} available @param {ButtonMaker} button */
function monitorRow(monitor, available, button) {
  const isMuted = Date.parse(monitor.muted_until) > Date.now();
  const runs = address({ text: monitor.query ?? "", filters: monitor.application ? [`application:${monitor.application}`] : [] });
  return make("tr", null,
    make("td", { class: "who" }, make("b", null, monitor.name),
      make("small", { class: monitor.open_incidents ? "bad" : null }, monitor.open_incidents ? plural(monitor.open_incidents, "open incident") : "no open incident"),
      isMuted && make("small", { class: "warn" }, "muted until ", timeElement(monitor.muted_until))),
    make("td", { class: "what" }, ruleText(monitor),
      make("small", null, make("a", { href: runs, class: monitor.query ? "mono" : null }, monitor.query || "All runs"), monitor.application && ` of ${monitor.application}`),
      coverageText(monitor),
      waitText(monitor),
      monitor.next_due?.length > 0 && make("small", null, "Next scheduled start: ", timeElement(monitor.next_due[0])),
      (monitor.quiet_times ?? []).map((/** @type {Row} */ quiet) => make("small", { class: quiet.active ? "quiet-time warn" : "quiet-time" }, quietText(quiet), " ",
        button("monitors/mute", "Remove", () => removeQuietTime(monitor, quiet), { name: `mute ${quiet.id} of ${monitor.name}` }))),
      monitor.hint && make("p", { class: "warn" }, `Hint: ${monitor.hint}`),
      monitor.error && make("p", { class: "bad" }, `This monitor may not work: ${monitor.error}.`)),
    make("td", { class: "targets" }, recipients(monitor, available)),
    make("td", { class: "act" }, button("monitors/update", "Edit", () => editMonitor(monitor), monitor),
      isMuted ? button("monitors/mute", "Unmute", () => unmute(monitor), monitor) : button("monitors/mute", "Mute", () => muteMonitor(monitor), monitor),
      monitor.targets.length > 0 && button("monitors/update", "Test", () => testMonitor(monitor), monitor), button("monitors/delete", "Delete", () => remove(monitor), monitor)));
}

/**
 * Asks for the script first, so that nobody has to write a query.
 * @param {AbortSignal} signal
 */
async function newMonitor(signal) {
  /** @type {Row[]} */
  const scripts = may("audit_events_fmp/index") ? (await readReport("/v1/scripts", { days: "1", limit: "1000" }, signal)).scripts : [];
  scripts.sort((one, other) => one.script_name.localeCompare(other.script_name));
  const namesApplications = hasSeveralApplications(scripts);
  const label = (/** @type {Row} */ script) => `${script.script_name} (${[namesApplications && script.application, script.file_name].filter(Boolean).join(", ") || "no file"})`;
  const choice = select("script", "Which script?", [["", "Choose …"],
    ...scripts.map((script, index) => /** @type {[string, string]} */ ([String(index), label(script)])), ["other", "Several scripts, or one that has not run yet"]]);
  choice.lastElementChild?.toggleAttribute("required", true);
  let chosen = NaN;
  if (scripts.length && !await formDialog("New monitor", "Next", [choice], () => "", async (given) => { chosen = Number(given.get("script")); })) return;
  await createMonitor(scripts[chosen] ? monitorOfScript(scripts[chosen]) : { name: "monitor", per: "host" });
}

/** @param {Row} monitor */
async function remove(monitor) {
  const closing = monitor.open_incidents ? ` This closes its ${plural(monitor.open_incidents, "open incident")}.` : "";
  if (!await agreed(`Delete the monitor ${monitor.name}?${closing}`, "Delete")) return;
  await ask(monitorPath(monitor), { method: "DELETE" });
  say(`${monitor.name} was deleted`);
}
