// Schedules that people can state without cron: a time of day on every day, on weekdays or on one day of the week.

/** @typedef {{ time: string, days: string }} DailyTime such as "02:30", and the weekday field of a cron expression */

export const WEEKDAYS = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
export const [EVERY_DAY, WORKDAYS] = ["*", "1-5"];

/** @param {string | undefined} cron @returns {DailyTime | undefined} undefined for any other kind of schedule */
export function readDailyTime(cron) {
  const [, minute, hour, days] = /^([0-5]?\d) ([01]?\d|2[0-3]) \* \* (\*|1-5|MON-FRI|[0-6])$/i.exec(cron ?? "") ?? [];
  return days ? { time: `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}`, days: /^MON/i.test(days) ? WORKDAYS : days } : undefined;
}

/** @param {DailyTime} daily @returns {string} "" without a time */
export function dailyCron({ time, days }) {
  const [hour, minute] = time.split(":").map(Number);
  return time && `${minute} ${hour} * * ${days}`;
}

/**
 * Such as "Monday to Friday at 06:00".
 * @param {string} cron
 */
export function cronText(cron) {
  const daily = readDailyTime(cron);
  const hourly = /^([0-5]?\d) \* \* \* \*$/.exec(cron)?.[1];
  if (hourly) return `every hour at minute ${Number(hourly)}`;
  if (!daily) return `by the cron expression “${cron.replaceAll(" ", "\u00a0")}”`;
  return `${daily.days === WORKDAYS ? "Monday to Friday" : `every ${WEEKDAYS[Number(daily.days)] ?? "day"}`} at ${daily.time}`;
}
