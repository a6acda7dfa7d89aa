// Says above the page why a report is slow or incomplete, if `GET /v1/cluster` knows a reason.

import { ask, session } from "./api.js";
import { find } from "./dom.js";
import { withCode } from "./forms.js";

/** @typedef {import("./api.js").Row} Row */

/** The wait before a report counts as slow, and between two requests for the reason. */
const INTERVAL_MILLISECONDS = 2000;

/** @type {Set<Promise<Row>>} */
const slow = new Set();
/**
 * Incomplete reports that are still shown. They are forgotten once there is no reason to give.
 * @type {Set<Promise<Row>>}
 */
const incomplete = new Set();
let isWatching = false;
let shown = "";

const isWanted = () => slow.size + incomplete.size > 0;

/** @param {string} message */
function show(message) {
  // A screen reader repeats the text whenever it is replaced.
  if (message === shown) return;
  shown = message;
  find("slow-reports").replaceChildren(...withCode(message));
  find("slow-reports").hidden = !message;
}

async function watch() {
  if (isWatching) return;
  isWatching = true;
  while (isWanted()) {
    if (!document.hidden && session.token) {
      const cluster = await ask("/v1/cluster").catch(() => null);
      show((isWanted() && cluster?.slow_reports?.message) || "");
      if (cluster && !cluster.slow_reports) incomplete.clear();
    }
    await new Promise((done) => { setTimeout(done, INTERVAL_MILLISECONDS); });
  }
  isWatching = false;
}

/**
 * Waits for a report, and explains it while it is slow or its incomplete result is shown.
 * @param {Promise<Row>} report @param {AbortSignal} signal ends the showing of the result
 */
export async function explainIfSlow(report, signal) {
  const forget = (/** @type {Set<Promise<Row>>} */ reports) => { reports.delete(report); if (!isWanted()) show(""); };
  const timer = setTimeout(() => { slow.add(report); watch(); }, INTERVAL_MILLISECONDS);
  const result = await report.catch(() => null);
  clearTimeout(timer);
  if (result?.complete === false && (result.searched || !result.too_many_values) && !signal.aborted) {
    incomplete.add(report);
    signal.addEventListener("abort", () => forget(incomplete));
    watch();
  }
  forget(slow);
  return report;
}
