// What identifies a script, and the addresses of its page and of its runs.

import { address } from "./query.js";

/** @typedef {import("./api.js").Row} Row */

/** @param {Row} script */
export function identity({ application = "", file_name = "", script_name = "" }) { return { application, file_name, script_name }; }

/** @param {Row} script */
export function scriptKey(script) { return JSON.stringify(identity(script)); }

/** @param {Row} script */
export function runsFilters(script) { return Object.entries(identity(script)).map(([name, value]) => `${name}:${value}`); }

/**
 * The search for exactly the runs of a script. Filters, unlike terms of a query, compare with case.
 * @param {Row} script @param {string[]} more filters
 */
export function runsAddress(script, ...more) {
  return address({ text: "", filters: [...runsFilters(script), ...more] });
}

/** @param {Row} script @param {{ start: string, end: string }} day */
export function dayAddress(script, { start, end }) { return runsAddress(script, `since:${start}`, `until:${end}`); }

/** @param {Row} script or one of its runs */
export function scriptAddress(script) {
  const { application, file_name, script_name } = identity(script);
  return `#/script?${new URLSearchParams({ application, file: file_name, script: script_name })}`;
}

/**
 * A name as monitors and pings take it: lower-case letters, digits and hyphens.
 * @param {string} name @param {string} fallback for a name without any of them
 */
export function slugOf(name, fallback) {
  return name.normalize("NFKD").toLowerCase().replace(/\p{M}/gu, "").replace(/[^a-z0-9]+/g, "-").slice(0, 64).replace(/^-|-$/g, "") || fallback;
}

/**
 * Says what `slugOf` has made of a typed name; "" if that is the same.
 * @param {string} typed @param {string} slug
 */
export function renamingText(typed, slug) { return typed.trim() && typed.trim() !== slug ? `Daybook will save the name as “${slug}”.` : ""; }
