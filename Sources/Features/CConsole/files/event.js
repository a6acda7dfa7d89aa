// One event: what happened in words, its revisions, the runs before it, and what else was recorded then.

import { baseURL, list, send } from "./api.js";
import { copy, find, make, offer } from "./dom.js";
import { compareWithEarlier, readEarlierRuns, runBars } from "./earlier-runs.js";
import { backToEvents, lastSearch } from "./events.js";
import { historySection, readHistory } from "./history.js";
import { commandBlock, copyBlock } from "./forms.js";
import { parseAddress } from "./gateway-address.js";
import { heldText } from "./holds.js";
import { indented } from "./json.js";
import { notesTable } from "./notes-table.js";
import { decidingMembers, explainOutcome, failureReason, isFailed } from "./outcome.js";
import { canCheck, check } from "./proof.js";
import { address } from "./query.js";
import { explainRemoval } from "./removal.js";
import { eventAddress, hasEnded, isLate, isLost, took } from "./rows.js";
import { scriptAddress } from "./script-links.js";
import { may } from "./session.js";
import { duration, moment, whole } from "./time.js";
import { sender, tokenAddress } from "./token-text.js";
import { shellQuoted } from "./tokens.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** The heading cuts a longer reason. The notes have all of it. */
const REASON_CHARACTERS = 300;

/** @param {string} id @param {AbortSignal} signal */
export async function showEvent(id, signal) {
  const path = `/v1/events/${encodeURIComponent(id)}`;
  const revisions = await readHistory(id, signal);
  const row = revisions.filter((revision) => revision.current !== false).pop() ?? revisions[revisions.length - 1];
  document.title = `${row.script_name ?? "Removed event"} – Daybook`;
  if (row.erased || row.compacted) return showRemoved(row, signal);
  const lead = make("p", { class: "lead", id: "lead" }, row.start_time_utc && `This run started on ${whole(row.start_time_utc)}.`, zoneDoubt(revisions[0]));
  const runs = make("div");
  const around = make("section");
  const history = historySection(revisions);
  // The start and the stop of an ordinary run are no news.
  const isPlainRun = row.revision === 2 && row.stop_time && !revisions[0].stop_time;
  const canSearch = may("audit_events_fmp/index");
  const buttons = actions(row, path);
  find("main").replaceChildren(make("p", { class: "crumbs" }, backToEvents(), canSearch && make("a", { href: scriptAddress(row) }, "All runs of this script")),
    make("h1", null, heading(row), reason(row)), lead, (!isPlainRun && history) || "", runs,
    make("div", { class: "pair" }, make("section", null, notesTable(row, lastSearch()), make("h2", null, "Details"), sent(row), buttons, proof(row), replayFrom(row)), around),
    (isPlainRun && history) || "");
  const drawRuns = (/** @type {Row[]} */ earlier) => {
    if (!earlier.length) return;
    lead.append(make("span", null, compareWithEarlier(row, earlier)));
    runs.replaceChildren(runBars(row, earlier));
  };
  const showHold = (/** @type {string} */ text) => {
    if (!text) return;
    for (const link of buttons.querySelectorAll("a")) link.remove();
    buttons.before(make("p", { id: "held" }, text, " ", make("a", { href: "#/retention" }, "Show the holds")));
  };
  // If the holds cannot be read, the buttons stay: the server refuses to erase a held event.
  await Promise.all([may("holds/index") && heldText(id, signal).then(showHold, () => {}), canSearch && row.start_time_utc && readEarlierRuns(row, signal).then(drawRuns).catch(warnIn(runs, "Earlier runs", signal)),
    may("events/replay") && neighbours(row, around, signal).catch(warnIn(around, "Other events", signal))]);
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
  const parts = [["Recorded", whole(row.recorded_at)], ["Fingerprint", make("span", { class: "mono" }, row.leaf_hash)]];
  if (row.unique_id) parts.unshift(["Event ID", make("span", { class: "mono" }, row.unique_id)]);
  find("main").replaceChildren(make("p", { class: "crumbs" }, backToEvents()), make("h1", null, row.erased ? "This event was erased" : "This event was removed"), explanation,
    make("h2", null, "What remains"), definitions(parts));
  await explainRemoval(row, signal).then((text) => explanation.append(text), warnIn(explanation, "The reason for its removal", signal));
}

/** @param {Row} row */
function heading(row) {
  const what = `${row.script_name} on ${row.host_name}`;
  const hasDuration = row.duration_seconds !== undefined;
  if (isFailed(row)) return hasDuration ? `${what} failed after ${took(row)}` : `${what} failed`;
  if (hasEnded(row)) return hasDuration ? `${what} took ${took(row)}` : `${what} finished`;
  return isLost(row) ? `${what} has not reported its end` : `${what} is running`;
}

