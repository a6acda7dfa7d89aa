// Where each node's disk space goes.

import { make, plural } from "./dom.js";

/** @typedef {import("./api.js").Row} Row */

const PARTS = [["Segments", "segment_bytes"], ["Index", "index_bytes"], ["Tree", "tree_bytes"], ["Other", "other_bytes"],
  ["Preallocated", "preallocated_bytes"], ["Total", "total_bytes"]];

/**
 * A size as the command line's `ByteText` writes it.
 * @param {number} bytes
 */
export function size(bytes) {
  const unit = [1, 2, 3, 4].filter((power) => bytes >= 1024 ** power).length;
  return unit ? `${(Math.floor(bytes * 10 / 1024 ** unit) / 10).toFixed(1)} ${["KiB", "MiB", "GiB", "TiB"][unit - 1]}` : `${bytes} B`;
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

/** @param {Row} cluster */
export function spaceTable(cluster) {
  const nodes = cluster.nodes.filter((/** @type {Row} */ node) => node.reachable && node.space);
  const firstColumn = cluster.nodes.length > 1 ? 0 : 1;
  return nodes.length
    ? table(["Node", ...PARTS.map(([title]) => title), "Growth per day"].slice(firstColumn),
      nodes.map((/** @type {Row} */ { id, space }) => [`${id}`, ...PARTS.map(([, name]) => size(space[name])), growth(space)].slice(firstColumn)))
    : make("p", { class: "soft" }, "The sizes are not known at the moment.");
}
