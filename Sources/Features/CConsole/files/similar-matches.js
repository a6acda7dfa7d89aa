// What a search for plain words that finds nothing may have meant: other forms of its words, an event's ID, or only one of the words.

import { search } from "./api.js";
import { make } from "./dom.js";
import { needles } from "./highlight.js";
import { noteMembers } from "./members.js";
import { address, bodyParameters } from "./query.js";
import { eventAddress, notesLine } from "./rows.js";
import { quote } from "./syntax.js";
import { moment } from "./time.js";

/**
 * @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row
 * @typedef {{ text: string, title: string }} Guess a wider search, and what its events have in common
 */

const SHOWN_EVENTS = 5;
/** Words that are searched for one by one, at a request each. */
const SINGLE_WORDS = 4;
const SECONDS_PER_GUESS = 2;
/** Words of a question, which say nothing about the events that answer it. */
const FILLER = /^(?:who|what|which|when|where|why|how|did|does|has|have|is|are|was|were|the|an?|all|any|of|in|on|by|for|from|to|and|or|not|me|my|show|find)$/i;

/**
 * Words match in part, so "delet" finds "Delete", which "deleted" does not.
 * @param {string} word
 */
const stemOf = (word) => /^(\p{L}{4,}?)(?:ed|ing|ions?|e?s)$/iu.exec(word)?.[1] ?? word;

/** @param {string} typed @returns {Guess[][]} in rounds, the closest first; none unless it is plain words */
function guesses(typed) {
  if (!/^[\p{L}\p{N}][\p{L}\p{N}\s_.-]*\??$/u.test(typed)) return [];
  const words = typed.replace("?", "").split(/\s+/).filter((word) => word && !FILLER.test(word));
  // An excluded word must not become a wanted one.
  if (!words.length || /\s-|\bNOT\b/.test(typed)) return [];
  const containing = (/** @type {string[]} */ stems) => ({ text: stems.map(quote).join(" "), title: `Events with ${stems.map((stem) => `“${stem}”`).join(" and ")}` });
  const stems = [...new Set(words.map(stemOf))];
  // A word matches only a whole ID, so "48213" does not find the event "order-48213".
  const inID = { text: `id:*${words.map(quote).join("*")}*`, title: `Events with “${words.join(" ")}” in their ID` };
  return [[containing(stems), inID].filter(({ text }) => text !== typed), stems.length > 1 ? stems.slice(0, SINGLE_WORDS).map((stem) => containing([stem])) : []];
}

/**
 * The newest events of a guess; null without any. A guess that fails is dropped, because the user did not ask for it.
 * @param {Guess} guess @param {Query} typed @param {AbortSignal} signal
 */
async function tryGuess({ text, title }, typed, signal) {
  const query = { ...typed, text };
  const page = await search({ ...bodyParameters(query), "page.size": SHOWN_EVENTS, "sort.by": "recorded_at", "sort.order": "desc", "page.seconds": SECONDS_PER_GUESS }, signal).catch(() => null);
  if (!page?.results.length) return null;
  return make("div", { class: "similar" }, make("p", null, make("b", null, title), " · ", make("a", { href: address(query) }, "Show all")),
    make("ul", null, page.results.map((/** @type {Row} */ row) => make("li", null, make("a", { href: eventAddress(row.unique_id) }, `${row.script_name}: ${row.unique_id}`), " ",
      make("div", { class: "soft clamp" }, moment(row.start_time_utc ?? row.recorded_at), " · ", notesLine(row, noteMembers(row), needles(query)))))));
}

/** @param {Query} query that found nothing @param {AbortSignal} signal @returns {Promise<HTMLElement[]>} */
export async function similarMatches(query, signal) {
  for (const round of guesses(query.text.trim())) {
    const found = (await Promise.all(round.map((guess) => tryGuess(guess, query, signal)))).flatMap((part) => part ?? []);
    if (found.length) return found;
  }
  return [];
}
