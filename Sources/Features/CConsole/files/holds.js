// Legal holds on single events and for cases.

import { ask, call } from "./api.js";
import { readApplications } from "./directory.js";
import { make, plural, say } from "./dom.js";
import { findByIDs } from "./erasure-search.js";
import { checkbox, errorText, field, formDialog, pause, reasonField, sectionHead, select } from "./forms.js";
import { agreed, table } from "./lists.js";
import { may } from "./session.js";
import { timeField } from "./time-field.js";
import { moment, periodText, zoneName } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {(permission: string, text: string, act: () => Promise<unknown>) => import("./dom.js").Child} Button a button that shows the page again after `act`
 * @typedef {{ application?: string, script_name?: string, since?: string, before?: string }} Scope
 * @typedef {{ scope: Scope, count: string, isEmpty: boolean }} CasePlan the count is in words, and empty if there is none
 */

/** Holds that are listed until the user asks for all. */
const SHOWN_HOLDS = 50;
const TYPING_MILLISECONDS = 300;
/** Even if JSON escapes every byte, the body of a look-up stays under 1 MiB. */
const LOOKUP_IDS = 500;

/** The case hold that was added last in this tab. */
let newCase = "";

/** @param {AbortSignal} signal @returns {Promise<Row[]>} */
async function listHolds(signal) {
  /** @type {Row[]} */
  const holds = [];
  for (let hasMore = true; hasMore;) {
    const page = await ask(`/v1/holds${holds.length ? `?after=${encodeURIComponent(holds[holds.length - 1].unique_id)}` : ""}`, { signal });
    holds.push(...page.holds);
    hasMore = page.more && page.holds.length > 0;
  }
  return holds;
}

/**
 * Asks the server which of these events are held.
 * @param {string[]} ids @param {AbortSignal} signal @returns {Promise<{ held: Row[], isComplete: boolean }>}
 */
export async function findHeld(ids, signal) {
  const found = { held: /** @type {Row[]} */ ([]), isComplete: true };
  for (let start = 0; start < ids.length; start += LOOKUP_IDS) {
    const body = { unique_ids: ids.slice(start, start + LOOKUP_IDS) };
    const page = may("holds/index") && await ask("/v1/held-events", { body, signal }).catch((error) => { if (signal.aborted) throw error; });
    if (!page) return { ...found, isComplete: false };
    found.held.push(...page.held);
    found.isComplete &&= !page.unchecked.length;
  }
  return found;
}

/**
 * Says that an event is held; "" if it is not known to be.
 * @param {string} id @param {AbortSignal} signal
 */
export async function heldText(id, signal) {
  const [hold] = (await findHeld([id], signal)).held;
  return hold ? `This event is on legal hold${hold.case ? ` for “${hold.case}”` : ""}, so it cannot be deleted.` : "";
}

/** @param {Button} button @param {AbortSignal} signal */
export async function holdsSection(button, signal) {
  const [holds, { case_holds: cases }] = await Promise.all([listHolds(signal), ask("/v1/case-holds", { signal })]);
  const list = make("div", { id: "holds" });
  const fill = (/** @type {number} */ most) => list.replaceChildren(table(["Event", "Reason", "Since", ""], holds.slice(0, most).map((hold) => [
    make("a", { href: `#/event/${encodeURIComponent(hold.unique_id)}` }, idText(hold.unique_id)), hold.reason, moment(hold.since),
    button("holds/delete", "Release", () => release("holds", hold.unique_id, `Release the hold on ${idText(hold.unique_id)}?`, "The event"))]), ""),
  holds.length > most ? make("p", { class: "actions" }, make("button", { onclick: () => fill(holds.length) }, `Show all ${plural(holds.length, "hold")}`)) : "");
  fill(SHOWN_HOLDS);
  return [sectionHead("Legal holds", button("holds/create", "Hold an event", () => holdEvent("")), button("holds/create", "Hold many events", () => holdCase(signal))),
    make("p", { class: "admin prose" }, "A legal hold protects events from deletion, for example during an audit."),
    holds.length + cases.length === 0 && make("p", { id: "no-holds", class: "soft" }, "No event is on hold."), holds.length > 0 && list,
    cases.length > 0 && make("div", { id: "cases" }, table(["Case", "Covers", "Revisions", "Reason", "Since", ""], cases.map((/** @type {Row} */ hold) => [
      hold.name, scopeText(hold), countCell(hold, signal), hold.reason, moment(hold.since),
      button("holds/delete", "Release", () => release("case-holds", hold.name, `Release the hold “${hold.name}”?`, "Its events"))]), ""))];
}

