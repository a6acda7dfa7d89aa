// Administrative records in words.

import { EVERYTHING, NONE } from "./access.js";
import { scheduleText } from "./compaction.js";
import { REACHES, gainText } from "./directory.js";
import { plural } from "./dom.js";
import { ruleText } from "./monitor-text.js";
import { PROBLEMS } from "./problems.js";
import { targetName } from "./targets.js";
import { periodText, whole } from "./time.js";
import { presetOf } from "./tokens.js";

/** @typedef {import("./api.js").Row} Row */

/** Logins and recorded reads, which change nothing. */
const ROUTINE = /^sessions\/create(_sso)?$|\/(index|read|history|replay)$/;

/** @type {Record<string, string>} */
const ACTIONS = {
  "sessions/create": "Logged in", "sessions/delete": "Ended a session", "users/change_password": "Changed a password", "users/client_register": "Registered a client",
  "audit_events_fmp/erase": "Erased an event", "audit_events_fmp/remove": "Compacted", "audit_events_fmp/index": "Searched events",
  "audit_events_fmp/read": "Read an event", "audit_events_fmp/history": "Read an event", "events/replay": "Read a list of events", "events/export": "Exported events",
  "holds/create": "Placed a hold", "holds/delete": "Released a hold", "case_holds/create": "Placed a case hold", "case_holds/delete": "Released a case hold",
  "compactions/create": "Started a compaction", "compactions/stop": "Stopped a compaction", "compactions/end": "Ended a compaction",
  "retention/set": "Set the retention schedule", "retention/clear": "Cleared the retention schedule",
  "retention/period": "Changed an application's retention period",
  "scripts/dismiss": "Dismissed a problem", "scripts/undismiss": "Undid a dismissal",
  "scripts/retire": "Stopped watching a job", "scripts/unretire": "Resumed watching a job", "alerts/update": "Changed the alert rules",
  "notifications/read": "Marked a notification as read", "cluster/settings": "Changed settings", "cluster/backup": "Started a backup", "cluster/recover": "Recovered from old stores",
  "cluster/decline_erasures": "Undid erasures in a restore",
  "nodes/repair": "Repaired altered files", "nodes/alarm": "Found altered files",
  "sessions/refuse": "Refused logins", "tokens/refuse": "Refused a token", "cluster/upgrade": "Finished an upgrade",
  "members/create": "Added a node", "members/update": "Changed a node's address", "members/promote": "Made a node a voter", "members/delete": "Removed a node",
  "members/invite": "Invited a host", "members/join": "Sent the cluster's keys to an invited host",
  "sessions/create_sso": "Logged in at the provider", "sessions/refuse_sso": "Refused a login at the provider",
  "backups/finish": "Finished a backup", "backups/fail": "A backup failed", "backups/retire": "Retired a backup destination",
  "mail/set": "Set the mail server", "mail/delete": "Removed the mail server",
  "sso/set": "Set the sign-in provider", "sso/delete": "Removed the sign-in provider",
  "cluster/transfer": "Transferred the leadership", "cluster/signing_key": "Began to sign with a new key",
};
/** @type {Record<string, string>} */
const THINGS = { users: "a user", tokens: "a token", roles: "a role", applications: "an application", monitors: "a monitor", sinks: "a sink", targets: "a target", subscriptions: "a subscription" };
/** @type {Record<string, string>} */
const VERBS = { create: "Created", update: "Changed", delete: "Deleted", revoke: "Revoked", mute: "Muted", unmute: "Unmuted", test: "Tested", pause: "Paused", resume: "Resumed", reset: "Reset" };
/**
 * Clauses that follow "because".
 * @type {Record<string, string>}
 */
const REFUSALS = {
  "unknown-user": "no user has that e-mail address", "no-password": "the user has no password", "wrong-password": "the password was wrong",
  "no-role": "the user has no access to this application", "wrong-secret": "the token was wrong", suspended: "the user was set to No access",
  throttled: "there were too many failed attempts", unknown: "the token was not valid", expired: "the token had expired", revoked: "the token was revoked",
  "email-registered": "another user has that e-mail address", "rejected-answer": "the sign-in provider refused, or its response was not valid",
  "provider-unavailable": "the sign-in provider could not be reached", "passwords-off": "passwords are turned off",
  "last-administrator": "the last administrator with a password cannot switch to single sign-on",
  "user-limit": "Daybook cannot hold more users", "wrong-route": "a ping key was used as a token, or a token as a ping key", others: "of various other faults",
};
/** Refusals of a browser's session, whose token its user never sees. */
const ENDED_LOGINS = ["unknown", "expired"];
/**
 * `daybook export` asks for ndjson whatever it writes.
 * @type {Record<string, string>}
 */
