// The Cluster tab and the header's warning: whether events are recorded, and what somebody has to do.

import { ask, session, settings } from "./api.js";
import { backupSection } from "./backups.js";
import { compactionSection } from "./compaction-section.js";
import { find, make, say } from "./dom.js";
import { pause, withCode } from "./forms.js";
import { freeSpace, hostsSection, nodeList } from "./hosts.js";
import { logSection } from "./log-picture.js";
import { doNotAnswer, notice, unreached } from "./outage.js";
import { ownProblemsSection } from "./own-problems.js";
import { readersSection } from "./readers.js";
import { PAUSED_BY_SELECTION, hasSelection } from "./refresh.js";
import { may, who } from "./session.js";

/** @typedef {import("./api.js").Row} Row */

const REFRESH_MILLISECONDS = 2000;

/** The pages with details of the findings whose names begin so. */
const PAGES = [{ prefix: "mail-failing", permission: "monitors/index", href: "#/monitors" },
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
  document.title = "Cluster – Daybook";
  const { cluster: publicID, demo } = await settings();
  const [hosts, log, compaction, readers, ownProblems] = [hostsSection(demo === "true"), logSection(signal), compactionSection(signal), readersSection(signal), ownProblemsSection()];
  const [summary, backups, facts] = [make("div", { id: "status" }), make("div"), make("p", { class: "soft foot" })];
  let isReading = false;
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    // A command that is being selected stays.
    if (!isFirst && hasSelection()) {
      say(PAUSED_BY_SELECTION);
    } else if ((isFirst || !document.hidden) && session.token) {
      const cluster = await ask("/v1/cluster", { signal });
      summary.replaceChildren(...summaryParts(cluster));
      facts.replaceChildren(`Version ${cluster.version}. `, upgradeText(cluster), publicID ? ` Public ID: ${publicID}` : "");
      hosts.update(cluster, tasks(cluster));
      compaction.update(cluster);
      ownProblems.update(cluster);
      backups.replaceChildren(backupSection(cluster));
      if (!summary.isConnected) find("main").replaceChildren(summary, hosts.element, log.element, compaction.element, readers.element, backups, ownProblems.element, facts);
      showHealth(cluster);
      // Without a leader these requests are slow, and the status must not wait for them.
      if (!isReading) {
        isReading = true;
        readers.update().then((found) => log.update(cluster, found)).finally(() => { isReading = false; });
      }
    }
    await pause(REFRESH_MILLISECONDS, signal);
  }
}

/** @param {Row} cluster */
const upgradeText = ({ upgrade }) => (upgrade?.rules < upgrade?.newest_rules && upgrade.waits_for.length ? `The upgrade waits: ${upgrade.waits_for.join("; ")}.` : "");

/** @param {Row} cluster */
function summaryParts(cluster) {
  const found = tasks(cluster);
  return [make("h1", null, sentence(cluster)), make("p", { class: "lead" }, withCode(outlook(cluster))),
    found.length ? make("section", null, make("h2", null, who().email && !may("members/index") ? "What to tell whoever runs Daybook" : "What to do"), make("ul", { class: "tasks" }, found.map(taskItem))) : ""];
}

/** @param {Row} cluster */
const isSingle = (cluster) => cluster.nodes.length === 1;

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
  return cluster.survives_node_loss ? `Daybook has ${cluster.nodes.length} nodes, each with a copy of the log. If any one fails, events are still recorded.${unchecked}`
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
