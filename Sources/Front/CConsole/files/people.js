// Users, roles and tokens: what they may do, and changes that say in a sentence what will happen.

import { call } from "./api.js";
import { copy, make, plural, say } from "./dom.js";
import { agreed, show, table } from "./lists.js";
import { may, who } from "./session.js";
import { moment } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

const RECORDS = ["client", "employee", "liaison"];
/** @type {Record<string, string>} */
const REACHES = { own: "this application", all: "all applications" };

/** @param {AbortSignal} signal */
export async function showPeople(signal) {
  const all = async (/** @type {string} */ what) => (may(`${what}/index`) ? (await call(`${what}/index`, { "page.size": 1000 }, signal)).results : []);
  const [users, tokens, roles] = await Promise.all([all("users"), all("tokens"), all("roles")]);
  const good = tokens.filter((/** @type {Row} */ token) => !token.revoked_at);
  const change = (/** @type {() => Promise<boolean>} */ act) => async () => { if (await act()) await showPeople(signal); };
  /** @param {string} permission @param {string} text @param {() => Promise<boolean>} act */
  const button = (permission, text, act) => may(permission) && make("button", { onclick: change(act) }, text);
  /** @param {string} title @param {Child} action */
  const head = (title, action) => make("div", { class: "title" }, make("h2", null, title), action);
  show("People", `${plural(users.length, "user")}, ${plural(good.length, "token")} and ${plural(roles.length, "role")}.`,
    head("Users", button("users/create", "Add a user", () => editUser(null, roles))),
    table(["E-mail address", "Name", "Records", "Roles", ""], users.map((/** @type {Row} */ user) => [
      user.email, fullName(user), (user.records ?? []).join(", ") || make("span", { class: "warn" }, "none: may not log in"),
      [user.cluster_administrator ? "administers the cluster" : "", ...user.roles ?? []].filter(Boolean).join(", "),
      make("span", { class: "actions" }, button("users/update", "Change", () => editUser(user, roles)), button("users/delete", "Delete", () => deleteUser(user)))]), "There are none."),
    head("Tokens", button("tokens/create", "Make a token", () => makeToken(roles))),
    table(["Name", "Application", "Permissions", "Reaches", "Made", ""], good.map((/** @type {Row} */ token) => [
      token.name || token.id, token.application || "administration", (token.permissions ?? []).join(", "), REACHES[token.reach] ?? "", token.created_at ? moment(token.created_at) : "",
      token.id === who().id ? make("span", { class: "soft" }, "yours now") : button("tokens/revoke", "Revoke", () => revoke(token))]), "There are none."),
    head("Roles", button("roles/create", "Add a role", () => editRole(null, roles))),
    table(["Role", "Application", "Permissions", "Reaches", ""], roles.map((/** @type {Row} */ role) => [
      role.name || role.slug, role.application, (role.permissions ?? []).join(", "), REACHES[role.reach] ?? "",
      button("roles/update", "Change", () => editRole(role, roles))]), "There are none."));
}

/** @param {Row} user */
const fullName = (user) => [user.first_name, user.last_name].filter(Boolean).join(" ");

// What is asked for

/**
 * Asks in a dialog that stays open, with everything typed, until it is done or given up. `tell` says what will
 * happen, anew with each change.
 * @param {string} title @param {string} yes @param {Child[]} fields
 * @param {(given: FormData) => string} tell @param {(given: FormData) => Promise<void>} act
 * @returns {Promise<boolean>}
 */
function fill(title, yes, fields, tell, act) {
  const sentence = make("p", { class: "wide", role: "status" });
  const fault = make("p", { class: "bad wide", role: "alert" });
  const form = /** @type {HTMLFormElement} */ (make("form", null, fields, sentence, fault, make("div", { class: "actions" },
    make("button", { class: "main" }, yes), make("button", { type: "button", onclick: () => dialog.close() }, "Cancel"))));
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { class: "large", "aria-labelledby": "fill" }, make("h1", { id: "fill" }, title), form));
  const update = () => { sentence.textContent = tell(new FormData(form)); };
  form.oninput = update;
  update();
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((done) => {
    let isDone = false;
    dialog.onclose = () => { dialog.remove(); done(isDone); };
    form.onsubmit = async (event) => {
      event.preventDefault();
      fault.textContent = "";
      try {
        await act(new FormData(form));
        isDone = true;
        dialog.close();
      } catch (error) {
        fault.textContent = error instanceof Error ? error.message : String(error);
      }
    };
  });
}

/** @param {string} name @param {string} label @param {string} [value] @param {Record<string, unknown>} [more] */
const field = (name, label, value = "", more = {}) => make("label", null, label, make("input", { name, value, ...more }));

/** @param {string} name @param {string} legend @param {string[]} all @param {string[]} [chosen] */
const choices = (name, legend, all, chosen = []) => make("fieldset", null, make("legend", null, legend),
  all.map((value) => make("label", null, make("input", { type: "checkbox", name, value, checked: chosen.includes(value) }), ` ${value}`)));

/** @param {string} name @param {string} label @param {Record<string, string>} all @param {string} [chosen] */
const select = (name, label, all, chosen) => make("label", null, label, make("select", { name },
  Object.entries(all).map(([value, text]) => make("option", { value, selected: value === chosen }, text))));

/** Permissions that can be given: nobody gives more than they have. */
const permissions = () => (who().permissions ?? []).filter((/** @type {string} */ name) => name !== "administration/replay");

/** What some permissions are good for, in a sentence. */
function allowed(/** @type {FormData} */ given) {
  const names = given.getAll("permissions");
  if (!names.length) return "may do nothing";
  if (names.includes("*")) return "may do everything";
  return `may use ${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`;
}

