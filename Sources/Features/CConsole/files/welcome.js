// The first visit: from the founding token to a user, the application's name and time zone, a token and the first event.
// What is done is read from the server, so the steps can be resumed in any browser.

import { Refusal, call, lines } from "./api.js";
import { applicationName, applicationsNote, isNamed, listAll, readApplications } from "./directory.js";
import { make, say } from "./dom.js";
import { actionForm, copyBlock, errorText, field, newPassword, newPasswordFields, pause, select } from "./forms.js";
import { show } from "./lists.js";
import { firstStepsKey, logInAs, may, who } from "./session.js";
import { currentZone, whole } from "./time.js";
import { POST, connectHint, isExpired, postCommand } from "./tokens.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {import("./dom.js").Child} Child
 * @typedef {{ name: string, title: string, done: string, parts: (Child | Child[])[] }} Step `done` says what exists; empty if nothing does
 * @typedef {object} Setup
 * @property {import("./directory.js").Applications} applications
 * @property {string} application
 * @property {Record<string, string>} notes the application, and for each step "done" or "skipped", as this browser remembers them
 * @property {(notes: Record<string, string>) => Promise<void>} advance remembers more, and shows the next step
 */

/** @type {string[]} */
const ZONES = /** @type {Row} */ (Intl).supportedValuesOf("timeZone");
/** @type {[string, string][]} */
const DATE_ORDERS = [["mdy", "11/24/2026: month first"], ["dmy", "24/11/2026: day first"], ["ymd", "2026/11/24: year first"]];

/**
 * The secret of the token that was made here, by application. It is never stored.
 * @type {Map<string, string>}
 */
const secrets = new Map();
let waiting = new AbortController();

/** @param {URLSearchParams} _ @param {AbortSignal} signal */
export async function showWelcome(_, signal) {
  const [users, tokens, applications, key] = await Promise.all([listAll("users", signal), listAll("tokens", signal), readApplications(signal), firstStepsKey()]);
  const notes = Object.fromEntries(new URLSearchParams(localStorage.getItem(key) ?? ""));
  const application = applications.options.some(([slug]) => slug === notes.application) ? notes.application : applications.usual;
  /** @type {Setup} */
  const setup = { applications, application, notes, advance: async (more) => {
    localStorage.setItem(key, String(new URLSearchParams({ ...notes, ...more })));
    await showWelcome(new URLSearchParams(), signal);
    /** @type {HTMLElement | null} */ (document.querySelector(".steps [open] summary"))?.focus();
  } };
  const arrival = make("div", { id: "arrival", role: "status" });
  const steps = /** @type {Step[]} */ ([may("users/create") && userStep(setup, users), may("applications/update") && zoneStep(setup),
    may("tokens/create") && tokenStep(setup, tokens), eventStep(setup, arrival)].filter(Boolean));
  const current = steps.find((step) => !step.done && !notes[step.name]);
  const items = steps.map((step) => make("li", null, make("details", { open: step === current, name: "step", id: `step-${step.name}` },
    make("summary", null, make("h2", null, step.title), make("span", { class: step.done ? "good" : "soft" }, step.done || (notes[step.name] === "skipped" ? "Skipped" : ""))), ...step.parts)));
  show("Welcome to Daybook", steps.length > 1 ? "You can come back to these steps later, under Settings."
    : "Daybook records each run of a script or job as an event.", make("ol", { class: "steps admin" }, items));
  waiting.abort();
  waiting = new AbortController();
  const own = waiting;
  signal.addEventListener("abort", () => own.abort());
  if (may("events/replay")) awaitEvent(application, arrival, own);
}

/** @param {Setup} setup @param {string} name @param {string} yes */
const buttons = (setup, name, yes) => [make("button", { class: "main" }, yes),
  make("button", { type: "button", onclick: () => setup.advance({ [name]: setup.notes[name] ?? "skipped" }) }, "Skip")];

