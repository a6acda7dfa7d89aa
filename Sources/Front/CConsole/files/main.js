// Which page is shown, what stands in the header, and the keys.

import { Refusal, ask, session } from "./api.js";
import { showCluster, showHealth } from "./cluster.js";
import { copy, find, make, say } from "./dom.js";
import { showEvent } from "./event.js";
import { showEvents } from "./events.js";
import { showExport } from "./exports.js";
import { showChanges, showNotifications, showSinks } from "./lists.js";
import { isOut, onOutage, outage, tell } from "./outage.js";
import { showPeople } from "./people.js";
import { begin, isKnown, may } from "./session.js";
import { switchZone, zoneName } from "./time.js";

/** @type {{ name: string, title: string, needs: string, show: (parameters: URLSearchParams, signal: AbortSignal, rest: string) => Promise<void> }[]} */
const PAGES = [
  { name: "events", title: "Events", needs: "audit_events_fmp/index", show: showEvents },
  { name: "event", title: "", needs: "", show: (_, signal, id) => showEvent(id, signal) },
  { name: "cluster", title: "Cluster", needs: "", show: (_, signal) => showCluster(signal) },
  { name: "changes", title: "Changes", needs: "administration/replay", show: (_, signal) => showChanges(signal) },
  { name: "notifications", title: "Notifications", needs: "notifications/index", show: (_, signal) => showNotifications(signal) },
  { name: "sinks", title: "Sinks", needs: "sinks/index", show: (_, signal) => showSinks(signal) },
  { name: "people", title: "People", needs: "users/index", show: (_, signal) => showPeople(signal) },
  { name: "export", title: "Export", needs: "events/export", show: showExport },
];

let current = new AbortController();
let health = 0;

async function show() {
  const [path, query] = location.hash.slice(2).split("?");
  const [name, ...rest] = path.split("/");
  const page = PAGES.find((other) => other.name === name) ?? PAGES.find((other) => other.title && (!other.needs || may(other.needs))) ?? PAGES[2];
  // What an earlier page still asks for is not waited for any more.
  current.abort();
  current = new AbortController();
  const { signal } = current;
  for (const link of find("nav").querySelectorAll("a")) {
    const isHere = link.dataset.page === page.name || (page.name === "event" && link.dataset.page === "events");
    if (isHere) link.setAttribute("aria-current", "page"); else link.removeAttribute("aria-current");
    // On a telephone not all have room.
    if (isHere) link.scrollIntoView({ block: "nearest", inline: "nearest" });
  }
  scrollTo(0, 0);
  // What was there stays, dimmed, until the page puts its own in its place.
  for (const part of find("main").children) {
    part.classList.add("old");
    part.setAttribute("aria-busy", "true");
  }
  const shown = page.show(new URLSearchParams(query ?? ""), signal, decodeURIComponent(rest.join("/")));
  tell();
  try {
    await shown;
  } catch (error) {
    if (!signal.aborted) await fail(error, signal);
  }
}

/** Gives up a page that is loading, else goes back to the list. */
function leave() {
  const busy = find("main").querySelectorAll("[aria-busy]");
  if (busy.length) {
    current.abort();
    for (const part of busy) part.removeAttribute("aria-busy");
    document.getElementById("stopped")?.remove();
    find("main").prepend(make("p", { id: "stopped", class: "banner", role: "alert" }, "Stopped before the answer was there.", make("button", { onclick: show }, "Try again")));
  } else if (location.hash.startsWith("#/event/")) {
    history.back();
  } else {
    document.getElementById("restore")?.click();
  }
}

/** @param {unknown} error @param {AbortSignal} signal */
async function fail(error, signal) {
  const refusal = error instanceof Refusal ? error : new Refusal(-1, "", String(error));
  if (refusal.status === 503) await watchHealth();
  if (signal.aborted) return;
  // The page is drawn again as soon as the cluster answers.
  if (refusal.status === 503 && isOut()) {
    find("main").replaceChildren(outage());
    return tell();
  }
  const isPassing = [0, 503].includes(refusal.status);
  const title = refusal.status === 403 ? "You may not see this" : refusal.status === 404 && location.hash.startsWith("#/event/") ? "There is no such event"
    : refusal.status === 429 ? "Too many requests" : isPassing ? "Waiting for the cluster" : "That did not work";
  const text = make("p", null, refusal.message);
  find("main").replaceChildren(make("div", { class: "empty" }, make("h1", null, title), text,
    refusal.status === 403 && make("p", null, "An administrator gives permissions, on the page People."),
    refusal.requestID && make("p", null, "Request ", make("code", null, refusal.requestID)),
    make("p", { class: "actions" }, make("button", { onclick: show }, "Try again"),
      refusal.requestID && make("button", { onclick: () => copy(refusal.requestID, "Request ID") }, "Copy the request ID"))));
  if (!isPassing) return;
  let left = Math.max(refusal.patience, 3);
  const tick = setInterval(() => {
    if (signal.aborted) return clearInterval(tick);
    left -= 1;
    text.textContent = `${refusal.message} Next try in ${left} s.`;
    if (left <= 0) { clearInterval(tick); show(); }
    return undefined;
  }, 1000);
}

async function watchHealth() {
  clearTimeout(health);
  const place = find("health");
  try {
    showHealth(await ask("/v1/cluster"));
  } catch {
    place.replaceChildren(make("i", { class: "dot bad" }), make("span", null, "Not reached"));
  }
  place.hidden = false;
  health = setTimeout(watchWhenSeen, isOut() ? 3000 : 15000);
}

function watchWhenSeen() {
  if (!document.hidden && session.token) watchHealth(); else health = setTimeout(watchWhenSeen, 3000);
}

async function enter() {
  await begin();
  find("nav").replaceChildren(...PAGES.filter((page) => page.title && (!page.needs || may(page.needs)))
    .map((page) => make("a", { href: `#/${page.name}`, "data-page": page.name }, page.title)));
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

function nameZone() { find("zone").textContent = zoneName(); }

/** @type {Record<string, () => void>} */
const KEYS = {
  "/": () => document.getElementById("search")?.focus(),
  j: () => step(1), k: () => step(-1),
  l: () => /** @type {HTMLElement | null} */ (document.querySelector(".live"))?.click(),
  n: () => /** @type {HTMLElement | null} */ (document.querySelector("tr:focus .near a"))?.click(),
  t: () => find("zone").click(),
  "?": () => say("/ search, j and k rows, Enter opens, n neighbours, Esc stops or goes back, l live, t time zone"),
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
  if (event.reason instanceof Refusal) event.preventDefault();
  if (event.reason?.name !== "AbortError") say(String(event.reason?.message ?? event.reason));
});
// The address behind # names the page, and stays.
/** @type {HTMLElement} */ (document.querySelector(".skip")).onclick = (event) => { event.preventDefault(); find("main").focus(); };
find("zone").onclick = () => { switchZone(); nameZone(); show(); };
nameZone();
await enter();
onOutage(async () => {
  if (!isKnown()) await enter();
  const place = scrollY;
  await show();
  scrollTo(0, place);
});
addEventListener("hashchange", show);
watchHealth();
const releases = setInterval(() => { if (!document.hidden) watchRelease().catch(() => {}); }, 60000);
await show();
