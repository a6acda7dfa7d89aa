// The most frequent values of a search's events. A click narrows the search to one.

import { make, plural } from "./dom.js";
import { adding, address } from "./query.js";
import { FACETS } from "./sums.js";
import { duration } from "./time.js";
import { follow } from "./visits.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** Values of each field that are shown before "Show more" is clicked. */
const SHOWN = 8;
/** These are left out if all events have the same value. */
const OPTIONAL = ["application", "updated_in"];

export class Facets {
  #list = make("div", { id: "values" });
  /** Only narrow screens have it. */
  #toggle = make("button", { class: "toggle", hidden: true, "aria-expanded": "false", "aria-controls": "values" }, "Narrow by script, host or file");
  element = make("aside", { "aria-label": "Values" }, this.#toggle, this.#list);
  /** @type {Set<string>} */
  #expanded = new Set();
  #query;

  /** @param {Query} query */
  constructor(query) {
    this.#query = query;
    this.#toggle.onclick = () => this.#toggle.setAttribute("aria-expanded", String(this.#toggle.getAttribute("aria-expanded") === "false"));
  }

  /** @param {Record<string, Row[]>} values @param {Record<string, number>} others events with values that are not listed @param {Child} note */
  draw(values, others, note) {
    const fields = Object.entries(FACETS).filter(([name]) => values[name].length > (OPTIONAL.includes(name) ? 1 : 0));
    this.#toggle.hidden = false;
    this.#list.replaceChildren(make("div", null, note && make("p", { class: "soft" }, note),
      fields.flatMap(([name, title]) => [make("h2", null, title), this.#field(name, values[name], others[name] ?? 0)])));
  }

  /** @param {string} name @param {Row[]} rows @param {number} others @returns {HTMLElement} */
  #field(name, rows, others) {
    const shown = this.#expanded.has(name) ? rows : rows.slice(0, SHOWN);
    const expand = () => {
      this.#expanded.add(name);
      const longer = this.#field(name, rows, others);
      element.replaceWith(longer);
      longer.children[SHOWN].querySelector("button")?.focus();
    };
    const element = make("div", null, shown.map((row) => this.#value(name, row)),
      shown.length < rows.length ? make("button", { class: "link", onclick: expand }, `Show ${plural(rows.length - SHOWN, "more value")}`)
        : others > 0 && make("p", { class: "soft" }, `${plural(others, "event")} with other values`));
    return element;
  }

  /** @param {string} name @param {Row} row */
  #value(name, { value, count, failed, median_seconds: median, p95_seconds: p95 }) {
    const label = value || "(none)";
    const durations = median === undefined ? null : `Typical duration: ${duration(median)}, 95% took at most ${duration(p95)}`;
    const choose = (/** @type {boolean} */ excludes) => (/** @type {MouseEvent} */ event) => {
      follow(address(adding(this.#query, `${excludes || event.altKey ? "not_" : ""}${name}:${value}`)), event);
    };
    return make("div", { class: "facet" },
      make("button", { class: "value", title: `Only ${label}`, onclick: choose(false) }, label),
      make("button", { class: "without", title: `All but ${label}`, "aria-label": `All but ${label}`, onclick: choose(true) }, "−"),
      failed > 0 && make("span", { class: "failures", title: `${failed.toLocaleString("en")} failed` }, failed.toLocaleString("en"), make("span", { class: "unseen" }, " failed"), " of"),
      make("span", { class: "count", title: durations }, count.toLocaleString("en")));
  }
}