/** @param {Row} hold */
function scopeText(hold) {
  const { application, script_name: script } = hold;
  const [started, recorded] = [periodText(hold.started_since, hold.started_before), periodText(hold.recorded_since, hold.recorded_until)];
  const period = [started && `that started ${started}`, recorded && `recorded ${recorded}`].filter(Boolean).join(", ");
  return [period ? "Events" : "All events", script && `of the script “${script}”`, application && `in ${application}`, period].filter(Boolean).join(" ");
}

/**
 * Browsers resolve these names in a path, however they are encoded.
 * @param {string} collection @param {string} name
 */
function holdPath(collection, name) {
  if (name === "." || name === "..") throw new Error(`A browser cannot address the name "${name}". Use daybook hold.`);
  return `/v1/${collection}/${encodeURIComponent(name)}`;
}

/** @param {string} name @param {AbortSignal} signal */
async function countCovered(name, signal) {
  let count = 0;
  for (let from = 0; typeof from === "number";) {
    const page = await ask(`${holdPath("case-holds", name)}?from=${from}`, { signal });
    if (page.next !== null && page.next <= from) throw new Error("The count makes no progress.");
    count += page.events;
    from = page.next;
  }
  return count;
}

/**
 * A count reads segments, so it runs only for a new hold and on request.
 * @param {Row} hold @param {AbortSignal} signal
 */
function countCell({ name }, signal) {
  const cell = make("span", { role: "status" });
  const count = async () => {
    cell.replaceChildren("counting…");
    try {
      const covered = await countCovered(name, signal);
      cell.replaceChildren(covered ? covered.toLocaleString("en") : make("span", { class: "warn" }, "This hold covers no event."));
    } catch (error) {
      cell.replaceChildren(make("span", { class: "warn" }, `The hold is in force, but the count failed. ${errorText(error)} `), again);
    }
  };
  const again = make("button", { onclick: count }, "Count");
  if (name === newCase) count(); else cell.append(again);
  return cell;
}

/** @param {string} id */
function hasOuterSpace(id) { return id !== id.trim(); }

/** @param {string} id in quotes if it has spaces that would not be seen */
function idText(id) { return hasOuterSpace(id) ? `"${id}"` : id; }

/**
 * Why a hold may protect nothing. The server also takes one for an id that it does not know.
 * @param {string} id @returns {Promise<string>} empty if the event exists
 */
async function doubtAbout(id) {
  const unchecked = `It could not be checked whether an event has the ID "${id}".`;
  if (!may("events/replay")) return `${unchecked} Your role does not allow that.`;
  return findByIDs([id], () => {}).then((found) => (found.size ? "" : `No event was found with the ID "${id}".`), (error) => `${unchecked} ${errorText(error)}`);
}

/** @param {string} id */
export function holdEvent(id) {
  let warnedID = "";
  const consent = checkbox("anyway", "Hold this ID anyway");
  consent.hidden = true;
  return formDialog("Hold an event", "Hold", [field("unique_id", "Event ID, as on the event's page", id, { required: true, autocomplete: "off" }), reasonField(), consent],
    (given) => (hasOuterSpace(String(given.get("unique_id"))) ? "This ID begins or ends with a space, which counts as part of it. The event without that space would not be held."
      : "The event cannot be deleted until you release the hold."),
    async (given) => {
      const held = String(given.get("unique_id"));
      const doubt = await doubtAbout(held);
      if (doubt && (held !== warnedID || !given.has("anyway"))) {
        warnedID = held;
        consent.hidden = false;
        /** @type {HTMLInputElement} */ (consent.firstElementChild).checked = false;
        throw new Error(`${doubt} Nothing was held. To get the ID right, open the event under Events and click “Put on hold”.`);
      }
      await ask("/v1/holds", { body: { unique_id: held, reason: given.get("reason") } });
      say(`${idText(held)} is held${doubt && `. ${doubt}`}`);
    });
}

