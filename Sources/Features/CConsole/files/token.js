// The page of one token: the tokens that it made, and the events that it wrote.

import { search } from "./api.js";
import { listAll, readApplications } from "./directory.js";
import { make } from "./dom.js";
import { commandBlock, errorText, notes, sectionHead } from "./forms.js";
import { show, table } from "./lists.js";
import { MAY_LACK } from "./results.js";
import { eventAddress } from "./rows.js";
import { may, who } from "./session.js";
import { moment } from "./time.js";
import { TokenTables } from "./token-list.js";
import { madeWith } from "./tokens.js";

/** @typedef {import("./api.js").Row} Row */

const PAGE_SIZE = 50;
const LACKS = { ...MAY_LACK, expired: "Older events have expired, and are not listed." };

/** @param {string} id @param {AbortSignal} signal @returns {Promise<void>} */
export async function showToken(id, signal) {
  const [tokens, applications] = await Promise.all([listAll("tokens", signal), readApplications(signal)]);
  const token = tokens.find((other) => other.id === id);
  if (!token) return show("Token", "None of the tokens that you may see has this ID.");
  const tables = new TokenTables(tokens, applications, () => showToken(id, signal));
  const [facts, events] = [make("div"), make("div", { id: "written" }, make("p", { class: "soft" }, "Searching …"))];
  const draw = () => facts.replaceChildren(tables.table([token], ""), sectionHead("Tokens that it made"),
    make("div", { id: "made" }, tables.table(madeWith(token, tokens), "No token is known to have been made with it.")));
  draw();
  const advice = token.revoked_at ? "It is revoked." : id === who().id ? "To replace it, log in with a password or another token." : "If it has leaked, replace it, and check what was done with it.";
  show(`Token ${token.name || id}`, `Its ID is ${id}. ${advice}`, facts, tables.loadRefusals(draw, signal),
    sectionHead("Events that it wrote", may("administration/replay") && make("a", { href: `#/changes?token=${id}&all=on` }, "Its changes of settings, exports and erasures")), events,
    may("events/export") && make("div", { class: "admin" }, make("p", { class: "soft" }, "This command exports them all:"), commandBlock(`daybook export --written-by ${id} --out written.csv`, "Command", "export-written")));
  if (!may("audit_events_fmp/index") || !may("audit_events_fmp/history")) return events.replaceChildren(make("p", { class: "empty" }, "You may not see the history of events."));
  return listWritten(id, events, signal);
}

/**
 * Lists every revision that the token wrote. A second search, of the current ones, tells which were superseded.
 * It finds a subset, so its pages reach at least as far back.
 * @param {string} id @param {HTMLElement} place @param {AbortSignal} signal
 */
async function listWritten(id, place, signal) {
  /** @type {Row[]} */
  const rows = [];
  const [current, reasons] = [new Set(), new Set()];
  /** @param {string} revisions @param {Row} [previous] @returns {Promise<Row>} */
  const nextPage = async (revisions, previous) => (previous && !previous.next ? { results: [] }
    : search({ written_by: id, revisions, view: "list", "page.size": PAGE_SIZE, "page.after": previous?.next, "sort.order": "desc" }, signal));
  /** @param {Row[]} previous the last page of each search */
  const load = async (previous) => {
    place.querySelector("button")?.remove();
    try {
      const all = await nextPage("any", previous[0]);
      const newest = await nextPage("newest", previous[1]);
      rows.push(...all.results);
      for (const row of newest.results) current.add(row.sequence);
      for (const reason of all.may_lack ?? []) reasons.add(reason);
      const checkedFrom = newest.next ? newest.results.at(-1)?.sequence : 0;
      place.replaceChildren(table(["Recorded", "Event", "Script", "Host", "Revision"], rows.map((row) => [
        moment(row.recorded_at), make("a", { href: eventAddress(row.unique_id) }, row.unique_id), row.script_name, row.host_name,
        `${row.revision}${row.sequence >= checkedFrom && !current.has(row.sequence) ? ", not the current one" : ""}`]), "Nothing that it wrote was found among the events that you may see."),
      notes(Object.entries(LACKS).map(([reason, text]) => reasons.has(reason) && text), "warn") || "",
      all.next ? make("button", { onclick: () => load([all, newest]) }, "Show earlier ones") : "");
    } catch (error) {
      if (!signal.aborted) place.replaceChildren(make("p", { class: "bad", role: "alert" }, errorText(error)), make("button", { onclick: () => load(previous) }, "Try again"));
    }
  };
  await load([]);
}
