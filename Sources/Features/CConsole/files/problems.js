// The four problems of scripts: their names, their rows, and dismissing them.

import { ask } from "./api.js";
import { make, plural, withWholeDurations } from "./dom.js";
import { eventAddress } from "./rows.js";
import { linkedRow, nameOf, placeOf } from "./script-data.js";
import { identity, runsAddress, scriptAddress, scriptKey } from "./script-links.js";
import { may } from "./session.js";
import { clock, day, fromField, moment, today, whole } from "./time.js";

/**
 * @typedef {import("./api.js").Row} Row
 * @typedef {{ script: Row, problem: string, details: Row[] }} Finding one problem of one script, on all its hosts
 */

/** @type {Record<string, { label: string, tone: string, meaning: string }>} */
export const PROBLEMS = {
  failing: { label: "Failing", tone: "bad", meaning: "the last run on a host failed" },
  overdue: { label: "Did not run", tone: "bad", meaning: "an expected run is missing" },
  hung: { label: "Hanging", tone: "warn", meaning: "a run should have finished long ago" },
  slower: { label: "Slower", tone: "warn", meaning: "runs take much longer than before" },
};
/** Hosts or open runs of one problem that a list of all scripts shows. The script's page has the others. */
const DETAILS_IN_LIST = 2;
/** The server lists no more than these. */
const DETAILS_OF_SERVER = 20;

/** @param {string} problem */
export function problemBadge(problem) {
  return make("span", { class: `tag ${PROBLEMS[problem]?.tone ?? ""}` }, PROBLEMS[problem]?.label ?? problem);
}

/** @param {string} time */
export function timeElement(time) { return make("time", { datetime: time, title: whole(time) }, timeText(time)); }

/** @param {string} time today's is named so, because a bare clock time beside durations reads as one */
export function timeText(time) {
  const name = day(time) === day(new Date()) ? "today" : day(time) === day(new Date(Date.parse(fromField(today())) - 1)) && "yesterday";
  return name ? `${name}, ${clock(time).slice(0, 5)}` : moment(time);
}

/**
 * @param {Row[]} scripts @param {"details" | "dismissed"} member @param {string} [only] a problem
 * @returns {Finding[]} in the order of `PROBLEMS`
 */
export function findings(scripts, member, only = "") {
  return Object.keys(PROBLEMS).filter((problem) => !only || problem === only).flatMap((problem) => scripts
    .map((script) => ({ script, problem, details: (script[member] ?? []).filter((/** @type {Row} */ detail) => detail.problem === problem) }))
    .filter((finding) => finding.details.length > 0));
}

/**
 * Dismisses each of these details for its own host.
 * @param {Row} script @param {Row[]} details
 */
export async function dismissDetails(script, details) {
  for (const { problem, sequence, scope, host_name: host } of details) {
    await ask("/v1/scripts/dismiss", { body: { ...identity(script), problem, sequence, host_name: scope === "host" ? host : undefined } });
  }
}

/**
 * What dismissing them means from now on.
 * @param {Row[]} details of one problem
 */
export function dismissalEffect(details) {
  const [{ problem }] = details;
  return problem === "slower" ? "The problem stays hidden for 28 days." : problem === "overdue" ? "The problem is shown again if another run is missed." : "The problem is shown again if it happens in a later run.";
}

/** The problems on a page. It remembers what the reader has unfolded, and the last dismissal. */
export class ProblemList {
  /** Offers to undo the last dismissal. It belongs outside the part of the page that `reload` replaces. */
  undoBanner = make("p", { class: "banner", role: "status", hidden: true });
  namesApplications = false;
  #showsDismissed = false;
  #reload;
  #namesScripts;

  /** @param {() => Promise<void>} reload @param {boolean} namesScripts false on the page of one script */
  constructor(reload, namesScripts) {
    this.#reload = reload;
    this.#namesScripts = namesScripts;
  }

