// An event's revisions, one a line: when, who, and what changed.

import { Refusal, list } from "./api.js";
import { make, plural } from "./dom.js";
import { indented } from "./json.js";
import { noteMembers, plainName, valueText } from "./members.js";
import { isLate } from "./rows.js";
import { may } from "./session.js";
import { moment, whole } from "./time.js";
import { sender } from "./token-text.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./members.js").Member} Member */
/**
 * A value that is absent before or after is undefined.
 * @typedef {{ name: string, before?: string, after?: string }} Change
 */
/**
 * A line with a `row` is a revision, and one without stands for removed ones.
 * @typedef {{ row?: Row, person?: Member, changes: Change[], remark: string }} Line
 */

/** The attributes that are compared beside the notes, with their labels. */
const ATTRIBUTES = { script_name: "script", host_name: "host", file_name: "file", start_time: "start", stop_time: "end", updated_in: "updated in", application: "application" };
/** Members in which scripts name the person at work. The token that sent the event usually names only a server. */
const PERSON = /^(user|username|account|accountname|author|editor|by|(changed|modified|updated|edited)by)$/;
/** Lines that are shown at first, and with each click. */
const [FIRST_LINES, MORE_LINES] = [20, 500];
/** Characters of a long value that are kept on each side of what changed. */
const CONTEXT = 30;
const LATE_START = "The start of this run arrived after its end, and changed nothing.";
const LATE_REVISION = "This revision arrived after a newer one, and changed nothing.";

/**
 * All revisions that the user may read, the oldest first.
 * @param {string} id @param {AbortSignal} signal
 */
export async function readHistory(id, signal) {
  const path = `/v1/events/${encodeURIComponent(id)}`;
  if (!may("audit_events_fmp/history")) return list(path, signal);
  try {
    return await list(`${path}?history=true`, signal);
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 400) throw error;
    // The history is too long for one response.
    const newest = await list(path, signal);
    return may("events/replay") ? list(`/v1/events?${new URLSearchParams({ unique_id: id, until: newest[0].sequence + 1 })}`, signal) : newest;
  }
}

/**
 * Everything that is compared, by a key that is the same in each revision.
 * @param {Row} row @returns {Map<string, Member>}
 */
function valuesOf(row) {
  /** @type {Map<string, Member>} */
  const values = new Map();
  for (const [attribute, name] of Object.entries(ATTRIBUTES)) {
    const shown = row[`${attribute}_utc`] ? whole(row[`${attribute}_utc`]) : row[attribute];
    if (shown) values.set(attribute, { name, path: "", source: JSON.stringify(shown), note: -1, isSearchable: false });
  }
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const member of noteMembers(row)) {
    const count = (counts.get(member.name) ?? 0) + 1;
    counts.set(member.name, count);
    values.set(`${count} ${member.name}`, { ...member, name: `${member.name || "note"}${count > 1 ? ` (${count})` : ""}` });
  }
  return values;
}

/**
 * Two long texts without most of what they have in common at their ends.
 * @param {string} before @param {string} after
 */
function shortened(before, after) {
  const [one, other] = [[...before], [...after]];
  const shortest = Math.min(one.length, other.length);
  let [head, tail] = [0, 0];
  while (head < shortest && one[head] === other[head]) head += 1;
  while (head + tail < shortest && one.at(-1 - tail) === other.at(-1 - tail)) tail += 1;
  [head, tail] = [head, tail].map((same) => (same > 2 * CONTEXT ? same - CONTEXT : 0));
  return [one, other].map((text) => `${head ? "…" : ""}${text.slice(head, text.length - tail).join("")}${tail ? "…" : ""}`);
}

/** @param {Map<string, Member>} earlier @param {Map<string, Member>} later @returns {Change[]} */
function differences(earlier, later) {
  const text = (/** @type {Member | undefined} */ member) => member && (valueText(member) || '""');
  return [...new Map([...earlier, ...later])].flatMap(([key, { name }]) => {
    const [old, current] = [earlier.get(key), later.get(key)];
    if (!old || !current) return [{ name, before: text(old), after: text(current) }];
    if (old.source === current.source || indented(old.source) === indented(current.source)) return [];
    // 1 and "1" differ only as JSON.
    const [before, after] = text(old) === text(current) ? shortened(old.source, current.source) : shortened(text(old) ?? "", text(current) ?? "");
    return [{ name, before, after }];
  });
}

/** @param {number} count @param {Row[]} stubs the rows that remain of them */
function gapRemark(count, stubs) {
  const versions = `${plural(count, "earlier revision")} ${count === 1 ? "was" : "were"}`;
  if (!stubs.length) return `${versions} removed or cannot be shown to you.`;
  return `${versions} ${stubs.some((stub) => stub.erased) ? "erased" : "removed to save space"}. Who changed what there is no longer known.`;
}