/** @param {Setup} setup @param {Row[]} users @returns {Step} */
function userStep(setup, users) {
  const administrator = users.find((user) => user.cluster_administrator && user.has_password && user.records?.length);
  const step = { name: "user", title: "Create your user", done: administrator ? `${administrator.email} has full access` : "" };
  if (administrator) {
    return { ...step, parts: [make("p", null, "Keep the file admin-token in a safe place: with it you can set a new password if you forget yours. Add colleagues under ", make("a", { href: "#/people" }, "People"), ".")] };
  }
  return { ...step, parts: [make("p", null, "From now on you log in with an e-mail address and a password. This user has full access."),
    actionForm([field("email", "E-mail address", "", { type: "email", autocomplete: "username", required: true }),
      make("div", { class: "side-by-side" }, field("first_name", "First name"), field("last_name", "Last name"), newPasswordFields("Password"))],
    buttons(setup, "user", "Create the user"), async (given) => {
      const [email, password] = [String(given.get("email")), newPassword(given)];
      await call("users/create", { email, password, first_name: given.get("first_name"), last_name: given.get("last_name"), records: ["employee"], cluster_administrator: true });
      await logInAs(email, password, setup.application).then(() => say(`You are logged in as ${email}`), (error) => say(`${email} was created, but not logged in. ${errorText(error)}`));
      await setup.advance({ user: "done" });
    })] };
}

/** @param {Setup} setup @returns {Step} */
function zoneStep(setup) {
  const stored = (/** @type {unknown} */ slug) => setup.applications.rows.find((row) => row.slug === slug) ?? {};
  const wasSaved = (/** @type {Row} */ row) => setup.notes.zone === "done" && row.slug === setup.application;
  const hasZone = (/** @type {Row} */ row) => (row.time_zone ?? "UTC") !== "UTC" || wasSaved(row);
  // A new store has its server's zone, so the zone alone does not show that somebody has been here.
  const isSet = (/** @type {Row} */ row) => wasSaved(row) || (hasZone(row) && Boolean(row.date_order || isNamed(row)));
  const settings = make("div", { class: "side-by-side" });
  const slugName = make("code", null, setup.application);
  const showSettings = (/** @type {Row} */ row) => settings.replaceChildren(
    field("name", "Name of your application", isNamed(row) ? row.name : "", { placeholder: "such as Orders", autocomplete: "off" }),
    field("time_zone", "Time zone of your servers", hasZone(row) ? row.time_zone : currentZone(), { required: true, list: "zones", autocomplete: "off" }),
    select("date_order", "Order of dates on your servers", row.date_order ? DATE_ORDERS : [["", "Detect it for each event"], ...DATE_ORDERS], row.date_order ?? ""));
  const choice = select("application", "Application to set up", setup.applications.options, setup.application);
  choice.onchange = (event) => {
    slugName.textContent = /** @type {HTMLSelectElement} */ (event.target).value;
    showSettings(stored(slugName.textContent));
  };
  const row = stored(setup.application);
  showSettings(row);
  return { name: "zone", title: "Set up your application", done: isSet(row) ? `${applicationName(row.slug, setup.applications)}, ${row.time_zone}` : "", parts: [
    make("p", null, "Daybook calls your FileMaker solution an application. FileMaker sends times without a time zone, so Daybook needs to know yours."),
    actionForm([settings, make("p", { class: "soft" }, "Some pages show your application under its built-in name, ", slugName, ". Changing the time zone does not change events that are already recorded."),
      make("details", { hidden: setup.applications.options.length < 2 }, make("summary", null, "Choose another application"), choice, applicationsNote(setup.applications)), make("datalist", { id: "zones" }, ZONES.map((zone) => make("option", { value: zone })))],
      buttons(setup, "zone", "Save"), async (given) => {
        const slug = String(given.get("application"));
        const changes = ["name", "time_zone", "date_order"].map((name) => [name, String(given.get(name)).trim()]).filter(([name, value]) => value && value !== stored(slug)[name]);
        if (changes.length) await call("applications/update", { slug, ...Object.fromEntries(changes) });
        await setup.advance({ zone: "done", application: slug });
      })] };
}

