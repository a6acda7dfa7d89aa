// Dialogs and fields of the pages that change something.

import { Refusal } from "./api.js";
import { copy, make } from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

let dialogCount = 0;

/**
 * Opens a modal dialog, which is removed when it closes.
 * @param {string} title @param {(Child | Child[])[]} parts @param {string} [style]
 */
export function openDialog(title, parts, style = "large") {
  const id = `dialog-${dialogCount += 1}`;
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { class: `admin ${style}`, "aria-labelledby": id }, make("h1", { id }, title), ...parts));
  const closed = new Promise((done) => { dialog.onclose = () => { dialog.remove(); done(undefined); }; });
  document.body.append(dialog);
  dialog.showModal();
  return { dialog, closed };
}

/**
 * Shows a list until the user closes it.
 * @param {string} title @param {string[]} lines
 */
export async function inform(title, lines) {
  const { dialog, closed } = openDialog(title, [make("ul", { class: "remarks" }, lines.map((line) => make("li", null, line))),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))]);
  await closed;
}

/** @param {unknown} error */
export const errorText = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Whether a request that failed may have been carried out all the same.
 * @param {unknown} error
 */
export const isUncertain = (error) => error instanceof Refusal && (error.status === 0 || error.status >= 500);

/**
 * The error of a request that changes something.
 * @param {unknown} error
 */
export function changeError(error) {
  return errorText(error) + (isUncertain(error) ? " It is not known whether the change was made: check before you repeat it." : "");
}

/**
 * A form that runs `act` once at a time, and keeps what was typed if that fails.
 * @param {(Child | Child[])[]} fields @param {Child[]} buttons
 * @param {(given: FormData) => Promise<unknown>} act @param {(error: unknown) => string} [explain]
 */
export function actionForm(fields, buttons, act, explain = changeError) {
  const alert = make("p", { class: "bad", role: "alert" });
  const form = /** @type {HTMLFormElement} */ (make("form", null, ...fields, alert, make("div", { class: "actions" }, buttons)));
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.classList.contains("working")) return;
    form.classList.add("working");
    alert.textContent = "";
    try {
      await act(new FormData(form));
    } catch (error) {
      alert.textContent = explain(error);
    } finally {
      form.classList.remove("working");
    }
  };
  return form;
}

/**
 * A form in a dialog, which stays open until `act` succeeds or the user cancels. `describe` says what will
 * happen, and is called after each edit.
 * @param {string} title @param {string} yes @param {(Child | Child[])[]} fields
 * @param {(given: FormData) => string} describe @param {(given: FormData) => Promise<unknown>} act
 * @returns {Promise<boolean>} whether it was done
 */
export async function formDialog(title, yes, fields, describe, act) {
  let isDone = false;
  const sentence = make("p", { role: "status" });
  const cancel = make("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const form = actionForm([...fields, sentence], [make("button", { class: "main" }, yes), cancel], async (given) => {
    await act(given);
    isDone = true;
    dialog.close();
  });
  const update = () => { sentence.textContent = describe(new FormData(form)); };
  form.oninput = update;
  update();
  const { dialog, closed } = openDialog(title, [form]);
  await closed;
  return isDone;
}

/** @param {string} name @param {string} label @param {string} [value] @param {Record<string, unknown>} [more] */
export const field = (name, label, value = "", more = {}) => make("label", null, label, make("input", { name, value, ...more }));

/** @param {string} name @param {string} label @param {boolean} [checked] @param {Record<string, unknown>} [more] */
export const checkbox = (name, label, checked = false, more = {}) => make("label", { class: "check" }, make("input", { type: "checkbox", name, checked, ...more }), ` ${label}`);

/** @param {string} name @param {string} legend @param {string[]} all @param {string[]} [chosen] */
export const choices = (name, legend, all, chosen = []) => make("fieldset", null, make("legend", null, legend),
  all.map((value) => make("label", null, make("input", { type: "checkbox", name, value, checked: chosen.includes(value) }), ` ${value}`)));

/** @param {string} name @param {string} label @param {[value: string, text: string][]} all @param {string} [chosen] */
export const select = (name, label, all, chosen) => make("label", null, label, make("select", { name },
  all.map(([value, text]) => make("option", { value, selected: value === chosen }, text))));

/** @param {string} name @param {string} legend @param {{ value: string, title: string, hint: string }[]} all @param {string} chosen */
export const radios = (name, legend, all, chosen) => make("fieldset", { class: "radios" }, make("legend", null, legend),
  all.map(({ value, title, hint }) => make("label", null, make("input", { type: "radio", name, value, checked: value === chosen }),
    make("span", null, title, make("small", null, hint)))));

/**
 * Hidden inputs are disabled too, so that the browser does not validate them.
 * @param {HTMLElement} part @param {boolean} isShown
 */
export function showFields(part, isShown) {
  part.hidden = !isShown;
  for (const input of part.querySelectorAll("input, select, textarea")) input.toggleAttribute("disabled", !isShown);
}

/**
 * The two fields of a new password.
 * @param {string} label
 */
export const newPasswordFields = (label) => [
  field("new_password", `${label}, 8 characters or more`, "", { type: "password", autocomplete: "new-password", minlength: 8, required: true }),
  field("repeated", "Type it again", "", { type: "password", autocomplete: "new-password", required: true })];

/** @param {FormData} given */
export function newPassword(given) {
  if (given.get("new_password") !== given.get("repeated")) throw new Error("The two new passwords differ.");
  return String(given.get("new_password"));
}

/** The reason of a hold or an erasure. */
export const reasonField = () => field("reason", "Reason (kept forever, so leave out personal data)", "", { required: true, maxlength: 1000, autocomplete: "off" });

/** @param {string} text @param {string} what @param {string} id */
export function copyBlock(text, what, id) {
  const block = make("pre", { id, tabindex: "0" }, text);
  return make("div", { class: "copyable" }, block, make("button", { type: "button", "aria-label": `Copy the ${what.toLowerCase()}`, onclick: () => copy(block.textContent ?? "", what) }, "Copy"));
}

/**
 * Each word is a box, because a browser would break a line after the dash of a flag.
 * @param {string} text
 */
const wholeWords = (text) => text.split(/( )/).map((word) => (word === " " ? word : make("span", { class: "whole-word" }, word)));

/** @param {string} command @param {string} what @param {string} id */
export function commandBlock(command, what, id) {
  const block = copyBlock(command, what, id);
  block.querySelector("pre")?.replaceChildren(...wholeWords(command));
  return block;
}

/** @param {string} title @param {Child[]} buttons */
export const sectionHead = (title, ...buttons) => make("div", { class: "title admin" }, make("h2", null, title), make("span", { class: "actions" }, buttons));

/**
 * Sets text between backticks as code.
 * @param {string} text
 */
export function withCode(text) { return text.split("`").map((part, index) => (index % 2 ? make("code", null, wholeWords(part)) : part)); }

/**
 * Sentences as a list.
 * @param {(string | false | null | undefined)[]} lines @param {string} [style]
 */
export function notes(lines, style = "") {
  const items = lines.filter(Boolean).map((line) => make("li", null, withCode(String(line))));
  return items.length > 0 && make("ul", { class: `remarks ${style}` }, items);
}

/**
 * Resolves after the time, or at once when the signal aborts.
 * @param {number} milliseconds @param {AbortSignal} signal
 */
export function pause(milliseconds, signal) {
  return new Promise((done) => {
    const end = () => { clearTimeout(timer); signal.removeEventListener("abort", end); done(undefined); };
    const timer = setTimeout(end, signal.aborted ? 0 : milliseconds);
    signal.addEventListener("abort", end);
  });
}
