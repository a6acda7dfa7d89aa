// Exports: exactly what a search shows, as a file.

import { Refusal, call, list, send } from "./api.js";
import { find, make, offer, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { isEdge, periodChoice, periodSlug } from "./period.js";
import { address, bodyParameters, readQuery, replayParameters, validate, words } from "./query.js";
import { may, who } from "./session.js";
import { explainIfSlow } from "./slow-reports.js";
import { zoneName } from "./time.js";

/** @typedef {import("./query.js").Query} Query */
/**
 * `format` is that of the API, or "complete" for the tar that proves a period.
 * @typedef {{ format: string, revisions: string }} Choice
 */

/**
 * What each kind of tar proves.
 * @type {Record<string, string>}
 */
const PROVES = {
  complete: "The archive proves that no event of the period was changed or secretly left out. The file also lists who changed users and settings. Your auditor can check it by running “daybook verify --strict”.",
  tar: "The archive proves that its events were not changed, but not that it has all of them. Your auditor can check it by running “daybook verify”.",
};
/** @type {Record<string, string>} */
const REMOVALS = { compacted: "removed to save space", erased: "erased", expired: "deleted because of their age" };
/** Of a file's end: enough for its last line. */
const END_BYTES = 1024;

/**
 * A search's period as one of recording times: senders choose start times, so no proof can cover a period of those.
 * @param {string[]} edges filters
 */
function recordedEdges(edges) {
  const recorded = edges.filter((filter) => filter.startsWith("recorded_"));
  return recorded.length ? recorded : edges.map((filter) => `recorded_${filter}`);
}

/** @param {Choice} choice */
const isTar = ({ format }) => format in PROVES;

/** @param {Query} query @returns {Query} */
function byRecording(query) {
  return { ...query, filters: [...query.filters.filter((filter) => !isEdge(filter)), ...recordedEdges(query.filters.filter(isEdge))] };
}

/**
 * What the file is asked for with. Nothing proves a time to come, so this month's tar ends with what is signed.
 * @param {Query} query @param {Choice} choice @returns {Query}
 */
function selection(query, choice) {
  const isToCome = (/** @type {string} */ filter) => filter.startsWith("recorded_until:") && Date.parse(filter.slice("recorded_until:".length)) > Date.now();
  return isTar(choice) ? { ...query, filters: byRecording(query).filters.filter((filter) => !isToCome(filter)) } : query;
}

/** @param {Query} query @param {Choice} choice */
function fileName(query, choice) {
  const edges = (isTar(choice) ? byRecording(query) : query).filters.filter(isEdge);
  return `daybook-${periodSlug(edges)}${choice.format === "complete" ? "-complete" : ""}.${isTar(choice) ? "tar" : choice.format}`;
}

/**
 * How many events the file will have. Only events are counted in advance, not revisions.
 * @param {Query} query @param {Choice} choice @param {AbortSignal} signal
 */
async function promise(query, choice, signal) {
  const chosen = selection(query, choice);
  const { count, complete } = await explainIfSlow(call("audit_events_fmp/counts", { ...bodyParameters(chosen), "page.seconds": 20 }, signal), signal);
  // An export shows events as they were at the period's end. A search lacks those that were revised since.
  const isPast = Date.parse(replayParameters(chosen).get("recorded_until") ?? "") < Date.now();
  const isExact = complete && !isPast && !isTar(choice);
  if (!count && isExact) return "No event matches, so the file would be empty.";
  if (!count) {
    const isEmpty = complete && may("events/replay") && !(await list(`/v1/events?${replayParameters(chosen)}&newest=1`, signal)).length;
    return isEmpty ? "The file would be empty, because no event matches." : "Daybook cannot tell in advance how many events the file will have.";
  }
  const versions = isTar(choice) || choice.revisions === "history" ? ", with their earlier versions" : "";
  return `The file will have ${isExact ? "" : "at least "}${plural(count, "event")}${versions}.${isPast && !isTar(choice) ? " They appear as they were at the end of the period." : ""}`;
}

/**
 * Downloads the file, and returns what its last line says; null for a tar.
 * @param {Query} query @param {Choice} choice @param {(text: string) => void} tell @param {AbortSignal} signal
 */
async function save(query, choice, tell, signal) {
  const asked = replayParameters(selection(query, choice));
  const isComplete = choice.format === "complete";
  asked.set("format", isTar(choice) ? "tar" : choice.format);
  if (isComplete) asked.set("complete", "true");
  if (choice.format === "csv") asked.set("columns", "outcome,reason");
  if (isTar(choice)) tell("Waiting for Daybook to sign the newest events. This takes up to a minute."); else asked.set("revisions", choice.revisions);
  const response = await send(`/v1/export?${asked}`, { signal, headers: { Prefer: "wait=90" } });
  // Behind a load balancer, an older gateway may answer and ignore the parameter.
  if (isComplete && !response.headers.has("Daybook-Complete")) throw new Error("A server runs an older version of Daybook, which cannot make this kind of file.");
  const parts = await receive(response, (bytes) => tell(`${(bytes / 1e6).toFixed(1)} MB so far`));
  const totals = isTar(choice) ? null : readTotals(await new Blob(parts).slice(-END_BYTES).text(), choice.format);
  const name = fileName(query, choice);
  offer(name, parts);
  const size = totals ? `: ${plural(totals.rows, choice.revisions === "newest" ? "event" : "row")}` : "";
  tell(`${name} is saved${size}.${response.headers.has("Daybook-Unsigned") ? " It lacks the newest events, which Daybook has not signed yet." : ""}`);
  return totals;
}

/** @param {Query} query @param {Choice} choice */
function explain(query, choice) {
  const isByStart = query.filters.some(isEdge) && !query.filters.some((filter) => filter.startsWith("recorded_"));
  if (!isTar(choice)) return `${choice.format === "csv" ? "Each row of the file says whether the run failed, and why. " : ""}Times in the file are in UTC.`;
  return `${PROVES[choice.format]}${isByStart ? " The archive has only events that reached Daybook between these dates. To include runs that were imported later, export a spreadsheet instead." : ""}`;
}

/**
 * The lists of formats and revisions. Choosing a period draws the page again, so they begin as the page before had them.
 * @param {boolean} isNarrowed by more than a period
 */
function choiceLists(isNarrowed) {
  const choices = (/** @type {string} */ id, /** @type {[string, string][]} */ options) => {
    const previous = /** @type {HTMLSelectElement | null} */ (document.querySelector(`form.export #${id}`))?.value;
    return /** @type {HTMLSelectElement} */ (make("select", { id }, options.filter(([value]) => value !== "complete" || who().may_export_complete).map(([value, text]) => {
      const disabled = value === "complete" && isNarrowed;
      return make("option", { value, disabled, selected: value === previous && !disabled }, text, disabled && " (not for a search)");
    })));
  };
  return [
    choices("format", [["csv", "Spreadsheet (CSV)"], ["ndjson", "JSON, one event per line"], ["json", "JSON, one document"],
      ["tar", "Signed archive: nothing was changed"], ["complete", "Signed archive: nothing changed or missing"]]),
    choices("revisions", [["newest", "One for each event"], ["history", "Also the earlier versions of each event"]]),
  ];
}

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showExport(parameters, signal) {
  document.title = "Export – Daybook";
  const query = readQuery(parameters);
  await validate(query, signal);
  const conditions = [query.text, ...query.filters.filter((filter) => !isEdge(filter)).map(words)].filter(Boolean);
  const [format, revisions] = choiceLists(conditions.length > 0);
  const choice = () => ({ format: format.value, revisions: revisions.value });
  const rowsLabel = make("label", { for: "revisions" }, "Rows");
  const about = make("p", { class: "wide soft", id: "about" });
  const missing = make("p", { class: "wide warn", id: "missing", role: "alert", hidden: true });
  const status = make("p", { class: "wide", role: "status" });
  const button = /** @type {HTMLButtonElement} */ (make("button", { class: "main" }, "Export"));
  // A count that comes late must not replace what a newer count or an export has said.
  let turn = 0;
  const update = async () => {
    const mine = ++turn;
    missing.hidden = true;
    rowsLabel.hidden = revisions.hidden = isTar(choice());
    about.textContent = explain(query, choice());
    status.textContent = "Counting …";
    const text = await promise(query, choice(), signal).catch((error) => {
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
      const totals = await save(query, choice(), (text) => { status.textContent = text; }, signal);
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
      make("label", { for: "format" }, "Format"), format, rowsLabel, revisions, about, status, missing, make("div", { class: "wide" }, button)));
  await update();
}

/** @typedef {{ rows: number, left_out?: { compacted: number, erased: number, expired?: number }, expired?: unknown, isCut?: boolean }} Totals */

/**
 * What the last line of a file says. Throws if that line is missing.
 * @param {string} end the file's last bytes @param {string} format
 * @returns {Totals}
 */
function readTotals(end, format) {
  const line = end.trimEnd().split("\n").pop() ?? "";
  const json = format === "csv" ? null : /^(?:\{|\],)"export":(\{.*\})\}$/.exec(line);
  if (json) return JSON.parse(json[1]);
  const table = format === "csv" ? /^"(End of the export|To be continued): (\d+) row/.exec(line) : null;
  if (!table) throw new Error("The download was interrupted, so no file was saved. Try again.");
  const [, compacted = 0, erased = 0, expired = 0] = /(\d+) compacted, (\d+) erased(?:, (\d+) expired)?/.exec(line) ?? [];
  const counts = line.includes("did not count") ? undefined : { compacted: Number(compacted), erased: Number(erased), expired: Number(expired) };
  return { rows: Number(table[2]), left_out: counts, expired: line.includes("may have expired"), isCut: table[1] === "To be continued" };
}

/** @param {Totals} totals */
function describeMissing({ left_out: counts, expired, isCut }) {
  if (isCut) return "The file is incomplete: it has reached the row limit of a spreadsheet. Export shorter periods, or as JSON.";
  if (!counts) return "A server runs an older version of Daybook, which cannot tell whether removed events are missing from the file.";
  const kinds = Object.entries(counts).filter(([, count]) => count > 0).map(([kind, count]) => `${count.toLocaleString("en")} ${REMOVALS[kind]}`);
  if (expired && !kinds.length) return "The file may be incomplete: events of this period may have been deleted because of their age.";
  return kinds.length ? `The file may be incomplete. Some events or earlier versions are no longer stored (${kinds.join(", ")}), so Daybook cannot tell whether they belong in it.` : "";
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
