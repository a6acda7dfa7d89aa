// Tokens: presets, expiry, and the secret with a command to try it.

import { baseURL, call } from "./api.js";
import { REACHES, applicationsNote, permissionsText, reachText } from "./directory.js";
import { make, plural, say } from "./dom.js";
import { changeError, checkbox, choices, copyBlock, field, formDialog, inform, openDialog, radios, select, showFields } from "./forms.js";
import { agreed } from "./lists.js";
import { may, who } from "./session.js";
import { day, fromField, today, whole } from "./time.js";
import { tokenStart } from "./token-text.js";

/** @typedef {import("./api.js").Row} Row */

const DAY_MILLISECONDS = 86_400_000;
/** A token is marked as expiring for so long before it does. */
const WARNING_DAYS = 14;

export const POST = "audit_events_fmp/create";
const READ = ["audit_events_fmp/read", "audit_events_fmp/history", "audit_events_fmp/index", "events/replay"];
const SUPPRESS_ALERTS = "events/suppress_alerts";
/** An application's token can use no others: it never administers or erases. */
const FOR_APPLICATIONS = [POST, "audit_events_fmp/revise", ...READ, "events/export", "events/subscribe", SUPPRESS_ALERTS];

/** The permissions of a token that was made without naming any. */
const DEFAULT = ["audit_events_fmp/*", "events/*"];

const PRESETS = [
  { value: "post", title: "Post events", hint: "For a FileMaker server or a job that reports its runs.", permissions: [POST] },
  { value: "read", title: "Read and search", hint: "For reports and dashboards that only read events.", permissions: READ },
  { value: "both", title: "Post and read", hint: "For a program that records events and also looks them up.", permissions: [POST, ...READ] },
  { value: "collect", title: "Collect logs", hint: "For reading FileMaker Server's logs. New failures raise alerts, and old ones do not.", permissions: [POST, "audit_events_fmp/read", SUPPRESS_ALERTS] },
  { value: "admin", title: "Administer", hint: "For a program that may do everything in Daybook.", permissions: ["*"] },
  { value: "custom", title: "Custom", hint: "Choose from a list what the program may do.", permissions: [] },
];

/** @type {[string, string][]} */
const LIFETIMES = [["", "Never"], ["1", "In 1 day"], ["7", "In 7 days"], ["30", "In 30 days"], ["90", "In 90 days"], ["365", "In 365 days"], ["date", "On a date"]];

/** @param {Row} token */
export const isExpired = (token) => Boolean(token.expires_at) && Date.parse(token.expires_at) <= Date.now();

/** @param {string[]} permissions @param {boolean} [isAdministrative] */
export const presetOf = (permissions, isAdministrative = false) => PRESETS.find((preset) => (
  (preset.value === "admin") === isAdministrative && preset.value !== "custom" && String([...preset.permissions].sort()) === String([...permissions].sort())));

/**
 * The name of its preset, or else its permissions.
 * @param {Row} token
 */
export function tokenPurpose({ kind, permissions }) {
  if (kind === "ping") return "Ping key";
  const preset = presetOf(permissions, kind === "admin");
  const title = preset?.title ?? (kind !== "admin" && String([...permissions].sort()) === String(DEFAULT) ? "Post, read and export" : "");
  return title ? make("span", { title: permissions.join(", ") }, title)
    : make("details", null, make("summary", null, `Use ${plural(permissions.length, "permission")}`), permissions.join(", "));
}

/** @param {Row} token */
export function tokenExpiry(token) {
  if (!token.expires_at) return make("span", { class: "soft" }, "never");
  if (isExpired(token)) return make("b", { class: "bad" }, `expired ${whole(token.expires_at)}`);
  const isSoon = Date.parse(token.expires_at) - Date.now() < WARNING_DAYS * DAY_MILLISECONDS;
  return isSoon ? make("b", { class: "warn" }, `expires soon: ${whole(token.expires_at)}`) : day(token.expires_at);
}

/** @param {FormData} given */
function expiry(given) {
  if (given.get("lifetime") !== "date") return given.get("lifetime") ? new Date(Date.now() + Number(given.get("lifetime")) * DAY_MILLISECONDS).toISOString() : undefined;
  // While a year is typed, the field has years such as 0002.
  return /^[2-8]\d{3}-/.test(String(given.get("date"))) ? fromField(`${given.get("date")}T23:59:59`) : undefined;
}

/**
 * The parameters of `tokens/create`.
 * @param {FormData} given @returns {Row}
 */
function readToken(given) {
  const preset = given.get("preset");
  const common = { name: given.get("name"), expires_at: expiry(given),
    permissions: preset === "custom" ? given.getAll("permissions") : PRESETS.find(({ value }) => value === preset)?.permissions };
  return preset === "admin" ? { ...common, kind: "admin" } : { ...common, kind: "app", application: given.get("application"), reach: given.get("reach") ?? "own" };
}

