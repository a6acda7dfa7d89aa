// What is looked for: in the address, as chips, and as the API's filters. The address has all of it, so a link shows the
// same tomorrow.

import { Refusal, search } from "./api.js";
import { make } from "./dom.js";
import { quote, readTerms, shortName } from "./syntax.js";
import { duration, moment, whole } from "./time.js";

/**
 * `text` is in the query language. `filters` are the chips: the API's filters, `text:` for its `search.term`, and `as_of:`.
 * `time` is the moment from which relative times count, once a search has fixed it.
 * `columns` are the list's extra ones, such as `notes.price`.
 * @typedef {{ text: string, filters: string[], time?: string, columns?: string[] }} Query
 */

const VALUE_FILTER = /^(not_)?(script_name|host_name|file_name|application|updated_in|unique_id|outcome):(.*)$/s;

/** @type {Record<string, string>} */
const NAMES = {
  script_name: "script", host_name: "host", file_name: "file", application: "application",
  updated_in: "updated in", unique_id: "ID", since: "started from", until: "started before",
  recorded_since: "recorded from", recorded_until: "recorded before", longer_than: "longer than",
  shorter_than: "shorter than",
};

/** @param {URLSearchParams} parameters @returns {Query} */
export function readQuery(parameters) {
  // Links from before the query language have a literal text in `q`.
  const filters = [...parameters.getAll("f"), ...(parameters.get("q") ? [`text:${parameters.get("q")}`] : [])];
  return filters.reduce(adding, { text: parameters.get("query") ?? "", filters: [], columns: [...new Set(parameters.getAll("column"))] });
}

/** @param {Query} query @param {string} [page] */
export function address(query, page = "events") {
  const parameters = new URLSearchParams();
  if (query.text) parameters.set("query", query.text);
  for (const filter of query.filters) parameters.append("f", filter);
  for (const column of query.columns ?? []) parameters.append("column", column);
  const text = parameters.toString();
  return `#/${page}${text ? `?${text}` : ""}`;
}

/**
 * The query with another filter; one that says the opposite, or another time or text, goes.
 * @param {Query} query @param {string} filter @returns {Query}
 */
export function adding(query, filter) {
  const name = filter.split(":")[0];
  const rest = filter.slice(name.length);
  const isSingle = /(since|until|longer_than|shorter_than|text|as_of)$/.test(name);
  const opposite = name.startsWith("not_") ? name.slice(4) + rest : `not_${name}${rest}`;
  return {
    text: query.text, columns: query.columns,
    filters: [...query.filters.filter((other) => other !== filter && other !== opposite
      && !(isSingle && other.startsWith(`${name}:`))), filter],
  };
}

/** @param {Query} query @param {string} filter @returns {Query} */
export function removing(query, filter) {
  return { text: query.text, columns: query.columns, filters: query.filters.filter((other) => other !== filter) };
}

/** @param {string} filter */
export const isAsOf = (filter) => filter.startsWith("as_of:");

/**
 * The past time or sequence that the search is about, if any.
 * @param {Query} query
 */
export function asOf(query) { return query.filters.find(isAsOf)?.slice("as_of:".length) || undefined; }

/**
 * A link may have a date or a local time instead, which only the server can place.
 * @param {string} text
 */
const isInstant = (text) => text.endsWith("Z") && !isNaN(Date.parse(text));

/** @param {string} filter */
export function words(filter) {
  if (filter === "running") return "not finished";
  if (filter === "finished") return "finished";
  const colon = filter.indexOf(":");
  if (colon < 0) return filter;
  let name = filter.slice(0, colon);
  const value = filter.slice(colon + 1);
  if (name === "as_of") return `as of ${/^\d+$/.test(value) ? `entry ${value}` : isInstant(value) ? whole(value) : value}`;
  const isNot = name.startsWith("not_");
  if (isNot) name = name.slice(4);
  const shown = /(since|until)$/.test(name) ? moment(value) : name.endsWith("than") ? duration(Number(value)) : value;
  return `${isNot ? "not " : ""}${NAMES[name] ?? name}: ${shown || "(none)"}`;
}

/**
 * The query with the text that is in the search box now, which may not have been searched for yet.
 * @param {Query} query @returns {Query}
 */
