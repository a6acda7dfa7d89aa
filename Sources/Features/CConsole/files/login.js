// The login dialog, and the requests that carry a password.

import { Refusal, baseURL, faultText, settings, storageKey } from "./api.js";
import { make } from "./dom.js";
import { actionForm, checkbox, errorText, field, openDialog, showFields, withCode } from "./forms.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ label: string, allowsPasswords: boolean, visit: (application: string, remembers: boolean) => Promise<void> }} Provider
 */

/** In place of an application: the server chooses one in which the user has a role. */
const ANY_APPLICATION = "*";

/** @type {Record<string, string>} */
const LOGIN_ERRORS = {
  "email-not-found": "No user has this e-mail address.",
  "invalid-password": "The password is wrong.",
  "user-has-no-password": "This user has no password yet. An administrator can set one under Settings > People.",
  "client-required": "You have no access to Daybook yet. Ask an administrator to give you access under Settings > People.",
  "user-requires-role": "You have no access to Daybook. Ask an administrator to give you access under Settings > People.",
};

/** The application that was last chosen, or typed at a login, in this browser. */
export const lastApplication = () => localStorage.getItem(storageKey("application")) ?? "";

/** @param {string} slug */
export function rememberApplication(slug) { localStorage.setItem(storageKey("application"), slug); }

/** @param {string} path @param {RequestInit} options */
async function request(path, options) {
  try {
    return await fetch(`${baseURL()}${path}`, { ...options, cache: "no-store" });
  } catch {
    throw new Refusal(0, "unreachable", "The server does not respond.");
  }
}

/**
 * Calls a route that takes its JSON in base64.
 * @param {string} route @param {object} parameters @param {string} [token] @returns {Promise<Row>}
 */
