// The dialog of everything that removes events: a form, the server's preview, a confirmation, and the result.

import { Refusal } from "./api.js";
import { make } from "./dom.js";
import { actionForm, changeError, errorText, openDialog } from "./forms.js";

/**
 * @typedef {import("./dom.js").Child} Child
 * @typedef {(...parts: (Child | Child[])[]) => void} Report replaces what the dialog says about progress
 * @typedef {object} Preview
 * @property {(Child | Child[])[]} parts what would happen
 * @property {Action} [action] missing if there is nothing to confirm
 * @typedef {object} Action
 * @property {string} label of its button
 * @property {Child[]} fields the confirmation
 * @property {(given: FormData, report: Report) => Promise<Follow | null>} run makes the change that the preview showed; it throws if it stopped before, and null closes the dialog
 * @typedef {(report: Report, signal: AbortSignal) => Promise<void>} Follow reports the result, until it is final or the dialog closes
 */

/** An older preview cannot be confirmed. */
const PREVIEW_MINUTES = 10;

/** @param {unknown} error */
function previewError(error) {
  if (error instanceof Refusal && error.queryError) return `The search is not valid: ${error.queryError.detail}`;
  return `The preview failed, and nothing was changed. ${errorText(error)}`;
}

/**
 * Resolves when the dialog has closed.
 * @param {string} title @param {(Child | Child[])[]} fields
 * @param {(given: FormData, report: Report, signal: AbortSignal) => Promise<Preview>} preview
 * @param {AbortSignal} pageSignal @param {boolean} [startsAtOnce]
 */
export async function previewDialog(title, fields, preview, pageSignal, startsAtOnce = false) {
  const open = new AbortController();
  let isChanging = false;
  const stage = make("div", { class: "stage", tabindex: "-1" });
  const status = make("div", { role: "status" });
  /** @type {Report} */
  const report = (...parts) => status.replaceChildren(make("div", null, ...parts));
  const enter = (/** @type {(Child | Child[])[]} */ ...parts) => { report(); stage.replaceChildren(make("div", null, ...parts)); stage.focus(); };
  const close = () => { if (!isChanging) dialog.close(); };
  const closeButton = (/** @type {string} */ text) => make("button", { type: "button", onclick: close }, text);
  const backButton = () => make("button", { type: "button", onclick: () => { if (!isChanging) enter(form); } }, "Back");

  /** @param {Action} action @param {FormData} given */
  const confirm = async (action, given) => {
    isChanging = true;
    const follow = await action.run(given, report).finally(() => { isChanging = false; }).catch((error) => { report(); throw error; });
    if (!follow) { close(); return; }
    enter();
    dialog.append(make("div", { class: "actions" }, closeButton("Close")));
    await follow(report, open.signal).catch((error) => { if (!open.signal.aborted) status.append(make("p", { class: "bad" }, errorText(error))); });
  };
  const form = actionForm(fields, [make("button", { class: "main" }, "Preview"), closeButton("Cancel")], async (given) => {
    const { parts, action } = await preview(given, report, open.signal).finally(() => report());
    const deadline = Date.now() + PREVIEW_MINUTES * 60_000;
    enter(make("h2", null, "Preview: nothing has been changed"), ...parts, action
      ? actionForm(action.fields, [make("button", { class: "main danger" }, action.label), backButton(), closeButton("Cancel")], async (confirmation) => {
        if (Date.now() > deadline) throw new Error(`This preview is more than ${PREVIEW_MINUTES} minutes old. Go back and preview again.`);
        await confirm(action, confirmation);
      }, changeError)
      : make("div", { class: "actions" }, backButton(), closeButton("Close")));
  }, previewError);

  stage.append(form);
  const { dialog, closed } = openDialog(title, [stage, status]);
  /** @type {HTMLElement | null} */ (form.querySelector("input:checked, textarea"))?.focus();
  dialog.addEventListener("cancel", (event) => { if (isChanging) event.preventDefault(); });
  const warnBeforeLeaving = (/** @type {Event} */ event) => { if (isChanging) event.preventDefault(); };
  addEventListener("beforeunload", warnBeforeLeaving, { signal: open.signal });
  pageSignal.addEventListener("abort", close, { signal: open.signal });
  if (startsAtOnce) form.requestSubmit();
  await closed;
  open.abort();
}
