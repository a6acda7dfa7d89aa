// Searches that the user has saved under a name. They are kept in this browser only.

import { storageKey } from "./api.js";
import { make, say } from "./dom.js";
import { isEdge, periodFilters, periodName, periodWords } from "./period.js";
import { address, withTypedText, words } from "./query.js";

/** @typedef {import("./query.js").Query} Query */
/**
 * `period` names one that moves with time, such as "Last 7 days". A fixed one is in `filters`.
 * @typedef {{ name: string, text: string, filters: string[], period: string, columns?: string[] }} SavedSearch
 */

/** Another one is refused. */
const MAXIMUM_SEARCHES = 100;
const MAXIMUM_NAME_LENGTH = 60;

/** @returns {SavedSearch[]} without whatever else the storage holds */
function load() {
  const isText = (/** @type {unknown} */ value) => typeof value === "string";
  try {
    return JSON.parse(localStorage.getItem(storageKey("searches")) ?? "[]")
      .filter((/** @type {SavedSearch} */ search) => Array.isArray(search?.filters) && Array.isArray(search.columns ?? [])
        && [search.name, search.text, search.period, ...search.filters, ...search.columns ?? []].every(isText));
  } catch {
    return [];
  }
}

/** @param {SavedSearch[]} searches */
function store(searches) { localStorage.setItem(storageKey("searches"), JSON.stringify(searches)); }

/**
 * Links to the saved searches, and the button that saves this one.
 * @param {Query} query
 */
export function savedSearches(query) {
  const element = make("span", { class: "contents" });
  const remove = (/** @type {string} */ name) => {
    store(load().filter((search) => search.name !== name));
    say(`Deleted the saved search “${name}”`);
    draw();
  };
  const draw = () => element.replaceChildren(...load().map(({ name, text, filters, period, columns }) => make("span", { class: "saved" },
    make("a", { href: address({ text, filters: [...filters, ...periodFilters(period)], columns }), title: name }, name),
    make("button", { type: "button", "aria-label": `Delete the saved search ${name}`, title: "Delete", onclick: () => remove(name) }, "×"))),
  query.text || query.filters.length || query.columns?.length ? make("button", { type: "button", class: "link", onclick: () => askForName(withTypedText(query), draw) }, "Save this search") : "");
  draw();
  return element;
}

/** @param {Query} query @param {() => void} onSaved */
function askForName(query, onSaved) {
  const [edges, conditions] = [query.filters.filter(isEdge), query.filters.filter((filter) => !isEdge(filter))];
  // A month's name has its year, and is as fixed as its dates.
  const period = /\d{4}$/.test(periodName(query) ?? "") ? "" : periodName(query) ?? "";
  const description = [query.text, ...conditions.map(words), period || (edges.length > 0 && periodWords(edges))].filter(Boolean).join(", ");
  const input = /** @type {HTMLInputElement} */ (make("input", {
    id: "saved-name", required: true, pattern: ".*\\S.*", maxlength: MAXIMUM_NAME_LENGTH, value: [...description].slice(0, MAXIMUM_NAME_LENGTH).join(""), autocomplete: "off",
  }));
  const error = make("p", { class: "bad", role: "alert" });
  const save = (/** @type {Event} */ event) => {
    event.preventDefault();
    const name = input.value.trim();
    const others = load().filter((search) => search.name !== name);
    try {
      if (others.length >= MAXIMUM_SEARCHES) throw new Error(`There are ${MAXIMUM_SEARCHES} saved searches already. Delete one first.`);
      store([...others, { name, text: query.text, filters: period ? conditions : query.filters, period, columns: query.columns }]);
      dialog.close();
      onSaved();
    } catch (cause) {
      error.textContent = `The search was not saved. ${/** @type {Error} */ (cause).message}`;
    }
  };
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "save-search" }, make("form", { onsubmit: save },
    make("h1", { id: "save-search" }, "Save this search"), make("label", { for: "saved-name" }, "Name"), input,
    make("p", { class: "soft hint" }, "The search will be saved in this browser only. It replaces any saved search with the same name.", period && ` “${period}” will count from the day you open it.`), error,
    make("div", { class: "actions" }, make("button", { class: "main" }, "Save"), make("button", { type: "button", onclick: () => dialog.close() }, "Cancel")))));
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  dialog.showModal();
  input.select();
}
