// What may follow in the search box: fields, and the values that events have.

import { call, session } from "./api.js";
import { fold } from "./highlight.js";
import { FACETS } from "./sums.js";
import { FIELDS, quote, readTerms } from "./syntax.js";

/** @typedef {import("./api.js").Row} Row */
/**
 * `text` replaces what stands from `start` to `end`.
 * @typedef {{ label: string, hint: string, text: string, start: number, end: number }} Completion
 */

const SHOWN = 8;
/** Of each field, the most frequent ones. */
const VALUES = 1000;
const CACHE_MILLISECONDS = 60000;

/** @type {Record<string, string>} */
const HINTS = {
  script: "the script's name", host: "the computer's name", file: "the file's name", outcome: "ok, failed or running",
  duration: ">10m is over 10 minutes", started: ">-24h is the last day", recorded: "when Daybook received it", notes: "any text, or notes.order:48213",
  updated_in: "a label that the sender may add", application: "its short name", id: "the event's ID",
};
const TIMES = [[">-1h", "the last hour"], [">-24h", "the last day"], [">-7d", "the last week"]];
/**
 * Values that need no count, with hints.
 * @type {Record<string, string[][]>}
 */
const EXAMPLES = {
  outcome: [["failed", ""], ["ok", ""], ["running", ""]], started: TIMES, recorded: TIMES,
  duration: [[">10s", "over 10 seconds"], [">1m", "over a minute"], [">10m", "over 10 minutes"], ["<1s", "under a second"]],
};

/** @type {{ token: string, until: number, values: Promise<Record<string, Row[]>[]> } | null} */
let cache = null;

/**
 * A count that runs out of time has seen only the oldest events, so the last day is counted too.
 * @param {string} [q] @param {string[]} [filters] @returns {Promise<Record<string, Row[]>[]>}
 */
export async function countValues(q, filters = []) {
  const count = (/** @type {string[]} */ more) => call("audit_events_fmp/counts", { by: Object.keys(FACETS), q, filters: [...filters, ...more], percentiles: false, "page.size": VALUES, "page.seconds": 2 });
  const all = await count([]);
  return all.searched ? [(await count([`recorded_since:${new Date(Date.now() - 86400000).toISOString()}`])).values, all.values] : [all.values];
}

/** @param {string} attribute @returns {Promise<string[]>} */
async function knownValues(attribute) {
  if (!cache || cache.token !== session.token || cache.until < Date.now()) {
    cache = { token: session.token, until: Date.now() + CACHE_MILLISECONDS, values: countValues().catch(() => []) };
  }
  return valuesOf(await cache.values, attribute);
}

/** @param {Record<string, Row[]>[]} counts @param {string} attribute @returns {string[]} */
export function valuesOf(counts, attribute) { return [...new Set(counts.flatMap((values) => values[attribute].map((row) => row.value)))].filter(Boolean); }

/**
 * @param {string} text @param {number} caret
 * @param {boolean} isRequested by a key: then fields are offered before a letter is typed
 * @returns {Promise<Completion[]>}
 */
export async function complete(text, caret, isRequested) {
  const term = readTerms(text.slice(0, caret)).at(-1);
  if (!term || term.end < caret || term.path.length) return [];
  // The rest of the term goes too, unless a quote that is still open would take the terms after it along.
  const whole = readTerms(text).find((other) => other.start === term.start && other.valueStart === term.valueStart);
  const isOpen = !whole || text.slice(whole.valueStart, whole.end).split('"').length % 2 === 0;
  const [start, end] = [term.valueStart, isOpen ? caret : whole.end];
  const written = text.slice(start, caret);
  if (!term.field) {
    const fields = written || isRequested ? Object.keys(FIELDS).filter((field) => field.startsWith(written.toLowerCase())) : [];
    return fields.map((field) => ({ label: `${field}:`, hint: HINTS[field], text: `${field}:`, start, end }));
  }
  const space = end === text.length ? " " : "";
  if (EXAMPLES[term.field]) {
    return EXAMPLES[term.field].filter(([value]) => value.startsWith(written) && value !== written)
      .map(([value, hint]) => ({ label: value, hint, text: value + space, start, end }));
  }
  if (!(FIELDS[term.field] in FACETS)) return [];
  const pieces = term.parts.map((part) => fold(part).folded);
  const found = (await knownValues(FIELDS[term.field])).map((value) => ({ value, folded: fold(value).folded }))
    .filter(({ value, folded }) => pieces.every((piece) => folded.includes(piece)) && quote(value) !== written);
  found.sort((one, other) => Number(other.folded.startsWith(pieces[0])) - Number(one.folded.startsWith(pieces[0])));
  return found.slice(0, SHOWN).map(({ value }) => ({ label: value, hint: "", text: quote(value) + space, start, end }));
}
