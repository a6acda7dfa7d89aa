// The targets of messages: their list, and the dialogs that add, test, change and delete one. No secret is ever read back.

import { ask, send } from "./api.js";
import { make, say } from "./dom.js";
import { checkbox, copyBlock, errorText, field, formDialog, openDialog, sectionHead, select } from "./forms.js";
import { agreed, table } from "./lists.js";
import { timeElement } from "./problems.js";
import { renamingText, slugOf } from "./script-links.js";

/** @typedef {import("./api.js").Row} Row */

/** @type {Record<string, string>} */
export const TARGET_KINDS = { ntfy: "ntfy", pagerduty: "PagerDuty", slack: "Slack", teams: "Teams", json: "Webhook (JSON)" };
export const SAVE_KEY = "Backups lack the key that decrypts this secret. Save the server's file genesis.target-key, as the guide “Backup and restore” shows.";
export const TARGET_MEANING = "A target is a notification channel that receives alerts, such as a Slack channel, a Teams channel or your phone.";
/** @type {Record<string, string>} */
const HINTS = {
  ntfy: "ntfy is an app that shows messages on your phone. In the app, tap + and make up a topic name that is hard to guess. Enter the server and that name here, as in https://ntfy.sh/my-topic. With your own ntfy server, use its address in place of https://ntfy.sh. If you have an ntfy account and a private topic, paste your ntfy access token on a second line.",
  pagerduty: "In PagerDuty, add an Events API v2 integration to a service, and paste its key. If your account is in the EU, paste the integration's URL on a second line.",
  slack: "In Slack, create an Incoming Webhook for your channel. Paste its URL here.",
  teams: "In Teams, create a workflow that starts with “When a Teams webhook request is received” and posts to your channel. Paste the workflow's URL here.",
  json: "Paste the URL that should receive the alerts as JSON. If it needs headers, such as “Authorization: Bearer TOKEN”, put each on its own line below the URL.",
};
/** Hosts that leave no doubt about the kind. */
const HOSTS = {
  ntfy: /^ntfy\./, pagerduty: /\.pagerduty\.com$/, slack: /^hooks\.slack(-gov)?\.com$/,
  teams: /\.(webhook\.office|logic\.azure|api\.powerplatform)\.com$/,
};
const ROUTING_KEY = /^[a-z\d]{32}$/i;
const ONLY_PUBLIC = "For safety, Daybook sends only to public https addresses.";

/**
 * The hosts of the URLs that were pasted in this tab, by target. The server does not give them back.
 * @type {Map<string, string>}
 */
const pastedHosts = new Map();

/** @param {Row} target */
const targetPath = ({ name }) => `/v1/targets/${encodeURIComponent(name)}`;

/** @param {string} secret @returns {string} the host of its URL; empty if it has none */
function hostOf(secret) {
  try {
    return new URL(/^\s*(https?:\S+)/im.exec(secret)?.[1] ?? "").hostname.replace(/^\[|\]$/g, "");
  } catch {
    return "";
  }
}

/** @param {string} secret @returns {string} empty if the kind is not clear */
function guessKind(secret) {
  if (secret.split("\n").some((line) => ROUTING_KEY.test(line.trim()))) return "pagerduty";
  return Object.entries(HOSTS).find(([, hosts]) => hosts.test(hostOf(secret)))?.[0] ?? "";
}

/** @param {string} error */
const isForbidden = (error) => error.includes("--sink-allow");

/**
 * What to do about an address that the gateway refuses.
 * @param {string} name of the target
 */
function allowAdvice(name) {
  const host = pastedHosts.get(name);
  return { flag: `--sink-allow ${host || "HOST"}`,
    text: `${ONLY_PUBLIC} To allow this address, add this option to the command that starts Daybook${host ? "" : ", with the address's host name as HOST"}, and restart it:` };
}

/**
 * A target as a recipient, such as "Slack: ops".
 * @param {string} kind @param {string} name
 */
export function targetName(kind, name) { return name === kind ? TARGET_KINDS[kind] ?? kind : `${TARGET_KINDS[kind] ?? kind}: ${name}`; }

