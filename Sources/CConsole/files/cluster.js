// The cluster: whether events are taken, and what somebody has to do, in sentences.

import { ask, session } from "./api.js";
import { find, make, plural } from "./dom.js";
import { doNotAnswer, notice } from "./outage.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {{ state: string, text: string, command?: string, otherwise?: string[], href?: string, runbook?: string }} Task */

/**
 * Says in the header how the cluster is, and over the page when it takes no events.
 * @param {Row} cluster
 */
export function showHealth(cluster) {
  notice(cluster);
  const silent = cluster.nodes.filter((/** @type {Row} */ node) => !node.reachable);
  const open = tasks(cluster).length;
  const refuses = !cluster.serves || cluster.disks_full;
  const state = refuses ? "bad" : open ? "warn" : "good";
  const text = refuses ? "Takes no events" : silent.length ? doNotAnswer(silent) : open ? `${plural(open, "thing")} to look at` : "All is well";
  find("health").replaceChildren(make("i", { class: `dot ${state}` }), make("span", null, text));
}

/** @param {AbortSignal} signal */
export async function showCluster(signal) {
  document.title = "Cluster – Daybook";
  const settings = await ask("/console/settings.json", { signal });
  for (let isFirst = true; ; isFirst = false) {
    // A command that is being selected stays.
    const isWanted = isFirst || (!document.hidden && getSelection()?.isCollapsed !== false);
    if (isWanted && session.token) draw(await ask("/v1/cluster", { signal }), settings.cluster);
    await new Promise((done) => { setTimeout(done, 5000); });
    if (signal.aborted) return;
  }
}

/** @param {Row} cluster @param {string | undefined} publicID */
function draw(cluster, publicID) {
  const silent = cluster.nodes.filter((/** @type {Row} */ node) => !node.reachable);
  const voters = cluster.nodes.filter((/** @type {Row} */ node) => node.member !== "learner").length;
  const spare = Math.floor((voters - 1) / 2) - silent.length;
  const found = tasks(cluster);
  find("main").replaceChildren(make("h1", null, sentence(cluster, silent)),
    make("p", { class: "lead" }, !cluster.serves ? "Clients keep their events and send them again. Start the nodes that do not answer."
      : cluster.disks_full ? "What is recorded is safe and can be read. Events are taken again as soon as there is room."
      : spare < 0 ? "" : voters === 1 ? "There is one node: while it is down, no events are taken." : spare === 0 ? "If one more node fails, no events are taken." : `${plural(spare, "node")} can fail without anybody noticing.`),
    make("div", { class: "cards" }, cluster.nodes.map((/** @type {Row} */ node) => card(node, cluster))),
    make("section", null, make("h2", null, "What to do"), found.length
      ? make("ul", { class: "tasks" }, found.map((task) => make("li", null, make("i", { class: `dot ${task.state}` }),
        make("span", null, task.text, task.command && [" Run ", make("code", null, task.command), "."], task.otherwise && [` ${task.otherwise[0]} `, make("code", null, task.otherwise[1]), "."], task.href && [" ", make("a", { href: task.href }, "Look at them")],
          task.runbook && make("small", null, `Runbook: docs/guides/runbooks.md#${task.runbook}`)))))
      : make("p", { class: "soft" }, "Nothing.")),
    make("p", { class: "soft foot" }, `Version ${cluster.version}, ${cluster.next_sequence.toLocaleString("en")} entries recorded. `,
      upkeep(cluster), publicID && make("small", null, `Public ID ${publicID}`)));
  showHealth(cluster);
}

/**
 * What goes on without anybody's help.
 * @param {Row} cluster
 */
function upkeep({ compaction, upgrade }) {
  const { run, pending_erasures: erasures, holds } = compaction ?? {};
  return [run && `A compaction has done ${run.done_segments} of ${plural(run.segments, "segment")}.`, erasures && `${plural(erasures, "erasure")} not yet in the files.`,
    holds && `${plural(holds, "hold")} in force.`, upgrade?.rules < upgrade?.newest_rules && upgrade.waits_for.length && `The upgrade waits: ${upgrade.waits_for.join("; ")}.`].filter(Boolean).join(" ");
}

/** @param {Row} node */
const hasDiffered = (node) => typeof node.differed_from === "number";

/** @param {Row} cluster @param {Row[]} silent */
function sentence(cluster, silent) {
  if (!cluster.serves) return `No events are taken. ${silent.length ? doNotAnswer(silent) : "No node leads"}.`;
  if (cluster.disks_full) return "No events are taken. The disks are full.";
  const other = cluster.nodes.find(hasDiffered);
  if (other && !silent.length) return `Events are taken. Node ${other.id} had other events than the majority.`;
  return silent.length ? `Events are taken. ${doNotAnswer(silent)}.` : "Events are taken, and all nodes are in step.";
}

