// The fields of a monitor's form, and the definition that they stand for.

import { make } from "./dom.js";
import { checkbox, showFields } from "./forms.js";
import { EVERY_DAY, WEEKDAYS, WORKDAYS, dailyCron, readDailyTime } from "./monitor-schedule.js";
import { slugOf } from "./script-links.js";
import { TARGET_KINDS, TARGET_MEANING, targetName } from "./targets.js";
import { currentZone } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** @type {Record<string, string>} */
const GROUPINGS = { host: "On every host where it has run", script: "Only where it runs regularly" };
const SCHEDULES = {
  daily: "Every day", workdays: "Monday to Friday", weekly: "Once a week", interval: "Every few minutes, hours or days",
  observed: "As learned from earlier runs", cron: "By a cron expression", none: "At no fixed time",
};
/** By their seconds. */
const UNITS = { 1: "seconds", 60: "minutes", 3600: "hours", 86400: "days" };
const LATE_KINDS = "daily workdays weekly interval observed cron";
const CHAT_PREFIX = "chat:";

/** @param {string} label @param {HTMLElement} control @param {string} [hint] @param {Child} [beside] */
function labelled(label, control, hint = "", beside = null) {
  control.id = `monitor-${control.getAttribute("name")}`;
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  return make("div", { class: "field" }, make("label", { for: control.id }, label), make("div", null, control, beside), hint && make("small", { id: `${control.id}-hint` }, hint));
}

/** @param {string} name @param {string | number | undefined} value @param {Row} [more] */
function input(name, value, more = {}) { return make("input", { name, value: value ?? "", autocomplete: "off", spellcheck: "false", ...more }); }

/** @param {string} name @param {Record<string, string>} options @param {string} chosen @param {string} [label] */
function select(name, options, chosen, label) {
  return make("select", { name, "aria-label": label }, Object.entries(options).map(([value, text]) => make("option", { value, selected: value === chosen }, text)));
}

/** @param {string} name @param {string} label @param {number | undefined} seconds @param {string} placeholder for none; without one, a length is required */
function lengthField(name, label, seconds, placeholder) {
  const unit = seconds ? Math.max(...Object.keys(UNITS).map(Number).filter((size) => seconds % size === 0)) : 60;
  const count = seconds ? seconds / unit : undefined;
  return labelled(label, input(name, count, { type: "number", min: 1, placeholder, required: !placeholder }), "", select(`${name}_unit`, UNITS, String(unit), `Unit of “${label}”`));
}

/** @param {Row} monitor @param {boolean} isNew @returns {string} "" if the user has to choose */
function scheduleKind(monitor, isNew) {
  const days = readDailyTime(monitor.cron)?.days;
  if (days) return days === EVERY_DAY ? "daily" : days === WORKDAYS ? "workdays" : "weekly";
  return monitor.cron ? "cron" : monitor.interval_seconds ? "interval" : monitor.observed_schedule ? "observed" : isNew ? "" : "none";
}

/** @param {string} kinds of schedules, with spaces between them @param {Child[]} fields */
function onlyFor(kinds, ...fields) { return make("div", { "data-schedules": kinds }, fields); }

/** @param {Row} monitor */
export function queryField(monitor) {
  return labelled("Runs to watch", input("query", monitor.query, { class: "mono", placeholder: "all runs" }), "Type a search, as you would on the Events page.");
}

/**
 * When runs are expected.
 * @param {Row} monitor @param {boolean} isNew
 */
export function scheduleFields(monitor, isNew) {
  const [kind, daily] = [scheduleKind(monitor, isNew), readDailyTime(monitor.cron)];
  const choice = select("schedule", kind ? SCHEDULES : { "": "Choose …", ...SCHEDULES }, kind);
  choice.toggleAttribute("required", true);
  return make("div", { class: "fields-pair" }, labelled("Expected runs", choice),
    onlyFor("weekly", labelled("Day of the week", select("weekday", Object.fromEntries(WEEKDAYS.entries()), kind === "weekly" ? daily?.days ?? "" : "1"))),
    onlyFor("daily workdays weekly", labelled("Start time", input("time", daily?.time, { type: "time", required: true }))),
    onlyFor("cron", labelled("Cron expression", input("cron", monitor.cron, { class: "mono", required: true, placeholder: "30 2 * * 1-5" }), "For example, 30 2 * * * means every day at 02:30.")),
    onlyFor("daily workdays weekly cron", labelled("Time zone", input("time_zone", monitor.time_zone, { list: "monitor-zones" }), "",
      make("datalist", { id: "monitor-zones" }, [...new Set([currentZone(), "UTC"])].map((value) => make("option", { value }))))),
    onlyFor("interval", lengthField("interval_seconds", "A run at least every", monitor.interval_seconds, "")));
}

/**
 * The fields that are folded away.
 * @param {Row} monitor @param {boolean} isNew
 */
