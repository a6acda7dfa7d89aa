// Without a majority of its nodes the cluster takes no events, and answers no search. One node still shows what it has.

import { list, session } from "./api.js";
import { find, make } from "./dom.js";
import { summaryOf } from "./findings.js";
import { laterRevisions, replayParameters } from "./query.js";
import { may } from "./session.js";
import { clock } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./query.js").Query} Query */

/** Pages that one node can show by itself. */
const SHOWN_BY_ONE = /^#\/(events?|changes)\b/;
/** Pages that need a majority, and in whose place one node can show the events. */
const REPLACED_BY_EVENTS = /^(#\/?)?$|^#\/scripts?\b/;

/** Revisions of events. */
const READ_AT_ONCE = 200;

/** What the gateway said last, while the cluster takes no events. */
/** @type {Row | null} */
let down = null;
/** Draws the page anew: another reading is behind it. */
let redraw = () => {};

/** @param {() => void} act */
export function onOutage(act) { redraw = act; }

export function isOut() { return down !== null; }

/**
 * Takes what the gateway says of the cluster. When it takes events again, the whole page is back by itself.
 * @param {Row} cluster
 */
export function notice(cluster) {
  const wasDown = down !== null;
  down = cluster.serves ? null : cluster;
  if (wasDown && !down) {
    session.asksOneNode = false;
    redraw();
  }
  tell();
}

function askOneNode() {
  session.asksOneNode = true;
  if (!SHOWN_BY_ONE.test(location.hash)) history.pushState(null, "", "#/events");
  redraw();
  tell();
}

/** Says above the page what holds for all of it. */
export function tell() {
  const place = find("outage");
  // Some pages say it themselves.
  place.hidden = !down || document.querySelector("main > #cluster, main > .outage") !== null;
  if (!down) return;
  const { headline } = summaryOf(down);
  const since = session.heardAt ? ` since ${clock(session.heardAt)}` : "";
  const text = session.asksOneNode
    ? [make("b", null, "You see one server's copy."), ` What was recorded${since} may be missing. ${headline}.`]
    : [make("b", null, `${headline}.`), " This page may be out of date."];
  // A screen reader says it again when it changes, and only then.
  const wanted = text.map((part) => (typeof part === "string" ? part : part.textContent)).join("");
  if (place.firstElementChild?.textContent !== wanted) place.replaceChildren(make("span", null, text), make("a", { href: "#/cluster" }, "See what to do"));
}

/** In place of a page that needs more than one node. */
export function outage() {
  const { headline, outlook } = summaryOf(down ?? {});
  const canShow = (REPLACED_BY_EVENTS.test(location.hash) || (SHOWN_BY_ONE.test(location.hash) && !session.asksOneNode)) && may("events/replay");
  return make("div", { class: "empty outage" }, make("h1", null, headline),
    make("p", null, outlook),
    make("p", null, "This page reloads as soon as Daybook works again."),
    make("p", { class: "actions" }, canShow && make("button", { class: "main", onclick: askOneNode }, "Show the events of one server"),
      make("a", { class: "button", href: "#/cluster" }, "See what to do")));
}

/**
 * The newest events that one node has, in front of a sequence.
 * @param {Query} query @param {Set<string>} seen events that are there in a newer revision; gets those that are read
 * @param {AbortSignal} signal @param {number} [before]
 * @returns {Promise<{ results: Row[], next: number | undefined }>} `next`: in front of what there may be more
 */
export async function readOneNode(query, seen, signal, before) {
  const wider = laterRevisions(query);
  const parameters = replayParameters(wider ?? query);
  parameters.set("newest", String(READ_AT_ONCE));
  if (before !== undefined) parameters.set("until", String(before));
  /** @type {Row[]} */
  const results = [];
  for (let round = 0; round < 10 && results.length < 30; round += 1) {
    const read = (await list(`/v1/events?${parameters}`, signal)).reverse();
    const matching = wider && read.length
      ? await list(`/v1/events?${replayParameters(query)}&from=${read[read.length - 1].sequence}&until=${read[0].sequence + 1}`, signal) : read;
    const sequences = new Set(matching.map((row) => row.sequence));
    for (const row of read) {
      if (row.current === false) continue;
      if (!seen.has(row.unique_id) && sequences.has(row.sequence)) results.push(row);
      seen.add(row.unique_id);
    }
    tell();
    if (read.length < READ_AT_ONCE) return { results, next: undefined };
    parameters.set("until", String(read[read.length - 1].sequence));
  }
  return { results, next: Number(parameters.get("until")) };
}
