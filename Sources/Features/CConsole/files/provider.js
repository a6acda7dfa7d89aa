// The page on which an administrator sets up the OpenID Connect provider, tests it, and turns passwords off.

import { changeAccess, showAccessChanges } from "./access-changes.js";
import { roleNames, roleText } from "./access.js";
import { ask } from "./api.js";
import { listAll } from "./directory.js";
import { make, plural, say } from "./dom.js";
import { checkbox, copyBlock, errorText, field, formDialog, sectionHead, select, withCode } from "./forms.js";
import { agreed, show, table } from "./lists.js";
import { consoleAddress, takeTestArrival, visitProvider } from "./provider-login.js";
import { SAVE_KEY } from "./targets.js";
import { RECORDS } from "./users.js";

/** @typedef {import("./api.js").Row} Row */

const PATH = "/v1/sso";
const LEAD = "Let people log in with their company's account. This works with Microsoft Entra ID, Google, Okta and other OpenID Connect providers.";
const PASSWORDS_OFF = "The FileMaker script Daybook Log In also stops working for them. People with full access keep their passwords, and tokens keep working.";
const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

/**
 * @param {string} method @param {Row} [body] members that are left out keep their values @param {string} [remark]
 */
const change = (method, body, remark) => changeAccess((stops) => ask(stops ? `${PATH}?stop_at_lockout=true` : PATH, { method, body }), remark);

/** @param {Row | undefined} response @returns {Promise<boolean>} whether anything changed */
async function report(response) {
  await showAccessChanges(response);
  return Boolean(response);
}

/** @param {import("./dom.js").Child[][]} pairs */
const definitions = (pairs) => make("dl", null, pairs.flatMap(([name, value]) => [make("dt", null, name), make("dd", null, value)]));

/** @param {AbortSignal} signal */
export async function showProvider(signal) { await draw(await finishTest(), signal); }

/** @returns {Promise<Row | null>} null unless the browser has just come back from a test login */
async function finishTest() {
  const arrival = takeTestArrival();
  if (!arrival) return null;
  return arrival.error ? { problem: arrival.error } : ask(`${PATH}/test`, { body: arrival.grant }).catch((error) => ({ problem: errorText(error) }));
}

/** @param {Row | null} test @param {AbortSignal} signal */
async function draw(test, signal) {
  const [provider, roles] = await Promise.all([ask(PATH, { signal }), listAll("roles", signal)]);
  /** @param {string} text @param {() => Promise<boolean>} act @param {Row} [more] */
  const button = (text, act, more) => make("button", { ...more, onclick: async () => { if (await act()) await draw(test && { ...test, isOutdated: true }, signal); } }, text);
  if (!provider.configured) {
    return show("Single sign-on", LEAD, make("div", { class: "admin prose" },
      make("p", null, "Ask whoever manages your Microsoft, Google or other company accounts to register Daybook there, with the redirect address below. They will give you a client ID and a client secret to enter here."),
      !isSecureContext && make("p", { class: "warn" }, "Single sign-on needs HTTPS. Open this page by its https:// address first."),
      copyBlock(consoleAddress(), "Redirect address", "redirect-address"), make("div", { class: "actions" }, button("Set up a provider", () => editProvider(provider), { class: "main" }))));
  }
  const mapping = provider.mapping.map((/** @type {Row} */ rule) => [rule.value, roleText(`${rule.application}/${rule.role}`, roles, { rows: [] }),
    button("Remove", () => removeMapping(rule), { "aria-label": `Remove the mapping of ${rule.value} to ${rule.application}/${rule.role}` })]);
  return show("Single sign-on", LEAD, make("div", { id: "provider", class: "admin prose" },
    sectionHead("Provider", button("Change", () => editProvider(provider)), button("Remove", removeProvider, { "aria-label": "Remove the provider" })), settingsList(provider),
    testSection(test),
    sectionHead("Roles", button("Add a group", () => addMapping(provider, roles, test))),
    table([`Group (from “${provider.claim}”)`, "Gives the role", ""], mapping, "No group has a role yet, so nobody can log in with their company's account."),
    keptRights(provider.kept_rights),
    sectionHead("Passwords", button(provider.passwords ? "Turn passwords off" : "Turn passwords on", () => change("PUT", { passwords: !provider.passwords }, PASSWORDS_OFF).then(report))),
    make("p", null, provider.passwords ? "On: users who have a password can log in with it." : "Off: only people with full access can log in with a password.")));
}

