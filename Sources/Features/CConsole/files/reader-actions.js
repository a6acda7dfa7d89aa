// The dialogs and requests that add, move, test and pause readers.

import { ask } from "./api.js";
import { make, plural, say } from "./dom.js";
import { field, formDialog, notes, radios, showFields, withCode } from "./forms.js";
import { agreed } from "./lists.js";
import { previewDialog } from "./preview.js";
import { may } from "./session.js";
import { timeField } from "./time-field.js";
import { whole, zoneName } from "./time.js";

/** @typedef {import("./api.js").Row} Row */

const STARTS = [{ value: "time", title: "A day or time", hint: "The first revision that was recorded then or later." }, { value: "all", title: "The beginning", hint: "Everything that the log still has." }];
const NEXT_EVENT = { value: "next", title: "The next event", hint: "Nothing that is recorded already." };

/** @param {Row} reader */
export const isSink = (reader) => "kind" in reader;

/** @param {Row} reader */
export const mayReplay = (reader) => may(isSink(reader) ? "sinks/update" : "events/subscribe");

/** @param {Row} sink @param {"test" | "pause" | "resume"} action */
export async function controlSink(sink, action) {
  if (action === "pause" && !await agreed(`Pause ${sink.name}? It gets the events that it missed when you resume it.`, "Pause")) return;
  await ask(`/v1/sinks/${sink.name}/${action}`, { method: "POST" });
  const tested = sink.kind === "syslog" ? "Sent a test event. Check on the syslog server that it arrived" : `${sink.name} accepted a test event`;
  say(action === "test" ? tested : `${sink.name} is ${action}d`);
}

/** @param {typeof STARTS} choices the first is chosen */
function startFields(choices) {
  const [choice, time] = [radios("start", "Begin at", choices, choices[0].value), timeField("from", `From (${zoneName()})`, { required: true }).element];
  choice.onchange = (event) => showFields(time, /** @type {HTMLInputElement} */ (event.target).value === "time");
  showFields(time, choices[0].value === "time");
  return [choice, time];
}

/** @param {FormData} given */
const readStart = (given) => (given.get("start") === "all" ? "0" : given.get("start") === "time" ? String(given.get("from")) : undefined);

export function addSubscription() {
  const name = field("name", "Name", "", { required: true, autocomplete: "off", placeholder: "warehouse" });
  const hint = make("p", { class: "soft" }, withCode("A program reads it with `daybook replay --subscription NAME`, or over HTTP. To forward events to another system instead, see `daybook sink create --help`."));
  return formDialog("Add a subscription", "Add", [name, ...startFields([NEXT_EVENT, ...STARTS]), hint], () => "", async (given) => {
    const made = await ask("/v1/subscriptions", { body: { name: given.get("name"), from: readStart(given) } });
    say(`${made.name} is at sequence ${made.next_sequence}${made.hint ? `. ${made.hint}` : ""}`);
  });
}

/** @param {Row} reader @param {AbortSignal} pageSignal */
export function replayFrom(reader, pageSignal) {
  return previewDialog(`Replay to ${reader.name}`, startFields(STARTS), (given, _, signal) => (
    isSink(reader) ? previewSink(reader, readStart(given) ?? "") : previewSubscription(reader, readStart(given) ?? "", signal)), pageSignal);
}

/**
 * A sink has no dry run, so its preview has no count.
 * @param {Row} sink @param {string} from @returns {Promise<import("./preview.js").Preview>}
 */
async function previewSink({ name }, from) {
  const effect = `${name} resumes ${from === "0" ? "at the beginning" : `at ${whole(from)}`}. Its receiver gets again what it already had from that point on. If that point is ahead of the sink, the events in between are skipped.`;
  return { parts: [make("p", null, effect)], action: { label: "Replay", fields: [], run: async () => {
    const sink = await ask(`/v1/sinks/${name}/resume?${new URLSearchParams({ from })}`, { method: "POST" });
    say(`${name} resumes at sequence ${sink.next_sequence}${sink.hint ? `. ${sink.hint}` : ""}`);
    return null;
  } } };
}

/** @param {Row} subscription @param {string} from @param {AbortSignal} signal @returns {Promise<import("./preview.js").Preview>} */
async function previewSubscription({ name, application }, from, signal) {
  const path = `/v1/subscriptions/${name}/reset${application ? `?${new URLSearchParams({ application })}` : ""}`;
  const plan = await ask(path, { body: { from, dry_run: true }, signal });
  const [before, after] = [plan.previous_sequence, plan.next_sequence];
  const remarks = notes([plan.hint, plan.may_lack?.length > 0 && `Other revisions of that period are gone (${plan.may_lack.join(", ")}), and are not counted.`], "warn");
  if (before === after) return { parts: [make("p", null, `${name} is at sequence ${after} already.`), remarks] };
  const effect = after < before ? `${plural(plan.read_again, "revision")} would be read again` : `${plural(plan.skipped, "revision")} would be skipped`;
  return { parts: [make("p", { id: "preview" }, make("b", null, effect), `: ${name} moves from sequence ${before} to ${after}.`), remarks],
    action: { label: after < before ? "Move it back" : "Skip them", fields: [], run: async () => {
      await ask(path, { body: { from: `${after}` } });
      say(`${name} is at sequence ${after}`);
      return null;
    } } };
}