/** @param {FormData} given */
function describe(given) {
  const { reach, permissions, expires_at: end } = readToken(given);
  /** @type {Record<string, string>} */
  const abilities = {
    post: "can record and update events, but cannot read them",
    read: `can read and search ${reachText(reach)}`,
    both: `can record events, and read and search ${reachText(reach)}`,
    collect: "can import runs from log files, and look up a run by its ID",
    admin: "can do everything: read and erase all events, and change users, tokens and settings",
    custom: `${permissionsText(permissions)}. This covers ${reachText(reach)}`,
  };
  const until = end ? whole(end) : given.get("lifetime") ? "the end of the day that you choose" : "somebody revokes it";
  return `Whoever has the token ${abilities[String(given.get("preset"))]}. The token works until ${until}.`;
}

/** @param {import("./directory.js").Applications} applications @param {import("./directory.js").Authority} authority */
export async function makeToken(applications, authority) {
  const presets = PRESETS.filter(({ value, permissions }) => (value === "admin" ? authority.administersCluster : permissions.every(may)));
  const grantable = FOR_APPLICATIONS.filter((name) => may(name === "audit_events_fmp/revise" ? POST : name));
  const application = select("application", "For the application", applications.options, applications.usual);
  const note = make("div", null, applicationsNote(applications));
  const permissions = choices("permissions", "Permissions", grantable, [POST]);
  const reach = select("reach", "Events of", Object.entries(REACHES).filter(([value]) => value === "own" || grantable.some(authority.reachesAll)));
  const date = field("date", "Last day", "", { type: "date", required: true, min: today(), max: "8999-12-31" });
  /** @type {Row} */
  const made = {};
  await formDialog("Make a token", "Make", [
    field("name", "Name of the token", "", { placeholder: "such as the server that uses it", required: true, autocomplete: "off" }), radios("preset", "What it is for", presets, presets[0].value), permissions,
    make("div", { class: "side-by-side" }, application, reach, select("lifetime", "Expires", LIFETIMES), date), note,
  ], (given) => {
    const preset = given.get("preset");
    showFields(application, preset !== "admin");
    showFields(note, preset !== "admin");
    showFields(permissions, preset === "custom");
    showFields(reach, !["admin", "post", "collect"].includes(String(preset)));
    showFields(date, given.get("lifetime") === "date");
    // `given` lacks the fields that have just appeared.
    const form = application.closest("form");
    return describe(form ? new FormData(form) : given);
  }, async (given) => {
    const wanted = readToken(given);
    if (!wanted.permissions.length) throw new Error("Choose at least one permission.");
    Object.assign(made, wanted, await call("tokens/create", wanted));
  });
  if (made.token) await showSecret(made);
  return Boolean(made.token);
}

/** @param {Row} made @param {HTMLElement} [news] */
async function showSecret(made, news) {
  const posts = made.kind === "app" && made.permissions.includes(POST);
  const reads = made.permissions.includes("events/replay");
  const [purpose, command] = reads ? ["To try the token, run this command, which shows the newest event:", curl("/v1/events?newest=1", made.token)]
    : posts ? ["To try the token, run this command, which records a test event:", postCommand(made.token)] : ["To try the token, run this command, which lists what it may do:", curl("/v1/self", made.token)];
  const { dialog, closed } = openDialog("The token", [
    news, make("p", null, "Copy it now: it is not shown again."), copyBlock(made.token, "Token", "secret"), made.expires_at && make("p", null, `It expires on ${whole(made.expires_at)}.`),
    made.kind === "ping" ? make("p", null, "Put it in place of the old key in each ping address.")
      : [make("p", null, "Daybook's address is ", make("code", null, baseURL()), `. ${purpose}`), copyBlock(command, "Command", "command"), posts && connectHint()],
    make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "I have it"))]);
  await closed;
}

/** @param {string} text */
export const shellQuoted = (text) => `'${text.replaceAll("'", "'\\''")}'`;

/** @param {string} path @param {string} token @param {string[]} more */
const curl = (path, token, ...more) => [`curl -sS ${shellQuoted(baseURL() + path)}`, `-H "Authorization: Bearer ${token}"`, ...more].join(" \\\n  ");

/**
 * A command that posts a finished run.
 * @param {string} token the secret, or a shell variable
 */
export function postCommand(token) {
  const time = (/** @type {number} */ secondsAgo) => new Date(Date.now() - secondsAgo * 1000).toISOString().replace(/\.\d+/, "");
  const event = { unique_id: `test-${Date.now()}`, script_name: "Test", file_name: "Test", host_name: "curl", start_time: time(2), stop_time: time(0) };
  return curl("/api/v1/audit_events_fmp/create", token, "-H 'Content-Type: application/json'", `-d ${shellQuoted(JSON.stringify(event))}`);
}

