// The part of the page Connect that makes a host's ping key, and shows what to paste there.

import { call } from "./api.js";
import { listAll, readApplications } from "./directory.js";
import { make } from "./dom.js";
import { actionForm, copyBlock, field, notes, radios, select, withCode } from "./forms.js";
import { borgmaticSettings, cronLine, powerShellScript } from "./ping-lines.js";
import { renamingText, slugOf } from "./script-links.js";
import { may } from "./session.js";
import { isExpired } from "./tokens.js";

/** @typedef {import("./gateway-address.js").Address} Address */

const TOOLS = [
  { value: "cron", title: "cron", hint: "Linux or macOS, with curl", text: cronLine,
    steps: "Run `crontab -e`, and paste the line above. Replace `30 2 * * *` with your job's schedule, and `/usr/local/bin/backup` with its command. Daybook then records each run, and the last lines that it printed." },
  { value: "powershell", title: "PowerShell", hint: "Windows' Task Scheduler", text: powerShellScript,
    steps: "In the first line, replace `C:\\Jobs\\backup.exe` with your job's command. Save the text as `C:\\Jobs\\job.ps1`. In Task Scheduler, let your task run `powershell -ExecutionPolicy Bypass -File C:\\Jobs\\job.ps1`. Daybook then records each run, and the last lines that it printed." },
  { value: "borgmatic", title: "borgmatic", hint: "The backup program", text: borgmaticSettings,
    steps: "Add this to borgmatic's configuration file. Daybook then records each backup, and its log. With borgmatic 1.8 or newer, leave out the first line, and remove two spaces from the start of the others." },
];

/**
 * The key lives only in these elements, and is gone when the page is left.
 * @param {AbortSignal} signal @returns {Promise<(address: Address) => HTMLElement[]>} gives the same elements for each address
 */
export async function pingParts(signal) {
  let [base, key] = ["", "PING-KEY"];
  const [made, lines] = [make("div", { role: "status" }), make("div")];
  const choice = /** @type {HTMLFormElement} */ (make("form", { onsubmit: (/** @type {Event} */ event) => event.preventDefault(), oninput: () => draw() },
    field("job", "The job's name", "backup", { maxlength: 64, autocomplete: "off", autocapitalize: "off" }), radios("tool", "It is run by", TOOLS, TOOLS[0].value)));
  const draw = () => {
    const given = new FormData(choice);
    const tool = TOOLS.find(({ value }) => value === given.get("tool")) ?? TOOLS[0];
    const typed = String(given.get("job"));
    const job = slugOf(typed, "job");
    lines.replaceChildren(copyBlock(tool.text(`${base}/ping/${key}/${job}`), `Text for ${tool.title}`, "ping-text"), make("p", null, withCode(`${tool.steps} ${renamingText(typed, job)}`.trim())));
  };
  const form = may("tokens/create") ? await keyForm(signal, (host, secret) => {
    key = secret;
    made.replaceChildren(make("p", null, "Here is ", make("b", null, `the key for ${host}`), ". Copy it now, because it is shown only once."), copyBlock(key, "Ping key", "ping-key"));
    draw();
  }) : make("p", null, "Ask an administrator for a ping key, the secret part of the address that your job calls.");
  const next = make("p", null, "After its first run, the job appears under ", make("a", { href: "#/scripts", target: "_blank" }, "Scripts"),
    " (opens in a new tab). To get alerts about the job, open it there and click “Monitor this script”.");
  const more = /** @type {HTMLElement} */ (notes(["The key works like a password, so keep it secret. All jobs on one machine can use the same key. To add a second job, enter its name above and copy the new text."]));
  return ({ apiURL }) => {
    base = apiURL.replace(/\/api\/v1\/$/, "");
    draw();
    return [form, made, choice, lines, next, more];
  };
}

/** @param {AbortSignal} signal @param {(host: string, key: string) => void} onMade */
async function keyForm(signal, onMade) {
  const [applications, tokens] = await Promise.all([readApplications(signal), listAll("tokens", signal)]);
  const keys = tokens.filter((token) => token.kind === "ping" && !token.revoked_at && !isExpired(token));
  const read = (/** @type {FormData} */ given) => ({ kind: "ping", name: String(given.get("host")).trim(), application: given.get("application") ?? applications.usual });
  const remark = make("p", { class: "warn", role: "status" });
  const form = actionForm([make("div", { class: "side-by-side" },
    field("host", "The host that runs the job", "", { required: true, pattern: ".*\\S.*", autocomplete: "off", autocapitalize: "off", spellcheck: "false" }),
    applications.options.length > 1 && select("application", "For the application", applications.options, applications.usual)), remark],
  [make("button", { class: "main" }, "Make a key for this host")], async (given) => {
    const wanted = read(given);
    const { token } = await call("tokens/create", wanted);
    keys.push(wanted);
    remark.textContent = "";
    onMade(wanted.name, token);
  });
  form.oninput = () => {
    const { name, application } = read(new FormData(form));
    remark.textContent = keys.some((key) => key.name === name && key.application === application)
      ? `${name} has a key already. You can make a second one, and both will work.` : "";
  };
  return form;
}
