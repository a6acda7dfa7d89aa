// The dialog that creates or edits a monitor, with a preview that follows the fields.

import { Refusal, ask } from "./api.js";
import { listAll } from "./directory.js";
import { make, say } from "./dom.js";
import { changeError, errorText, openDialog, withCode } from "./forms.js";
import { maySetMail, reasonText, setUpMail } from "./mail.js";
import { furtherFields, isChatTarget, mailFields, queryField, readFields, scheduleFields, showNeededFields, targetFields } from "./monitor-fields.js";
import { deliveryWarnings, failureWarnings, previewParts, ruleText } from "./monitor-text.js";
import { newestOnly, replaceKeepingFocus } from "./refresh.js";
import { renamingText, slugOf } from "./script-links.js";
import { may, who } from "./session.js";
import { quote, readTerms } from "./syntax.js";
import { addTarget, freeName } from "./targets.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {ReturnType<typeof readFields>} Fields
 */

/** Every script, by what is usual for it. */
export const ALL_SCRIPTS = { title: "Monitor all scripts", name: "all-scripts", per: "script", observed_schedule: true, failures: 1, hung: true, slower: true };
const TYPING_MILLISECONDS = 400;
/** @type {Record<string, string>} */
const TEST_STATES = { delivered: "sent", failed: "failed", waiting: "not sent yet" };

/**
 * A monitor for one script. Hosts with a schedule are jobs of their own, so a run by hand elsewhere is not expected again.
 * Without any schedule every host is a job, so that none hides another's problem. One fixed schedule may not fit several
 * hosts, so each of them keeps its observed one.
 * @param {Row} script @returns {Row}
 */
export function monitorOfScript({ script_name: name, file_name: file, application, schedule, host_count: hosts }) {
  const term = (/** @type {string} */ field, /** @type {string} */ value) => (value ? `${field}:${quote(value)}` : `${field}:("" OR NOT *)`);
  const monitor = {
    ...ALL_SCRIPTS, per: schedule ? "script" : "host", observed_schedule: Boolean(schedule), title: `Monitor ${name}`, name: slugOf(name, "script"),
    query: [term("script", name), term("file", file), term("application", application)].join(" "),
  };
  if (hosts > 1 || !(schedule?.cron || schedule?.interval_seconds)) return monitor;
  const fixed = schedule.cron ? { cron: schedule.cron, time_zone: schedule.time_zone } : { interval_seconds: schedule.interval_seconds };
  return { ...monitor, ...fixed, observed_schedule: false, grace_seconds: schedule.grace_seconds };
}

/** @param {Row} monitor */
export function monitorPath({ name }) { return `/v1/monitors/${encodeURIComponent(name)}`; }

/** @param {AbortSignal} [signal] @returns {Promise<Row | null>} null if unknown */
export async function readTargets(signal) { return may("monitors/index") ? ask("/v1/targets", { signal }).catch(() => null) : null; }

/**
 * @param {Row} template what the fields begin with. Without a `title`, the form asks which runs to watch.
 * @returns {Promise<boolean>} whether a monitor was created
 */
export async function createMonitor(template) {
  const { monitors } = may("monitors/index") ? await ask("/v1/monitors") : { monitors: [] };
  const free = freeName(template.name, monitors.map((/** @type {Row} */ monitor) => monitor.name));
  return openForm(template.title ?? "New monitor", { ...template, name: free }, true, async ({ name, rule, delivery }) => {
    await ask("/v1/monitors", { body: { name, ...withoutEmpty(rule), ...withoutEmpty(delivery) } });
    say(`The monitor ${name} was created`);
  });
}

/**
 * Sends only the members that were changed: a new rule restarts the evaluation, and somebody else may have changed others.
 * @param {Row} monitor @returns {Promise<boolean>} whether the form was saved
 */
export function editMonitor(monitor) {
  return openForm(`Edit the monitor ${monitor.name}`, monitor, false, async (fields, initial) => {
    const before = { ...initial.rule, ...initial.delivery };
    const changes = Object.entries({ ...fields.rule, ...fields.delivery }).filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(before[name]));
    if (changes.length) await ask(`${monitorPath(monitor)}/update`, { body: Object.fromEntries(changes) });
    say(changes.length ? `${monitor.name} was changed` : "Nothing was changed");
  });
}

/**
 * Sends test messages, and shows their results until the user closes them.
 * @param {Row} monitor
 */
