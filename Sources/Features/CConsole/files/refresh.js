// Pages that keep themselves up to date, without taking the reader's focus or selection away.

import { make } from "./dom.js";
import { errorText } from "./forms.js";
import { moment } from "./time.js";

/** @typedef {import("./dom.js").Child} Child */

const REFRESH_MILLISECONDS = 30000;
const PAUSED_BY_SELECTION = "This page is not updated while text is selected.";

const hasSelection = () => Boolean(getSelection()?.toString().trim());

/**
 * Replaces the children of an element. The focus moves to the new element with the same `data-key`.
 * @param {HTMLElement} parent @param {(Child | Child[])[]} children
 */
export function replaceKeepingFocus(parent, ...children) {
  const key = parent.contains(document.activeElement) && document.activeElement?.getAttribute("data-key");
  parent.replaceChildren(...make("div", null, ...children).childNodes);
  if (key) focusKey(parent, key);
}

/**
 * Gives an element new children, and replaces only the parts that differ, so the others keep their focus and selection.
 * A part that stays keeps its listeners, so they may depend only on what its attributes say.
 * @param {HTMLElement} parent @param {(Child | Child[])[]} children
 */
export function updateChildren(parent, ...children) {
  const key = parent.contains(document.activeElement) && document.activeElement?.getAttribute("data-key");
  mergeChildren(parent, make("div", null, ...children));
  if (key && !parent.contains(document.activeElement)) focusKey(parent, key);
}

/** @param {Node} shown @param {Node} wanted */
function mergeChildren(shown, wanted) {
  const parts = [...wanted.childNodes];
  for (const extra of [...shown.childNodes].slice(parts.length)) extra.remove();
  parts.forEach((part, index) => {
    const old = shown.childNodes[index];
    if (!old) shown.appendChild(part);
    else if (old.cloneNode().isEqualNode(part.cloneNode())) mergeChildren(old, part);
    else old.replaceWith(part);
  });
}

/** @param {HTMLElement} parent @param {string} key */
function focusKey(parent, key) { /** @type {HTMLElement | null} */ (parent.querySelector(`[data-key="${CSS.escape(key)}"]`))?.focus({ preventScroll: true }); }

/**
 * Calls `load` regularly while the page is visible, until it is left.
 * @param {() => Promise<void>} load @param {AbortSignal} signal
 * @returns {HTMLElement} a warning that appears while `load` fails, or waits for the end of a selection
 */
export function keepFresh(load, signal) {
  const warning = make("p", { class: "banner notice", role: "status", hidden: true });
  let [isLoading, isPaused] = [false, false];
  const refresh = async () => {
    if (isLoading || document.hidden || document.querySelector("dialog[open]")) return;
    isPaused = hasSelection();
    if (isPaused) {
      warning.textContent = PAUSED_BY_SELECTION;
      warning.hidden = false;
      return;
    }
    isLoading = true;
    try {
      await load();
      warning.hidden = true;
    } catch (error) {
      warning.textContent = `This page may be out of date. It could not be refreshed at ${moment(new Date())}: ${errorText(error)}`;
      warning.hidden = false;
    } finally {
      isLoading = false;
    }
  };
  if (signal.aborted) return warning;
  const timer = setInterval(refresh, REFRESH_MILLISECONDS);
  document.addEventListener("visibilitychange", refresh, { signal });
  document.addEventListener("selectionchange", () => { if (isPaused && !hasSelection()) refresh(); }, { signal });
  signal.addEventListener("abort", () => clearInterval(timer));
  return warning;
}

/**
 * Wraps a request so that each call cancels the one before. A cancelled call gives undefined.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} request @param {AbortSignal} signal cancels all
 * @returns {() => Promise<T | undefined>}
 */
export function newestOnly(request, signal) {
  let current = new AbortController();
  signal.addEventListener("abort", () => current.abort());
  return async () => {
    if (signal.aborted) return undefined;
    current.abort();
    current = new AbortController();
    const own = current.signal;
    try {
      const result = await request(own);
      return own.aborted ? undefined : result;
    } catch (error) {
      if (own.aborted) return undefined;
      throw error;
    }
  };
}
