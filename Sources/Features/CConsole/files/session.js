// Who uses the console. The token lives as long as the tab, or with "Remember me" as long as its session.

import { Refusal, ask, call, session, settings, shareLogout, storageKey } from "./api.js";
import { find, make } from "./dom.js";
import { errorText, field, formDialog, newPassword, newPasswordFields, openDialog } from "./forms.js";
import { askForLogin, changePassword, createSession, lastApplication, readSelf, rememberApplication, validateToken } from "./login.js";
import { finishProviderLogin, forgetAccount, readProvider } from "./provider-login.js";

const [TOKEN, SELF] = [storageKey("token"), storageKey("self")];

/** @type {Record<string, any>} */
let self = {};
/**
 * The login under way. Requests that get a 401 wait for it.
 * @type {Promise<void> | null}
 */
let pendingLogin = null;
/** What the next login dialog has to say. */
let notice = "";
let linkedToken = takeLinkedToken();

session.token = sessionStorage.getItem(TOKEN) ?? localStorage.getItem(TOKEN) ?? "";
session.login = () => (pendingLogin ??= logIn().finally(() => { pendingLogin = null; }));

// A link that is pasted into an open tab loads no page.
addEventListener("hashchange", async () => {
  linkedToken = takeLinkedToken();
  if (linkedToken && await useLinkedToken()) location.reload();
});

/** What the token may do, by `resource/action`. While nobody knows, everything may be tried. */
export function may(/** @type {string} */ permission) { return self.permissions?.includes(permission) ?? !isKnown(); }

/** Whether the gateway has said who this is: without a majority of the nodes it does not. */
export function isKnown() { return self.id !== undefined; }

export function who() { return self; }

export async function begin() {
  if (linkedToken) await useLinkedToken();
  await finishProviderLogin().then((login) => login && keep(login.token, login.remembers), (error) => { notice = errorText(error); });
  if (!session.token) await session.login();
  const known = sessionStorage.getItem(SELF);
  if (known) {
    // The page need not wait for what was true a moment ago.
    adopt(JSON.parse(known));
    learn().then(() => { if (!hasSameAccess(JSON.parse(known))) location.reload(); }, () => {});
  } else {
    await learn().catch((error) => { if (!(error instanceof Refusal) || error.status !== 503) throw error; });
  }
  showName();
  if (location.hash.length <= 2 && await isFirstVisit()) history.replaceState(null, "", "#/welcome");
}

/** Removes `#/login?token=…` from the address and from the tab's history, and returns the token. */
function takeLinkedToken() {
  const link = /^#\/login(?:\?(.*))?$/.exec(location.hash);
  if (link) history.replaceState(null, "", location.pathname + location.search);
  return new URLSearchParams(link?.[1]).get("token") ?? "";
}

/** Only a demo takes a token from a link: addresses get into bookmarks and chats. */
async function useLinkedToken() {
  const token = linkedToken;
  linkedToken = "";
  try {
    if ((await settings()).demo !== "true") throw new Error("Only a demo server accepts a token from a link.");
    keep(await validateToken(token), false);
    return true;
  } catch (error) {
    if (!session.token) notice = `The link did not log you in. ${errorText(error)}`;
    return false;
  }
}

/** Where the browser notes the first steps that were skipped or done in this cluster. */
export async function firstStepsKey() { return storageKey(`first-steps-${(await settings()).cluster}`); }

/** Whether an administrator has come to a cluster without users, and has not declined to create one. */
async function isFirstVisit() {
  if (!isKnown() || self.kind === "session" || !may("users/create") || !may("users/index")) return false;
  if ((await settings()).demo === "true" || new URLSearchParams(localStorage.getItem(await firstStepsKey()) ?? "").has("user")) return false;
  return call("users/index", { "page.size": 1 }).then((page) => page.results.length === 0, () => false);
}

/** @param {Record<string, any>} next a response of /v1/self */
function adopt(next) {
  self = next;
  session.application = self.applications ? self.application : "";
  sessionStorage.setItem(SELF, JSON.stringify(self));
}

/** @param {Record<string, any>} other */
function hasSameAccess(other) { return ["application", "permissions"].every((name) => String(other[name]) === String(self[name])); }

/** @param {string} application empty for that of the login */
function askSelf(application) { return ask("/v1/self", { headers: { "Daybook-Application": application } }); }

/** The user in this tab's application, or else in the remembered one, as long as they have a role there. */
async function findSelf() {
  const own = await askSelf("");
  const open = own.applications ?? [];
  const chosen = [self.application, lastApplication(), own.application, ...open].find((slug) => open.includes(slug));
  return chosen && chosen !== own.application ? askSelf(chosen) : own;
}

async function learn() {
  try {
    adopt(await findSelf());
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 403) throw error;
    // The session of a suspended user still exists, but can do nothing.
    notice = error.message;
    await session.login();
    adopt(await findSelf());
  }
  showName();
}

