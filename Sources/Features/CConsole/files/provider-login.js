// The way to the OpenID Connect provider and back. Meanwhile, this tab alone keeps the state and the verifier.

import { Refusal, baseURL, settings, storageKey } from "./api.js";
import { make } from "./dom.js";
import { copyBlock, errorText, field, formDialog, openDialog, withCode } from "./forms.js";
import { callPublicRoute, createSession, rememberApplication } from "./login.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ purpose: "login" | "test", application?: string, remembers?: boolean }} Intent
 * @typedef {{ intent: Intent | null, grant: Row, error: string, address: string }} Arrival without an intent, this tab did not ask for it
 */

const PENDING = storageKey("provider-login");
const ASKS_FOR_ACCOUNT = storageKey("ask-for-account");

let arrival = takeArrival();

/** Where the provider has to send people back. */
export function consoleAddress() { return `${location.origin}${location.pathname}`; }

/**
 * Removes the provider's response from the address, and the pending login from the tab.
 * @returns {Arrival | null}
 */
function takeArrival() {
  const { href: address, searchParams: given } = new URL(location.href);
  if (!given.has("code") && !given.has("error")) return null;
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? "null");
  sessionStorage.removeItem(PENDING);
  const isExpected = pending !== null && pending.state === given.get("state");
  history.replaceState(null, "", consoleAddress() + (isExpected ? pending.fragment : ""));
  return {
    intent: isExpected ? pending.intent : null, address,
    grant: { code: given.get("code"), verifier: pending?.verifier, iss: given.get("iss") ?? undefined },
    error: given.has("error") ? `The provider refused the login: ${given.get("error_description") || given.get("error")}` : "",
  };
}

/**
 * What a login page has to know; null if there is no provider, or the gateway does not say.
 * @returns {Promise<import("./login.js").Provider | null>}
 */
export async function readProvider() {
  const offer = await fetch(`${baseURL()}/v1/sso/login`, { cache: "no-store" }).then((response) => response.json()).catch(() => ({}));
  if (!offer.configured) return null;
  return {
    label: offer.label || "your company's account", allowsPasswords: offer.passwords,
    visit: (application, remembers) => visitProvider({ purpose: "login", application, remembers }),
  };
}

/** Until a login succeeds, the provider is to ask who logs in, rather than continue its own session. */
export function forgetAccount() { localStorage.setItem(ASKS_FOR_ACCOUNT, "true"); }

/**
 * Leaves the console for the provider's login page.
 * @param {Intent} intent
 */
export async function visitProvider(intent) {
  const { state, verifier, url } = await callPublicRoute("sessions/begin_sso", "application/json", "{}");
  const redirect = new URL(new URL(url).searchParams.get("redirect_uri") ?? "");
  if (`${redirect.origin}${redirect.pathname}` !== consoleAddress()) {
    throw new Error(`Single sign-on works only at ${redirect}. Open that address and log in there.`);
  }
  sessionStorage.setItem(PENDING, JSON.stringify({ state, verifier, intent, fragment: location.hash }));
  // Google has a chooser of accounts. Many other providers ignore or refuse `select_account`.
  const prompt = new URL(url).host === "accounts.google.com" ? "select_account" : "login";
  const asks = intent.purpose === "login" && localStorage.getItem(ASKS_FOR_ACCOUNT);
  location.assign(asks ? `${url}&prompt=${prompt}` : url);
}

/** The response to a test login, once. */
export function takeTestArrival() {
  const test = arrival;
  arrival = null;
  return test;
}

/**
 * Makes a session from the provider's response. An error says why there is none.
 * @returns {Promise<{ token: string, remembers: boolean } | null>} null if there is nothing to redeem
 */
export async function finishProviderLogin() {
  if (!arrival || arrival.intent?.purpose === "test") return null;
  const { intent, grant, error, address } = arrival;
  arrival = null;
  if (!intent) return showUnexpected(address);
  forgetAccount();
  if (error) throw new Error(error);
  const { application = "", remembers = false } = intent;
  const redeem = (/** @type {Row} */ more) => createSession({ ...grant, ...more, application, remember_me: remembers }, "sessions/create_sso");
  const token = await redeem({}).catch((refusal) => linkUser(refusal, redeem)).catch((refusal) => {
    throw new Error(refusalText(refusal, application), { cause: refusal });
  });
  if (!token) return null;
  localStorage.removeItem(ASKS_FOR_ACCOUNT);
  if (application && application !== (await settings()).application) rememberApplication(application);
  return { token, remembers };
}

/** @param {unknown} refusal @param {string} application */
function refusalText(refusal, application) {
  const { code, account } = refusal instanceof Refusal ? refusal : { code: "", account: undefined };
  if (code.startsWith("application ")) return `There is no application "${application}". Leave the field empty, and Daybook finds yours.`;
  const reason = code === "user-requires-role" ? `Your account gives you no access to ${application ? `the application "${application}"` : "Daybook"}. Ask your administrator.` : errorText(refusal);
  return account ? `You could not log in as ${account.email}. ${reason} To use another account, log in again.` : `You are not logged in. ${reason}`;
}

/**
 * Asks for the password of the user who has the account's address. Throws the refusal if no password can help.
 * @param {Refusal} refusal @param {(more: Row) => Promise<string>} redeem
 * @returns {Promise<string>} the session's token; empty if the user cancels
 */
async function linkUser(refusal, redeem) {
  if (!refusal.account?.link_code) throw refusal;
  const { email, link_code: code } = refusal.account;
  let result = Promise.resolve("");
  await formDialog("Link your Daybook user", "Link", [
    make("p", null, `A Daybook user already has your e-mail address, ${email}. Enter its password once to link the two. If you forgot it, ask an administrator for a new one.`),
    field("password", "Your Daybook password", "", { type: "password", autocomplete: "current-password", required: true }),
  ], () => "From now on you log in with your company's account, and you are logged out everywhere else. Unless you have full access, your Daybook password stops working.",
  async (given) => {
    const attempt = redeem({ code, password: String(given.get("password")) });
    // The dialog stays open only if another attempt can help.
    await attempt.catch((error) => { if (error.code === "invalid-password" || [0, 429, 503].includes(error.status)) throw error; });
    result = attempt;
  });
  return result;
}

/** @param {string} address at which the browser arrived */
async function showUnexpected(address) {
  const { dialog, closed } = openDialog("This login did not begin in this tab", [
    make("p", null, "For your safety, it was ignored. Close this message and log in again."),
    make("p", null, withCode("If you are running `daybook sso test`, paste this address there. Give it to nobody else.")), copyBlock(address, "Address", "returned-address"),
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))]);
  await closed;
  return null;
}
