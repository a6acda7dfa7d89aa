// The tabs, the sections of Settings, and the page that lists those sections.

import { find, make } from "./dom.js";
import { may } from "./session.js";

/**
 * A page is offered to those who have one of the permissions in `needs`. `also` names the pages that are reached from it.
 * @typedef {{ name: string, title: string, needs?: string[], also?: string[], purpose?: string }} Entry
 */

const RECORDING = ["tokens/create", "audit_events_fmp/create"];
const RETAINING = ["holds/index", "audit_events_fmp/erase", "compactions/index"];

/** @type {Entry[]} */
const SECTIONS = [
  { name: "people", title: "People", needs: ["users/index"], also: ["sign-in", "token"], purpose: "Choose which people and programs may use Daybook." },
  { name: "retention", title: "Retention", needs: RETAINING, purpose: "Choose how long events are kept, protect them from deletion, or erase personal data." },
  { name: "changes", title: "Changes", needs: ["administration/replay"], purpose: "See who changed settings, and who exported or erased events." },
  { name: "notifications", title: "Notifications", needs: ["notifications/index"], purpose: "See warnings from Daybook itself, such as an alert that could not be delivered." },
];

/** Of two entries with one title, the first that the user may see is the tab. @type {Entry[]} */
const TABS = [
  { name: "scripts", title: "Scripts", needs: ["audit_events_fmp/index"], also: ["script", "connect"] },
  { name: "events", title: "Events", needs: ["audit_events_fmp/index"], also: ["event", "export"] },
  { name: "export", title: "Events", needs: ["events/export"] },
  { name: "monitors", title: "Alerts", needs: ["monitors/index"] },
  { name: "cluster", title: "Cluster", also: ["sinks"] },
  { name: "settings", title: "Settings", also: SECTIONS.flatMap(({ name, also = [] }) => [name, ...also]) },
];

/**
 * Pages that load without a request that the server would refuse. Each needs one of these permissions.
 * @type {Record<string, string[]>}
 */
const GUARDED_PAGES = {
  export: ["events/export"],
  connect: RECORDING,
  welcome: [...RECORDING, "users/create", "applications/update"],
  retention: [...RETAINING, "holds/create", "compactions/create"],
  token: ["tokens/index"],
};

/** @param {string} page */
export const mayOpen = (page) => GUARDED_PAGES[page]?.some(may) ?? true;

/** @param {Entry[]} entries */
function offered(entries) {
  return entries.filter(({ needs }) => needs?.some(may) ?? true).filter((entry, index, all) => all.findIndex(({ title }) => title === entry.title) === index);
}

/** @param {Entry} entry @param {string} page */
const covers = ({ name, also }, page) => name === page || Boolean(also?.includes(page));

export function startPage() { return offered(TABS)[0].name; }

/**
 * The title and the sentence at the top of a section's page.
 * @param {string} name @returns {[title: string, purpose: string]}
 */
export function sectionHeading(name) {
  const { title = "", purpose = "" } = SECTIONS.find((section) => section.name === name) ?? {};
  return [title, purpose];
}

/**
 * Links that are there already stay, so that they keep the focus.
 * @param {HTMLElement} bar @param {Entry[]} entries @param {string} page
 */
function fillBar(bar, entries, page) {
  const links = entries.map(({ name, title }) => make("a", { href: `#/${name}` }, title));
  if (String(links) !== String([...bar.children])) bar.replaceChildren(...links);
  entries.forEach((entry, index) => {
    if (covers(entry, page)) bar.children[index].setAttribute("aria-current", "page"); else bar.children[index].removeAttribute("aria-current");
  });
}

/** @param {string} page the name of the one that is shown */
export function showNavigation(page) {
  fillBar(find("nav"), offered(TABS), page);
  fillBar(find("sections"), offered(SECTIONS), page);
  find("sections").hidden = !SECTIONS.some((section) => covers(section, page));
}

export async function showSettings() {
  document.title = "Settings – Daybook";
  find("main").replaceChildren(make("h1", null, "Settings"), make("ul", { class: "cards sections" }, offered(SECTIONS).map(({ name, title, purpose }) => (
    make("li", { class: "card" }, make("h2", null, make("a", { href: `#/${name}` }, title)), make("p", { class: "soft" }, purpose))))),
  offered(SECTIONS).length ? "" : make("p", { class: "lead" }, "Your access does not include any settings."),
  may("tokens/create") ? make("p", { class: "lead" }, "To record your first run, or to tell Daybook which time zone your servers use, open ", make("a", { href: "#/welcome" }, "First steps"), ".") : "");
}
