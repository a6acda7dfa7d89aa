// The Cluster tab's four tiles: events, the last 24 hours, disk space and backup.

import { ask, call } from "./api.js";
import { copyRemark, lastBackup } from "./backups.js";
import { find, make, plural, sized } from "./dom.js";
import { errorText } from "./forms.js";
import { updateChildren } from "./refresh.js";
import { may, who } from "./session.js";
import { size } from "./space.js";
import { day, moment, roughDuration } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child
 * @typedef {{ at: Date, end: number, body?: Row, error?: string }} Reading a response, and the log's next sequence when it was requested
 */

const HOURS = 24;
const VOLUME_MILLISECONDS = 30000;
const NO_ACCESS = "Your access does not include this.";

/** @param {string} id @param {string} title @param {string} figure @param {(Child | Child[])[]} below */
const tile = (id, title, figure, ...below) => make("div", { id, class: "card tile" }, make("small", null, title), make("strong", null, figure), make("small", null, ...below));

/** @param {string} id of a part among the tab's details @param {string} text */
function detailsLink(id, text) {
  const open = () => {
    find(id).toggleAttribute("open", true);
    find(id).querySelector("summary")?.focus();
    find(id).scrollIntoView({ block: "nearest" });
  };
  return make("button", { class: "link", "data-key": id, onclick: open }, text);
}

/** @param {Reading | undefined} reading @param {Row} cluster @param {boolean} isAllowed */
const missingText = (reading, cluster, isAllowed) => (!isAllowed ? NO_ACCESS : !cluster.serves ? "This needs a leader." : reading?.error ?? "Counting…");

/** @param {Reading | undefined} count @param {Row} cluster */
function eventsTile(count, cluster) {
  const title = who().application ? `Events of ${who().application}` : "Events stored";
  if (!count?.body) return tile("event-count", title, "Unknown", missingText(count, cluster, mayCount()));
  const oldest = cluster.retention?.oldest_event?.recorded_at;
  const isCurrent = cluster.serves && count.end === cluster.next_sequence;
  return tile("event-count", title, `${count.body.complete ? "" : "Over "}${count.body.count.toLocaleString("en")}`,
    [oldest && `since ${day(oldest)}`, !isCurrent && `counted at ${moment(count.at)}`].filter(Boolean).join(" · "));
}

/** @param {Reading | undefined} volume @param {Row} cluster */
function volumeTile(volume, cluster) {
  const title = `Revisions in the last ${HOURS} hours`;
  if (!volume?.body || !cluster.serves) return tile("volume", title, "Unknown", missingText(volume, cluster, mayReadVolume()));
  /** @type {number[]} */
  const starts = volume.body.buckets.map((/** @type {Row} */ bucket) => bucket.sequence);
  const counts = starts.map((start, hour) => (starts[hour + 1] ?? cluster.next_sequence) - start).map((count) => Math.max(count, 0));
  return tile("volume", title, counts.reduce((sum, count) => sum + count, 0).toLocaleString("en"),
    make("span", { class: "hours", "aria-hidden": "true" }, counts.map((count) => sized(make("i", { title: plural(count, "revision") }), { height: count / Math.max(...counts, 1) }))));
}

/** @param {Row} cluster */
function diskTile({ nodes }) {
  const title = nodes.length > 1 ? "Disk used on a node" : "Disk used";
  const [space] = /** @type {Row[]} */ (nodes).filter((node) => node.reachable && node.space).map((node) => node.space).sort((a, b) => b.total_bytes - a.total_bytes);
  if (!space) return tile("disk", title, "Unknown", "No node has reported it.");
  return tile("disk", title, size(space.total_bytes), space.growth_seconds ? `grows by ${size(space.bytes_per_day)} a day` : "growth not known yet", " · ", detailsLink("space", "details"));
}

/** @param {Row} cluster */
function backupTile(cluster) {
  const [title, backup] = ["Last backup", lastBackup(cluster)];
  if (!cluster.alerting) return tile("last-backup", title, "Unknown", NO_ACCESS);
  const link = detailsLink("backups", "all backups");
  if (!backup) return tile("last-backup", title, cluster.backups && cluster.serves ? "None on record" : "Unknown", link);
  const hasFailed = cluster.backups.destinations.some((/** @type {Row} */ place) => place.failed_at);
  const remark = !cluster.serves ? "a newer one may exist" : hasFailed ? make("span", { class: "warn" }, "a backup failed") : copyRemark(cluster) ?? (backup.same_disk && "on the server's disk");
  return tile("last-backup", title, `${roughDuration((Date.now() - Date.parse(backup.succeeded_at)) / 1000)} ago`, remark && [remark, " · "], link);
}

const mayCount = () => may("audit_events_fmp/index");
/** The volume counts the events of all applications. */
const mayReadVolume = () => may("events/replay") && !who().application;

/** @param {Promise<Row>} request @param {Row} cluster @returns {Promise<Reading>} */
async function readingOf(request, { next_sequence: end }) {
  const at = new Date();
  return request.then((body) => ({ at, end, body }), (error) => ({ at, end, error: errorText(error) }));
}

/** @param {AbortSignal} signal */
export function tilesSection(signal) {
  const element = make("div", { class: "tiles" });
  /** @type {{ count?: Reading, volume?: Reading }} */
  const read = {};
  /** The compactions and erasures that the count includes. */
  let removals = "";
  const isOld = (/** @type {Reading | undefined} */ reading) => !reading || Date.now() - reading.at.getTime() > VOLUME_MILLISECONDS;

  /**
   * A count reads the whole log, so it is repeated only after a removal has ended, or after a failure.
   * @param {Row} cluster
   */
  async function count(cluster) {
    const { run, done_through: done, pending_erasures: pending } = cluster.compaction ?? {};
    const state = run?.state === "under-way" || pending > 0 ? removals : `${done}`;
    if (!mayCount() || read.count && state === removals && !(read.count.error && isOld(read.count))) return;
    removals = state;
    read.count = await readingOf(call("audit_events_fmp/counts", { percentiles: false, "page.seconds": 2 }, signal), cluster);
  }
  /** @param {Row} cluster */
  async function measure(cluster) {
    if (!mayReadVolume() || !isOld(read.volume)) return;
    read.volume = await readingOf(ask(`/v1/volume?buckets=${HOURS}&recorded_since=${new Date(Date.now() - HOURS * 3600000).toISOString()}`, { signal }), cluster);
  }
  return { element, read: (/** @type {Row} */ cluster) => Promise.all([count(cluster), measure(cluster)]),
    draw: (/** @type {Row} */ cluster) => updateChildren(element, eventsTile(read.count, cluster), volumeTile(read.volume, cluster), diskTile(cluster), backupTile(cluster)) };
}
