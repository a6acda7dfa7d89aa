// The number of the scripts' problems, in the title and the icon of the browser's tab.

import { ask, onResponse, session } from "./api.js";
import { find } from "./dom.js";
import { isOut } from "./outage.js";
import { PROBLEMS } from "./problems.js";
import { may } from "./session.js";

/** A report reads the recent runs of all scripts, so it is requested rarely. The Scripts page's own reports count too. */
const REFRESH_MILLISECONDS = 120_000;
/** Time for the first page to load, which may bring a report. */
const FIRST_MILLISECONDS = 1500;
/** Requests keep a session alive, so a tab that nobody looks at stops making them. */
const HIDDEN_MILLISECONDS = 12 * 3_600_000;

let count = 0;
let timer = 0;
/** When the tab was opened, or last shown or hidden. */
let seenAt = Date.now();
/** The title as the page set it, and as it is shown. */
let [pageTitle, shownTitle] = ["", ""];

export const problemCount = () => count;

function showTitle() {
  if (document.title !== shownTitle) pageTitle = document.title;
  const wanted = count ? `(${count}) ${pageTitle}` : pageTitle;
  if (document.title !== wanted) document.title = wanted;
  shownTitle = document.title;
}

function showIcon() {
  const text = count > 99 ? "99+" : String(count || "D");
  const picture = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="7" fill="${count ? "#b52a2a" : "#1f56b8"}"/>`
    + `<text x="16" y="17" fill="#fff" font-family="sans-serif" font-weight="700" font-size="${32 - 5 * text.length}" text-anchor="middle" dominant-baseline="central">${text}</text></svg>`;
  find("icon").setAttribute("href", `data:image/svg+xml,${encodeURIComponent(picture)}`);
}

/** @param {number} problems */
function showCount(problems) {
  count = problems;
  showTitle();
  showIcon();
}

/** @param {number} milliseconds */
function refreshIn(milliseconds) {
  clearTimeout(timer);
  timer = setTimeout(() => {
    if (document.hidden && Date.now() - seenAt >= HIDDEN_MILLISECONDS) {
      showCount(0);
      return;
    }
    refreshIn(REFRESH_MILLISECONDS);
    // After a failure the last number stays, and the header says if Daybook is down.
    if (session.token && !isOut() && may("audit_events_fmp/index")) ask("/v1/scripts?limit=1").catch(() => {});
  }, milliseconds);
}

/** @param {string} target of a request that succeeded @param {import("./api.js").Row} body of its response */
function takeResponse(target, body) {
  const { pathname, searchParams } = new URL(target, location.href);
  if (/^\/v1\/scripts\/(un)?(dismiss|retire)$/.test(pathname)) refreshIn(FIRST_MILLISECONDS);
  if (pathname !== "/v1/scripts" || searchParams.has("search") || searchParams.has("application")) return;
  showCount(Object.keys(PROBLEMS).reduce((sum, problem) => sum + (body.counts?.[problem] ?? 0), body.other_incidents ?? 0));
  refreshIn(REFRESH_MILLISECONDS);
}

export function watchProblemCount() {
  new MutationObserver(showTitle).observe(/** @type {Node} */ (document.querySelector("title")), { childList: true });
  onResponse(takeResponse);
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && Date.now() - seenAt >= HIDDEN_MILLISECONDS) refreshIn(FIRST_MILLISECONDS);
    seenAt = Date.now();
  });
  showIcon();
  refreshIn(FIRST_MILLISECONDS);
}