/**
 * Whose events the permissions apply to, in a sentence.
 * @param {FormData} given @param {unknown} application
 */
function reached(given, application) {
  return given.get("reach") === "all" ? `the events of all applications, not only those of ${application}` : `all events of ${application}, whoever wrote them, and no others`;
}

/** @param {Row[]} roles */
const applications = (roles) => Object.fromEntries([...new Set(roles.map((role) => role.application))].sort().map((slug) => [slug, slug]));

// Users

/** @param {Row | null} user @param {Row[]} roles */
function editUser(user, roles) {
  const names = roles.map((role) => `${role.application}/${role.slug}`);
  const tell = (/** @type {FormData} */ given) => {
    const name = given.get("first_name") || given.get("email") || "The user";
    const count = given.getAll("roles").length;
    if (!given.getAll("records").length) return `${name} cannot log in without a record.`;
    return `${name} can log in as ${given.getAll("records").join(" and ")}, and has ${plural(count, "role")}.`
      + (user && given.get("password") ? " All open sessions end." : "");
  };
  return fill(user ? `Change ${user.email}` : "Add a user", user ? "Change" : "Add", [
    field("email", "E-mail address", user?.email, { type: "email", required: true }),
    field("first_name", "First name", user?.first_name), field("last_name", "Last name", user?.last_name),
    field("password", user ? "New password, if it is to change" : "First password, 8 characters or more", "", { type: "password", autocomplete: "new-password", minlength: 8 }),
    choices("records", "Records", RECORDS, user?.records), choices("roles", "Roles", names, user?.roles),
  ], tell, async (given) => {
    const body = { email: given.get("email"), first_name: given.get("first_name"), last_name: given.get("last_name"),
      password: given.get("password") || undefined, records: given.getAll("records"), roles: given.getAll("roles") };
    if (!user) {
      await call("users/create", body);
      return say(`${body.email} was added`);
    }
    const changes = changed(body, { ...user, roles: user.roles?.filter((/** @type {string} */ name) => names.includes(name)) });
    // The gateway takes an empty text for one that was not sent.
    if (Object.values(changes).includes("")) throw new Error("A name can be changed, but not removed.");
    if (!Object.keys(changes).length) return say("Nothing was changed");
    await call("users/update", { id: user.id, ...changes });
    return say("Changed");
  });
}

/**
 * The members that differ from what the form began with. The audit trail names every member that is sent.
 * @param {Row} members @param {Row} before
 */
function changed(members, before) {
  const text = (/** @type {unknown} */ value) => [value ?? []].flat().sort().join("\n");
  return Object.fromEntries(Object.entries(members).filter(([name, value]) => text(value) !== text(before[name])));
}

/** @param {Row} user */
async function deleteUser(user) {
  const question = `Delete ${user.email}? All open sessions end at once. Name, address and telephone leave the files with the next compaction; events stay.`;
  if (!await agreed(question, "Delete")) return false;
  await call("users/delete", { id: user.id });
  say(`${user.email} was deleted`);
  return true;
}

// Tokens

/** @param {Row[]} roles */
function makeToken(roles) {
  return fill("Make a token", "Make", [
    field("name", "Name, to know it by", "", { required: true }), select("application", "For the application", applications(roles)),
    choices("permissions", "Permissions", permissions(), ["audit_events_fmp/create"]), select("reach", "Reaches", REACHES),
  ], (given) => `Whoever has the token ${allowed(given)} until somebody revokes it. It reaches ${reached(given, given.get("application"))}. It is shown once.`,
  async (given) => {
    const made = await call("tokens/create", { kind: "app", name: given.get("name"), application: given.get("application"),
      permissions: given.getAll("permissions"), reach: given.get("reach") });
    await showOnce(made.token);
  });
}

/** @param {string} token */
function showOnce(token) {
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { class: "large", "aria-labelledby": "token" }, make("h1", { id: "token" }, "The token"),
    make("p", null, "Copy it now: nobody can see it again."), make("pre", { id: "secret" }, token),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => copy(token, "Token") }, "Copy"), make("button", { onclick: () => dialog.close() }, "I have it"))));
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((done) => { dialog.onclose = () => { dialog.remove(); done(undefined); }; });
}

/** @param {Row} token */
async function revoke(token) {
  if (!await agreed(`Revoke ${token.name || token.id}? Programs that use it are refused from now on. It cannot be undone.`, "Revoke")) return false;
  await call("tokens/revoke", { id: token.id });
  say("Revoked");
  return true;
}

// Roles

/** @param {Row | null} role @param {Row[]} roles */
function editRole(role, roles) {
  const known = role ? `${role.application}/${role.slug}` : "";
  return fill(role ? `Change ${known}` : "Add a role", role ? "Change" : "Add", [
    !role && select("application", "Of the application", applications(roles)), !role && field("slug", "Short name", "", { required: true, pattern: "[a-z0-9_\\-]+" }),
    field("name", "Name", role?.name), choices("permissions", "Permissions", [...new Set([...permissions(), ...role?.permissions ?? []])], role?.permissions),
    select("reach", "Reaches", REACHES, role?.reach),
  ], (given) => `Everybody with ${known || "this role"} ${allowed(given)}${role ? ", from now on" : ""}. It reaches ${reached(given, role?.application ?? given.get("application"))}.`,
  async (given) => {
    await call(role ? "roles/update" : "roles/create", { application: role?.application ?? given.get("application"), slug: role?.slug ?? given.get("slug"),
      name: given.get("name") || undefined, permissions: given.getAll("permissions"), reach: given.get("reach") });
    say(role ? "Changed" : "Added");
  });
}