export async function testMonitor(monitor) {
  const result = make("div", { id: "test-result", role: "status" }, make("p", { class: "soft" }, "Sending …"));
  const { dialog, closed } = openDialog(`Test of ${monitor.name}`, [result, make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Close"))]);
  const line = (/** @type {Row} */ { target, state, text }) => make("p", null,
    make("b", { class: state === "delivered" ? null : "bad" }, `${target}: ${TEST_STATES[state]}. `), withCode(reasonText(text)));
  ask(`${monitorPath(monitor)}/test?wait=true`, { body: {} }).then(
    ({ results }) => result.replaceChildren(...results?.map(line) ?? ["The test messages are queued. Check that they arrive."]),
    (error) => result.replaceChildren(make("p", { class: "bad" }, errorText(error))));
  await closed;
}

/** @param {Row} members 0 failures means never, and stays */
function withoutEmpty(members) {
  return Object.fromEntries(Object.entries(members).filter(([name, value]) => name === "failures" || (value !== "" && value !== 0)));
}

/**
 * What an empty time zone stands for: that of the application which the query names, or else of the monitor's own. The server
 * knows only the latter, so the former is sent. A stored cron expression keeps its zone.
 * @param {Row} rule @param {Row} monitor @param {Row[]} applications @returns {{ name?: string, isSent?: boolean }}
 */
function defaultZone(rule, monitor, applications) {
  if (monitor.time_zone_in_effect && !monitor.time_zone) return { name: monitor.time_zone_in_effect };
  const zoneOf = (/** @type {string} */ slug) => applications.filter((row) => row.slug === slug).map((row) => row.time_zone ?? "UTC")[0];
  const own = monitor.application || who().application;
  const named = readTerms(rule.query).filter((term) => term.field === "application" && !term.isNegated).map((term) => term.parts.join("*").toLowerCase());
  const [name, ...others] = new Set(named.map(zoneOf));
  if (name && !others.length) return { name, isSent: named.some((slug) => slug !== own) };
  return { name: own ? zoneOf(own) : "UTC" };
}

/**
 * @param {string} title @param {Row} monitor @param {boolean} isNew
 * @param {(fields: Fields, initial: Fields) => Promise<void>} save @returns {Promise<boolean>}
 */
async function openForm(title, monitor, isNew, save) {
  const applications = await listAll("applications").catch(() => []);
  let available = await readTargets();
  if (document.querySelector("dialog.monitor")) return false;
  const [sentence, warnings, preview] = [make("p"), make("div", { role: "status" }), make("div", { id: "preview", "aria-live": "polite" })];
  const failure = make("p", { class: "bad", role: "alert" });
  const submit = make("button", { class: "main" }, isNew ? "Create" : "Save");
  const add = async () => {
    const added = await addTarget(available?.targets ?? []);
    if (!added) return;
    available = await readTargets() ?? available;
    replaceKeepingFocus(chats, targetFields([...readFields(form).delivery.targets, `${added.kind}:${added.name}`], available, add));
    update();
  };
  const mailButton = make("button", { type: "button", onclick: async () => { available = await addMail(form) ?? available; update(); } }, "Set up mail");
  const only = isNew && available?.targets.length === 1 && available.details?.[0];
  const chats = make("div", null, targetFields(monitor.targets ?? (only?.kind ? [`${only.kind}:${only.name}`] : []), available, add));
  const asksForRuns = isNew && !monitor.title;
  const more = make("details", null, make("summary", null, "More options"), !asksForRuns && queryField(monitor), furtherFields(monitor, isNew));
  const form = /** @type {HTMLFormElement} */ (make("form", null, asksForRuns && queryField(monitor),
    make("h2", null, "Who should be told?"), chats, mailFields(monitor, available), warnings,
    make("h2", null, "When should it run?"), scheduleFields(monitor, isNew), more, make("div", { class: "preview" }, sentence, preview),
    make("div", { class: "actions" }, submit, make("button", { type: "button", onclick: () => dialog.close() }, "Cancel"), failure)));
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { class: "monitor", "aria-labelledby": "monitor-title" }, make("h1", { id: "monitor-title" }, title), form));
  const closed = new AbortController();
  const updatePreview = previewer(form, preview, monitor, isNew, closed.signal);
  const read = () => {
    const fields = readFields(form);
    const zone = defaultZone(fields.rule, monitor, applications);
    if (fields.rule.cron && zone.isSent) fields.rule.time_zone ||= zone.name;
    return { ...fields, zone: zone.name };
  };
  const update = () => {
    showNeededFields(form);
    const { name, rule, delivery, zone } = read();
    form.querySelector("[name=time_zone]")?.setAttribute("placeholder", zone ?? "the application's");
    sentence.textContent = `${ruleText({ ...rule, time_zone_in_effect: zone })} ${renamingText(String(new FormData(form).get("name") ?? ""), name)}`.trim();
    warnings.replaceChildren(...deliveryWarnings(delivery.targets, available), ...failureWarnings(delivery.targets, available));
    if (maySetMail(available) && !available?.mail && !delivery.targets.every(isChatTarget)) warnings.append(mailButton);
    failure.textContent = "";
    updatePreview(rule);
  };
  form.oninput = update;
  if (isNew) dropSuggestedGrace(form);
  form.addEventListener("invalid", (event) => /** @type {Element} */ (event.target).closest("details")?.setAttribute("open", ""), true);
  update();
  const initial = read();
  form.onsubmit = async (event) => {
    event.preventDefault();
    submit.toggleAttribute("disabled", true);
    try {
      await save(read(), initial);
      dialog.close("saved");
    } catch (error) {
      failure.textContent = changeError(error);
      markField(form, error)?.focus();
    } finally {
      submit.toggleAttribute("disabled", false);
    }
  };
  addEventListener("hashchange", () => dialog.close(), { signal: closed.signal });
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => { dialog.onclose = () => { closed.abort(); dialog.remove(); resolve(dialog.returnValue === "saved"); }; });
}

