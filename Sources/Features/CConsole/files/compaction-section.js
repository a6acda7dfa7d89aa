// The Cluster tab's compactions: the last runs, the way to the next, and the disk space in use.

import { ask } from "./api.js";
import { compactOnce, lastCompactionText, runResult } from "./compaction.js";
import { make, plural, say } from "./dom.js";
import { errorText, notes, sectionHead } from "./forms.js";
import { agreed, table } from "./lists.js";
import { timeText } from "./problems.js";
import { updateChildren } from "./refresh.js";
import { may } from "./session.js";
import { size, spaceTable } from "./space.js";

/** @typedef {import("./api.js").Row} Row */

const RUN_LIMIT = 3;
const RETRY_MILLISECONDS = 30000;
/** @type {Record<string, string>} */
const RESULTS = { completed: "", "under-way": "running", cancelled: "stopped" };

/** @param {string} policy */
function keptText(policy) {
  const [kind, days] = policy.split(":");
  const period = Number(days) > 0 ? `last ${plural(Number(days), "day")}` : "recent events";
  return { latest: `current revisions${days ? `, ${period}` : ""}`, expire: period, "newer-than": `${period}, all IDs`, "drop-damaged": "undamaged events" }[kind] ?? policy;
}

/** @param {Row} run */
function cells({ started_at: startedAt, policy, result, revisions_removed: removed, bytes_freed: freed }) {
  const remark = result ? RESULTS[result] ?? "did not complete" : "result unknown";
  return [[timeText(startedAt), remark && make("small", { class: "warn" }, ` ${remark}`)], keptText(policy), typeof removed === "number" ? plural(removed, "revision") : "unknown",
    typeof freed === "number" ? freed > 0 ? size(freed) : "nothing" : "unknown"];
}

async function stop() {
  if (!await agreed("Stop the compaction? What it has removed already stays removed.", "Stop")) return;
  const { state } = await ask("/v1/compactions/stop", { method: "POST" });
  say(state === "cancelled" ? "The compaction is stopped" : "The compaction had ended already");
}

/** @param {AbortSignal} signal */
export function compactionSection(signal) {
  const content = make("div");
  const element = make("section", { id: "compaction", class: "card" },
    sectionHead("Compactions", may("compactions/create") && make("button", { onclick: () => compactOnce(signal) }, "Compact …")), content);
  /** @type {{ key?: string, runs: Row[], error?: string, retryAt?: number }} */
  let listed = { runs: [] };
  const keyOf = (/** @type {Row | undefined} */ run) => `${run?.id} ${run?.state === "under-way"}`;

  /**
   * The list searches the log, so it is read only when a run has begun or ended.
   * @param {Row} cluster
   */
  async function read({ compaction }) {
    const key = keyOf(compaction?.run);
    if (!may("compactions/index") || !compaction?.run || key === listed.key && Date.now() < (listed.retryAt ?? Infinity)) return;
    listed = await ask(`/v1/compactions?limit=${RUN_LIMIT}`, { signal }).then(({ runs }) => ({ key, runs }),
      (error) => ({ key, runs: [], retryAt: Date.now() + RETRY_MILLISECONDS, error: `Earlier compactions could not be read. ${errorText(error)}` }));
  }

  /** @param {Row} cluster */
  function draw({ serves, compaction, nodes }) {
    if (!serves) return updateChildren(content, notes(["Their state is unknown without a leader."], "plain soft"));
    const { run, pending_erasures: erasures } = compaction ?? {};
    // The status has the newest run's present figures, and the list has its whole policy.
    const [same] = listed.runs.filter((row) => row.started_at === run?.started_at);
    const { count, freed, causes = [] } = run ? runResult(run, nodes) : /** @type {Row} */ ({});
    const runs = run ? [{ ...same, ...run, revisions_removed: count, bytes_freed: typeof count === "number" ? freed : null, policy: same?.policy ?? run.policy, result: run.state }, ...listed.runs.filter((row) => row !== same)] : [];
    return updateChildren(content, table(["When", "Kept", "Removed", "Freed"], runs.slice(0, RUN_LIMIT).map(cells), "There has been no compaction yet."),
      run?.state === "under-way" && make("p", { id: "compaction-progress" }, `${run.done_segments} of ${plural(run.segments, "segment")} done. `,
        may("compactions/create") && make("button", { "data-key": "stop", onclick: stop }, "Stop …")),
      notes([...causes, erasures > 0 && `${plural(erasures, "erasure")} still to be deleted from disk.`, listed.error], "plain soft"));
  }
  return { element, read, draw };
}

/** @param {Row} cluster */
export const spaceDetails = (cluster) => [spaceTable(cluster), make("p", { id: "last-compaction" }, lastCompactionText(cluster)),
  make("p", { class: "soft" }, "A compaction frees disk space by removing outdated revisions or old events. You see a preview first, and the sizes follow after a few seconds. ",
    may("compactions/index") && ["To repeat it on a schedule, open ", make("a", { href: "#/retention" }, "Settings > Retention"), ". ", make("code", null, "daybook compaction list"), " shows all compactions."])];
