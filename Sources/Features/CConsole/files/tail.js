// The live tail: new events on top, as they are recorded. It holds still while somebody reads.

import { Refusal, ask, lines } from "./api.js";
import { make, plural, say } from "./dom.js";
import { laterRevisions, replayParameters } from "./query.js";
import { eventRow } from "./rows.js";

/** @typedef {import("./query.js").Query} Query @typedef {import("./api.js").Row} Row */
/** @typedef {import("./results.js").Results} Results */

/** Rows that stay in the document. Those behind them are searched for. */
const ROWS = 200;
/** The same while many come at once: a screen full, for each row more makes every drawing slower. */
const ROWS_IN_HASTE = 30;
/** Between two drawings. Nobody reads faster, and the page has its time for everything else. */
const PACE_MILLISECONDS = 500;
/** Out of sight the stream ends after this time: all tabs together have six connections. */
const UNSEEN_MILLISECONDS = 30000;
/** New events of one drawing that are many. Fewer have a tint. */
const MANY = 15;
/** Events whose newest revision is remembered, because the two streams of a search can overtake each other. */
const REVISED = 5000;

/** Events that are remembered to count each once. A later revision of an older one counts as an update. */
const COUNTED = 100000;

/** Counts events, not their revisions: the start and the stop of a run are one new event. */
class Tally {
  added = 0;
  updated = 0;
  revisions = 0;
  /** @type {Set<string>} */
  #seen = new Set();

