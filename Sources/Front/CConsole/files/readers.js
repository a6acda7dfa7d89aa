// The Cluster tab's readers: sinks and subscriptions, and how far each is behind.

import { ask } from "./api.js";
import { make, say } from "./dom.js";
import { errorText, notes } from "./forms.js";
import { agreed, table } from "./lists.js";
import { replaceKeepingFocus } from "./refresh.js";
import { may } from "./session.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** `member` is the list's name in the response. */
const LISTS = [{ member: "sinks", path: "/v1/sinks", permission: "sinks/index" }, { member: "subscriptions", path: "/v1/cluster/subscriptions", permission: "cluster/subscriptions" }];

/** @param {Row} reader */
const isSink = (reader) => "kind" in reader;

/** @param {Row} sink @param {"test" | "pause" | "resume"} action */
async function act(sink, action) {
  if (action === "pause" && !await agreed(`Pause ${sink.name}? It gets the events that it missed when you resume it.`, "Pause")) return;
  await ask(`/v1/sinks/${sink.name}/${action}`, { method: "POST" });
  const tested = sink.kind === "syslog" ? "Sent a test event. Check on the syslog server that it arrived" : `${sink.name} accepted a test event`;
  say(action === "test" ? tested : `${sink.name} is ${action}d`);
}

/** @param {Row} reader @param {() => Promise<unknown>} refresh */
function cells(reader, refresh) {
  const { name, kind, state, reason, behind, skipped, last_success_at: deliveredAt } = reader;
  const first = [make("b", null, name), isSink(reader) ? [`${kind} sink`, make("div", { class: "mono soft" }, reader.address)] : `subscription${reader.application && ` of ${reader.application}`}`,
    [behind.toLocaleString("en"), reader.oldest_unread_at && make("div", { class: "soft" }, `Unread since ${moment(reader.oldest_unread_at)}`)],
    make("span", { class: "mono" }, reader.next_sequence)];
  if (!isSink(reader)) return [...first, reader.read_until ? "being read" : "not being read", ""];
  const button = (/** @type {"test" | "pause" | "resume"} */ action, /** @type {string} */ text) => (
    make("button", { "data-key": `${name} ${action === "test"}`, onclick: () => act(reader, action).then(refresh) }, text));
  return [...first, [make("i", { class: `dot ${state === "delivering" ? "good" : "warn"}` }), state, reason ? `: ${reason}` : "",
    make("div", { class: "soft" }, deliveredAt ? `Last delivery: ${moment(deliveredAt)}.` : "No delivery yet.", skipped > 0 && ` ${skipped.toLocaleString("en")} skipped.`)],
  make("span", { class: "actions" }, button("test", "Test"), state === "paused" ? button("resume", "Resume") : button("pause", "Pause"))];
}

/** @param {AbortSignal} signal */
export function readersSection(signal) {
  const lists = LISTS.filter(({ permission }) => may(permission));
  const content = make("div");
  const element = make("section", { id: "readers", class: "admin", hidden: !lists.length }, make("h2", null, "Readers"), content,
    make("p", { class: "soft" }, "A sink forwards events to another system, such as Splunk: see ", make("code", null, "daybook sink create --help"),
      ". A subscription remembers how far a program has read. “Behind” counts the sequences that are left, also those that a reader's filter skips."));
  let shown = "";

  /** Returns the readers, the one that is furthest behind first. */
  async function update() {
    const gaps = LISTS.filter((list) => !lists.includes(list)).map(({ member }) => `Your access does not include ${member}.`);
    /** @type {Row[]} */
    const readers = (await Promise.all(lists.map(({ member, path }) => ask(path, { signal }).then((body) => body[member], (error) => {
      gaps.push(`The ${member} could not be read. ${errorText(error)}`);
      return [];
    })))).flat().sort((a, b) => b.behind - a.behind);
    const state = JSON.stringify([readers, gaps], (name, value) => (name === "oldest_unread_age_seconds" ? undefined : value));
    if (state !== shown) {
      replaceKeepingFocus(content, (readers.length > 0 || !gaps.length) && table(["Name", "Kind", "Behind", "Next sequence", "State", ""],
        readers.map((reader) => cells(reader, update)), "There is no sink and no subscription."), notes(gaps, "plain warn"));
    }
    shown = state;
    return readers;
  }
  return { element, update };
}