/** @param {Row} node @param {Row} cluster */
function card(node, cluster) {
  const total = node.disk_total_bytes || 1;
  const free = node.disk_free_bytes || 0;
  const gigabytes = (free / 1e9).toFixed(free < 1e10 ? 1 : 0);
  const meter = make("i");
  meter.style.width = `${Math.round((1 - free / total) * 100)}%`;
  const role = node.id === cluster.leader ? "leads" : !node.reachable ? "does not answer" : node.role === "follower" ? "follows" : node.role;
  const state = !node.reachable ? "bad" : node.disk_low || node.disk_went_back || hasDiffered(node) ? "warn" : "good";
  return make("article", { class: `card ${node.reachable ? "" : "bad"}` },
    make("h2", null, make("i", { class: `dot ${state}` }), `Node ${node.id}`, make("small", null, role)),
    !node.reachable && make("p", { class: "soft" }, cluster.serves ? "The others keep everything that it misses." : "What it holds is there when it runs again."),
    node.reachable && [make("dl", null,
      make("dt", null, "Disk"), make("dd", { class: node.disk_low ? "bad" : "" }, `${gigabytes} GB free${node.days_left === undefined ? "" : node.days_left > 90 ? ", enough for months" : `, ${plural(node.days_left, "day")} left`}`,
        make("div", { class: "meter", title: "Disk used" }, meter)),
      make("dt", null, "Log"), make("dd", null, node.lag_entries ? `${plural(node.lag_entries, "entry")} behind` : "in step"),
      node.address && [make("dt", null, "Address"), make("dd", { class: "mono" }, node.address)])]);
}

/** @param {Row} cluster @returns {Task[]} */
function tasks(cluster) {
  /** @type {Task[]} */
  const found = [];
  for (const node of cluster.nodes) {
    if (!node.reachable) found.push({ state: "bad", text: `Start node ${node.id} on its machine${node.address ? ` (${node.address})` : ""}. It catches up by itself.`, command: "systemctl start daybook-node",
      otherwise: ["If it stops again, see why with", "journalctl -u daybook-node"], runbook: "a-node-is-down" });
    if (hasDiffered(node)) found.push({ state: "warn", command: "daybook doctor", runbook: "a-node-had-other-events",
      text: `Node ${node.id} had other events than the majority from entry ${node.differed_from.toLocaleString("en")} on, and has replaced its log. What only this node had is gone. Its files were changed, or restored from another backup.` });
    if (node.disk_went_back) found.push({ state: "bad", text: `The disk of node ${node.id} was set back to an earlier state: the node does not count.`, command: "daybook doctor", runbook: "a-disk-was-set-back" });
    if (node.disk_low) found.push({ state: "bad", text: `The disk of node ${node.id} is full: it takes no events.`, command: "daybook compact --dry-run", runbook: "a-full-disk" });
    if (node.damaged_entries) found.push({ state: "warn", text: `Node ${node.id} repairs damaged entries from its peers.`, runbook: "damaged-files" });
    if (Math.abs(node.clock_ahead_ms ?? 0) >= 1000) found.push({ state: "warn", text: `The clock of node ${node.id} is wrong by ${Math.round(Math.abs(node.clock_ahead_ms) / 1000)} s.`, runbook: "a-wrong-clock" });
  }
  for (const sink of cluster.sinks ?? []) {
    if (sink.state !== "delivering") found.push({ state: "warn", text: sink.state === "waiting" ? `No gateway delivers to the sink ${sink.name}.` : `The sink ${sink.name} is ${sink.state}${sink.reason ? `: ${sink.reason}` : ""}.`, href: "#/sinks", runbook: "a-sink-gets-no-events" });
  }
  const mail = cluster.mail ?? {};
  if (mail.owed) found.push({ state: "warn", text: `${plural(mail.owed, "mail")} could not be handed over since ${moment(mail.oldest_owed_at)}.`, href: "#/notifications", runbook: "mail-waits" });
  if (mail.unread_notifications) found.push({ state: "warn", text: `${plural(mail.unread_notifications, "notification")} nobody has read.`, href: "#/notifications" });
  for (const doubt of cluster.doubted_settings ?? []) found.push({ state: "warn", text: `${doubt.message}.`, command: doubt.command });
  if (cluster.serves && cluster.upgrade?.rules < cluster.upgrade?.newest_rules && !cluster.upgrade.waits_for.length) {
    found.push({ state: "warn", text: "All programs are upgraded.", command: "daybook upgrade finish" });
  }
  return found;
}
