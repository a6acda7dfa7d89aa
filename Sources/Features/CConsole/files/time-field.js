// The field for a moment: a day, and optionally a time, in the zone that is shown.

import { make } from "./dom.js";
import { DAY, fromField, toField, toISO, whole } from "./time.js";

/**
 * Moments are in UTC, as the API takes them. A day without a time means its start, or with `isEnd` the start of the next day.
 * @typedef {{ value?: string, isEnd?: boolean, required?: boolean, min?: string, max?: string }} Options
 */

/**
 * What the two inputs show of a moment.
 * @param {string} moment @param {boolean} isEnd
 */
function split(moment, isEnd) {
  if (!moment) return ["", ""];
  const [day, time] = toField(moment).split("T");
  if (time !== "00:00:00") return [day, time.replace(/:00$/, "")];
  return [isEnd ? toISO(Date.parse(day) - DAY).slice(0, 10) : day, ""];
}

/** @param {string} day @param {string} time @param {boolean} isEnd */
function join(day, time, isEnd) {
  if (time) return fromField(`${day}T${time.replace(/^\d:/, "0$&")}`);
  return fromField(isEnd ? toISO(Date.parse(day) + DAY).slice(0, 19) : day);
}

/**
 * The form gets the moment under `name`. It is empty while the field is empty or invalid.
 * @param {string} name @param {string} label @param {Options} options
 */
export function timeField(name, label, { value = "", isEnd = false, required = false, min, max } = {}) {
  const input = (/** @type {Record<string, unknown>} */ properties) => /** @type {HTMLInputElement} */ (make("input", properties));
  const result = input({ type: "hidden", name });
  const day = input({ type: "date", id: `${name}-day`, max: "9999-12-31" });
  // The time is plain text, because Safari shows an empty time input as 12:30.
  const time = input({ id: `${name}-time`, "aria-label": `${label}, optional time`, placeholder: isEnd ? "end of day" : "start of day",
    pattern: "([01]?\\d|2[0-3])(:[0-5]\\d){1,2}", title: "A time such as 14:30. Leave it empty for the whole day.", autocomplete: "off" });

  function read() {
    day.required = required || Boolean(time.value);
    day.setCustomValidity("");
    const moment = day.value && day.validity.valid && time.validity.valid ? join(day.value, time.value, isEnd) : "";
    if (moment && min && moment < min) day.setCustomValidity(`Choose ${whole(min)} or later.`);
    if (moment && max && moment > max) day.setCustomValidity(`Choose ${whole(max)} or earlier.`);
    result.value = day.validity.valid ? moment : "";
    markBlank();
  }
  function markBlank() { day.classList.toggle("blank", !day.value && !day.validity.badInput); }
  /** @param {string} moment */
  function set(moment) {
    [day.value, time.value] = split(moment, isEnd);
    read();
    // The inputs cannot show fractions of a second, nor which of two equal hours is meant when clocks go back.
    result.value = moment;
  }

  set(value);
  const element = make("div", { class: "time-field", oninput: read, onfocusout: markBlank }, make("label", { for: day.id }, label), make("div", null, day, time), result);
  return { element, get: () => result.value, set };
}
