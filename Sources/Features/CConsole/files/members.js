// The notes of an event as a flat list of named values.

import { elements, isStructure, noteLine, noteSources } from "./json.js";

/** @typedef {import("./api.js").Row} Row */
/**
 * `name` is for people, such as `items[2].price`; it is empty for a note that is no object. `path` is the name in the query
 * language, without positions. `source` is the value as JSON, and `note` the index of its note. Queries do not see the members
 * of JSON that was sent inside a text, so those are not `isSearchable`.
 * @typedef {{ name: string, path: string, source: string, note: number, isSearchable: boolean }} Member
 */

/** Deeper values stay JSON. */
const MAXIMUM_DEPTH = 6;

/** @param {string} name */
const pathPart = (name) => (/^[\p{L}\p{N}_-]+$/u.test(name) ? name : `"${name.replaceAll('"', '""')}"`);

/** @param {Member} member @param {number} depth @returns {Member[]} */
function flatten(member, depth) {
  const { name, path, source } = member;
  const parts = depth < MAXIMUM_DEPTH && /^[[{]/.test(source) ? elements(source) : [];
  if (source.startsWith("[") && parts.some((part) => part.startsWith("{"))) {
    return parts.flatMap((part, index) => flatten({ ...member, name: `${name}[${index + 1}]`, source: part }, depth + 1));
  }
  if (!source.startsWith("{") || !parts.length) return [member];
  return parts.flatMap((part, index) => {
    if (index % 2) return [];
    const own = JSON.parse(part);
    return flatten({ ...member, name: name ? `${name}.${own}` : own, path: `${path && `${path}.`}${pathPart(own)}`, source: parts[index + 1] }, depth + 1);
  });
}

/** @param {Row} row @returns {Member[]} */
export function noteMembers(row) {
  return noteSources(row).flatMap((source, note) => {
    const isInText = source.startsWith('"') && isStructure(JSON.parse(source));
    return flatten({ name: "", path: "", source: isInText ? JSON.parse(source).trim() : source, note, isSearchable: !isInText }, 0);
  });
}

/**
 * A member's value for one line. Numbers keep their digits.
 * @param {Member} member
 */
export function valueText({ source }) { return noteLine(source); }

/**
 * A member's name in lower case and without underscores, as the server compares names.
 * @param {string} name
 */
export function plainName(name) { return name.toLowerCase().replaceAll("_", ""); }