  /** @param {Row} row */
  add(row) {
    this.revisions += 1;
    if (this.#seen.has(row.unique_id)) return;
    if (row.revision === 1) this.added += 1; else this.updated += 1;
    this.#seen.add(row.unique_id);
    if (this.#seen.size > COUNTED) this.#seen.delete(this.#seen.values().next().value ?? "");
  }

  /** A stream that begins or resumes skips all but the last `ROWS` revisions. */
  get text() {
    const parts = [(this.added || !this.updated) && plural(this.added, "new event"), this.updated && plural(this.updated, "updated event")];
    return `${this.revisions >= ROWS ? "At least " : ""}${parts.filter(Boolean).join(" and ")}`;
  }
}

/** @param {Query} query @param {Results} results @param {AbortSignal} page */
export function liveButton(query, results, page) {
  const button = make("button", { type: "button", class: "live", disabled: true, "aria-pressed": "false", title: "Show new events as they arrive" }, make("i", { class: "dot" }), "Live");
  /** @type {AbortController | null} */
  let stream = null;
  const stop = () => {
    stream?.abort();
    stream = null;
    button.setAttribute("aria-pressed", "false");
  };
  page.addEventListener("abort", stop);
  button.onclick = () => {
    if (stream) return stop();
    stream = new AbortController();
    button.setAttribute("aria-pressed", "true");
    const { signal } = stream;
    const broken = make("span", { class: "warn", role: "status", hidden: true });
    signal.addEventListener("abort", () => broken.remove());
    const tell = (/** @type {string} */ text) => {
      if (!broken.isConnected) results.status.querySelector(".grow")?.before(broken);
      broken.hidden = !text;
      broken.textContent = text;
    };
    followAll(query, results, tell, signal).catch((error) => {
      if (signal.aborted) return;
      say(error.message);
      stop();
    });
    return undefined;
  };
  return button;
}

/**
 * Follows the search, and beside it the revisions that take its rows away.
 * @param {Query} query @param {Results} results @param {(trouble: string) => void} tell @param {AbortSignal} signal
 */
async function followAll(query, results, tell, signal) {
  const wider = laterRevisions(query);
  // What came since the search comes first. After the newest that runs there may be any number that are over.
  const newest = !wider && results.body.querySelector("tr")?.dataset.sequence;
  const { take, supersede } = show(query, results, signal);
  const next = newest ? Number(newest) + 1 : (await ask("/v1/cluster", { signal })).next_sequence;
  await Promise.all([follow(query, next, { take, tell }, signal), wider && follow(wider, next, { take: supersede, tell }, signal)]);
}

/**
 * Whether somebody reads the rows or is about to click on one: then none of them moves.
 * @param {HTMLElement} body
 */
function isRead(body) {
  return scrollY > 80 || body.contains(document.activeElement) || getSelection()?.isCollapsed === false
    || (body.matches(":hover") && matchMedia("(hover: hover)").matches);
}

/**
 * Draws what it is given, many rows at once.
 * @param {Query} query @param {Results} results @param {AbortSignal} signal
 * @returns {Record<"take" | "supersede", (row: Row) => void>} `supersede` removes the earlier revisions of a row
 */
function show(query, results, signal) {
  const { body, status } = results;
  /** @type {Row[]} */
  let waiting = [];
  /** @type {Map<string, number>} */
  const revised = new Map();
  let hasStale = false;
  let [fresh, released, timer, last] = [0, 0, 0, 0];
  const tally = new Tally();
  const text = make("span", null, "New events appear at the top");
  const notice = make("button", { class: "main", hidden: true });
  // Another page of rows writes the status anew.
  const attach = () => { if (!text.isConnected) status.firstElementChild?.replaceWith(text, notice); };
  attach();
  status.classList.add("follows");
  // Nobody wants a count read aloud twice a second.
  status.removeAttribute("role");
  const release = () => {
    released = tally.added;
    notice.hidden = true;
    attach();
    text.textContent = tally.text;
    const limit = fresh > MANY ? ROWS_IN_HASTE : ROWS;
    const end = body.querySelector("tr[data-id]:last-child");
    put(waiting, query, body, limit);
    waiting = [];
    results.changed(Boolean(end && !end.isConnected));
    for (const row of body.querySelectorAll("tr")) if ((revised.get(row.dataset.id ?? "") ?? 0) > Number(row.dataset.sequence)) row.remove();
    hasStale = false;
  };
  const draw = () => {
    [timer, last] = [0, performance.now()];
    if (signal.aborted) return;
    if (!isRead(body)) release();
    fresh = 0;
    if (!waiting.length && hasStale) plan();
    if (!waiting.length) return;
    attach();
    notice.textContent = `Paused while you read: show ${tally.added > released ? plural(tally.added - released, "new event") : "updates"}`;
    notice.hidden = false;
    plan();
  };
  const plan = () => {
    timer ||= setTimeout(() => requestAnimationFrame(draw), Math.max(0, last + PACE_MILLISECONDS - performance.now()));
  };
  notice.onclick = () => { scrollTo(0, 0); release(); };
  signal.addEventListener("abort", () => { clearTimeout(timer); notice.remove(); status.classList.remove("follows"); });
  const take = (/** @type {Row} */ row) => {
    if (row.current === false) return;
    waiting.push(row);
    if (waiting.length >= 2 * ROWS) waiting = waiting.slice(-ROWS);
    tally.add(row);
    fresh += 1;
    plan();
  };
  const supersede = (/** @type {Row} */ row) => {
    if (row.revision === 1 || row.current === false) return;
    revised.set(row.unique_id, row.sequence);
    if (revised.size > REVISED) revised.delete(revised.keys().next().value ?? "");
    hasStale = true;
    plan();
  };
  return { take, supersede };
}

/**
 * Puts events on top, each once: an older revision of it goes.
 * @param {Row[]} rows @param {Query} query @param {HTMLElement} body @param {number} limit of all rows
 */
function put(rows, query, body, limit) {
  const newest = new Map(rows.map((row) => [row.unique_id, row]));
  const made = rows.filter((row) => newest.get(row.unique_id) === row).reverse().slice(0, limit)
    .map((row) => eventRow(row, query));
  // What came in between may be gone: then nothing older stands below as if it followed.
  if (rows.length >= limit) body.replaceChildren();
  for (const old of body.querySelectorAll("tr")) if (!old.dataset.id || newest.has(old.dataset.id)) old.remove();
  while (body.children.length > limit - made.length) body.lastElementChild?.remove();
  body.prepend(...made);
  if (made.length <= MANY) for (const row of made) row.classList.add("new");
}

/**
 * Waits until the tab is seen. What is returned aborts when it was out of sight for long, and at the end.
 * @param {AbortSignal} end
 */
async function whileSeen(end) {
  while (document.hidden) await new Promise((done) => { document.addEventListener("visibilitychange", done, { once: true }); });
  const unseen = new AbortController();
  end.addEventListener("abort", () => unseen.abort(), { signal: unseen.signal });
  let timer = 0;
  document.addEventListener("visibilitychange", () => {
    clearTimeout(timer);
    if (document.hidden) timer = setTimeout(() => unseen.abort(), UNSEEN_MILLISECONDS);
  }, { signal: unseen.signal });
  return unseen;
}

/**
 * @param {Query} query @param {number} next the first sequence
 * @param {{ take: (row: Row) => void, tell: (trouble: string) => void }} reader @param {AbortSignal} signal
 */
async function follow(query, next, { take, tell }, signal) {
  const parameters = replayParameters(query);
  // After a long silence only what is shown is read again.
  for (const [name, value] of Object.entries({ follow: "true", keep_alive: "true", newest: String(ROWS) })) parameters.set(name, value);
  let pause = 1;
  while (!signal.aborted) {
    const seen = await whileSeen(signal);
    try {
      parameters.set("from", String(next));
      await lines(`/v1/events?${parameters}`, (row) => {
        next = row.sequence + 1;
        take(row);
      }, seen.signal, () => { pause = 1; tell(""); });
    } catch (error) {
      if (signal.aborted || (error instanceof Refusal && error.status && error.status < 500 && error.status !== 429)) throw error;
    } finally {
      seen.abort();
    }
    // It broke off: on from the last one, without a gap or a double.
    tell(`Not connected, next try in ${pause} s`);
    await new Promise((done) => { setTimeout(done, pause * 1000); });
    pause = Math.min(2 * pause, 4);
  }
}
