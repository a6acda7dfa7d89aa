// Shows what a change does to people's access, as the server reports it, and asks before it locks anybody out.

import { make } from "./dom.js";
import { openDialog, withCode } from "./forms.js";

/** @typedef {import("./api.js").Row} Row */

/** @param {Row | undefined} response @returns {Row[]} */
const summaryOf = (response) => response?.access_changes?.summary ?? [];

/** @param {Row | undefined} changes a response's `access_changes` */
export const accessSummary = (changes) => make("div", { class: "access-changes" }, (changes?.summary ?? []).flatMap((/** @type {Row} */ { who, lines }) => [
  make("p", null, make("b", null, who)),
  make("ul", { class: "remarks" }, lines.map((/** @type {Row} */ { text, command }) => make("li", null, text, command && withCode(`: \`${command}\``))))]));

/** @param {Row | undefined} response */
export async function showAccessChanges(response) {
  if (response?.isShown || !summaryOf(response).length) return;
  const { dialog, closed } = openDialog("Access after this change", [accessSummary(response?.access_changes),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))]);
  await closed;
}

/**
 * Makes a change, after a question if it locks somebody out.
 * @param {(stopsAtLockout: boolean) => Promise<Row>} send @param {string} [remark] for the question
 * @returns {Promise<Row | undefined>} the response, unless the user cancelled
 */
export async function changeAccess(send, remark) {
  const first = await send(true);
  if (first.changed !== false) return first;
  const { dialog, closed } = openDialog(`This change ${first.access_changes.locked_out ? "locks" : "may lock"} people out`, [
    make("p", null, "Nothing has changed yet. If you go on:"), accessSummary(first.access_changes), remark && make("p", { class: "soft" }, remark),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close("yes") }, "Go on"),
      make("button", { autofocus: true, onclick: () => dialog.close() }, "Cancel"))]);
  await closed;
  if (dialog.returnValue !== "yes") return undefined;
  const second = await send(false);
  return { ...second, isShown: JSON.stringify(summaryOf(second)) === JSON.stringify(summaryOf(first)) };
}
