// Which page is shown, what stands in the header, and the keys.

import { Refusal, ask, session, settings } from "./api.js";
import { showChanges } from "./changes.js";
import { showCluster } from "./cluster.js";
import { showConnect } from "./connect.js";
import { copy, find, make, say } from "./dom.js";
import { showEvent } from "./event.js";
import { showEvents } from "./events.js";
import { showExport } from "./exports.js";
import { showHealth, showTrouble } from "./health.js";
import { showMonitors } from "./monitors.js";
import { mayOpen, showNavigation, showSettings, startPage } from "./navigation.js";
import { showNotifications } from "./notifications.js";
import { isOut, onOutage, outage, tell } from "./outage.js";
import { showPeople } from "./people.js";
import { watchProblemCount } from "./problem-count.js";
import { showProvider } from "./provider.js";
import { showRetention } from "./retention.js";
import { showScript } from "./script.js";
import { showScripts } from "./scripts.js";
import { begin, isKnown, who } from "./session.js";
import { duration, switchZone, zoneName } from "./time.js";
import { guardSearchBoxes } from "./token-text.js";
import { showToken } from "./token.js";
import { beginVisit } from "./visits.js";
import { showWelcome } from "./welcome.js";

/**
 * The pages, by the name in their address. navigation.js says which tab each belongs to.
 * @type {Record<string, (parameters: URLSearchParams, signal: AbortSignal, rest: string) => Promise<void>>}
 */
const PAGES = {
  scripts: showScripts,
  script: showScript,
  connect: showConnect,
  events: showEvents,
  event: (_, signal, id) => showEvent(decodeURIComponent(id), signal),
  export: showExport,
  monitors: showMonitors,
  settings: showSettings,
  people: (_, signal) => showPeople(signal),
  token: (_, signal, id) => showToken(id, signal),
  "sign-in": (_, signal) => showProvider(signal),
  retention: showRetention,
  changes: showChanges,
  sinks: (_, signal) => showCluster(signal),
  notifications: (_, signal) => showNotifications(signal),
  cluster: (_, signal) => showCluster(signal),
  welcome: showWelcome,
};

const NO_ACCESS = "Your access does not include this page.";

let current = new AbortController();
let health = 0;

async function show() {
  const [path, ...query] = location.hash.slice(2).split("?");
  const [name, ...rest] = path.split("/");
  const page = Object.hasOwn(PAGES, name) ? name : startPage();
  // What an earlier page still asks for is not waited for any more.
  current.abort();
  current = new AbortController();
  const { signal } = current;
  showNavigation(page);
  const endVisit = beginVisit();
  // What was there stays, dimmed, until the page puts its own in its place.
  for (const part of find("main").children) {
    part.classList.add("old");
    part.setAttribute("aria-busy", "true");
  }
  try {
    if (!mayOpen(page)) throw new Refusal(403, "", NO_ACCESS);
    const shown = PAGES[page](new URLSearchParams(query.join("?")), signal, rest.join("/"));
    tell();
    await shown;
  } catch (error) {
    if (!signal.aborted) await fail(error, signal);
  }
  endVisit();
}

/** Gives up a page that is loading, else goes back to the list. */
function leave() {
  const busy = find("main").querySelectorAll("[aria-busy]");
  if (busy.length) {
    current.abort();
    for (const part of busy) part.removeAttribute("aria-busy");
    document.getElementById("stopped")?.remove();
    find("main").prepend(make("p", { id: "stopped", class: "banner", role: "alert" }, "Stopped before the page had loaded.", make("button", { onclick: show }, "Try again")));
  } else if (location.hash.startsWith("#/event/")) {
    history.back();
  } else {
    document.getElementById("restore")?.click();
  }
}

/** @param {unknown} error @param {AbortSignal} signal */
async function fail(error, signal) {
  const refusal = error instanceof Refusal ? error : new Refusal(-1, "", error instanceof URIError ? "The address of this page is not valid." : String(error));
  if (refusal.status === 503) await watchHealth();
  if (signal.aborted) return;
  // The page is drawn again as soon as the cluster answers.
  if (refusal.status === 503 && isOut()) {
    find("main").replaceChildren(outage());
    return tell();
  }
  const isPassing = [0, 503].includes(refusal.status);
  const isNoEvent = refusal.status === 404 && location.hash.startsWith("#/event/");
  const requestID = refusal.status !== 403 && !isNoEvent && refusal.requestID;
  const title = refusal.status === 403 ? "You may not see this" : isNoEvent ? "There is no such event"
    : refusal.status === 429 ? "Too many requests" : isPassing ? "Waiting for the server" : "That did not work";
  const text = make("p", null, who().email && refusal.message.startsWith("The token does not hold") ? NO_ACCESS : refusal.message.replace("this unique_id", "this ID"));
  find("main").replaceChildren(make("div", { class: "empty", id: "failure" }, make("h1", null, title), text,
    refusal.status === 403 && make("p", null, "An administrator can give you access under Settings > People."),
    requestID && make("p", null, "If you ask for help, quote this request ID: ", make("code", null, requestID)),
    make("p", { class: "actions" }, make("button", { onclick: show }, "Try again"),
      requestID && make("button", { onclick: () => copy(requestID, "Request ID") }, "Copy the request ID"))));
  if (!isPassing) return;
  let left = Math.max(refusal.patience, 3);
  const tick = setInterval(() => {
    if (signal.aborted) return clearInterval(tick);
    left -= 1;
    text.textContent = `${refusal.message} Next try in ${duration(left)}.`;
    if (left <= 0) { clearInterval(tick); show(); }
    return undefined;
  }, 1000);
}