/** @param {Row | undefined} users who hold rights that the provider does not control */
function keptRights(users) {
  if (!users?.count) return null;
  const { count, first } = users;
  return make("div", { class: "listed kept-rights" }, make("p", { class: "warn" }, "These people keep some access even if they leave their groups:"),
    make("ul", { tabindex: "0", "aria-label": "Rights that stay" }, first.map((/** @type {string} */ line) => make("li", null, line)),
      count > first.length && make("li", null, `and ${(count - first.length).toLocaleString("en")} more`)),
    make("p", null, "To leave it to the groups, change the user under People: choose Custom, tick “Assigned roles only” and untick all assigned roles."));
}

/** @param {Row} provider */
function settingsList(provider) {
  const secret = provider.secret_readable ? "stored encrypted"
    : make("span", { class: "bad" }, "This server cannot decrypt it. Copy the file genesis.target-key to this server, or choose Change and enter the secret again.");
  return definitions([["Issuer", provider.issuer], ["Client ID", provider.client_id], ["Client secret", secret], ["Redirect address", provider.redirect_uri],
    ["Scopes", provider.scopes.join(" ")], ["A login lasts", plural(provider.session_hours, "hour")],
    ["Unverified addresses", provider.accept_unverified_addresses ? "accepted" : "refused"]]);
}

/** @param {Row | null} test */
function testSection(test) {
  const alert = make("p", { class: "bad", role: "alert" });
  const begin = () => visitProvider({ purpose: "test" }).catch((error) => { alert.textContent = errorText(error); });
  const claims = Object.entries(test?.claims ?? {}).map(([name, value]) => [name, make("span", { class: "mono" }, typeof value === "string" ? value : JSON.stringify(value))]);
  return make("section", { id: "test-login" }, sectionHead("Test login", make("button", { onclick: begin }, "Test a login")), alert,
    !test && make("p", null, "See what the provider tells Daybook about you, and which roles you would get. The test changes nothing."),
    test?.isOutdated && make("p", { class: "warn" }, "The settings have changed since this test."),
    test?.problem && make("p", { class: "bad" }, test.outcome && "This login would be refused. ", withCode(test.problem)),
    test?.outcome === "new_user" && make("p", null, "A new user would be created for you."),
    test?.user && make("p", null, `You would log in as ${test.user}${test.outcome === "needs_password" ? ", after entering that user's Daybook password once" : ""}.`),
    !test?.problem && test?.roles?.length > 0 && make("p", null, "You would get ", make("b", null, test?.roles.join(", ")), "."),
    keptRights(test?.kept_rights),
    claims.length > 0 && definitions(claims));
}

