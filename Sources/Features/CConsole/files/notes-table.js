// An event's notes as a table. Each member can become a filter or a column of the list.

import { columnOf } from "./columns.js";
import { make } from "./dom.js";
import { noteText } from "./json.js";
import { noteMembers, valueText } from "./members.js";
import { address } from "./query.js";
import { may } from "./session.js";
import { quote } from "./syntax.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./query.js").Query} Query @typedef {import("./members.js").Member} Member */

/** Characters of a value that is offered as a filter. */
const LONGEST_FILTER = 200;
/** Characters and lines beyond which a value gets a box that scrolls. */
const [LONG_TEXT, MANY_LINES] = [600, 12];

/** @param {Row} row @param {Query} list the search that was shown last */
export function notesTable(row, list) {
  const members = noteMembers(row);
  const canSearch = may("audit_events_fmp/index");
  return members.length > 0 && [make("h2", null, "Notes"), make("table", { class: "members" }, make("tbody", null, members.map((member) => make("tr", null,
    make("th", { scope: "row" }, member.name || `Note ${member.note + 1}`), make("td", { class: "value" }, value(member)),
    make("td", { class: "uses" }, canSearch && member.path && uses(member, list))))))];
}

/** @param {Member} member */
function value(member) {
  const text = member.source.startsWith('"') ? noteText(member.source) : valueText(member);
  return text.length > LONG_TEXT || text.split("\n").length > MANY_LINES ? make("pre", { tabindex: 0 }, text) : text;
}

/** @param {Member} member @param {Query} list */
function uses(member, list) {
  const [column, text] = [columnOf(member), valueText(member)];
  const isPlain = member.isSearchable && !/^[[{]/.test(text) && text.length <= LONGEST_FILTER && !/[\r\n]/.test(text);
  return [
    isPlain && make("a", { href: address({ text: `${column}:${quote(text)}`, filters: [], columns: list.columns }), title: `List all events whose ${member.name} is ${text}` }, "Filter by this"),
    make("a", { href: address({ ...list, columns: [...new Set([...list.columns ?? [], column])] }), title: `Show ${member.name} in the list of events` }, "Add column"),
  ];
}
