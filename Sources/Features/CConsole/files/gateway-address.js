// The gateway's address as another machine calls it. `ScriptsAddress.swift` has the same rules.

/**
 * @typedef {object} Address
 * @property {string} apiURL with `/api/v1/` at its end. No character of it can end a string, a CDATA section or a loader's quoted text
 * @property {string} to for the flag `--to`
 * @property {string} warning why it is probably not the right address; empty if nothing speaks against it
 */

/** Characters of an address. A longer one is refused. */
const LIMIT = 1000;
const FORM = /^(https?):\/\/([\w.-]+|\[[\da-f:.]+\])(?::([1-9]\d{0,4}))?(\/[\w.~/-]*)?$/i;
const LOCAL = /^((.*\.)?localhost|127(\.\d+){3}|0\.0\.0\.0|\[(::1?|::ffff:7f..:.*)\])$/;

/**
 * Throws an error for people if the address is not valid.
 * @param {string} text @returns {Address}
 */
export function parseAddress(text) {
  if (text.length > LIMIT) throw new Error(`The address is longer than ${LIMIT} characters.`);
  const [, writtenScheme, host, port, path] = FORM.exec(text) ?? [];
  const segments = (path ?? "").split("/").filter(Boolean);
  const name = host && canonicalHost(host);
  if (!name || Number(port) > 65535 || segments.includes(".") || segments.includes("..")) {
    throw new Error("The address is not valid. Write it like https://daybook.example.com:7400, without spaces, accents or any of @ ? %.");
  }
  const scheme = writtenScheme.toLowerCase();
  const base = segments.map((segment) => `/${segment}`).join("").replace(/\/(api\/v1|console)$/, "");
  const unencrypted = scheme === "http" ? "This address is not HTTPS: the token and the events cross the network unencrypted." : "";
  return {
    apiURL: `${scheme}://${host}${port ? `:${port}` : ""}${base}/api/v1/`,
    // Without a port, `--to` would mean 7400.
    to: `${scheme}://${host}:${port ?? (scheme === "https" ? 443 : 80)}${base}`,
    warning: LOCAL.test(name) ? "This address works only on Daybook's own machine. For a job on another machine, ask whoever installed Daybook which address to enter here." : unencrypted,
  };
}

/**
 * Empty for brackets without an IPv6 address.
 * @param {string} host
 */
function canonicalHost(host) {
  if (!host.startsWith("[")) return host.toLowerCase();
  try {
    return new URL(`http://${host}`).hostname;
  } catch {
    return "";
  }
}
