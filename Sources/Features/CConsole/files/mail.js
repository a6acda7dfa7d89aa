// The mail server: its section of the Alerts page, and the dialogs that set it up, test and remove it. The password is never read back.

import { ask, send } from "./api.js";
import { make, say } from "./dom.js";
import { errorText, field, formDialog, sectionHead, select, showFields, withCode } from "./forms.js";
import { agreed, table } from "./lists.js";
import { timeElement } from "./problems.js";
import { may, who } from "./session.js";
import { SAVE_KEY } from "./targets.js";

/** @typedef {import("./api.js").Row} Row */

const PATH = "/v1/mail";
/** @type {[string, string][]} */
const ENCRYPTIONS = [["starttls", "STARTTLS (usual)"], ["tls", "TLS, also called SSL"], ["none", "Not required, and no login"]];
/** @type {Record<string, string>} */
const PORTS = { starttls: "587", tls: "465", none: "25" };
const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };

/** @param {HTMLElement} label */
const control = (label) => /** @type {HTMLInputElement} */ (label.lastElementChild);

/** @param {Row | null} available the response of /v1/targets */
export function maySetMail(available) { return Boolean(available?.can_change) && may("cluster/settings"); }

/**
 * @param {Row | null} available the response of /v1/targets @param {AbortSignal} [signal]
 * @returns {Promise<Row | null>} null unless the user may change the settings
 */
export async function readMail(available, signal) {
  return maySetMail(available) ? ask(PATH, { signal }).catch(() => null) : null;
}

/**
 * The server's reason as a sentence.
 * @param {string} text @param {string} [host] replaces HOST in the advice about a private address
 */
export function reasonText(text, host = "HOST") {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace("--sink-allow HOST", () => `--sink-allow ${host}`)}${text.endsWith("HOST") ? "" : "."}`;
}

/** @param {Row} last a `last_delivery` @param {string} [host] */
export function lastMailText(last, host) {
  return make("span", null, make("span", { class: last.ok ? null : "bad" }, last.ok ? "Accepted " : "Failed ", timeElement(last.at)),
    !last.ok && make("small", { class: "remark" }, reasonText(last.text, host)));
}

/** @param {Row} settings */
function serverParts({ server = "", insecure_plain: isPlain }) {
  const [, tls, host = "", port] = /^smtp(s?):\/\/(.+?)(?::(\d+))?$/i.exec(server) ?? [];
  const encryption = tls ? "tls" : "starttls";
  return { host: host.replace(/^\[|\]$/g, ""), port: port ?? PORTS[encryption], encryption: isPlain ? "none" : encryption };
}

/**
 * The form as a request. An unchanged server keeps its spelling, because another one needs the password again.
 * @param {FormData} given @param {Row} stored
 */
function readSettings(given, stored) {
  const text = (/** @type {string} */ name) => String(given.get(name) ?? "").trim();
  const [host, port, encryption] = ["host", "port", "encryption"].map(text);
  const old = serverParts(stored);
  const isSame = host === old.host && port === old.port && encryption === old.encryption;
  return {
    server: isSame ? stored.server : `${encryption === "tls" ? "smtps" : "smtp"}://${host.includes(":") ? `[${host}]` : host}:${port}`,
    insecure_plain: encryption === "none", from: text("from"), user: text("user"), password: String(given.get("password") ?? ""),
  };
}

/**
 * Port and encryption follow each other, unless the port is an unusual one.
 * @param {Row} settings
 */
