// Erasure by unique_ids or by a query. Only the ids and records that the preview showed are erased.

import { ask } from "./api.js";
import { readAuthority } from "./directory.js";
import { make, offer, plural, say } from "./dom.js";
import { matchedWords } from "./erasure-matches.js";
import { recordsText, remainingTexts, searchRecords } from "./erasure-records.js";
import { LIMITS, findByIDs, findByQuery, findInsideWords, parseIDs } from "./erasure-search.js";
import { errorText, field, isUncertain, notes, radios, reasonField, showFields } from "./forms.js";
import { findHeld } from "./holds.js";
import { previewDialog } from "./preview.js";
import { may, who } from "./session.js";
import { followCluster, leaderOf, uncheckedNodes } from "./settling.js";
import { whole } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {import("./preview.js").Report} Report
 * @typedef {import("./erasure-records.js").Quotes} Quotes
 * @typedef {object} Plan what the preview showed
 * @property {string} copies a note on the copies that keep the events
 * @property {string[]} ids to be erased
 * @property {string[]} held found, and left alone
 * @property {string} query empty for a list of ids
 * @property {Quotes | null} quotes null if the records were not to be searched
 * @property {boolean} hasCompacted whether the query could not be tested on some revisions
 * @typedef {object} Result
 * @property {number} erased
 * @property {string} records those that were erased, in words
 * @property {number} logIndex
 * @property {string[]} refused a sentence for each id
 * @property {string[]} warnings what keeps the text
 * @property {string} failure why it stopped early
 */

/** Even if JSON escapes every byte, the body of a batch stays under 1 MiB. */
const BATCH_IDS = 500;
/** Lines of one list in the dialog. The rest is in the download. */
const SHOWN_LINES = 100;

const NOT_SEARCHED = "Revisions that a compaction has removed could not be searched. An event that matched only in such a revision stays: erase it by its ID, or by a text that it still has.";
const OLD_ALERTS_STAY = "Daybook did not erase the text from its old copies of your alert settings.";
const OTHER_COPIES = "Daybook cannot erase copies that were exported or forwarded to other systems.";
const UNKNOWN_BACKUPS = "Your backups still contain the erased events. To get rid of them there, make a new backup and delete the old ones.";

/** @param {{ ids?: string, query?: string }} linked @param {AbortSignal} signal */
export function erase(linked, signal) {
  const ids = make("label", null, `Event IDs, one on each line, up to ${LIMITS.listed.toLocaleString("en")}`, make("textarea", { name: "ids", rows: 4, required: true, spellcheck: "false", class: "mono" }, linked.ids));
  const query = make("div", null, field("query", "Search for", linked.query, { required: true, autocomplete: "off", placeholder: 'ada@example.com OR "Ada Lovelace"' }),
    notes(["The search finds whole words. With stars, `*berg*` also finds Berger and Lindberg.", "Earlier revisions of events are searched too, so this can find more than the Events page.",
      "To also find a name that is only part of an event ID, write your search like this: `berg OR id:*berg*`",
      "Other spellings of a name are not found, so search for each of them."], "soft"));
  const mode = radios("mode", "Which events", [{ value: "ids", title: "By event ID", hint: "Enter the IDs of the events to erase." },
    { value: "query", title: "By search", hint: "Erase all events that contain the words you enter, such as a person's name." }], linked.query ? "query" : "ids");
  const choose = (/** @type {boolean} */ byQuery) => { showFields(ids, !byQuery); showFields(query, byQuery); };
  mode.onchange = (event) => choose(/** @type {HTMLInputElement} */ (event.target).value === "query");
  choose(Boolean(linked.query));
  return previewDialog("Erase events", [mode, ids, query], preview, signal, Boolean(linked.ids || linked.query));
}

