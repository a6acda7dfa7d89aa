// Checks in the browser that an event is in the signed tree: C2SP tlog-proof, RFC 9162 section 2.1.3.2.

/** @param {string} text */
const bytes = (text) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

/** @param {...(number[] | Uint8Array)} parts */
async function hash(...parts) {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", Uint8Array.from(parts.flatMap((part) => [...part]))));
}

/** @param {Uint8Array} one @param {Uint8Array} other */
const equal = (one, other) => one.length === other.length && one.every((byte, place) => byte === other[place]);

/**
 * Where the hashes beside the way from a leaf lead to; null where they are too many or too few.
 * @param {Uint8Array} leaf @param {number} place @param {number} size @param {Uint8Array[]} path
 */
async function root(leaf, place, size, path) {
  let [last, node] = [size - 1, leaf];
  for (const sibling of path) {
    if (last === 0) return null;
    if (place % 2 === 1 || place === last) {
      node = await hash([1], sibling, node);
      while (place % 2 === 0 && place > 0) [place, last] = [place / 2, Math.floor(last / 2)];
    } else {
      node = await hash([1], node, sibling);
    }
    [place, last] = [Math.floor(place / 2), Math.floor(last / 2)];
  }
  return last === 0 ? node : null;
}

/** @param {string} note @param {string} verifier */
async function isSigned(note, verifier) {
  const [name, , ...key] = verifier.trim().split("+");
  const end = note.lastIndexOf("\n\n") + 1;
  const line = note.slice(end + 1).split("\n").find((signature) => signature.startsWith(`\u2014 ${name} `));
  if (!line) return false;
  const publicKey = await crypto.subtle.importKey("raw", bytes(key.join("+")).slice(1), "Ed25519", false, ["verify"]);
  return crypto.subtle.verify("Ed25519", publicKey, bytes(line.split(" ")[2]).slice(4), new TextEncoder().encode(note.slice(0, end)));
}

/** Whether the browser can check proofs: it lends its functions to pages by HTTPS alone, and to this machine's. */
export const canCheck = () => globalThis.crypto?.subtle !== undefined;

/**
 * Throws if the event is not in the signed log. Returns false if the browser lacks Ed25519, and so cannot check the log's signature.
 * @param {string} proof @param {string} verifier @param {string} leafHash as the event says it
 */
export async function check(proof, verifier, leafHash) {
  const gap = proof.indexOf("\n\n");
  const [, extra, index, ...path] = proof.slice(0, gap).split("\n");
  const note = proof.slice(gap + 2);
  const [, size, digest] = note.split("\n");
  const leaf = await hash([0], bytes(extra.slice(6)));
  const hex = [...leaf].map((byte) => byte.toString(16).padStart(2, "0")).join("");
  const found = await root(leaf, Number(index.slice(6)), Number(size), path.map(bytes));
  if (hex !== leafHash || !found || !equal(found, bytes(digest))) throw new Error("The check failed: this event does not match the signed log.");
  try {
    if (!await isSigned(note, verifier)) throw new Error("The check failed: the log's signature is not valid.");
  } catch (error) {
    if (error instanceof DOMException && error.name === "NotSupportedError") return false;
    throw error;
  }
  return true;
}
