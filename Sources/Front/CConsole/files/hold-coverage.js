// Which events a hold for a case covers.

import { ask } from "./api.js";
import { microseconds, readIDs } from "./recording-period.js";
import { may } from "./session.js";
import { quote } from "./syntax.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {import("./recording-period.js").Found} Found
 * @typedef {{ application?: string, script_name?: string, recorded_since?: string, recorded_until?: string }} Scope
 */

/**
 * The parameters of a replay of what a hold covers.
 * @param {Scope} scope
 */
export const conditionsOf = ({ application, script_name, recorded_since, recorded_until }) => (
  { q: application && `application:${quote(application)}`, script_name, recorded_since, recorded_until });

/**
 * The events under any hold for a case, as far as the user can read them.
 * @param {AbortSignal} signal @returns {Promise<{ ids: string[], isComplete: boolean }>}
 */
export async function readCaseHeld(signal) {
  try {
    if (!may("holds/index") || !may("events/replay")) return { ids: [], isComplete: false };
    /** @type {Found[]} */
    const found = [];
    for (const hold of (await ask("/v1/case-holds", { signal })).case_holds) found.push(await readIDs(conditionsOf(hold), signal));
    return { ids: found.flatMap(({ ids }) => [...ids]), isComplete: found.every(({ isComplete }) => isComplete) };
  } catch (error) {
    if (signal.aborted) throw error;
    return { ids: [], isComplete: false };
  }
}

/**
 * Whether a hold covers the event with these revisions.
 * @param {Scope} scope @param {Row[]} revisions
 */
export function covers({ application, script_name: script, recorded_since: since, recorded_until: until }, revisions) {
  return revisions.some((row) => (!application || row.application === application) && (!script || row.script_name === script)
    && (!since || microseconds(row.recorded_at) >= microseconds(since)) && (!until || microseconds(row.recorded_at) < microseconds(until)));
}
