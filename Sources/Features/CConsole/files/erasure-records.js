// The cluster's own records that quote an erased text: which can be erased, and what keeps the text.

import { Refusal, ask, call } from "./api.js";
import { plural } from "./dom.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {object} Quotes
 * @property {Row[]} records the erasable ones
 * @property {number} erased how many of them were erased
 * @property {number} notifications
 * @property {Row[]} remaining
 * @property {string} unchecked why the records were not searched
 * @property {number} logIndex
 */

/** Records of one action that are named by their sequence. */
const NAMED_LIMIT = 5;
/** Users whose address is looked up. The others are named by their id. */
const NAMED_USERS = 20;

/**
 * Searches the records, and with a reason erases those that can be erased.
 * @param {string} query @param {string} [reason] @param {AbortSignal} [signal] @returns {Promise<Quotes>}
 */
export async function searchRecords(query, reason, signal) {
  /** @type {Quotes} */
  const quotes = { records: [], erased: 0, notifications: 0, remaining: [], unchecked: "", logIndex: 0 };
  for (let from = 0; typeof from === "number";) {
    let page;
    try {
      page = await ask("/v1/erasures/records", { body: { q: query, reason, dry_run: !reason, from }, signal });
    } catch (error) {
      if (!(error instanceof Refusal) || ![400, 403].includes(error.status)) throw error;
      return { ...quotes, unchecked: error.message };
    }
    if (page.next !== null && page.next <= from) throw new Error("The search of the activity records makes no progress.");
    quotes.records.push(...page.records);
    quotes.remaining.push(...page.remaining);
    quotes.erased += page.erased ?? 0;
    quotes.notifications += page.notifications ?? 0;
    quotes.logIndex = Math.max(quotes.logIndex, page.log_index ?? 0);
    from = page.next;
  }
  // The gateway names users by their ids, which the page People does not show.
  for (const user of quotes.remaining.filter(({ kind }) => kind === "user").slice(0, NAMED_USERS)) {
    user.name = await call("users/read", { id: user.name }, signal).then(({ email }) => email, () => user.name);
  }
  return quotes;
}

/**
 * Such as "2 administrative records and 1 notification"; empty for none.
 * @param {number} records @param {number} notifications
 */
export function recordsText(records, notifications) {
  return [records && plural(records, "activity record"), notifications && plural(notifications, "notification")].filter(Boolean).join(" and ");
}

/** @param {Row} holder */
function holderText({ kind, name, application }) {
  /** @type {Record<string, string>} */
  const texts = {
    sink: `the sink ${name}: delete or update it with \`daybook sink\`, then erase again`,
    subscription: `the subscription ${name}${application ? ` of ${application}` : ""}: delete it with \`daybook subscription delete\`, then erase again`,
    monitor: `the monitor ${name}: delete or change it under Alerts, then erase again`,
    "alert-rules": "the alert rules: change them, then erase again",
    role: `the name of the role ${application}/${name}, which cannot be erased`,
    user: `the user ${name}: delete the user under Settings > People, then erase again`,
  };
  return texts[kind] ?? `the ${kind} ${name}`;
}

/**
 * A sentence for everything that keeps the text.
 * @param {Quotes} quotes
 */
export function remainingTexts({ remaining, unchecked }) {
  /**
   * The sequences of records, by their action and why they stay.
   * @type {Map<string, Set<number>>}
   */
  const groups = new Map();
  for (const record of remaining.filter(({ kind }) => kind === "record")) {
    const cause = record.spared ? "with only a part of the search: `daybook erase --search` with that part erases them" : "which cannot be erased";
    const key = `${record.name}\n${cause}`;
    groups.set(key, (groups.get(key) ?? new Set()).add(record.sequence));
  }
  const records = [...groups].map(([key, sequences]) => {
    const [action, cause] = key.split("\n");
    return `${plural(sequences.size, "record")} of ${action} (number ${[...sequences].slice(0, NAMED_LIMIT).join(", ")}${sequences.size > NAMED_LIMIT ? ", …" : ""}), ${cause}`;
  });
  const holders = new Set(remaining.filter(({ kind }) => kind !== "record").map(holderText));
  return [...[...holders, ...records].map((text) => `The text stays in ${text}.`),
    ...unchecked ? [`The text may stay in Daybook's activity records, which could not be searched. ${unchecked}`] : []];
}
