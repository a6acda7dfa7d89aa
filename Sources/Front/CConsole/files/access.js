// Viewer, Editor and Administrator: the choice in a user's form, and its words. The server knows the roles behind them.

import { applicationName } from "./directory.js";

/** @typedef {import("./api.js").Row} Row @typedef {{ level: string, application?: string }} Access */

/** The levels that are for one application. */
export const LEVELS = [
  { value: "viewer", title: "Viewer", hint: "Can look at the scripts and events of one application, but cannot change anything." },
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
const findRole = (name, roles) => roles.find((role) => `${role.application}/${role.slug}` === name);

/**
 * "Viewer of Orders (planox2)", or the role's own name if it is no level.
 * @param {string} name `application/role` @param {Row[]} roles @param {{ rows: Row[] }} applications
 */
export function roleText(name, roles, applications) {
  const role = findRole(name, roles);
  const level = findLevel(role?.access);
  return level ? `${level.title} of ${applicationName(role?.application, applications)}` : name;
}
