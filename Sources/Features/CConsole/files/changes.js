// The Changes page: the log's administrative records, the newest first.

import { roleText } from "./access.js";
import { list, session } from "./api.js";
import { conditions, filterForm, isFiltered, readFilter } from "./change-filter.js";
import { erasureText, groupRecords } from "./change-groups.js";
import { Subjects } from "./change-subjects.js";
import { ACTION_TEXTS, actionText, changeTexts, detailsText, isByProvider, isRoutine } from "./change-text.js";
import { listAll, readAuthority } from "./directory.js";
import { make, plural } from "./dom.js";
import { show, table } from "./lists.js";
import { sectionHeading } from "./navigation.js";
import { who } from "./session.js";
import { moment, whole } from "./time.js";
import { sender } from "./token-text.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./change-filter.js").Filter} Filter */

/** Records of one request. Up to `REQUESTS` are made to find `WANTED` rows among logins and reads. */
const [BATCH, REQUESTS, WANTED] = [300, 10, 50];

/** @param {unknown[]} texts @param {string} sought */
const hasText = (texts, sought) => texts.some((text) => String(text ?? "").toLowerCase().includes(sought.toLowerCase()));

/**
 * The server searches for the text, unless it is in a name or in the words for an action: records have neither.
 * @param {Filter} filter @param {number | undefined} until the sequence before which to read @param {Subjects} subjects @param {AbortSignal} signal
 * @returns {Promise<{ records: Row[], oldest: Row | undefined }>} `oldest`: the last record that was read, if there may be more
 */
async function readRecords(filter, until, subjects, signal) {
  const searchesHere = filter.search !== "" && hasText([...subjects.allNames(), ...ACTION_TEXTS], filter.search);
  const parameters = conditions(searchesHere ? { ...filter, search: "" } : filter);
  const isFound = (/** @type {Row} */ record) => !searchesHere || hasText([record.action, actionText(record.action, record.details), record.subject, JSON.stringify(record.details),
    record.written_by_name, record.client_address, ...subjects.namesIn(record)], filter.search);
  /** @type {Row[]} */
  const records = [];
  /** @type {Row | undefined} */
  let oldest;
  for (let request = 0; request < REQUESTS && groupRecords(records).length < WANTED; request += 1) {
    const end = oldest?.sequence ?? until;
    const batch = await list(`/v1/events?${parameters}&newest=${BATCH}${end === undefined ? "" : `&until=${end}`}`, signal);
    oldest = batch.length < BATCH ? undefined : batch[0];
    const wanted = batch.reverse().filter((record) => record.action && (filter.all || filter.kind === "logins" || !isRoutine(record)));
    subjects.learnWriters(batch);
    await subjects.learn(wanted, signal);
    records.push(...wanted.filter(isFound));
    if (!oldest) break;
  }
  return { records, oldest };
}

/**
 * The records of an erasure. There may be thousands, so they are drawn when the list is opened.
 * @param {Row[]} records @param {Subjects} subjects
 */
function recordList(records, subjects) {
  const items = make("ul", { tabindex: "0" });
  const draw = () => items.replaceChildren(...records.map((record) => make("li", null,
    `${moment(record.recorded_at)}: ${actionText(record.action)}`, make("small", null, subjects.show(record)), make("small", null, detailsText(record)))));
  return make("details", { ontoggle: draw }, make("summary", null, plural(records.length, "record")), items);
}

/** @param {Row[]} group @param {Subjects} subjects @param {Row | undefined} oldest @param {(name: string) => string} roleName */
function changeRow(group, subjects, oldest, roleName) {
  const [record] = group;
  const erasure = group.length > 1 ? erasureText(group, oldest) : undefined;
  const applications = [...new Set(group.map(({ application }) => application))].filter(Boolean).join(", ");
  return [
    make("span", { title: whole(record.recorded_at) }, moment(record.recorded_at)),
    make("span", null, isByProvider(record) ? "The sign-in provider" : ["gateway", "compaction", "schedule", "invitation"].includes(record.written_by) ? "Daybook" : sender(record), record.client_address && make("small", null, `from ${record.client_address}`)),
    make("span", { title: record.action }, erasure?.what ?? (actionText(record.action, record.details) || record.action), applications && make("small", null, `in ${applications}`)),
    erasure && group.some(({ subject }) => subject && subject !== record.subject) ? "" : subjects.show(record),
    erasure ? make("div", null, make("span", { class: "soft" }, erasure.details), recordList(group, subjects))
      : make("div", null, changeTexts(record, roleName).map((text) => make("div", null, text)), make("span", { class: "soft" }, detailsText(record))),
  ];
}

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showChanges(parameters, signal) {
  const filter = readFilter(parameters);
  const subjects = new Subjects();
  // Names need a majority of the nodes.
  const [applications, roles, authority] = session.asksOneNode ? [[], []]
    : await Promise.all([listAll("applications", signal).catch(() => []), listAll("roles", signal).catch(() => []), readAuthority(signal).catch(() => undefined), subjects.load(signal)]);
  const seesAll = authority?.reachesAll("administration/replay") ?? who().may_export_complete;
  const roleName = (/** @type {string} */ name) => roleText(name, roles, { rows: applications });
  const content = make("div", { class: "changes" });
  /** @type {Row[]} */
  const shown = [];
  const load = async (/** @type {number | undefined} */ until) => {
    const { records, oldest } = await readRecords(filter, until, subjects, signal);
    shown.push(...records);
    const more = make("button", { onclick: () => {
      more.toggleAttribute("disabled", true);
      return load(oldest?.sequence).finally(() => more.removeAttribute("disabled"));
    } }, "Show earlier changes");
    const empty = `${isFiltered(filter) ? "No change matches" : "Nothing was changed"}${oldest ? ` since ${whole(oldest.recorded_at)}` : ""}.`;
    content.replaceChildren(table(["When", "Who", "What", "Subject", "Details"], groupRecords(shown).map((group) => changeRow(group, subjects, oldest, roleName)), empty),
      oldest ? make("div", { class: "actions" }, more) : "");
  };
  await load(undefined);
  if (signal.aborted) return;
  const focused = document.querySelector(".change-filter :focus")?.id;
  show(...sectionHeading("changes"),
    !seesAll && make("p", { class: "warn", id: "partial-changes" }, seesAll === undefined ? "Daybook cannot tell just now whether you may see all changes."
      : `You see only a part of the changes: those of ${who().application || "your application"}. Changes of the whole cluster, such as retention, compactions and exports with Full access, are missing. A Cluster auditor sees them all.`),
    filterForm(filter, [...applications.map(({ slug }) => slug), ...shown.map(({ application }) => application)]), content);
  if (focused) document.getElementById(focused)?.focus();
}
