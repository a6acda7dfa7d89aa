// Marks what a query asked for in the rows that the server found. It decides nothing about which rows are shown.

import { make } from "./dom.js";
import { FIELDS, readTerms } from "./syntax.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./dom.js").Child} Child */

/** Characters of a text without a match, of which the table shows one line. */
const LINE = 300;
/** Characters of an excerpt around a match, and the most that stand before the match. */
const EXCERPT = 160;
const CONTEXT = 60;
/** In one text. Later matches stay unmarked. */
const MARKS = 50;

/**
 * A character without case, and with its accent after it.
 * @param {string} character
 */
function foldCharacter(character) {
  return character < "\x80" || character === "ı" ? character.toLowerCase() : character.toLowerCase().toUpperCase().toLowerCase().normalize("NFD");
}

/**
 * The text as the server compares it. `offsets` leads from each of its units back to the text; ASCII needs none.
 * @param {string} text @returns {{ folded: string, offsets?: number[] }}
 */
export function fold(text) {
  if (!/[\x80-\uffff]/.test(text)) return { folded: text.toLowerCase() };
  /** @type {number[]} */
  const offsets = [];
  let [folded, offset] = ["", 0];
  for (const character of text) {
    folded += foldCharacter(character);
    while (offsets.length < folded.length) offsets.push(offset);
    offset += character.length;
  }
  return { folded, offsets };
}

/**
 * What a term looks like in a row.
 * @param {import("./syntax.js").Term} term
 */
function spellings({ field, path, parts }) {
  if (!field) return [parts.join("*").replace(/^[*:]+|\*+$/g, "")];
  if (!path.length) return parts;
  const name = path[path.length - 1];
  const value = /^[<>]/.test(parts[0]) ? "" : parts[0];
  // As JSON, and as the list of events writes a member.
  return value ? [`"${name}":${value}`, `"${name}":"${value}`, `"${name}":[`, `${name}: ${value}`] : [`"${name}":`, `${name}:`];
}

/** @type {WeakMap<Query, Record<string, string[]>>} */
const needlesByQuery = new WeakMap();

/**
 * The folded texts to mark in each member of a row.
 * @param {Query} query
 */
export function needles(query) {
  let known = needlesByQuery.get(query);
  if (!known) {
    const terms = readTerms(query.text).filter((term) => !term.isNegated);
    const phrases = query.filters.filter((filter) => filter.startsWith("text:")).map((filter) => filter.slice("text:".length));
    known = Object.fromEntries(["script", "host", "file", "updated_in", "notes"].map((field) => [FIELDS[field],
      [...phrases, ...terms.filter((term) => !term.field || term.field === field).flatMap(spellings)].filter(Boolean).map((text) => fold(text).folded)]));
    needlesByQuery.set(query, known);
  }
  return known;
}

/**
 * Where the needles are, in order and without overlaps.
 * @param {string} text @param {string[]} wanted @returns {[number, number][]}
 */
export function matches(text, wanted) {
  if (!wanted.length) return [];
  const { folded, offsets } = fold(text);
  /** @type {[number, number][]} */
  const found = [];
  for (const needle of wanted) {
    for (let start = folded.indexOf(needle), count = 0; start >= 0 && count < MARKS; start = folded.indexOf(needle, start + needle.length), count += 1) {
      let end = start + needle.length;
      // Half of ß marks all of it.
      while (offsets && offsets[end] === offsets[end - 1]) end += 1;
      found.push(offsets ? [offsets[start], offsets[end] ?? text.length] : [start, end]);
    }
  }
  /** @type {[number, number][]} */
  const ranges = [];
  for (const range of found.sort((one, other) => one[0] - other[0])) {
    const last = ranges.at(-1);
    if (last && range[0] <= last[1]) last[1] = Math.max(last[1], range[1]); else ranges.push(range);
  }
  return ranges.slice(0, MARKS);
}

/**
 * @param {string} text @param {[number, number][]} ranges none before `from`
 * @param {number} from @param {number} until @returns {Child[]}
 */
function markRanges(text, ranges, from, until) {
  /** @type {Child[]} */
  const parts = [];
  let offset = from;
  for (const [start, end] of ranges.filter(([first]) => first < until)) {
    parts.push(text.slice(offset, start), make("mark", null, text.slice(start, Math.min(end, until))));
    offset = Math.min(end, until);
  }
  return [...parts, text.slice(offset, until)];
}

/** @param {string} text @param {string[]} wanted */
export function marked(text, wanted) { return markRanges(text, matches(text, wanted), 0, text.length); }

/**
 * A part of a long text that shows its first match, or else its beginning.
 * @param {string} text @param {string[]} wanted
 */
export function excerpt(text, wanted) {
  const ranges = matches(text, wanted);
  const [first] = ranges;
  let from = first ? Math.max(0, first[0] - CONTEXT) : 0;
  // At a word, if one begins before the match.
  if (first && from) from += text.slice(from, first[0]).indexOf(" ") + 1;
  // Not between the halves of a character.
  const whole = (/** @type {number} */ offset) => offset + Number(/[\udc00-\udfff]/.test(text.charAt(offset)));
  const until = whole(from + (first ? EXCERPT : LINE));
  return [from > 0 && "… ", ...markRanges(text, ranges, whole(from), until), until < text.length && " …"];
}
