// Viewer, Auditor, Editor and Administrator: the choice in a user's form, and its words. The server knows the roles behind them.

import { applicationName } from "./directory.js";

/** @typedef {import("./api.js").Row} Row @typedef {{ level: string, application?: string }} Access */

/**
 * The levels of the roles that every application has, and that the server does not list.
 * @type {Map<string, string>}
 */
const BUILT_IN_ROLES = new Map([["built-in-auditor", "auditor"], ["built-in-cluster-auditor", "cluster-auditor"]]);

export const CLUSTER_AUDITOR = { value: "cluster-auditor", title: "Cluster auditor", hint: "Like an Auditor, but reads the events of every application, and sees all changes." };
/** The levels that stand for a role of one application. */
export const LEVELS = [
  { value: "viewer", title: "Viewer", hint: "Can look at the scripts and events of one application, but cannot change anything." },
  { value: "auditor", title: "Auditor", hint: "Like a Viewer, but can also export events, and see who changed settings." },
  CLUSTER_AUDITOR,
  { value: "editor", title: "Editor", hint: "Like a Viewer, but can also add and correct events." },
  { value: "administrator", title: "Administrator", hint: "Like an Editor, but can also erase the application's events, and let other people see them." },
];
export const EVERYTHING = { value: "everything", title: "Full access", hint: "Can do everything in Daybook, including adding people and setting up alerts." };
export const NONE = { value: "none", title: "No access", hint: "Can no longer log in. Daybook still shows what this person did." };
export const CUSTOM = { value: "custom", title: "Custom", hint: "Choose in detail what this person may do, for example to let them see several applications." };

/** @param {unknown} level */
export const findLevel = (level) => LEVELS.find(({ value }) => value === level);

/**
 * The choice that describes a user's own rights. Roles from single sign-on come on top.
 * @param {Row} user @param {Row[]} roles @returns {Access}
 */
export function accessOf(user, roles) {
  const role = user.assigned_roles_only && user.roles.length === 1 ? findRole(user.roles[0], roles) : undefined;
  if (user.suspended) return { level: NONE.value, application: role?.application };
  if (!user.records?.length) return { level: CUSTOM.value };
  if (user.cluster_administrator) return { level: EVERYTHING.value };
  return role?.access ? { level: role.access, application: role.application } : { level: CUSTOM.value };
}

/** @param {string} name `application/role` @param {Row[]} roles */
function findRole(name, roles) {
  const [application, slug] = name.split("/");
  return BUILT_IN_ROLES.has(slug) ? { application, slug, access: BUILT_IN_ROLES.get(slug) } : roles.find((role) => role.application === application && role.slug === slug);
}

/**
 * The roles that can be given, as `application/role`.
 * @param {Row[]} roles the stored ones
 */
export function roleNames(roles) {
  return [...new Set(roles.flatMap(({ application, slug }) => [slug, ...BUILT_IN_ROLES.keys()].map((name) => `${application}/${name}`)))].sort();
}

/**
 * "Viewer of Orders (planox2)", or the role's own name if it is no level.
 * @param {string} name `application/role` @param {Row[]} roles @param {{ rows: Row[] }} applications
 */
export function roleText(name, roles, applications) {
  const role = findRole(name, roles);
  const level = findLevel(role?.access);
  if (level === CLUSTER_AUDITOR) return `${level.title} of every application`;
  return level ? `${level.title} of ${applicationName(role?.application, applications)}` : name;
}
