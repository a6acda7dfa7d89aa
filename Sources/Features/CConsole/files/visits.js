// Remembers how far each page was scrolled and how many rows it had, and restores that when the user returns to it.

import { find } from "./dom.js";

/** @typedef {{ scroll: number, rows: number }} Visit */

/** The oldest addresses beyond these are forgotten. */
const ADDRESSES = 100;

/** @type {Map<string, Visit>} */
const visits = new Map();
let isReturnRequested = false;
/** Ends the restoring of a scroll position. */
let endRestoring = () => {};

history.scrollRestoration = "manual";

/** Marks the entry of the browser's history, so that Back and Forward can be told from a link. */
function markEntry() {
  if (!history.state?.isVisited) history.replaceState({ ...history.state, isVisited: true }, "");
}

/** What is remembered of the page that is shown. A list sets its `rows`, and loads as many again. */
export function currentVisit() {
  const visit = visits.get(location.hash) ?? { scroll: 0, rows: 0 };
  visits.set(location.hash, visit);
  if (visits.size > ADDRESSES) visits.delete(visits.keys().next().value ?? "");
  return visit;
}

/**
 * The click handler of a link that leads back to a page as it was left.
 * @param {MouseEvent} event
 */
export function requestReturn(event) { isReturnRequested = !wantsNewTab(event); }

/** @param {MouseEvent} event */
function wantsNewTab(event) { return event.ctrlKey || event.metaKey || event.shiftKey || event.button === 1; }

/**
 * Follows an address as a link would, for elements that are no links.
 * @param {string} address @param {MouseEvent} event
 */
export function follow(address, event) {
  if (wantsNewTab(event)) open(address, "_blank", "noopener"); else location.hash = address;
}

/**
 * Begins a visit, before its page is drawn. On a return, the old position is kept while the page grows, until the user scrolls.
 * @returns {() => void} to be called when the page is complete
 */
export function beginVisit() {
  endRestoring();
  if (!history.state?.isVisited && !isReturnRequested) visits.delete(location.hash);
  isReturnRequested = false;
  markEntry();
  const { scroll } = currentVisit();
  scrollTo(0, scroll);
  if (!scroll) return () => {};
  let reached = scrollY;
  const restore = () => { scrollTo(0, scroll); reached = scrollY; };
  const observer = new MutationObserver(restore);
  const onScroll = () => { if (scrollY !== reached) end(); };
  const end = () => { observer.disconnect(); removeEventListener("scroll", onScroll); };
  observer.observe(find("main"), { childList: true, subtree: true });
  addEventListener("scroll", onScroll);
  endRestoring = end;
  return () => {
    if (observer.takeRecords().length) restore();
    end();
  };
}

addEventListener("scroll", () => {
  if (history.state?.isVisited) currentVisit().scroll = scrollY;
});
// A page may have replaced its address, and the mark with it.
addEventListener("click", () => { markEntry(); currentVisit().scroll = scrollY; }, { capture: true });
