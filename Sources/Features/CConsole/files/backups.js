// The Cluster tab's list of the last backup of each destination.

import { make } from "./dom.js";
import { withCode } from "./forms.js";
import { whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * Only the cluster's administrators get `backups`.
 * @param {Row} cluster
 */
export function backupList({ backups, findings }) {
  if (!backups) return [];
  return [backups.destinations.length > 0 && make("ul", { class: "tasks" }, backups.destinations.map((/** @type {Row} */ place) => item(place, findings))),
    ...remarks(backups).map((text) => make("p", null, withCode(text)))];
}

/**
 * The destination with the newest good backup.
 * @param {Row} cluster @returns {Row | undefined}
 */
export function lastBackup({ backups }) {
  return /** @type {Row[]} */ (backups?.destinations ?? []).filter((place) => place.succeeded_at).sort((a, b) => b.succeeded_at.localeCompare(a.succeeded_at))[0];
}

/** @param {Row} backups @returns {string[]} */
function remarks(backups) {
  if (!backups.watched) return ["Daybook does not report missing, failed or late backups. To turn that on, run `daybook settings watch_backups=true`."];
  if (backups.destinations.length || backups.advice.length) return backups.advice;
  return [`No backup is on record${backups.restored_at ? " since the restore" : backups.recorded_since ? " since the upgrade" : ""}.`];
}

/** @param {Row} place @param {Row[]} findings */
function item(place, findings) {
  const isLate = findings.some(({ finding, subject }) => finding === "backup-late" && subject === place.destination);
  return make("li", null, make("i", { class: `dot ${place.failed_at || isLate ? "warn" : "good"}` }),
    make("span", null, make("b", null, place.destination), make("br"),
      place.succeeded_at ? `Last backup: ${whole(place.succeeded_at)}, ${place.verified ? "verified" : "not verified"}${place.uploaded ? ", uploaded" : ""}.` : "No good backup yet.",
      place.failed_at && ` The run of ${whole(place.failed_at)} failed.`, isLate && " The next one is late."));
}
