// The text of a token: `dbk_KIND_ID_SECRET`. Its ID is public, and is all that the console shows or looks for.

/** @typedef {import("./api.js").Row} Row */

/** Digits of an ID that lists show. */
const SHOWN_DIGITS = 8;

/** @param {Row} token */
export const tokenStart = ({ kind, id }) => `dbk_${kind}_${id.slice(0, SHOWN_DIGITS)}…`;

/** @param {string} id */
export const tokenAddress = (id) => `#/token/${id}`;

/**
 * The user or token that wrote a row. Tokens can share a name, so the start of the ID follows. Not every reader is told the name.
 * @param {Row} row @returns {string}
 */
export function sender({ written_by: writer = "", written_by_name: name }) {
  return name && /^[0-9a-f]{16}$/.test(writer) ? `${name} (${writer.slice(0, SHOWN_DIGITS)})` : name || writer;
}

/**
 * The IDs, whole or begun, of the tokens in a text.
 * @param {string} text
 */
export const idsIn = (text) => [...text.matchAll(/dbk_[a-z]+_([0-9a-f]{1,16})/g)].map((match) => match[1]);

/** @param {string} text */
export const withoutSecrets = (text) => text.replace(/(dbk_[a-z]+_[0-9a-f]{16}_)[\w-]+/g, "$1");

/** Removes secrets from search boxes as they are entered, because a search goes into the address and to the server. */
export function guardSearchBoxes() {
  addEventListener("input", ({ target }) => {
    if (!(target instanceof HTMLInputElement) || !target.matches("#search, [type=search]")) return;
    if (withoutSecrets(target.value) !== target.value) target.value = withoutSecrets(target.value);
  }, { capture: true });
}
