// Hands the token to a new tab of the same console, so that a link opened there needs no login.

/** How long a new tab waits for the others before it asks for a login. */
const WAIT_MILLISECONDS = 300;

/**
 * `ask` requests the token, `offer` is a tab's reply, and `logout` ends the use of a token in all tabs.
 * @typedef {{ kind: "ask" | "offer" | "logout", token?: string, isVisible?: boolean }} Message
 */

export class Tabs {
  #channel;
  #key;
  /** @type {(offer: Message) => void} */
  #onOffer = () => {};

  /** @param {string} key of the token in the browser's storage */
  constructor(key) {
    this.#key = key;
    this.#channel = new BroadcastChannel(key);
    this.#channel.onmessage = ({ data }) => this.#receive(data);
  }

  /** Stores another tab's token, unless this tab has one or has logged out. The tab in sight is preferred: the link was clicked there. */
  async adoptToken() {
    if (sessionStorage.getItem(this.#key) !== null || localStorage.getItem(this.#key) !== null) return;
    await new Promise((done) => {
      this.#onOffer = ({ token = "", isVisible }) => {
        sessionStorage.setItem(this.#key, token);
        if (isVisible) done(undefined);
      };
      this.#channel.postMessage({ kind: "ask" });
      setTimeout(done, WAIT_MILLISECONDS);
    });
    // A busy tab replies after the login has been shown.
    this.#onOffer = ({ token = "" }) => {
      if (sessionStorage.getItem(this.#key) !== null) return;
      sessionStorage.setItem(this.#key, token);
      location.reload();
    };
  }

  /** @param {string} token */
  logOut(token) { this.#channel.postMessage({ kind: "logout", token }); }

  /** @param {Message} message */
  #receive(message) {
    const token = sessionStorage.getItem(this.#key) ?? localStorage.getItem(this.#key);
    if (message.kind === "ask" && token) this.#channel.postMessage({ kind: "offer", token, isVisible: !document.hidden });
    if (message.kind === "offer") this.#onOffer(message);
    if (message.kind === "logout" && (!token || token === message.token)) {
      sessionStorage.setItem(this.#key, "");
      location.reload();
    }
  }
}