/** @param {FormData} given @param {Report} report @param {AbortSignal} signal @returns {Promise<import("./preview.js").Preview>} */
async function preview(given, report, signal) {
  const query = String(given.get("query") ?? "");
  const listed = given.has("ids") ? parseIDs(String(given.get("ids"))) : [];
  report("Searching…");
  const { events, caution, texts, understood, warnings, hasCompacted } = given.has("query") ? await findByQuery(query, signal)
    : { events: await findByIDs(listed, (done) => report(`Looking up ${done + 1} of ${plural(listed.length, "ID")}…`), signal), caution: "", texts: [], understood: "", warnings: [], hasCompacted: false };
  if (warnings.length) throw new Error(`${warnings[0]}.`);
  const [quotes, inside, holds, cluster, authority] = await Promise.all([texts.length ? searchRecords(query, undefined, signal) : null, texts.length ? findInsideWords(query, events, signal) : null,
    findHeld([...events.keys()], signal), ask("/v1/cluster", { signal }), readAuthority(signal)]);
  const heldIDs = new Set(holds.held.map((row) => row.unique_id));
  /** @type {Plan} */
  const plan = { query, quotes, hasCompacted, ids: [...events.keys()].filter((id) => !heldIDs.has(id)), held: [...events.keys()].filter((id) => heldIDs.has(id)),
    copies: `${OTHER_COPIES} ${cluster.backups?.erasure_note ?? UNKNOWN_BACKUPS}` };
  const records = plan.held.length ? "" : erasableText(quotes);
  const missing = listed.filter((id) => !events.has(id));
  const parts = [
    query && make("p", null, "Daybook searched for ", make("code", null, understood)),
    make("p", { id: "preview" }, make("b", null, plan.ids.length ? `${plural(plan.ids.length, "event")} would be erased` : "No event would be erased"),
      ".", plan.ids.length > 0 && " An event is erased with its whole history, including other people's changes.", records && ` This would also erase ${records}.`),
    caution && make("p", { id: "caution", class: "bad" }, `Careful: ${caution}.`),
    inside && inside.count > 0 && make("p", { id: "inside-words", class: "warn" }, `${plural(inside.count, "other event")} with the text only inside a word would stay. To erase those too, search for `, make("code", null, inside.widened)),
    query && plan.ids.length > 0 && await matchedWords(understood, plan.ids, events, signal),
    idList("Events that would be erased", plan.ids, true), idList("Under a legal hold, and not erased", plan.held, true), idList("Not found, or erased already", missing, false),
    records && lineList("Records of searches and exports that quote the text, and would be erased", quotes?.records.map((row) => `${whole(row.recorded_at)}: ${row.action} by ${row.written_by}`) ?? []),
    notes([hasCompacted && NOT_SEARCHED, ...previewWarnings(plan, cluster, authority, holds.isComplete), ...keptRecords(plan, plan.held.length > 0), ...quotes ? remainingTexts(quotes) : []], "warn"),
  ];
  // Earlier alert rules are erased too, and no dry run lists them.
  if (!plan.ids.length && !records) return { parts: [...parts, query && notes(["Daybook also keeps old copies of your alert settings. To erase the text there, use the command `daybook erase --query`."], "soft")] };
  return { action: confirmation(plan, texts), parts: [...parts, notes([
    "Erasing cannot be undone. The IDs stay closed for good: later changes to these events are not recorded, and neither is another import of them.",
    quotes && !quotes.unchecked && !plan.held.length && "Your current alert settings stay as they are, but earlier ones that mention this text are erased.",
    query ? "Events that arrive after this preview are not erased." : "Daybook's records of searches may still have a person's name. Erasing “By search” removes those too, and every event with that name that is not on hold.",
    plan.copies], "soft")] };
}

/** @param {Quotes | null} quotes */
const erasableText = (quotes) => (quotes ? recordsText(quotes.records.length, quotes.notifications) : "");

/**
 * Who looked for an event that has to stay is part of its history.
 * @param {Plan} plan @param {boolean} hasKeptEvents
 */
const keptRecords = ({ quotes }, hasKeptEvents) => (hasKeptEvents && erasableText(quotes) ? [`The text stays in ${erasableText(quotes)}, as long as a matching event stays.`] : []);

/**
 * What the preview cannot know.
 * @param {Plan} plan @param {Row} cluster @param {import("./directory.js").Authority} authority @param {boolean} knowsHolds whether all events were checked for holds
 */
