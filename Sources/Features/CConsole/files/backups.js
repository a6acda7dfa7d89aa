// The Cluster tab's list of the last backup of each destination.

import { make } from "./dom.js";
import { withCode } from "./forms.js";
import { duration, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * Only the cluster's administrators get `backups`.
 * @param {Row} cluster
 */
export function backupList({ backups, findings }) {
  if (!backups) return [];
  const items = [...(backups.copies ?? []).map((/** @type {Row} */ copy) => copyItem(copy, findings)),
    ...backups.destinations.map((/** @type {Row} */ place) => item(place, findings))];
  return [items.length > 0 && make("ul", { class: "tasks" }, items),
    ...remarks(backups).map((text) => make("p", null, withCode(text)))];
}

/**
 * The destination with the newest good backup.
 * @param {Row} cluster @returns {Row | undefined}
 */
export function lastBackup({ backups }) {
  return /** @type {Row[]} */ (backups?.destinations ?? []).filter((place) => place.succeeded_at).sort((a, b) => b.succeeded_at.localeCompare(a.succeeded_at))[0];
}

/**
 * The state of the copy that is furthest behind, for the tile; undefined if none follows the log.
 * @param {Row} cluster
 */
export function copyRemark({ backups, findings }) {
  if (findings.some((/** @type {Row} */ row) => row.finding === "copy-late")) return make("span", { class: "warn" }, "the copy is late");
  const age = (/** @type {Row} */ copy) => copy.age_seconds ?? Number.MAX_VALUE;
  const [oldest] = [...backups.copies ?? []].sort((a, b) => age(b) - age(a));
  return oldest && `copy: ${ageText(oldest)}`;
}

/** @param {Row} copy */
function ageText({ last_sequence: last, age_seconds: age }) {
  if (last === undefined) return "nothing yet";
  return age === undefined ? "age unknown" : age === 0 ? "up to date" : `${duration(age)} behind`;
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

/**
 * A destination that follows the log.
 * @param {Row} copy @param {Row[]} findings
 */
function copyItem(copy, findings) {
  const isLate = findings.some(({ finding, subject }) => finding === "copy-late" && subject === copy.destination);
  const isKnown = copy.last_sequence !== undefined && copy.age_seconds !== undefined;
  return make("li", null, make("i", { class: `dot ${isKnown && copy.writer && !copy.failure && !isLate ? "good" : "warn"}` }),
    make("span", null, make("b", null, copy.destination), make("br"),
      copy.last_sequence === undefined ? "Nothing is copied yet." : `Copied through sequence ${copy.last_sequence}, ${ageText(copy)}.`,
      copy.writer ? ` Written by ${copy.writer}.` : " No writer runs.", copy.failure && ` Last error: ${copy.failure}`));
}
