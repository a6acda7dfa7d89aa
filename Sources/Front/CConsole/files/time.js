// Times are shown by the clocks of one zone at a time, and the header always says which.

const LOCAL = Intl.DateTimeFormat().resolvedOptions().timeZone;
let zone = localStorage.getItem("zone") === "UTC" ? "UTC" : LOCAL;

export function currentZone() { return zone; }

export function switchZone() {
  zone = zone === "UTC" ? LOCAL : "UTC";
  localStorage.setItem("zone", zone === "UTC" ? "UTC" : "local");
}

/** What the header says, such as "Vienna, UTC+1". */
export function zoneName() {
  if (zone === "UTC") return "UTC";
  return `${zone.split("/").pop()?.replaceAll("_", " ")}, ${offsetName(new Date())}`;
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
  const name = `${zone} ${Object.entries(options)}`;
  const known = formats.get(name) ?? new Intl.DateTimeFormat("en-GB", { timeZone: zone, ...options });
  formats.set(name, known);
  return known.format(date);
}

/** @param {string | Date} time */
export function clock(time) {
  return format(time, { hour: "2-digit", minute: "2-digit", second: "2-digit" });
}

/** @param {string | Date} time */
export function day(time) {
  return format(time, { day: "numeric", month: "short", year: "numeric" });
}

/**
 * The time, of other days with the day in place of the seconds, and with the year where it is not this one.
 * @param {string | Date} time
 */
export function moment(time) {
  const now = new Date();
  if (day(time) === day(now)) return clock(time);
  const isThisYear = format(time, { year: "numeric" }) === format(now, { year: "numeric" });
  return `${isThisYear ? format(time, { day: "numeric", month: "short" }) : day(time)}, ${clock(time).slice(0, 5)}`;
}

/** @param {string | Date} time */
export function whole(time) { return `${day(time)}, ${clock(time)}`; }

/**
 * How long something took, with as many digits as people read.
 * @param {number} seconds
 */
export function duration(seconds) {
  if (seconds < 0.95) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h${minutes % 60 ? ` ${minutes % 60} min` : ""}`;
  return `${Math.round(hours / 24)} days`;
}

/**
 * Of a field for date and time, by the clocks of the zone that is shown.
 * @param {string} time
 */
export function toField(time) {
  const parts = new Intl.DateTimeFormat("sv-SE", {
    timeZone: zone, dateStyle: "short", timeStyle: "medium",
  }).format(new Date(time));
  return parts.replace(" ", "T");
}

/** The day by the clocks of the zone that is shown, such as "2026-11-02". */
export function today() { return toField(new Date().toISOString()).slice(0, 10); }

/**
 * The moment that such a field means, as the API takes it.
 * @param {string} field
 */
export function fromField(field) {
  const shown = new Date(`${field}${field.length === 16 ? ":00" : ""}Z`);
  // What the clocks of the zone are ahead: asked for twice, because they may have been put forward in between.
  let ahead = offset(shown);
  ahead = offset(new Date(shown.getTime() - ahead));
  return new Date(shown.getTime() - ahead).toISOString();
}

/** @param {Date} date */
function offset(date) {
  return new Date(`${toField(date.toISOString())}Z`).getTime() - Math.floor(date.getTime() / 1000) * 1000;
}