/** @param {Row} row */
function reason(row) {
  const characters = [...failureReason(row) || decidingMembers(row)];
  return characters.length > 0 && make("span", { class: "reason" }, " ", characters.slice(0, REASON_CHARACTERS).join(""), characters.length > REASON_CHARACTERS && " …");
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
    && make("span", { class: "warn" }, ` That time was sent without a time zone, and is probably ${duration(Math.abs(off) * 60)} too ${off > 0 ? "early" : "late"}.`);
}

/** @param {Row} row */
function sent(row) {
  /** @param {string} name @param {string} shown */
  const only = (name, shown) => make("a", { href: address({ text: "", filters: [`${name}:${row[name]}`] }), title: "Show the events with this value" }, shown || "(none)");
  /** @param {string} name @param {string} utc */
  const time = (name, utc) => (row[name] ? [utc ? whole(utc) : row[name], utc && make("small", null, `sent as ${row[name]}`)] : [make("span", { class: "soft" }, "not reported")]);
  /** @type {[string, Child | Child[]][]} */
  const parts = [["Event ID", make("span", { class: "mono" }, row.unique_id)], ["Script", only("script_name", row.script_name)],
    ["Host", only("host_name", row.host_name)], ["File", only("file_name", row.file_name)],
    ["Started", time("start_time", row.start_time_utc)], ["Ended", time("stop_time", row.stop_time_utc)],
    ["Recorded", whole(row.recorded_at)], ["Sequence", make("span", { class: "mono", id: "sequence" }, row.sequence)], ["Sent by", [may("tokens/index") && row.written_by?.length === 16 ? make("a", { href: tokenAddress(row.written_by) }, sender(row)) : sender(row), row.application && make("small", null, `for the application ${row.application}`)]]];
  if (row.updated_in) parts.push(["Updated in", row.updated_in]);
  parts.push(["Outcome", explainOutcome(row)]);
  if (row.alerts_suppressed) parts.push(["Alerts", "This event was imported, and no alert was sent for it."]);
  return definitions(parts);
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

/** @param {Row} row */
function replayFrom({ sequence }) {
  let to = "";
  try {
    to = ` --to ${shellQuoted(parseAddress(baseURL()).to)}`;
  } catch {
    // The command then asks the server on its own host.
  }
  return may("events/replay") && make("section", { id: "replay", class: "admin" }, make("h2", null, "Replay from here"),
    make("p", { class: "soft" }, "Both give this revision and all later ones, in order. The command takes its token from ", make("code", null, "DAYBOOK_TOKEN"), ", and the URL needs it as a bearer token."),
    commandBlock(`daybook replay --from ${sequence}${to}`, "Replay command", "replay-command"), copyBlock(`${baseURL()}/v1/events?from=${sequence}`, "Replay URL", "replay-url"));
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
      const isChecked = canCheck() && await check(text, key, row.leaf_hash);
      const advice = may("events/export") ? "To give an auditor proof that events are unchanged, export a signed archive. " : "";
      const obstacle = canCheck() ? "This browser is too old to check the signature." : "The browser can check this only over HTTPS.";
      const said = isChecked ? `This event carries a valid signature from Daybook. ${advice}`
        : `${obstacle} Save the proof, and check it with the command daybook verify. `;
      result.replaceChildren(said, make("button", { onclick: () => offer(`event-${row.sequence}.tlog-proof`, [text]) }, "Save the proof"));
    } catch (error) {
      result.textContent = error instanceof Error ? error.message : String(error);
    } finally {
      button.toggleAttribute("disabled", false);
    }
  } }, "Check the signature");
  return row.leaf_hash && make("div", { class: "actions" }, button, result);
}

/** @param {Row} row @param {HTMLElement} place @param {AbortSignal} signal */
async function neighbours(row, place, signal) {
  const found = await list(`/v1/events?from=${Math.max(row.sequence - 10, 0)}&until=${row.sequence + 11}`, signal);
  // An event is listed once, by its current revision among these.
  const newest = new Map(found.filter((other) => other.current !== false).map((other) => [other.unique_id, other]));
  place.append(make("h2", null, "Events recorded just before and after"),
    make("ol", { class: "around" }, found.filter((other) => other.unique_id && newest.get(other.unique_id) === other).map((other) => make("li", null,
    make("a", { href: eventAddress(other.unique_id), "aria-current": other.sequence === row.sequence ? "true" : null },
      make("time", null, moment(other.recorded_at)), make("span", null, other.compacted ? other.unique_id : `${other.script_name} on ${other.host_name}`,
        isLate(other) && make("div", { class: "soft" }, `started ${moment(other.start_time_utc)}`)),
      make("span", null, isFailed(other) && make("span", { class: "badge" }, "failed"), other.compacted ? "removed" : other.stop_time ? took(other) : "started"))))));
}