function showName() {
  const button = find("user");
  button.textContent = self.name || self.email || "Token";
  button.hidden = false;
  button.onclick = showMenu;
  Object.assign(find("switcher"), { textContent: `${self.application} ▾`, hidden: otherApplications().length === 0, onclick: showMenu });
}

function otherApplications() { return /** @type {string[]} */ (self.applications ?? []).filter((slug) => slug !== self.application); }

/**
 * Opens the start page of another application. Other tabs stay in theirs.
 * @param {string} slug
 */
async function switchTo(slug) {
  sessionStorage.setItem(SELF, JSON.stringify(await askSelf(slug)));
  rememberApplication(slug);
  history.replaceState(null, "", location.pathname);
  location.reload();
}

/** @param {string} token @param {boolean} remembers */
function keep(token, remembers) {
  session.token = token;
  sessionStorage.removeItem(SELF);
  sessionStorage.setItem(TOKEN, token);
  if (remembers) localStorage.setItem(TOKEN, token); else localStorage.removeItem(TOKEN);
}

async function logIn() {
  const { token, remembers } = await askForLogin(session.token !== "", notice, await readProvider());
  notice = "";
  keep(token, remembers);
  if (!isKnown()) return;
  const next = await readSelf(token, lastApplication() === session.application ? session.application : "");
  if (next.email && next.email === self.email && hasSameAccess(next)) {
    adopt(next);
    dispatchEvent(new Event("login"));
    return;
  }
  // Somebody else must not keep the page, and the requests that wait must not be repeated in their name.
  find("main").replaceChildren();
  location.reload();
  await new Promise(() => {});
}

/**
 * Continues as this user, without a dialog.
 * @param {string} email @param {string} password @param {string} application
 */
export async function logInAs(email, password, application) {
  keep(await createSession({ email, password, application, remember_me: false }), false);
  await learn();
}

function showMenu() {
  const closing = (/** @type {() => unknown} */ act) => () => { dialog.close(); act(); };
  const { dialog } = openDialog(`You are ${self.name || self.email || "logged in with a token"}`, [
    make("p", { class: "soft" }, self.name && self.email && `${self.email}. `, self.application ? `Application: ${self.application}` : "This login covers all applications."),
    otherApplications().map((slug) => make("p", null, make("button", { class: "link", onclick: closing(() => switchTo(slug)) }, `Switch to ${slug}`))),
    self.remember_me && make("p", null, make("button", { class: "link", onclick: closing(stopRemembering) }, "Stop remembering me")),
    may("tokens/create") && make("p", null, make("a", { href: "#/welcome", onclick: () => dialog.close() }, "First steps")),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: closing(logOut) }, "Log out"),
      self.kind === "session" && !self.linked && make("button", { onclick: closing(askForPassword) }, "Change password"),
      make("button", { onclick: () => dialog.close() }, "Close"))], "");
}

async function logOut() {
  const { token } = session;
  if (self.kind === "session") await ask("/api/v1/sessions/delete", { body: { token }, headers: { "Daybook-Application": "" } }).catch(() => {});
  if (self.linked) forgetAccount();
  shareLogout(token);
  keep("", false);
  location.reload();
}

async function stopRemembering() {
  const isDone = await formDialog("Stop remembering me", "Stop", [], () => "On all your devices, a login then ends after 7 days, or after 3 days without use. Older logins end now.",
    async () => { await call("users/update", { id: self.email, remember_me: false }); });
  if (!isDone) return;
  keep(session.token, false);
  await learn();
}

async function askForPassword() {
  let isLoggedIn = false;
  const fields = [make("input", { autocomplete: "username", value: self.email, hidden: true }),
    field("password", "Current password", "", { type: "password", autocomplete: "current-password", required: true }), newPasswordFields("New password")];
  const isChanged = await formDialog("Change your password", "Change", fields,
    () => "You will be logged out in all other tabs and on all other devices. Tokens keep working.",
    async (given) => {
      const work = replacePassword(String(given.get("password")), newPassword(given));
      // Other requests must not ask for a login between the old session and the new one.
      pendingLogin = work.then(() => {}, () => {}).finally(() => { pendingLogin = null; });
      isLoggedIn = await work;
    });
  if (!isChanged) return;
  if (!isLoggedIn) {
    await session.login();
    return;
  }
  await learn();
  const { dialog } = openDialog("Your password is changed", [
    make("p", null, "You stay logged in here. In other tabs and on other devices, log in again with the new password."),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))], "");
}

/** @param {string} current @param {string} password @returns {Promise<boolean>} whether a new session has begun */
async function replacePassword(current, password) {
  const remembers = localStorage.getItem(TOKEN) === session.token;
  await changePassword(session.token, current, password);
  try {
    keep(await createSession({ email: self.email, password, application: self.application, remember_me: remembers }), remembers);
    return true;
  } catch {
    notice = "Your password is changed. Log in with the new one.";
    return false;
  }
}
