// The page of notifications.

import { ask, call } from "./api.js";
import { make } from "./dom.js";
import { tasks } from "./findings.js";
import { show, table } from "./lists.js";
import { sectionHeading } from "./navigation.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** @param {AbortSignal} signal */
export async function showNotifications(signal) {
  const { results: rows, next } = await call("notifications/index", { "page.size": 200, "sort.by": "created_at", "sort.order": "desc" }, signal);
  const warnings = tasks(await ask("/v1/cluster", { signal }));
  const read = async (/** @type {Row} */ row) => {
    await call("notifications/read", { id: row.id });
    await showNotifications(signal);
  };
  show(...sectionHeading("notifications"),
    warnings.length > 0 && make("div", { id: "warnings" }, warnings.map(({ problem }) => make("p", null, make("span", { class: "warn" }, problem), " ", make("a", { href: "#/cluster" }, "See what to do")))),
    (rows.length > 0 || !warnings.length) && table(["Since", "What", "Why", "For", ""], rows.map((/** @type {Row} */ row) => [
      moment(row.created_at), row.message, row.reason, row.sink ?? row.subscription ?? row.recipient,
      row.read_at ? "read" : make("button", { onclick: () => read(row) }, "Mark as read"),
    ]), "There is nothing to report."), next && make("p", { class: "soft foot" }, `These are the newest ${rows.length}.`));
}
