// The retention setting, and a single compaction.

import { ask } from "./api.js";
import { dataBytes, estimate, freedBytes, previewWarnings, readerTitle, runningWarning } from "./compaction-preview.js";
import { readApplications } from "./directory.js";
import { make, plural, say } from "./dom.js";
import { checkbox, field, formDialog, notes, radios, select, showFields } from "./forms.js";
import { previewDialog } from "./preview.js";
import { followCluster, uncheckedNodes } from "./settling.js";
import { size } from "./space.js";
import { duration, intervalText, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./preview.js").Report} Report */

const POLICIES = [
  { value: "expire", title: "Delete old events", hint: "This frees the most disk space." },
  { value: "newer-than", title: "Delete old events, but remember their IDs", hint: "Choose this if deleted events must not come back when a log is imported again." },
  { value: "latest", title: "Keep only each event's newest revision", hint: "Earlier revisions are deleted once all sinks and subscriptions have read them, so you can no longer see who changed what." },
];
/**
 * The policies that do not go by age.
 * @type {Record<string, string>}
 */
const PURPOSES = { latest: "removes outdated revisions", "drop-damaged": "gives up damaged events" };
const DAYS = { type: "number", min: 1, max: 36500 };
const INTERVALS = [3600, 21_600, 86_400, 604_800];

/** @param {string} policy */
function policyText(policy) {
  const [kind, days] = policy.split(":");
  if (kind === "latest") return `Daybook deletes the earlier revisions of each event, and keeps the newest${days ? ` and the history of the last ${plural(Number(days), "day")}` : ""}`;
  return `Daybook deletes ${kind === "expire" ? "" : "the content of "}the events that it recorded more than ${plural(Number(days), "day")} ago`;
}

/** @param {Row} schedule */
export function scheduleText({ policy, every_seconds: seconds, periods = [] }) {
  if (!policy || !seconds) return "All events are kept forever.";
  const shorter = periods.map((/** @type {string} */ period) => period.split(":")).map((/** @type {string[]} */ [slug, days]) => ` Events of ${slug} are deleted after ${plural(Number(days), "day")}.`);
  return `Every ${intervalText(seconds)}, ${policyText(policy)}.${shorter.join("")}`;
}

/** @param {string} policy to begin with; "" for none, because every choice destroys something @param {HTMLElement} [forExpiry] shown only for `expire` */
function policyFields(policy, forExpiry) {
  const [kind, count] = policy.split(":");
  const choice = radios("policy", "What to remove", POLICIES, kind);
  choice.querySelector("input")?.toggleAttribute("required", true);
  const days = field("days", "Days to keep events", kind === "latest" ? "365" : count ?? "365", { ...DAYS, required: true });
  const history = field("history", "Days of history to keep, for searches as of a past moment", kind === "latest" ? count : undefined, { ...DAYS, placeholder: "none" });
  const choose = (/** @type {string} */ value) => {
    showFields(days, value !== "" && value !== "latest");
    showFields(history, value === "latest");
    if (forExpiry) showFields(forExpiry, value === "expire");
  };
  choice.onchange = (event) => choose(/** @type {HTMLInputElement} */ (event.target).value);
  choose(kind);
  return [choice, days, history];
}

/** @param {FormData} given */
function readPolicy(given) {
  const days = given.get(given.get("policy") === "latest" ? "history" : "days");
  return `${given.get("policy")}${days ? `:${Number(days)}` : ""}`;
}

/**
 * Ends a sentence that counts revisions.
 * @param {Row | null | undefined} effect @param {number} segments the bytes that the removal frees in them @param {number} expired @param {boolean} isPreview
 */
function effectText(effect, segments, expired, isPreview) {
  if (!effect) return ".";
  const [frees, grows, shrinks] = isPreview ? ["would free about", "would grow by about", "would shrink by about"] : ["freed", "grew by", "shrank by"];
  const [events, freed] = [effect.whole_events_gone, freedBytes(segments, expired, effect)];
  const other = dataBytes(effect) + freed;
  return ` (${events ? `${plural(events, "event")} in all` : "all events remain"}). `
    + (freed <= 0 ? `The segments ${grows} ${size(Math.abs(freed))}. ` : `The removal ${frees} ${size(freed)}. `)
    + `The data ${other > 0 ? grows : shrinks} ${size(Math.abs(other))} apart from that, through ${other > 0 ? "indexing" : "compression"} that is done anyway.`;
}

/**
 * The server's dry run in words.
 * @param {string} path @param {Row} body @param {Report} report @param {AbortSignal} signal
 */
async function dryRun(path, body, report, signal) {
  const total = await estimate(path, body, (segments) => report(`Counting: ${plural(segments, "segment")} so far…`), signal);
  const removed = total.expired + total.compacted;
  return { removed, parts: [
    make("p", { id: "preview" }, make("b", null, `${removed ? `${removed.toLocaleString("en")} of ${plural(removed + total.kept, "revision")}` : "Nothing"} would be removed now`),
      removed > 0 ? effectText(total.effect, total.freed, total.expired, true) : "."),
    notes(await previewWarnings(body.policy, total, signal), "warn"),
    notes([removed > 0 && "Daybook saves a new revision each time an event changes, such as when a run ends.", "Events on legal hold are not removed.",
      body.policy.startsWith("expire") && "Old records of logins, searches and exports are deleted too."], "soft")] };
}

/** @param {AbortSignal} pageSignal */
export function compactOnce(pageSignal) {
  return previewDialog("Compact", policyFields(""), async (given, report, signal) => {
    const policy = readPolicy(given);
    const { removed, parts } = await dryRun("/v1/compactions", { policy, dry_run: true }, report, signal);
    const lead = make("p", null, `In this compaction, ${policyText(policy)}.`);
    if (!removed) return { parts: [lead, ...parts] };
    return { parts: [lead, ...parts], action: {
      label: `Remove ${plural(removed, "revision")}`,
      fields: [checkbox("agrees", "I understand that removed data cannot be brought back", false, { required: true })],
      run: async () => {
        const { run } = await ask("/v1/compactions", { body: { policy } });
        return (next, open) => followRun(run, next, open);
      } } };
  }, pageSignal);
}

/** @param {number} id @param {Report} report @param {AbortSignal} signal */
function followRun(id, report, signal) {
  let last = "";
  /** @param {string} style @param {string} text @param {(string | false)[]} details */
  const update = (style, text, details) => {
    if (last !== text + details) report(make("p", { id: "result", class: style }, text), notes(details, "warn"));
    last = text + details;
  };
  update("", "The compaction has begun.", []);
  return followCluster((cluster, files) => {
    const run = cluster.compaction?.run;
    const unchecked = uncheckedNodes(files, "its old files");
    if (run?.id > id) {
      update("", "The compaction is over, and another has begun since. Settings > Changes lists what was removed.", unchecked);
      return true;
    }
    const isMeasuring = cluster.nodes.some((/** @type {Row} */ node) => node.reachable && node.compaction?.measuring);
    if (run?.id !== id || run.state === "under-way" || !files.isSettled || isMeasuring) {
      const progress = run?.id === id ? `has done ${run.done_segments} of ${plural(run.segments, "segment")}` : "has begun";
      update("", `The compaction ${progress}. You can close this window.`, [...files.waiting, ...unchecked]);
      return false;
    }
    const { text, causes } = runResult(run, cluster.nodes);
    update(!["completed", "cancelled"].includes(run.state) ? "bad" : unchecked.length || run.state === "cancelled" ? "" : "good", text, [...causes, ...unchecked]);
    return true;
  }, (message) => update("", "The compaction has begun, but its progress is not known.", [message]), signal);
}

/**
 * The figures are those of the node that has seen most of the run. A node forgets them when it restarts.
 * @param {Row} run @param {Row[]} nodes
 */
export function runResult(run, nodes) {
  const took = nodes.filter((node) => node.compaction?.run === run.id);
  const [figures] = took.map((node) => node.compaction).filter(({ bytes_before: bytes }) => bytes > 0).sort((a, b) => b.bytes_before - a.bytes_before);
  const clocks = took.filter((node) => node.compaction.clock_ahead_ms !== undefined).map(({ id, compaction: { clock_ahead_ms: ahead } }) => (
    `Node ${id} took no part: its clock was ${duration(Math.abs(ahead) / 1000)} ${ahead < 0 ? "behind" : "ahead"}.`));
  const names = (run.waited_for ?? []).map(readerTitle).join(", ");
  const waits = run.revisions_spared ? [`It kept ${plural(run.revisions_spared, "outdated revision")} that ${names || "a reader"} had yet to read. A later compaction removes what is read by then.`] : [];
  const effect = took.find((node) => node.compaction.effect)?.compaction.effect;
  const ending = run.state === "completed" ? "is complete" : run.state === "cancelled" ? "was stopped" : `did not complete (${run.state})`;
  const expired = figures?.events_expired ?? 0;
  const freed = run.bytes_freed ?? (figures ? figures.bytes_before - figures.bytes_after : 0);
  const count = run.revisions_removed ?? (figures && expired + figures.events_compacted);
  const removed = typeof count === "number" ? `: ${plural(count, "revision")} removed${effectText(effect, freed, expired, false)}`
    : ". It is not known how much it removed. Settings > Changes lists the segments that it changed.";
  return { count, freed, text: `The compaction of ${whole(run.started_at)}, which ${PURPOSES[run.policy] ?? "deletes old events"}, ${ending}${removed}`,
    causes: [...clocks, ...waits, run.state === "no-majority" && !clocks.length && "The new files could not be written. The server's log names the cause, such as a full disk."] };
}

/**
 * The progress or the result of the newest compaction; empty while no leader tells.
 * @param {Row} cluster
 */
export function lastCompactionText({ serves, compaction, nodes }) {
  if (!serves) return "";
  const run = compaction?.run;
  if (!run) return compaction ? "There has been no compaction yet." : "";
  if (run.state === "under-way") return `The compaction of ${whole(run.started_at)} has done ${run.done_segments} of ${plural(run.segments, "segment")}.`;
  const { text, causes } = runResult(run, nodes);
  return [text, ...causes].filter(Boolean).join(" ");
}

/**
 * A confirmation is for the setting that the user saw.
 * @param {Row} seen
 */
async function requireUnchanged(seen) {
  if ((await ask("/v1/retention")).set_at !== seen.set_at) throw new Error("Somebody has changed the setting meanwhile. Nothing was saved: cancel, and look at it again.");
}

/** @param {AbortSignal} pageSignal */
export async function changeSetting(pageSignal) {
  const [current, applications] = await Promise.all([ask("/v1/retention", { signal: pageSignal }), readApplications(pageSignal)]);
  // Nothing is taken over from a node's flags.
  const stored = current.source === "setting" ? current : { policy: "", every_seconds: 86_400, periods: [] };
  const periods = new Map(stored.periods.map((/** @type {string} */ period) => period.split(":")));
  const slugs = [...new Set([...applications.options.map(([slug]) => slug), ...periods.keys()])];
  const shorter = make("details", { open: periods.size > 0 }, make("summary", null, "Delete the events of some applications sooner"),
    make("div", { class: "side-by-side" }, slugs.map((slug) => field(`period:${slug}`, slug, periods.get(slug), { ...DAYS, placeholder: "as above" }))));
  const intervals = [...new Set([...INTERVALS, stored.every_seconds])].sort((a, b) => a - b);
  const [choice, days, history] = policyFields(stored.policy, shorter);
  const every = select("every", "Compact", intervals.map((seconds) => [String(seconds), `Every ${intervalText(seconds)}`]), String(stored.every_seconds));
  return previewDialog("How long events are kept", [choice, make("div", { class: "side-by-side" }, days, history, every), shorter], async (given, report, signal) => {
    const setting = { policy: readPolicy(given), every_seconds: Number(given.get("every")),
      periods: slugs.filter((slug) => given.get(`period:${slug}`)).map((slug) => `${slug}:${Number(given.get(`period:${slug}`))}`) };
    const { removed, parts } = await dryRun("/v1/retention", setting, report, signal);
    const change = make("dl", null, make("dt", null, "Now"), make("dd", null, scheduleText(current)), make("dt", null, "New"), make("dd", null, scheduleText(setting)));
    return { parts: [change, ...parts], action: {
      label: "Save",
      fields: [checkbox("agrees", removed ? `I understand that Daybook removes ${plural(removed, "revision")} now and more later, and that they cannot be brought back`
        : "I understand that each compaction removes data for good, without asking again", false, { required: true })],
      run: async () => {
        await requireUnchanged(current);
        await ask("/v1/retention", { body: { ...setting, confirm: true } });
        say("The setting is saved");
        return null;
      } } };
  }, pageSignal);
}

/**
 * For each node whose flags have a schedule, or may have one, which it is.
 * @param {Row[]} nodes
 */
function flagsAfterClearing(nodes) {
  return nodes.map(({ id, reachable, retention }) => {
    if (!reachable || !retention) return `Node ${id}: its start options are not known.`;
    const flags = retention.ignored_flags ?? (retention.source === "flags" && retention);
    return flags && `Node ${id}: ${scheduleText(flags)}`;
  }).filter(Boolean);
}

/** @param {Row} current @param {AbortSignal} signal */
export async function clearSetting(current, signal) {
  const cluster = await ask("/v1/cluster", { signal });
  const flags = flagsAfterClearing(cluster.nodes);
  return formDialog("Remove the retention setting", "Remove", [make("p", null, scheduleText(current)), notes([...flags, runningWarning(cluster)], "warn"),
    flags.length > 0 && checkbox("agrees", "I have previewed this with “Compact” on the Cluster tab", false, { required: true })],
  () => (flags.length ? "Without the setting, the server's start options apply. They may remove events at once." : "From then on, all events are kept forever."),
  async () => {
    await requireUnchanged(current);
    await ask("/v1/retention", { method: "DELETE" });
    say("The setting is removed");
  });
}
