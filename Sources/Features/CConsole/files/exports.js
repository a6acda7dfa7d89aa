// Exports: exactly what a search shows, as a file.

import { Refusal, ask, call, list, send } from "./api.js";
import { find, make, offer, plural } from "./dom.js";
import { commandBlock, errorText } from "./forms.js";
import { isEdge, periodChoice, periodSlug } from "./period.js";
import { address, asOf, bodyParameters, readQuery, replayParameters, validate, words } from "./query.js";
import { may, who } from "./session.js";
import { explainIfSlow } from "./slow-reports.js";
import { zoneName } from "./time.js";

/** @typedef {import("./query.js").Query} Query */
/**
 * `format` is that of the API, or "complete" for the tar that proves a period.
 * @typedef {{ format: string, revisions: string }} Choice
 * @typedef {{ selection: Query, others: string }} Plan what the file is asked for with, and how it differs from the period, if it does
 */

/**
 * What each kind of tar proves.
 * @type {Record<string, string>}
 */
const PROVES = {
  complete: "With the command below, your auditor can check that no event was changed or taken out. The archive includes any logins and changes of settings that Daybook recorded in the same period.",
  tar: "With the command below, your auditor can check that no event was changed. Events could still have been left out of this kind of archive.",
};
/** @type {Record<string, string>} */
const REMOVALS = { compacted: "removed to save space", erased: "erased", expired: "deleted because of their age or damage" };
/** Of a file's end: enough for its last line. */
const END_BYTES = 1024;

/** @param {Choice} choice */
const isTar = ({ format }) => format in PROVES;

/**
 * A tar proves a period of recording times, so it gets the one that has the search's events. Only a complete one then has others too.
 * @param {Query} query @param {Choice} choice @param {AbortSignal} signal @returns {Promise<Plan>}
 */
async function plan(query, choice, signal) {
  const isComplete = choice.format === "complete";
  if (!isTar(choice)) return { selection: query, others: "" };
  const { since, until_time: until, recorded_since, recorded_until } = Object.fromEntries(replayParameters(query));
  const rest = query.filters.filter((filter) => !isEdge(filter));
  const isByRecording = Boolean(recorded_since || recorded_until);
  const asked = new URLSearchParams({ since: since ?? "", before: until ?? "", complete: String(isComplete) });
  const found = (since || until) && !isByRecording && may("events/replay") ? await ask(`/v1/recording-period?${asked}`, { signal }) : null;
  const { notes, ...recorded } = found ?? (isByRecording || !isComplete ? { recorded_since, recorded_until } : { recorded_since: since, recorded_until: until });
  // Nothing proves a time to come, so this month's tar ends with what is signed.
  if (!found && Date.parse(recorded.recorded_until ?? "") > Date.now()) recorded.recorded_until = undefined;
  const edges = Object.entries(recorded).flatMap(([name, time]) => (time ? [`${name}:${time}`] : []));
  if (!isComplete) return { selection: { ...query, filters: [...query.filters.filter((filter) => !filter.startsWith("recorded_")), ...edges] }, others: "" };
  const selection = { ...query, filters: [...rest, ...edges] };
  if (found || !(since || until)) return { selection, others: notes?.join(" ") ?? "" };
  return { selection, others: isByRecording ? "The file will have all events that were recorded in this period, whenever they started."
    : "With your access, the file cannot include events that were imported after this period." };
}

/** @param {Query} query @param {Choice} choice */
function fileName(query, choice) {
  return `daybook-${periodSlug(query.filters.filter(isEdge))}${choice.format === "complete" ? "-complete" : ""}.${isTar(choice) ? "tar" : choice.format}`;
}

/**
 * How many of the search's events the file will have. Only events are counted in advance, not revisions.
 * @param {Query} query @param {Choice} choice @param {AbortSignal} signal
 */
async function promise(query, choice, signal) {
  const { count, complete } = await explainIfSlow(call("audit_events_fmp/counts", { ...bodyParameters(query), percentiles: false, "page.seconds": 20 }, signal), signal);
  // An export shows events as they were at the period's end. A search lacks those that were revised since.
  const isPast = Date.parse(replayParameters(query).get("recorded_until") ?? "") < Date.now();
  // A tar takes each revision that matches, and a search only the newest.
  const isExact = complete && !isPast && !(isTar(choice) && (query.text || !query.filters.every(isEdge)));
  if (!count) {
    const isEmpty = isExact || (complete && !asOf(query) && may("events/replay") && !(await list(`/v1/events?${replayParameters(query)}&newest=1`, signal)).length);
    const searched = query.text && !isTar(choice) ? " The search looks only at the newest revision of each event." : "";
    return isEmpty ? `There are no events to export.${searched}` : "Daybook cannot tell in advance how many events the file will have.";
  }
  const versions = isTar(choice) || choice.revisions === "history" ? ", and any earlier revisions of changed events" : "";
  return `The file will have ${isExact && (choice.format !== "complete" || may("events/replay")) ? "" : "at least "}${plural(count, "event")}${choice.format === "complete" && query.filters.length ? " from this period" : ""}${versions}.${isPast && !isTar(choice) ? " They appear as they were at the end of the period." : ""}`;
}