/**
 * Counts the events that a search with the hold's conditions finds.
 * @param {Scope} scope @param {AbortSignal} signal @returns {Promise<CasePlan>}
 */
async function planCase(scope, signal) {
  const { before, ...others } = scope;
  const filters = Object.entries({ ...others, until: before }).flatMap(([name, value]) => (value ? [`${name}:${value}`] : []));
  const { count, complete } = await call("audit_events_fmp/counts", { filters, percentiles: false, "page.seconds": 20 }, signal);
  return { scope, count: `${complete ? "" : "at least "}${plural(count, "event")}`, isEmpty: complete && !count };
}

/** @param {CasePlan} plan */
function planParts({ count, isEmpty }) {
  return [make("p", null, make("b", { class: isEmpty || !count ? "warn" : null },
    !count ? "The events could not be counted." : isEmpty ? "The search finds no event to protect. Check the script's name and the dates." : `This protects ${count} from deletion.`)),
  make("p", null, "The hold also protects matching events that arrive or are imported later, and events of which an earlier revision matches.")];
}

/** @param {AbortSignal} signal */
async function holdCase(signal) {
  const applications = await readApplications(signal);
  const read = (/** @type {FormData} */ given) => ({ application: String(given.get("application")) || undefined, script_name: String(given.get("script_name")) || undefined,
    since: String(given.get("since")) || undefined, before: String(given.get("until")) || undefined });
  const range = { min: "1970-01-02T00:00:00.000Z", max: "2999-12-31T00:00:00.000Z" };
  const consent = checkbox("anyway", "Save the hold anyway");
  const preview = make("div", { id: "coverage", role: "status" });
  let [counting, counted] = [new AbortController(), ""];
  /** @type {CasePlan | undefined} */
  let plan;
  const recount = async (/** @type {FormData} */ given) => {
    const typed = read(given);
    if (counted === JSON.stringify(typed)) return;
    counted = JSON.stringify(typed);
    counting.abort();
    counting = new AbortController();
    const own = counting.signal;
    const submit = preview.closest("form")?.querySelector("button.main");
    plan = undefined;
    submit?.toggleAttribute("disabled", true);
    preview.replaceChildren(make("p", { class: "soft" }, "Counting the events…"));
    await pause(TYPING_MILLISECONDS, own);
    const next = await planCase(typed, own).catch(() => ({ scope: typed, count: "", isEmpty: false }));
    if (own.aborted) return;
    plan = next;
    consent.hidden = !plan.isEmpty;
    /** @type {HTMLInputElement} */ (consent.firstElementChild).checked = false;
    preview.replaceChildren(...planParts(plan));
    submit?.toggleAttribute("disabled", false);
  };
  consent.hidden = true;
  await formDialog("Hold many events", "Hold", [field("name", "Name of the case", "", { required: true, placeholder: "Tax audit 2026", autocomplete: "off" }), reasonField(),
    make("div", { class: "side-by-side" }, select("application", "Application", [["", "Any"], ...applications.options]), field("script_name", "Script, exactly as named", "", { placeholder: "Any" }),
      timeField("since", `From (${zoneName()})`, range).element, timeField("until", "To", { ...range, isEnd: true }).element), preview, consent],
  (given) => { recount(given); return ""; },
  async (given) => {
    const shown = plan;
    if (!shown) throw new Error("Nothing was held yet. Wait for the count, then choose Hold.");
    if (shown.isEmpty && !given.has("anyway")) throw new Error("Nothing was held: correct the fields, or tick the box.");
    await ask("/v1/case-holds", { body: { name: given.get("name"), reason: given.get("reason"), ...shown.scope } });
    newCase = String(given.get("name"));
    say(`Case ${newCase} ${!shown.count || shown.isEmpty ? "is saved. Check its count in the list" : `holds ${shown.count}`}`);
  });
  counting.abort();
}

/** @param {string} collection @param {string} name @param {string} question @param {string} what */
async function release(collection, name, question, what) {
  const path = holdPath(collection, name);
  if (!await agreed(`${question} ${what} can then be deleted, unless another hold applies.`, "Release")) return;
  await ask(path, { method: "DELETE" });
  say("Released");
}