export function withTypedText(query) {
  const box = document.getElementById("search");
  return box instanceof HTMLInputElement ? { text: box.value.trim(), filters: query.filters, columns: query.columns } : query;
}

/**
 * A chip with a button that takes the filter away.
 * @param {Query} query @param {string} filter
 */
export function chip(query, filter) {
  const text = words(filter);
  return make("span", { class: filter.startsWith("not_") ? "chip not" : "chip", title: text }, make("span", null, text),
    make("button", { type: "button", "aria-label": `Remove ${text}`, onclick: () => { location.hash = address(removing(withTypedText(query), filter)); } }, "×"));
}

/**
 * Whether events are looked for by when they started, which is shown then.
 * @param {Query} query
 */
export function isByStart(query) { return query.filters.some((filter) => /^(since|until):/.test(filter)); }

/**
 * Sorts the chips into those that the API takes as filters, and terms of the language for the rest. Several values of one
 * name mean either, and a stream or an export takes each filter only once.
 * @param {Query} query
 */
function translate({ filters: chips }) {
  /** @type {Map<string, string[]>} */
  const groups = new Map();
  const filters = chips.filter((filter) => {
    const [, not = "", name, value] = VALUE_FILTER.exec(filter) ?? [];
    const isPlain = !name || (value && name !== "outcome" && !chips.some((other) => other !== filter && other.startsWith(`${not}${name}:`)));
    if (isPlain) return true;
    const field = `${not && "-"}${shortName(name)}`;
    // Counts list a missing attribute as the empty value.
    groups.set(field, [...(groups.get(field) ?? []), value ? quote(value) : '"" OR NOT *']);
    return false;
  });
  return { filters, terms: [...groups].map(([field, values]) => `${field}:(${values.join(" OR ")})`) };
}

/**
 * The query without the chips that become terms of the language.
 * @param {Query} query @returns {Query}
 */
export function withoutTerms(query) { return { text: query.text, columns: query.columns, filters: translate(query).filters }; }

/**
 * As parameters of a search or a count.
 * @param {Query} query
 */
export function bodyParameters(query) {
  const { filters, terms } = translate(query);
  const text = query.text.trim();
  const q = (text && terms.length ? [`(${text})`, ...terms].join(" ") : text || terms.join(" ")) || undefined;
  return {
    q, query_time: q && query.time, "search.term": filters.find((filter) => filter.startsWith("text:"))?.slice("text:".length),
    as_of: asOf(query), filters: filters.filter((filter) => !filter.startsWith("text:") && !isAsOf(filter)),
  };
}

/**
 * As parameters of a replay or an export, where `until` is an entry's number.
 * @param {Query} query
 */
export function replayParameters(query) {
  const { filters, ...others } = bodyParameters(query);
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(others)) if (value) parameters.set(name, value);
  for (const filter of filters) {
    const colon = filter.indexOf(":");
    const name = colon < 0 ? filter : filter.slice(0, colon);
    parameters.set(name === "until" ? "until_time" : name, colon < 0 ? "true" : filter.slice(colon + 1));
  }
  return parameters;
}

/**
 * Has the server parse the text alone, if terms will be added to it: they could hide its syntax error, or move it.
 * @param {Query} query @param {AbortSignal} signal
 */
export async function validate(query, signal) {
  if (!query.text || !translate(query).terms.length) return;
  await search({ q: query.text, filters: ["recorded_until:1971-01-01T00:00:00Z"], "page.size": 1 }, signal).catch((error) => {
    if (!(error instanceof Refusal) || error.queryError) throw error;
  });
}

/**
 * A replay has every revision that matches, so it cannot show that a run has stopped matching. If the search asks for
 * runs that are not over, this wider one has their later revisions.
 * @param {Query} query @returns {Query | undefined}
 */
export function laterRevisions(query) {
  const asksForState = (/** @type {string} */ filter) => /^(running$|(not_)?outcome:)/.test(filter);
  const terms = readTerms(bodyParameters(query).q ?? "");
  const isOpen = query.filters.includes("running") || terms.some(({ field, parts, isNegated }) =>
    (isNegated ? ["outcome", "duration"].includes(field) : field === "outcome" && parts[0].toLowerCase() === "running"));
  return isOpen ? { text: "", filters: query.filters.filter((filter) => !asksForState(filter) && !filter.startsWith("text:")) } : undefined;
}