/**
 * Downloads the file, and returns what its last line says; null for a tar.
 * @param {Query} selection @param {string} name @param {Choice} choice @param {(text: string) => void} tell @param {AbortSignal} signal
 */
async function save(selection, name, choice, tell, signal) {
  const asked = replayParameters(selection);
  const isComplete = choice.format === "complete";
  asked.set("format", isTar(choice) ? "tar" : choice.format);
  if (isComplete) asked.set("complete", "true");
  if (choice.format === "csv") asked.set("columns", "outcome,reason");
  if (isTar(choice)) tell("Daybook is signing the archive."); else asked.set("revisions", choice.revisions);
  const response = await send(`/v1/export?${asked}`, { signal, headers: { Prefer: "wait=90" } });
  const parts = await receive(response, (bytes) => tell(`${(bytes / 1e6).toFixed(1)} MB so far`));
  const totals = isTar(choice) ? null : readTotals(await new Blob(parts).slice(-END_BYTES).text(), choice.format);
  offer(name, parts);
  const size = totals ? `: ${plural(totals.rows, choice.revisions === "newest" ? "event" : "row")}` : "";
  tell(`${name} is saved${size}.${response.headers.has("Daybook-Unsigned") ? " It lacks the newest events, which Daybook has not signed yet." : ""}`);
  return totals;
}

/** @param {Query} query @param {Choice} choice of a tar */
function checkingParts(query, choice) {
  return [commandBlock(`daybook verify ${fileName(query, choice)} --key "$(cat log.vkey)"${choice.format === "complete" ? " --strict" : ""}`, "Command", "verify-command"),
    make("p", null, "Click Export, and then “Save the key”. Give both files to your auditor.")];
}

/** @param {Choice} choice */
function explain({ format }) {
  return PROVES[format] ?? "The file shows times in UTC, not in your local time.";
}

/**
 * The lists of formats and revisions. Choosing a period draws the page again, so they begin as the page before had them.
 * @param {boolean} isNarrowed by more than a period @param {boolean} isPast the search has `as_of`, which no tar takes
 */
function choiceLists(isNarrowed, isPast) {
  const choices = (/** @type {string} */ id, /** @type {[string, string][]} */ options) => {
    const previous = /** @type {HTMLSelectElement | null} */ (document.querySelector(`form.export #${id}`))?.value;
    return /** @type {HTMLSelectElement} */ (make("select", { id }, options.filter(([value]) => value !== "complete" || who().may_export_complete).map(([value, text]) => {
      const disabled = (value === "complete" && isNarrowed) || (value in PROVES && isPast);
      return make("option", { value, disabled, selected: value === previous && !disabled }, text, disabled && (isPast ? " (not for a past moment)" : " (not for a search)"));
    })));
  };
  return [
    choices("format", [["csv", "Spreadsheet (CSV)"], ["ndjson", "JSON, one event per line"], ["json", "JSON, one document"],
      ["parquet", "Parquet, for data analysis"], ["tar", "Signed archive (unchanged events)"], ["complete", "Signed archive (unchanged and complete)"]]),
    choices("revisions", [["newest", "One for each event"], ["history", "Also the earlier revisions of each event"]]),
  ];
}

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showExport(parameters, signal) {
  document.title = "Export – Daybook";
  const query = readQuery(parameters);
  await validate(query, signal);
  const conditions = [query.text, ...query.filters.filter((filter) => !isEdge(filter)).map(words)].filter(Boolean);
  const [format, revisions] = choiceLists(conditions.length > 0, Boolean(asOf(query)));
  const choice = () => ({ format: format.value, revisions: revisions.value });
  const rowsLabel = make("label", { for: "revisions" }, "Rows");
  const about = make("p", { class: "wide soft", id: "about" });
  const missing = make("p", { class: "wide warn", id: "missing", role: "alert", hidden: true });
  const others = make("p", { class: "wide warn", id: "others", "aria-live": "polite", hidden: true });
  /** Returns whether that is news. */
  const showOthers = (/** @type {Plan} */ next) => {
    const before = others.textContent;
    others.textContent = next.others;
    others.hidden = !next.others;
    return !others.hidden && others.textContent !== before;
  };
  const status = make("p", { class: "wide", role: "status" });
  const button = /** @type {HTMLButtonElement} */ (make("button", { class: "main" }, "Export"));
  const saveKey = () => send("/tlog/vkey", { signal }).then(async (response) => offer("log.vkey", [await response.text()])).catch((error) => { status.textContent = errorText(error); });
  const key = make("button", { type: "button", onclick: saveKey }, "Save the key");
  const checking = make("div", { class: "wide admin checking" });
  // A count that comes late must not replace what a newer count or an export has said.
  let turn = 0;
  const update = async () => {
    const mine = ++turn;
    missing.hidden = others.hidden = true;
    others.textContent = "";
    rowsLabel.hidden = revisions.hidden = isTar(choice());
    key.hidden = checking.hidden = !isTar(choice());
    checking.replaceChildren(...isTar(choice()) ? checkingParts(query, choice()) : []);
    about.textContent = explain(choice());
    status.textContent = "Counting …";
    const isComplete = button.disabled = format.value === "complete";
    const planning = isComplete && plan(query, choice(), signal).then((next) => mine === turn && showOthers(next)).finally(() => { if (mine === turn) button.disabled = false; });
    const text = await Promise.all([promise(query, choice(), signal), planning]).then(([promised]) => promised, (error) => {
      if (error instanceof Refusal && error.status === 400) throw error;
      return `The events could not be counted: ${errorText(error)}`;
    });
    if (mine === turn) status.textContent = text;
  };
  format.onchange = revisions.onchange = update;
  const run = async (/** @type {Event} */ event) => {
    event.preventDefault();
    button.disabled = missing.hidden = true;
    turn += 1;
    try {
      const chosen = choice();
      const next = await plan(query, chosen, signal);
      if (showOthers(next)) throw new Error("Nothing was saved yet. Read the note below, and click Export again.");
      const totals = await save(next.selection, fileName(query, chosen), chosen, (text) => { status.textContent = text; }, signal);
      missing.textContent = totals ? describeMissing(totals) : "";
      missing.hidden = !missing.textContent;
    } catch (error) {
      if (!signal.aborted) status.textContent = errorText(error);
    } finally {
      button.disabled = false;
    }
  };
  find("main").replaceChildren(make("p", { class: "crumbs" }, may("audit_events_fmp/index") && make("a", { href: address(query) }, "← Events")), make("h1", null, "Export events"),
    make("p", { class: "lead" }, "Save these events as a file. Daybook keeps a record of who exported what."),
    make("form", { class: "fields export", onsubmit: run }, make("span", null, "Events"),
      make("span", { class: "found" }, conditions.length ? conditions.map((text) => make("span", { class: "chip fixed" }, make("span", null, text))) : "All"),
      make("label", { for: "period" }, "Time", make("small", { class: "soft" }, zoneName().split(",")[0], " time")), periodChoice(query, "export"),
      make("label", { for: "format" }, "Format"), format, rowsLabel, revisions, about, checking, status, others, missing, make("div", { class: "wide" }, button, " ", key)));
  await update();
}

