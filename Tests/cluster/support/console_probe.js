// Watches the console from inside its page, for other_browsers.py.

"use strict";

const errors = [];
const stacks = [];
let pending = 0;

addEventListener("error", (event) => errors.push(`${event.message} at ${event.filename}:${event.lineno}`));
addEventListener("securitypolicyviolation", (event) => errors.push(`${event.violatedDirective} forbids ${event.blockedURI}`));
// The console prevents the default for cancelled and refused requests.
addEventListener("unhandledrejection", (event) => event.defaultPrevented || errors.push(`${event.reason} at ${event.reason?.stack}`));

for (const [owner, name] of [[window, "fetch"], [Response.prototype, "json"], [Response.prototype, "text"]]) {
  const original = owner[name];
  owner[name] = function (...given) {
    pending += 1;
    return original.apply(this, given).finally(() => { pending -= 1; });
  };
}

const { showModal } = HTMLDialogElement.prototype;
HTMLDialogElement.prototype.showModal = function () {
  stacks.push(new Error().stack);
  showModal.call(this);
};

const all = (selector) => [...document.querySelectorAll(selector)].filter((element) => element.checkVisibility({ visibilityProperty: true }));
const nextFrame = () => new Promise((done) => { requestAnimationFrame(() => setTimeout(done)); });

/** Buttons that do the same in different rows are of one kind. */
function kindOf(button) {
  const isValue = button.closest(".facet, .bars");
  const columns = button.closest("table")?.tHead?.textContent;
  return [button.parentElement.closest("[id]")?.id, columns, button.className, isValue ? "" : button.textContent].join("|");
}

function faults() {
  const text = document.body.innerText;
  return [
    ...errors.splice(0),
    ...all("#failure, #old-browser").map((part) => part.textContent),
    ...text.match(/.*(\bundefined\b|\bNaN\b|Invalid Date|\[object |(Type|Range|Reference|Syntax)Error).*/g) ?? [],
    ...all("html, dialog").filter((part) => part.scrollWidth > part.clientWidth).map((part) => `${part.localName} is too wide`),
    ...all("body, dialog").filter((part) => getComputedStyle(part).backgroundColor === "rgba(0, 0, 0, 0)").map((part) => `${part.localName} is transparent`),
  ];
}

window.probe = {
  open(address) {
    for (const dialog of all("dialog")) dialog.close();
    history.replaceState(null, "", address);
    dispatchEvent(new HashChangeEvent("hashchange"));
  },

  unfold() {
    for (const part of document.querySelectorAll("details")) {
      // Of those with one name, only one could be open.
      part.removeAttribute("name");
      part.open = true;
    }
  },

  /** The first button of a kind that is not among `pressed`, with that kind. */
  nextButton(pressed) {
    this.unfold();
    const button = all("main button:enabled").find((one) => !pressed.includes(kindOf(one)));
    return button ? [button, kindOf(button)] : null;
  },

  /** Waits for a frame without requests, and returns what has happened since the last report. */
  async report() {
    for (let isBusy = true; isBusy;) {
      isBusy = pending > 0;
      await nextFrame();
      isBusy ||= pending > 0 || (all("main > [aria-busy]").length > 0 && !all("dialog").length);
    }
    return { faults: faults(), stacks: stacks.splice(0) };
  },
};
