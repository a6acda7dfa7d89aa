// Follows `GET /v1/cluster` until the nodes have replaced their files, as `--wait` does.

import { ask } from "./api.js";
import { errorText, pause } from "./forms.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {object} Files
 * @property {boolean} isSettled every node that answers has the files of the last compaction, and no old one
 * @property {string[]} waiting a sentence for each that has not
 * @property {number[]} silent nodes that do not answer
 * @property {number[]} removed nodes that left the cluster meanwhile
 * @property {{node: number, path: string}[]} setAside stores that no compaction changes
 */

const POLL_MILLISECONDS = 500;
/** While only nodes that do not answer are awaited. */
const SLOW_POLL_MILLISECONDS = 3000;

/** @param {Row} cluster @returns {Row | undefined} */
export const leaderOf = (cluster) => cluster.nodes.find((/** @type {Row} */ node) => node.id === cluster.leader);

/** @param {Row} cluster @param {Set<number>} seen the members of earlier responses @returns {Files} */
function readFiles(cluster, seen) {
  /** @type {Row[]} */
  const nodes = cluster.nodes;
  const waiting = cluster.old_files.pending.map((/** @type {Row} */ { node, reason }) => (
    `${nodes.length > 1 ? `Node ${node}` : "The server"} still has its old files${reason ? `: ${reason}` : ""}.`));
  for (const node of nodes) seen.add(node.id);
  return { isSettled: cluster.old_files.gone, waiting,
    setAside: nodes.flatMap((node) => (node.set_aside ?? []).map((/** @type {Row} */ store) => ({ node: node.id, path: store.path }))),
    silent: nodes.filter((node) => !node.reachable).map((node) => node.id), removed: [...seen].filter((id) => !nodes.some((node) => node.id === id)) };
}

/**
 * A sentence for each node that could not be checked.
 * @param {Files} files @param {string} what
 */
export function uncheckedNodes({ silent, removed, setAside }, what) {
  return [...silent.map((id) => `Node ${id} does not answer and may still have ${what}, until it has caught up.`),
    ...setAside.map(({ node, path }) => `Not finished: the old data directory ${path} of node ${node} may still have ${what}. Recover what you need from it, and delete it.`),
    ...removed.map((id) => `Node ${id} was removed meanwhile and may still have ${what}: delete its directory.`)];
}

/**
 * Calls `take` with each status, until it returns true and every node answers, or the signal aborts.
 * @param {(cluster: Row, files: Files) => boolean} take @param {(message: string) => void} fail @param {AbortSignal} signal
 */
export async function followCluster(take, fail, signal) {
  const seen = new Set();
  while (!signal.aborted) {
    let isDone = false;
    const cluster = await ask("/v1/cluster", { signal }).catch((error) => { if (!signal.aborted) fail(`${errorText(error)} Trying again.`); });
    if (cluster) {
      const files = readFiles(cluster, seen);
      isDone = take(cluster, files);
      if (isDone && !files.silent.length) return;
    }
    await pause(isDone || !cluster ? SLOW_POLL_MILLISECONDS : POLL_MILLISECONDS, signal);
  }
}