const secretField = () => make("label", null, "URL or key to send to",
  make("textarea", { name: "secret", class: "mono", rows: 3, required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false" }));
const kindField = () => select("kind", "Service", [["", "Choose …"], ...Object.entries({ ...TARGET_KINDS, ntfy: "Phone (ntfy)" })]);
const testField = () => checkbox("test", "Send a test message now", true);

/** @param {string} kind */
const secretHint = (kind) => HINTS[kind] ?? "Choose a service to see where to get its URL.";

/** @param {HTMLElement} label */
const control = (label) => /** @type {HTMLInputElement} */ (label.lastElementChild);

/**
 * The kind follows what is pasted, and the name follows the kind, until the user sets them.
 * @param {string[]} taken names @returns {Promise<Row | null>} the new target's name and kind
 */
export async function addTarget(taken) {
  const [secret, kind, test] = [secretField(), kindField(), testField()];
  const name = field("name", "Name of the target", "", { required: true, maxlength: 64, autocomplete: "off", autocapitalize: "off" });
  const read = () => ({ name: slugOf(control(name).value, freeName(control(kind).value, taken)), kind: control(kind).value });
  const edited = new Set();
  for (const label of [kind, name]) label.oninput = () => edited.add(label);
  control(kind).required = true;
  const reminder = taken.length ? [] : [make("p", { class: "soft" }, SAVE_KEY)];
  const isDone = await formDialog("Add a target", "Add", [make("div", { class: "side-by-side" }, kind, name), secret, ...reminder, test], () => {
    if (!edited.has(kind)) control(kind).value = guessKind(control(secret).value);
    if (!edited.has(name)) control(name).value = freeName(control(kind).value, taken);
    return `${renamingText(control(name).value, read().name)} ${secretHint(control(kind).value)}`.trim();
  }, (given) => send("/v1/targets", { body: { ...read(), secret: given.get("secret") } }));
  if (!isDone) return null;
  const target = read();
  say(`${target.name} was added`);
  pastedHosts.set(target.name, hostOf(control(secret).value));
  if (control(test).checked) await showTest(target);
  return target;
}

/**
 * The wanted name, with a number if it is taken. The result keeps within the 64 characters of a name.
 * @param {string} wanted @param {string[]} taken
 */
export function freeName(wanted, taken) {
  let name = wanted;
  for (let number = 2; taken.includes(name); number += 1) name = `${wanted.slice(0, 58)}-${number}`;
  return name;
}

/** @param {Row} target */
async function replaceSecret(target) {
  const [secret, test] = [secretField(), testField()];
  const isDone = await formDialog(`Change ${target.name}`, "Replace", [secret, test], () => `${secretHint(target.kind)} If you had added lines below the old URL, enter them again.${target.readable ? "" : " Do this only if the file genesis.target-key is lost: Daybook then changes to a new key."}`,
    (given) => send(targetPath(target), { method: "PUT", body: { secret: given.get("secret"), new_key: !target.readable } }));
  if (!isDone) return;
  say(`${target.name} was changed`);
  pastedHosts.set(target.name, hostOf(control(secret).value));
  if (control(test).checked) await showTest(target);
}

/**
 * A file does not say what kind of service it is for, so the user does.
 * @param {Row} target
 */
async function testTarget(target) {
  if (target.kind) return showTest(target);
  const kind = kindField();
  control(kind).required = true;
  const isChosen = await formDialog(`Test ${target.name}`, "Send", [kind], () => "This target was set up in a file on the server. Choose which service it sends to.", async () => {});
  return isChosen ? showTest({ ...target, kind: control(kind).value }) : undefined;
}

/**
 * Sends a test message, and shows the result until the user closes it.
 * @param {Row} target
 */
async function showTest(target) {
  const result = make("div", { id: "test-result", role: "status" }, make("p", { class: "soft" }, "Sending …"));
  const { dialog, closed } = openDialog(`Test of ${target.name}`, [result, make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))]);
  const advice = allowAdvice(target.name);
  const report = (/** @type {string} */ verdict, /** @type {string} */ text, /** @type {boolean} */ isGood) => result.replaceChildren(
    make("p", null, make("b", { class: isGood ? null : "bad" }, verdict)),
    ...isForbidden(text) ? [make("p", null, advice.text), copyBlock(advice.flag, "Option", "allow-option")] : [make("p", null, !isGood && text)]);
  ask(`${targetPath(target)}/test`, { body: { kind: target.kind } }).then(
    ({ ok, text }) => report(ok ? "The test message was delivered." : "The test failed.", text, ok),
    (error) => report("It is not known whether the test message arrived.", errorText(error), false));
  await closed;
}

/** @param {Row} target */
async function deleteTarget(target) {
  if (!await agreed(`Delete the target ${target.name}? Its URL cannot be brought back.`, "Delete")) return;
  await send(targetPath(target), { method: "DELETE" });
  say(`${target.name} was deleted`);
}

/**
 * How the last message to a target went.
 * @param {Row} target
 */
export function deliveryText({ name, readable, source, last_delivery: last }) {
  if (!readable) {
    return make("span", { class: "bad" }, source === "file" ? "This server cannot read the target's file." : "This server cannot decrypt the URL. Put the file genesis.target-key back. If it is lost, choose Change under Targets and paste the URL again.");
  }
  if (!last) return make("span", { class: "soft" }, "No delivery on record");
  const advice = allowAdvice(name);
  return make("span", null, make("span", { class: last.ok ? null : "bad" }, last.ok ? "Delivered " : "Failed ", timeElement(last.at)),
    !last.ok && make("small", { class: "remark" }, isForbidden(last.text) ? [`${advice.text} `, make("code", null, advice.flag)] : last.text));
}

/**
 * Empty if the targets are not known.
 * @param {Row | null} available the response of /v1/targets @param {() => Promise<void>} reload
 */
export function targetSection(available, reload) {
  if (!available) return [];
  /** @param {string} text @param {() => Promise<unknown>} act @param {Row} [target] */
  const button = (text, act, target) => Boolean(available.can_change) && make("button", {
    "aria-label": target && `${text} the target ${target.name}`, "data-key": `${text} target ${target?.name}`, onclick: async () => { await act(); await reload(); },
  }, text);
  const rows = available.details.map((/** @type {Row} */ target) => [
    make("b", null, target.name), target.source === "file" ? "set up in a file on the server" : TARGET_KINDS[target.kind] ?? target.kind,
    target.used_by.join(", ") || make("span", { class: "soft" }, available.can_change ? "nothing" : "not shown"), deliveryText(target),
    make("span", { class: "actions" }, button("Test", () => testTarget(target), target), target.source === "stored" && [
      button("Change", () => replaceSecret(target), target), !target.used_by.length && button("Delete", () => deleteTarget(target), target)])]);
  return [sectionHead("Targets", button("Add a target", () => addTarget(available.targets))),
    make("div", { id: "targets" }, table(["Name", "Service", "Used by", "Last message", "Actions"], rows,
      `There are no targets yet. ${TARGET_MEANING}${available.can_change ? "" : " Somebody with full access can add one."}`))];
}
