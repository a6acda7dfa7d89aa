// The Status page and the header's warning: whether events are recorded, and what somebody has to do.

import { ask, session, settings } from "./api.js";
import { backupSection } from "./backups.js";
import { find, make, plural, say } from "./dom.js";
import { withCode } from "./forms.js";
import { doNotAnswer, notice, unreached } from "./outage.js";
import { ownProblemsSection } from "./own-problems.js";
import { PAUSED_BY_SELECTION, hasSelection } from "./refresh.js";
import { may, who } from "./session.js";
import { size, spaceSection } from "./space.js";

/** @typedef {import("./api.js").Row} Row */

/** The pages with details of the findings whose names begin so. */
const PAGES = [{ prefix: "sink-", permission: "sinks/index", href: "#/sinks" },
  { prefix: "mail-failing", permission: "monitors/index", href: "#/monitors" },
  ...["mail-", "notifications-"].map((prefix) => ({ prefix, permission: "notifications/index", href: "#/notifications" }))];

/**
 * Shows a warning in the header, or takes it away if the text is empty.
 * @param {"bad" | "warn"} state @param {string} text
 */
export function showTrouble(state, text) {
  find("health").replaceChildren(make("i", { class: `dot ${state}` }), make("span", { title: text }, text));
  find("health").hidden = !text;
}

/**
 * Shows the gravest finding in the header, and says over the page when no events are recorded.
 * @param {Row} cluster
 */
export function showHealth(cluster) {
  notice(cluster);
  const [first, ...others] = tasks(cluster);
  if (!cluster.serves || cluster.disks_full) showTrouble("bad", sentence(cluster));
  else showTrouble(first?.severity === "critical" ? "bad" : "warn", `${others.length ? `${others.length + 1} warnings: ` : ""}${first?.problem ?? ""}`);
}

/** @param {AbortSignal} signal */
export async function showCluster(signal) {
  document.title = "Status – Daybook";
  const { cluster: publicID } = await settings();
  const space = spaceSection(signal);
  const ownProblems = ownProblemsSection();
  const [summary, backups, facts] = [make("div", { id: "status" }), make("div"), make("p", { class: "soft" })];
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    // A command that is being selected stays.
    if (!isFirst && hasSelection()) {
      say(PAUSED_BY_SELECTION);
    } else if ((isFirst || !document.hidden) && session.token) {
      const cluster = await ask("/v1/cluster", { signal });
      summary.replaceChildren(...summaryParts(cluster));
      facts.replaceChildren(`Version ${cluster.version}. `, upkeep(cluster), publicID ? ` Public ID: ${publicID}` : "");
      space.update(cluster);
      ownProblems.update(cluster);
      backups.replaceChildren(backupSection(cluster));
      if (!summary.isConnected) find("main").replaceChildren(summary, ownProblems.element, backups, make("details", { id: "technical" }, make("summary", null, "Technical details"), facts, space.element));
      showHealth(cluster);
    }
    await new Promise((done) => { setTimeout(done, 5000); });
  }
}

/** @param {Row} cluster */
function summaryParts(cluster) {
  const found = tasks(cluster);
  return [make("h1", null, sentence(cluster)), make("p", { class: "lead" }, withCode(outlook(cluster))),
    found.length ? make("section", null, make("h2", null, who().email && !may("members/index") ? "What to tell whoever runs Daybook" : "What to do"), make("ul", { class: "tasks" }, found.map(taskItem))) : "",
    isSingle(cluster) ? "" : make("div", { class: "cards" }, cluster.nodes.map((/** @type {Row} */ node) => card(node, cluster)))];
}

/** @param {Row} cluster */
const isSingle = (cluster) => cluster.nodes.length === 1;

/** @param {Row} node */
function freeSpace({ disk_free_bytes: free = 0, days_left: days }) {
  return `${size(free)} free${days === undefined ? "" : `, enough for ${days > 90 ? "months" : plural(days, "day")}`}`;
}

/**
 * What goes on without anybody's help.
 * @param {Row} cluster
 */
