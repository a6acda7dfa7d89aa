// One event: what happened in words, the last runs of its script, its revisions, and what else happened then.

import { call, list, send, session } from "./api.js";
import { copy, find, make, offer, plural } from "./dom.js";
import { readOneNode } from "./outage.js";
import { explainOutcome, isFailed, lacksOutcome } from "./outcome.js";
import { canCheck, check } from "./proof.js";
import { address } from "./query.js";
import { eventAddress, isLost, took } from "./rows.js";
import { may } from "./session.js";
import { clock, duration, moment, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const FIELDS = ["script_name", "host_name", "file_name", "start_time", "stop_time", "updated_in", "notes", "written_by_name", "application"];
const NAMES = { script_name: "Script", host_name: "Host", file_name: "File", start_time: "Started", stop_time: "Stopped",
  updated_in: "Updated in", notes: "Notes", written_by_name: "Written by", application: "Application" };

/** @param {string} id @param {AbortSignal} signal */
export async function showEvent(id, signal) {
  const path = `/v1/events/${encodeURIComponent(id)}`;
  const revisions = await list(may("audit_events_fmp/history") ? `${path}?history=true` : path, signal);
  const row = revisions[revisions.length - 1];
  document.title = `${row.script_name ?? "An event"} – Daybook`;
  const runs = make("div");
  const around = make("section");
  find("main").replaceChildren(make("p", null, make("a", { href: "#/events" }, "← Events")),
    row.erased ? make("h1", null, "This event was erased") : make("h1", null, heading(row)), make("p", { class: "lead", id: "lead" }, lead(row), zoneDoubt(revisions[0])),
    runs, make("div", { class: "pair" }, make("section", null, make("h2", null, "What was sent"), sent(row), actions(row, path), proof(row)), around),
    revisions.length > 1 ? compare(revisions) : "");
  if (row.erased) return;
  await Promise.all([lastRuns(row, runs, signal), may("events/replay") && neighbours(row, around, signal)]);
}

/** @param {Row} row */
function heading(row) {
  const what = `${row.script_name} on ${row.host_name}`;
  if (isFailed(row)) return row.stop_time ? `${what} failed after ${took(row)}` : `${what} failed`;
  if (row.stop_time) return `${what} took ${took(row)}`;
  return isLost(row) ? `${what} never said that it stopped` : `${what} is running`;
}

/** @param {Row} row */
function lead(row) {
  return row.start_time_utc ? `It began ${whole(row.start_time_utc)}.` : "";
}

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
  const only = (name, shown) => make("a", { href: address({ text: "", filters: [`${name}:${row[name]}`] }), title: "Show only these" }, shown);
  /** @param {string} name @param {string} utc */
  const time = (name, utc) => (row[name] ? [utc ? whole(utc) : row[name], utc && make("small", null, `sent as ${row[name]}`)] : [make("span", { class: "bad" }, "not yet")]);
  const parts = [["Unique ID", make("span", { class: "mono" }, row.unique_id)], ["Script", only("script_name", row.script_name)],
    ["Host", only("host_name", row.host_name)], ["File", only("file_name", row.file_name)],
    ["Started", time("start_time", row.start_time_utc)], ["Stopped", time("stop_time", row.stop_time_utc)],
    ["Recorded", [whole(row.recorded_at), make("small", null, `entry ${row.sequence.toLocaleString("en")}, revision ${row.revision}, by ${row.written_by_name ?? row.written_by}${row.application ? ` for ${row.application}` : ""}`)]]];
  if (row.updated_in) parts.push(["Updated in", row.updated_in]);
  if (row.script_name !== undefined) parts.push(["Outcome", /** @type {any} */ (explainOutcome(row))]);
  if (row.notes) parts.push(["Notes", notes(row)]);
  return make("dl", null, parts.flatMap(([name, value]) => [make("dt", null, String(name)), make("dd", null, /** @type {any} */ (value))]));
}

/**
 * Texts with their line breaks, everything else as JSON.
 * @param {Row} row
 */
function notes(row) {
  return /** @type {unknown[]} */ (row.notes).flatMap((value, index) => {
    const note = make("pre", { tabindex: 0 }, typeof value === "string" ? value : JSON.stringify(value, null, 2));
    return index === row.outcome_note ? make("div", { class: `decided ${row.outcome}` }, make("small", null, `Note ${index + 1} decided the outcome`), note) : note;
  });
}

