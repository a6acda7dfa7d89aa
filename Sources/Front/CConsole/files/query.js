// What is looked for: in the address, as chips, and as the API's filters. The address has all of it, so a link shows the
// same tomorrow.

import { make } from "./dom.js";
import { duration, moment } from "./time.js";

/** @typedef {{ text: string, filters: string[] }} Query */

/** @type {Record<string, string>} */
const NAMES = {
  script_name: "script", host_name: "host", file_name: "file", application: "application",
  updated_in: "updated in", unique_id: "ID", since: "started from", until: "started before",
  recorded_since: "recorded from", recorded_until: "recorded before", longer_than: "longer than",
  shorter_than: "shorter than",
};

/** @param {URLSearchParams} parameters @returns {Query} */
export function readQuery(parameters) {
  return { text: parameters.get("q") ?? "", filters: parameters.getAll("f") };
}

/** @param {Query} query @param {string} [page] */
export function address(query, page = "events") {
  const parameters = new URLSearchParams();
  if (query.text) parameters.set("q", query.text);
  for (const filter of query.filters) parameters.append("f", filter);
  const text = parameters.toString();
  return `#/${page}${text ? `?${text}` : ""}`;
}

/**
 * The query with another filter; one that says the opposite, or another time, goes.
 * @param {Query} query @param {string} filter @returns {Query}
 */
export function adding(query, filter) {
  const name = filter.split(":")[0];
  const rest = filter.slice(name.length);
  const isTime = /(since|until|longer_than|shorter_than)$/.test(name);
  const opposite = name.startsWith("not_") ? name.slice(4) + rest : `not_${name}${rest}`;
  return {
    text: query.text,
    filters: [...query.filters.filter((other) => other !== filter && other !== opposite
      && !(isTime && other.startsWith(`${name}:`))), filter],
  };
}

/** @param {Query} query @param {string} filter @returns {Query} */
export function removing(query, filter) {
  return { text: query.text, filters: query.filters.filter((other) => other !== filter) };
}

/** @param {string} filter */
export function words(filter) {
  if (filter === "running") return "no stop yet";
  if (filter === "finished") return "finished";
  const colon = filter.indexOf(":");
  let name = filter.slice(0, colon);
  const value = filter.slice(colon + 1);
  const isNot = name.startsWith("not_");
  if (isNot) name = name.slice(4);
  const shown = /(since|until)$/.test(name) ? moment(value) : name.endsWith("than") ? duration(Number(value)) : value;
  return `${isNot ? "not " : ""}${NAMES[name] ?? name}: ${shown}`;
}

/**
 * A chip with a button that takes the filter away.
 * @param {Query} query @param {string} filter
 */
export function chip(query, filter) {
  const text = words(filter);
  return make("span", { class: filter.startsWith("not_") ? "chip not" : "chip", title: text }, make("span", null, text),
    make("button", { type: "button", "aria-label": `Remove ${text}`, onclick: () => { location.hash = address(removing(query, filter)); } }, "×"));
}

/**
 * Whether events are looked for by when they started, which is shown then.
 * @param {Query} query
 */
export function isByStart(query) { return query.filters.some((filter) => /^(since|until):/.test(filter)); }

/**
 * Whether an event meets the filters that compare values. A stream takes one of each name, a search many.
 * @param {Query} query @param {Record<string, any>} row
 */
export function meets(query, row) {
  return query.filters.every((filter) => {
    if (filter === "running") return !row.stop_time;
    const [, not, name, value] = /^(not_)?(script_name|host_name|file_name|application|updated_in):(.*)$/s.exec(filter) ?? [];
    return !name || ((row[name] ?? "") === value) === !not;
  });
}

/**
 * As parameters of a stream of revisions, of which `meets` judges the rest: a run without a stop may have one in its
 * next revision.
 * @param {Query} query
 */
export function streamParameters(query) {
  return replayParameters({ ...query, filters: query.filters.filter((filter) => filter !== "running") });
}

/**
 * As parameters of a replay or an export, where `until` is an entry's number.
 * @param {Query} query
 */
export function replayParameters(query) {
  const parameters = new URLSearchParams();
  if (query.text) parameters.set("search.term", query.text);
  for (const filter of query.filters) {
    const colon = filter.indexOf(":");
    const name = colon < 0 ? filter : filter.slice(0, colon);
    parameters.set(name === "until" ? "until_time" : name, colon < 0 ? "true" : filter.slice(colon + 1));
  }
  return parameters;
}
