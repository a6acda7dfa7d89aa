// Who uses the console. The token lives as long as the tab, or with "Remember me" as long as its session.

import { Refusal, ask, session } from "./api.js";
import { find, make } from "./dom.js";

/** @type {Record<string, any>} */
let self = {};
/** @type {Promise<void> | null} */
let open = null;

session.token = sessionStorage.getItem("token") ?? localStorage.getItem("token") ?? "";
session.login = () => (open ??= login().finally(() => { open = null; }));

/** What the token may do, by `resource/action`. While nobody knows, everything may be tried. */
export function may(/** @type {string} */ permission) { return self.permissions?.includes(permission) ?? !isKnown(); }

/** Whether the gateway has said who this is: without a majority of the nodes it does not. */
export function isKnown() { return self.id !== undefined; }

export function who() { return self; }

export async function begin() {
  if (!session.token) await session.login();
  const known = sessionStorage.getItem("self");
  if (known) {
    // The page need not wait for what was true a moment ago.
    self = JSON.parse(known);
    learn().then(() => { if (String(self.permissions) !== String(JSON.parse(known).permissions)) location.reload(); }, () => {});
  } else {
    await learn().catch((error) => { if (!(error instanceof Refusal) || error.status !== 503) throw error; });
  }
  const user = find("user");
  user.textContent = self.name || self.email || "Token";
  user.hidden = false;
  user.onclick = end;
}

async function learn() {
  self = await ask("/v1/self");
  sessionStorage.setItem("self", JSON.stringify(self));
}

async function end() {
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "leave" },
    make("h1", { id: "leave" }, `You are ${self.name || self.email || "known by a token"}`),
    make("p", { class: "soft" }, self.application ? `For the application ${self.application}.` : "For the whole cluster."),
    make("form", { method: "dialog", class: "actions" },
      make("button", { value: "out", class: "main" }, "Log out"), make("button", { value: "" }, "Stay"))));
  document.body.append(dialog);
  dialog.showModal();
  dialog.addEventListener("close", async () => {
    dialog.remove();
    if (dialog.returnValue !== "out") return;
    if (self.kind === "session") await ask("/api/v1/sessions/delete", { body: { token: session.token } }).catch(() => {});
    keep("", false);
    location.reload();
  });
}

/** @param {string} token @param {boolean} remembers */
function keep(token, remembers) {
  session.token = token;
  sessionStorage.removeItem("self");
  sessionStorage.setItem("token", token);
  if (remembers) localStorage.setItem("token", token); else localStorage.removeItem("token");
}

/** Asks in a dialog over the page, so that nothing there is lost, until somebody is let in. */
async function login() {
  const settings = await fetch("/console/settings.json").then((answer) => answer.json()).catch(() => ({}));
  const isOver = session.token !== "";
  /** @param {string} name @param {string} type @param {string} label @param {string} [value] */
  const field = (name, type, label, value = "") => make("div", null,
    make("label", { for: `login-${name}` }, label),
    make("input", { id: `login-${name}`, name, type, value, autocomplete: name === "email" ? "username" : "current-password" }));
  const fault = make("p", { class: "bad", role: "alert" });
  const people = make("div", null, field("email", "email", "E-mail address"), field("password", "password", "Password"),
    !settings.application && field("application", "text", "Application"),
    make("label", null, make("input", { type: "checkbox", name: "remember" }), " Remember me"));
  const programs = make("div", { hidden: true }, field("token", "password", "Token"));
  const other = make("button", { type: "button", class: "link" }, "Use a token");
  other.onclick = () => {
    [people.hidden, programs.hidden] = [programs.hidden, people.hidden];
    // The browser would refuse to submit an invalid address, and say nothing because the field is hidden.
    form.noValidate = Boolean(people.hidden);
    other.textContent = people.hidden ? "Use an e-mail address" : "Use a token";
    /** @type {HTMLInputElement | null} */ (form.querySelector("div:not([hidden]) > div input"))?.focus();
  };
  const form = /** @type {HTMLFormElement} */ (make("form", null, people, programs, fault,
    make("div", { class: "actions" }, make("button", { class: "main" }, "Log in"), other)));
  const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "login" },
    make("h1", { id: "login" }, isOver ? "Your session is over" : "Log in to Daybook"),
    isOver && make("p", { class: "soft" }, "The page goes on where it was."), form));
  dialog.addEventListener("cancel", (event) => event.preventDefault());
  document.body.append(dialog);
  dialog.showModal();
  await new Promise((done) => {
    form.onsubmit = async (event) => {
      event.preventDefault();
      const given = Object.fromEntries(new FormData(form));
      fault.textContent = "";
      try {
        const token = people.hidden
          ? await check(String(given.token).trim())
          : await enter({ application: settings.application, ...given, remember_me: given.remember === "on" });
        keep(token, given.remember === "on");
        done(undefined);
      } catch (error) {
        fault.textContent = error instanceof Error ? error.message : String(error);
      }
    };
  });
  dialog.remove();
}

/** @param {string} token */
async function check(token) {
  const headers = { Authorization: `Bearer ${token}` };
  let answer = await fetch("/v1/self", { headers });
  // Without a majority it is this that still answers.
  if (answer.status === 503) answer = await fetch("/v1/cluster", { headers });
  if (!answer.ok) throw new Refusal(answer.status, "", "This is no token that is valid.");
  return token;
}

/** @param {Record<string, unknown>} given */
async function enter(given) {
  const { email, password, application, remember_me } = given;
  const text = new TextEncoder().encode(JSON.stringify({ email, password, application, remember_me }));
  const answer = await fetch("/api/v1/sessions/create", {
    method: "POST", headers: { "Content-Type": "text/plain" }, body: btoa(String.fromCharCode(...text)),
  });
  const body = await answer.json();
  if (!answer.ok) throw new Refusal(answer.status, body.status, body.message);
  return body.data.token;
}
