// The Cluster tab's hosts: the state of each node, and the commands that add or replace one.

import { make, plural } from "./dom.js";
import { commandBlock, withCode } from "./forms.js";
import { size } from "./space.js";

/** @typedef {import("./api.js").Row} Row */

/** @param {Row} node */
export function freeSpace({ disk_free_bytes: free = 0, days_left: days }) {
  return `${size(free)} free${days === undefined ? "" : `, enough for ${days > 90 ? "months" : plural(days, "day")}`}`;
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
export const nodeList = (ids, word = "and") => `node${ids.length > 1 && word === "and" ? "s" : ""} ${ids.join(", ").replace(/, (\d+)$/, ` ${word} $1`)}`;

/** @param {Row} node @param {Row} cluster */
export function nodeState(node, cluster) {
  return node.id === cluster.leader ? "leads" : node.id === cluster.unreached_leader ? "leads, not reached" : isUnreached(node, cluster) ? "not reached"
    : !node.reachable ? "does not answer" : isCutOff(node) ? "cut off" : node.role === "follower" ? "follows" : node.role;
}

/** @param {Row} node @param {Row} cluster @param {Row[]} tasks */
function card(node, cluster, tasks) {
  const total = node.disk_total_bytes || 1;
  const free = node.disk_free_bytes || 0;
  const meter = make("i");
  meter.style.width = `${Math.round((1 - free / total) * 100)}%`;
  const isBad = !node.reachable || isCutOff(node);
  const [gravest] = tasks.filter((task) => task.node === node.id);
  const state = isBad || gravest?.severity === "critical" ? "bad" : gravest ? "warn" : "good";
  return make("article", { class: `card ${isBad ? "bad" : ""}` },
    make("h2", null, make("i", { class: `dot ${state}` }), `Node ${node.id}`, make("small", null, nodeState(node, cluster))),
    !node.reachable && make("p", { class: "soft" }, isUnreached(node, cluster) ? "Other nodes still reach it." : cluster.serves ? "It catches up from the others when it is back." : "Its state is unknown."),
    node.reachable && [make("dl", null,
      make("dt", null, "Disk"), make("dd", { class: node.disk_low ? "bad" : "" }, freeSpace(node),
        make("div", { class: "meter", title: "Disk used" }, meter)),
      make("dt", null, "Copy"), make("dd", null, node.lag_entries ? `${plural(node.lag_entries, "log entry")} behind` : node.lag_entries === 0 ? "up to date" : "unknown"),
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
 * The steps for hosts that run the package's usual service.
 * @param {number} count of the present hosts
 */
function invitationSteps(count) {
  const isSingle = count === 1;
  const names = Array.from({ length: 1 + count % 2 }, (_, index) => `db${count + index + 1}.example.com`);
  return [make("p", null, `Install the Daybook package on ${names.length > 1 ? "two new hosts" : "a new host"}, because an odd number is safest. Then run this as root on ${isSingle ? "this" : "any working"} host:`),
    commandBlock(`daybook host invite ${names.join(" ")}${isSingle ? " --name audit.example.com" : ""}`, "Command that invites", "invite-command"),
    make("p", null, "It prints a line for each new host. Run this there as root, and paste that line:"), commandBlock("daybook host join", "Command that joins", "join-command"),
    ...isSingle ? [] : [make("p", null, "To replace a host, switch it off, and give the new one its name. Then invite it with this command, and let it join:"),
      commandBlock("daybook host invite --replace db2.example.com", "Command that replaces", "replace-command")]];
}

/**
 * The steps for containers, and for other hosts that have a list of each other.
 * @param {number} count of the present hosts
 */
function listSteps(count) {
  return [make("p", null, withCode(`Add ${count % 2 ? "two names" : "one name"} to \`DAYBOOK_CLUSTER_HOSTS\`, because an odd number is safest. Restart one host at a time with that list, and then start the new hosts on empty volumes.`)),
    make("p", null, withCode("The list names all hosts, such as `db1,db2,db3`. All need the same list, and the same `DAYBOOK_CLUSTER_SECRET`.")),
    ...count === 1 ? [] : [make("p", null, withCode("To replace a host, start it on an empty volume. It joins by itself, unless a member was removed in the last 24 hours: then run `daybook member delete` for it."))]];
}

/**
 * The steps for separate nodes and gateways.
 * @param {number} id of the next node
 */
function memberSteps(id) {
  return [make("p", null, withCode("Add the node, start it on its host, and give it a vote once it has caught up. To replace one, first remove it with `daybook member delete`.")),
    commandBlock(`daybook member add ${id} --address db${id}.example.com:7401`, "Command that adds", "add-command"), commandBlock(`daybook member promote ${id}`, "Command that promotes", "promote-command"),
    make("p", null, withCode("The steps on the new host are under “Add a host” in `/usr/share/doc/daybook/docs/reference/manual-clusters.md`."))];
}

/** @param {boolean} isDemo */
export function hostsSection(isDemo) {
  const [cards, steps] = [make("div"), make("div")];
  const element = make("section", { id: "hosts", class: "admin" }, make("h2", null, "Hosts"), cards,
    isDemo && make("p", { class: "soft" }, "To see a node fail, type its number in the demo's terminal. Type it again to restart the node."),
    make("details", null, make("summary", null, "Add or replace a host"), isDemo && make("p", { class: "soft" }, "These steps are for installed hosts, not for this demo."), steps));
  /** @param {Row} cluster @param {Row[]} tasks */
  function update(cluster, tasks) {
    const isSingle = cluster.nodes.length === 1;
    cards.replaceChildren(isSingle ? make("p", null, "Daybook runs on one host. On three, it keeps recording when any one fails.")
      : make("div", { class: "cards" }, cluster.nodes.map((/** @type {Row} */ node) => card(node, cluster, tasks))));
    const serveSteps = cluster.installation?.container || cluster.installation?.host_list ? listSteps : invitationSteps;
    const next = make("div", null, isDemo || cluster.serve || cluster.one_process ? serveSteps(cluster.nodes.length) : memberSteps(Math.max(...cluster.nodes.map((/** @type {Row} */ node) => node.id)) + 1));
    if (next.textContent !== steps.textContent) steps.replaceChildren(...next.children);
  }
  return { element, update };
}