function serverFields(settings) {
  const parts = serverParts(settings);
  const host = field("host", "Mail server (SMTP)", parts.host, { required: true, placeholder: "smtp.example.com", ...VERBATIM });
  const port = field("port", "Port", parts.port, { required: true, type: "number", min: 1, max: 65535 });
  const encryption = select("encryption", "Encryption", ENCRYPTIONS, parts.encryption);
  host.oninput = () => control(host).setCustomValidity(/^([\w.-]+|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i.test(control(host).value.trim()) ? "" : "Enter only the server's name, such as smtp.example.com.");
  encryption.oninput = () => { if (Object.values(PORTS).includes(control(port).value)) control(port).value = PORTS[control(encryption).value]; };
  port.oninput = () => { control(encryption).value = ["starttls", "tls"].find((kind) => PORTS[kind] === control(port).value) ?? control(encryption).value; };
  return [host, make("div", { class: "side-by-side" }, encryption, port)];
}

/** @param {boolean} required */
const recipientField = (required) => field("email", `Send a test mail to${required ? "" : " (optional)"}`, who().email ?? "", { required, inputmode: "email", ...VERBATIM });

/**
 * Throws unless the server accepts the mail.
 * @param {Row} body @param {Row} settings @param {HTMLElement} progress @param {string} lead begins the error's text
 */
async function sendTest(body, settings, progress, lead) {
  progress.textContent = "Waiting for the mail server …";
  const failure = await ask(`${PATH}/test`, { body }).then(({ ok, text }) => !ok && reasonText(text, serverParts(settings).host), errorText);
  progress.textContent = "";
  if (failure) throw new Error(`${lead} ${failure}`);
  say(`The mail server accepted the test mail for ${body.email}`);
}

/**
 * Saves and tests. The dialog stays open after a failed test, so that the mistake can be corrected.
 * @param {Row} settings the response of /v1/mail
 */
export async function setUpMail(settings) {
  let stored = settings;
  const password = field("password", "Password", "", { type: "password", autocomplete: "new-password" });
  const login = make("div", null, make("div", { class: "side-by-side" }, field("user", "User name", stored.user, VERBATIM), password),
    !stored.user && make("p", { class: "soft" }, SAVE_KEY));
  const sender = field("from", "Send mail from", stored.from, { required: true, placeholder: "daybook@example.com", ...VERBATIM });
  const progress = make("div", { class: "soft", role: "status" });
  await formDialog(stored.configured ? "Change the mail server" : "Set up mail", "Save", [serverFields(stored), login, sender, recipientField(false), progress], (given) => {
    const { server, insecure_plain: isPlain } = readSettings(given, stored);
    const user = login.querySelector("input")?.value.trim();
    const isKept = Boolean(stored.password_readable) && server === stored.server && user === stored.user;
    showFields(login, !isPlain);
    control(password).required = Boolean(user) && !isKept;
    control(password).placeholder = isKept ? "unchanged" : "";
    return isPlain ? "Use this only for a relay in your own network, because others on the way may read the mail."
      : "Your mail provider lists these settings under SMTP. The password is stored encrypted.";
  }, async (given) => {
    stored = await (await send(PATH, { method: "PUT", body: readSettings(given, stored) })).json();
    const email = String(given.get("email")).trim();
    if (email) await sendTest({ email }, stored, progress, "The settings are saved, but the test failed.");
    else say("The mail settings were saved");
  });
}

/** @param {Row} settings @param {boolean} hasSender */
function testMail(settings, hasSender) {
  const progress = make("div", { class: "soft", role: "status" });
  return formDialog("Test the mail server", "Send", [recipientField(true), !hasSender && field("from", "Send it from", "", { required: true, ...VERBATIM }), progress], () => "",
    (given) => sendTest({ email: String(given.get("email")).trim(), from: given.get("from") ?? "" }, settings, progress, "The test failed."));
}

/** @param {Row} settings */
async function removeMail(settings) {
  if (!await agreed(`Remove the settings of ${settings.server}?${settings.flags_server ? "" : " Daybook then sends no mail until you set it up again."}`, "Remove")) return;
  await send(PATH, { method: "DELETE" });
  say("The mail settings were removed");
}

/**
 * @param {Row | null} settings the response of /v1/mail @param {Row | null} available that of /v1/targets
 * @param {() => Promise<void>} reload
 */
export function mailSection(settings, available, reload) {
  if (!settings) return [];
  /** @param {string} text @param {string} label @param {() => Promise<unknown>} act */
  const button = (text, label, act) => make("button", { "aria-label": label, "data-key": label, onclick: async () => { await act(); await reload(); } }, text);
  const { flags_server: flagged, configured, problem, last_delivery: last } = settings;
  const { host } = serverParts(settings);
  const result = last ? lastMailText(last, host) : make("span", { class: "soft" }, "No mail on record");
  const state = problem ? make("span", { class: "bad" }, withCode(reasonText(problem, host))) : result;
  const remove = button("Remove", "Remove the mail server", () => removeMail(settings));
  const test = button("Test", "Test the mail server", () => testMail(settings, Boolean(available?.from)));
  const rows = [];
  if (flagged) rows.push([make("b", null, flagged), "set by Daybook's start options", settings.flags_from ?? "", state, make("span", { class: "actions" }, test)]);
  if (configured) {
    const overridden = `${settings.flags_from === settings.from ? "Only its sender is" : "Not"} used here, because the start options win`;
    rows.push([make("b", null, settings.server), settings.user ?? "none", settings.from, flagged ? overridden : state,
      make("span", { class: "actions" }, !flagged && [test, button("Change", "Change the mail server", () => setUpMail(settings))], remove)]);
  }
  return [sectionHead("Mail", !rows.length && button("Set up mail", "Set up mail", () => setUpMail(settings))),
    make("div", { id: "mail" }, table(["Server", "Login", "Sender", "Last mail", "Actions"], rows, "Mail is not set up yet. Daybook needs your mail server to send alerts by mail."))];
}
