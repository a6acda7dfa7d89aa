// The files for pasting into FileMaker. `PasteFormat.swift` fills the same templates, and gives the same bytes.

/** @typedef {{ macos: string, windows: string, scripts: string, table: string }} Files */

/** The address in the guide's scripts. */
const EXAMPLE_URL = "https://audit.example:7400/api/v1/";

/** @param {AbortSignal} signal @returns {Promise<Files>} */
export async function readTemplates(signal) {
  const [macos, windows, scripts, table] = await Promise.all(["macos.txt", "windows.txt", "scripts.xml", "table.xml"].map(async (name) => {
    const response = await fetch(new URL(`filemaker-${name}`, import.meta.url), { signal });
    if (!response.ok) throw new Error(`The server responded with HTTP ${response.status}. If Daybook was updated, reload the page.`);
    // PowerShell needs the byte order mark, which `response.text()` would drop.
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(await response.arrayBuffer());
  }));
  return { macos, windows, scripts, table };
}

/** @param {Files} templates @param {import("./gateway-address.js").Address} address @returns {Files} */
export function fillTemplates({ macos, windows, scripts: example, table }, address) {
  // `replace` would take the `$$` of FileMaker's variables for one `$`.
  const scripts = example.split(EXAMPLE_URL).join(address.apiURL);
  const loader = (/** @type {string} */ template) => template.split("@TABLE@\n").join(table).split("@SCRIPTS@\n").join(scripts);
  return { macos: loader(macos), windows: loader(windows), scripts, table };
}
