// Shows the words in which an erasure's query matched, because *berg* also finds "Lindberg".
// Revisions are read by their sequence, so that neither the query nor an id gets into the log.

import { list } from "./api.js";
import { make, plural } from "./dom.js";
import { errorText } from "./forms.js";
import { marked, matches, needles } from "./highlight.js";
import { noteLine, noteSources } from "./json.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ text: string, wanted: string[], isInside: boolean, ids: Set<string> }} Match `isInside`: the words go beyond the query's text
 */

const EVENTS_READ = 100;
const PARALLEL_READS = 4;
const MATCHES_SHOWN = 30;
/** Characters of a word that are shown on each side of a match. */
const CONTEXT = 40;
const WORD_END = /(?:[\p{L}\p{M}\p{N}][._@+-]?)+$/u;
const WORD_START = /^(?:[._@+-]?[\p{L}\p{M}\p{N}])+/u;

/**
 * A random choice, because every n-th event could miss one of two kinds that alternate.
 * @param {string[]} ids
 */
function sample(ids) {
  const rest = [...ids];
  return ids.length <= EVENTS_READ ? ids : Array.from({ length: EVENTS_READ }, () => rest.splice(Math.floor(Math.random() * rest.length), 1)[0]);
}

/** @param {Row[]} rows @param {string} query @returns {Match[]} those inside words first */
function groupMatches(rows, query) {
  /** @type {Map<string, Match>} */
  const groups = new Map();
  const members = Object.entries(needles({ text: query, filters: [] }));
  for (const row of rows) {
    const texts = members.flatMap(([name, wanted]) => (name === "notes" ? noteSources(row).map(noteLine) : [row[name] ?? ""]).map((whole) => ({ whole, wanted })));
    for (const { whole, wanted } of texts) {
      for (const [start, end] of matches(whole, wanted)) {
        const before = WORD_END.exec(whole.slice(Math.max(0, start - CONTEXT), start))?.[0] ?? "";
        const after = WORD_START.exec(whole.slice(end, end + CONTEXT))?.[0] ?? "";
        const text = before + whole.slice(start, end) + after;
        const group = groups.get(text) ?? { text, wanted, isInside: Boolean(before || after), ids: new Set() };
        group.ids.add(row.unique_id);
        groups.set(text, group);
      }
    }
  }
  return [...groups.values()].sort((one, other) => Number(other.isInside) - Number(one.isInside) || other.ids.size - one.ids.size);
}

/** @param {Match} match */
function matchLine({ text, wanted, isInside, ids }) {
  const [example] = ids;
  return make("li", null, make("bdi", null, marked(text, wanted)), " in ", plural(ids.size, "event"), ", such as ",
    make("a", { href: `#/event/${encodeURIComponent(example)}`, target: "_blank" }, example), isInside && make("b", { class: "warn" }, " (inside a longer word)"));
}

/**
 * @param {string} query @param {string[]} ids that would be erased
 * @param {import("./erasure-search.js").Events} events @param {AbortSignal} signal
 */
export async function matchedWords(query, ids, events, signal) {
  const sequences = sample(ids).flatMap((id) => [...events.get(id) ?? []].slice(-1));
  /** @type {Row[]} */
  const rows = [];
  try {
    for (let start = 0; start < sequences.length; start += PARALLEL_READS) {
      const pages = await Promise.all(sequences.slice(start, start + PARALLEL_READS).map((sequence) => list(`/v1/events?from=${sequence}&until=${sequence + 1}`, signal)));
      rows.push(...pages.flat());
    }
  } catch (error) {
    if (signal.aborted) throw error;
    return make("p", { class: "warn" }, `What matched cannot be shown. ${errorText(error)}`);
  }
  const groups = groupMatches(rows, query);
  const unexplained = rows.length - new Set(groups.flatMap((group) => [...group.ids])).size;
  return make("details", { id: "matched", class: "listed", open: true },
    make("summary", null, rows.length < ids.length ? `What matched, in a random ${rows.length} of the events. The others may differ` : "What matched"),
    make("ul", { tabindex: "0" }, groups.slice(0, MATCHES_SHOWN).map(matchLine),
      groups.length > MATCHES_SHOWN && make("li", null, `and ${plural(groups.length - MATCHES_SHOWN, "other text")}`),
      unexplained > 0 && make("li", null, `${plural(unexplained, "event")} with no text to show, such as a match by ID or time`)));
}