/** The link opens a new tab, because the token beside it is shown only once. */
export const connectHint = () => make("p", null, make("a", { href: "#/connect", target: "_blank" }, "Connect"),
  " FileMaker or a cron job with ready-made scripts and commands.");

/** @param {Row} token */
const isLastingAdministrator = (token) => token.kind === "admin" && token.permissions.includes("*") && !token.expires_at && !token.revoked_at;

/**
 * The tokens that were made with this one, then those that were made with these, and so on.
 * @param {Row} token @param {Row[]} tokens
 */
export function madeWith(token, tokens) {
  const found = new Set([token]);
  for (const maker of found) for (const other of tokens) if (other.made_by === maker.id) found.add(other);
  return [...found].slice(1);
}

/** @param {Row} token @param {Row[]} tokens */
function survivorsNote(token, tokens) {
  const count = madeWith(token, tokens).filter((other) => !other.revoked_at && !isExpired(other)).length;
  return count > 0 && make("p", { class: "warn" }, `${plural(count, "token")} made with it will keep working. Click the token's name to see which.`);
}

/**
 * Makes the new token first, so that a refusal changes nothing.
 * @param {Row} token @param {Row[]} tokens
 */
export async function replaceToken(token, tokens) {
  const { id, kind, name, permissions, application, reach, expires_at: end } = token;
  const wanted = { kind, name, permissions, expires_at: end, ...(kind === "admin" ? {} : { application, reach }) };
  const effect = "You get a new token with the same name, rights and expiry. The old one is revoked at once, and programs that use it are refused until you give them the new one.";
  if (!await agreed(`Replace ${name || "the token"} (${tokenStart(token)})?`, "Replace", make("div", null, make("p", null, effect), survivorsNote(token, tokens)))) return false;
  const made = await call("tokens/create", wanted).catch((error) => inform("The token was not replaced", [changeError(error), "The old token still works. If it has leaked, revoke it."]));
  if (!made) return true;
  const news = await call("tokens/revoke", { id }).then(() => make("p", null, "The old token is revoked. This is the new one."),
    (error) => make("p", { class: "bad", role: "alert" }, `The old token, ${tokenStart(token)}, may still work: revoke it in the list. ${changeError(error)}`));
  await showSecret({ ...wanted, ...made }, news);
  return true;
}

/** @param {Row} token @param {Row[]} tokens */
export async function revokeToken(token, tokens) {
  const warning = isLastingAdministrator(token) && tokens.filter(isLastingAdministrator).length === 1 && make("p", null,
    make("b", { class: "warn" }, "This is the last token with full access that does not expire. "),
    "If no administrator can log in later, the only way back in is to run ", make("code", null, "daybook token reset"), " on the server.");
  const effect = isExpired(token) ? "It has already expired, so this only removes it from the list." : "Programs that use it lose access at once. This cannot be undone.";
  if (!await agreed(`Revoke ${token.name || token.id}? ${effect}`, "Revoke", make("div", null, warning, survivorsNote(token, tokens)))) return false;
  await call("tokens/revoke", { id: token.id });
  say("Revoked");
  return true;
}

/**
 * Lists the tokens that outlast their maker, and offers to revoke them. Senders may depend on an application's token, so
 * only those of administrators are ticked.
 * @param {string} email @param {Row[]} [tokens] `active_tokens` of the response that deleted or suspended the user
 */
export async function offerRevocation(email, tokens = []) {
  if (!tokens.length) return;
  const title = `${plural(tokens.length, "token")} that ${email} made ${tokens.length === 1 ? "still works" : "still work"}`;
  const label = (/** @type {Row} */ { id, name, application }) => `${name || id} (${application || "full access"}${id === who().id ? ", you are using it" : ""})`;
  if (!may("tokens/revoke")) return inform(title, tokens.map(label));
  const revoked = new Set();
  // A token cannot revoke itself.
  const choice = (/** @type {Row} */ token) => checkbox("tokens", label(token), token.kind === "admin" && token.id !== who().id, { value: token.id, disabled: token.id === who().id });
  await formDialog(title, "Revoke", tokens.map(choice),
    () => "Programs that use the ticked tokens lose access at once. This cannot be undone. The other tokens keep working.", async (given) => {
      if (!given.has("tokens")) throw new Error("Tick at least one token, or cancel to keep them all.");
      for (const id of given.getAll("tokens")) {
        if (!revoked.has(id)) await call("tokens/revoke", { id });
        revoked.add(id);
      }
      say(`${plural(revoked.size, "token")} revoked`);
    });
}
