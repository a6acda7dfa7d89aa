// The Cluster tab: the cluster's state and findings, its figures, and the details behind them.

import { ask, session, settings } from "./api.js";
import { backupList } from "./backups.js";
import { tilesSection } from "./cluster-tiles.js";
import { compactionSection, spaceDetails } from "./compaction-section.js";
import { find, make } from "./dom.js";
import { acceptsEvents, dotStyle, summaryOf, tasks } from "./findings.js";
import { pause, withCode } from "./forms.js";
import { showHealth } from "./health.js";
import { hostSteps } from "./host-steps.js";
import { connections, hostCards } from "./hosts.js";
import { logSection } from "./log-picture.js";
import { ownProblemsSection } from "./own-problems.js";
import { readersSection } from "./readers.js";
import { updateChildren } from "./refresh.js";
import { may, who } from "./session.js";
import { clock } from "./time.js";

/** @typedef {import("./api.js").Row} Row @typedef {import("./dom.js").Child} Child */

const REFRESH_MILLISECONDS = 2000;
/** A status that takes longer makes the page say that it is out of date. */
const TIMEOUT_MILLISECONDS = 8000;

/** The pages with details of the findings whose names begin so. */
const PAGES = [{ prefix: "mail-failing", permission: "monitors/index", href: "#/monitors" },
  ...["mail-", "notifications-"].map((prefix) => ({ prefix, permission: "notifications/index", href: "#/notifications" }))];

/** @param {AbortSignal} signal */
export async function showCluster(signal) {
  document.title = "Cluster – Daybook";
  const { cluster: publicID, demo } = await settings();
  const [tiles, log, compactions, readers, ownProblems] = [tilesSection(signal), logSection(signal), compactionSection(signal), readersSection(signal), ownProblemsSection()];
  const [status, hosts] = [make("div", { id: "status" }), make("div", { id: "hosts" })];
  const details = detailsSection([
    ["host-steps", "Add or replace a host", (cluster) => hostSteps(cluster, demo === "true")],
    ["connections", "Connections", connections], ["segments", "Segments", log.details], ["reader-details", "All readers", readers.details],
    ["space", "Disk space", spaceDetails], ["backups", "Backups", backupList], ["own-problems", "If Daybook has a problem", ownProblems],
    ["version", "Version", (cluster) => make("p", null, `Version ${cluster.version}. `, upgradeText(cluster), publicID ? ` Public ID: ${publicID}` : "")]]);
  const figures = make("div", { class: "stack" }, tiles.element, hosts, log.element, make("div", { class: "halves" }, readers.element, compactions.element), details.element);
  const page = make("div", { id: "cluster", class: "admin stack" }, status, figures);
  let [cluster, shownAt, isReading] = [/** @type {Row} */ ({}), new Date(), false];

  function draw() {
    updateChildren(hosts, hostCards(cluster, tasks(cluster), demo === "true"));
    for (const section of [tiles, readers, compactions, details]) section.draw(cluster);
    log.draw(cluster, readers.list(cluster));
  }
  function markOutdated() {
    updateChildren(status, headline("bad", `This server has not responded since ${clock(shownAt)}`), make("p", { class: "soft" }, "The cluster's state is unknown."));
    figures.hidden = true;
  }

  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if ((isFirst || !document.hidden) && session.token) {
      const timer = setTimeout(markOutdated, TIMEOUT_MILLISECONDS);
      cluster = await ask("/v1/cluster", { signal }).finally(() => clearTimeout(timer));
      [shownAt, figures.hidden] = [new Date(), false];
      updateChildren(status, ...statusParts(cluster));
      draw();
      if (!page.isConnected) find("main").replaceChildren(page);
      showHealth(cluster);
      // The status does not wait for the other requests, which need a leader and may be slow.
      if (!isReading && cluster.serves) {
        isReading = true;
        Promise.all([tiles, log, readers, compactions].map((section) => section.read(cluster).then(draw))).finally(() => { isReading = false; });
      }
    }
    await pause(REFRESH_MILLISECONDS, signal);
  }
}

/**
 * A row of headings that each open a part. A part without content is hidden.
 * @param {[id: string, title: string, content: (cluster: Row) => Child | Child[]][]} parts
 */
function detailsSection(parts) {
  const made = parts.map(([id, title, content]) => {
    const body = make("div", { class: "card" });
    return { content, body, part: make("details", { id }, make("summary", null, title), body) };
  });
  /** @param {Row} cluster */
  function draw(cluster) {
    for (const { content, body, part } of made) {
      updateChildren(body, content(cluster));
      part.hidden = !body.hasChildNodes();
    }
  }
  return { element: make("div", { class: "more" }, made.map(({ part }) => part)), draw };
}

/** @param {Row} cluster */
const upgradeText = ({ upgrade }) => (upgrade?.rules < upgrade?.newest_rules && upgrade.waits_for.length ? `The upgrade waits: ${upgrade.waits_for.join("; ")}.` : "");

/** @param {string} style @param {string} text */
const headline = (style, text) => make("h1", null, make("i", { class: `dot ${style}` }), text);

/** @param {Row} cluster */
function statusParts(cluster) {
  const [found, summary] = [tasks(cluster), summaryOf(cluster)];
  return [headline(acceptsEvents(cluster) ? dotStyle(found[0]) : "bad", summary.headline), make("p", { id: "outlook", class: "soft" }, withCode(summary.outlook)),
    found.length > 0 && make("section", { class: "card" }, make("h2", null, who().email && !may("members/index") ? "What to tell whoever runs Daybook" : "What to do"),
      make("ul", { class: "tasks" }, found.map(taskItem)))];
}

/** @param {Row} task */
function taskItem(task) {
  const { finding = "", problem, meaning, host, command } = task;
  const page = PAGES.find(({ prefix, permission }) => finding.startsWith(prefix) && may(permission));
  return make("li", { "data-finding": finding }, make("i", { class: `dot ${dotStyle(task)}` }),
    make("span", null, make("b", null, withCode(problem)), meaning && [" ", ...withCode(meaning)],
      command && !(page && finding.startsWith("notifications-")) && [host ? ` On ${host}, run ` : " Run ", make("code", null, command), "."],
      page && [" ", make("a", { href: page.href, "data-key": finding }, "Show details")]));
}