const EXPORT_FORMATS = { csv: "A spreadsheet", tar: "A signed archive", json: "A JSON file", parquet: "A Parquet file", ndjson: "A file" };

/** Fields of a monitor that `ruleText` puts into words. */
const RULE_FIELDS = ["observed_schedule", "cron", "time_zone", "interval_seconds", "grace_seconds", "max_duration_seconds", "per", "failures", "misses", "hung", "slower"];

/** Members that name nothing which a row does not show by name, or only repeat its action. */
const UNSHOWN = ["id", "made_by", "key_id", "held", "dismissed", "quiet_time"];
/** @type {Record<string, string>} */
const FIELDS = { reach: "applies to", until_time: "before", recorded_until: "recorded before", q: "search" };
const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** The refusals of a user without access count logins and the requests of an open page alike. */
const REFUSED_ACCESS = "Refused access";

/** Every text that `actionText` can give. */
export const ACTION_TEXTS = [REFUSED_ACCESS, ...Object.values(ACTIONS), ...Object.values(VERBS).flatMap((verb) => Object.values(THINGS).map((thing) => `${verb} ${thing}`))];

/** @param {Row} record */
export function isRoutine({ action, details }) { return ROUTINE.test(action) && action !== "notifications/read" && !details?.changes?.remember_me; }

/**
 * Whether a login changed the user's mapped roles. The record's writer is that login's session.
 * @param {Row} record
 */
export function isByProvider({ action, subject, written_by: writer, details }) {
  return action === "users/update" && Boolean(details?.changes?.mapped_roles && writer?.includes(subject));
}

/**
 * Such as "Created a user"; empty for an action that this release has no words for.
 * @param {string} action @param {Row} [details]
 */
export function actionText(action, details) {
  if (action === "sessions/refuse" && details?.reason === "suspended") return REFUSED_ACCESS;
  const [resource, verb] = action.split("/");
  return ACTIONS[action] ?? (THINGS[resource] && VERBS[verb] ? `${VERBS[verb]} ${THINGS[resource]}` : "");
}

/** @param {string} name */
const fieldText = (name) => FIELDS[name] ?? name.replaceAll("_", " ");

/** @param {unknown} value */
const valueText = (value) => [value ?? []].flat().map((part) => (typeof part === "object" ? JSON.stringify(part) : part)).join(", ");

/**
 * A field's value in the words of the form that sets it.
 * @param {string} name @param {unknown} value
 */
function fieldValueText(name, value) {
  if (name === "reach") return REACHES[String(value)] ?? valueText(value);
  if (/(since|before|until|until_time|_at|^from)$/.test(name) && TIME.test(String(value))) return whole(String(value));
  if (name === "permissions" && Array.isArray(value)) return presetOf(value)?.title ?? valueText(value);
  if (name !== "targets") return valueText(value);
  return valueText(value).replace(/(\w+):([^\s,]+)/g, (_, kind, target) => targetName(kind, target));
}

/**
 * The changes of a user's access in the words of People, and the other changes.
 * @param {Row} changes @param {boolean} isUpdate @param {(name: string) => string} roleName @returns {[string[], Row]}
 */
function splitAccess({ records, roles, cluster_administrator: full, assigned_roles_only: assigned, ...others }, isUpdate, roleName) {
  const names = (/** @type {string[] | null} */ all) => (all ?? []).map(roleName).join(", ");
  const step = (/** @type {Row} */ change, /** @type {(all: string[]) => string} */ text) => (isUpdate
    ? `${text(change.old) || "none"} → ${text(change.new) || "none"}` : text(change.new ?? change.old));
  const isSwitched = isUpdate && records && !(records.old?.length && records.new?.length);
  return [[
    isSwitched && (records.new?.length ? "access: given again" : `access: set to ${NONE.title}`),
    Boolean(full?.new) !== Boolean(full?.old) && `${EVERYTHING.title}: ${full.new ? "given" : "taken away"}`,
    (roles?.old?.length || roles?.new?.length) && `roles: ${step(roles, names)}`,
    // The kind gives no rights to a user who has only assigned roles, and no further ones to a user with full access.
    records && !isSwitched && !assigned?.new && !full?.new && `account type: ${step(records, valueText) || "none"}`,
    isUpdate && assigned?.old && !assigned.new && "The account type now gives roles in every application.",
    isUpdate && assigned?.new && "Only the assigned roles apply now.",
  ].filter(Boolean).map(String), others];
}