export function furtherFields(monitor, isNew) {
  return [
    make("div", { class: "fields-pair" },
      isNew && labelled("Name", input("name", monitor.name, { required: true, maxlength: 64 })),
      labelled("Where it must run", select("per", monitor.per === "all" ? { all: "Anywhere; all runs count as one script", ...GROUPINGS } : GROUPINGS, monitor.per)),
      onlyFor(LATE_KINDS, lengthField("grace_seconds", "A run may be late by", monitor.grace_seconds, "automatic")),
      onlyFor(LATE_KINDS, labelled("Missed runs in a row before an alert", input("misses", monitor.misses ?? 1, { type: "number", min: 1, required: true }))),
      lengthField("max_duration_seconds", "A run may take at most", monitor.max_duration_seconds, "no limit"),
      labelled("Failures in a row before an alert", input("failures", monitor.failures ?? 1, { type: "number", min: 0, required: true }), "Enter 0 to get no alerts about failed runs."),
      lengthField("reminder_seconds", "Repeat the alert for an open incident every", monitor.reminder_seconds, "never"),
      labelled("Which runs count as failed", input("failed_query", monitor.failed_query, { class: "mono", placeholder: "outcome:failed" }))),
    checkbox("hung", "Alert when a run hangs", monitor.hung), checkbox("slower", "Alert when runs get much slower", monitor.slower),
    checkbox("include_notes", "Include the run's details in the alert", monitor.include_notes),
  ];
}

/**
 * A stored target has a kind, and is ticked. A file has none, so its kind is chosen.
 * @param {string[]} chosen @param {Row | null} available the response of /v1/targets
 */
export function targetChoices(chosen, available) {
  const used = new Map(chosen.filter(isChatTarget).map((target) => /** @type {[string, string]} */ (target.split(":").reverse())));
  const choices = [...new Set([...available?.targets ?? [], ...used.keys()])].map((name) => {
    const kind = available?.details?.find((/** @type {Row} */ target) => target.name === name)?.kind;
    if (kind && (used.get(name) ?? kind) === kind) return checkbox(`${CHAT_PREFIX}${name}`, targetName(kind, name), used.has(name), { value: kind });
    return make("label", null, make("span", { class: "mono" }, name), select(`${CHAT_PREFIX}${name}`, { "": "Not used", ...TARGET_KINDS }, used.get(name) ?? "", `Target ${name}`));
  });
  return choices.length > 0 && make("div", { class: "chats" }, choices);
}

/**
 * The targets that are chosen in the fields of `targetChoices`.
 * @param {FormData} data
 */
export function chosenChats(data) {
  return [...data].filter(([name, kind]) => name.startsWith(CHAT_PREFIX) && kind).map(([name, kind]) => `${kind}:${name.slice(CHAT_PREFIX.length)}`);
}

/** @param {string[]} chosen @param {Row | null} available the response of /v1/targets @param {() => Promise<void>} add */
export function targetFields(chosen, available, add) {
  const hint = !available ? "The targets could not be read." : `${TARGET_MEANING}${available.can_change ? "" : " Somebody with full access can add one."}`;
  return [targetChoices(chosen, available),
    make("p", { class: "add-target" }, Boolean(available?.can_change) && make("button", { type: "button", "data-key": "add target", onclick: add }, "Add a target"), make("small", null, hint))];
}

/**
 * Who gets mail. The sender is shown only beside a recipient.
 * @param {Row} monitor @param {Row | null} available the response of /v1/targets
 */
export function mailFields(monitor, available) {
  /** @type {string[]} */
  const targets = monitor.targets ?? [];
  const addresses = /** @type {HTMLInputElement} */ (input("targets", targets.filter((target) => !isChatTarget(target)).join(", "), { placeholder: "ops@example.com, …" }));
  addresses.oninput = () => addresses.setCustomValidity(addresses.value.includes("://") ? "This field accepts mail addresses. For a URL, choose “Add a target”." : "");
  return make("div", { class: "fields-pair" },
    labelled("Mail to", addresses),
    make("div", { "data-mail": true }, labelled("Mail from", input("from", monitor.from, { placeholder: available?.from, required: Boolean(available) && !available?.from }))));
}

/** @param {string} target no mail address has a colon */
export function isChatTarget(target) { return target.includes(":"); }

/**
 * Shows the fields that the chosen schedule and recipients need. The others are disabled, so they are neither checked nor read.
 * @param {HTMLFormElement} form
 */
export function showNeededFields(form) {
  const data = new FormData(form);
  const kind = String(data.get("schedule"));
  for (const group of form.querySelectorAll("div")) {
    if (group.dataset.schedules) showFields(group, group.dataset.schedules.split(" ").includes(kind));
    if (group.dataset.mail !== undefined) showFields(group, Boolean(String(data.get("targets")).trim()));
  }
}

/**
 * Every member is present; "" and 0 stand for none.
 * @param {HTMLFormElement} form @returns {{ name: string, rule: Row, delivery: Row }}
 */
export function readFields(form) {
  const data = new FormData(form);
  const text = (/** @type {string} */ name) => String(data.get(name) ?? "").trim();
  const seconds = (/** @type {string} */ name) => Math.round(Number(text(name)) * Number(text(`${name}_unit`)));
  const chats = chosenChats(data);
  const days = text("weekday") || (text("schedule") === "workdays" ? WORKDAYS : EVERY_DAY);
  return {
    name: slugOf(text("name"), "monitor"),
    rule: {
      query: text("query"), failed_query: text("failed_query"), per: text("per"), cron: text("cron") || dailyCron({ time: text("time"), days }), time_zone: text("time_zone"),
      interval_seconds: seconds("interval_seconds"), observed_schedule: text("schedule") === "observed", grace_seconds: seconds("grace_seconds"),
      max_duration_seconds: seconds("max_duration_seconds"), failures: Number(text("failures")), misses: Number(text("misses")) || 1, hung: data.has("hung"), slower: data.has("slower"),
    },
    delivery: {
      targets: [...new Set([...text("targets").split(/[\s,;]+/).filter((target) => target && !target.includes("://")), ...chats])], from: text("from"),
      reminder_seconds: seconds("reminder_seconds"), include_notes: data.has("include_notes"),
    },
  };
}
