// Exports: exactly what a search shows, as a file.

import { call, send } from "./api.js";
import { find, make, offer, plural } from "./dom.js";
import { isEdge, periodWords } from "./period.js";
import { address, chip, readQuery, replayParameters } from "./query.js";
import { who } from "./session.js";
import { fromField, toField, zoneName } from "./time.js";

/**
 * What each kind of tar proves.
 * @type {Record<string, string>}
 */
const PROVES = {
  complete: "Proves that every event recorded in this period is in the file, unchanged, or was compacted or erased on record. It includes administrative events. Check it with daybook verify --strict.",
  tar: "Proves that the events in the file are unchanged. It does not prove that none is missing. Check it with daybook verify.",
};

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
  const names = query.filters.map((filter) => filter.split(":")[0]);
  const twice = names.find((name, place) => names.indexOf(name) !== place);
  const monthAgo = new Date(Date.now() - 30 * 86400000).toISOString();
  const edges = query.filters.filter(isEdge);
  const hasPeriod = edges.length > 0;
  const conditions = query.filters.filter((filter) => !isEdge(filter));
  const isNarrowed = Boolean(query.text) || conditions.length > 0;
  // No period is added to what was on the screen.
  const isOfSearch = String(parameters) !== "";
  const from = /** @type {HTMLInputElement} */ (make("input", { type: "datetime-local", id: "from", value: isOfSearch ? "" : toField(monthAgo).slice(0, 16) }));
  const until = /** @type {HTMLInputElement} */ (make("input", { type: "datetime-local", id: "until" }));
  const format = /** @type {HTMLSelectElement} */ (make("select", { id: "format" },
    make("option", { value: "csv" }, "Spreadsheet (CSV)"), make("option", { value: "ndjson" }, "JSON, a line each"), make("option", { value: "json" }, "JSON, one document"),
    make("option", { value: "tar" }, "With proof that they are unchanged (tar)"),
    who().may_export_complete && make("option", { value: "complete", disabled: isNarrowed }, `With proof that none is missing (${isNarrowed ? "needs a search by time alone" : "tar"})`)));
  const isTar = () => format.value in PROVES;
  const period = make("span", null, hasPeriod && periodWords(edges));
  const proves = make("p", { class: "wide", id: "proves", hidden: true });
  const newest = /** @type {HTMLInputElement} */ (make("input", { type: "checkbox", id: "newest", checked: true }));
  const status = make("p", { class: "wide soft", role: "status" });
  const button = /** @type {HTMLButtonElement} */ (make("button", { class: "main", disabled: Boolean(twice) }, "Export"));
  const chosen = () => {
    const asked = replayParameters(isTar() ? { ...query, filters: [...conditions, ...recordedEdges(edges)] } : query);
    if (from.value) asked.set("recorded_since", fromField(from.value));
    if (until.value) asked.set("recorded_until", fromField(until.value));
    // Nothing proves a time to come: this month's tar ends with what is signed.
    if (isTar() && Date.parse(asked.get("recorded_until") ?? "") > Date.now()) asked.delete("recorded_until");
    return asked;
  };
  // A count that comes late must not replace what a newer count or an export has said.
  let turn = 0;
  const estimate = async () => {
    const mine = ++turn;
    const filters = [...chosen()].filter(([name]) => name !== "search.term").map(([name, value]) => (["running", "finished"].includes(name) ? name : `${name}:${value}`));
    const { count, complete } = await call("audit_events_fmp/counts", { filters, "search.term": query.text || undefined, "page.seconds": 20 }, signal);
    if (mine === turn) status.textContent = `${complete ? "" : "At least "}${plural(count, "event")}${newest.checked ? "" : " with all their revisions"}.`;
  };
  from.onchange = until.onchange = newest.onchange = () => { estimate().catch(() => {}); };
  // A period is proven with all its revisions.
  format.onchange = () => {
    newest.disabled = isTar();
    if (newest.disabled) newest.checked = false;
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
    try {
      const asked = chosen();
      const ending = isTar() ? "tar" : format.value;
      const isComplete = format.value === "complete";
      asked.set("format", ending);
      if (isComplete) asked.set("complete", "true");
      if (newest.checked) asked.set("revisions", "newest");
      if (ending === "tar") status.textContent = "Waiting until the period is signed, up to a minute.";
      const response = await send(`/v1/export?${asked}`, { signal, headers: { Prefer: "wait=90" } });
      // Behind a load balancer, an older gateway may answer and ignore the parameter.
      if (isComplete && !response.headers.has("Daybook-Complete")) throw new Error("This gateway runs an older release, which makes no complete exports.");
      const name = `daybook-${new Date().toISOString().slice(0, 10)}${isComplete ? "-complete" : ""}.${ending}`;
      await save(response, name, (bytes) => { status.textContent = `${(bytes / 1e6).toFixed(1)} MB so far`; });
      status.textContent = `${name} is saved.${ending === "tar" && !asked.has("recorded_until") ? " It ends with the last signed event, up to a minute ago." : ""}`;
    } catch (error) {
      if (!signal.aborted) status.textContent = error instanceof Error ? error.message : String(error);
    } finally {
      button.disabled = false;
    }
  };
  find("main").replaceChildren(make("h1", null, "Export"),
    make("p", { class: "lead" }, `${query.text || query.filters.length ? "What this search finds" : "Everything that was recorded in a period"}, as a file. That you took it is recorded, too.`,
      !query.text && !query.filters.length && [" For less, search in ", make("a", { href: "#/events" }, "Events"), " and choose ", make("b", null, "Export these"), " there."]),
    make("p", { class: "query" }, query.text && make("span", { class: "chip fixed" }, make("span", null, `text: ${query.text}`)),
      hasPeriod && make("span", { class: "chip fixed" }, period), conditions.map((filter) => chip(query, filter)), (query.text || query.filters.length > 0) && make("a", { href: address(query) }, "Back to these events")),
    make("form", { class: "fields", onsubmit: run }, !hasPeriod && [make("label", { for: "from" }, "Recorded from"), from, make("label", { for: "until" }, "until"), until],
      make("label", { for: "format" }, "As"), format, proves,
      make("label", { class: "wide", for: "newest" }, newest, " only the newest revision of each event: one row each"),
      make("p", { class: "wide soft" }, `${hasPeriod ? "" : `The period is by the clocks of ${zoneName()}. `}The file has times in UTC.`), status, make("div", { class: "wide" }, button),
      twice && make("p", { class: "wide warn" }, `An export takes one filter ${twice}. Remove the others.`)));
  await estimate();
}

/**
 * Offers the file once it came whole: half a file would look like one.
 * @param {Response} response @param {string} name @param {(bytes: number) => void} progress
 */
async function save(response, name, progress) {
  const reader = response.body?.getReader();
  /** @type {BlobPart[]} */
  const parts = [];
  let count = 0;
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    parts.push(part.value);
    count += part.value.length;
    progress(count);
  }
  offer(name, parts);
}
