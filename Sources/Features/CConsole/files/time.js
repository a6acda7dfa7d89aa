// Times are shown by the clocks of one zone at a time, and the header always says which.

import { plural } from "./dom.js";

/**
 * Names that browsers still report, with those that replaced them. Some systems install only the new ones.
 * @type {Record<string, string>}
 */
const RENAMED = {
  "Africa/Asmera": "Africa/Asmara", "America/Buenos_Aires": "America/Argentina/Buenos_Aires", "America/Catamarca": "America/Argentina/Catamarca",
  "America/Coral_Harbour": "America/Atikokan", "America/Cordoba": "America/Argentina/Cordoba", "America/Godthab": "America/Nuuk",
  "America/Indianapolis": "America/Indiana/Indianapolis", "America/Jujuy": "America/Argentina/Jujuy", "America/Louisville": "America/Kentucky/Louisville",
  "America/Mendoza": "America/Argentina/Mendoza", "Asia/Calcutta": "Asia/Kolkata", "Asia/Katmandu": "Asia/Kathmandu", "Asia/Rangoon": "Asia/Yangon",
  "Asia/Saigon": "Asia/Ho_Chi_Minh", "Atlantic/Faeroe": "Atlantic/Faroe", "Europe/Kiev": "Europe/Kyiv", "Pacific/Enderbury": "Pacific/Kanton",
  "Pacific/Ponape": "Pacific/Pohnpei", "Pacific/Truk": "Pacific/Chuuk",
};
/** The times that the API takes: years 1 to 9999. */
export const [EARLIEST, LATEST] = [Date.parse("0001-01-01T00:00:00Z"), Date.parse("9999-12-31T23:59:59.999Z")];
export const DAY = 86400000;

const LOCAL = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "UTC";
let zone = localStorage.getItem("zone") === "UTC" || LOCAL === "Etc/Unknown" ? "UTC" : LOCAL;
/** The browser's zone, if the server does not know it. */
let rejected = "";

/** The zone that is shown, by the name that the server knows. */
export function currentZone() { return RENAMED[zone] ?? zone; }

export function switchZone() {
  zone = zone === "UTC" && !rejected && LOCAL !== "Etc/Unknown" ? LOCAL : "UTC";
  localStorage.setItem("zone", zone === "UTC" && !rejected ? "UTC" : "local");
}

/**
 * Changes to UTC if the server has refused the zone that is shown, and tells the page with the event `zonerejected`.
 * @param {string | null} name
 */
export function rejectZone(name) {
  if (zone === "UTC" || name !== currentZone()) return;
  [rejected, zone] = [name, "UTC"];
  dispatchEvent(new CustomEvent("zonerejected", { detail: name }));
}

/** What the header says, such as "Vienna, UTC+1". */
export function zoneName() {
  if (zone === "UTC") return "UTC";
  return `${currentZone().split("/").pop()?.replaceAll("_", " ")}, ${offsetName(new Date())}`;
}

/**
 * The zone's offset at a time, such as "UTC+1".
 * @param {Date} time
 */
export function offsetName(time) {
  const parts = new Intl.DateTimeFormat("en", { timeZone: zone, timeZoneName: "shortOffset" }).formatToParts(time);
  return parts.find((part) => part.type === "timeZoneName")?.value.replace("GMT", "UTC") ?? "";
}

/** Making one takes as long as a hundred uses of it. @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/**
 * @param {string | Date} time
 * @param {Intl.DateTimeFormatOptions} options
 */
function format(time, options) {
  const date = new Date(time);
  if (isNaN(date.getTime())) return String(time);
  const timeZone = isAtLimit(date) ? "UTC" : zone;
  const name = `${timeZone} ${Object.entries(options)}`;
  const known = formats.get(name) ?? new Intl.DateTimeFormat("en-GB", { timeZone, ...options });
  formats.set(name, known);
  return known.format(date);
}

/**
 * Whether a zone's clocks could put the time outside the years 1 to 9999. It is then shown in UTC.
 * @param {string | Date} time
 */
function isAtLimit(time) { return new Date(time).getTime() < EARLIEST + DAY || new Date(time).getTime() > LATEST - DAY; }

/** @param {string | Date} time */
function zoneSuffix(time) { return zone !== "UTC" && isAtLimit(time) ? " UTC" : ""; }

/** @param {string | Date} time */
export function clock(time) {
  return format(time, { hour: "2-digit", minute: "2-digit", second: "2-digit" });
}

/** @param {string | Date} time */
export function day(time) {
  // The year 26 must not read as 2026.
  return format(time, { day: "numeric", month: "short", year: "numeric" }).replace(/ \d{1,3}$/, (/** @type {string} */ year) => ` ${year.trim().padStart(4, "0")}`);
}

/**
 * The time, of other days with the day in place of the seconds, and with the year where it is not this one.
 * @param {string | Date} time
 */
export function moment(time) {
  const now = new Date();
  if (day(time) === day(now)) return clock(time);
  const isThisYear = format(time, { year: "numeric" }) === format(now, { year: "numeric" });
  return `${isThisYear ? format(time, { day: "numeric", month: "short" }) : day(time)}, ${clock(time).slice(0, 5)}${zoneSuffix(time)}`;
}

/** @param {string | Date} time */
export function whole(time) { return `${day(time)}, ${clock(time)}${zoneSuffix(time)}`; }