function upkeep({ compaction, upgrade }) {
  const { run, pending_erasures: erasures } = compaction ?? {};
  return [run?.state === "under-way" && `A clean-up has done ${run.done_segments} of ${plural(run.segments, "file")}.`, erasures && `${plural(erasures, "erasure")} still to be deleted from disk.`,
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
  if (!cluster.serves) return cluster.unreached_leader ? "No events can be sent to this address. The cluster's other addresses may still work."
    : "Events that were refused must be sent again later.";
  if (cluster.disks_full) return "What is recorded is safe and can be read. Recording continues as soon as there is free space.";
  if (isSingle(cluster)) return cluster.nodes[0].reachable ? `The disk has ${freeSpace(cluster.nodes[0])}.` : "";
  if (cluster.survives_node_loss === false) return `If ${nodeList(cluster.critical_nodes, "or")} fails, no events are recorded.`;
  if (cluster.clients?.state === "failing") return "If a server fails, clients may be unable to send events to the others.";
  const unchecked = cluster.serve && cluster.clients?.state !== "usable" ? ` Whether clients can use each server is unchecked${cluster.clients?.unchecked ? `: ${cluster.clients.unchecked}` : ""}.` : "";
  return cluster.survives_node_loss ? `Daybook runs on ${cluster.nodes.length} servers, called nodes. If any one fails, events are still recorded.${unchecked}`
    : "Not every node reports its connections, so it is unknown whether recording would continue if one failed.";
}

/** @param {Row} cluster */
function sentence(cluster) {
  const silent = cluster.nodes.filter((/** @type {Row} */ node) => !node.reachable);
  if (!cluster.serves && cluster.unreached_leader) return `${unreached(cluster)}.`;
  if (!cluster.serves) return `No events are recorded.${isSingle(cluster) ? "" : ` ${silent.length ? doNotAnswer(silent) : "The nodes have not chosen a leader"}.`}`;
  if (cluster.disks_full) return `No events are recorded. The ${isSingle(cluster) ? "disk is" : "disks are"} full.`;
  const [first] = tasks(cluster);
  if (silent.length && first?.severity !== "critical") return `Events are recorded. ${doNotAnswer(silent)}.`;
  return first ? "Events are recorded, but something needs attention." : "Daybook is working normally.";
}

/** @param {Row} node @param {Row} cluster */
function card(node, cluster) {
  const total = node.disk_total_bytes || 1;
  const free = node.disk_free_bytes || 0;
  const meter = make("i");
  meter.style.width = `${Math.round((1 - free / total) * 100)}%`;
  const role = node.id === cluster.leader ? "leads" : node.id === cluster.unreached_leader ? "leads, not reached" : isUnreached(node, cluster) ? "not reached"
    : !node.reachable ? "does not answer" : isCutOff(node) ? "cut off" : node.role === "follower" ? "follows" : node.role;
  const isBad = !node.reachable || isCutOff(node);
  const [gravest] = tasks(cluster).filter((task) => task.node === node.id);
  const state = isBad || gravest?.severity === "critical" ? "bad" : gravest ? "warn" : "good";
  return make("article", { class: `card ${isBad ? "bad" : ""}` },
    make("h2", null, make("i", { class: `dot ${state}` }), `Node ${node.id}`, make("small", null, role)),
    !node.reachable && make("p", { class: "soft" }, isUnreached(node, cluster) ? "Other nodes still reach it." : cluster.serves ? "It catches up from the others when it is back." : "Its state is unknown."),
    node.reachable && [make("dl", null,
      make("dt", null, "Disk"), make("dd", { class: node.disk_low ? "bad" : "" }, freeSpace(node),
        make("div", { class: "meter", title: "Disk used" }, meter)),
      make("dt", null, "Copy"), make("dd", null, node.lag_entries ? `${plural(node.lag_entries, "record")} behind` : node.lag_entries === 0 ? "up to date" : "unknown"),
      make("dt", null, "Hears"), make("dd", { class: node.does_not_hear?.length ? "bad" : "" }, links(node, cluster)),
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
export function tasks(cluster) {
  const { findings, warnings = [] } = cluster;
  if (!findings) return [{ problem: "This server runs an older release, which cannot report its problems here.", command: "daybook doctor" }];
  return [...isSingle(cluster) ? findings.map(withoutNode) : findings, ...warnings.map((/** @type {string} */ problem) => ({ problem }))];
}

/**
 * A finding of a single server. `daybook serve` has a node's number and address only on paper.
 * @param {Row} finding
 */
function withoutNode(finding) {
  // A backup may run on another host.
  if (finding.finding.startsWith("backup-")) return finding;
  const problem = finding.problem.replace(/\b([Nn])ode \d+( \(\S+\))?/, (/** @type {string} */ name) => (name[0] === "N" ? "The server" : "the server"));
  return { ...finding, problem, host: finding.host && "the server" };
}

/** @param {Row} task */
function taskItem({ finding = "", severity, problem, meaning, host, command }) {
  const page = PAGES.find(({ prefix, permission }) => finding.startsWith(prefix) && may(permission));
  return make("li", { "data-finding": finding }, make("i", { class: `dot ${severity === "critical" ? "bad" : "warn"}` }),
    make("span", null, make("b", null, problem), meaning && [" ", ...withCode(meaning)],
      command && !(page && finding.startsWith("notifications-")) && [host ? ` On ${host}, run ` : " Run ", make("code", null, command), "."], page && [" ", make("a", { href: page.href }, "Show details")]));
}
