// Columns that the user adds to the list of events: members of the notes, the sender and the sequence.

import { make } from "./dom.js";
import { checkbox, openDialog } from "./forms.js";
import { noteMembers, valueText } from "./members.js";
import { address, withTypedText } from "./query.js";
import { sender } from "./token-text.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./query.js").Query} Query @typedef {import("./members.js").Member} Member */

/** The columns that every event has. @type {Map<string, { title: string, text: (row: Row) => string }>} */
const OWN = new Map([["written_by", { title: "Sent by", text: sender }], ["sequence", { title: "Sequence", text: (row) => String(row.sequence) }]]);
/** The dialog offers no more members than these; an event's page offers all of its own. */
const OFFERED = 60;

/** @param {Member} member */
export const columnOf = (member) => `notes.${member.path}`;

/** @param {string} column */
export const columnTitle = (column) => OWN.get(column)?.title ?? column.replace(/^notes\./, "").replaceAll('"', "");

/** @param {string} column @param {Row} row @param {Member[]} members of that row */
export function columnText(column, row, members) {
  return OWN.get(column)?.text(row) ?? members.filter((member) => columnOf(member) === column).map(valueText).join(", ");
}

/** @param {Query} query @param {Row[]} rows whose members are offered */
export function askForColumns(query, rows) {
  const shown = query.columns ?? [];
  const found = new Set(rows.flatMap(noteMembers).filter((member) => member.path).map(columnOf));
  const offered = new Set([...shown, ...OWN.keys(), ...[...found].slice(0, OFFERED)]);
  const apply = (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const columns = new FormData(/** @type {HTMLFormElement} */ (event.target)).getAll("column").map(String);
    dialog.close();
    location.hash = address({ ...withTypedText(query), columns });
  };
  const { dialog } = openDialog("Extra columns", [make("form", { onsubmit: apply },
    make("p", { class: "soft" }, "Show who sent each event, its sequence, or a value from its notes."),
    [...offered].map((column) => checkbox("column", columnTitle(column), shown.includes(column), { value: column })),
    make("div", { class: "actions" }, make("button", { class: "main" }, "Show"), make("button", { type: "button", onclick: () => dialog.close() }, "Cancel")))], "extra-columns");
}
