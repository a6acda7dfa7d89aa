// The dialog that adds a filter.

import { make } from "./dom.js";
import { adding, address, withTypedText } from "./query.js";
import { may } from "./session.js";
import { timeField } from "./time-field.js";
import { fromField, today } from "./time.js";

/** @typedef {import("./query.js").Query} Query */

const KNOWN = { script_name: "Script", host_name: "Host", file_name: "File", application: "Application", updated_in: "Updated in",
  "": "When it started", recorded_: "When Daybook recorded it", longer_than: "Took longer than", running: "Not finished", finished: "Finished", as_of: "As of a past moment" };

/** @param {Query} query @param {string} [kind] of `KNOWN` @param {string} [page] that shows the result */
export function askForFilter(query, kind = "script_name", page = "events") {
  const kinds = Object.entries(KNOWN).filter(([value]) => value !== "as_of" || may("audit_events_fmp/history"));
  const name = /** @type {HTMLSelectElement} */ (make("select", { id: "filter-name" }, kinds.map(([value, text]) => make("option", { value }, text))));
  const place = make("div");
  const isPeriod = () => ["", "recorded_"].includes(name.value);
  const field = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
  const since = timeField("filter-since", "From", { value: fromField(today()) });
  const until = timeField("filter-until", "To", { isEnd: true });
  const asOf = timeField("filter-as-of", "Show events as Daybook knew them on", { value: fromField(today()), required: true, max: new Date().toISOString() });
  const draw = () => {
    const isFlag = ["running", "finished"].includes(name.value);
    place.replaceChildren(.../** @type {Node[]} */ (isFlag ? [] : isPeriod() ? [
      since.element, until.element,
    ] : name.value === "as_of" ? [
      asOf.element,
    ] : name.value === "longer_than" ? [
      make("label", { for: "filter-value" }, "Seconds"), make("input", { type: "number", min: 0, id: "filter-value", required: true }),
    ] : [
      make("label", { for: "filter-value" }, "Value"), make("input", { id: "filter-value", required: true }),
      make("label", { for: "filter-not" }, make("input", { type: "checkbox", id: "filter-not" }), " Exclude this value"),
    ]));
  };
  name.value = kind;
  name.onchange = draw;
  const chosen = () => {
    if (isPeriod()) {
      return [["since", since.get()], ["until", until.get()]].filter(([, time]) => time).map(([edge, time]) => `${name.value}${edge}:${time}`);
    }
    if (name.value === "as_of") return [`as_of:${asOf.get()}`];
    const value = field("filter-value");
    return [value ? `${field("filter-not")?.checked ? "not_" : ""}${name.value}:${value.value}` : name.value];
  };
  const add = (/** @type {Event} */ event) => {
    event.preventDefault();
    const target = address(chosen().reduce(adding, withTypedText(query)), page);
    dialog.close();
    location.hash = target;
  };
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "filter" }, make("form", { onsubmit: add },
    make("h1", { id: "filter" }, "Add a filter"), make("label", { for: "filter-name" }, "Filter by"), name, place,
    make("div", { class: "actions" }, make("button", { class: "main" }, "Add"),
      make("button", { type: "button", onclick: () => dialog.close() }, "Cancel")))));
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  draw();
  dialog.showModal();
}