/** @param {Row[]} revisions @returns {Line[]} the newest first */
function historyLines(revisions) {
  /** @type {Line[]} */
  const lines = [];
  /** @type {Map<string, Member> | undefined} */
  let earlier;
  let [revision, stubs] = [0, /** @type {Row[]} */ ([])];
  for (const row of revisions) {
    if ((row.compacted && row.current !== false) || row.erased) {
      stubs.push(row);
      continue;
    }
    const missing = Math.max(stubs.length, row.revision - revision - 1);
    if (missing) lines.push({ changes: [], remark: gapRemark(missing, stubs) });
    if (row.current === false) {
      lines.push(row.compacted ? { changes: [], remark: `${LATE_REVISION} It was removed to save space.` } : { row, changes: [], remark: row.alerts_suppressed ? LATE_REVISION : LATE_START });
      [revision, stubs] = [row.revision, []];
      continue;
    }
    const values = valuesOf(row);
    const changes = earlier ? differences(earlier, values) : [];
    const person = [...values.values()].reverse().find((member) => member.path && PERSON.test(plainName(member.name)) && valueText(member));
    const others = changes.filter((change) => change.name !== person?.name);
    const remark = !earlier ? (missing ? "Oldest revision available" : "First revision") : missing ? "Compared with the last revision available:" : changes.length ? "" : "No value changed";
    lines.push({ row, person, changes: others.length ? others : changes, remark });
    [earlier, revision, stubs] = [values, row.revision, []];
  }
  return lines.reverse();
}

/** @param {Change} change */
function changeItem({ name, before, after }) {
  const parts = before === undefined ? ["added: ", make("ins", null, after)] : after === undefined ? ["removed, was ", make("del", null, before)]
    : [make("del", null, before), " → ", make("ins", null, after)];
  return make("div", null, make("b", null, name), " ", parts);
}

/** @param {Line} line */
function lineRow({ row, person, changes, remark }) {
  if (!row) return make("tr", { class: "gap" }, make("td", { colspan: 3 }, remark));
  return make("tr", null, make("td", { class: "time", "data-title": "Recorded by Daybook" }, whole(row.recorded_at),
    row.revision === 1 && isLate(row) && make("div", { class: "soft" }, `started ${moment(row.start_time_utc)}`)),
    make("td", { class: "who" }, person ? [`${person.name}: ${valueText(person)}`, make("small", null, `sent by ${sender(row)}`)] : sender(row)),
    make("td", { class: "what" }, remark && make("div", { class: "soft" }, remark), changes.map(changeItem)));
}

/** @param {Line} line @param {string} wanted in lower case */
function mentions({ row, person, changes }, wanted) {
  // Removed revisions may have had it.
  if (!row) return true;
  return [sender(row), person && valueText(person), ...changes.flatMap(Object.values)].some((text) => text?.toLowerCase().includes(wanted));
}

/**
 * The section, unless the event was never changed.
 * @param {Row[]} revisions the oldest first
 */
export function historySection(revisions) {
  const newest = revisions[revisions.length - 1];
  if (revisions.length === 1 && newest.revision === 1) return null;
  const title = make("h2", null, `Who changed what (${plural(Math.max(newest.revision, revisions.length), "revision")})`);
  if (!may("audit_events_fmp/history")) return make("section", { id: "history" }, title, make("p", { class: "soft" }, "You may see only the newest revision. An administrator can see the earlier ones."));
  const lines = historyLines(revisions);
  const [body, more] = [make("tbody"), make("div", { class: "actions" })];
  const search = /** @type {HTMLInputElement} */ (make("input", { type: "search", "aria-label": "Find a change", placeholder: "Find a field, value or person", oninput: () => draw(FIRST_LINES) }));
  const draw = (/** @type {number} */ count) => {
    const found = lines.filter((line) => mentions(line, search.value.trim().toLowerCase()));
    const hidden = found.length - count;
    body.replaceChildren(...found.slice(0, count).map(lineRow));
    more.replaceChildren(hidden > 0 ? make("button", { onclick: () => draw(count + MORE_LINES) }, `Show ${plural(Math.min(hidden, MORE_LINES), "earlier revision")}`)
      : found.some((line) => line.row) ? "" : "No change matches.");
  };
  draw(FIRST_LINES);
  return make("section", { id: "history" }, make("div", { class: "history-head" }, title, lines.length > FIRST_LINES && search),
    make("table", { class: "history" }, make("thead", null, make("tr", null, make("th", { class: "time" }, "Recorded by Daybook"), make("th", { class: "who" }, "Who"), make("th", null, "What changed"))), body), more);
}
