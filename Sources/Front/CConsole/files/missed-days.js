// The days on which a script missed a run. The server names only the first due time of a current problem, so the others
// are derived from the script's schedule, where that is certain enough.

import { WEEKDAYS } from "./monitor-schedule.js";

/** @typedef {import("./api.js").Row} Row @typedef {{ start: string, end: string, runs: number }} Day */

const DAY = 86400000;
/** Due times are stepped by 24 hours, so a clock change moves them by this much. */
const CLOCK_CHANGE = 3600000;

/**
 * @param {Row} script @param {Day[]} days @param {string} now
 * @param {string[]} [reported] due times that monitors have reported as missed
 * @returns {boolean[]} one for each day
 */
export function missedDays(script, days, now, reported = []) {
  const overdue = [...script.details, ...script.dismissed].filter((detail) => detail.problem === "overdue" && detail.due_at);
  const times = [...[...reported, ...overdue.map((detail) => detail.due_at)].map(Date.parse), ...scheduledMisses(script.schedule, days, Date.parse(now))];
  return days.map((day) => times.some((time) => Date.parse(day.start) <= time && time < Date.parse(day.end)));
}

/** @param {Row | undefined} schedule @param {Day[]} days @param {number} now @returns {number[]} */
function scheduledMisses(schedule, days, now) {
  if (schedule?.expectation !== "observed" || schedule.retired || !schedule.next_due) return [];
  const [next, grace] = [Date.parse(schedule.next_due), schedule.grace_seconds * 1000];
  const due = dueTimes(schedule, Date.parse(days[0].start), now - grace);
  const firstRun = Date.parse(days.find((day) => day.runs > 0)?.end ?? "");
  const earlier = due.filter((time) => firstRun <= time && time < next);
  // A run near midnight may be counted on the other day.
  const gaps = earlier.filter((time) => days.every((day) => !day.runs || Date.parse(day.end) < time - grace - CLOCK_CHANGE || Date.parse(day.start) > time + grace + CLOCK_CHANGE));
  // Many gaps mean that the script had another schedule then.
  return [...(gaps.length <= 1 + earlier.length / 10 ? gaps : []), ...due.filter((time) => time >= next)];
}

/**
 * At most one due time a day. None for schedules by the month, and for long intervals none before the next run.
 * @param {Row} schedule @param {number} from @param {number} until
 */
function dueTimes({ cron, interval_seconds: interval, next_due: nextDue, time_zone: timeZone }, from, until) {
  const weekdays = /^\S+ \S+ \* \* (\*|[\d,-]+)$/.exec(cron ?? "")?.[1] ?? (interval ? "*" : "");
  if (!weekdays) return [];
  const ranges = weekdays.replace("*", "0-6").split(",").map((range) => range.split("-").map(Number));
  const weekday = new Intl.DateTimeFormat("en", { timeZone, weekday: "long" });
  const [next, step] = [Date.parse(nextDue), Math.max(cron ? 0 : interval * 1000, DAY)];
  const times = [];
  for (let time = step > DAY ? next : next + Math.ceil((from - next) / DAY) * DAY; time <= until; time += step) {
    const number = WEEKDAYS.indexOf(weekday.format(time));
    if (ranges.some(([first, last = first]) => first <= number && number <= last)) times.push(time);
  }
  return times;
}