function previewWarnings(plan, { compaction }, authority, knowsHolds) {
  const mayBeHeld = plan.ids.length > 0;
  const refusal = "Those will not be erased, and the result lists them.";
  return [!authority.reachesAll("events/replay") && `Only the events of ${who().application} were searched.`,
    mayBeHeld && authority.reachesAll("events/replay") && !authority.reachesAll("audit_events_fmp/erase") && `This list may have events of other applications than ${who().application}. ${refusal}`,
    mayBeHeld && !may("holds/index") && compaction?.holds + compaction?.case_holds !== 0 && `You may not list legal holds, so this preview cannot tell which events are held. ${refusal}`,
    mayBeHeld && may("holds/index") && !knowsHolds && "Some of these events may be on hold. Daybook does not erase an event that is on hold, and tells you afterwards."];
}

/** @param {string} title @param {string[]} all @param {(line: string) => import("./dom.js").Child} [render] */
function lineList(title, all, render = (line) => line) {
  return all.length > 0 && make("details", { open: all.length <= 5, class: "listed" }, make("summary", null, `${title} (${all.length.toLocaleString("en")})`),
    make("ul", { tabindex: "0" }, all.slice(0, SHOWN_LINES).map((line) => make("li", null, render(line)))),
    all.length > SHOWN_LINES && make("p", { class: "soft" }, `These are the first ${SHOWN_LINES}. `,
      make("button", { type: "button", class: "link", onclick: () => offer("erasure.txt", [`${all.join("\n")}\n`]) }, "Download all")));
}

/** @param {string} title @param {string[]} ids @param {boolean} exist */
const idList = (title, ids, exist) => lineList(title, ids, (id) => (exist ? make("a", { href: `#/event/${encodeURIComponent(id)}`, target: "_blank" }, id) : `"${id}"`));

/** @param {Plan} plan @param {string[]} texts that the query quotes @returns {import("./preview.js").Action} */
function confirmation(plan, texts) {
  const count = plan.ids.length;
  return {
    label: count ? `Erase ${plural(count, "event")}` : "Erase the records",
    fields: [reasonField(), field("count", `To confirm, type the number of events: ${count}`, "", { required: true, inputmode: "numeric", autocomplete: "off" })],
    run: async (given, report) => {
      const reason = String(given.get("reason"));
      if (String(given.get("count")).replace(/[\s,]/g, "") !== String(count)) throw new Error(`That is not ${count}. Nothing was erased.`);
      const words = reason.toLowerCase().split(/[^\p{L}\p{M}\p{N}]+/u);
      const quoted = texts.find((text) => (new TextEncoder().encode(text).length > 2 ? reason.toLowerCase() : words).includes(text.toLowerCase()));
      if (quoted) throw new Error(`The reason contains "${quoted}", which would be kept forever. Nothing was erased: give a reason without it, such as a ticket number.`);
      const result = await eraseEvents(plan, reason, report);
      if (!result.failure) await eraseRecords(plan, reason, result);
      else if (plan.quotes) result.warnings = ["The text was not erased from Daybook's activity records.", OLD_ALERTS_STAY];
      // The dialog may be gone by now.
      say(`${plural(result.erased, "event")} erased${result.failure || result.refused.length ? `, of ${count}` : ""}`);
      return (next, signal) => follow(plan, result, next, signal);
    },
  };
}

/** @param {Plan} plan @param {string} reason @param {Report} report @returns {Promise<Result>} */
async function eraseEvents({ ids }, reason, report) {
  /** @type {Result} */
  const result = { erased: 0, records: "", logIndex: 0, refused: [], warnings: [], failure: "" };
  for (let start = 0; start < ids.length && !result.failure; start += BATCH_IDS) {
    const batch = ids.slice(start, start + BATCH_IDS);
    report(`Erased ${result.erased} of ${plural(ids.length, "event")}. Keep this tab open.`);
    try {
      const response = await ask("/v1/erasures/batch", { body: { unique_ids: batch, reason } });
      for (const row of response.results) {
        if (row.outcome === "erased") result.erased += 1; else result.refused.push(`${row.unique_id}: ${row.detail}`);
      }
      result.logIndex = Math.max(result.logIndex, response.log_index ?? 0);
    } catch (error) {
      if (!start && !isUncertain(error)) throw error;
      result.failure = `The erasure stopped. ${errorText(error)} ${isUncertain(error) ? `Up to ${batch.length} more may be erased. ` : ""}Preview it again to continue.`;
    }
  }
  return result;
}

