// One erasure leaves a record for each event, and then those of the removal from the files. The Changes page shows them as one row.

import { plural } from "./dom.js";
import { recordsText } from "./erasure-records.js";
import { whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const ERASE = "audit_events_fmp/erase";
/** Records name no batch, so a longer pause ends an erasure. */
const PAUSE_MILLISECONDS = 600_000;

/** @param {Row} earlier @param {Row} later */
const isSoonAfter = (earlier, later) => Date.parse(later.recorded_at) - Date.parse(earlier.recorded_at) <= PAUSE_MILLISECONDS;

/** @param {Row[]} erasure @param {Row} record */
function continues(erasure, record) {
  if (!erasure.length || !isSoonAfter(erasure[erasure.length - 1], record)) return false;
  if (record.action === "audit_events_fmp/remove") return record.details?.cause === "erasure";
  const [first] = erasure;
  return record.action === ERASE && record.written_by === first.written_by && record.client_address === first.client_address && record.details?.reason === first.details?.reason;
}

/**
 * The records of each row. Rows are in the order of `records`, and begin with their oldest record.
 * @param {Row[]} records the newest first
 */
export function groupRecords(records) {
  /** @type {Row[][]} */
  const groups = [];
  /** @type {Row[]} */
  let erasure = [];
  for (const record of [...records].reverse()) {
    if (continues(erasure, record)) {
      erasure.push(record);
    } else {
      groups.push([record]);
      if (record.action === ERASE) erasure = groups[groups.length - 1];
    }
  }
  return groups.reverse();
}

/**
 * @param {Row[]} erasure @param {Row | undefined} oldest the last record that was read, if there may be more
 * @returns {{ what: string, details: string }}
 */
export function erasureText(erasure, oldest) {
  const erased = erasure.filter(({ action }) => action === ERASE);
  const events = erased.filter(({ details }) => !details?.records).length;
  const things = [events && plural(events, "event"), recordsText(erased.flatMap(({ details }) => details?.records ?? []).length, 0)].filter(Boolean).join(" and ");
  const removal = erasure.filter(({ action }) => action !== ERASE).at(-1);
  return {
    what: `Erased ${oldest && isSoonAfter(oldest, erasure[0]) ? "at least " : ""}${things || "notifications"}`,
    details: `reason: ${erasure[0].details?.reason || "none"}${removal ? ` · last deleted from disk: ${whole(removal.recorded_at)}` : ""}`,
  };
}