/** @typedef {{ rows: number, left_out: { compacted: number, erased: number, expired?: number }, expired?: { in_period?: boolean }, may_lack?: string[], isCut?: boolean }} Totals */

/**
 * What the last line of a file says. Throws if that line is missing.
 * @param {string} end the file's last bytes @param {string} format
 * @returns {Totals}
 */
function readTotals(end, format) {
  // Parquet has the last line of NDJSON in its footer. Notes before it may begin in the same way.
  const lines = format === "parquet" ? /^[^]*(\{"export":[^\n]*)\n[^]*PAR1$/.exec(end)?.[1] ?? "" : end;
  const line = lines.trimEnd().split("\n").pop() ?? "";
  const json = format === "csv" ? null : /^(?:\{|\],)"export":(\{.*\})\}$/.exec(line);
  if (json) return JSON.parse(json[1]);
  const table = format === "csv" ? /^"(End of the export|To be continued): (\d+) row/.exec(line) : null;
  if (!table) throw new Error("The download was interrupted, so no file was saved. Try again.");
  const [, compacted = 0, erased = 0, expired = 0] = /(\d+) compacted, (\d+) erased(?:, (\d+) expired)?/.exec(line) ?? [];
  const counts = { compacted: Number(compacted), erased: Number(erased), expired: Number(expired) };
  return { rows: Number(table[2]), left_out: counts, expired: { in_period: line.includes("may have expired") },
    may_lack: line.includes("erased after that moment") ? ["erased"] : [], isCut: table[1] === "To be continued" };
}

/** @param {Totals} totals */
function describeMissing({ left_out: counts, expired, may_lack: reasons, isCut }) {
  if (isCut) return "The file is incomplete: it has reached the row limit of a spreadsheet. Export shorter periods, or as JSON.";
  const kinds = Object.entries(counts).filter(([, count]) => count > 0).map(([kind, count]) => `${count.toLocaleString("en")} ${REMOVALS[kind]}`);
  if (reasons?.includes("erased") && !kinds.length) return "The file may be incomplete: events were erased after that moment.";
  if (expired && expired.in_period !== false && !kinds.length) return "The file may be incomplete: events of this period may have been deleted because of their age.";
  return kinds.length ? `The file may be incomplete. Some events or earlier revisions are no longer stored (${kinds.join(", ")}), so Daybook cannot tell whether they belong in it.` : "";
}

/**
 * The whole file, which is offered only then: half a file would look like one.
 * @param {Response} response @param {(bytes: number) => void} progress
 */
async function receive(response, progress) {
  const reader = response.body?.getReader();
  /** @type {BlobPart[]} */
  const parts = [];
  let count = 0;
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    parts.push(part.value);
    count += part.value.length;
    progress(count);
  }
  return parts;
}
