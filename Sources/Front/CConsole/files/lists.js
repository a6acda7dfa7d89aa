// The page of notifications. Other pages use its table, heading and question too.

import { ask, call } from "./api.js";
import { tasks } from "./cluster.js";
import { find, make } from "./dom.js";
import { sectionHeading } from "./navigation.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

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

/** @param {AbortSignal} signal */
export async function showNotifications(signal) {
  const { results: rows, next } = await call("notifications/index", { "page.size": 200, "sort.by": "created_at", "sort.order": "desc" }, signal);
  const warnings = tasks(await ask("/v1/cluster", { signal }));
  const read = async (/** @type {Row} */ row) => {
    await call("notifications/read", { id: row.id });
    await showNotifications(signal);
  };
  show(...sectionHeading("notifications"),
    warnings.length > 0 && make("div", { id: "warnings" }, warnings.map(({ problem }) => make("p", null, make("span", { class: "warn" }, problem), " ", make("a", { href: "#/cluster" }, "See what to do")))),
    (rows.length > 0 || !warnings.length) && table(["Since", "What", "Why", "For", ""], rows.map((/** @type {Row} */ row) => [
      moment(row.created_at), row.message, row.reason, row.sink ?? row.subscription ?? row.recipient,
      row.read_at ? "read" : make("button", { onclick: () => read(row) }, "Mark as read"),
    ]), "There is nothing to report."), next && make("p", { class: "soft foot" }, `These are the newest ${rows.length}.`));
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
