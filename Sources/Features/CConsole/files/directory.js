// Lists of users, tokens, roles and applications, and how far the caller's permissions reach.

import { ask, call, settings } from "./api.js";
import { make, plural } from "./dom.js";
import { lastApplication } from "./login.js";
import { may, who } from "./session.js";

/** @typedef {import("./api.js").Row} Row */

/** The applications that every new store has. The first is that of the guides. */
const FIRST_APPLICATIONS = ["planox2", "planoauth", "planoorder"];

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
  const usual = [who().application, (await settings()).application, lastApplication(), FIRST_APPLICATIONS[0]].find((slug) => slugs.includes(slug));
  return { rows, options: slugs.map((slug) => [slug, optionText(slug, rows)]), usual: usual ?? slugs[0] ?? "" };
}

/**
 * Whether somebody gave the application a name that says more than its slug.
 * @param {Row} [row]
 */
export const isNamed = (row) => Boolean(row?.name) && row?.name.toLowerCase() !== row?.slug;

/**
 * "Orders (planox2)": events and commands show only the slug.
 * @param {unknown} slug @param {{ rows: Row[] }} applications
 */
export function applicationName(slug, { rows }) {
  const row = rows.find((other) => other.slug === slug);
  return isNamed(row) ? `${row?.name} (${slug})` : String(slug);
}

/** Uses are kept by days of UTC. */
const USE_DAYS = new Intl.DateTimeFormat("en-GB", { timeZone: "UTC", day: "numeric", month: "short", year: "numeric" });

/** @param {Row} row a user or token */
export const lastUse = ({ last_used_on: date }) => (date ? `${USE_DAYS.format(new Date(date))} (UTC)` : make("span", { class: "soft" }, "no use recorded"));

/** @param {string} text @param {string} [tone] */
export const remark = (text, tone = "soft") => make("small", { class: `${tone} remark` }, text);

/** @param {Row} row a token or role @param {Applications} applications */
export function applicationCell({ application, reach }, applications) {
  return make("span", null, applicationName(application, applications), reach === "all" && remark("covers the events of all applications"));
}

/** @param {string} slug @param {Row[]} rows */
function optionText(slug, rows) {
  const name = applicationName(slug, { rows });
  return FIRST_APPLICATIONS.indexOf(name) > 0 ? `${name} (built in, rarely needed)` : name;
}

/**
 * Explains the built-in applications, if a list offers them.
 * @param {Applications} applications
 */
export function applicationsNote({ options }) {
  return options.length > 1 && options.some(([slug]) => FIRST_APPLICATIONS.includes(slug))
    && make("p", { class: "soft application-note" }, "Daybook can keep the events of different products or teams apart, and calls each of them an application. If you are unsure, keep the one that is selected.");
}

/**
 * Whose events permissions apply to, for a sentence.
 * @param {unknown} reach
 */
export function reachText(reach) { return `the events of ${reach === "all" ? "all applications" : "one application only"}`; }

/**
 * What some permissions allow, for a sentence.
 * @param {unknown[]} names
 */
export function permissionsText(names) {
  if (!names.length) return "can do nothing until you tick a permission";
  if (names.includes("*")) return "may do everything that an administrator of the application may";
  return "can do only what is ticked above";
}

/**
 * One of the `gains` of a new application, or of a new or changed role.
 * @param {Row} gain
 */
export function gainText({ role, users, permissions, reach }) {
  return `${plural(users, "user")} with the role ${role} may now also use, in ${REACHES[reach]}: ${permissions.join(", ")}`;
}
