// What the gateway says of the cluster's health.

/** @typedef {import("./api.js").Row} Row */

/** @param {Row} cluster */
export const acceptsEvents = (cluster) => cluster.serves && !cluster.disks_full && !cluster.founding;

/** @param {Row} cluster @returns {{ headline: string, outlook: string }} */
export const summaryOf = (cluster) => cluster.summary ?? { headline: acceptsEvents(cluster) ? "Accepting events" : "Not accepting events", outlook: "" };

/**
 * The gateway's findings and warnings.
 * @param {Row} cluster @returns {Row[]}
 */
export function tasks({ findings, warnings = [], nodes }) {
  return [...nodes.length === 1 ? findings.map(withoutNode) : findings, ...warnings.map(warningTask)];
}

/** @param {string} text whose first sentence states the problem */
function warningTask(text) {
  const end = text.search(/\. [A-Z`]/) + 1 || text.length;
  return { problem: text.slice(0, end), meaning: text.slice(end + 1) };
}

/**
 * A finding of a single server. `daybook serve` has a node's number and address only on paper.
 * @param {Row} finding
 */
function withoutNode(finding) {
  // A backup and an old cluster may run on other hosts.
  if (/^(backup-|old-cluster-runs)/.test(finding.finding)) return finding;
  const problem = finding.problem.replace(/\b([Nn])ode \d+( \(\S+\))?/, (/** @type {string} */ name) => (name[0] === "N" ? "The server" : "the server"));
  return { ...finding, problem, host: finding.host && "the server" };
}

/** @param {Row | undefined} task the gravest finding about something, if it has one */
export const dotStyle = (task) => (!task ? "good" : task.severity === "critical" ? "bad" : "warn");
