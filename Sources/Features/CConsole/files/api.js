// Requests to the gateway that the page came from. The token goes along in a header and nowhere else.

import { find, make, say } from "./dom.js";
import { elements, member } from "./json.js";
import { Tabs } from "./tabs.js";
import { duration, rejectZone } from "./time.js";

/** @typedef {Record<string, any>} Row */

/** @typedef {{ query: string, detail: string, position?: number, suggestion?: string }} QueryError */

/** A request that was refused, in the words of the gateway. */
export class Refusal extends Error {
  /**
   * Why its `q` is not valid.
   * @type {QueryError | undefined}
   */
  queryError;
  /** The server's zone database lacks the request's `time_zone`. */
  isZoneUnknown = false;
  /** The member `reason`, which tells refusals with the same code apart. */
  reason = "";
  /**
   * The first parameter that was refused, and why.
   * @type {{ attr: string, detail: string } | undefined}
   */
  fault;
  /**
   * The provider's account with which a login was refused. `link_code` continues that login with a password.
   * @type {{ email: string, link_code?: string } | undefined}
   */
  account;

  /**
   * @param {number} status
   * @param {string} code
   * @param {string} message
   * @param {string} requestID
   * @param {number} patience seconds after which it may be tried again; 0: not by itself
   */
  constructor(status, code, message, requestID = "", patience = 0) {
    super(message);
    this.status = status;
    this.code = code;
    this.requestID = requestID;
    this.patience = patience;
  }
}

/**
 * `asksOneNode`: events are read from one node, without a majority; it had heard from the others at `heardAt`.
 * `application`: the one for which requests act; empty for that of the login.
 * @type {{ token: string, application: string, login: () => Promise<void>, asksOneNode: boolean, heardAt: Date | null }}
 */
export const session = { token: "", application: "", login: async () => {}, asksOneNode: false, heardAt: null };

/** The gateway's address as the browser sees it, without a final slash. Behind a proxy it may have a path. */
export function baseURL() { return new URL("..", location.href).href.replace(/\/$/, ""); }

/**
 * The key of a value in the browser's storage. Consoles under different paths of one host do not share theirs.
 * @param {string} name
 */
export function storageKey(name) { return `${baseURL().slice(location.origin.length)}${name}`; }

const tabs = new Tabs(storageKey("token"));
await tabs.adoptToken();

/**
 * Logs out the other tabs that use this token.
 * @param {string} token
 */
export function shareLogout(token) { tabs.logOut(token); }

/** @type {Promise<Row> | null} */
let knownSettings = null;

/** What the gateway tells a page before a login. Empty if it cannot be read; the next call then tries again. */
export function settings() {
  knownSettings ??= fetch("settings.json").then((response) => (response.ok ? response.json() : Promise.reject(response))).catch(() => {
    knownSettings = null;
    return {};
  });
  return knownSettings;
}

let running = 0;
/** The log that this page shows, from the first successful response. A restore makes another one. */
let log = "";

/** @param {number} change */
function count(change) {
  running += change;
  // Quick answers need no sign of work.
  setTimeout(() => { find("progress").hidden = running === 0; }, running ? 300 : 0);
}

/**
 * Sends a request, after a new login once more, and gives the response if it is a success.
 * @param {string} path
 * @param {{ method?: string, body?: object, signal?: AbortSignal, headers?: Record<string, string> }} [options]
 * @returns {Promise<Response>}
 */
export async function send(path, options = {}) {
  const parameter = (/** @type {string} */ name) => /** @type {Row | undefined} */ (options.body)?.[name] ?? new URL(path, location.href).searchParams.get(name);
  const query = parameter("q");
  count(1);
  try {
    for (let hasWaited = false; ;) {
      const token = session.token;
      const response = await request(path, options, token);
      const age = response.headers.get("Daybook-Stale-Age");
      if (age) session.heardAt = new Date(Date.now() - Number(age) * 1000);
      if (response.ok) {
        log ||= response.headers.get("Daybook-Log") ?? "";
        return response;
      }
      const refusal = await readRefusal(response, query);
      if (refusal.code === "other-log") return stopAtOtherLog();
      // Only a read is repeated in UTC. A form shows the refusal instead.
      if (refusal.isZoneUnknown && (!options.body || path.endsWith("/counts"))) rejectZone(parameter("time_zone"));
      if (refusal.status === 401 && !options.signal?.aborted) {
        // Somebody else may have logged in meanwhile.
        if (session.token === token) await session.login();
        continue;
      }
      if (refusal.status !== 429 || !refusal.patience || hasWaited) throw refusal;
      say(`Too many requests. Next try in ${duration(refusal.patience)}.`);
      await new Promise((done) => { setTimeout(done, refusal.patience * 1000); });
      hasWaited = true;
    }
  } finally {
    count(-1);
  }
}

/**
 * Stops the page until it is reloaded: its rows, sequences and permissions are those of the earlier log.
 * @returns {Promise<never>}
 */
