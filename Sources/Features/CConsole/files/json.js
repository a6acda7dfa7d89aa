// Reads valid JSON as text. `JSON.parse` rounds long numbers, drops trailing zeros and reorders members with numeric names.

/** @typedef {import("./api.js").Row} Row */

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;
/** Deeper values are indented no further. */
const MAXIMUM_INDENT = 20;

/** @param {string} token */
const opens = (token) => token === "{" || token === "[";
/** @param {string} token */
const closes = (token) => token === "}" || token === "]";

/**
 * The source text of each element of an array. For an object: of each name, followed by that of its value.
 * @param {string} source
 */
export function elements(source) {
  /** @type {string[]} */
  const found = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index = 0 } of source.matchAll(TOKEN)) {
    if (depth === 1) start = index;
    depth += Number(opens(token)) - Number(closes(token));
    const isValueEnd = depth === 1 && !opens(token) && token !== "," && token !== ":";
    if (isValueEnd) found.push(source.slice(start, index + token.length));
  }
  return found;
}

/**
 * The source text of an object's member; empty if it has none of that name.
 * @param {string} source @param {string} name
 */
export function member(source, name) {
  const parts = elements(source);
  return parts.find((_, index) => index % 2 === 1 && parts[index - 1] === `"${name}"`) ?? "";
}

/**
 * The source text of each note of a row.
 * @param {Row} row from `search`, `lines` or `list`
 */
export function noteSources(row) { return row.notes ? elements(member(row.source, "notes")) : []; }

/**
 * The same JSON, indented, and without escapes that it does not need.
 * @param {string} source
 */
export function indented(source) {
  let [text, depth, previous] = ["", 0, ""];
  for (const [token] of source.matchAll(TOKEN)) {
    depth -= Number(closes(token));
    if (previous === "," || opens(previous) !== closes(token)) text += `\n${"  ".repeat(Math.min(depth, MAXIMUM_INDENT))}`;
    text += token.startsWith('"') ? JSON.stringify(JSON.parse(token)) : token === ":" ? ": " : token;
    depth += Number(opens(token));
    previous = token;
  }
  return text;
}

/**
 * A note in full: a text with its line breaks, which FileMaker writes as carriage returns, or else indented JSON.
 * @param {string} source @returns {string}
 */
export function noteText(source) { return source.startsWith('"') ? JSON.parse(source).replace(/\r\n?/g, "\n") : indented(source); }

/**
 * A note for one line of a list, without escapes. JSON that was sent inside a text is decoded too.
 * @param {string} source
 */
export function noteLine(source) {
  const text = source.startsWith('"') ? JSON.parse(source) : source;
  if (text !== source && !isStructure(text)) return text;
  return (text.match(TOKEN) ?? []).map((/** @type {string} */ token) => (token.startsWith('"') ? `"${JSON.parse(token)}"` : token)).join("");
}

/**
 * Whether a text is a JSON object or array.
 * @param {string} text
 */
export function isStructure(text) {
  try {
    return /^\s*[[{]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}
