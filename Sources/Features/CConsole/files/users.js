// Adding, changing and deleting users.

import { accessSummary, changeAccess, showAccessChanges } from "./access-changes.js";
import { CLUSTER_AUDITOR, CUSTOM, EVERYTHING, LEVELS, NONE, accessOf, findLevel, roleNames } from "./access.js";
import { call, list } from "./api.js";
import { applicationName, applicationsNote } from "./directory.js";
import { make, say } from "./dom.js";
import { checkbox, choices, copyBlock, field, formDialog, openDialog, radios, select, showFields } from "./forms.js";
import { agreed } from "./lists.js";
import { consoleAddress } from "./provider-login.js";
import { who } from "./session.js";
import { quote } from "./syntax.js";
import { offerRevocation } from "./tokens.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {object} People what the page has read
 * @property {Row[]} users
 * @property {Row[]} roles
 * @property {import("./directory.js").Applications} applications
 * @property {import("./directory.js").Authority} authority
 * @property {import("./login.js").Provider | null} provider
 */

export const RECORDS = ["client", "employee", "liaison"];
export const RECORDS_NOTE = "By default, a “liaison” can read events, a “client” can record events and read their own, and an “employee” can read, record and correct events.";
/** 32 characters that are hard to confuse, so that each takes five random bits. */
const PASSWORD_CHARACTERS = "abcdefghijkmnpqrstuvwxyz23456789";

/** @param {string[]} words */
const listText = (words) => new Intl.ListFormat("en-GB").format(words);

function randomPassword() {
  const group = () => Array.from(crypto.getRandomValues(new Uint8Array(4)), (byte) => PASSWORD_CHARACTERS[byte % PASSWORD_CHARACTERS.length]).join("");
  return Array.from({ length: 4 }, group).join("-");
}

/** @param {Row | null} user @param {FormData} given @param {Row} members those that would be saved @param {People} people */
function describe(user, given, members, { roles, provider }) {
  const name = members.first_name || members.email || user?.email || "This person";
  const [level, application] = [given.get("level"), given.get("application")];
  if (level === NONE.value) return `${name} loses access at once${user?.email === who().email ? ". This is your own user" : ""}.`;
  const title = findLevel(level)?.title;
  const before = user && accessOf(user, roles);
  const mayRegister = user && !user.suspended && !user.records?.length;
  return [members.records?.length === 0 && (mayRegister ? `${name} may still register as a client, unless you tick a box under “Account type” or choose No access.`
    : `${name} cannot log in until you tick a box under “Account type”.`),
  level === CLUSTER_AUDITOR.value && `${name} logs in to ${application}, and can read and export the events of every application.`,
  user && title && "This replaces the access that they were given here, in all applications.",
  user && title && before?.application !== application && !members.password && "They may have to log in to Daybook again after this change.",
  user && user.email === who().email && level !== before?.level && "This is your own user: you may be unable to undo this.",
  user && !user.has_password && !user.linked && !members.password && "They need a password to log in.",
  user && members.password && "The new password logs them out everywhere.",
  user?.linked && members.password && "It also ends their single sign-on, and the roles that came from it.",
  members.password && provider && !provider.allowsPasswords && level !== EVERYTHING.value && `Passwords are off: they can only log in with ${provider.label}.`,
  ].filter(Boolean).join(" ");
}

/**
 * An application's `*` gives and takes roles only. A role that names `users/update` changes the rest too.
 * @param {Row[]} users @param {Row[]} roles
 */
function changesOnlyRoles(users, roles) {
  const self = users.find((user) => user.email === who().email);
  const given = [...self?.roles ?? [], ...self?.mapped_roles ?? []];
  const held = roles.filter((role) => role.application === who().application && (given.includes(`${role.application}/${role.slug}`) || (!self?.assigned_roles_only && !role.assigned_only && self?.records?.includes(role.slug))))
    .flatMap((role) => role.permissions);
  return held.includes("*") && !held.includes("users/update") && !held.includes("users/*");
}

/** @param {Row | null} user */
function personFields(user) {
  const password = user
    ? field("password", "New password (optional)", "", { type: "password", autocomplete: "new-password", minlength: 8 })
    : field("password", "First password (or type your own)", randomPassword(), { autocomplete: "off", autocapitalize: "none", spellcheck: "false", minlength: 8, required: true });
  return make("div", { class: "side-by-side" }, field("email", "E-mail address", user?.email, { type: "email", required: true, autocomplete: "off" }), password,
    field("first_name", "First name", user?.first_name), field("last_name", "Last name", user?.last_name));
}