  /** @param {Finding[]} open */
  table(open) { return open.length > 0 && this.#table(open, false); }

  /** @param {Finding[]} dismissed */
  dismissed(dismissed) {
    const remember = (/** @type {Event} */ event) => { this.#showsDismissed = /** @type {HTMLDetailsElement} */ (event.target).open; };
    return dismissed.length > 0 && make("details", { id: "dismissed", open: this.#showsDismissed, ontoggle: remember },
      make("summary", { "data-key": "dismissed" }, plural(dismissed.length, "dismissed problem")), this.#table(dismissed, true));
  }

  /** @param {Finding[]} list @param {boolean} isDismissed */
  #table(list, isDismissed) {
    return make("table", { class: "dense problems", id: isDismissed ? null : "problems", "aria-label": isDismissed ? "Dismissed problems" : "Problems" },
      make("tbody", null, list.map((finding) => this.#row(finding, isDismissed))));
  }

  /** @param {Finding} finding @param {boolean} isDismissed */
  #row(finding, isDismissed) {
    const { script, problem, details } = finding;
    const key = `${problem} ${isDismissed} ${scriptKey(script)}`;
    const shown = this.#namesScripts ? details.slice(0, DETAILS_IN_LIST) : details;
    const hidden = details.length - shown.length;
    const isCut = details.length >= DETAILS_OF_SERVER && (isDismissed || script.more_details > 0);
    const verb = isDismissed ? "Undo" : "Dismiss";
    const target = this.#namesScripts ? scriptAddress(script) : details[0].unique_id ? eventAddress(details[0].unique_id) : runsAddress(script);
    return linkedRow(key, target, make("td", { class: "kind" }, problemBadge(problem)),
      this.#namesScripts && make("td", { class: "who" }, make("a", { href: target, title: script.script_name }, nameOf(script.script_name)),
        make("small", { class: this.namesApplications ? null : "optional" }, placeOf(script, this.namesApplications))),
      make("td", { class: "what" }, shown.map(explanation),
        hidden > 0 && make("a", { href: target }, `and ${isCut ? "at least " : ""}${hidden.toLocaleString("en")} more`),
        !hidden && isCut && make("p", { class: "soft" }, `These are the newest ${DETAILS_OF_SERVER}. There may be more.`)),
      make("td", { class: "act" }, may("scripts/dismiss") && make("button", {
        class: "quiet", "data-key": `${verb} ${key}`, "aria-label": `${verb}: ${describe(finding)}`, title: isDismissed ? null : "Hide this problem for everybody",
        onclick: () => (isDismissed ? this.#undo(finding) : this.#dismiss(finding)),
      }, verb)));
  }

  /** @param {Finding} finding */
  async #dismiss(finding) {
    await dismissDetails(finding.script, finding.details);
    const undo = make("button", { onclick: () => this.#undo(finding) }, "Undo");
    this.undoBanner.replaceChildren(make("span", null, "Dismissed for everybody: ", make("bdi", null, describe(finding)), ". ",
      dismissalEffect(finding.details), finding.details.length >= DETAILS_OF_SERVER && ` Only the newest ${DETAILS_OF_SERVER} were dismissed.`), undo);
    if (finding.problem === "overdue") undo.before(make("button", { onclick: () => this.#retire(finding) }, "Stop watching"));
    this.undoBanner.hidden = false;
    undo.focus();
    await this.#reload();
  }

  /** @param {Finding} finding a missed run that has just been dismissed */
  async #retire(finding) {
    const { script, details } = finding;
    for (const { host_name: host } of details) await ask("/v1/scripts/retire", { body: { ...identity(script), host_name: host } });
    const both = [...details.map((detail) => ({ ...detail, scope: "retirement" })), ...details];
    const undo = make("button", { onclick: () => this.#undo({ ...finding, details: both }) }, "Undo");
    const hosts = new Intl.ListFormat("en-GB").format(details.map((detail) => detail.host_name));
    this.undoBanner.replaceChildren(make("span", null, "Daybook no longer watches ", make("bdi", null, script.script_name), " on ", make("bdi", null, hosts), " until it runs there again."), undo);
    undo.focus();
    await this.#reload();
  }

  /** @param {Finding} finding */
  async #undo({ script, problem, details }) {
    for (const { scope, host_name: host } of details) {
      if (scope === "retirement") await ask("/v1/scripts/unretire", { body: { ...identity(script), host_name: host } });
      else await ask("/v1/scripts/undismiss", { body: { ...identity(script), problem, host_name: scope === "host" ? host : undefined } });
    }
    this.undoBanner.hidden = true;
    await this.#reload();
  }
}

/** @param {Finding} finding */
function describe({ script, problem }) { return `${script.script_name} (${PROBLEMS[problem].label.toLowerCase()})`; }

/**
 * What is wrong, since when and where, with a link to the run.
 * @param {Row} detail
 */
function explanation({ problem, message, since, due_at: due, host_name: host, unique_id: id }) {
  const needsHost = host && !message.includes(` on ${host}`);
  return make("p", null, make("span", { class: "sentence" }, withWholeDurations(message)), make("small", null, due ? "Due " : "Since ", timeElement(due ?? since), needsHost ? [" on ", nameOf(host)] : null,
    id ? [" · ", make("a", { href: eventAddress(id) }, problem === "overdue" ? "Open the last run" : "Open the run")] : null));
}
