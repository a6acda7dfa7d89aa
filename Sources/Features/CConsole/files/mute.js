// Muting a monitor, and its quiet times.

import { ask } from "./api.js";
import { countValues, valuesOf } from "./completion.js";
import { make, say } from "./dom.js";
import { checkbox, field, formDialog, select, showFields } from "./forms.js";
import { monitorPath } from "./monitor-form.js";
import { cronText } from "./monitor-schedule.js";
import { timeField } from "./time-field.js";
import { currentZone, lengthText, moment, toISO } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const MINUTE = 60000;

/** @param {string} name @param {string} label @param {string} all the text of the empty choice @param {string[]} names */
const nameChoice = (name, label, all, names) => select(name, label, [["", all], ...names.sort((one, other) => one.localeCompare(other)).map((text) => /** @type {[string, string]} */ ([text, text]))]);

/**
 * Names are chosen and not typed, because a mute with a wrong name does nothing.
 * @param {Row} monitor
 */
export async function muteMonitor(monitor) {
  const counts = await countValues(monitor.query || undefined, monitor.application ? [`application:${monitor.application}`] : []).catch(() => null);
  await askForMute(monitor.name, [monitor], !counts ? make("p", { class: "warn" }, "The names of scripts and hosts could not be read, so you can only mute the whole monitor.") : make("div", { class: "fields-pair" },
    nameChoice("script_name", "Script", "All scripts", valuesOf(counts, "script_name")), nameChoice("host_name", "Host", "All hosts", valuesOf(counts, "host_name"))));
}

/** @param {Row} script @param {Row[]} monitors all that watch it @param {string[]} hosts */
export async function muteScript({ script_name: name }, monitors, hosts) {
  await askForMute(name, monitors, make("div", null, make("input", { type: "hidden", name: "script_name", value: name }), hosts.length > 1 && nameChoice("host_name", "Host", "All hosts", hosts)));
}

/** @param {string} subject @param {Row[]} monitors @param {HTMLElement} names the fields that say what is muted */
function askForMute(subject, monitors, names) {
  const from = timeField("from", "From (empty means right away)");
  const after = (/** @type {number} */ hours) => {
    const start = from.get() ? Date.parse(from.get()) : Date.now();
    return toISO((Math.floor(start / MINUTE) + hours * 60) * MINUTE);
  };
  const until = timeField("until", `Until (${currentZone()})`, { value: after(24), isEnd: true, required: true, min: after(0) });
  const preset = (/** @type {string} */ text, /** @type {number} */ hours) => make("button", { type: "button", onclick: () => until.set(after(hours)) }, text);
  const once = make("div", null, make("div", { class: "fields-pair" }, from.element, until.element),
    make("div", { class: "actions presets" }, preset("1 hour", 1), preset("1 day", 24), preset("1 week", 168)));
  const repeated = make("div", { class: "fields-pair" },
    field("cron", `Begins at (a cron expression, ${currentZone()})`, "", { autocomplete: "off", spellcheck: "false", required: true, placeholder: "0 2 * * 0", class: "mono" }),
    field("minutes", "Lasts (minutes)", "60", { type: "number", min: 1, required: true }));
  const more = make("details", null, make("summary", null, "More options"), checkbox("repeats", "Repeat on a schedule"));
  const describe = (/** @type {FormData} */ given) => {
    showFields(once, !given.has("repeats"));
    showFields(repeated, given.has("repeats"));
    const part = [given.get("script_name") && "scripts with this name", given.get("host_name") && "this host"].filter(Boolean).join(" on ");
    return `No new alerts${part && ` about ${part}`} are sent during that time. Afterwards, you get the ones that were held back, unless their problem has ended. Runs that are due meanwhile do not count as missed.`;
  };
  return formDialog(`Mute ${subject}`, "Mute", [names, once, repeated, more], describe, async (given) => {
    const body = readFields(given);
    for (const monitor of monitors) await ask(`${monitorPath(monitor)}/mute`, { body });
    say(body.from || body.cron ? "The mute is saved" : `${body.script_name ?? subject} is muted${body.host_name ? ` on ${body.host_name}` : ""} until ${moment(body.until)}`);
  });
}

/**
 * The members that are filled in.
 * @param {FormData} given @returns {Row}
 */
function readFields(given) {
  const text = (/** @type {string} */ name) => String(given.get(name) ?? "");
  const times = given.has("repeats")
    ? { cron: text("cron"), duration_seconds: Number(text("minutes")) * 60, time_zone: currentZone() }
    : { from: text("from"), until: text("until") };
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