/** @param {Row | null} user @param {string[]} names of the roles @param {boolean} changesAll */
function customFields(user, names, changesAll) {
  return make("div", null, changesAll && [
    choices("records", "Account type (tick at least one)", RECORDS, user?.records),
    make("p", { class: "soft" }, `${RECORDS_NOTE} To limit the person to some applications, also tick “Assigned roles only”, and choose roles below.`),
    checkbox("assigned_roles_only", "Assigned roles only (give only the roles ticked below)", user?.assigned_roles_only)],
  choices("roles", "Assigned roles", names, user?.roles));
}

/**
 * The members that give the chosen access. One request carries them all, so a failure changes nothing.
 * @param {Row | null} user @param {FormData} given @param {Row[]} roles @param {boolean} changesAll @returns {Row}
 */
function readAccess(user, given, roles, changesAll) {
  const [level, application] = [given.get("level"), given.get("application")];
  if (level === CUSTOM.value) {
    return { roles: given.getAll("roles"), ...changesAll && { records: given.getAll("records"), assigned_roles_only: given.has("assigned_roles_only"), cluster_administrator: false } };
  }
  const before = user && accessOf(user, roles);
  if (before && level === before.level && (!application || application === before.application)) return {};
  if (level === EVERYTHING.value) return { cluster_administrator: true, records: user?.records?.length ? user.records : ["employee"] };
  if (level === NONE.value) return changesAll ? { access: "none" } : { roles: [] };
  return { access: `${application}/${level}` };
}

/**
 * Warns of an application without events in a store that has some; "" otherwise.
 * @param {string} slug @param {People} people @param {AbortSignal} signal
 */
async function emptinessText(slug, { applications, authority }, signal) {
  if (!authority.reachesAll("events/replay")) return "";
  const newest = async (/** @type {string} */ query) => (await list(`/v1/events?newest=1&q=${encodeURIComponent(query)}`, signal))[0];
  if (await newest(`application:${quote(slug)}`)) return "";
  const other = await newest("script:*");
  if (!other) return "";
  return `This person will see nothing for now, because ${applicationName(slug, applications)} has no events. ${other.application
    ? `The newest event belongs to ${applicationName(other.application, applications)}.` : "The newest event belongs to no application, so only Full access shows it."}`;
}

/** @param {Row | null} user @param {People} people */
export async function editUser(user, people) {
  const { users, roles, applications, authority } = people;
  const names = roleNames(roles);
  const changesAll = !user || authority.administersCluster || !changesOnlyRoles(users, roles);
  const before = user ? accessOf(user, roles) : { level: LEVELS[0].value };
  const mayChoose = changesAll || user?.assigned_roles_only;
  // Whoever changes only roles cannot suspend, so nothing but those roles may give the user access.
  const mayEnd = user && (changesAll || (user.assigned_roles_only && !user.cluster_administrator && !user.mapped_roles?.length && user.roles.every((/** @type {string} */ name) => names.includes(name))));
  const offered = [...LEVELS, EVERYTHING, NONE, CUSTOM].filter((choice) => choice.value === before.level || choice === CUSTOM
    || (choice === EVERYTHING || choice === CLUSTER_AUDITOR ? authority.administersCluster : choice === NONE ? mayEnd : mayChoose));
  const emptiness = make("p", { class: "warn", id: "no-events", "aria-live": "polite" });
  const application = make("div", null, select("application", "Application", applications.options, before.application ?? applications.usual), applicationsNote(applications), emptiness);
  let checking = new AbortController();
  const checkEvents = () => {
    checking.abort();
    const { signal } = checking = new AbortController();
    emptiness.textContent = "";
    emptinessText(application.querySelector("select")?.value ?? "", people, signal).then((text) => { if (!signal.aborted) emptiness.textContent = text; }, () => {});
  };
  application.onchange = checkEvents;
  checkEvents();
  const custom = customFields(user, names, changesAll);
  // The mark of a new user comes with a level.
  if (!user) custom.querySelector('[name="assigned_roles_only"]')?.parentElement?.remove();
  /** @param {FormData} given @returns {Row} */
  const read = (given) => ({ ...readAccess(user, given, roles, changesAll),
    ...changesAll && { email: given.get("email"), first_name: given.get("first_name"), last_name: given.get("last_name"), password: given.get("password") || undefined } });
  /** @type {Row} */
  const saved = {};
  let endsAccess = false;
  const isDone = await formDialog(user ? `Change ${user.email}` : "Add a user", user ? "Change" : "Add", [
    changesAll ? personFields(user) : make("p", { class: "soft" }, "You can change roles. Everything else needs somebody with full access."),
    radios("level", "Access", offered, before.level), application, custom,
    user?.mapped_roles?.length > 0 && make("p", { class: "soft" }, `Single sign-on also gives ${listText(user?.mapped_roles)}. To change that, change the person's groups at your provider.`),
  ], (given) => {
    showFields(application, Boolean(findLevel(given.get("level"))));
    emptiness.hidden = given.get("level") === CLUSTER_AUDITOR.value;
    showFields(custom, given.get("level") === CUSTOM.value);
    // `given` lacks the fields that have just appeared.
    const form = custom.closest("form");
    const shown = form ? new FormData(form) : given;
    return describe(user, shown, read(shown), people);
  }, async (given) => {
    const members = read(given);
    endsAccess = given.get("level") === NONE.value;
    const result = user ? await update(user, members, names, endsAccess) : await create(members);
    Object.assign(saved, result, { password: members.password });
  });
  checking.abort();
  // The form has said what No access does.
  if (isDone && user && !(endsAccess && saved.access_changes?.locked_out)) await showAccessChanges(saved);
  if (isDone && user) await offerRevocation(saved.email ?? user.email, saved.active_tokens);
  if (isDone && !user) await (saved.suspended ? say(`${saved.email} was added, without access`) : showLogin(saved, people.provider));
  return isDone;
}

