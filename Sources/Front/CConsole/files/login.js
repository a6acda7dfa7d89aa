// The login dialog, and the requests that carry a password.

import { Refusal, baseURL, settings, storageKey } from "./api.js";
import { make } from "./dom.js";
import { actionForm, checkbox, errorText, field, openDialog, showFields } from "./forms.js";

/** @typedef {import("./api.js").Row} Row */

/** The application of the guides, which every new cluster has. */
export const FIRST_APPLICATION = "planox2";

/** @type {Record<string, string>} */
const LOGIN_ERRORS = {
  "email-not-found": "No user has this e-mail address.",
  "invalid-password": "The password is wrong.",
  "user-has-no-password": "This user has no password yet. An administrator of the cluster can set one.",
  "client-required": "This user has no record yet (client, employee or liaison). An administrator of the cluster can give one.",
};

/** The application of the last login in this browser. */
export const lastApplication = () => localStorage.getItem(storageKey("application")) ?? "";

/** @param {string} path @param {RequestInit} options */
async function request(path, options) {
  try {
    return await fetch(`${baseURL()}${path}`, { ...options, cache: "no-store" });
  } catch {
    throw new Refusal(0, "unreachable", "The gateway does not answer.");
  }
}

/**
 * Calls a route that takes its JSON in base64. Unlike `send`, it never asks for a login.
 * @param {string} route @param {object} parameters @param {string} [token] @returns {Promise<Row>}
 */
async function callWithPassword(route, parameters, token) {
  const bytes = new TextEncoder().encode(JSON.stringify(parameters));
  const response = await request(`/api/v1/${route}`, {
    method: "POST", headers: { "Content-Type": "text/plain", ...token && { Authorization: `Bearer ${token}` } },
    body: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")),
  });
  /** @type {Row} */
  const body = await response.json().catch(() => ({}));
  if (response.ok && body.data) return body.data;
  const [error] = body.errors ?? [];
  const wait = response.headers.get("Retry-After");
  if (response.status === 429 && wait) throw new Refusal(429, body.status, `Too many attempts. Try again in ${wait} s.`);
  if (error) throw new Refusal(response.status, `${error.attr} ${error.message}`, `${error.attr}: ${error.detail}`);
  throw new Refusal(response.status, body.status ?? "", LOGIN_ERRORS[body.status] ?? body.message ?? `The gateway responded with HTTP ${response.status}.`);
}

/**
 * @param {{ email: string, password: string, application: string, remember_me: boolean }} login
 * @returns {Promise<string>} the session's token
 */
export async function createSession(login) {
  const { token } = await callWithPassword("sessions/create", login);
  localStorage.setItem(storageKey("application"), login.application);
  return token;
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

/** @param {string} token */
export async function validateToken(token) {
  const invalid = new Error("This token is not valid. It may be incomplete, revoked or expired.");
  if (!/^[!-~]+$/.test(token)) throw invalid;
  const headers = { Authorization: `Bearer ${token}` };
  let response = await request("/v1/self", { headers });
  // Without a majority, only this route responds.
  if (response.status === 503) response = await request("/v1/cluster", { headers });
  if (response.status === 401) throw invalid;
  if (!response.ok) throw new Error(`The token could not be checked: the gateway responded with HTTP ${response.status}.`);
  return token;
}

/**
 * The application of a login. It is only named, until the user wants another one or the gateway refuses it.
 * @param {string} configured by `--console-application`
 */
function applicationChoice(configured) {
  const slug = configured || lastApplication() || FIRST_APPLICATION;
  const label = field("application", "Application", slug, { autocapitalize: "none", autocomplete: "off" });
  const reveal = () => { line.hidden = true; label.hidden = false; label.querySelector("input")?.focus(); };
  const line = make("p", { class: "soft", hidden: Boolean(configured) }, "For the application ", make("b", null, slug), ". ",
    make("button", { type: "button", class: "link", onclick: reveal }, "Choose another"));
  label.hidden = true;
  return { parts: [line, label], reveal };
}

/** @param {FormData} given @param {() => void} askForApplication */
async function logInWithPassword(given, askForApplication) {
  const application = String(given.get("application")).trim();
  try {
    return await createSession({ email: String(given.get("email")), password: String(given.get("password")), application, remember_me: given.has("remember") });
  } catch (error) {
    if (!(error instanceof Refusal) || !/^application |^user-requires-role$/.test(error.code)) throw error;
    askForApplication();
    const cause = !application ? "Enter the short name of your application."
      : error.code === "user-requires-role" ? `You have no role in the application "${application}".` : `There is no application "${application}".`;
    throw new Error(`${cause} Your administrator knows which one you use.`, { cause: error });
  }
}

const passwordHelp = () => make("div", { class: "help" },
  make("p", null, make("b", null, "First visit? "), "A new Daybook has no users yet. Log in with its founding token: choose ", make("i", null, "Use a token"), "."),
  make("details", null, make("summary", null, "Forgot your password?"),
    make("p", null, "Daybook sends no reset mail. An administrator of the cluster can set a new password on the page People. If that is you, log in with an administrator token to do so.")));

const tokenHelp = () => make("div", { class: "help" },
  make("p", null, make("b", null, "First visit? "), "The founding token is in the file ", make("code", null, "admin-token"), " in the server's data directory. With the packages and the container image:"),
  make("pre", null, "/var/lib/daybook/admin-token"),
  make("p", null, "For a cluster, it is in the file that was given to ", make("code", null, "daybook init cluster"), " as ", make("code", null, "--admin-token-file"), "."));

/**
 * Asks in a dialog over the page, so that nothing there is lost, until somebody has logged in.
 * @param {boolean} isOver whether a session has ended @param {string} notice
 * @returns {Promise<{ token: string, remembers: boolean }>}
 */
export async function askForLogin(isOver, notice) {
  const application = applicationChoice((await settings()).application ?? "");
  const people = make("div", null, field("email", "E-mail address", "", { type: "email", autocomplete: "username", required: true }),
    field("password", "Password", "", { type: "password", autocomplete: "current-password", required: true }), checkbox("remember", "Remember me"), application.parts);
  const programs = make("div", null, field("token", "Token", "", { type: "password", autocomplete: "off", required: true }));
  const help = make("div");
  const other = make("button", { type: "button", class: "link", onclick: () => choose(Boolean(programs.hidden)) });
  const choose = (/** @type {boolean} */ usesToken) => {
    showFields(people, !usesToken);
    showFields(programs, usesToken);
    other.textContent = usesToken ? "Use an e-mail address" : "Use a token";
    if (!isOver) help.replaceChildren(usesToken ? tokenHelp() : passwordHelp());
    (usesToken ? programs : people).querySelector("input")?.focus();
  };
  choose(false);
  return new Promise((done) => {
    const form = actionForm([people, programs], [make("button", { class: "main" }, "Log in"), other], async (given) => {
      const token = given.has("token") ? await validateToken(String(given.get("token")).trim()) : await logInWithPassword(given, application.reveal);
      dialog.remove();
      done({ token, remembers: given.has("remember") });
    }, errorText);
    const lead = notice || (isOver && "The page goes on where it was.");
    const { dialog } = openDialog(isOver ? "Your session is over" : "Log in to Daybook", [lead && make("p", { class: "soft" }, lead), form, help], "");
    // Browsers let a second Escape close a dialog whatever its listener says.
    dialog.addEventListener("cancel", (event) => event.preventDefault());
    dialog.onclose = () => { if (dialog.isConnected) dialog.showModal(); };
  });
}
