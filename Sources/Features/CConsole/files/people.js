// The page of users, tokens and roles.

import { showAccessChanges } from "./access-changes.js";
import { EVERYTHING, NONE, findLevel, roleText } from "./access.js";
import { Refusal, call } from "./api.js";
import { REACHES, applicationCell, applicationsNote, lastUse, listAll, permissionsText, reachText, readApplications, readAuthority, remark } from "./directory.js";
import { make, plural, say } from "./dom.js";
import { choices, field, formDialog, sectionHead, select } from "./forms.js";
import { show, table } from "./lists.js";
import { readProvider } from "./provider-login.js";
import { may, who } from "./session.js";
import { TokenTables } from "./token-list.js";
import { isExpired, makeToken } from "./tokens.js";
import { RECORDS_NOTE, deleteUser, editUser } from "./users.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./users.js").People} People */

/** @param {Row} user @param {import("./login.js").Provider | null} provider */
function loginRemark(user, provider) {
  if (user.linked && !user.has_password) return provider ? remark(`logs in with ${provider.label}`) : remark("needs a password: single sign-on was removed", "warn");
  if (user.has_password === false) return remark("no password: cannot log in", "warn");
  return provider && !provider.allowsPasswords && !user.cluster_administrator && remark(`passwords are off: has to log in with ${provider.label}`, "warn");
}

/** @param {Row} user @param {People} people */
function accessCell(user, { roles, applications }) {
  if (user.suspended) return make("span", { class: "warn" }, NONE.title);
  if (!user.records?.length) return make("span", { class: "warn" }, "None yet", remark("may still register as a client"));
  if (user.cluster_administrator) return EVERYTHING.title;
  const named = (/** @type {string} */ name) => roleText(name, roles, applications);
  const lines = [...(user.assigned_roles_only ? [] : user.records).map((/** @type {string} */ record) => `${record} in every application that admits this account type`),
    ...user.roles.map(named), ...(user.mapped_roles ?? []).map((/** @type {string} */ name) => `${named(name)}, by single sign-on`)];
  return lines.length ? make("span", { class: "people-access" }, lines.map((line) => make("span", null, line))) : make("span", { class: "warn" }, NONE.title);
}

/** @param {string} text */
const note = (text) => make("p", { class: "people-note" }, text);

/** @param {AbortSignal} signal */
export async function showPeople(signal) {
  const [seesUsers, seesTokens, seesRoles] = ["users", "tokens", "roles"].map((resource) => may(`${resource}/index`));
  if (!seesUsers && !seesTokens && !seesRoles) throw new Refusal(403, "", "Your access does not include this page.");
  const [users, allTokens, roles, applications, authority, provider] = await Promise.all([
    listAll("users", signal), listAll("tokens", signal), listAll("roles", signal), readApplications(signal), readAuthority(signal), readProvider()]);
  users.sort((a, b) => a.email.localeCompare(b.email));
  const people = { users, roles, applications, authority, provider };
  const expired = allTokens.filter((token) => !token.revoked_at && isExpired(token)).length;
  /** @param {string} permission @param {string} text @param {() => Promise<boolean>} act @param {string} [style] */
  const button = (permission, text, act, style) => may(permission) && make("button", { class: style, onclick: async () => { if (await act()) await showPeople(signal); } }, text);
  const none = (/** @type {boolean} */ sees, /** @type {string} */ what) => (sees ? `There are no ${what} yet.` : `You may not see the ${what}.`);
  const areRolesOpen = Boolean(document.querySelector(".people-roles[open]"));
  show("People", `Choose which people and programs may use Daybook.${expired ? ` ${plural(expired, "token")} ${expired === 1 ? "has" : "have"} expired.` : ""}`,
    sectionHead("Users", authority.administersCluster && make("a", { href: "#/sign-in" }, provider ? "Single sign-on" : "Set up single sign-on"),
      button("users/create", "Add a user", () => editUser(null, people), "main")),
    seesUsers && !may("users/create") && note("Only somebody with full access can add a user."),
    users.some((user) => user.records?.length && !user.assigned_roles_only && !user.cluster_administrator) && note(RECORDS_NOTE),
    table(["E-mail address", "Name", "Access", "Last used", ""], users.map((user) => [
      make("span", null, user.email, !user.suspended && loginRemark(user, provider), user.remember_me && remark("remembered: logins do not expire")),
      [user.first_name, user.last_name].filter(Boolean).join(" "), accessCell(user, people), lastUse(user),
      make("span", { class: "actions" }, button("users/update", "Change", () => editUser(user, people)),
        user.remember_me && button("users/update", "Stop remembering", () => call("users/update", { id: user.id, remember_me: false }).then(() => true)),
        user.email !== who().email && button("users/delete", "Delete", () => deleteUser(user, people)))]), none(seesUsers, "users")),
    sectionHead("Tokens", button("tokens/create", "Make a token", () => makeToken(applications, authority))),
    note("A token is a password for a program, such as a FileMaker server."),
    seesTokens ? new TokenTables(allTokens, applications, () => showPeople(signal)).searchable(signal) : make("p", { class: "empty" }, none(false, "tokens")),
    make("details", { class: "people-roles", open: areRolesOpen }, make("summary", null, make("h2", null, "Roles")),
      note("Roles decide in detail what people may do. You rarely need to change them."),
      make("div", { class: "actions" }, button("roles/create", "Add a role", () => editRole(null, applications))),
      table(["Role", "Application", "Permissions", ""], roles.map((role) => [
        make("span", null, role.slug, roleRemark(role)), applicationCell(role, applications),
        (role.permissions ?? []).map((/** @type {string} */ name) => (name === "*" ? "everything in the application" : name)).join(", "),
        button("roles/update", "Change", () => editRole(role, applications))]), none(seesRoles, "roles"))));
}

/** @param {Row} role */
function roleRemark({ access, name, slug }) {
  const title = findLevel(access)?.title ?? name;
  return Boolean(title) && title.toLowerCase() !== slug && remark(title);
}

/** @param {Row | null} role @param {import("./directory.js").Applications} applications */
async function editRole(role, applications) {
  const known = role ? `${role.application}/${role.slug}` : "";
  // Nobody can give more than they have.
  const grantable = (who().permissions ?? []).filter((/** @type {string} */ name) => name !== "administration/replay");
  const application = (/** @type {FormData} */ given) => role?.application ?? given.get("application");
  /** @type {Row | undefined} */
  let saved;
  const isDone = await formDialog(role ? `Change ${known}` : "Add a role", role ? "Change" : "Add", [
    !role && select("application", "For the application", applications.options, applications.usual), !role && applicationsNote(applications),
    !role && field("slug", "Short name, in small letters without spaces", "", { required: true, pattern: "[a-z0-9_\\-]+" }),
    field("name", "Name", role?.name), choices("permissions", "Permissions", [...new Set([...role?.permissions ?? [], ...grantable])], role?.permissions),
    select("reach", "Events of", Object.entries(REACHES), role?.reach),
  ], (given) => (given.has("permissions") ? `Everybody with ${known || "this role"} ${permissionsText(given.getAll("permissions"))}${role ? ", from now on" : ""}. This covers ${reachText(given.get("reach"))}.`
    : "Tick what people with this role may do."),
  async (given) => {
    saved = await call(role ? "roles/update" : "roles/create", { application: application(given), slug: role?.slug ?? given.get("slug"),
      name: given.get("name") || undefined, permissions: given.getAll("permissions"), reach: given.get("reach") });
    say(role ? "Changed" : "Added");
  });
  await showAccessChanges(saved);
  return isDone;
}