/**
 * @param {Row} record @param {(name: string) => string} roleName @returns {string[]}
 */
export function changeTexts({ action, details }, roleName) {
  if (action === "retention/set" && details?.policy) return [];
  if (!action.startsWith("users/") || !details?.changes) return fieldTexts(action, details);
  const [access, changes] = splitAccess(details.changes, !/\/(create|delete)$/.test(action), roleName);
  return [...access, ...fieldTexts(action, { ...details, changes })];
}

/**
 * A line for each changed field, such as "time zone: UTC → Europe/Vienna", and for each gain of access. A personal or secret field has
 * no values. What was created or deleted has one line, without the settings that are off.
 * @param {string} action @param {Row} details @returns {string[]}
 */
function fieldTexts(action, details) {
  /** @type {[string, Row][]} */
  const changes = Object.entries(details?.changes ?? {}).filter(([name, change]) => !UNSHOWN.includes(name) && !(change.old === null && change.new === 0));
  const gains = (details?.gains ?? []).map(gainText);
  const [side, absent, word] = /\/create(_sso)?$/.test(action) ? ["new", "old", "set"] : ["old", "new", "removed"];
  if (/\/(create|create_sso|delete)$/.test(action) && changes.every(([, change]) => change.changed || change[absent] === null)) {
    const unsaid = changes.filter(([name]) => !(action.startsWith("monitors/") && details.per && RULE_FIELDS.includes(name)));
    return [facts(Object.fromEntries(unsaid.map(([name, change]) => [name, change.changed ? word : change[side] || false]))), ...gains];
  }
  return [...changes.map(([name, change]) => `${fieldText(name)}: ${change.changed ? "changed" : `${fieldValueText(name, change.old) || "none"} → ${fieldValueText(name, change.new) || "none"}`}`), ...gains];
}

/**
 * What `changeTexts` does not say.
 * @param {Row} record
 */
export function detailsText(record) {
  const { action, details = {} } = record;
  if (isByProvider(record)) return "At the user's login. Roles that are assigned in Daybook, or given by an account type, stay.";
  const said = ["changes", "gains", ...UNSHOWN, ...details.application === record.application ? ["application"] : [], ...details.changes ? ["changed", "rights", ...Object.keys(details.changes)] : []];
  const rest = (/** @type {Row} */ all) => Object.fromEntries(Object.entries(all).filter(([name]) => !said.includes(name)));
  if (action === "nodes/repair" || action === "nodes/alarm") return alterations(details, action === "nodes/repair");
  if (action.endsWith("/refuse")) return refusals(details, action === "sessions/refuse");
  if (action === "events/export" && EXPORT_FORMATS[details.format] && !details.resource) return exportText(rest(details));
  if (action === "sessions/refuse_sso") return `Daybook refused the login because ${REFUSALS[details.reason] ?? details.reason}.`;
  if (action === "audit_events_fmp/remove") return details.events_dropped ? droppedText(details) : removal(details);
  if (action === "retention/set" && details.policy) return scheduleText(details);
  if (action === "monitors/mute" && details.until) return `Until ${whole(details.until)}.`;
  if (action.startsWith("monitors/") && details.per) {
    const { application, query, failed_query, targets, from, reminder_seconds, include_notes } = details;
    return `${ruleText(details)} ${facts(rest({ application, query, failed_query, targets, from, reminder_seconds, include_notes }))}`;
  }
  if (action.startsWith("scripts/") && details.problem) {
    const label = PROBLEMS[/** @type {keyof typeof PROBLEMS} */ (details.problem)]?.label ?? details.problem;
    return `“${label}”`;
  }
  return facts(rest(details), action === "cluster/settings" || action.endsWith("/update"));
}

/** @param {string} first @param {string} last */
const spanText = (first, last) => (whole(first) === whole(last) ? `on ${whole(first)}` : `between ${whole(first)} and ${whole(last)}`);

