// Exports: exactly what a search shows, as a file.

import { Refusal, call, send } from "./api.js";
import { find, make, offer, plural } from "./dom.js";
import { isEdge, periodWords } from "./period.js";
import { address, bodyParameters, chip, readQuery, replayParameters, validate } from "./query.js";
import { who } from "./session.js";
import { fromField, toField, zoneName } from "./time.js";

/**
 * What each kind of tar proves.
 * @type {Record<string, string>}
 */
const PROVES = {
  complete: "Proves that every event recorded in this period is in the file, unchanged, or was compacted, erased or expired on record. It includes administrative events. Check it with daybook verify --strict.",
  tar: "Proves that the events in the file are unchanged. It does not prove that none is missing. Check it with daybook verify.",
};

/**
 * What a file will hold for each choice of `revisions`. Only events are counted in advance, not revisions.
 * @type {Record<string, (events: string, isNarrowed: boolean) => string>}
 */
const PROMISES = {
  newest: (events) => `${events}, one row each.`,
  history: (events) => `${events} with all their revisions, one row for each revision.`,
  all: (events, isNarrowed) => `One row for each revision that ${isNarrowed ? "matches by itself, even if its event no longer does" : "falls into the period"}. That can be far more than the search finds: ${events.toLowerCase()}.`,
};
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

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showExport(parameters, signal) {
  document.title = "Export – Daybook";
  const query = readQuery(parameters);
  await validate(query, signal);
  const monthAgo = new Date(Date.now() - 30 * 86400000).toISOString();
  const edges = query.filters.filter(isEdge);
  const hasPeriod = edges.length > 0;
  const conditions = query.filters.filter((filter) => !isEdge(filter));
  const isNarrowed = Boolean(query.text) || conditions.length > 0;
  // No period is added to what was on the screen.
  const isOfSearch = String(parameters) !== "";
  const from = /** @type {HTMLInputElement} */ (make("input", { type: "datetime-local", max: "9999-12-31T23:59", id: "from", value: isOfSearch ? "" : toField(monthAgo).slice(0, 16) }));
  const until = /** @type {HTMLInputElement} */ (make("input", { type: "datetime-local", max: "9999-12-31T23:59", id: "until" }));
  const format = /** @type {HTMLSelectElement} */ (make("select", { id: "format" },
    make("option", { value: "csv" }, "Spreadsheet (CSV)"), make("option", { value: "ndjson" }, "JSON, one event per line"), make("option", { value: "json" }, "JSON, one document"),
    make("option", { value: "tar" }, "With proof that they are unchanged (tar)"),
    who().may_export_complete && make("option", { value: "complete", disabled: isNarrowed }, `With proof that none is missing (${isNarrowed ? "needs a search by time alone" : "tar"})`)));
  const isTar = () => format.value in PROVES;
  const period = make("span", null, hasPeriod && periodWords(edges));
  const proves = make("p", { class: "wide", id: "proves", hidden: true });
  const revisions = /** @type {HTMLSelectElement} */ (make("select", { id: "revisions" },
    make("option", { value: "newest" }, "The newest revision of each event"), make("option", { value: "history" }, "All revisions of these events"),
    make("option", { value: "all" }, "Every revision that matches by itself")));
  const missing = make("p", { class: "wide warn", id: "missing", role: "alert", hidden: true });
  const status = make("p", { class: "wide soft", role: "status" });
  const button = /** @type {HTMLButtonElement} */ (make("button", { class: "main" }, "Export"));
  const selection = () => {
    const fields = [from.value && `recorded_since:${fromField(from.value)}`, until.value && `recorded_until:${fromField(until.value)}`].filter(Boolean);
    // Nothing proves a time to come: this month's tar ends with what is signed.
    const isToCome = (/** @type {string} */ filter) => filter.startsWith("recorded_until:") && Date.parse(filter.slice("recorded_until:".length)) > Date.now();
    return { ...query, filters: isTar() ? [...conditions, ...recordedEdges(edges), ...fields].filter((filter) => !isToCome(filter)) : [...query.filters, ...fields] };
  };
  const chosen = () => replayParameters(selection());
  // A count that comes late must not replace what a newer count or an export has said.
  let turn = 0;
  const estimate = async () => {
    const mine = ++turn;
    missing.hidden = true;
    const { count, complete } = await call("audit_events_fmp/counts", { ...bodyParameters(selection()), "page.seconds": 20 }, signal);
    // An export shows events as they were at the period's end. A search lacks those that were revised since.
    const isPast = Date.parse(chosen().get("recorded_until") ?? "") < Date.now();
    const events = `${complete && !isPast ? "" : "At least "}${plural(count, "event")}`;
    const asOf = isPast && revisions.value !== "all" ? " Events appear as they were at the end of the period." : "";
    if (mine === turn) status.textContent = PROMISES[revisions.value](events, isNarrowed) + asOf;
  };
  from.onchange = until.onchange = revisions.onchange = () => { estimate().catch(() => {}); };
  // A period is proven with all its revisions.
  let preferred = revisions.value;
  format.onchange = () => {
    if (!revisions.disabled) preferred = revisions.value;
    revisions.disabled = isTar();
    revisions.value = isTar() ? "all" : preferred;
    if (hasPeriod) period.textContent = periodWords(isTar() ? recordedEdges(edges) : edges);
    const isByStart = edges.some((filter) => !filter.startsWith("recorded_"));
    proves.hidden = !isTar();
    proves.textContent = isTar() ? `${PROVES[format.value]}${isByStart ? " A tar goes by when events were recorded, not by when they started, so it can have other events than your search." : ""}` : "";
    estimate().catch(() => {});
  };
  const run = async (/** @type {Event} */ event) => {
    event.preventDefault();
    button.disabled = true;
    turn += 1;
    missing.hidden = true;
    try {
      const asked = chosen();
      const ending = isTar() ? "tar" : format.value;
      const isComplete = format.value === "complete";
      asked.set("format", ending);
      if (isComplete) asked.set("complete", "true");
      if (revisions.value !== "all") asked.set("revisions", revisions.value);
      if (ending === "tar") status.textContent = "Waiting until the period is signed. This takes up to a minute.";
      const response = await send(`/v1/export?${asked}`, { signal, headers: { Prefer: "wait=90" } });
      // Behind a load balancer, an older gateway may answer and ignore the parameter.
      if (isComplete && !response.headers.has("Daybook-Complete")) throw new Error("This gateway runs an older release, which makes no complete exports.");
      const name = `daybook-${new Date().toISOString().slice(0, 10)}${isComplete ? "-complete" : ""}.${ending}`;
      const parts = await receive(response, (bytes) => { status.textContent = `${(bytes / 1e6).toFixed(1)} MB so far`; });
      const totals = ending === "tar" ? null : readTotals(await new Blob(parts).slice(-END_BYTES).text(), ending);
      offer(name, parts);
      status.textContent = `${name} is saved${totals ? `: ${plural(totals.rows, "row")}` : ""}.${ending === "tar" && !asked.has("recorded_until") ? " It ends with the last signed event, up to a minute ago." : ""}`;
      missing.textContent = totals ? describeMissing(totals) : "";
      missing.hidden = !missing.textContent;
    } catch (error) {
      if (!signal.aborted) status.textContent = error instanceof Error ? error.message : String(error);
    } finally {
      button.disabled = false;
    }
  };
  find("main").replaceChildren(make("h1", null, "Export"),
    make("p", { class: "lead" }, `${query.text || query.filters.length ? "What this search finds" : "Everything that was recorded in a period"}, as a file. Each export is recorded in the log.`,
      !query.text && !query.filters.length && [" To export only some events, search in ", make("a", { href: "#/events" }, "Events"), " and choose ", make("b", null, "Export these"), " there."]),
    make("p", { class: "query" }, query.text && make("span", { class: "chip fixed" }, make("span", null, `query: ${query.text}`)),
      hasPeriod && make("span", { class: "chip fixed" }, period), conditions.map((filter) => chip(query, filter)), (query.text || query.filters.length > 0) && make("a", { href: address(query) }, "Back to these events")),
    make("form", { class: "fields", onsubmit: run }, !hasPeriod && [make("label", { for: "from" }, "Recorded from"), from, make("label", { for: "until" }, "Recorded before"), until],
      make("label", { for: "format" }, "As"), format, proves,
      make("label", { for: "revisions" }, "Rows"), revisions,
      make("p", { class: "wide soft" }, `${hasPeriod ? "" : `The period is in the time zone ${zoneName()}. `}The file has times in UTC.`), status, missing, make("div", { class: "wide" }, button)));
  await estimate().catch((error) => {
    if (!(error instanceof Refusal) || !error.isFromOlderRelease) throw error;
    status.textContent = error.message;
  });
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
  if (!table) throw new Error("The export broke off, so no file was saved. Try again.");
  const [, compacted = 0, erased = 0, expired = 0] = /(\d+) compacted, (\d+) erased(?:, (\d+) expired)?/.exec(line) ?? [];
  const counts = line.includes("did not count") ? undefined : { compacted: Number(compacted), erased: Number(erased), expired: Number(expired) };
  return { rows: Number(table[2]), left_out: counts, expired: line.includes("may have expired"), isCut: table[1] === "To be continued" };
}

/** @param {Totals} totals */
function describeMissing({ left_out: counts, expired, isCut }) {
  if (isCut) return "The file is incomplete: it has reached the row limit of a spreadsheet. Export shorter periods, or as JSON.";
  if (!counts) return "Servers of an older release made this file, and did not count removed revisions.";
  const kinds = Object.entries(counts).filter(([, count]) => count > 0).map(([kind, count]) => plural(count, `${kind} revision`));
  if (expired && !kinds.length) return "The file may be incomplete: events of its period may have expired.";
  return kinds.length ? `The file may be incomplete: it has no row for ${kinds.join(" and ")}, which can no longer be compared with your search.` : "";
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
