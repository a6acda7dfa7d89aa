// The Cluster tab's section that says and changes who hears of Daybook's own problems.

import { ask, send } from "./api.js";
import { make } from "./dom.js";
import { field, formDialog, radios, showFields, withCode } from "./forms.js";
import { chosenChats, isChatTarget, targetChoices } from "./monitor-fields.js";
import { targetName } from "./targets.js";

/** @typedef {import("./api.js").Row} Row */

const MODES = [{ value: "default", title: "Whoever gets the alerts of all scripts", hint: "Monitors that are limited to one application do not count." },
  { value: "chosen", title: "These recipients", hint: "Targets from the Alerts page, and mail addresses." },
  { value: "none", title: "Nobody", hint: "Problems appear only on this page." }];

export function ownProblemsSection() {
  /** @type {Row} */
  let current = {};
  return (/** @type {Row} */ { alerting, installation, gateway_sends_mail: sendsMail }) => {
    if (!alerting) return [];
    current = alerting;
    const remedy = installation?.container ? "set `DAYBOOK_HEARTBEAT=TARGET` for its container" : installation?.packaged ? `add \`DAYBOOK_HEARTBEAT=TARGET\` to \`${installation.settings_file}\`, and restart it` : "start it with `--heartbeat TARGET`";
    return [make("p", null, withCode(recipientsText(current, sendsMail))),
      make("p", null, current.notify && make("button", { onclick: () => choose(current) }, "Choose who is told")),
      make("p", null, withCode(`If all of Daybook is down, it cannot send an alert. An outside service can: Daybook sends it a heartbeat, and it alerts you when that stops. ${
        current.heartbeat ? `This server's heartbeat goes to ${current.heartbeat}.` : `This server sends none: ${remedy}.`}`))];
  };
}

/** @param {Row} alerting @param {boolean} sendsMail */
function recipientsText({ notify, notify_is_default: isDefault }, sendsMail) {
  if (!notify.length) return isDefault ? "Nobody is told yet. Choose somebody here, or turn on alerts for all scripts." : "Nobody is told: these messages are turned off.";
  const names = notify.map((/** @type {string} */ target) => (isChatTarget(target) ? targetName(target.split(":")[0], target.split(":")[1]) : target));
  return `A problem that lasts a minute, such as a full disk, is sent to ${names.join(", ")}. So is its end.${
    sendsMail || notify.every(isChatTarget) ? "" : " Mail is not set up on this server yet."}`;
}

/** @param {Row} alerting */
async function choose({ notify, notify_is_default: isDefault }) {
  const available = await ask("/v1/targets").catch(() => null);
  const addresses = notify.filter((/** @type {string} */ target) => !isChatTarget(target)).join(", ");
  const recipients = make("div", null, targetChoices(notify, available), field("mail", "Mail to", addresses, { placeholder: "ops@example.com, …" }));
  const mode = radios("mode", "Send them to", MODES, isDefault ? "default" : notify.length ? "chosen" : "none");
  return formDialog("Health alerts", "Save", [mode, recipients], (given) => {
    showFields(recipients, given.get("mode") === "chosen");
    return "";
  }, async (given) => {
    const chosen = given.get("mode") === "chosen" ? [...chosenChats(given), ...String(given.get("mail")).split(/[\s,;]+/).filter(Boolean)] : [given.get("mode")];
    if (!chosen.length) throw new Error("Choose a target, or enter a mail address.");
    await send("/v1/cluster/settings", { body: { notify: chosen } });
  });
}
