// The way to the OpenID Connect provider and back. Meanwhile, this tab alone keeps the state and the verifier.

import { Refusal, baseURL, storageKey } from "./api.js";
import { make } from "./dom.js";
import { copyBlock, errorText, field, formDialog, openDialog, withCode } from "./forms.js";
import { callPublicRoute, createSession } from "./login.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ purpose: "login" | "link" | "test", application?: string, remembers?: boolean }} Intent
 * @typedef {{ intent: Intent | null, grant: Row, error: string, address: string }} Arrival without an intent, this tab did not ask for it
 */

const PENDING = storageKey("provider-login");

let arrival = takeArrival();
/** Whether the next login links an existing user. It is a login of its own, because a code works once. */
let needsLink = false;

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
    visit: (application, remembers) => visitProvider({ purpose: needsLink ? "link" : "login", application, remembers }),
  };
}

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
  location.assign(url);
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
  if (error) throw new Error(error);
  const { application = "", remembers = false } = intent;
  const password = intent.purpose === "link" ? await askForLinkPassword() : undefined;
  if (password === "") return null;
  try {
    return { token: await createSession({ ...grant, password, application, remember_me: remembers }, "sessions/create_sso"), remembers };
  } catch (refusal) {
    const code = refusal instanceof Refusal ? refusal.code : "";
    needsLink = ["email-already-registered", "invalid-password"].includes(code);
    throw new Error(refusalText(code, application) ?? `You are not logged in. ${errorText(refusal)}`, { cause: refusal });
  }
}

/** @param {string} code @param {string} application @returns {string | undefined} */
function refusalText(code, application) {
  if (code.startsWith("application ")) return `There is no application "${application}". Leave the field empty, and Daybook finds yours.`;
  return {
    "email-already-registered": "A Daybook user already has your e-mail address. Log in once more, and enter your Daybook password when asked. That links the two.",
    "invalid-password": "The Daybook password is wrong, so nothing was linked. Log in once more to try again.",
    "user-requires-role": `Your account gives you no access to ${application ? `the application "${application}"` : "Daybook"}. Ask your administrator.`,
  }[code];
}

/** @returns {Promise<string>} empty if the user cancels */
async function askForLinkPassword() {
  let password = "";
  await formDialog("Link your Daybook user", "Link", [field("password", "Your Daybook password", "", { type: "password", autocomplete: "current-password", required: true })],
    () => "From now on you log in with your company's account. Your Daybook password stops working, and you are logged out everywhere else. If you forgot it, ask an administrator for a new one.",
    async (given) => { password = String(given.get("password")); });
  return password;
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