/** @param {Row} provider */
async function editProvider(provider) {
  const isNew = !provider.configured;
  const further = make("details", null, make("summary", null, "More settings"),
    field("redirect_uri", "Redirect address (the address of this console)", isNew ? consoleAddress() : provider.redirect_uri, { type: "url", required: true, ...VERBATIM }),
    field("scopes", "Scopes (change only if your provider asks for others)", provider.scopes?.join(" ") ?? "openid email profile", { required: true, ...VERBATIM }),
    select("auth_method", "How the secret is sent (keep auto unless logins fail)", ["auto", "client_secret_basic", "client_secret_post"].map((name) => [name, name]), provider.auth_method ?? "auto"),
    make("div", { class: "side-by-side" }, field("session_hours", "Hours that a login lasts", provider.session_hours ?? "12", { type: "number", min: 1, max: 168, required: true }),
      select("record", "Account type (matters only to programmers)", RECORDS.map((record) => [record, record]), provider.record ?? "employee")),
    checkbox("accept_unverified_addresses", "Accept unverified e-mail addresses", Boolean(provider.accept_unverified_addresses)),
    make("p", { class: "soft" }, "Authentik needs this. People may then appear under an address that is not theirs, but never get another person's user."));
  // A browser cannot point at a field that is folded away.
  further.addEventListener("invalid", () => further.setAttribute("open", ""), true);
  /** @type {Row | undefined} */
  let saved;
  await formDialog(isNew ? "Set up a provider" : "Change the provider", "Save", [
    field("issuer", "Issuer (your provider's address, such as https://accounts.google.com)", provider.issuer, { type: "url", required: true, ...VERBATIM }),
    make("div", { class: "side-by-side" }, field("client_id", "Client ID", provider.client_id, { required: true, ...VERBATIM }),
      field("client_secret", isNew ? "Client secret" : "Client secret, if it is to change", "", { type: "password", autocomplete: "new-password", required: isNew })),
    field("claim", "Group claim", provider.claim ?? "groups", { required: true, ...VERBATIM }),
    make("p", { class: "soft" }, "For Microsoft Entra ID, enter “roles”. For Google, enter “hd”. For most others, keep “groups”."),
    field("label", "Name on the login button, after “Log in with”", provider.label, { autocomplete: "off" }),
    !isNew && checkbox("carry_links", "People have new accounts at the provider: for 14 days, find their users by e-mail address (except administrators)"), further,
  ], (given) => (isNew || String(given.get("issuer")).trim() === provider.issuer ? `The secret is stored encrypted, and is never shown again.${isNew ? ` ${SAVE_KEY}` : ""}`
    : "A new issuer needs a new client secret."),
  async (given) => {
    const members = Object.fromEntries([...given].map(([name, value]) => [name, String(value).trim()]));
    const flags = { accept_unverified_addresses: given.has("accept_unverified_addresses"), carry_links: given.has("carry_links") || undefined };
    saved = await change("PUT", { ...members, ...flags, client_secret: members.client_secret || undefined, scopes: members.scopes.split(/\s+/), session_hours: Number(members.session_hours) });
    if (!saved) throw new Error("Nothing was changed.");
    say("Saved");
  });
  return report(saved);
}

async function removeProvider() {
  if (!await agreed("Remove the provider? Passwords are turned on.", "Remove")) return false;
  const response = await change("DELETE");
  if (response) say("The provider was removed");
  return report(response);
}

/**
 * Edits the mapping as it is stored now, which may differ from the one on the page.
 * @param {(mapping: Row[]) => Row[]} edit
 */
async function changeMapping(edit) { return change("PUT", { mapping: edit((await ask(PATH)).mapping ?? []) }); }

/** @param {Row} provider @param {Row[]} roles @param {Row | null} test whose values are proposed */
function addMapping(provider, roles, test) {
  const names = roleNames(roles);
  const role = select("role", "Gives the role", [["", "Choose …"], ...names.map((name) => /** @type {[string, string]} */ ([name, roleText(name, roles, { rows: [] })]))]);
  role.lastElementChild?.setAttribute("required", "");
  return formDialog("Give a group a role", "Add", [
    field("value", `Group, as the provider writes it in “${provider.claim}”`, "", { required: true, list: "claim-values", ...VERBATIM }),
    make("datalist", { id: "claim-values" }, [test?.claims?.[provider.claim] ?? test?.values ?? []].flat().map((value) => make("option", { value }))), role,
  ], () => "Everybody in this group gets the role at their next login.", (given) => {
    const [application, slug] = String(given.get("role")).split("/");
    return changeMapping((mapping) => [...mapping, { value: String(given.get("value")).trim(), application, role: slug }]);
  });
}

/** @param {Row} rule */
async function removeMapping(rule) {
  if (!await agreed(`Stop giving ${rule.application}/${rule.role} to the group ${rule.value}?`, "Remove")) return false;
  return report(await changeMapping((mapping) => mapping.filter((other) => ["value", "application", "role"].some((name) => other[name] !== rule[name]))));
}
