// The Changes page: the log's administrative records, the newest first.

import { list, session } from "./api.js";
import { Subjects } from "./change-subjects.js";
import { actionText, detailsText, isRoutine } from "./change-text.js";
import { make } from "./dom.js";
import { show, table } from "./lists.js";
import { moment, whole } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** Records of one request. Up to `REQUESTS` are made to find `WANTED` rows among logins and reads. */
const [BATCH, REQUESTS, WANTED] = [300, 10, 50];

/**
 * @param {number | undefined} until the sequence before which to read @param {boolean} includesRoutine @param {AbortSignal} signal
 * @returns {Promise<{ records: Row[], oldest: Row | undefined }>} `oldest`: the last record that was read, if there may be more
 */
async function readRecords(until, includesRoutine, signal) {
  /** @type {Row[]} */
  const records = [];
  /** @type {Row | undefined} */
  let oldest;
  for (let request = 0; request < REQUESTS && records.length < WANTED; request += 1) {
    const end = oldest?.sequence ?? until;
    const batch = await list(`/v1/events?resource=administration&newest=${BATCH}${end === undefined ? "" : `&until=${end}`}`, signal);
    oldest = batch.length < BATCH ? undefined : batch[0];
    records.push(...batch.reverse().filter((record) => record.action && (includesRoutine || !isRoutine(record))));
    if (!oldest) break;
  }
  return { records, oldest };
}

/** @param {Row[]} records @param {Subjects} subjects @param {string} empty */
function changeTable(records, subjects, empty) {
  return table(["When", "Who", "What", "Subject", "Details"], records.map((record) => [
    make("span", { title: whole(record.recorded_at) }, moment(record.recorded_at)), record.written_by_name ?? record.written_by,
    make("span", null, actionText(record.action), make("small", null, record.action)), subjects.show(record), make("span", { class: "soft" }, detailsText(record)),
  ]), empty);
}

/** @param {URLSearchParams} parameters @param {AbortSignal} signal */
export async function showChanges(parameters, signal) {
  const includesRoutine = parameters.has("all");
  const subjects = new Subjects();
  // Names need a majority of the nodes.
  const names = session.asksOneNode ? null : subjects.load(signal);
  const content = make("div", { class: "changes" });
  /** @type {Row[]} */
  const shown = [];
  const load = async (/** @type {number | undefined} */ until) => {
    const { records, oldest } = await readRecords(until, includesRoutine, signal);
    await Promise.resolve(names).then(() => subjects.learn(records, signal));
    shown.push(...records);
    const more = make("button", { onclick: () => {
      more.toggleAttribute("disabled", true);
      return load(oldest?.sequence).finally(() => more.removeAttribute("disabled"));
    } }, "Show earlier changes");
    content.replaceChildren(changeTable(shown, subjects, oldest ? `There are none since ${whole(oldest.recorded_at)}.` : "There are none."), oldest ? make("div", { class: "actions" }, more) : "");
  };
  await load(undefined);
  if (signal.aborted) return;
  const toggle = make("input", { type: "checkbox", checked: includesRoutine, onchange: () => { location.hash = includesRoutine ? "#/changes" : "#/changes?all"; } });
  show("Changes", "Who changed permissions, users, monitors or settings, who removed events, and who exported them.",
    make("p", { class: "actions" }, make("label", null, toggle, " Also show logins and recorded reads")), content);
}
