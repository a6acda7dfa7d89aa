// The time of a search, chosen from a list. The address has its two edges, so a link shows the same tomorrow.

import { make } from "./dom.js";
import { askForFilter } from "./filter.js";
import { adding, address, withTypedText } from "./query.js";
import { clock, day, fromField, moment, toField, today } from "./time.js";

/** @typedef {import("./query.js").Query} Query */

const EDGE = /^(recorded_)?(since|until):/;

/** @param {string} filter */
export const isEdge = (filter) => EDGE.test(filter);

/**
 * Names with the first day and the one behind the last, such as "2026-11-02"; none: up to now. The months are those of this year and the last.
 * @returns {[string, string, string][]}
 */
function periods() {
  const now = today();
  const date = (/** @type {number} */ time) => new Date(time).toISOString().slice(0, 10);
  const before = (/** @type {number} */ days) => date(Date.parse(now) - days * 86400000);
  const [year, month] = now.split("-").map(Number);
  const first = (/** @type {number} */ ago) => date(Date.UTC(year, month - 1 - ago, 1));
  const name = new Intl.DateTimeFormat("en-GB", { month: "long", year: "numeric", timeZone: "UTC" });
  return [["Today", now, ""], ["Since yesterday 18:00", `${before(1)}T18:00`, ""], ["Yesterday", before(1), now], ["Last 7 days", before(6), ""], ["Last 30 days", before(29), ""],
    ...Array.from({ length: month + 12 }, (_, ago) => /** @type {[string, string, string]} */ ([name.format(new Date(first(ago))), first(ago), first(ago - 1)]))];
}

/**
 * The filter for so many days, today among them.
 * @param {number} days
 */
export const lastDays = (days) => `since:${fromField(new Date(Date.parse(today()) - (days - 1) * 86400000).toISOString().slice(0, 10))}`;

/**
 * The times at which a period begins and ends, as far as it has them.
 * @param {string[]} edges filters
 */
function bounds(edges) {
  return ["since", "until"].map((name) => {
    const filter = edges.find((other) => other.split(":")[0].endsWith(name));
    return filter && filter.slice(filter.indexOf(":") + 1);
  });
}

/**
 * A period for a file's name, in the zone that is shown: "2026-03", "2026-03-01-to-2026-03-15" or "until-2026-11-02".
 * @param {string[]} edges filters
 */
export function periodSlug(edges) {
  // A link may have a time in a form that only the server reads.
  const [since, until] = bounds(edges).map((time) => (time && !isNaN(Date.parse(time)) ? toField(time) : ""));
  const short = (/** @type {string} */ time) => time.slice(0, 16).replace("T00:00", "").replace(":", "");
  const last = !until ? today() : until.endsWith("T00:00:00") ? new Date(Date.parse(`${until}Z`) - 1).toISOString().slice(0, 10) : short(until);
  const isMonth = [since, until].every((time) => time.endsWith("-01T00:00:00")) && last.startsWith(since.slice(0, 7));
  const slug = isMonth ? since.slice(0, 7) : !since ? `until-${last}` : short(since) === last ? last : `${short(since)}-to-${last}`;
  return edges[0]?.startsWith("recorded") ? `recorded-${slug}` : slug;
}

/**
 * A period in words: whole days as "1 Oct 2026 to 31 Oct 2026".
 * @param {string[]} edges filters
 */
export function periodWords(edges) {
  const [since, until] = bounds(edges);
  const isWhole = [since, until].every((time) => !time || clock(time) === "00:00:00");
  const say = isWhole ? day : moment;
  const first = since && say(since);
  // The day before it begins is the last one.
  const last = until && say(isWhole && since ? new Date(new Date(until).getTime() - 1) : until);
  const words = first && last ? (first === last ? first : `${first} to ${last}`) : first ? `since ${first}` : `before ${last}`;
  return edges[0].startsWith("recorded") ? `recorded ${words}` : words;
}

/**
 * The filters that a period of the list has now; none for an unknown name.
 * @param {string} name
 */
export function periodFilters(name) {
  const [, from, until] = periods().find(([other]) => other === name) ?? [];
  return [...(from ? [`since:${fromField(from)}`] : []), ...(until ? [`until:${fromField(until)}`] : [])];
}

/**
 * The name of the query's period, if it is in the list.
 * @param {Query} query
 */
export function periodName(query) {
  const edges = query.filters.filter(isEdge);
  return periods().find(([, from, until]) => edges.length === (until ? 2 : 1) && edges.includes(`since:${fromField(from)}`)
    && (!until || edges.includes(`until:${fromField(until)}`)))?.[0];
}

/** @param {Query} query @param {string} [page] that shows the chosen period */
export function periodChoice(query, page = "events") {
  const edges = query.filters.filter(isEdge);
  const rest = { ...query, filters: query.filters.filter((filter) => !isEdge(filter)) };
  const chosen = periodName(query);
  const option = (/** @type {string} */ text, /** @type {string} */ value, isChosen = false) => make("option", { value, selected: isChosen }, text);
  const select = /** @type {HTMLSelectElement} */ (make("select", { id: "period", "aria-label": "Time", class: edges.length ? "chosen" : "" },
    option("Any time", ""), edges.length > 0 && !chosen && option(periodWords(edges), "same", true),
    periods().map(([name]) => option(name, name, name === chosen)), option("Other dates …", "other")));
  // Each choice draws the page again. The new list takes the focus, so that the arrow keys go on.
  if (document.activeElement?.id === select.id) queueMicrotask(() => select.focus());
  const shown = select.value;
  select.onchange = () => {
    if (select.value === "other") {
      select.value = shown;
      askForFilter(query, "", page);
    } else if (select.value !== "same") {
      location.hash = address(periodFilters(select.value).reduce(adding, withTypedText(rest)), page);
    }
  };
  return select;
}