/** @param {Row} row @param {string} path */
function actions(row, path) {
  const curl = `curl -H "Authorization: Bearer $DAYBOOK_TOKEN" '${location.origin}${path}'`;
  return make("div", { class: "actions" }, make("button", { onclick: () => copy(location.href, "Link") }, "Copy link"),
    make("button", { onclick: () => copy(JSON.stringify(row, null, 2), "JSON") }, "Copy JSON"),
    make("button", { onclick: () => copy(curl, "Command") }, "Copy as curl"));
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
      const said = canCheck() ? `Its leaf hash is in the signed log of ${plural(await check(text, key, row.leaf_hash), "event")}, by the key that this gateway names. To check its content too, export it as a tar. `
        : "Browsers check proofs by HTTPS alone. Save it, and check it with daybook verify. ";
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
async function lastRuns(row, place, signal) {
  const filters = [`script_name:${row.script_name}`, `host_name:${row.host_name}`];
  const read = session.asksOneNode ? readOneNode({ text: "", filters }, new Set(), signal)
    : call("audit_events_fmp/index", { filters, "page.size": 30, "sort.by": "recorded_at", "sort.order": "desc", "page.seconds": 5, view: "list" }, signal);
  const found = (await read).results.slice(0, 30).reverse();
  if (found.length < 2) return;
  const lengths = found.filter((/** @type {Row} */ run) => run.duration_seconds !== undefined).map((/** @type {Row} */ run) => run.duration_seconds).sort((/** @type {number} */ a, /** @type {number} */ b) => a - b);
  const longest = Math.max(...lengths, 0.001);
  const usual = lengths[Math.floor(lengths.length / 2)];
  if (usual !== undefined) find("lead").append(` It usually takes ${duration(usual)}.`);
  const open = found.filter((/** @type {Row} */ run) => !run.stop_time).length;
  const failures = found.filter(isFailed).length;
  find("lead").append(...sinceWhen(found, found.findIndex((/** @type {Row} */ run) => run.unique_id === row.unique_id)));
  place.replaceChildren(make("figure", { class: "runs" }, make("ol", { "aria-label": "Last runs of the script" }, found.map((/** @type {Row} */ run) => {
    const text = `${moment(run.start_time_utc ?? run.recorded_at)}: ${took(run)}${isFailed(run) ? ", failed" : ""}`;
    const bar = make("a", { href: eventAddress(run.unique_id), class: !run.stop_time ? "open" : isFailed(run) ? "failed" : "", title: text, "aria-label": text,
      "aria-current": run.unique_id === row.unique_id ? "true" : null });
    if (run.stop_time) bar.style.height = `${Math.round(((run.duration_seconds ?? 0) / longest) * 100)}%`;
    return make("li", null, bar);
  })), make("figcaption", null, make("span", null, `The last ${found.length} runs on ${row.host_name}, the longest ${duration(longest)}`),
    make("span", null, [failures && `${failures} failed`, open ? `${open} without a stop` : !failures && "All of them stopped", found.some(lacksOutcome) && "outcomes unknown"].filter(Boolean).join(", ")))));
}

/**
 * Since when runs have failed, one after the other up to this one.
 * @param {Row[]} runs from the oldest on @param {number} place
 */
function sinceWhen(runs, place) {
  let first = place;
  while (first >= 0 && isFailed(runs[first])) first -= 1;
  const count = place - first;
  if (count < 1) return [];
  const since = moment(runs[first + 1].start_time_utc ?? runs[first + 1].recorded_at);
  return count === 1 ? [" It ", make("b", null, "failed"), first < 0 ? "." : "; the run before did not."]
    : [" It ", make("b", null, "failed"), `, like each run since ${since}${first < 0 ? " or longer" : ""}: ${count} in a row.`];
}

/** @param {Row} row @param {HTMLElement} place @param {AbortSignal} signal */
async function neighbours(row, place, signal) {
  const found = await list(`/v1/events?from=${Math.max(row.sequence - 10, 0)}&until=${row.sequence + 11}`, signal);
  place.append(make("h2", null, "What else happened then"), make("ol", { class: "around" }, found.filter((other) => other.unique_id).map((other) => make("li", null,
    make("a", { href: eventAddress(other.unique_id), "aria-current": other.sequence === row.sequence ? "true" : null },
      make("time", null, clock(other.recorded_at)), make("span", null, other.compacted ? other.unique_id : `${other.script_name} on ${other.host_name}`),
      make("span", null, isFailed(other) && make("span", { class: "badge" }, "failed"), other.compacted ? "compacted" : other.stop_time ? took(other) : "began"))))));
}

/**
 * Side by side, with what differs in front of one's eyes.
 * @param {Row[]} revisions
 */
function compare(revisions) {
  const shown = revisions.slice(-4).map((row) => /** @type {Row} */ ({ written_by_name: row.written_by, ...row }));
  /** @param {Row} row @param {string} name */
  const text = (row, name) => (row[name] === undefined ? "" : typeof row[name] === "string" ? row[name] : JSON.stringify(row[name], null, 1));
  const fields = FIELDS.filter((name) => name === "written_by_name" || shown.some((row) => text(row, name) !== text(shown[0], name)));
  return make("section", null, make("h2", null, revisions.length > 4 ? `What differs between the last 4 of ${revisions.length} revisions` : "What differs between its revisions"),
    make("table", { class: "revisions" }, make("thead", null, make("tr", null, make("th", null, "Field"), shown.map((row) => make("th", null, `Revision ${row.revision}, ${moment(row.recorded_at)}`)))),
      make("tbody", null, fields.map((name) => make("tr", null, make("th", null, NAMES[/** @type {keyof typeof NAMES} */ (name)]),
        shown.map((row, place) => make("td", { class: `wrap ${place && text(row, name) === text(shown[place - 1], name) ? "same" : ""}` }, text(row, name))))))));
}
