// The page of retention, holds and erasure. `?erase=ID`, `?query=Q` and `?hold=ID` open a dialog, which changes nothing by itself.

import { ask } from "./api.js";
import { changeSetting, clearSetting, compactOnce, scheduleText } from "./compaction.js";
import { make, plural, say } from "./dom.js";
import { erase } from "./erasure.js";
import { errorText, notes, pause, sectionHead } from "./forms.js";
import { holdEvent, holdsSection } from "./holds.js";
import { show } from "./lists.js";
import { may } from "./session.js";
import { whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const ERASE = "audit_events_fmp/erase";
const POLL_MILLISECONDS = 2000;

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showRetention(parameters, signal) {
  const activity = make("div", { id: "activity", role: "status" });
  await render(activity, signal);
  followActivity(activity, signal);
  const [ids, query, held] = ["erase", "query", "hold"].map((name) => parameters.get(name) ?? "");
  if (!ids && !query && !held) return;
  // A reload must not open the dialog again, and the address may name a person.
  history.replaceState(history.state, "", "#/retention");
  if (held ? !may("holds/create") : !mayPreviewErasure()) {
    say(`You may not ${held ? "hold" : "erase"} events here`);
    return;
  }
  (held ? holdEvent(held) : erase(ids ? { ids } : { query }, signal)).then(() => render(activity, signal));
}

const mayPreviewErasure = () => may(ERASE) && may("events/replay");

/** @param {HTMLElement} activity @param {AbortSignal} signal */
async function render(activity, signal) {
  /** @type {import("./holds.js").Button} */
  const button = (permission, text, act) => may(permission) && make("button", { onclick: async () => { await act(); await render(activity, signal); } }, text);
  const [cluster, setting, holds] = await Promise.all([ask("/v1/cluster", { signal }),
    may("compactions/index") ? ask("/v1/retention", { signal }) : null, may("holds/index") ? holdsSection(button, signal) : []]);
  const schedule = setting ?? cluster.retention;
  const mayChange = Boolean(setting);
  showActivity(activity, cluster);
  show("Retention", "How long events are kept, which are held, and erasure. Whatever removes events shows a preview first.",
    sectionHead("Schedule", mayChange && button("compactions/create", "Set the retention", () => changeSetting(signal)),
      setting?.source === "setting" && button("compactions/create", "Remove the setting", () => clearSetting(setting, signal)), button("compactions/create", "Compact once", () => compactOnce(signal))),
    make("div", { id: "schedule", class: "admin prose" }, schedule ? describeSchedule(schedule, cluster) : make("p", null, "The schedule is not known: no leader reports it."), activity),
    ...holds,
    may(ERASE) && sectionHead("Erasure", mayPreviewErasure() && button(ERASE, "Erase events", () => erase({}, signal))),
    may(ERASE) && make("div", { class: "admin prose" }, make("p", null, "An erased event is hidden at once, with all its revisions, and leaves the nodes' files soon after. The log keeps who erased it, when and why."),
      notes([!mayPreviewErasure() && "A preview needs the permission events/replay, which you lack. Use `daybook erase UNIQUE_ID`.",
        "The command line also erases by a part of a text in one attribute (`daybook erase --search`), takes longer lists (`--ids-from`), and saves a signed proof (`--receipt`)."], "soft")));
}

/** @param {Row} schedule @param {Row} cluster */
function describeSchedule(schedule, cluster) {
  const { source, next_run_at: next, suspended_by: suspendedBy, period_count: periodCount } = schedule;
  const isPaused = cluster.retention_paused;
  const oldest = cluster.retention?.oldest_event;
  const differing = source === "setting" ? [] : /** @type {Row[]} */ (cluster.nodes).filter((node) => node.retention && scheduleText(node.retention) !== scheduleText(schedule));
  return [make("p", null, scheduleText(schedule), periodCount > 0 && ` Shorter periods apply to ${plural(periodCount, "application")}.`),
    make("p", { class: "soft" }, source === "flags" && "This comes from the leader's flags. ", next && `The next run is on ${whole(next)}. `, oldest && `The oldest event was recorded on ${whole(oldest.recorded_at)}.`),
    notes([suspendedBy === "restore" && "Retention is suspended since the restore. Add the holds that the backup lacks, then set the retention again to resume it.",
      suspendedBy === "upgrade" && "Retention is suspended: expiry needs `daybook upgrade finish`.",
      isPaused && "Retention is paused. The log's time is more than 5 minutes ahead of the clock, so no compaction by age completes until the clock has reached it.",
      schedule.held_back && `Retention is held back at ${whole(schedule.time_bound)}, as after a clock jump or a downtime.`,
      schedule.held_back && !isPaused && `If the clock is right, catch up: ${source === "setting" ? "set the retention again" : "compact once with this policy"}.`,
      ...differing.map((node) => `Node ${node.id} has other flags, which apply when it leads. ${scheduleText(node.retention)}`)], "warn")];
}

/** @param {HTMLElement} activity @param {Row} cluster */
function showActivity(activity, { compaction }) {
  const { run, pending_erasures: erasures } = compaction ?? {};
  const ending = run?.state === "completed" ? "is complete" : `did not complete (${run?.state}): see \`daybook doctor\``;
  setActivity(activity, [
    run && `The compaction that began on ${whole(run.started_at)} (${run.policy}) ${run.state === "under-way" ? `has done ${run.done_segments} of ${plural(run.segments, "segment")}` : ending}.`,
    erasures > 0 && `Erased and hidden, but still in the files: ${plural(erasures, "erasure")}.`]);
}

/**
 * Screen readers announce every replacement.
 * @param {HTMLElement} activity @param {(string | false)[]} sentences
 */
function setActivity(activity, sentences) {
  const next = make("div", null, notes(sentences, "plain"));
  if (next.textContent !== activity.textContent) activity.replaceChildren(next);
}

/** @param {HTMLElement} activity @param {AbortSignal} signal */
async function followActivity(activity, signal) {
  for (await pause(POLL_MILLISECONDS, signal); !signal.aborted; await pause(POLL_MILLISECONDS, signal)) {
    if (document.hidden) continue;
    await ask("/v1/cluster", { signal }).then((cluster) => showActivity(activity, cluster), (error) => setActivity(activity, [`Progress is not known. ${errorText(error)}`]));
  }
}
