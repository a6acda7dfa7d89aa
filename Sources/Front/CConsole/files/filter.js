// The dialog that adds a filter.

import { make } from "./dom.js";
import { adding, address, withTypedText } from "./query.js";
import { may } from "./session.js";
import { fromField, toField, today } from "./time.js";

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
  const draw = () => {
    const isFlag = ["running", "finished"].includes(name.value);
    place.replaceChildren(.../** @type {Node[]} */ (isFlag ? [] : isPeriod() ? [
      make("label", { for: "filter-from" }, "From"), make("input", { type: "datetime-local", max: "9999-12-31T23:59", id: "filter-from", value: `${today()}T00:00` }),
      make("label", { for: "filter-until" }, "Before"), make("input", { type: "datetime-local", max: "9999-12-31T23:59", id: "filter-until" }),
    ] : name.value === "as_of" ? [
      make("label", { for: "filter-moment" }, "Show events as Daybook knew them at"),
      make("input", { type: "datetime-local", max: toField(new Date().toISOString()).slice(0, 16), id: "filter-moment", required: true, value: `${today()}T00:00` }),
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
      return [["since", field("filter-from").value], ["until", field("filter-until").value]].filter(([, time]) => time)
        .map(([edge, time]) => `${name.value}${edge}:${fromField(time)}`);
    }
    if (name.value === "as_of") return [`as_of:${fromField(field("filter-moment").value)}`];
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
