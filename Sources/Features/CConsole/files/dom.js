// Elements without markup: text of events is text, whatever it holds.

/**
 * @typedef {Record<string, unknown>} Properties
 * @typedef {Node | string | number | null | undefined | false} Child
 */

/**
 * Makes an element. Properties that begin with `on` are listeners; null and false leave an attribute out.
 * @param {string} tag
 * @param {Properties | null} [properties]
 * @param {(Child | Child[])[]} children
 * @returns {HTMLElement}
 */
export function make(tag, properties, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) {
      element.addEventListener(name.slice(2), /** @type {EventListener} */ (value));
    } else {
      element.setAttribute(name, value === true ? "" : String(value));
    }
  }
  element.append(.../** @type {(Node | string)[]} */ (present(children)));
  return element;
}

/** @param {(Child | Child[])[]} children */
function present(children) {
  return children.flat().filter((child) => child !== null && child !== undefined && child !== false)
    .map((child) => (child instanceof Node ? child : String(child)));
}

/**
 * Sets lengths of an element as shares of its parent's, from 0 to 1.
 * @param {HTMLElement} element @param {Partial<Record<"left" | "width" | "height", number>>} shares
 */
export function sized(element, shares) {
  for (const [name, share] of Object.entries(shares)) element.style.setProperty(name, `${(100 * share).toFixed(2)}%`);
  return element;
}

/**
 * The element with this id, which the page always has.
 * @param {string} id
 */
export function find(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`no element ${id}`);
  return element;
}

let silence = 0;

/**
 * Says something for some seconds, to screen readers too.
 * @param {string} text
 */
export function say(text) {
  find("said").textContent = text;
  clearTimeout(silence);
  silence = setTimeout(() => { find("said").textContent = ""; }, 5000);
}

/**
 * @param {string} text
 * @param {string} what
 */
export async function copy(text, what) {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
  } else {
    // Without HTTPS browsers have the older way alone.
    document.oncopy = (event) => { event.clipboardData?.setData("text/plain", text); event.preventDefault(); };
    const isCopied = document.execCommand("copy");
    document.oncopy = null;
    if (!isCopied) throw new Error("The browser does not let the page copy.");
  }
  say(`${what} copied`);
}

/**
 * Has the browser save a file.
 * @param {string} name
 * @param {BlobPart[]} parts
 */
export function offer(name, parts) {
  const url = URL.createObjectURL(new Blob(parts));
  make("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}

/**
 * A number of things: `plural(1, "event")` is "1 event".
 * @param {number} count
 * @param {string} thing
 */
export function plural(count, thing) {
  const things = /[^aeiou]y$/.test(thing) ? `${thing.slice(0, -1)}ies` : `${thing}s`;
  return `${count.toLocaleString("en")} ${count === 1 ? thing : things}`;
}

/**
 * A text whose durations, such as "1 min 48 s", each stay on one line.
 * @param {string} text
 */
export function withWholeDurations(text) {
  return text.split(/(\b\d[\d.]* (?:ms|s|min|h|d)\b(?: \d+ (?:s|min|h)\b)?)/).map((part, index) => (index % 2 ? make("span", { class: "unbroken" }, part) : part));
}
