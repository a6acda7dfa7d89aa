// Muting a monitor, and its quiet times.

import { ask } from "./api.js";
import { make, say } from "./dom.js";
import { checkbox, field, formDialog, inform, showFields } from "./forms.js";
import { monitorPath } from "./monitor-form.js";
import { cronText } from "./monitor-schedule.js";
import { currentZone, fromField, lengthText, moment, toField } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const HOUR = 3600000;

/** @param {HTMLElement} label */
const inputOf = (label) => /** @type {HTMLInputElement} */ (label.querySelector("input"));

/** @param {Row} monitor @returns {Promise<boolean>} */
export async function mute(monitor) {
  const plain = { autocomplete: "off", spellcheck: "false" };
  const from = field("from", "From (empty means right away)", "", { type: "datetime-local" });
  const after = (/** @type {number} */ hours) => {
    const start = inputOf(from).value ? Date.parse(fromField(inputOf(from).value)) : Date.now();
    return toField(new Date(start + hours * HOUR).toISOString()).slice(0, 16);
  };
  const until = field("until", `Until (${currentZone()})`, after(24), { type: "datetime-local", required: true, min: after(0) });
  const preset = (/** @type {string} */ text, /** @type {number} */ hours) => make("button", {
    type: "button", onclick: () => { inputOf(until).value = after(hours); },
  }, text);
  const once = make("div", null, make("div", { class: "fields-pair" }, from, until),
    make("div", { class: "actions presets" }, preset("1 hour", 1), preset("1 day", 24), preset("1 week", 168)));
  const repeated = make("div", { class: "fields-pair" },
    field("cron", `Begins at (a cron expression, ${currentZone()})`, "", { ...plain, required: true, placeholder: "0 2 * * 0", class: "mono" }),
    field("minutes", "Lasts (minutes)", "60", { type: "number", min: 1, required: true }));
  const names = make("div", { class: "fields-pair" },
    field("host_name", "Only this host", "", { ...plain, placeholder: "all hosts" }), field("script_name", "Only this script", "", { ...plain, placeholder: "all scripts" }));
  const more = make("details", null, make("summary", null, "More options"), names, checkbox("repeats", "Repeat on a schedule"));
  const describe = (/** @type {FormData} */ given) => {
    showFields(once, !given.has("repeats"));
    showFields(repeated, given.has("repeats"));
    const part = [given.get("script_name") && "this script", given.get("host_name") && "this host"].filter(Boolean).join(" on ");
    return `No new alerts${part && ` about ${part}`} are sent during that time. Afterwards, you get an alert for each problem that is still there.`;
  };
  let warning = "";
  const isDone = await formDialog(`Mute ${monitor.name}`, "Mute", [once, repeated, more], describe, async (given) => {
    const body = readFields(given);
    ({ warning } = await ask(`${monitorPath(monitor)}/mute`, { body }));
    say(Object.keys(body).length > 1 ? `The mute was added to ${monitor.name}` : `${monitor.name} is muted until ${moment(body.until)}`);
  });
  if (warning) await inform("Check the name", [warning]);
  return isDone;
}

/**
 * The members that are filled in.
 * @param {FormData} given @returns {Row}
 */
function readFields(given) {
  const text = (/** @type {string} */ name) => String(given.get(name) ?? "");
  const times = given.has("repeats")
    ? { cron: text("cron"), duration_seconds: Number(text("minutes")) * 60, time_zone: currentZone() }
    : { from: text("from") && fromField(text("from")), until: fromField(text("until")) };
  return Object.fromEntries(Object.entries({ host_name: text("host_name"), script_name: text("script_name"), ...times }).filter(([, value]) => value));
}

/** @param {Row} monitor */
export async function unmute(monitor) {
  await ask(`${monitorPath(monitor)}/unmute`, { body: {} });
  say(`${monitor.name} is no longer muted`);
}

/** @param {Row} monitor @param {Row} quiet */
export async function removeQuietTime(monitor, quiet) {
  await ask(`${monitorPath(monitor)}/remove-quiet-time`, { body: { id: quiet.id } });
  say("The mute was removed");
}

/**
 * Such as "Host web1 is muted until 04:00".
 * @param {Row} quiet
 */
export function quietText(quiet) {
  const host = quiet.host_name && `${quiet.script_name ? "on" : "Host"} ${quiet.host_name}`;
  const who = [quiet.script_name && `Script ${quiet.script_name}`, host].filter(Boolean).join(" ") || "Everything";
  const when = quiet.ends_at ? `is muted ${quiet.active ? "" : `from ${moment(quiet.begins_at)} `}until ${moment(quiet.ends_at)}` : "will not be muted again";
  const end = quiet.until ? `, until ${moment(quiet.until)}` : "";
  return `${who} ${when}${quiet.cron ? `. Repeats for ${lengthText(quiet.duration_seconds)} ${cronText(quiet.cron)} (${quiet.time_zone})${end}` : ""}.`;
}
