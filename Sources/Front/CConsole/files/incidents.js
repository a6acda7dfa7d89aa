// Incidents as rows of a table. They hold no text of events, so names come from their runs, while those exist.

import { make, plural } from "./dom.js";
import { problemBadge, timeElement, timeText } from "./problems.js";
import { eventAddress } from "./rows.js";
import { linkedRow, nameOf } from "./script-data.js";
import { scriptAddress } from "./script-links.js";
import { duration } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** @type {Record<string, string>} */
const ENDINGS = { recovered: "Recovered", dismissed: "Dismissed", withdrawn: "Withdrawn", "monitor-changed": "Closed with a change of its monitor" };

/** @param {string} id @param {string} label @param {Row[]} incidents */
export function incidentTable(id, label, incidents) {
  return make("table", { id, class: "dense problems", "aria-label": label }, make("tbody", null, incidents.map(incidentRow)));
}

/** @param {Row} incident */
function incidentRow(incident) {
  const { run, closing_run: closing, closed_at: closedAt } = incident;
  const link = (/** @type {Row | undefined} */ target, /** @type {string} */ text) => (target ? [" · ", make("a", { href: eventAddress(target.unique_id) }, text)] : null);
  const cells = [
    make("td", { class: "kind" }, problemBadge(incident.problem)),
    make("td", { class: "who" }, run ? make("a", { href: scriptAddress(run), title: run.script_name }, nameOf(run.script_name)) : make("i", { class: "soft" }, "no run to show"),
      make("small", null, `monitor ${incident.monitor}`)),
    make("td", { class: "what" }, make("p", null, causeText(incident), make("small", null, "Opened ", timeElement(incident.opened_at), run ? [" · on ", nameOf(run.host_name)] : null,
      link(run, incident.problem === "overdue" ? "Open the last run" : "Open the run")))),
    make("td", { class: "state" }, closedAt ? [ENDINGS[incident.ending] ?? incident.ending, make("small", null, timeElement(closedAt), link(closing, "Closing run"))]
      : make("small", null, incident.notified_at ? ["Message queued ", timeElement(incident.notified_at)] : "No message sent")),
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
    case "overdue": return count > 1 ? `${plural(count, "run")} in a row did not start${due ? `, the first due ${timeText(due)}` : ""}.` : `A run${due ? ` due ${timeText(due)}` : ""} did not start in time.`;
    case "hung": return `A run was open for ${tooLong}.${usually}`;
    default: return recent ? `The median rose${usual ? ` from ${duration(usual)}` : ""} to ${duration(recent)}.` : `A run took ${tooLong}.${usually}`;
  }
}
