// The Cluster tab's compaction: what the last one removed, the way to the next, and the disk space in use.

import { compactOnce, lastCompactionText } from "./compaction.js";
import { make, plural } from "./dom.js";
import { notes, sectionHead } from "./forms.js";
import { may } from "./session.js";
import { spaceTable } from "./space.js";

/** @typedef {import("./api.js").Row} Row */

/** @param {AbortSignal} signal */
export function compactionSection(signal) {
  const [last, space] = [make("div", { id: "last-compaction" }), make("div", { id: "space" })];
  const element = make("section", { id: "compaction", class: "admin" },
    sectionHead("Compaction and disk space", may("compactions/create") && make("button", { onclick: () => compactOnce(signal) }, "Compact …")),
    make("p", { class: "soft" }, "A compaction frees disk space by removing outdated revisions or old events. You see a preview first. ",
      may("compactions/index") && ["To repeat it on a schedule, open ", make("a", { href: "#/retention" }, "Settings > Retention"), "."]), last, space,
    make("p", { class: "soft" }, "The sizes follow a compaction after a few seconds."));
  /** @param {Row} cluster */
  function update(cluster) {
    const erasures = cluster.compaction?.pending_erasures;
    last.replaceChildren(notes([lastCompactionText(cluster), erasures > 0 && `${plural(erasures, "erasure")} still to be deleted from disk.`], "plain") || "");
    const next = spaceTable(cluster);
    if (next.textContent !== space.textContent) space.replaceChildren(next);
  }
  return { element, update };
}
