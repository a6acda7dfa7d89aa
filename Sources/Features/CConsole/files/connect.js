// Five ways to get runs into Daybook, with the gateway's address filled in. The only secret on the page is a ping key that was just made.

import { baseURL } from "./api.js";
import { copy, make, offer } from "./dom.js";
import { fillTemplates, readTemplates } from "./filemaker-files.js";
import { commandBlock, errorText, field, notes } from "./forms.js";
import { parseAddress } from "./gateway-address.js";
import { show } from "./lists.js";
import { pingParts } from "./pings.js";
import { may } from "./session.js";
import { shellQuoted } from "./tokens.js";

/**
 * @typedef {import("./dom.js").Child} Child
 * @typedef {import("./filemaker-files.js").Files} Files
 * @typedef {import("./gateway-address.js").Address} Address
 */

const LOG_FOLDER = "/opt/FileMaker/FileMaker Server/Logs";
const EXAMPLE_SCRIPT = `Perform Script [ "Daybook Event" ; Parameter: Get ( ScriptName ) ]
Set Variable [ $event ; Value: Get ( ScriptResult ) ]
# Your own steps go here. If your last step fails, Daybook records its error.
Set Variable [ $error ; Value: Get ( LastError ) ]
Perform Script [ "Daybook Event" ; Parameter: JSONSetElement ( $event ; "error" ; $error ; JSONString ) ]`;
const LOADERS = /** @type {const} */ ([
  { system: "macos", title: "macOS", file: "daybook-paste.sh", shell: "Terminal", command: "sh ~/Downloads/daybook-paste.sh" },
  { system: "windows", title: "Windows", file: "daybook-paste.ps1", shell: "PowerShell", command: 'powershell -STA -ExecutionPolicy Bypass -File "$HOME\\Downloads\\daybook-paste.ps1"' },
]);

/** @param {URLSearchParams} _ @param {AbortSignal} signal */
export async function showConnect(_, signal) {
  const [templates, pings] = await Promise.all([readTemplates(signal).catch(errorText), pingParts(signal)]);
  if (signal.aborted) return;
  const remark = make("p", { id: "address-remark", role: "status" });
  const label = field("address", "Daybook's network address", baseURL(),
    { autocomplete: "off", spellcheck: "false", inputmode: "url", "aria-describedby": remark.id });
  const input = /** @type {HTMLInputElement} */ (label.querySelector("input"));
  const ways = make("div");
  const update = () => {
    try {
      const address = parseAddress(input.value.trim());
      Object.assign(remark, { textContent: address.warning, className: "warn" });
      ways.replaceChildren(address.to.startsWith("https:") ? trustNote() : "", tokenSource(), postWay(address), way("ping", "Ping from any job", "You add a line to your job that tells Daybook each time it runs. This works on Linux, macOS and Windows, with nothing to install.", pings(address)),
        collectorWay(address), jobWay(address), scriptsWay(templates, address));
    } catch (error) {
      Object.assign(remark, { textContent: errorText(error), className: "bad" });
      ways.replaceChildren();
    }
    input.setAttribute("aria-invalid", String(!ways.hasChildNodes()));
  };
  input.oninput = update;
  update();
  show("Connect a server or job", "Choose one of five ways to record runs.", make("div", { class: "connect admin" }, label, remark, ways));
}

function trustNote() {
  return make("p", { id: "trust", class: "soft" }, "If Daybook uses its own certificate, each sending computer must first trust the file ", make("code", null, "ca.pem"),
    ". The steps for Linux, macOS and Windows are under “Trust ca.pem” in ", make("code", null, "/usr/share/doc/daybook/docs/guides/tls.md"), ".");
}

function tokenSource() {
  return make("p", { id: "token-source" }, "Except for pings, each way needs a token, which is a password for a program. ", may("tokens/create") && may("users/index")
    ? ["Make a token under ", make("a", { href: "#/people" }, "Settings > People"), "."] : "An administrator can make a token for you.");
}

/** @param {string} id @param {string} title @param {string} summary @param {(Child | Child[])[]} parts */
const way = (id, title, summary, ...parts) => make("section", { id, "aria-labelledby": `${id}-title` },
  make("h2", { id: `${id}-title` }, title), make("p", { class: "soft" }, summary), ...parts);

/** The ways whose steps are unfolded. The page is drawn again with each key typed into the address. */
const unfolded = new Set();

/** @type {typeof way} */
function foldedWay(id, title, summary, ...parts) {
  const steps = /** @type {HTMLDetailsElement} */ (make("details", { open: unfolded.has(id) },
    make("summary", { onclick: () => { if (steps.open) unfolded.delete(id); else unfolded.add(id); } }, "Show the steps"), ...parts));
  return way(id, title, summary, steps);
}

/** @param {Address} address */
const connection = ({ to }) => `--to ${to.includes("[") ? shellQuoted(to) : to} --token-file /etc/daybook/token`;

/** @param {Address} address */
function postWay({ apiURL }) {
  const event = { unique_id: "import-17", script_name: "Import", host_name: "fm1", file_name: "Orders.fmp12", start_time: `${new Date().toISOString().slice(0, 19)}Z`, token: "PASTE-TOKEN-HERE" };
  return way("post", "Post to audit_events_fmp/create", "Any script or web application can send an event as JSON.",
    commandBlock(`curl ${shellQuoted(`${apiURL}audit_events_fmp/create`)} -H 'Content-Type: application/json' -d '${JSON.stringify(event, null, 1).replaceAll("\n", "").replace("{ ", "{")}'`, "Post command", "post-command"),
    notes(["When the script ends, post the same `unique_id` and fields again, with `stop_time` and an array of `notes`. That becomes the event's next revision."]));
}

