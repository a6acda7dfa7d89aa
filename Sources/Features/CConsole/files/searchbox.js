// The search box: a combobox with completions, and the syntax error of its query.

import { complete } from "./completion.js";
import { find, make, plural } from "./dom.js";
import { address, bodyParameters, withoutTerms } from "./query.js";

/** @typedef {import("./completion.js").Completion} Completion */

/** No option is selected until an arrow key is pressed, so Enter searches for what was typed. */
class SearchBox {
  /** @type {Completion[]} */
  #completions = [];
  #selected = -1;
  /** Completions that arrive after another key are dropped. */
  #turn = 0;
  #list = make("ul", { id: "completions", role: "listbox", "aria-label": "Completions", hidden: true });
  #announcement = make("span", { class: "unseen", "aria-live": "polite" });

  /** @param {string} text */
  constructor(text) {
    this.input = /** @type {HTMLInputElement} */ (make("input", {
      id: "search", role: "combobox", "aria-label": "Search events", "aria-autocomplete": "list", "aria-controls": "completions", "aria-expanded": "false",
      placeholder: "Search for a word, a name or a number", value: text,
      autocomplete: "off", autocapitalize: "off", spellcheck: "false", enterkeyhint: "search",
      oninput: () => this.#offer(false), onblur: () => this.#close(), onclick: () => this.#close(), onkeydown: (/** @type {KeyboardEvent} */ event) => this.#press(event),
    }));
    // The box keeps the focus while an option is clicked.
    this.#list.onmousedown = (event) => event.preventDefault();
    this.element = make("div", { class: "searchbox" }, this.input, this.#list, this.#announcement);
  }

  /** @param {boolean} isRequested */
  async #offer(isRequested) {
    this.#close();
    const turn = this.#turn;
    const completions = await complete(this.input.value, this.input.selectionStart ?? 0, isRequested);
    if (turn !== this.#turn) return;
    this.#show(completions);
    if (isRequested && completions.length) this.#select(0);
  }

  #close() {
    this.#turn += 1;
    this.#show([]);
  }

  /** @param {Completion[]} completions */
  #show(completions) {
    this.#completions = completions;
    this.#list.replaceChildren(...completions.map((completion, index) => make("li", { id: `completion-${index}`, role: "option", onclick: () => this.#accept(completion) },
      make("span", null, completion.label), completion.hint && make("small", null, completion.hint))));
    this.#list.hidden = !completions.length;
    this.input.setAttribute("aria-expanded", String(completions.length > 0));
    this.#announcement.textContent = completions.length ? plural(completions.length, "completion") : "";
    this.#select(-1);
  }

  /** @param {number} index -1: none */
  #select(index) {
    this.#selected = index;
    [...this.#list.children].forEach((option, other) => option.setAttribute("aria-selected", String(other === index)));
    if (index < 0) this.input.removeAttribute("aria-activedescendant"); else this.input.setAttribute("aria-activedescendant", `completion-${index}`);
  }

  /** @param {Completion} completion */
  #accept({ text, start, end }) {
    this.input.setRangeText(text, start, end, "end");
    this.#offer(false);
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    if (event.isComposing) return;
    const count = this.#completions.length;
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      if (!count) this.#offer(true); else this.#select(event.key === "ArrowDown" ? (this.#selected + 1) % count : (this.#selected < 1 ? count : this.#selected) - 1);
    } else if (this.#selected >= 0 && (event.key === "Enter" || (event.key === "Tab" && !event.shiftKey))) {
      event.preventDefault();
      this.#accept(this.#completions[this.#selected]);
    } else if (event.key === "Escape" && !count) {
      this.input.blur();
    } else if (["Escape", "Enter", "ArrowLeft", "ArrowRight", "Home", "End"].includes(event.key)) {
      this.#close();
    }
  }
}

/** @param {string} text */
export function searchBox(text) { return new SearchBox(text); }

/**
 * Explains a refused query, and puts the caret of the page's box at the error.
 * @param {import("./api.js").QueryError} error
 */
export function syntaxError({ query, position, detail, suggestion }) {
  // The server counts Unicode scalars, from 1.
  const before = [...query].slice(0, (position ?? 1) - 1).join("");
  const [wrong] = /^\S*/.exec(query.slice(before.length)) ?? [""];
  const input = /** @type {HTMLInputElement} */ (find("search"));
  input.setAttribute("aria-invalid", "true");
  input.setAttribute("aria-describedby", "syntax");
  input.focus();
  if (position && input.value === query) input.setSelectionRange(before.length, before.length);
  const cause = detail.replace(`at character ${position}: `, "").replace(`; try ${suggestion}`, "");
  const reason = make("p", null, `${cause.charAt(0).toUpperCase()}${cause.slice(1)}.`);
  return make("div", { id: "syntax", role: "alert" }, make("p", null, make("b", null, `Daybook cannot read ${position ? "the marked part of " : ""}this search.`)),
    position && make("pre", null, before, make("mark", null, wrong || " "), query.slice(before.length + wrong.length)),
    suggestion ? [make("p", null, "Did you mean ", make("code", null, suggestion), "?"), make("details", null, make("summary", null, "Why"), reason)] : reason);
}

/**
 * The members `read_as` and `hint` of a search's first page.
 * @param {import("./api.js").Row} page @param {import("./query.js").Query} query @returns {HTMLElement[]}
 */
export function queryRemark({ read_as: readAs, hint }, query) {
  // The server has corrected the text together with the terms of the chips.
  const base = bodyParameters(query).q === query.text.trim() ? query : withoutTerms(query);
  return [
    readAs && make("p", { class: "soft" }, "Searched for ", make("code", null, readAs), ". To find exactly what you typed, put it in double quotes."),
    hint && make("p", { class: "banner" }, make("span", null, make("b", null, "Hint:"), ` ${hint.message}.`),
      hint.query && make("a", { href: address({ ...base, text: hint.query }) }, "Search for ", make("code", null, hint.query))),
  ].filter(Boolean);
}
