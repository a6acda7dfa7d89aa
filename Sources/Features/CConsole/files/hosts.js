// The Cluster tab's card for each host, and the table of their connections.

import { make } from "./dom.js";
import { dotStyle } from "./findings.js";
import { table } from "./lists.js";
import { size } from "./space.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * The names of listed hosts, or else the nodes' numbers.
 * @param {number[]} ids @param {Row[]} nodes @param {string} [word] that precedes numbers
 */
export function nodeList(ids, nodes, word = "node") {
  const names = ids.map((id) => nodes.find((node) => node.id === id)?.summary.name);
  const joined = (/** @type {(string | number)[]} */ parts) => parts.join(", ").replace(/, (\S+)$/, " and $1");
  return names.every(Boolean) ? joined(names) : `${word}${ids.length > 1 ? "s" : ""} ${joined(ids)}`;
}

/** @param {Row} node @param {Row} cluster @param {Row[]} tasks */
function card(node, cluster, tasks) {
  const { name, state, position, note, space } = node.summary;
  const [isSingle, isLeader] = [cluster.nodes.length === 1, node.id === cluster.leader];
  const isFaulty = node.reachable ? node.answers_leader === false : !node.invited;
  const facts = [!isSingle && make("span", null, name ? `Node ${node.id}, ${node.address}` : node.address), space && make("span", { class: node.disk_low && "bad" }, `Free: ${space}`)];
  return make("article", { class: `card ${isFaulty ? "bad" : ""}`, "data-node": node.id },
    make("h2", null, make("i", { class: `dot ${isFaulty ? "bad" : dotStyle(tasks.find((task) => task.node === node.id))}` }), isSingle ? "This host" : name ?? `Node ${node.id}`,
      make("small", { class: `role ${isLeader ? "leader" : ""}` }, isSingle && isLeader ? "Running" : state)),
    make("p", null, make("span", { class: "position" }, position), note && `. ${note}`),
    make("small", { class: "facts soft" }, facts));
}

/** @param {Row} task the finding about a listed host that has no node */
function outsiderCard({ subject }) {
  return make("article", { class: "card bad" }, make("h2", null, make("i", { class: "dot bad" }), subject, make("small", { class: "role" }, "Not a member")),
    make("p", null, "It is on the list of hosts, but takes no part."));
}

/** @param {Row} cluster @param {Row[]} tasks @param {boolean} isDemo */
export function hostCards(cluster, tasks, isDemo) {
  const hosts = cluster.nodes.map((/** @type {Row} */ node) => node.address.replace(/^\[|\]?:\d+$/g, ""));
  const outsiders = tasks.filter((task) => task.finding === "host-not-joined" && !hosts.includes(task.subject));
  return [make("div", { class: "host-cards" }, cluster.nodes.map((/** @type {Row} */ node) => card(node, cluster, tasks)), outsiders.map(outsiderCard)),
    isDemo && make("small", { class: "soft" }, "To see a node fail, type its number in the demo's terminal. Type it again to restart the node.")];
}

/** @param {Row} node @param {Row[]} nodes */
function links({ id, hears = [], does_not_hear: missed = [] }, nodes) {
  const list = (/** @type {number[]} */ ids) => nodeList(ids, nodes);
  const unknown = nodes.map((peer) => peer.id).filter((peer) => ![id, ...hears, ...missed].includes(peer));
  return [hears.length && `Receives from ${list(hears)}.`, missed.length && `Receives nothing from ${list(missed)}.`, unknown.length && `Unknown for ${list(unknown)}.`].filter(Boolean).join(" ");
}

/** @param {Row} cluster */
export function connections({ nodes }) {
  const disk = (/** @type {Row} */ node) => (node.disk_total_bytes > 0 ? `${size(node.disk_free_bytes)} of ${size(node.disk_total_bytes)}` : "unknown");
  return nodes.length > 1 && table(["Node", "Address", "Connections", "Free disk space"], nodes.map((/** @type {Row} */ node) => [node.id, node.address, links(node, nodes), disk(node)]), "");
}
