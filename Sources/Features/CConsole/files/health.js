// The header's warning, which leads to the Cluster tab.

import { find, make } from "./dom.js";
import { acceptsEvents, dotStyle, summaryOf, tasks } from "./findings.js";
import { notice } from "./outage.js";

/**
 * Shows a warning in the header, or takes it away if the text is empty.
 * @param {string} style of its dot @param {string} text
 */
export function showTrouble(style, text) {
  find("health").replaceChildren(make("i", { class: `dot ${style}` }), make("span", { title: text }, text));
  find("health").hidden = !text;
}

/**
 * Shows the gravest finding in the header, and says over the page when no events are accepted.
 * @param {import("./api.js").Row} cluster
 */
export function showHealth(cluster) {
  notice(cluster);
  const [first, ...others] = tasks(cluster);
  if (acceptsEvents(cluster)) showTrouble(dotStyle(first), `${others.length ? `${others.length + 1} warnings: ` : ""}${first?.problem ?? ""}`);
  else showTrouble("bad", summaryOf(cluster).headline);
}
