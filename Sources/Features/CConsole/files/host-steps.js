// The commands that add or replace a host.

import { make } from "./dom.js";
import { commandBlock, withCode } from "./forms.js";

/** @typedef {import("./api.js").Row} Row */

/**
 * The steps for hosts that run the package's usual service.
 * @param {number} count of the present hosts
 */
function invitationSteps(count) {
  const isSingle = count === 1;
  const names = Array.from({ length: 1 + count % 2 }, (_, index) => `db${count + index + 1}.example.com`);
  return [make("p", null, `Install the Daybook package on ${names.length > 1 ? "two new hosts" : "a new host"}, because an odd number is safest. Then run this as root on ${isSingle ? "this" : "any working"} host:`),
    commandBlock(`daybook host invite ${names.join(" ")}${isSingle ? " --name audit.example.com" : ""}`, "Command that invites", "invite-command"),
    make("p", null, "It prints a line for each new host. Run this there as root, and paste that line:"), commandBlock("daybook host join", "Command that joins", "join-command"),
    ...isSingle ? [] : [make("p", null, "To replace a host, switch it off, and give the new one its name. Then invite it with this command, and let it join:"),
      commandBlock("daybook host invite --replace db2.example.com", "Command that replaces", "replace-command")]];
}

/**
 * The steps for containers, and for other hosts that have a list of each other.
 * @param {number} count of the present hosts
 */
function listSteps(count) {
  return [make("p", null, withCode(`Add ${count % 2 ? "two names" : "one name"} to \`DAYBOOK_CLUSTER_HOSTS\`, because an odd number is safest. Restart one host at a time with that list, and then start the new hosts on empty volumes.`)),
    make("p", null, withCode("The list names all hosts, such as `db1,db2,db3`. All need the same list, and the same `DAYBOOK_CLUSTER_SECRET`.")),
    ...count === 1 ? [] : [make("p", null, withCode("To replace a host, start it on an empty volume. It joins by itself, unless a member was removed in the last 24 hours: then run `daybook member delete` for it."))]];
}

/**
 * The steps for separate nodes and gateways.
 * @param {number} id of the next node
 */
function memberSteps(id) {
  return [make("p", null, withCode("Add the node, start it on its host, and give it a vote once it has caught up. To replace one, first remove it with `daybook member delete`.")),
    commandBlock(`daybook member add ${id} --address db${id}.example.com:7401`, "Command that adds", "add-command"), commandBlock(`daybook member promote ${id}`, "Command that promotes", "promote-command"),
    make("p", null, withCode("The steps on the new host are under “Add a host” in `/usr/share/doc/daybook/docs/reference/manual-clusters.md`."))];
}

/** @param {Row} cluster @param {boolean} isDemo */
export function hostSteps({ nodes, installation, serve, one_process: isOneProcess }, isDemo) {
  const serveSteps = installation?.container || installation?.host_list ? listSteps : invitationSteps;
  return [nodes.length === 1 && make("p", null, "Daybook runs on one host. On three, it keeps accepting events when any one fails."),
    isDemo && make("p", { class: "soft" }, "These steps are for installed hosts, not for this demo."),
    ...isDemo || serve || isOneProcess ? serveSteps(nodes.length) : memberSteps(Math.max(...nodes.map((/** @type {Row} */ node) => node.id)) + 1)];
}
