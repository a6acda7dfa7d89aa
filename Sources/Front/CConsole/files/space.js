// Where each node's disk space goes, and what each retention policy would free.

import { ask } from "./api.js";
import { make, plural } from "./dom.js";
import { may } from "./session.js";

/** @typedef {import("./api.js").Row} Row */

const PARTS = [["Events", "segment_bytes"], ["Index", "index_bytes"], ["Proofs", "tree_bytes"], ["Other", "other_bytes"],
  ["Reserved", "preallocated_bytes"], ["Total", "total_bytes"]];
/** @type {Record<string, string>} */
const POLICIES = { latest: "Keep only newest versions", "newer-than": "Delete old events, but remember their IDs", expire: "Delete old events" };
/** An index row and a leaf hash. */
const BYTES_PER_EVENT = 94;

/** @param {number} bytes */
export function size(bytes) {
  const unit = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), 4);
  return unit ? `${(bytes / 1000 ** unit).toFixed(1)} ${["kB", "MB", "GB", "TB"][unit - 1]}` : `${bytes} B`;
}

/** @param {Row} space */
function growth({ bytes_per_day: bytes, growth_seconds: seconds }) {
  if (!seconds) return "unknown";
  const hours = Math.floor(seconds / 3600);
  return [size(bytes), make("small", { class: "soft" }, ` over ${hours < 48 ? plural(hours, "hour") : plural(Math.floor(hours / 24), "day")}`)];
}

/** @param {string[]} titles @param {(string | (string | HTMLElement)[])[][]} rows */
function table(titles, rows) {
  const style = (/** @type {number} */ column) => ({ class: column ? "number" : null });
  return make("div", { class: "figures", tabindex: "0" }, make("table", { class: "list" },
    make("thead", null, make("tr", null, titles.map((title, column) => make("th", style(column), title)))),
    make("tbody", null, rows.map((row) => make("tr", null, row.map((cell, column) => make("td", { ...style(column), "data-title": titles[column] }, cell)))))));
}

/**
 * One dry run, page by page.
 * @param {string} policy @param {number} derivedBytes of the leader's index and tree @param {AbortSignal} signal
 */
async function estimate(policy, derivedBytes, signal) {
  let [events, expired, freed] = [0, 0, 0];
  for (let from = 0; typeof from === "number";) {
    const page = await ask("/v1/compactions", { body: { policy, dry_run: true, from }, signal });
    for (const segment of page.segments) {
      expired += segment.events_expired ?? 0;
      events += segment.events_compacted + segment.events_erased;
      freed += segment.bytes_before - segment.bytes_after;
    }
    from = page.next;
  }
  return [POLICIES[policy.split(":")[0]], (events + expired).toLocaleString("en"), freed < 0 ? `none (adds ${size(-freed)})` : size(freed),
    expired ? `about ${size(Math.min(expired * BYTES_PER_EVENT, derivedBytes))}` : size(0)];
}

/**
 * The section, and a function that shows a newer status in it. The form and its results stay.
 * @param {AbortSignal} signal
 */
export function spaceSection(signal) {
  /** @type {Row} */
  let cluster = {};
  const usage = make("div");
  const results = make("div", { "aria-live": "polite" });
  const days = /** @type {HTMLInputElement} */ (make("input", { type: "number", min: 1, max: 36500, required: true, value: 90 }));
  const button = /** @type {HTMLButtonElement} */ (make("button", null, "Show what a clean-up would free"));
  const element = make("section", { id: "space" }, make("h2", null, "Disk space used"), usage,
    may("compactions/create") && [make("form", { class: "actions", onsubmit: compare }, make("label", null, "Keeping ", days, " days"), button), results]);

  /** @param {Event} event */
  async function compare(event) {
    event.preventDefault();
    const space = cluster.nodes.find((/** @type {Row} */ node) => node.id === cluster.leader)?.space;
    const policies = ["latest", `newer-than:${days.valueAsNumber}`, ...(cluster.upgrade?.rules >= 4 ? [`expire:${days.valueAsNumber}`] : [])];
    button.disabled = true;
    try {
      const rows = [];
      for (const policy of policies) {
        results.replaceChildren(make("p", { class: "soft" }, "Counting…"));
        rows.push(await estimate(policy, space ? space.index_bytes + space.tree_bytes : Infinity, signal));
      }
      results.replaceChildren(table(["Choice", "Versions removed", "Space freed in event files", "Space freed in indexes"], rows), make("p", { class: "soft" }, "Nothing was changed. To clean up, open Settings > Retention."));
    } catch (error) {
      results.replaceChildren(make("p", { class: "bad" }, /** @type {Error} */ (error).message));
    }
    button.disabled = false;
  }

  /** @param {Row} status */
  function update(status) {
    cluster = status;
    days.defaultValue = status.retention?.policy?.split(":")[1] ?? days.defaultValue;
    const nodes = status.nodes.filter((/** @type {Row} */ node) => node.reachable && node.space);
    const firstColumn = status.nodes.length > 1 ? 0 : 1;
    usage.replaceChildren(nodes.length
      ? table(["Node", ...PARTS.map(([title]) => title), "Growth per day"].slice(firstColumn),
        nodes.map((/** @type {Row} */ { id, space }) => [`${id}`, ...PARTS.map(([, name]) => size(space[name])), growth(space)].slice(firstColumn)))
      : make("p", { class: "soft" }, "The sizes are not known at the moment."));
  }
  return { element, update };
}