/** @param {Plan} plan @param {string} reason @param {Result} result */
async function eraseRecords(plan, reason, result) {
  const { quotes, query } = plan;
  if (!quotes) return;
  try {
    // The server erases whatever quotes the text by now, which may be more than was shown.
    const shown = new Set(quotes.records.map((row) => row.sequence));
    const now = await searchRecords(query);
    const hasKeptEvents = plan.held.length + result.refused.length > 0;
    const hasMore = now.records.some((row) => !shown.has(row.sequence)) || now.notifications > quotes.notifications;
    if (hasKeptEvents || hasMore || now.unchecked) {
      result.warnings = [...keptRecords({ ...plan, quotes: now }, hasKeptEvents), ...remainingTexts(now), OLD_ALERTS_STAY];
      if (hasMore && !hasKeptEvents) result.warnings.unshift(`The text stays in ${erasableText(now)}, because that is more than the preview showed. Preview the erasure again.`);
      return;
    }
    const done = await searchRecords(query, reason);
    const held = done.records.length - done.erased;
    result.records = recordsText(done.erased, done.notifications);
    result.logIndex = Math.max(result.logIndex, done.logIndex);
    result.warnings = [...held ? [`The text stays in ${plural(held, "record")} about events under a legal hold.`] : [], ...remainingTexts(done), ...done.unchecked ? [OLD_ALERTS_STAY] : []];
  } catch (error) {
    result.warnings = [`The text may stay in Daybook's activity records and in its old copies of your alert settings. ${errorText(error)} Preview the erasure again.`];
  }
}

/**
 * Hidden is not yet gone: this reports until the bytes have left the files.
 * @param {Plan} plan @param {Result} result @param {Report} report @param {AbortSignal} signal
 */
async function follow(plan, result, report, signal) {
  const files = make("div", { id: "files" });
  const hasRemoved = result.erased > 0 || result.records !== "";
  report(make("p", { id: "result" }, make("b", null, `${result.erased.toLocaleString("en")} of ${plural(plan.ids.length, "event")} erased`),
    ".", result.records && ` Also erased: ${result.records}.`),
  result.failure && make("p", { class: "bad" }, result.failure), files,
  lineList("Refused, and not erased", result.refused), idList("Under a legal hold, and not erased", plan.held, true), notes([plan.hasCompacted && NOT_SEARCHED, ...result.warnings], "warn"),
  hasRemoved && notes([plan.copies, "If you need a signed proof of the erasure, this command saves one: `daybook erase EVENT_ID --reason TEXT --receipt proof.txt`"], "soft"));
  if (!hasRemoved) return;
  /** @param {string} style @param {string} text @param {string[]} details */
  const update = (style, text, details) => {
    const next = make("div", null, make("p", { class: style }, text), notes(details, "warn"));
    if (files.textContent !== next.textContent) files.replaceChildren(next);
  };
  const pending = "The data is still being deleted from disk. You can close this window.";
  update("", pending, []);
  /** @type {number | undefined} */
  let index = result.logIndex || undefined;
  await followCluster((cluster, state) => {
    if (cluster.serves) index ??= leaderOf(cluster)?.applied;
    const isDone = index !== undefined && cluster.old_files.erased_through >= index;
    const unchecked = uncheckedNodes(state, "the data");
    const gone = `What was erased is deleted from ${state.setAside.length ? "the files in use" : "disk"}${unchecked.length ? " on the nodes that answer" : ""}${result.warnings.length ? ", but the text may remain elsewhere" : ""}.`;
    update(isDone && !unchecked.length && !result.warnings.length ? "good" : "", isDone ? gone : pending, [...isDone ? [] : state.waiting, ...unchecked]);
    return isDone;
  }, (message) => update("", "It is not known whether the data is deleted from disk yet.", [message]), signal);
}
