// The Cluster tab's readers: sinks and subscriptions, and how far each is behind.

import { ask } from "./api.js";
import { make, plural } from "./dom.js";
import { errorText, notes, sectionHead } from "./forms.js";
import { table } from "./lists.js";
import { addSubscription, controlSink, isSink, mayReplay, replayFrom } from "./reader-actions.js";
import { updateChildren } from "./refresh.js";
import { may } from "./session.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

/** `member` is the list's name in the response. */
const LISTS = [{ member: "sinks", path: "/v1/sinks", permission: "sinks/index" }, { member: "subscriptions", path: "/v1/cluster/subscriptions", permission: "cluster/subscriptions" }];

/** Further readers are only among the details. */
const CARD_LIMIT = 4;
/** A reader with an older unread revision is marked. */
const LAG_SECONDS = 600;

/** @param {Row} reader */
export const isLagging = (reader) => reader.oldest_unread_age_seconds > LAG_SECONDS;

/**
 * The revisions after a reader's position; 0 if it selects none of them, as with administrative events.
 * @param {Row} reader @returns {number}
 */
export const revisionsBehind = (reader) => (reader.oldest_unread_at === null ? 0 : reader.behind);

/** @param {Row} reader */
const unreadText = ({ oldest_unread_at: time }) => (time ? moment(time) : time === null ? "nothing unread" : "unknown");

/** @param {Row} reader */
const kindText = (reader) => (isSink(reader) ? `${reader.kind} sink` : `subscription${reader.application && ` of ${reader.application}`}`);

/**
 * Pause and Resume share a key, so the focus passes from one to the other.
 * @param {Row} reader @param {string} text @param {() => unknown} act
 */
const button = (reader, text, act) => make("button", { value: text, "data-key": `${kindText(reader)} ${reader.name} ${text.replace("Resume", "Pause")}`, onclick: act }, text);

/** @param {Row} reader @param {AbortSignal} signal */
const replayButton = (reader, signal) => mayReplay(reader) && button(reader, "Replay from …", () => replayFrom(reader, signal));

/** @param {Row} reader @param {AbortSignal} signal */
function cardCells(reader, signal) {
  const { name, state } = reader;
  return [[make("b", null, name), " ", make("small", { class: "soft" }, isSink(reader) ? "sink" : kindText(reader)), isSink(reader) && state !== "delivering" && make("small", { class: "warn" }, `, ${state}`)],
    make("span", { class: isLagging(reader) && "warn" }, revisionsBehind(reader).toLocaleString("en")), unreadText(reader), replayButton(reader, signal)];
}

/** @param {Row} reader @param {AbortSignal} signal */
function detailCells(reader, signal) {
  const { name, state, reason, skipped, last_success_at: deliveredAt } = reader;
  const first = [make("b", null, name), [kindText(reader), isSink(reader) && make("div", { class: "mono soft" }, reader.address)], revisionsBehind(reader).toLocaleString("en"), unreadText(reader),
    make("span", { class: "mono" }, reader.next_sequence)];
  if (!isSink(reader)) return [...first, reader.read_until ? "being read" : "not being read", replayButton(reader, signal)];
  const [action, text] = state === "paused" ? /** @type {const} */ (["resume", "Resume"]) : /** @type {const} */ (["pause", "Pause"]);
  return [...first, [make("i", { class: `dot ${state === "delivering" ? "good" : "warn"}` }), state, reason ? `: ${reason}` : "",
    make("div", { class: "soft" }, deliveredAt ? `Last delivery: ${moment(deliveredAt)}.` : "No delivery yet.", skipped > 0 && ` ${skipped.toLocaleString("en")} skipped.`)],
  make("span", { class: "actions" }, button(reader, "Test", () => controlSink(reader, "test")), button(reader, text, () => controlSink(reader, action)), replayButton(reader, signal))];
}

/** @param {AbortSignal} signal */
export function readersSection(signal) {
  const lists = LISTS.filter(({ permission }) => may(permission));
  const content = make("div");
  const element = make("section", { id: "readers", class: "card", hidden: !lists.length },
    sectionHead("Readers", may("events/subscribe") && make("button", { onclick: addSubscription }, "Add …")), content);
  /** @type {{ readers: Row[], gaps: string[] }} */
  let found = { readers: [], gaps: ["The readers have not been read yet."] };

  async function read() {
    const gaps = LISTS.filter((list) => !lists.includes(list)).map(({ member }) => `Your access does not include ${member}.`);
    const readers = await Promise.all(lists.map(({ member, path }) => ask(path, { signal }).then((body) => body[member], (error) => {
      gaps.push(`The ${member} could not be read. ${errorText(error)}`);
      return [];
    })));
    found = { readers: readers.flat().sort((a, b) => revisionsBehind(b) - revisionsBehind(a)), gaps };
  }

  /**
   * The readers, the one that is furthest behind first. Without a leader, none is known.
   * @param {Row} cluster
   */
  const list = (cluster) => (cluster.serves ? found.readers : []);

  /** @param {Row} cluster */
  function draw(cluster) {
    const [readers, gaps] = [list(cluster), cluster.serves ? found.gaps : ["Their positions are unknown without a leader."]];
    updateChildren(content, (readers.length > 0 || !gaps.length) && table(["Name", "Behind", "Unread since", ""],
      readers.slice(0, CARD_LIMIT).map((reader) => cardCells(reader, signal)), "There is no sink and no subscription."),
    notes([readers.length > CARD_LIMIT && `“All readers” below has ${plural(readers.length - CARD_LIMIT, "more reader")}.`, ...gaps], "plain soft"));
  }

  const details = (/** @type {Row} */ cluster) => lists.length > 0 && [
    list(cluster).length > 0 && table(["Name", "Kind", "Behind", "Unread since", "Next sequence", "State", ""], list(cluster).map((reader) => detailCells(reader, signal)), ""),
    make("p", { class: "soft" }, "A sink forwards events to another system, such as Splunk: see ", make("code", null, "daybook sink create --help"),
      ". A subscription remembers how far a program has read. “Behind” counts all revisions after a reader's position. A reader with a filter gets only some of them.")];
  return { element, read, list, draw, details };
}