/** @param {Row} members */
function create(members) {
  return call("users/create", { ...members, assigned_roles_only: undefined, cluster_administrator: members.cluster_administrator || undefined });
}

/** @param {Row} user with the password @param {import("./login.js").Provider | null} provider */
async function showLogin({ email, password, cluster_administrator: hasFullAccess, access_changes: changes }, provider) {
  const isRefused = provider && !provider.allowsPasswords && !hasFullAccess;
  const { dialog, closed } = openDialog(`${email} was added`, [
    make("p", null, "Daybook sends no invitation, so send these login details to the person yourself. Copy the password now, because it is not shown again."),
    copyBlock(`Daybook: ${consoleAddress()}\nE-mail address: ${email}\nPassword: ${password}`, "Login", "new-login"),
    !isRefused && accessSummary(changes),
    isRefused ? make("p", { class: "warn" }, `Passwords are off. They log in with ${provider.label}, and need this password only once, to link their user.`)
      : make("p", { class: "soft" }, "They can change the password by clicking their name after they log in."),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Done"))]);
  await closed;
}

/**
 * Sends only what differs, because the audit trail names every member that is sent.
 * @param {Row} user @param {Row} members @param {string[]} roles those that the form showed
 * @param {boolean} endsAccess whether a lockout is intended
 * @returns {Promise<Row | undefined>} the changed user
 */
async function update(user, members, roles, endsAccess) {
  /** @type {Row} */
  const before = { cluster_administrator: false, assigned_roles_only: false, ...user, roles: user.roles?.filter((/** @type {string} */ name) => roles.includes(name)) };
  const text = (/** @type {unknown} */ value) => [value ?? []].flat().sort().join("\n");
  const changes = Object.fromEntries(Object.entries(members).filter(([name, value]) => text(value) !== text(before[name])));
  // The gateway takes an empty text for one that was not sent.
  if (Object.values(changes).includes("")) throw new Error("A name can be changed, but not removed.");
  const send = (/** @type {boolean} */ stops) => call("users/update", { id: user.id, ...changes, stop_at_lockout: stops && !endsAccess });
  const changed = Object.keys(changes).length ? await changeAccess(send) : undefined;
  say(changed ? "Changed" : "Nothing was changed");
  return changed;
}

/** @param {Row} user @param {People} people */
export async function deleteUser(user, { provider }) {
  const question = `Delete ${user.email}? They are logged out at once, and administrator's tokens that they made end. Their events stay, but no longer show who recorded them. To keep the name, choose Change and then No access.`;
  const warning = provider ? make("p", { class: "warn" }, "Their next single sign-on creates the user again, if one of their groups gives a role. No access prevents that.") : undefined;
  if (!await agreed(question, "Delete", warning)) return false;
  const { active_tokens: tokens } = await call("users/delete", { id: user.id });
  say(`${user.email} was deleted`);
  await offerRevocation(user.email, tokens);
  return true;
}