/** @param {Row} details of refused logins or credentials, which are counted together @param {boolean} isOfUser otherwise of a token */
function refusals({ reason, newcomer, count, first_at: first, last_at: last }, isOfUser) {
  const hasEnded = isOfUser && ENDED_LOGINS.includes(reason);
  const cause = newcomer ? `the sign-in provider gives ${newcomer} no role` : hasEnded ? "the user was no longer logged in" : REFUSALS[reason] ?? reason;
  return `Daybook refused ${plural(count, hasEnded || !isOfUser ? "request" : "attempt")} because ${cause}. This happened ${spanText(first, last)}.`;
}

/**
 * A complete archive has only a period of recording, which for imported events may be shorter than a second.
 * @param {Row} details
 */
function exportText({ format, complete, revisions, columns, ...conditions }) {
  const { since, until_time: until, recorded_since: first, recorded_until: last, ...others } = conditions;
  const isPlain = [since, until, first, last].every((time) => !time || TIME.test(time));
  const periods = isPlain ? [periodText(since, until), (first || last) && `that were sent to Daybook or imported ${periodText(first, last)}`].filter(Boolean).join(" ") : "";
  return [`${complete ? "A complete signed archive" : EXPORT_FORMATS[format]}${periods && ` of events ${periods}`}${revisions === "history" ? ", with earlier revisions" : ""}`,
    facts({ ...isPlain ? others : conditions, "extra columns": columns !== "outcome,reason" && columns })].filter(Boolean).join(" · ");
}

/**
 * What a node found in its own files, with both hashes of the first differences.
 * @param {Row} details @param {boolean} isRepaired
 */
function alterations({ node, count, differences = [] }, isRepaired) {
  /** @type {Record<string, string>} */
  const kinds = {
    content: "edited event", removed: "hidden event", metadata: "edited unsigned fields of event", tree: "edited hash of event",
    segment: "edited segment from event", damaged: "damaged segment from event", unrecorded: "unrecorded removals from event", archive: "archive unlike a peer's from event",
  };
  const shown = differences.slice(0, 3).map((/** @type {Row} */ one) => `${kinds[one.kind] ?? one.kind} ${one.sequence} (hash ${one.found.slice(0, 12)} instead of ${one.expected.slice(0, 12)})`);
  const rest = count > shown.length ? `, and ${count - shown.length} more` : "";
  return `Node ${node} ${isRepaired ? "repaired its files" : "cannot repair its files"}: ${shown.join(", ")}${rest}.`;
}

/**
 * A removal record in words. Its digests are of use only to verifiers, and it has no count of what went.
 * @param {Row} details
 */
function removal({ cause, time_bound: bound, applications = {}, ranges = [] }) {
  if (!ranges.length) return bound ? "Listed removed events for programs that keep a copy." : "Finished recording earlier removals.";
  /** @type {Record<string, string>} */
  const causes = {
    latest: "Deleted earlier revisions of events",
    "newer-than": `Deleted the content of events recorded before ${bound && whole(bound)}`,
    expire: `Deleted events recorded before ${bound && whole(bound)}`,
    erasure: "Removed the content of erased events",
    "before-upgrade": "Recorded removals from before the upgrade",
    restored: "Recorded the removals of the restored log",
    "outputs-lost": "Recorded removals again after compactions were undone",
  };
  const limits = Object.entries(applications).map(([slug, time]) => ` For ${slug}, the limit was ${whole(time)}.`).join("");
  return `${causes[cause] ?? `Removed events (${cause})`}.${limits}${["latest", "newer-than", "expire"].includes(cause) ? ` ${extentText(ranges)}` : ""}`;
}

/** @param {Row[]} ranges one for each segment that lost revisions, in the order of the log */
function extentText(ranges) {
  const last = ranges[ranges.length - 1];
  return `They were in ${plural(ranges.length, "segment")}, between sequences ${ranges[0].first} and ${last.first + last.count - 1}. Their number is not recorded.`;
}

/** @param {Row} details of the record of `drop-damaged` */
function droppedText({ events_dropped: count, dropped_sequences: ranges }) {
  return `Dropped damaged events, ${count} in all: numbers ${ranges.map((/** @type {Row} */ { first, last }) => `${first} to ${last}`).join(", ")}.`;
}

/**
 * The details that are not empty.
 * @param {Row} details @param {boolean} [showsFalse] because the change may have turned something off
 */
function facts(details, showsFalse = false) {
  return Object.entries(details).filter(([, value]) => value !== undefined && (showsFalse || value !== false) && value !== "" && value?.length !== 0)
    .map(([name, value]) => `${fieldText(name)}: ${fieldValueText(name, value)}`).join(" · ");
}
