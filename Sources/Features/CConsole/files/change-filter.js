// What the Changes page looks for: in its address, in its form, and as conditions of a replay.

import { make } from "./dom.js";
import { timeField } from "./time-field.js";

/**
 * `since` and `until` are recording times. With `all`, logins and recorded reads are shown too. `token` is the ID of their writer.
 * @typedef {{ search: string, kind: string, application: string, token: string, since: string, until: string, all: boolean }} Filter
 */

/**
 * The kinds of change, each with its label and the patterns of its actions.
 * @type {Record<string, string[]>}
 */
const KINDS = {
  access: ["Users, tokens and roles", "users/*", "tokens/create", "tokens/revoke", "roles/*", "sso/*"],
  applications: ["Applications", "applications/*"],
  logins: ["Logins, also failed ones", "sessions/*", "tokens/refuse"],
  erasures: ["Erasures and retention", "audit_events_fmp/erase", "audit_events_fmp/remove", "cluster/decline_erasures", "compactions/*", "retention/*"],
  holds: ["Holds", "holds/*", "case_holds/*"],
  monitors: ["Monitors and alerts", "monitors/*", "incidents/*", "scripts/*", "alerts/*", "mail/*", "notifications/*"],
  sinks: ["Sinks and subscriptions", "sinks/*", "subscriptions/*"],
  exports: ["Exports and recorded backups", "events/export", "cluster/backup", "backups/*"],
  cluster: ["Server and cluster", "cluster/*", "members/*", "nodes/*"],
};

/** @param {URLSearchParams} parameters @returns {Filter} */
export function readFilter(parameters) {
  const [search, kind, application, token] = ["search", "kind", "application", "token"].map((name) => parameters.get(name) ?? "");
  const [since, until] = ["since", "until"].map((name) => new Date(parameters.get(name) ?? "").toJSON() ?? "");
  return { search, kind: Object.hasOwn(KINDS, kind) ? kind : "", application, token, since, until, all: parameters.has("all") };
}

/** @param {Filter} filter */
export const isFiltered = ({ search, kind, application, token, since, until }) => Boolean(search || token || kind || application || since || until);

/** @param {Record<string, unknown>} values */
const given = (values) => new URLSearchParams(Object.entries(values).filter(([, value]) => value).map(([name, value]) => [name, String(value)]));

/**
 * The parameters of a replay. An administrative record has its action where an event has its unique ID.
 * @param {Filter} filter
 */
export function conditions({ search, kind, application, token, since, until }) {
  const q = kind && `id:(${KINDS[kind].slice(1).join(" OR ")})`;
  return given({ resource: "administration", "search.term": search, q, application, written_by: token, recorded_since: since, recorded_until: until });
}

/** @param {Filter} filter @param {string[]} applications slugs */
export function filterForm(filter, applications) {
  const apply = (/** @type {Event} */ event) => {
    event.preventDefault();
    const typed = new FormData(form);
    const text = given({ ...Object.fromEntries(typed), search: String(typed.get("search")).trim() }).toString();
    const target = `#/changes${text && `?${text}`}`;
    if (target === location.hash) dispatchEvent(new HashChangeEvent("hashchange")); else location.hash = target;
  };
  const onchange = () => form.requestSubmit();
  /** @param {"kind" | "application"} name @param {string} label @param {string[][]} options */
  const choice = (name, label, options) => make("select", { name, id: `changes-${name}`, "aria-label": label, class: filter[name] && "chosen", onchange },
    options.map(([value, text]) => make("option", { value, selected: value === filter[name] }, text)));
  const slugs = [...new Set([...applications, filter.application])].filter(Boolean).sort();
  const form = /** @type {HTMLFormElement} */ (make("form", { class: "query change-filter", role: "search", onsubmit: apply },
    make("span", { class: "searchbox" }, make("input", { id: "search", name: "search", type: "search", value: filter.search, maxlength: 255, autocomplete: "off",
      placeholder: "Name, IP address or text", "aria-label": "Search changes" })),
    choice("kind", "Kind of change", [["", "All kinds"], ...Object.entries(KINDS).map(([kind, [label]]) => [kind, label])]),
    choice("application", "Application", [["", "All applications"], ...slugs.map((slug) => [slug, slug])]),
    make("div", { class: "period" }, timeField("since", "From", { value: filter.since }).element,
      timeField("until", "To", { value: filter.until, isEnd: true }).element, make("button", { id: "changes-apply" }, "Search")),
    make("div", { class: "shortcuts" },
      make("label", null, make("input", { type: "checkbox", name: "all", id: "changes-all", checked: filter.all, onchange }), " Also show routine entries, such as logins"),
      filter.token && make("label", null, make("input", { type: "checkbox", name: "token", value: filter.token, checked: true, onchange }), ` Only by the token ${filter.token}`),
      isFiltered(filter) && make("a", { href: "#/changes" }, "Show all changes"))));
  return form;
}
