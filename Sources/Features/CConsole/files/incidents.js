// Incidents as rows of a table. They hold no text of events, so names come from their runs, while those exist.

import { ask } from "./api.js";
import { make, plural, say, withWholeDurations } from "./dom.js";
import { formDialog, pause } from "./forms.js";
import { PROBLEMS, dismissDetails, dismissalEffect, problemBadge, timeElement, timeText } from "./problems.js";
import { eventAddress } from "./rows.js";
import { linkedRow, nameOf, placeOf, readReport } from "./script-data.js";
import { identity, scriptAddress } from "./script-links.js";
import { may } from "./session.js";
import { duration } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** @type {Record<string, string>} */
const ENDINGS = { recovered: "Recovered", dismissed: "Dismissed", withdrawn: "No longer applies", "monitor-changed": "Its monitor was changed or deleted" };

/** How long a dismissal waits for its incident to close. */
const CLOSING_SECONDS = 5;

/** @typedef {{ namesApplications: boolean, reload: () => Promise<void>, signal: AbortSignal }} Page */

/**
 * Gives open incidents about failures their `reason`. An incident has none itself, so it is taken from the script's problem.
 * @param {Row[]} incidents @param {AbortSignal} signal
 */
export async function addReasons(incidents, signal) {
  const failing = incidents.filter(({ problem, run }) => problem === "failing" && run);
  if (!failing.length) return;
  const { scripts } = await readReport("/v1/scripts", { problem: "failing", days: "1" }, signal).catch(() => ({ scripts: [] }));
  /** @type {Row[]} */
  const details = scripts.flatMap((/** @type {Row} */ script) => script.details);
  for (const incident of failing) incident.reason = details.find((detail) => detail.incidents?.includes(incident.id))?.message;
}

/** @param {string} id @param {string} label @param {Row[]} incidents @param {Page} page */
export function incidentTable(id, label, incidents, page) {
  return make("table", { id, class: "dense problems", "aria-label": label }, make("tbody", null, incidents.map((incident) => incidentRow(incident, page))));
}

/**
 * Dismisses the problem of the incident's job. The monitor then closes the incident.
 * @param {Row} incident @param {Page} page
 */
async function dismiss({ id, monitor, problem, run }, { reload, signal }) {
  const { script } = await readReport("/v1/scripts/detail", identity(run), signal);
  const found = script.details.filter((/** @type {Row} */ detail) => detail.incidents?.includes(id));
  // A script lists only the newest of its problems.
  const details = found.length ? found : [{ problem, scope: "host", host_name: run.host_name, sequence: Math.max(run.sequence, script.last_run.sequence) }];
  const isDone = await formDialog(`Dismiss: ${run.script_name} (${PROBLEMS[problem].label.toLowerCase()})`, "Dismiss", [],
    () => `This hides the problem for everybody, and closes its incidents. ${dismissalEffect(details)}`, () => dismissDetails(script, details));
  if (!isDone) return;
  let isOpen = true;
  for (let waited = 0; isOpen && waited < CLOSING_SECONDS; waited += 1) {
    await pause(1000, signal);
    const { incidents } = await ask(`/v1/incidents?state=open&monitor=${encodeURIComponent(monitor)}&limit=1&before=${id + 1}`, { signal });
    isOpen = incidents[0]?.id === id;
  }
  say(isOpen ? "The problem was dismissed, but its incident is still open" : "The problem was dismissed, and its incident is closed");
  await reload();
}

/** @param {Row} incident @param {Page} page */
function incidentRow(incident, page) {
  const { run, closing_run: closing, closed_at: closedAt } = incident;
  const link = (/** @type {Row | undefined} */ target, /** @type {string} */ text) => (target ? [" · ", make("a", { href: eventAddress(target.unique_id) }, text)] : null);
  const cells = [
    make("td", { class: "kind" }, problemBadge(incident.problem)),
    make("td", { class: "who" }, run ? make("a", { href: scriptAddress(run), title: run.script_name }, nameOf(run.script_name)) : make("i", { class: "soft" }, "script unknown"),
      run && make("small", null, placeOf(run, page.namesApplications))),
    make("td", { class: "what" }, make("p", null, make("span", { class: "sentence" }, withWholeDurations(incident.reason ?? causeText(incident))), make("small", null, "Opened ", timeElement(incident.opened_at), run ? [" · on ", nameOf(run.host_name)] : null,
      link(run, incident.problem === "overdue" ? "Open the last run" : "Open the run")))),
    make("td", { class: "state" }, closedAt ? [closing && incident.ending === "withdrawn" ? "Ended, but not recovered" : ENDINGS[incident.ending] ?? incident.ending, make("small", null, timeElement(closedAt), link(closing, "Open the run that ended it"))]
      : make("small", null, incident.notified_at ? "Open" : "Open, no message sent"),
      make("small", null, `monitor ${incident.monitor}`)),
    !closedAt && may("scripts/dismiss") && may("audit_events_fmp/index") && make("td", { class: "act" }, run && make("button", {
      class: "quiet", "data-key": `dismiss ${incident.id}`, "aria-label": `Dismiss: ${run.script_name} (${PROBLEMS[incident.problem]?.label.toLowerCase()})`, onclick: () => dismiss(incident, page),
    }, "Dismiss")),
  ];
  return run ? linkedRow(`incident ${incident.id}`, eventAddress(run.unique_id), ...cells) : make("tr", null, cells);
}

/**
 * Why it was opened.
 * @param {Row} incident
 */
function causeText({ problem, count, due_at: due, usual_seconds: usual, limit_seconds: limit, recent_seconds: recent }) {
  const usually = usual ? ` It usually takes ${duration(usual)}.` : "";
  const tooLong = limit ? `longer than its limit of ${duration(limit)}` : "much longer than usual";
  switch (problem) {
    case "failing": return count > 1 ? `${plural(count, "run")} in a row failed.` : "A run failed.";
    case "overdue":
      if (!due) return "Missed runs are no longer noticed. The script has stopped running regularly, or its runs were deleted.";
      return count > 1 ? `${plural(count, "run")} in a row did not start. The earliest was due ${timeText(due)}.` : `A run did not start in time. It was due ${timeText(due)}.`;
    case "hung": return `A run had not finished after ${limit ? duration(limit) : "much longer than usual"}.${usually}`;
    default: return recent ? `Runs took about ${duration(recent)}${usual ? ` instead of ${duration(usual)}` : ""}.` : `A run took ${tooLong}.${usually}`;
  }
}