/**
 * Sets up mail without leaving the form, which then needs no sender of its own.
 * @param {HTMLFormElement} form @returns {Promise<Row | null>} the new response of /v1/targets
 */
async function addMail(form) {
  await setUpMail(await ask("/v1/mail"));
  const available = await readTargets();
  if (available?.from) Object.assign(form.elements.namedItem("from") ?? {}, { placeholder: available.from, required: false });
  return available;
}

/**
 * The suggested grace belongs to the learned schedule. It is folded away, so it must not outlast that schedule unseen.
 * @param {HTMLFormElement} form
 */
function dropSuggestedGrace(form) {
  const grace = /** @type {HTMLInputElement} */ (form.elements.namedItem("grace_seconds"));
  form.querySelector("[name=schedule]")?.addEventListener("input", () => { if (grace.value === grace.defaultValue) grace.value = ""; });
}

/**
 * Returns a function that previews a rule, once the typing pauses.
 * @param {HTMLFormElement} form @param {HTMLElement} preview @param {Row} monitor @param {boolean} isNew @param {AbortSignal} signal
 */
function previewer(form, preview, monitor, isNew, signal) {
  let [first, wanted, wantedKind, typing] = ["", "", "", 0];
  const read = newestOnly((own) => ask("/v1/monitor-previews", { body: { application: monitor.application || undefined, ...JSON.parse(wanted) }, signal: own }), signal);
  const load = async () => {
    const asked = wanted;
    const isIncomplete = [...form.querySelectorAll(":is(input, select):invalid")].some((field) => !field.matches("[name=from], [name=name], [name=targets]"));
    const result = isIncomplete ? new Error("Fill in the fields above to see a preview.") : await read().catch((error) => error);
    if (!result || asked !== wanted) return;
    markField(form, result);
    preview.classList.remove("old");
    replaceKeepingFocus(preview, result instanceof Error ? make("p", { class: isIncomplete ? "soft" : "bad" }, result.message) : previewParts(result, JSON.parse(asked), isNew || asked !== first));
  };
  preview.append(make("p", { class: "soft" }, "Reading the runs …"));
  return (/** @type {Row} */ rule) => {
    const text = JSON.stringify(withoutEmpty(rule));
    const kind = String(new FormData(form).get("schedule"));
    if (text === wanted && kind === wantedKind) return;
    wantedKind = kind;
    clearTimeout(typing);
    typing = setTimeout(load, wanted ? TYPING_MILLISECONDS : 0);
    preview.classList.toggle("old", wanted !== "");
    wanted = text;
    first ||= text;
  };
}

/**
 * Puts the server's cause under the field that a refusal names, in place of any earlier one.
 * @param {HTMLFormElement} form @param {unknown} error @returns {HTMLElement | undefined} that field
 */
function markField(form, error) {
  form.querySelector("#monitor-cause")?.remove();
  form.querySelector("[aria-invalid]")?.removeAttribute("aria-invalid");
  const { attr: name = "", detail: cause = "" } = (error instanceof Refusal && error.fault) || {};
  const field = name && form.elements.namedItem(name);
  if (!(field instanceof HTMLElement)) return undefined;
  field.setAttribute("aria-invalid", "true");
  field.closest("details")?.setAttribute("open", "");
  field.closest(".field")?.append(make("small", { id: "monitor-cause", class: "bad" }, cause));
  return field;
}