/** @type {[number, string, string][]} */
const UNITS = [[86400, "d", "day"], [3600, "h", "hour"], [60, "min", "minute"], [1, "s", "second"]];

/**
 * How long something took, in the words of the server's `DurationText`: "250 ms", "4.5 s", "3 min 20 s".
 * @param {number | undefined} seconds @returns {string}
 */
export function duration(seconds) {
  if (seconds === undefined) return "–";
  if (seconds < 0) return `−${duration(-seconds)}`;
  const microseconds = Math.round(seconds * 1e6);
  if (!microseconds) return "0 s";
  if (microseconds < 1e6) return microseconds < 1000 ? "under 1 ms" : `${Math.floor(microseconds / 1000)} ms`;
  if (microseconds < 1e7) return `${Math.floor(microseconds / 1e5) / 10} s`;
  const total = Math.floor(microseconds / 1e6);
  const first = UNITS.findIndex(([length]) => length <= total);
  return UNITS.slice(first, first + 2).map(([length, name], index) => [Math.floor((index ? total % UNITS[first][0] : total) / length), name])
    .filter(([count]) => count).map((part) => part.join(" ")).join(" ");
}

/**
 * A length that somebody has set, for a sentence: "1 hour", "90 minutes".
 * @param {number} seconds
 */
export function lengthText(seconds) {
  const [length, , unit] = UNITS.find(([other]) => seconds % other === 0) ?? UNITS[3];
  return plural(seconds / length, unit);
}

/** The same after "every". */
export const intervalText = (/** @type {number} */ seconds) => lengthText(seconds).replace(/^1 /, "");

/**
 * A length in its largest unit, rounded down: "14 hours".
 * @param {number} seconds
 */
export function roughDuration(seconds) {
  const [length, , unit] = UNITS.slice(0, 3).find(([other]) => other <= seconds) ?? [];
  return length && unit ? plural(Math.floor(seconds / length), unit) : "under a minute";
}

/**
 * Of a field for date and time, by the clocks of the zone that is shown.
 * @param {string} time
 */
export function toField(time) {
  const date = new Date(time);
  return toISO(date.getTime() + offset(date)).slice(0, 19);
}

/**
 * The nearest time that the API takes.
 * @param {number} milliseconds
 */
export function toISO(milliseconds) { return new Date(Math.min(Math.max(milliseconds, EARLIEST), LATEST)).toISOString(); }

/** The day by the clocks of the zone that is shown, such as "2026-11-02". */
export function today() { return toField(new Date().toISOString()).slice(0, 10); }

/**
 * The moment that such a field means, as the API takes it. A day alone means its start.
 * @param {string} field
 */
export function fromField(field) {
  const shown = new Date(`${field}${"T00:00:00".slice(field.length - 10)}Z`);
  // What the clocks of the zone are ahead: asked for twice, because they may have been put forward in between.
  const ahead = offset(new Date(shown.getTime() - offset(shown)));
  // A time that the clocks skip moves forward, so that a day without a midnight does not start on the day before.
  return toISO(shown.getTime() - Math.min(ahead, offset(new Date(shown.getTime() - ahead))));
}

/**
 * A schedule's times of day by today's clocks of the zone that is shown, such as ", which is 05:00 in Berlin". Empty if they are the same, or the runs go on all day.
 * @param {string} schedule in words @param {string} timeZone the schedule's
 */
export function shownClock(schedule, timeZone) {
  let shift = 0;
  try {
    shift = offset(new Date()) - offset(new Date(), timeZone);
  } catch {
    // The browser does not know every zone that the server knows.
  }
  const times = [...schedule.matchAll(/( to )?(\d\d?):(\d\d)/g)].map(([, separator = ", ", hour, minute], index) => {
    const time = (Number(hour) * 60 + Number(minute)) * 60000 + shift;
    return `${index ? separator : ""}${new Date(time).toISOString().slice(11, 16)}${time < 0 ? " the day before" : time >= DAY ? " the next day" : ""}`;
  });
  const isAllDay = times.length === 1 && /every (hour|(\d+ )?minute)/.test(schedule);
  return shift && times.length && !isAllDay ? `, which is ${times.join("")} in ${zoneName().split(",")[0]}` : "";
}

/**
 * Milliseconds by which a zone's clocks are ahead of UTC.
 * @param {Date} date @param {string} [timeZone] if not the one that is shown
 */
function offset(date, timeZone) {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT([+\-−])(\d+):(\d+)(?::(\d+))?/.exec(format(date, { timeZoneName: "longOffset", ...timeZone && { timeZone } })) ?? [];
  return (sign === "+" ? 1000 : -1000) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

/**
 * Such as "from 1 Mar 2026 to 31 Mar 2026"; empty without times.
 * @param {string} [since] @param {string} [until] the first moment after it
 */
export function periodText(since, until) {
  const isWholeDays = [since, until].every((time) => !time || clock(time) === "00:00:00");
  const text = isWholeDays ? day : whole;
  if (!since || !until) return since ? `since ${text(since)}` : until ? `before ${text(until)}` : "";
  const [first, last] = [text(since), text(isWholeDays ? new Date(Date.parse(until) - 1) : until)];
  return first === last ? `on ${first}` : `from ${first} to ${last}`;
}
