// What a search's events add up to: bars over time, failures, durations and values. All come from one count, so they agree.

import { draw } from "./bars.js";
import { make } from "./dom.js";
import { Facets } from "./facets.js";
import { isEdge } from "./period.js";
import { adding, address, asOf } from "./query.js";
import { count, edge, timeOf, volume } from "./sums.js";
import { LATEST, day, duration, toISO } from "./time.js";
import { follow } from "./visits.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row @typedef {import("./sums.js").Sums} Sums */
/** @typedef {{ rows: Row[], isAll: boolean }} Found */

/** In a log with fewer entries all events are counted unasked, which takes some seconds at most. */
const SMALL_LOG = 300000;

export class Overview {
  figure = make("div");
  summary = make("p", { id: "summary" });
  #query;
  #results;
  #signal;
  /** The bars show the log's entries, because its events are too many to count unasked. */
  #showsVolume = false;

  /** @param {Query} query @param {import("./results.js").Results} results @param {AbortSignal} signal */
  constructor(query, results, signal) {
    this.#query = query;
    this.#results = results;
    this.#signal = signal;
    this.facets = new Facets(query);
  }

  /**
   * Counts the newest events first. A count that fails leaves the rows, and what was counted before.
   * @param {Found} found
   */
  async load(found) {
    try {
      const from = found.isAll ? 0 : edge(found.rows);
      const isSmall = found.rows[0].sequence < SMALL_LOG;
      const entries = from && !isSmall && !asOf(this.#query) ? await volume(this.#query, this.#signal).catch(() => null) : null;
      this.#showsVolume = Boolean(entries);
      if (entries) this.figure.replaceChildren(draw(entries, "saved change", "to events and settings, by when they were recorded", this.#zoom("recorded_")));
      const since = from ? await timeOf(from, this.#signal) : undefined;
      this.#draw(await count(this.#query, found, 20, this.#signal, since), found);
      if (!since || entries || !(isSmall || this.#query.filters.some(isEdge))) return;
      const all = await count(this.#query, found, 20, this.#signal);
      if (!all.searched) this.#draw(all, found);
    } catch (error) {
      this.#warn(error);
    }
  }

  /** @param {unknown} error */
  #warn(error) {
    if (!this.#signal.aborted) this.summary.append(make("span", { class: "warn" }, `The events could not be counted: ${/** @type {Error} */ (error).message}`));
  }

  /** @param {string} prefix of the filters' names */
  #zoom(prefix) {
    return (/** @type {number} */ start, /** @type {number} */ end, /** @type {MouseEvent} */ event) => {
      const filters = [`${prefix}since:${toISO(start)}`, ...(end > LATEST ? [] : [`${prefix}until:${toISO(end)}`])];
      follow(address(filters.reduce(adding, this.#query)), event);
    };
  }

  /** @param {Sums} sums @param {Found} found */
  #draw(sums, found) {
    const isWhole = !sums.searched && !sums.since;
    const part = isWhole ? "" : `the ${sums.searched ? (sums.since ? "counted" : "oldest") : "newest"} ${sums.count.toLocaleString("en")} events`;
    const countAll = make("button", { class: "link", onclick: () => {
      countAll.replaceWith("Counting …");
      count(this.#query, found, 60, this.#signal).then((all) => this.#draw(all, found)).catch((error) => this.#warn(error));
    } }, "Count all");
    this.#results.setTotal(sums.count, isWhole);
    this.summary.replaceChildren(part && make("span", null, `Of ${part}:`), ...figures(this.#query, sums), sums.since ? countAll : "");
    const notes = [part && `In ${part}.`, sums.too_many_values && "These lists may be incomplete, because there are too many different values. Add a filter."];
    this.facets.draw(sums.values, sums.others ?? {}, notes.filter(Boolean).join(" "));
    if (isWhole || !this.#showsVolume) this.figure.replaceChildren(this.#chart(sums, isWhole));
  }

  /** @param {Sums} sums @param {boolean} isWhole */
  #chart({ bars, first_start_time: first, last_start_time: last }, isWhole) {
    // One bar says nothing.
    if (bars.length > 1) return draw(bars, "event", isWhole ? "by start time" : "by start time. Only some were counted, so the bars may be too low.", this.#zoom(""));
    if (bars.length || !first) return "";
    return make("p", { id: "no-chart", class: "soft" }, `The period is too long for a chart: these events started between ${day(first)} and ${day(last)}. Choose a shorter one.`);
  }
}

/**
 * Failures and durations of the counted events.
 * @param {Query} query @param {Sums} sums
 */
function figures(query, { failed, median_seconds: median, p95_seconds: p95 }) {
  return [
    failed ? make("a", { class: "bad", href: address(adding(query, "outcome:failed")) }, `${failed.toLocaleString("en")} failed`) : make("span", null, "None failed"),
    median === undefined ? "" : make("span", null, "typical duration: ", make("b", null, duration(median))),
    p95 === undefined || p95 === median ? "" : make("span", null, "95% took at most ", make("b", null, duration(p95))),
  ];
}
