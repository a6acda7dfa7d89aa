// Pages that are lists: changes, notifications, sinks.

import { ask, call, list } from "./api.js";
import { find, make, plural, say } from "./dom.js";
import { moment, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/**
 * @param {string[]} titles @param {Child[][]} rows @param {string} empty
 */
export function table(titles, rows, empty) {
  if (!rows.length) return make("p", { class: "empty" }, empty);
  return make("table", { class: "list" }, make("thead", null, make("tr", null, titles.map((title) => make("th", null, title)))),
    make("tbody", null, rows.map((cells) => make("tr", null, cells.map((cell, column) => make("td", { class: "wrap", "data-title": titles[column] }, cell))))));
}

/** @param {string} title @param {string} lead @param {Child[]} parts */
export function show(title, lead, ...parts) {
  document.title = `${title} – Daybook`;
  find("main").replaceChildren(make("h1", null, title), make("p", { class: "lead" }, lead), .../** @type {Node[]} */ (parts.filter(Boolean)));
}

/**
 * Administrative events, the newest first.
 * @param {AbortSignal} signal
 */
export async function showChanges(signal) {
  const rows = await list("/v1/events?resource=administration&newest=300", signal);
  show("Changes", "Who changed permissions, users, settings or members, who removed events, and who exported them.",
    table(["When", "Who", "What", "Of what", "Details"], rows.reverse().map((row) => [
      make("span", { title: whole(row.recorded_at) }, moment(row.recorded_at)), row.written_by_name ?? row.written_by,
      row.action, row.subject, make("span", { class: "soft" }, describe(row.action, row.details ?? {})),
    ]), "Nobody has changed anything yet."));
}

/** @param {string} action @param {Row} details */
function describe(action, details) {
  if (action === "nodes/repair" || action === "nodes/alarm") return alterations(details, action === "nodes/repair");
  return action === "audit_events_fmp/remove" ? removal(details) : facts(details);
}

/**
 * What a node found in its own files, with both hashes of the first differences.
 * @param {Row} details @param {boolean} isRepaired
 */
function alterations({ node, count, differences = [] }, isRepaired) {
  /** @type {Record<string, string>} */
  const kinds = {
    content: "edited event", removed: "hidden event", metadata: "edited unsigned fields of event", tree: "edited hash of event",
    segment: "edited segment from event", damaged: "damaged segment from event", unrecorded: "unrecorded removals from event", archive: "archive unlike a peer's from event",
  };
  const shown = differences.slice(0, 3).map((/** @type {Row} */ one) => `${kinds[one.kind] ?? one.kind} ${one.sequence} (hash ${one.found.slice(0, 12)} instead of ${one.expected.slice(0, 12)})`);
  const rest = count > shown.length ? `, and ${count - shown.length} more` : "";
  return `Node ${node} ${isRepaired ? "repaired its files" : "cannot repair its files"}: ${shown.join(", ")}${rest}.`;
}

/**
 * A removal record in words. Its digests are of use only to verifiers.
 * @param {Row} details
 */
function removal({ cause, time_bound: bound, ranges = [] }) {
  if (!ranges.length) return "Finished recording earlier removals.";
  /** @type {Record<string, string>} */
  const causes = {
    latest: "Removed earlier revisions",
    "newer-than": `Removed events recorded before ${bound && whole(bound)}`,
    expire: `Expired events recorded before ${bound && whole(bound)}, or before an application's own bound`,
    erasure: "Removed the content of erased events",
    "before-upgrade": "Recorded removals from before the upgrade",
    restored: "Recorded the removals of the restored log",
    "outputs-lost": "Recorded removals again after compactions were undone",
  };
  const last = ranges[ranges.length - 1];
  return `${causes[cause] ?? `Removed events (${cause})`}, in ${plural(ranges.length, "segment")} between sequences ${ranges[0].first} and ${last.first + last.count - 1}.`;
}

/**
 * What was said of a change, without what says nothing.
 * @param {Row} details
 */
function facts(details) {
  return Object.entries(details).filter(([, value]) => value !== false && value !== "" && value?.length !== 0)
    .map(([name, value]) => `${name.replaceAll("_", " ")}: ${[value].flat().map((part) => (typeof part === "object" ? JSON.stringify(part) : part)).join(", ")}`).join(" · ");
}

/** @param {AbortSignal} signal */
export async function showNotifications(signal) {
  const rows = (await call("notifications/index", { "page.size": 200, "sort.by": "created_at", "sort.order": "desc" }, signal)).results;
  const read = async (/** @type {Row} */ row) => {
    await call("notifications/read", { id: row.id });
    await showNotifications(signal);
  };
  show("Notifications", "Mail that failed, sinks that do not get their events, and settings that are probably wrong.",
    table(["Since", "What", "Why", "For", ""], rows.map((/** @type {Row} */ row) => [
      moment(row.created_at), row.message, row.reason, row.sink ?? row.subscription ?? row.recipient,
      row.read_at ? "read" : make("button", { onclick: () => read(row) }, "Mark as read"),
    ]), "There are none."));
}

/** @param {AbortSignal} signal */
export async function showSinks(signal) {
  const { sinks } = await ask("/v1/sinks", { signal });
  const act = async (/** @type {Row} */ sink, /** @type {string} */ action) => {
    const words = { pause: `Deliver nothing to ${sink.name} until somebody resumes it? What is recorded meanwhile is delivered then.`, resume: "", test: "" };
    if (words[/** @type {keyof typeof words} */ (action)] && !await agreed(words[/** @type {keyof typeof words} */ (action)], "Pause")) return;
    await ask(`/v1/sinks/${sink.name}/${action}`, { method: "POST" });
    const tested = sink.kind === "syslog" ? "Sent a test event. Syslog has no acknowledgement: look for it on the server" : `${sink.name} took a test event`;
    say(action === "test" ? tested : "Done");
    await showSinks(signal);
  };
  show("Sinks", "Systems that events are delivered to: Splunk, OpenTelemetry, webhooks, chat, syslog.",
    table(["Name", "Kind", "State", "Behind", "Skipped", "Last success", "Address", ""], sinks.map((/** @type {Row} */ sink) => [
      make("b", null, sink.name), sink.kind, [make("i", { class: `dot ${sink.state === "delivering" ? "good" : "warn"}` }), sink.state, sink.reason ? `: ${sink.reason}` : ""],
      sink.behind.toLocaleString("en"), (sink.skipped ?? 0).toLocaleString("en"), sink.last_success_at ? moment(sink.last_success_at) : "none",
      make("span", { class: "mono" }, sink.address),
      make("span", { class: "actions" }, make("button", { onclick: () => act(sink, "test") }, "Test"),
        make("button", { onclick: () => act(sink, sink.state === "paused" ? "resume" : "pause") }, sink.state === "paused" ? "Resume" : "Pause")),
    ]), "There are none. Create one with: daybook sink create"));
}

/**
 * Asks before something is done, in the words of what will happen.
 * @param {string} question
 * @param {string} yes
 */
export function agreed(question, yes) {
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "question" }, make("h1", { id: "question" }, question),
    make("form", { method: "dialog", class: "actions" }, make("button", { value: "yes", class: "main" }, yes), make("button", { value: "" }, "Cancel"))));
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((done) => { dialog.onclose = () => { dialog.remove(); done(dialog.returnValue === "yes"); }; });
}