function stopAtOtherLog() {
  if (!document.getElementById("other-log")) {
    sessionStorage.removeItem(storageKey("self"));
    const dialog = /** @type {HTMLDialogElement} */ (make("dialog", { "aria-labelledby": "other-log" },
      make("h1", { id: "other-log" }, "This page is out of date"),
      make("p", null, "Daybook was restored from a backup, or this address now leads to another Daybook. Reload to see the events that it has now."),
      make("div", { class: "actions" }, make("button", { class: "main", onclick: () => dialog.close() }, "Reload"))));
    dialog.onclose = () => location.reload();
    document.body.append(dialog);
    dialog.showModal();
  }
  return new Promise(() => {});
}

/**
 * @param {string} path
 * @param {{ method?: string, body?: object, signal?: AbortSignal, headers?: Record<string, string> }} options
 * @param {string} token
 */
async function request(path, options, token) {
  /** @type {Record<string, string>} */
  const headers = { ...session.application && { "Daybook-Application": session.application }, ...options.headers, Authorization: `Bearer ${token}` };
  if (log) headers["Daybook-Log"] = log;
  if (options.body) headers["Content-Type"] = "application/json";
  const isStale = session.asksOneNode && path.startsWith("/v1/events");
  try {
    return await fetch(`${baseURL()}${path}${isStale ? `${path.includes("?") ? "&" : "?"}stale=true` : ""}`, {
      method: options.method ?? (options.body ? "POST" : "GET"), headers, signal: options.signal,
      body: options.body && JSON.stringify(options.body), cache: "no-store",
    });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new Refusal(0, "unreachable", "The server does not respond.", "", 4);
  }
}

/**
 * What stands before the cause, for parameters whose names no form shows.
 * @type {Record<string, string>}
 */
const FAULT_LEADS = { slug: "name", secret: "check what you pasted" };

/**
 * A refused parameter as a sentence. Forms have no field for an `id`.
 * @param {Row} fault
 */
export function faultText({ attr, detail }) {
  const text = attr === "id" ? String(detail) : `${FAULT_LEADS[attr] ?? String(attr).replaceAll("_", " ")}: ${detail}`;
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.?]$/.test(text) ? "" : "."}`;
}

/** @param {Response} response @param {string} query that was sent */
async function readRefusal(response, query) {
  const patience = Number(response.headers.get("Retry-After")) || 0;
  /** @type {Row} */
  const body = await response.json().catch(() => ({}));
  const faults = (body.errors ?? []).map(faultText);
  const message = faults.join(" ") || body.detail || body.message || `The server answered with the error ${response.status}.`;
  const refusal = new Refusal(response.status, body.status && isNaN(body.status) ? body.status : body.title ?? "",
    message, body.request_id, patience);
  refusal.reason = body.reason ?? "";
  refusal.fault = body.errors?.[0];
  const error = body.errors?.find((/** @type {Row} */ fault) => fault.attr === "q");
  if (error) refusal.queryError = { ...error, query };
  refusal.isZoneUnknown = Boolean(body.errors?.some((/** @type {Row} */ fault) => fault.attr === "time_zone"));
  return refusal;
}

/** @type {(path: string, body: Row) => void} */
let observe = () => {};

/** @param {typeof observe} observer sees each result of `ask` */
export function onResponse(observer) { observe = observer; }

/**
 * @param {string} path
 * @param {{ method?: string, body?: object, signal?: AbortSignal, headers?: Record<string, string> }} [options]
 * @returns {Promise<Row>}
 */
export async function ask(path, options) {
  const body = await (await send(path, options)).json();
  observe(path, body);
  return body;
}

/**
 * The `data` of a route below /api/v1/.
 * @param {string} route
 * @param {object} body
 * @param {AbortSignal} [signal]
 * @returns {Promise<Row>}
 */
export async function call(route, body, signal) {
  return (await ask(`/api/v1/${route}`, { body, signal })).data;
}

/**
 * A row keeps its text in `source`, from which json.js reads the notes digit for digit.
 * @param {string} source @returns {Row}
 */
function parseRow(source) { return { ...JSON.parse(source), source }; }

/**
 * A page of a search. `queryTime` is the moment from which its relative times count.
 * @param {object} body @param {AbortSignal} signal @returns {Promise<Row>}
 */
export async function search(body, signal) {
  const response = await send("/api/v1/audit_events_fmp/index", { body, signal });
  const text = await response.text();
  const results = elements(member(member(text, "data"), "results")).map(parseRow);
  return { ...JSON.parse(text).data, results, queryTime: response.headers.get("Daybook-Query-Time") ?? undefined };
}

/**
 * Calls `take` with each row of an answer in lines, as they come.
 * @param {string} path
 * @param {(row: Row) => void} take
 * @param {AbortSignal} [signal]
 * @param {() => void} [opened] the answer has begun
 */
export async function lines(path, take, signal, opened) {
  const response = await send(path, { signal });
  opened?.();
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    const found = (rest + part.value).split("\n");
    rest = found.pop() ?? "";
    for (const line of found) if (line) take(parseRow(line));
  }
  if (rest) take(parseRow(rest));
}

/** @param {string} path @param {AbortSignal} [signal] */
export async function list(path, signal) {
  /** @type {Row[]} */
  const rows = [];
  await lines(path, (row) => rows.push(row), signal);
  return rows;
}