/** @param {Address} address */
function collectorWay(address) {
  return foldedWay("collector", "Read FileMaker Server's logs", "Records the scripts that FileMaker Server runs on a schedule, and their errors. You do not have to change any script.",
    commandBlock(`daybook collect filemaker ${shellQuoted(LOG_FOLDER)} --follow --state collect.state ${connection(address)}`, "Collector command", "collector-command"),
    notes(["If FileMaker Server runs on Linux, install Daybook on that machine too, as you did on this server. Then run this command there.", "If it runs on macOS or Windows, copy its Logs folder to the Daybook server every few minutes. Run the command there, with the path of that copy.",
      "Under Settings > People, make a token for “Collect logs”, and save it in the file `/etc/daybook/token`.",
      "The command saves its progress in the file `collect.state`, so start it in the same folder each time."]));
}

/** @param {Address} address */
function jobWay(address) {
  return foldedWay("job", "Start a job with daybook run", "Records when a Linux command ran, whether it worked, and its last lines of output.",
    commandBlock(`daybook run --script 'Nightly backup' ${connection(address)} -- /usr/local/bin/backup`, "Job command", "job-command"),
    notes(["Replace `Nightly backup` with your job's name, and `/usr/local/bin/backup` with its command. Save your token in the file `/etc/daybook/token`.",
      "If Daybook is down, the job still runs. Its record is sent with the next run, or by `daybook run --flush` with the same address and token: run that every 10 minutes."]));
}

/** @param {Files | string} templates or why they are missing @param {Address} address */
function scriptsWay(templates, address) {
  const parts = typeof templates === "string" ? [make("p", { class: "bad", role: "alert" }, `The scripts could not be loaded. ${templates}`)]
    : pasteSteps(fillTemplates(templates, address), address);
  return foldedWay("filemaker", "Paste scripts into a FileMaker file", "Records who ran a FileMaker script, and whether it worked.", parts);
}

/** @param {Files} files @param {Address} address */
function pasteSteps(files, address) {
  const loaders = LOADERS.map(({ system, title, file, shell, command }) => make("div", null,
    make("button", { class: "main", onclick: () => offer(file, [files[system]]) }, `Download for ${title}`),
    make("p", null, `Then run in ${shell}:`), commandBlock(command, `Command for ${title}`, `${system}-command`)));
  const xml = /** @type {const} */ (["table", "scripts"]).flatMap((part) => [
    make("button", { onclick: () => copy(files[part], `XML of the ${part}`) }, `Copy the ${part}`),
    make("button", { onclick: () => offer(`daybook-${part}.xml`, [files[part]]) }, `Download the ${part}`)]);
  const code = (/** @type {string} */ text) => make("code", null, text);
  return [
    make("p", { class: "warn" }, "Try this in a copy of your file first, because these scripts have not been tested in FileMaker yet."),
    make("p", null, "Download the small program below, and run it on a computer with FileMaker Pro. It puts a new table on the clipboard, for you to paste in step 1. Your FileMaker file will then report to Daybook at ", code(address.apiURL), "."),
    make("div", { class: "side-by-side" }, loaders),
    make("ol", { class: "remarks" },
      make("li", null, "In FileMaker Pro, open File > Manage > Database > Tables, and click Paste and OK. This adds the table ", code("DaybookWaiting"), ". If there is no layout named ", code("DaybookWaiting"), ", create one for that table."),
      make("li", null, "Go back to Terminal or PowerShell, and press Enter to copy the scripts. In FileMaker Pro, open Scripts > Script Workspace, click into the list of scripts, and paste."),
      make("li", null, "In the script ", code("Daybook Settings"), ", replace ", code("PASTE-TOKEN-HERE"), " with your token."),
      make("li", null, "Under File > Manage > Security, allow every privilege set to run the pasted scripts and to view the layout ", code("DaybookWaiting"), ". Also allow every privilege set to view, create, edit and delete records in the table ", code("DaybookWaiting"), "."),
      make("li", null, "In FileMaker Server's Admin Console, schedule the script ", code("Daybook Send Waiting"), " to run every minute."),
      make("li", null, "Type the steps below into each script that you want recorded.")),
    make("pre", { id: "example-script" }, EXAMPLE_SCRIPT),
    make("details", null, make("summary", null, "If your file uses the script triggers OnWindowOpen or OnWindowClose"),
      make("p", null, "Daybook's scripts briefly open a window, which sets off these triggers. To make your triggers ignore that window, begin each of their scripts with these steps:"),
      make("pre", null, 'If [ Get ( LayoutTableName ) = "DaybookWaiting" ]\n  Exit Script [ Text Result: True ]\nEnd If')),
    make("details", null, make("summary", null, "If your file uses the script trigger OnWindowTransaction"),
      make("p", null, "Saving an event for later sets off this trigger. If its script is recorded too, that never ends. Begin the script with these steps:"),
      make("pre", { id: "transaction-guard" }, 'If [ JSONListKeys ( JSONListValues ( Get ( ScriptParameter ) ; "" ) ; "" ) = "DaybookWaiting" ]\n  Exit Script [ Text Result: 1 ]\nEnd If')),
    make("details", null, make("summary", null, "If you prefer to paste with a tool such as SharpFM"), make("div", { class: "actions" }, xml))];
}
