// The list of tokens, with a box that finds one by its text.

import { list } from "./api.js";
import { applicationCell, lastUse, remark } from "./directory.js";
import { make } from "./dom.js";
import { errorText } from "./forms.js";
import { table } from "./lists.js";
import { may, who } from "./session.js";
import { moment } from "./time.js";
import { idsIn, tokenAddress, tokenStart } from "./token-text.js";
import { isExpired, replaceToken, revokeToken, tokenExpiry, tokenPurpose } from "./tokens.js";

/** @typedef {import("./api.js").Row} Row */

/** A revoked token keeps its row for so long after it was last tried. */
const TRIED_MILLISECONDS = 7 * 86_400_000;
/** The newest records of refusals that are read. A token with only older ones loses its row sooner. */
const REFUSAL_LIMIT = 1000;

/** Draws tables of tokens. */
export class TokenTables {
  #tokens;
  #applications;
  #reload;
  /** The last record of a refusal, by the ID of the revoked token. @type {Map<string, Row>} */
  #refusals = new Map();

  /** @param {Row[]} tokens all that the user sees @param {import("./directory.js").Applications} applications @param {() => Promise<void>} reload follows a change */
  constructor(tokens, applications, reload) {
    this.#tokens = [...tokens].sort((a, b) => a.name.localeCompare(b.name));
    this.#applications = applications;
    this.#reload = reload;
  }

  /**
   * The table of the active tokens and of those that are still tried, below a box that searches all.
   * @param {AbortSignal} signal
   */
  searchable(signal) {
    const box = /** @type {HTMLInputElement} */ (make("input", { type: "search", autocomplete: "off", spellcheck: "false", placeholder: "Paste a token, its beginning or its name" }));
    const content = make("div");
    const draw = () => {
      const text = box.value.trim();
      content.replaceChildren(text ? this.table(this.#tokens.filter((token) => isFound(token, text)), notFoundText(text))
        : this.table(this.#tokens.filter((token) => !token.revoked_at || this.#refusals.has(token.id)), "There are no tokens yet."));
    };
    box.oninput = draw;
    draw();
    return make("div", null, make("label", { class: "token-finder" }, "Find a leaked token", box), content, this.loadRefusals(draw, signal));
  }

  /**
   * Reads the refusals in the background, because a week of the log can take a while.
   * @param {() => void} draw called if there are any @param {AbortSignal} signal @returns {HTMLElement} the place of an error
   */
  loadRefusals(draw, signal) {
    const failure = make("div", { class: "warn" });
    if (!may("administration/replay") || !may("events/replay") || !this.#tokens.some((token) => token.revoked_at)) return failure;
    const since = new Date(Date.now() - TRIED_MILLISECONDS).toISOString();
    list(`/v1/events?resource=administration&unique_id=tokens/refuse&search.term=revoked&recorded_since=${since}&newest=${REFUSAL_LIMIT}`, signal).then((records) => {
      this.#refusals = new Map(records.filter(({ details }) => details?.reason === "revoked").map((record) => [record.subject, record]));
      if (this.#refusals.size) draw();
    }, (error) => {
      if (!signal.aborted) failure.textContent = `Daybook could not check whether revoked tokens are still tried. ${errorText(error)}`;
    });
    return failure;
  }

  /** @param {Row[]} tokens @param {string} empty */
  table(tokens, empty) {
    return table(["Name", "May", "Application", "Made", "Last used", "Expires", ""], tokens.map((token) => [
      this.#nameCell(token), tokenPurpose(token), token.application ? applicationCell(token, this.#applications) : "all",
      token.created_at ? moment(token.created_at) : "", lastUse(token),
      token.revoked_at ? make("b", null, `revoked ${moment(token.revoked_at)}`) : tokenExpiry(token), !token.revoked_at && this.#actions(token)]), empty);
  }

  /** @param {Row} token */
  #nameCell(token) {
    const refusal = this.#refusals.get(token.id);
    return make("span", null, make("a", { href: tokenAddress(token.id) }, token.name || token.id), remark(tokenStart(token), "soft mono"),
      token.maker_deleted && !token.revoked_at && remark("made by a deleted user", "warn"),
      refusal && remark(`still tried, and refused: ${moment(refusal.details.last_at)}${refusal.client_address ? `, from ${refusal.client_address}` : ""}`, "warn"));
  }

  /** @param {Row} token */
  #actions(token) {
    if (token.id === who().id) return make("span", { class: "soft" }, "you are using it");
    /** @param {string} text @param {typeof revokeToken} act */
    const button = (text, act) => make("button", { onclick: async () => { if (await act(token, this.#tokens)) await this.#reload(); } }, text);
    return may("tokens/revoke") && make("span", { class: "actions" }, may("tokens/create") && !isExpired(token) && button("Replace", replaceToken), button("Revoke", revokeToken));
  }
}

/** @param {Row} token @param {string} text */
function isFound({ id, kind, name }, text) {
  const sought = text.toLowerCase();
  return [sought, ...idsIn(sought)].some((start) => id.startsWith(start)) || `dbk_${kind}_`.startsWith(sought) || name.toLowerCase().includes(sought);
}

/** @param {string} text */
function notFoundText(text) {
  return text.includes("dbk_ses_") ? "This is the session of a person who logged in, not a token." : "None of the tokens that you may see matches, and no revoked one either.";
}
