// One event: what happened in words, the runs before it, its revisions, and what else was recorded then.

import { baseURL, list, send } from "./api.js";
import { copy, find, make, offer, plural } from "./dom.js";
import { compareWithEarlier, readEarlierRuns, runBars } from "./earlier-runs.js";
import { backToEvents } from "./events.js";
import { indented, noteSources, noteText } from "./json.js";
import { explainOutcome, isFailed } from "./outcome.js";
import { canCheck, check } from "./proof.js";
import { address } from "./query.js";
import { explainRemoval } from "./removal.js";
import { eventAddress, isLost, took } from "./rows.js";
import { scriptAddress } from "./script-links.js";
import { may } from "./session.js";
import { clock, duration, moment, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** The members by which revisions are compared, with their labels. */
const COMPARED = { script_name: "Script", host_name: "Host", file_name: "File", start_time: "Started", stop_time: "Stopped",
  updated_in: "Updated in", notes: "Notes", written_by: "Written by", application: "Application" };
/** Columns of that comparison. */
const COMPARED_REVISIONS = 4;

/** @param {string} id @param {AbortSignal} signal */
export async function showEvent(id, signal) {
  const path = `/v1/events/${encodeURIComponent(id)}`;
  const revisions = await list(may("audit_events_fmp/history") ? `${path}?history=true` : path, signal);
  const row = revisions[revisions.length - 1];
  document.title = `${row.script_name ?? "Removed event"} – Daybook`;
  if (row.erased || row.compacted) return showRemoved(row, signal);
  const lead = make("p", { class: "lead", id: "lead" }, row.start_time_utc && `It started on ${whole(row.start_time_utc)}.`, zoneDoubt(revisions[0]));
  const runs = make("div");
  const around = make("section");
  const canSearch = may("audit_events_fmp/index");
  find("main").replaceChildren(make("p", { class: "crumbs" }, backToEvents(), canSearch && make("a", { href: scriptAddress(row) }, "History and trend of this script")),
    make("h1", null, heading(row)), lead, runs,
    make("div", { class: "pair" }, make("section", null, make("h2", null, "What was sent"), sent(row), actions(row, path), proof(row)), around),
    revisions.length > 1 ? compare(revisions) : "");
  const drawRuns = (/** @type {Row[]} */ earlier) => {
    if (!earlier.length) return;
    lead.append(make("span", null, compareWithEarlier(row, earlier)));
    runs.replaceChildren(runBars(row, earlier));
  };
  await Promise.all([canSearch && row.start_time_utc && readEarlierRuns(row, signal).then(drawRuns).catch(warnIn(runs, "Earlier runs", signal)),
    may("events/replay") && neighbours(row, around, signal).catch(warnIn(around, "Neighbouring events", signal))]);
}

/**
 * An error handler for a part of the page. The rest stays.
 * @param {HTMLElement} element @param {string} what @param {AbortSignal} signal
 */
function warnIn(element, what, signal) {
  return (/** @type {Error} */ error) => { if (!signal.aborted) element.append(make("p", { class: "warn" }, `${what} could not be loaded: ${error.message}`)); };
}

/** @param {Row} row @param {AbortSignal} signal */
async function showRemoved(row, signal) {
  const explanation = make("div", { class: "lead", id: "lead" });
  /** @type {[string, Child | Child[]][]} */
  const parts = [["Recorded", [whole(row.recorded_at), make("small", null, `entry ${row.sequence.toLocaleString("en")}`)]], ["Leaf hash", make("span", { class: "mono" }, row.leaf_hash)]];
  if (row.unique_id) parts.unshift(["Unique ID", make("span", { class: "mono" }, row.unique_id)]);
  find("main").replaceChildren(make("p", { class: "crumbs" }, backToEvents()), make("h1", null, row.erased ? "This event was erased" : "This event was removed"), explanation,
    make("h2", null, "What remains"), definitions(parts));
  await explainRemoval(row, signal).then((text) => explanation.append(text), warnIn(explanation, "The record of its removal", signal));
}

/** @param {Row} row */
function heading(row) {
  const what = `${row.script_name} on ${row.host_name}`;
  const hasDuration = row.duration_seconds !== undefined;
  if (isFailed(row)) return hasDuration ? `${what} failed after ${took(row)}` : `${what} failed`;
  if (row.stop_time) return hasDuration ? `${what} took ${took(row)}` : `${what} finished`;
  return isLost(row) ? `${what} has not reported a stop` : `${what} is running`;
}

/** @param {[string, Child | Child[]][]} parts */
function definitions(parts) { return make("dl", null, parts.flatMap(([name, value]) => [make("dt", null, name), make("dd", null, value)])); }

/**
 * A start without a zone that is whole half hours from when it was recorded was probably read by the wrong clocks.
 * @param {Row} first revision
 */
function zoneDoubt(first) {
  const minutes = (Date.parse(first.recorded_at) - Date.parse(first.start_time_utc)) / 60000 - (first.duration_seconds ?? 0) / 60;
  const off = Math.round(minutes / 30) * 30;
  const hasNoZone = /[ T]\d\d?:\d\d(:[\d.,]+)?( ?[AP]M)?$/i.test(first.start_time ?? "");
  return first.revision === 1 && hasNoZone && off !== 0 && Math.abs(off) <= 14 * 60 && Math.abs(minutes - off) <= 2
    && make("span", { class: "warn" }, ` That time was sent without a zone, and is probably ${duration(Math.abs(off) * 60)} too ${off > 0 ? "early" : "late"}.`);
}

/** @param {Row} row */
function sent(row) {
  /** @param {string} name @param {string} shown */
  const only = (name, shown) => make("a", { href: address({ text: "", filters: [`${name}:${row[name]}`] }), title: "Show the events with this value" }, shown || "(none)");
  /** @param {string} name @param {string} utc */
  const time = (name, utc) => (row[name] ? [utc ? whole(utc) : row[name], utc && make("small", null, `sent as ${row[name]}`)] : [make("span", { class: "bad" }, "not reported")]);
  /** @type {[string, Child | Child[]][]} */
  const parts = [["Unique ID", make("span", { class: "mono" }, row.unique_id)], ["Script", only("script_name", row.script_name)],
    ["Host", only("host_name", row.host_name)], ["File", only("file_name", row.file_name)],
    ["Started", time("start_time", row.start_time_utc)], ["Stopped", time("stop_time", row.stop_time_utc)],
    ["Recorded", [whole(row.recorded_at), make("small", null, `entry ${row.sequence.toLocaleString("en")}, revision ${row.revision}, by ${row.written_by_name ?? row.written_by}${row.application ? ` for ${row.application}` : ""}`)]]];
  if (row.updated_in) parts.push(["Updated in", row.updated_in]);
  parts.push(["Outcome", explainOutcome(row)]);
  if (row.alerts_suppressed) parts.push(["Alerts", "Suppressed: this revision was imported without alerts"]);
  if (row.notes?.length) parts.push(["Notes", notes(row)]);
  return definitions(parts);
}

/** @param {Row} row */
function notes(row) {
  return noteSources(row).map((source, index) => {
    const note = make("pre", { tabindex: 0 }, noteText(source));
    return index === row.outcome_note ? make("div", { class: `decided ${row.outcome}` }, make("small", null, `Note ${index + 1} decided the outcome`), note) : note;
  });
}

/** @param {Row} row @param {string} path */
function actions(row, path) {
  const curl = `curl -H "Authorization: Bearer $DAYBOOK_TOKEN" '${`${baseURL()}${path}`.replaceAll("'", "%27")}'`;
  return make("div", { class: "actions" }, make("button", { onclick: () => copy(location.href, "Link") }, "Copy link"),
    make("button", { onclick: () => copy(indented(row.source), "JSON") }, "Copy JSON"),
    make("button", { onclick: () => copy(curl, "Command") }, "Copy as curl"),
    may("holds/create") && make("a", { class: "button", href: `#/retention?hold=${encodeURIComponent(row.unique_id)}` }, "Put on hold …"),
    may("audit_events_fmp/erase") && make("a", { class: "button", href: `#/retention?erase=${encodeURIComponent(row.unique_id)}` }, "Erase …"));
}

/**
 * Shows on request that the event's leaf hash is in the signed log. The browser does not compute that hash from the content.
 * @param {Row} row
 */
function proof(row) {
  const result = make("p", { id: "proof", role: "status" });
  const button = make("button", { onclick: async () => {
    button.toggleAttribute("disabled", true);
    try {
      const [text, key] = await Promise.all([`/tlog/proof?sequence=${row.sequence}`, "/tlog/vkey"].map(async (path) => (await send(path)).text()));
      const said = canCheck() ? `Its leaf hash is in the signed log of ${plural(await check(text, key, row.leaf_hash), "log entry")}, signed with the key that this server publishes. To check its content too, export it as a tar. `
        : "The browser can check a proof only over HTTPS. Save it, and check it with daybook verify. ";
      result.replaceChildren(said, make("button", { onclick: () => offer(`event-${row.sequence}.tlog-proof`, [text]) }, "Save the proof"));
    } catch (error) {
      result.textContent = error instanceof Error ? error.message : String(error);
    } finally {
      button.toggleAttribute("disabled", false);
    }
  } }, "Check its proof");
  return row.leaf_hash && make("div", { class: "actions" }, button, result);
}

/** @param {Row} row @param {HTMLElement} place @param {AbortSignal} signal */
async function neighbours(row, place, signal) {
  const found = await list(`/v1/events?from=${Math.max(row.sequence - 10, 0)}&until=${row.sequence + 11}`, signal);
  place.append(make("h2", null, "Recorded before and after it"), make("ol", { class: "around" }, found.filter((other) => other.unique_id).map((other) => make("li", null,
    make("a", { href: eventAddress(other.unique_id), "aria-current": other.sequence === row.sequence ? "true" : null },
      make("time", null, clock(other.recorded_at)), make("span", null, other.compacted ? other.unique_id : `${other.script_name} on ${other.host_name}`),
      make("span", null, isFailed(other) && make("span", { class: "badge" }, "failed"), other.compacted ? "compacted" : other.stop_time ? took(other) : "started"))))));
}

/**
 * A member of a revision as text. Notes that are texts keep their quotes, so that "1" and 1 differ.
 * @param {Row} row @param {string} name @returns {string}
 */
function memberText(row, name) {
  if (name === "notes") return noteSources(row).map(indented).join("\n");
  return (name === "written_by" ? row.written_by_name : undefined) ?? row[name] ?? "";
}

/**
 * The last revisions side by side, with the members that differ. Removed ones have no column.
 * @param {Row[]} revisions
 */
function compare(revisions) {
  const kept = revisions.filter((row) => !row.compacted && !row.erased);
  const shown = kept.slice(-COMPARED_REVISIONS);
  const removed = revisions.length - kept.length;
  const note = removed > 0 && make("p", { id: "removed-revisions", class: "soft" }, `A compaction removed the content of ${plural(removed, "earlier revision")}.`);
  if (shown.length < 2) return make("section", null, make("h2", null, "Revisions"), note);
  const fields = Object.entries(COMPARED).filter(([name]) => name === "written_by" || shown.some((row) => memberText(row, name) !== memberText(shown[0], name)));
  const cells = (/** @type {string} */ name) => shown.map((row) => memberText(row, name))
    .map((text, index, all) => make("td", { class: `wrap ${text === all[index - 1] ? "same" : ""}` }, text));
  return make("section", null, make("h2", null, kept.length > shown.length ? `What differs between the last ${shown.length} of ${revisions.length} revisions` : "What differs between its revisions"), note,
    make("table", { class: "revisions" }, make("thead", null, make("tr", null, make("th", null, "Field"), shown.map((row) => make("th", null, `Revision ${row.revision}, ${moment(row.recorded_at)}`)))),
      make("tbody", null, fields.map(([name, label]) => make("tr", null, make("th", null, label), cells(name))))));
}
