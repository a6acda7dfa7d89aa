// The table, the heading and the question that most pages have.

import { find, make } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * @param {string[]} titles @param {(Child | Child[])[][]} rows @param {string} empty
 */
export function table(titles, rows, empty) {
  if (!rows.length) return make("p", { class: "empty" }, empty);
  return make("table", { class: "list" }, make("thead", null, make("tr", null, titles.map((title) => make("th", null, title || make("span", { class: "unseen" }, "Actions"))))),
    make("tbody", null, rows.map((cells) => make("tr", null, cells.map((cell, column) => make("td", { class: "wrap", "data-title": titles[column] }, cell))))));
}

/** @param {string} title @param {string} lead @param {Child[]} parts */
export function show(title, lead, ...parts) {
  document.title = `${title} – Daybook`;
  find("main").replaceChildren(make("h1", null, title), make("p", { class: "lead" }, lead), .../** @type {Node[]} */ (parts.filter(Boolean)));
}

/**
 * Asks before something is done, in the words of what will happen.
 * @param {string} question
 * @param {string} yes
 * @param {import("./dom.js").Child} [warning]
 */
export function agreed(question, yes, warning) {
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "question" }, make("h1", { id: "question" }, question), warning,
    make("form", { method: "dialog", class: "actions" }, make("button", { value: "yes", class: "main" }, yes), make("button", { value: "" }, "Cancel"))));
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((done) => { dialog.onclose = () => { dialog.remove(); done(dialog.returnValue === "yes"); }; });
}
