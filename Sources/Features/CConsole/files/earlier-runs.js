// An event's run beside the runs before it. Later runs are left out: they say nothing about what was normal then.

import { search, session } from "./api.js";
import { make, plural, withWholeDurations } from "./dom.js";
import { readOneNode } from "./outage.js";
import { isFailed } from "./outcome.js";
import { eventAddress, hasEnded, took } from "./rows.js";
import { duration, moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** Bars, including the event's own. */
const RUNS = 30;

/**
 * Runs of the same script, file, application and host that started and were recorded before this one; the oldest first.
 * @param {Row} row @param {AbortSignal} signal @returns {Promise<Row[]>}
 */
export async function readEarlierRuns(row, signal) {
  const fields = ["script_name", "file_name", "application", "host_name"];
  const filters = [...fields.filter((name) => row[name]).map((name) => `${name}:${row[name]}`), `until:${row.start_time_utc}`];
  const newest = (/** @type {string[]} */ more) => search({ filters: [...filters, ...more], "page.size": RUNS - 1, "sort.by": "recorded_at", "sort.order": "desc", "page.seconds": 5, view: "list" }, signal);
  const { results } = await (session.asksOneNode ? readOneNode({ text: "", filters }, new Set(), signal, row.sequence)
    : newest([`recorded_until:${row.recorded_at}`]).catch((error) => {
      // A wrong clock may have misdated the row. Then the start alone says what is earlier.
      if (error.fault?.attr !== "recorded_until") throw error;
      return newest([]);
    }));
  // No filter asks for an empty value.
  return results.filter((/** @type {Row} */ run) => run.unique_id !== row.unique_id && fields.every((name) => (run[name] ?? "") === (row[name] ?? "")))
    .slice(0, RUNS - 1).reverse().sort((/** @type {Row} */ one, /** @type {Row} */ other) => Date.parse(one.start_time_utc) - Date.parse(other.start_time_utc));
}

/** @param {Row[]} runs @returns {number[]} */
function durations(runs) { return runs.map((run) => run.duration_seconds).filter((seconds) => seconds !== undefined); }

/**
 * Sentences about the earlier runs. They give a range, because one figure would hide a slowdown.
 * @param {Row} row @param {Row[]} earlier @returns {Child[]}
 */
export function compareWithEarlier(row, earlier) {
  const seconds = durations(earlier);
  const [shortest, longest] = [duration(Math.min(...seconds)), duration(Math.max(...seconds))];
  const range = shortest !== longest ? `${shortest} to ${longest}` : seconds.length > 1 ? `${shortest} each` : shortest;
  return [...failureStreak([...earlier, row]), ...withWholeDurations(seconds.length ? ` The previous ${seconds.length > 1 ? `${seconds.length} finished runs` : "finished run"} took ${range}.` : "")];
}

/** @param {Row[]} runs that end with the event's own */
function failureStreak(runs) {
  let first = runs.length;
  while (first > 0 && isFailed(runs[first - 1])) first -= 1;
  const count = runs.length - first;
  if (!count) return [];
  if (count === 1) return first ? [" The previous run did not fail."] : [];
  return [" ", make("b", null, `${first ? "" : "At least "}${count} runs in a row failed`), ` (since ${moment(runs[first].start_time_utc)}).`];
}

/** @param {Row} row @param {Row[]} earlier */
export function runBars(row, earlier) {
  const runs = [...earlier, row];
  const longest = Math.max(...durations(runs), 0);
  const [failures, open] = [runs.filter(isFailed).length, runs.filter((run) => !hasEnded(run)).length];
  const bars = runs.map((run) => {
    const text = `${moment(run.start_time_utc)}: ${took(run)}${isFailed(run) ? ", failed" : ""}`;
    const bar = make("a", { href: eventAddress(run.unique_id), class: !hasEnded(run) ? "open" : isFailed(run) ? "failed" : "", title: text, "aria-label": text, "aria-current": run === row && "true" });
    if (hasEnded(run)) bar.style.height = `${longest ? Math.round((Math.max(run.duration_seconds ?? 0, 0) / longest) * 100) : 0}%`;
    return make("li", null, bar);
  });
  const outcomes = [failures ? `${failures} failed` : "None failed", open && `${open} not finished`];
  return make("figure", { class: "runs" }, make("ol", { "aria-label": "Durations of this run and earlier ones" }, bars), make("figcaption", null,
    make("span", null, `Durations of this run and ${plural(earlier.length, "earlier run")} on ${row.host_name}`), make("span", null, outcomes.filter(Boolean).join(", "))));
}
