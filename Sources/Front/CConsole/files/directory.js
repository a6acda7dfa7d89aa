// Lists of users, tokens, roles and applications, and how far the caller's permissions reach.

import { ask, call, settings } from "./api.js";
import { plural } from "./dom.js";
import { FIRST_APPLICATION, lastApplication } from "./login.js";
import { may, who } from "./session.js";

/** @typedef {import("./api.js").Row} Row */

/** @type {Record<string, string>} */
export const REACHES = { own: "this application", all: "all applications" };

/**
 * All rows of an index; none if the caller may not list them.
 * @param {string} resource @param {AbortSignal} [signal] @returns {Promise<Row[]>}
 */
export async function listAll(resource, signal) {
  const rows = [];
  for (let after, hasMore = may(`${resource}/index`); hasMore; hasMore = Boolean(after)) {
    /** @type {Row} */
    const page = await call(`${resource}/index`, { "page.size": 1000, "page.after": after }, signal);
    rows.push(...page.results);
    after = page.next;
  }
  return rows;
}

/** @typedef {{ administersCluster: boolean, reachesAll: (permission: string) => boolean }} Authority */

/** @param {AbortSignal} [signal] @returns {Promise<Authority>} */
export async function readAuthority(signal) {
  const { administers_cluster: administersCluster, operations = [] } = await ask("/v1/permissions", { signal });
  return { administersCluster, reachesAll: (permission) => operations.some((/** @type {Row} */ row) => row.operation === permission && row.reach === "all") };
}

/** @typedef {{ rows: Row[], options: [string, string][], usual: string }} Applications */

/**
 * The applications that the caller sees, and the one that forms begin with.
 * @param {AbortSignal} [signal] @returns {Promise<Applications>}
 */
export async function readApplications(signal) {
  const rows = await listAll("applications", signal);
  const slugs = rows.length ? rows.map((row) => String(row.slug)).sort() : [who().application].filter(Boolean);
  const usual = [who().application, (await settings()).application, lastApplication(), FIRST_APPLICATION].find((slug) => slugs.includes(slug));
  return { rows, options: slugs.map((slug) => [slug, slug]), usual: usual ?? slugs[0] ?? "" };
}

/**
 * Whose events permissions apply to, for a sentence.
 * @param {unknown} reach @param {unknown} application
 */
export function reachText(reach, application) {
  return reach === "all" ? `the events of all applications, not only those of ${application}` : `all events of ${application}, whoever wrote them, and no others`;
}

/**
 * What some permissions allow, for a sentence.
 * @param {unknown[]} names
 */
export function permissionsText(names) {
  if (!names.length) return "may do nothing";
  if (names.includes("*")) return "may do everything that an administrator of the application may";
  return `may use ${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`;
}

/**
 * One of the `gains` of a new application, or of a new or changed role.
 * @param {Row} gain
 */
export function gainText({ role, users, permissions, reach }) {
  return `By the role ${role}, ${plural(users, "user")} ${users === 1 ? "gains" : "gain"} for ${REACHES[reach]}: ${permissions.join(", ")}`;
}
