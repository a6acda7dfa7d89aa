// Names for the subjects of administrative records. The log has only ids and hashes, so that it keeps no name that may have to be erased.

import { ask, call, list } from "./api.js";
import { listAll } from "./directory.js";
import { make } from "./dom.js";
import { canCheck } from "./proof.js";
import { eventAddress } from "./rows.js";
import { scriptAddress } from "./script-links.js";
import { may } from "./session.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

/** @type {Record<string, string>} */
const KINDS = { users: "user", tokens: "token", sessions: "session", holds: "event", audit_events_fmp: "event", events: "event", scripts: "script" };
/** Refused logins and those at a provider name the user, not a session. */
const kindOf = (/** @type {string} */ action) => (/^sessions\/(refuse|.*_sso)$/.test(action) ? "user" : KINDS[action.split("/")[0]]);
/** Pages of holds that are read, of 256 each. Further holds are shown by their hash. */
const HOLD_PAGES = 20;
/** Dismissals whose script is looked up for one page of records, with a request each. */
const SCRIPT_LOOKUPS = 30;
/** Users who are looked up for one page of records, if they cannot be listed. Further ones are shown by their id. */
const USER_LOOKUPS = 50;

/** @param {AbortSignal} signal */
async function readHolds(signal) {
  /** @type {Row[]} */
  const holds = [];
  for (let page = 0, hasMore = may("holds/index"); hasMore && page < HOLD_PAGES; page += 1) {
    const response = await ask(`/v1/holds${page ? `?after=${encodeURIComponent(holds[holds.length - 1].unique_id)}` : ""}`, { signal });
    holds.push(...response.holds);
    hasMore = response.more;
  }
  return holds;
}

/**
 * The hash by which a dismissal names a run's script.
 * @param {Row} run
 */
async function scriptMark(run) {
  const bytes = [run.application, run.file_name, run.script_name].flatMap((name) => {
    const text = new TextEncoder().encode(name ?? "");
    return [...[0, 8, 16, 24].map((shift) => (text.length >> shift) & 255), ...text];
  });
  return new DataView(await crypto.subtle.digest("SHA-256", Uint8Array.from(bytes))).getBigUint64(0, true).toString(16).padStart(16, "0");
}

export class Subjects {
  /**
   * By kind and subject.
   * @type {Map<string, { text: string, href?: string }>}
   */
  #names = new Map();
  /**
   * Unique IDs by the time of their hold, which is that of its record.
   * @type {Map<string, string>}
   */
  #holds = new Map();
  /**
   * The names under which users appear as writers.
   * @type {string[]}
   */
  #people = [];
  /** @type {Set<string>} */
  #requestedUsers = new Set();

  /**
   * Reads the present names that the user may see. Without them, as in an outage, ids are shown.
   * @param {AbortSignal} signal
   */
  async load(signal) {
    const [users, tokens, holds] = await Promise.all([listAll("users", signal), listAll("tokens", signal), readHolds(signal)].map((rows) => rows.catch(() => [])));
    for (const { id, email } of users) this.#names.set(`user ${id}`, { text: email });
    this.#people = users.map((user) => [user.first_name, user.last_name].filter(Boolean).join(" "));
    for (const { id, name } of tokens) if (name) this.#names.set(`token ${id}`, { text: name });
    for (const { since, unique_id: id } of holds) this.#holds.set(since, id);
  }

  /**
   * Takes the names that records lead to.
   * @param {Row[]} records @param {AbortSignal} signal
   */
  async learn(records, signal) {
    for (const { action, subject, details, recorded_at: time } of records) {
      const held = action === "holds/create" && this.#holds.get(time);
      if (held) this.#names.set(`event ${subject}`, { text: held, href: eventAddress(held) });
      if (action === "tokens/create" && details?.name) this.#names.set(`token ${subject}`, { text: details.name });
    }
    if (may("users/read") && !may("users/index")) await this.#readUsers(records, signal);
    const dismissals = records.filter(({ action, details }) => action.startsWith("scripts/") && details?.sequence !== undefined);
    if (canCheck()) await Promise.allSettled(dismissals.slice(0, SCRIPT_LOOKUPS).map(({ details }) => this.#learnScript(details.sequence, signal)));
  }

  /**
   * Takes the names of writers, because the list of users lacks those who have left the application.
   * @param {Row[]} records
   */
  learnWriters(records) {
    for (const { written_by: writer = "", written_by_name: text } of records) {
      const [, user] = writer.split("/");
      if (user && text && !this.#names.has(`user ${user}`)) this.#names.set(`user ${user}`, { text });
    }
  }

  /** @param {Row[]} records @param {AbortSignal} signal */
  async #readUsers(records, signal) {
    const ids = new Set(records.filter(({ action, subject }) => kindOf(action) === "user" && /^[0-9a-f]{16}$/.test(subject)).map(({ subject }) => subject));
    await Promise.allSettled([...ids].filter((id) => !this.#requestedUsers.has(id)).slice(0, USER_LOOKUPS).map(async (id) => {
      this.#requestedUsers.add(id);
      this.#names.set(`user ${id}`, { text: (await call("users/read", { id }, signal)).email });
    }));
  }

  /**
   * The name is filed under the run's own hash, because a dismissal may give the sequence of any event.
   * @param {number} sequence @param {AbortSignal} signal
   */
  async #learnScript(sequence, signal) {
    const [run] = await list(`/v1/events?from=${sequence}&until=${sequence + 1}`, signal);
    if (run?.script_name) this.#names.set(`script ${await scriptMark(run)}`, { text: run.script_name, href: scriptAddress(run) });
  }

  allNames() { return [...this.#holds.values(), ...this.#people, ...[...this.#names.values()].map(({ text }) => text)]; }

  /**
   * The names of its subject, and of the user whose session wrote it.
   * @param {Row} record
   */
  namesIn({ action, subject, written_by: writer }) {
    return [`${kindOf(action)} ${subject}`, `user ${writer.split("/")[1]}`].map((key) => this.#names.get(key)?.text);
  }

  /** @param {Row} record @returns {Child} */
  show({ action, subject }) {
    const kind = kindOf(action);
    if (!kind || !/^[0-9a-f]+$/.test(subject)) return subject;
    const { text, href } = this.#names.get(`${kind} ${subject}`) ?? {};
    if (text) return make(href ? "a" : "span", { href, title: subject }, text);
    return make("span", { class: "soft", title: subject }, `${kind} ${["event", "script"].includes(kind) ? "with the hash " : ""}${subject.slice(0, 16)}`);
  }
}