function callWithPassword(route, parameters, token) {
  const bytes = new TextEncoder().encode(JSON.stringify(parameters));
  return callPublicRoute(route, "text/plain", btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")), token);
}

/**
 * Unlike `send`, it never asks for a login.
 * @param {string} route @param {string} type @param {string} content @param {string} [token] @returns {Promise<Row>}
 */
export async function callPublicRoute(route, type, content, token) {
  const response = await request(`/api/v1/${route}`, { method: "POST", headers: { "Content-Type": type, ...token && { Authorization: `Bearer ${token}` } }, body: content });
  /** @type {Row} */
  const body = await response.json().catch(() => ({}));
  if (response.ok && body.data) return body.data;
  const [error] = body.errors ?? [];
  const wait = response.headers.get("Retry-After");
  if (response.status === 429 && wait) throw new Refusal(429, body.status, `Too many attempts. Try again in ${wait} s.`);
  if (error) throw new Refusal(response.status, `${error.attr} ${error.message}`, faultText(error));
  const message = LOGIN_ERRORS[body.status] ?? body.message ?? `The server responded with HTTP ${response.status}.`;
  throw Object.assign(new Refusal(response.status, body.status ?? "", message), { account: body.account });
}

/**
 * @param {Row & { application: string, remember_me: boolean }} login @param {string} [route]
 * @returns {Promise<string>} the session's token
 */
export async function createSession(login, route = "sessions/create") {
  return (await callWithPassword(route, login)).token;
}

/**
 * Ends all sessions of the user.
 * @param {string} token @param {string} password @param {string} newPassword
 */
export async function changePassword(token, password, newPassword) {
  try {
    await callWithPassword("users/change_password", { password, new_password: newPassword }, token);
  } catch (error) {
    throw error instanceof Refusal && error.code === "password unrecognized" ? new Error("The current password is wrong.") : error;
  }
}

/**
 * Who has this token; empty if the server does not say. Unlike `ask`, it never asks for a login.
 * @param {string} token @param {string} application empty for that of the login @returns {Promise<Row>}
 */
export function readSelf(token, application) {
  const headers = { Authorization: `Bearer ${token}`, "Daybook-Application": application };
  return request("/v1/self", { headers }).then((response) => (response.ok ? response.json() : {})).catch(() => ({}));
}

/** @param {string} token */
export async function validateToken(token) {
  const invalid = new Error("This token is not valid. It may be incomplete, revoked or expired.");
  if (!/^[!-~]+$/.test(token)) throw invalid;
  const headers = { Authorization: `Bearer ${token}` };
  let response = await request("/v1/self", { headers });
  // Without a majority, only this route responds.
  if (response.status === 503) response = await request("/v1/cluster", { headers });
  if (response.status === 401) throw invalid;
  if (!response.ok) throw new Error(`The token could not be checked: the server responded with HTTP ${response.status}.`);
  return token;
}

/** The application in which a login begins. */
function applicationChoice() {
  const label = field("application", "Application (usually empty)", "", { autocapitalize: "none", autocomplete: "off" });
  label.hidden = true;
  const reveal = () => { line.hidden = true; label.hidden = false; label.querySelector("input")?.focus(); };
  const line = make("p", null, make("button", { type: "button", class: "link", onclick: reveal }, "More login options"));
  return [line, label];
}

/** @param {FormData} given */
const typedApplication = (given) => String(given.get("application")).trim();

/** @param {unknown} error */
const isWrongApplication = (error) => error instanceof Refusal && /^application |^user-requires-role$/.test(error.code);

/** @param {FormData} given @param {string} preferred the application to try first if none is typed; may be empty */
async function logInWithPassword(given, preferred) {
  const logIn = (/** @type {string} */ application) => createSession({ email: String(given.get("email")), password: String(given.get("password")), application, remember_me: given.has("remember") });
  const typed = typedApplication(given);
  try {
    const token = await logIn(typed || preferred || ANY_APPLICATION);
    if (typed) rememberApplication(typed);
    return token;
  } catch (error) {
    if (!isWrongApplication(error) || !(typed || preferred)) throw error;
    if (!typed) return logIn(ANY_APPLICATION);
    const cause = /** @type {Refusal} */ (error).code === "user-requires-role" ? `You have no access to the application "${typed}".` : `There is no application "${typed}".`;
    throw new Error(`${cause} Leave the field empty, and Daybook finds yours.`, { cause: error });
  }
}

const resetHelp = () => [
  make("p", null, "If the token is lost or revoked, the person who installed Daybook gets a new one with this command on the server:"),
  make("pre", null, "sudo daybook token reset \\\n  --data /var/lib/daybook")];

const passwordHelp = () => make("div", { class: "help" },
  make("p", null, make("b", null, "Just installed Daybook? "), "To create the first user, click “Use a token” and paste the token from the file admin-token."),
  make("details", null, make("summary", null, "Forgot your password?"),
    make("p", null, "Ask your administrator to set a new one under Settings > People. If you are the administrator, click “Use a token”, log in, and set a new password for yourself."),
    resetHelp()));

const tokenHelp = () => make("div", { class: "help" },
  make("p", null, "The administrator's token is in the file ", make("code", null, "admin-token"), " in Daybook's data folder on the server, usually:"),
  make("pre", null, "/var/lib/daybook/admin-token"),
  resetHelp());

/** @param {Provider} provider */
const providerHelp = ({ allowsPasswords, label }) => make("div", { class: "help" },
  make("p", null, allowsPasswords ? `Your password works until you first log in with ${label}.` : "Only people with full access can log in with a password."));

/** @param {unknown} error @param {Provider | null} provider */
function loginError(error, provider) {
  const lacksPassword = error instanceof Refusal && error.code === "user-has-no-password";
  return provider && lacksPassword ? `This user cannot log in with a password. Use ${provider.label}.` : errorText(error);
}

/**
 * The fields and buttons of a login, of which one way is shown at a time.
 * @param {Provider | null} provider
 */
function loginWays(provider) {
  const people = make("div", null, field("email", "E-mail address", "", { type: "email", autocomplete: "username", required: true }),
    field("password", "Password", "", { type: "password", autocomplete: "current-password", required: true }));
  const options = make("div", null, checkbox("remember", "Remember me"), applicationChoice());
  const programs = make("div", null, field("token", "Token", "", { type: "password", autocomplete: "off", required: true }));
  const help = make("div");
  const submit = make("button", { class: provider ? "main whole" : "main" });
  const titles = { ...provider && { provider: `Use ${provider.label}` }, password: provider ? "Use a password" : "Use an e-mail address", token: "Use a token" };
  const links = Object.entries(titles).map(([way, title]) => make("button", { type: "button", class: "link", "data-way": way, onclick: () => choose(way) }, title));
  const choose = (/** @type {string} */ way) => {
    showFields(people, way === "password");
    showFields(options, way !== "token");
    showFields(programs, way === "token");
    for (const link of links) link.hidden = link.dataset.way === way;
    submit.textContent = way === "provider" ? `Log in with ${provider?.label}` : "Log in";
    help.replaceChildren(way === "token" ? tokenHelp() : way === "provider" ? "" : provider ? providerHelp(provider) : passwordHelp());
    (way === "provider" ? submit : (way === "token" ? programs : people).querySelector("input"))?.focus();
  };
  choose(provider ? "provider" : "password");
  submit.autofocus = Boolean(provider);
  return { fields: [people, options, programs], buttons: [submit, ...links], help };
}

/**
 * Asks in a dialog over the page, so that nothing there is lost, until somebody has logged in or leaves for the provider.
 * @param {boolean} isOver whether a session has ended @param {string} notice @param {Provider | null} provider
 * @returns {Promise<{ token: string, remembers: boolean }>}
 */
export async function askForLogin(isOver, notice, provider) {
  const preferred = (await settings()).application || lastApplication();
  const { fields, buttons, help } = loginWays(provider);
  return new Promise((done) => {
    const form = actionForm(fields, buttons, async (given) => {
      if (!given.has("token") && !given.has("email")) return provider?.visit(typedApplication(given) || (await settings()).application || "", given.has("remember"));
      const token = given.has("token") ? await validateToken(String(given.get("token")).trim()) : await logInWithPassword(given, preferred);
      dialog.remove();
      return done({ token, remembers: given.has("remember") });
    }, (error) => loginError(error, provider));
    const lead = notice ? make("p", { role: "status" }, withCode(notice)) : isOver && make("p", { class: "soft" }, "Log in again to continue where you were.");
    const { dialog } = openDialog(isOver ? "Your session is over" : "Log in to Daybook", [lead, form, !isOver && help], "");
    // Browsers let a second Escape close a dialog whatever its listener says.
    dialog.addEventListener("cancel", (event) => event.preventDefault());
    dialog.onclose = () => { if (dialog.isConnected) dialog.showModal(); };
  });
}
