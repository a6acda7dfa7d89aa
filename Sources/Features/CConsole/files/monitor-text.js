// Monitors, their recipients and their previews in words.

import { make, plural } from "./dom.js";
import { withCode } from "./forms.js";
import { lastMailText } from "./mail.js";
import { isChatTarget } from "./monitor-fields.js";
import { cronText, readDailyTime } from "./monitor-schedule.js";
import { problemCount } from "./problem-count.js";
import { timeElement } from "./problems.js";
import { deliveryText, targetName } from "./targets.js";
import { currentZone, intervalText, lengthText, shownClock, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

export const NOT_EVALUATED = "Daybook is not checking its monitors right now, so it sends no alerts. If this lasts more than a minute, see the Cluster tab.";
const NO_MAIL = "This server cannot send mail yet. Somebody with full access can set that up under Mail on the Alerts page.";

/**
 * A monitor's cron expression or interval; "" without either.
 * @param {Row} monitor
 */
export function statedText(monitor) {
  const zone = monitor.time_zone || monitor.time_zone_in_effect;
  return monitor.cron ? `${cronText(monitor.cron)}${zone ? ` (${zone})${shownClock(cronText(monitor.cron), zone)}` : ""}` : monitor.interval_seconds ? `every ${intervalText(monitor.interval_seconds)}` : "";
}

/**
 * When a monitor alerts, in sentences.
 * @param {Row} monitor
 */
export function ruleText(monitor) {
  const stated = statedText(monitor);
  const period = monitor.interval_seconds || (readDailyTime(monitor.cron) ? 86400 : 0);
  // The default grace is that of `PatternFit.grace`.
  const grace = monitor.grace_seconds || (period && Math.min(Math.max(Math.floor(period / 720) * 60, 300), 7200));
  const inARow = (/** @type {number} */ count) => (count > 1 ? ` ${count} times in a row` : "");
  const parts = [
    monitor.failures > 0 && `fails${inARow(monitor.failures)}`, (stated || monitor.observed_schedule) && `does not run${inARow(monitor.misses)}`,
    monitor.max_duration_seconds > 0 && `takes over ${lengthText(monitor.max_duration_seconds)}`, (monitor.hung || (stated && !monitor.max_duration_seconds)) && "hangs",
    monitor.slower && "gets much slower",
  ].filter(Boolean).map(String);
  if (!parts.length) return "It sends no alerts.";
  return [
    `Sends an alert when a script ${new Intl.ListFormat("en-GB", { type: "disjunction" }).format(parts)}.`,
    stated ? `A run is expected ${stated}.` : monitor.observed_schedule && "Daybook learns each script's schedule from its earlier runs.",
    (grace || stated) && `A run counts as missed once it is ${grace ? `${lengthText(grace)} late` : "late by 5 minutes for a frequent job, or by 2 hours for a daily one"}.`,
    stated && !monitor.grace_seconds && "A script that often starts late gets more time.",
    monitor.per === "host" ? "You get a separate alert for each host." : monitor.per === "all" && "A good run of any matching script closes the incident.",
  ].filter(Boolean).join(" ");
}

/**
 * Which missed runs a monitor cannot notice now, or could not by its preview.
 * @param {Row} monitor
 */
export function coverageText(monitor) {
  const { watches } = monitor;
  if (!watches?.summary || (watches.scheduled && !watches.unscheduled)) return false;
  const { scheduled, unscheduled } = watches;
  const scripts = plural(unscheduled, "script");
  const cause = statedText(monitor) ? `${scripts} stopped running long before this monitor was saved` : `Daybook has found no regular schedule for ${scripts}`;
  const effect = statedText(monitor) && !scheduled ? "one alert without a script's name" : "no alert";
  return make("small", { class: scheduled ? "watches" : "watches warn" }, unscheduled
    ? `${cause}, so you get ${effect} if ${unscheduled === 1 ? "that script does" : "those scripts do"} not run.`
    : "This monitor has no script to watch yet, so it cannot report a missed run.");
}

/** @param {Row} monitor */
export function waitText({ watches }) {
  return Boolean(watches?.waits_until) && make("small", { class: "warn" }, "Because Daybook has just started, this monitor may not report missed or hanging runs before ", timeElement(watches.waits_until), ".");
}

/**
 * Whom a monitor tells, each with the last delivery.
 * @param {Row} monitor @param {Row | null} available the response of /v1/targets @param {Row[]} [notifications] the newest first
 */
export function recipients({ targets, mail_deliveries: mails }, available, notifications = []) {
  const lines = targets.map((/** @type {string} */ target) => {
    const [kind, name] = target.split(":");
    if (isChatTarget(target)) {
      const detail = available?.details?.find((/** @type {Row} */ row) => row.name === name);
      return make("div", null, targetName(kind, name), detail && make("small", null, detail.readable && detail.last_delivery && "Last alert or test: ", deliveryText(detail)));
    }
    const last = mails?.find((/** @type {Row} */ row) => row.address === target)?.last_delivery;
    if (last) return make("div", null, target, make("small", null, "Last alert or test: ", lastMailText(last)));
    const failure = notifications.find((row) => row.recipient === target && !row.read_at);
    return make("div", null, target, failure && make("small", { class: "bad" }, "Mail failed ", timeElement(failure.created_at), `: ${failure.reason}`));
  });
  return [...lines, ...deliveryWarnings(targets, available)];
}

/**
 * Why messages may not arrive. Only this gateway's set-up is known; another gateway may have what it lacks.
 * @param {string[]} targets @param {Row | null} available the response of /v1/targets
 */
export function deliveryWarnings(targets, available) {
  const missing = targets.filter(isChatTarget).map((target) => target.split(":")[1]).filter((name) => available && !available.targets.includes(name));
  return [
    !targets.length && "Nobody receives this monitor's alerts yet, so they appear only on the Alerts page.",
    available && !available.mail && !targets.every(isChatTarget) && NO_MAIL,
    ...missing.map((name) => `This server has no target named ${name}.`),
  ].filter(Boolean).map((text) => make("p", { class: "warn" }, withCode(String(text))));
}

/**
 * The chosen targets whose last message or test failed.
 * @param {string[]} targets @param {Row | null} available the response of /v1/targets
 */
export function failureWarnings(targets, available) {
  /** @type {Row[]} */
  const failed = (available?.details ?? []).filter((/** @type {Row} */ row) => (!row.readable || row.last_delivery?.ok === false) && targets.some((target) => target.split(":")[1] === row.name));
  return failed.map((row) => make("p", null,
    make("b", { class: "warn" }, failed.length === targets.length ? `Nobody is told until sending to ${row.name} works. ` : `Sending to ${row.name} does not work. `), deliveryText(row)));
}

/**
 * The next time of a cron expression, and how often a rule would have alerted.
 * @param {Row} preview @param {Row} rule @param {boolean} isChanged
 */
export function previewParts(preview, rule, isChanged) {
  const total = Object.values(preview.incidents).reduce((sum, count) => sum + count, 0);
  const days = plural(preview.days, "day");
  return [
    preview.next_due?.length > 0 && make("p", { id: "preview-due" }, `Next scheduled start: ${whole(preview.next_due[0])} (${currentZone()})`),
    Boolean(rule.cron) && isChanged && make("p", null, "Runs that have already been missed do not raise an alert."),
    Boolean(rule.observed_schedule) && isChanged && problemCount() > 0 && make("p", null, "Problems that the Scripts page shows already may raise no alert, for example if their runs were imported."),
    preview.watches?.unscheduled > 0 && !statedText(rule) && make("p", null, coverageText(preview)),
    preview.complete && !preview.runs ? make("p", { class: "warn" }, `No run of the last ${days} matches “Runs to watch”.`)
      : make("p", { id: "preview-count" }, `In the last ${days} this monitor would have raised `, make("b", null, plural(total, "alert")), preview.scripts > 1 ? `. It covers ${plural(preview.scripts, "script")}.` : "."),
    !preview.complete && make("p", { class: "warn" }, "Not all runs could be read, so these numbers may be wrong."),
  ];
}
