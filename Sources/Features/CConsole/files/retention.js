// The page of retention, holds and erasure. `?erase=ID`, `?query=Q` and `?hold=ID` open a dialog, which changes nothing by itself.

import { ask } from "./api.js";
import { changeSetting, clearSetting, lastCompactionText, scheduleText } from "./compaction.js";
import { make, plural, say } from "./dom.js";
import { erase } from "./erasure.js";
import { errorText, notes, pause, sectionHead } from "./forms.js";
import { holdEvent, holdsSection } from "./holds.js";
import { show } from "./lists.js";
import { sectionHeading } from "./navigation.js";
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
  show(...sectionHeading("retention"),
    sectionHead("How long events are kept", mayChange && button("compactions/create", "Set how long", () => changeSetting(signal)),
      setting?.source === "setting" && button("compactions/create", "Remove the setting", () => clearSetting(setting, signal)), may("compactions/create") && make("a", { href: "#/cluster" }, "Compact once, on the Cluster tab")),
    make("div", { id: "schedule", class: "admin prose" }, schedule ? describeSchedule(schedule, cluster) : make("p", null, "The setting cannot be read at the moment."), activity),
    ...holds,
    may(ERASE) && sectionHead("Erase personal data", mayPreviewErasure() && button(ERASE, "Erase events", () => erase({}, signal))),
    may(ERASE) && make("div", { class: "admin prose" }, make("p", null, "Erasing deletes events for good. You see a preview before anything is erased."),
      notes([!mayPreviewErasure() && "Your role does not allow the preview. Erase on the command line, with `daybook erase EVENT_ID`."], "soft")));
}

/** @param {Row} schedule @param {Row} cluster */
function describeSchedule(schedule, cluster) {
  const { source, policy, next_run_at: next, suspended_by: suspendedBy, period_count: periodCount, own_period: own } = schedule;
  const isPaused = cluster.retention_paused;
  const oldest = cluster.retention?.oldest_event;
  const differing = source === "setting" ? [] : /** @type {Row[]} */ (cluster.nodes).filter((node) => node.retention && scheduleText(node.retention) !== scheduleText(schedule));
  return [make("p", null, scheduleText(schedule), own ? ` For ${own.application} the period is ${plural(own.days, "day")}.` : periodCount > 0 && ` Shorter periods apply to ${plural(periodCount, "application")}.`),
    make("p", { class: "soft" }, source === "flags" && policy && "This is set in the server's start options. ", next && `The next compaction is on ${whole(next)}. `, policy && oldest && `The oldest event was recorded on ${whole(oldest.recorded_at)}.`),
    notes([suspendedBy === "restore" && "Nothing is removed since a backup was restored. Add any holds that are missing, then use “Set how long” to resume.",
      suspendedBy === "upgrade" && "Nothing is deleted until you run `daybook upgrade finish`.",
      isPaused && "The newest event was recorded more than 5 minutes ahead of the server's clock. No old events are removed until the clock has caught up.",
      schedule.held_back && `The clock jumped or Daybook was off for a while. As a precaution, only events from before ${whole(schedule.time_bound)} are removed for now.`,
      schedule.held_back && !isPaused && `If the clock is right, catch up: ${source === "setting" ? "save the setting again" : "use “Compact” on the Cluster tab with the same choice"}.`,
      ...differing.map((node) => `Node ${node.id} has other start options, which apply when it leads the cluster. ${scheduleText(node.retention)}`)], "warn")];
}

/** @param {HTMLElement} activity @param {Row} cluster */
function showActivity(activity, cluster) {
  setActivity(activity, [cluster.compaction?.run && lastCompactionText(cluster), cluster.compaction?.pending_erasures > 0 && "Daybook is still deleting erased data from disk."]);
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