/** @param {Setup} setup @param {Row[]} tokens @returns {Step} */
function tokenStep(setup, tokens) {
  const { application } = setup;
  const poster = tokens.find((token) => token.kind !== "ping" && token.application === application && !token.revoked_at && !isExpired(token)
    && token.permissions.some((/** @type {string} */ name) => [POST, "audit_events_fmp/*", "*"].includes(name)));
  return { name: "token", title: "Make a token for your server", done: poster ? `${poster.name || poster.id} can record events` : "", parts: [
    make("p", null, `A token is a password for a program. This one can record events for ${applicationName(application, setup.applications)}, but not read them. Make one for each server.`),
    actionForm([field("name", "Name of the token", poster ? "" : "filemaker-01", { required: true, autocomplete: "off" })],
      buttons(setup, "token", poster ? "Make another token" : "Make the token"), async (given) => {
        const made = await call("tokens/create", { kind: "app", application, name: given.get("name"), permissions: [POST], reach: "own" });
        secrets.set(application, made.token);
        await setup.advance({ token: "done" });
      })] };
}

/** @param {Setup} setup @param {HTMLElement} arrival @returns {Step} */
function eventStep({ application }, arrival) {
  const secret = secrets.get(application);
  const source = may("tokens/create") ? "If you no longer have the token, make a new one above." : who().kind === "session" && "An administrator can make a token for you.";
  return { name: "event", title: "Record the first event", done: "", parts: [
    secret ? [make("p", null, "This is the token. Copy it now: it is not shown again."), copyBlock(secret, "Token", "secret")]
      : make("p", null, "In the command below, replace ", make("code", null, "$DAYBOOK_TOKEN"), ` with a token for the application ${application}. `, source),
    make("p", null, "Run this in a terminal. It records a test event, which is kept like any other:"), copyBlock(postCommand(secret ?? "$DAYBOOK_TOKEN"), "Command", "command"),
    connectHint(), arrival] };
}

/**
 * Follows the log until the application has an event. Events elsewhere are pointed out, because its users do not see them.
 * @param {string} application @param {HTMLElement} arrival @param {AbortController} controller
 */
function awaitEvent(application, arrival, controller) {
  const { signal } = controller;
  const state = make("p");
  const elsewhere = make("p", { class: "warn" });
  /** @param {string} condition @param {(row: Row) => void} take @param {(text: string) => void} report */
  const follow = async (condition, take, report) => {
    const opened = () => report(`Waiting for an event of ${application}…`);
    while (!signal.aborted) {
      const error = await lines(`/v1/events?${condition}=${application}&newest=1&follow=true`, (row) => { if (row.script_name && !signal.aborted) take(row); }, signal, opened).catch((failure) => failure);
      if (error instanceof Refusal && [400, 403].includes(error.status)) return report(`This page cannot watch for events. ${error.message}`);
      report("The connection was lost. Trying again…");
      await pause(2000, signal);
    }
    return undefined;
  };
  arrival.replaceChildren(state, elsewhere);
  follow("application", (row) => { controller.abort(); showEvent(row, arrival); }, (text) => { state.textContent = text; });
  follow("not_application", (row) => {
    elsewhere.textContent = row.application ? `An event has arrived for the application ${row.application}, but none for ${application}.`
      : `An event was sent with the administrator's token, so it belongs to no application and your colleagues cannot see it. Use a token for ${application}.`;
  }, () => {});
}

/** @param {Row} row @param {HTMLElement} arrival */
function showEvent(row, arrival) {
  const facts = [["Script", row.script_name], ["Host", row.host_name], ["Started", whole(row.start_time_utc)], ["Recorded", whole(row.recorded_at)]];
  arrival.replaceChildren(make("p", { class: "good" }, make("b", null, "An event has arrived.")),
    make("dl", null, facts.flatMap(([name, value]) => [make("dt", null, name), make("dd", null, value)])),
    make("div", { class: "actions" }, may("audit_events_fmp/index") && make("a", { class: "button", href: "#/scripts" }, "Show the scripts"),
      make("a", { class: "button", href: `#/event/${encodeURIComponent(row.unique_id)}` }, "Open the event"),
      may("users/create") && make("a", { class: "button", href: "#/people" }, "Add colleagues")));
  arrival.scrollIntoView({ block: "nearest" });
  arrival.closest("details")?.querySelector("summary span")?.replaceWith(make("span", { class: "good" }, `${row.application} has events`));
}
