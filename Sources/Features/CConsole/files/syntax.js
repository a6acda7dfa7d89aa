// The terms of a query as they are written, for completing and highlighting. Only the server parses and evaluates it.

/**
 * `field` is the short name, or "" for text. `path` has the names after `notes.`. `parts` are the texts between wildcards,
 * without quotes. The value stands from `valueStart` to `end`.
 * @typedef {{ field: string, path: string[], parts: string[], isNegated: boolean, start: number, valueStart: number, end: number }} Term
 */

/**
 * Fields with their long names, which are also the members of a row.
 * @type {Record<string, string>}
 */
export const FIELDS = {
  script: "script_name", host: "host_name", file: "file_name", outcome: "outcome", duration: "duration", started: "start_time",
  recorded: "recorded_at", notes: "notes", updated_in: "updated_in", application: "application", id: "unique_id",
};

const OPERATOR = /^(AND|OR|NOT)(?=[\s()"]|$)/;
const FIELD = /^([a-z_]+)((?:\.(?:"(?:[^"]|"")*"|[^\s.:)"]+))*):(?!:|\/\/)/i;
const QUOTED = /^"((?:[^"]|"")*)"?/;

/** @param {string} name short or long */
export function shortName(name) {
  return Object.keys(FIELDS).find((field) => field === name || FIELDS[field] === name) ?? "";
}

/**
 * The value or phrase that stands for exactly this text.
 * @param {string} text
 */
export function quote(text) {
  return /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u.test(text) && !OPERATOR.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
}

/** @param {string} text that starts with a quote */
function unquote(text) {
  const [written, content] = QUOTED.exec(text) ?? ["", ""];
  return { length: written.length, content: content.replaceAll('""', '"') };
}

/**
 * Reads a word, a phrase or a value. A quote that is not closed reaches to the end, as while somebody types.
 * @param {string} text @param {number} start @param {boolean} isValue values may have quoted pieces anywhere
 */
function readParts(text, start, isValue) {
  const parts = [""];
  let [end, depth] = [start, 0];
  while (end < text.length && !/\s/.test(text[end]) && (text[end] !== ")" || depth > 0)) {
    if (text[end] === '"' && (isValue || ["", "*"].includes(text.slice(start, end)))) {
      const { length, content } = unquote(text.slice(end));
      parts[parts.length - 1] += content;
      end += length;
      if (!isValue) break;
    } else {
      depth += Number(text[end] === "(") - Number(text[end] === ")");
      if (text[end] === "*") parts.push(""); else parts[parts.length - 1] += text[end];
      end += 1;
    }
  }
  return { parts, end };
}

/**
 * The terms of any text, valid or not. If it ends where a term may begin, the last one is empty.
 * @param {string} text @returns {Term[]}
 */
export function readTerms(text) {
  /** @type {Term[]} */
  const terms = [];
  /** What the open parentheses pass on to their terms. */
  const groups = [{ field: "", path: /** @type {string[]} */ ([]), isNegated: false }];
  let next = { ...groups[0] };
  for (let offset = 0; offset <= text.length;) {
    const rest = text.slice(offset);
    const operator = OPERATOR.exec(rest)?.[0] ?? /^(?:[\s()]|-(?![\s)-]|$))/.exec(rest)?.[0];
    if (operator) {
      if (operator === "NOT" || operator === "-") next.isNegated = !next.isNegated;
      if (operator === "(") groups.push({ ...next });
      if (operator === ")") {
        if (groups.length > 1) groups.pop();
        next = { ...groups[groups.length - 1] };
      }
      offset += operator.length;
      continue;
    }
    const [prefix, name, path] = (!next.field && FIELD.exec(rest)) || ["", "", ""];
    const field = shortName(name.toLowerCase());
    const valueStart = offset + (field ? prefix.length : 0);
    if (field) {
      const names = path.match(/"(?:[^"]|"")*"|[^.]+/g) ?? [];
      next = { ...next, field, path: names.map((part) => (part.startsWith('"') ? unquote(part).content : part)) };
      if (text[valueStart] === "(") {
        offset = valueStart;
        continue;
      }
    }
    const { parts, end } = readParts(text, valueStart, next.field !== "");
    terms.push({ ...next, parts, start: offset, valueStart, end });
    if (end === text.length) break;
    next = { ...groups[groups.length - 1] };
    offset = end;
  }
  return terms;
}