async function watchHealth() {
  clearTimeout(health);
  try {
    showHealth(await ask("/v1/cluster"));
  } catch (error) {
    const isRefused = error instanceof Refusal && error.status >= 400 && error.status < 500;
    showTrouble("bad", isRefused ? "" : error instanceof Refusal && error.code === "not-ready" ? "Not accepting events" : "Daybook does not respond");
  }
  clearTimeout(health);
  health = setTimeout(watchWhenSeen, isOut() ? 3000 : 15000);
}

function watchWhenSeen() {
  if (!document.hidden && session.token) watchHealth(); else health = setTimeout(watchWhenSeen, 3000);
}

/** A page may be open for weeks: it says when the gateway has another release than it. */
async function watchRelease() {
  const build = new URL(".", import.meta.url).pathname;
  const page = await (await fetch(location.pathname, { cache: "no-store" })).text();
  if (page.includes("main.js") && !page.includes(/** @type {string} */ (build.split("/").at(-2)))) {
    clearInterval(releases);
    find("zone").before(make("button", { class: "main", onclick: () => location.reload() }, "Daybook was updated: reload"));
  }
}

/**
 * A banner above every page.
 * @param {string} id @param {string} title @param {string} text
 */
function announce(id, title, text) { find("outage").before(make("p", { id, class: "announcement", role: "status" }, make("b", null, title), ` ${text}`)); }

function nameZone() { find("zone").textContent = zoneName(); }

/** @type {Record<string, () => void>} */
const KEYS = {
  "/": () => document.getElementById("search")?.focus(),
  j: () => step(1), k: () => step(-1),
  l: () => /** @type {HTMLElement | null} */ (document.querySelector(".live"))?.click(),
  n: () => /** @type {HTMLElement | null} */ (document.querySelector("tr:focus .near a"))?.click(),
  t: () => find("zone").click(),
  "?": () => say("Keys: / search · j, k select a row · Enter open it · n events around it · Esc stop or go back · l live · t time zone"),
  Escape: leave,
};

/** @param {number} by */
function step(by) {
  const rows = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("tr[tabindex]")]);
  const place = rows.indexOf(/** @type {HTMLElement} */ (document.activeElement));
  rows[Math.max(0, Math.min(rows.length - 1, place + by))]?.focus();
}

addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof HTMLElement && event.target.closest("input, select, textarea, dialog");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey || !KEYS[event.key]) return;
  event.preventDefault();
  KEYS[event.key]();
});
// What a button asked for and did not get is said, too.
addEventListener("unhandledrejection", (event) => {
  // Leaving a page cancels its requests, which is no error.
  const isCancelled = event.reason?.name === "AbortError";
  if (isCancelled || event.reason instanceof Refusal) event.preventDefault();
  if (!isCancelled) say(String(event.reason?.message ?? event.reason));
});
// The address behind # names the page, and stays.
/** @type {HTMLElement} */ (document.querySelector(".skip")).onclick = (event) => { event.preventDefault(); find("main").focus(); };
find("zone").onclick = () => { switchZone(); nameZone(); show(); };
addEventListener("zonerejected", (event) => {
  announce("zone-unknown", "Times are shown in UTC.", `The server does not know your time zone, ${/** @type {CustomEvent} */ (event).detail}. Update its tzdata package and restart it.`);
  nameZone();
  show();
});
nameZone();
guardSearchBoxes();
settings().then(({ demo }) => {
  if (demo === "true") announce("demo", "This is a demo.", "The events are generated samples. Everything, including what you add, is deleted when the demo stops.");
});
await begin();
onOutage(async () => {
  if (!isKnown()) await begin();
  await show();
});
addEventListener("hashchange", show);
addEventListener("login", () => {
  watchHealth();
  if (document.getElementById("failure")) show();
});
watchHealth();
watchProblemCount();
const releases = setInterval(() => { if (!document.hidden) watchRelease().catch(() => {}); }, 60000);
await show();
