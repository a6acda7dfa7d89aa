// The cluster: whether events are taken, and what somebody has to do, in sentences.

import { ask, session, settings } from "./api.js";
import { find, make, plural } from "./dom.js";
import { withCode } from "./forms.js";
import { doNotAnswer, notice, unreached } from "./outage.js";
import { may } from "./session.js";
import { spaceSection } from "./space.js";
import { intervalText, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** The pages with details of the findings whose names begin so. */
const PAGES = [{ prefix: "sink-", permission: "sinks/index", href: "#/sinks" },
  ...["mail-", "notifications-"].map((prefix) => ({ prefix, permission: "notifications/index", href: "#/notifications" }))];

/**
 * Says in the header how the cluster is, and over the page when it takes no events.
 * @param {Row} cluster
 */
export function showHealth(cluster) {
  notice(cluster);
  const silent = cluster.nodes.filter((/** @type {Row} */ node) => !node.reachable);
  const open = tasks(cluster).length;
  const refuses = !cluster.serves || cluster.disks_full;
  const state = refuses || tasks(cluster)[0]?.severity === "critical" ? "bad" : open ? "warn" : "good";
  const text = cluster.unreached_leader && !cluster.serves ? "Cluster: leader not reached" : refuses ? "Cluster takes no events" : silent.length ? doNotAnswer(silent)
    : open ? `Cluster: ${plural(open, "warning")}` : "Cluster is healthy";
  find("health").replaceChildren(make("i", { class: `dot ${state}` }), make("span", null, text));
}

/** @param {AbortSignal} signal */
export async function showCluster(signal) {
  document.title = "Cluster – Daybook";
  const { cluster: publicID } = await settings();
  const space = spaceSection(signal);
  for (let isFirst = true; ; isFirst = false) {
    // A command that is being selected stays.
    const isWanted = isFirst || (!document.hidden && getSelection()?.isCollapsed !== false);
    if (isWanted && session.token) draw(await ask("/v1/cluster", { signal }), publicID, space);
    await new Promise((done) => { setTimeout(done, 5000); });
    if (signal.aborted) return;
  }
}

/** @param {Row} cluster @param {string | undefined} publicID @param {{ element: HTMLElement, update: (status: Row) => void }} space */
function draw(cluster, publicID, space) {
  const silent = cluster.nodes.filter((/** @type {Row} */ node) => !node.reachable);
  const found = tasks(cluster);
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  space.update(cluster);
  find("main").replaceChildren(make("h1", null, sentence(cluster, silent)),
    make("p", { class: "lead" }, outlook(cluster)),
    make("div", { class: "cards" }, cluster.nodes.map((/** @type {Row} */ node) => card(node, cluster))),
    make("section", null, make("h2", null, "What to do"), found.length
      ? make("ul", { class: "tasks" }, found.map(taskItem))
      : make("p", { class: "soft" }, "Nothing.")),
    cluster.retention ? make("section", null, make("h2", null, "Retention"), make("p", null, retention(cluster.retention))) : "",
    space.element,
    make("p", { class: "soft foot" }, `Version ${cluster.version}, ${cluster.next_sequence.toLocaleString("en")} log entries (revisions of events, and changes). `,
      upkeep(cluster), publicID && make("small", null, `Public ID ${publicID}`)));
  if (space.element.contains(focused)) focused.focus({ preventScroll: true });
  showHealth(cluster);
}

/**
 * The schedule in force, and where it comes from.
 * @param {Row} schedule
 */
function retention({ policy, every_seconds: seconds, source, period_count: periods, next_run_at: next, suspended_by: suspendedBy }) {
  if (!policy) return "There is no schedule: events are kept.";
  const [kind, days] = policy.split(":");
  return [suspendedBy && "Suspended:", kind === "latest" ? "Earlier revisions are removed; old events stay." : `Events ${kind === "expire" ? "expire" : "are compacted"} after ${plural(Number(days), "day")}.`,
    periods && `${plural(periods, "application")} ${periods > 1 ? "have" : "has"} a shorter period.`,
    `Runs every ${intervalText(seconds)}, by ${source === "setting" ? "the cluster's setting" : "the leader's flags"}.`,
    next && `Next run: ${whole(next)}.`].filter(Boolean).join(" ");
}

/**
 * What goes on without anybody's help.
 * @param {Row} cluster
 */
function upkeep({ compaction, upgrade }) {
  const { run, pending_erasures: erasures, holds, case_holds: cases } = compaction ?? {};
  return [run?.state === "under-way" && `A compaction has done ${run.done_segments} of ${plural(run.segments, "segment")}.`, erasures && `${plural(erasures, "erasure")} still to be removed from the files.`,
    holds && `${plural(holds, "hold")} in force.`, cases && `${plural(cases, "case hold")} in force.`,
    upgrade?.rules < upgrade?.newest_rules && upgrade.waits_for.length && `The upgrade waits: ${upgrade.waits_for.join("; ")}.`].filter(Boolean).join(" ");
}

/**
 * The gateway reaches the node, and the leader gets no responses from it.
 * @param {Row} node
 */
const isCutOff = (node) => node.reachable && node.answers_leader === false && !node.disk_went_back;

/**
 * The node runs, and only this gateway misses it.
 * @param {Row} node @param {Row} cluster
 */
const isUnreached = (node, cluster) => !node.reachable && (node.answers_leader === true || node.id === cluster.unreached_leader);

/** @param {number[]} ids */
const nodeList = (ids, word = "and") => `node${ids.length > 1 && word === "and" ? "s" : ""} ${ids.join(", ").replace(/, (\d+)$/, ` ${word} $1`)}`;

/**
 * What happens next, or on the loss of another node.
 * @param {Row} cluster
 */
function outlook(cluster) {
  if (!cluster.serves) return cluster.unreached_leader ? "Clients cannot post through this gateway. Gateways that reach the leader take events."
    : "Clients must keep their events and send them again. Start the nodes that do not answer.";
  if (cluster.disks_full) return "What is recorded is safe and can be read. Events are taken again as soon as there is room.";
  if (cluster.nodes.length === 1) return "There is one node: while it is down, no events are taken.";
  if (cluster.survives_node_loss === false) return `If ${nodeList(cluster.critical_nodes, "or")} fails, no events are taken.`;
  return cluster.survives_node_loss ? "Any one node can fail, and events are still taken." : "It is unknown whether the cluster survives the loss of a node: not every node reports its links to this gateway.";
}

/** @param {Row} cluster @param {Row[]} silent */
function sentence(cluster, silent) {
  if (!cluster.serves && cluster.unreached_leader) return `${unreached(cluster)}.`;
  if (!cluster.serves) return `No events are taken. ${silent.length ? doNotAnswer(silent) : "No node is the leader"}.`;
  if (cluster.disks_full) return "No events are taken. The disks are full.";
  const [first] = tasks(cluster);
  if (silent.length && first?.severity !== "critical") return `Events are taken. ${doNotAnswer(silent)}.`;
  return first ? "Events are taken, but something needs attention." : "Events are taken, and all nodes are in step.";
}

/** @param {Row} node @param {Row} cluster */
function card(node, cluster) {
  const total = node.disk_total_bytes || 1;
  const free = node.disk_free_bytes || 0;
  const gigabytes = (free / 1e9).toFixed(free < 1e10 ? 1 : 0);
  const meter = make("i");
  meter.style.width = `${Math.round((1 - free / total) * 100)}%`;
  const role = node.id === cluster.leader ? "leads" : node.id === cluster.unreached_leader ? "leads, not reached" : isUnreached(node, cluster) ? "not reached"
    : !node.reachable ? "does not answer" : isCutOff(node) ? "cut off" : node.role === "follower" ? "follows" : node.role;
  const isBad = !node.reachable || isCutOff(node);
  const [gravest] = tasks(cluster).filter((task) => task.node === node.id);
  const state = isBad || gravest?.severity === "critical" ? "bad" : gravest ? "warn" : "good";
  return make("article", { class: `card ${isBad ? "bad" : ""}` },
    make("h2", null, make("i", { class: `dot ${state}` }), `Node ${node.id}`, make("small", null, role)),
    !node.reachable && make("p", { class: "soft" }, isUnreached(node, cluster) ? "Other nodes have just heard it." : cluster.serves ? "It catches up from the others when it is back." : "Its state is unknown."),
    node.reachable && [make("dl", null,
      make("dt", null, "Disk"), make("dd", { class: node.disk_low ? "bad" : "" }, `${gigabytes} GB free${node.days_left === undefined ? "" : node.days_left > 90 ? ", enough for months" : `, ${plural(node.days_left, "day")} left`}`,
        make("div", { class: "meter", title: "Disk used" }, meter)),
      make("dt", null, "Log"), make("dd", null, node.lag_entries ? `${plural(node.lag_entries, "entry")} behind` : node.lag_entries === 0 ? "in step" : "unknown"),
      cluster.nodes.length > 1 && [make("dt", null, "Hears"), make("dd", { class: node.does_not_hear?.length ? "bad" : "" }, links(node, cluster))],
      node.address && [make("dt", null, "Address"), make("dd", { class: "mono" }, node.address)])]);
}

/**
 * Whom the node hears, whom not, and of whom that is unknown.
 * @param {Row} node @param {Row} cluster
 */
function links({ id, hears = [], does_not_hear: missed = [] }, cluster) {
  const unknown = cluster.nodes.map((/** @type {Row} */ peer) => peer.id).filter((/** @type {number} */ peer) => ![id, ...hears, ...missed].includes(peer));
  return [hears.length && nodeList(hears), missed.length && `not ${nodeList(missed, "or")}`, unknown.length && `${nodeList(unknown)}: unknown`].filter(Boolean).join("; ");
}

/**
 * The gateway's findings and warnings. An older gateway sends none, which must not pass for health.
 * @param {Row} cluster @returns {Row[]}
 */
function tasks({ findings, warnings = [] }) {
  if (!findings) return [{ problem: "This gateway runs an older release, which reports no findings.", command: "daybook doctor" }];
  return [...findings, ...warnings.map((/** @type {string} */ problem) => ({ problem }))];
}

/** @param {Row} task */
function taskItem({ finding = "", severity, problem, meaning, host, command, runbook }) {
  const page = PAGES.find(({ prefix, permission }) => finding.startsWith(prefix) && may(permission));
  return make("li", { "data-finding": finding }, make("i", { class: `dot ${severity === "critical" ? "bad" : "warn"}` }),
    make("span", null, make("b", null, problem), meaning && [" ", ...withCode(meaning)],
      command && [host ? ` On ${host}, run ` : " Run ", make("code", null, command), "."], page && [" ", make("a", { href: page.href }, "Show details")],
      runbook && make("small", null, `Runbook: docs/guides/runbooks.md#${runbook}`)));
}
