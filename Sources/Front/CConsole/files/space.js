// Where each node's disk space goes, and what each retention policy would free.

import { askWarnings, dataBytes, estimate } from "./compaction-preview.js";
import { make, plural } from "./dom.js";
import { may } from "./session.js";

/** @typedef {import("./api.js").Row} Row */

const PARTS = [["Events", "segment_bytes"], ["Index", "index_bytes"], ["Proofs", "tree_bytes"], ["Other", "other_bytes"],
  ["Reserved", "preallocated_bytes"], ["Total", "total_bytes"]];
/** @type {Record<string, string>} */
const POLICIES = { latest: "Keep only newest versions", "newer-than": "Delete old events, but remember their IDs", expire: "Delete old events" };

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

/** @param {string} policy @param {import("./compaction-preview.js").Estimate} total */
function policyRow(policy, { compacted, expired, erased, effect }) {
  return [POLICIES[policy.split(":")[0]], (compacted + expired + erased).toLocaleString("en"), effect?.whole_events_gone.toLocaleString("en") ?? "unknown",
    effect ? `${dataBytes(effect) > 0 ? "grows" : "shrinks"} by about ${size(Math.abs(dataBytes(effect)))}` : "unknown"];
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
    const policies = ["latest", `newer-than:${days.valueAsNumber}`, ...(cluster.upgrade?.rules >= 4 ? [`expire:${days.valueAsNumber}`] : [])];
    button.disabled = true;
    try {
      const rows = [];
      const notes = [];
      for (const policy of policies) {
        results.replaceChildren(make("p", { class: "soft" }, "Counting…"));
        const total = await estimate("/v1/compactions", { policy, dry_run: true }, () => undefined, signal);
        const row = policyRow(policy, total);
        const { backups } = await askWarnings(policy, total, signal);
        rows.push(row);
        if (backups) notes.push(make("p", null, make("b", null, `${row[0]}: `), `${backups}.`));
      }
      results.replaceChildren(table(["Choice", "Versions removed", "Whole events removed", "Size of the data"], rows), ...notes, make("p", { class: "soft" }, "Nothing was changed. To clean up, open Settings > Retention."));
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
