#!/usr/bin/env python3
"""An upgrade node by node: three nodes and a gateway of the previous release become new ones under
load, with kills and a way back, until it is finished and the previous release is refused.

`--from VERSION` starts from an earlier release instead.
"""

import argparse
import contextlib
import hashlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile

from support import releases
from support.harness import BINARY, Daybook, Suite, until
from support.load import Load, account_for
from support.nodes import Nodes
from support.ports import allocate
from support.stored_files import plain_bytes
from support.wire import JSON_TYPE, ask, bearer, equal, holds, replay

BASE = allocate(40)
NODES = (1, 2, 3)
OLD, NEW = "old", "new"
TIMEOUT_SECONDS = 120
# Refusals of a transfer that pass by themselves.
TRANSIENT = "under-way|member-unreachable|member-lags|transfer-abandoned|not-ready"
# What came with release 0.2.0: the protocol for more conditions, the rules for subscriptions and proofs.
CONDITIONS_PROTOCOL, PROOF_RULES = 5, 3


class Mixed(Nodes):
    """Nodes and a gateway, each of a release of its own."""

    def __init__(self, directory, old, origin):
        self.origin = origin
        self.digests = {}
        self.lease = None
        self.read_through = -1
        self.programs = {OLD: old, NEW: BINARY}
        self.releases = dict.fromkeys([*NODES, "gateway", "cli"], OLD)
        super().__init__(directory, NODES, BASE)

    def binary(self, name):
        return self.programs[self.releases[name]]

    def start(self, node, *more):
        if self.origin.rules >= PROOF_RULES:
            more = ("--checkpoint-every-s", "1", *more)
        super().start(node, *more)

    def change(self, node, release, number=signal.SIGTERM):
        """Ends the node, and starts the release on its files."""
        understood(self.running[node])
        self.running.pop(node).end(number)
        self.releases[node] = release
        self.start(node)
        until(lambda: self.is_level(node), TIMEOUT_SECONDS, f"node {node} has caught up")

    def until_can_stop(self, node):
        """Waits as the guide does. A leader hands over first: older nodes do not report their links."""
        def can_stop():
            done = self.cli("doctor", "--can-stop", str(node), "--json")
            if "link-unknown" in done.stdout:
                self.cli("transfer", str(next(other for other in NODES if other != node)))
            return done.returncode == 0
        until(can_stop, TIMEOUT_SECONDS, f"node {node} can be stopped", 0.2)

    def is_level(self, node):
        row = next(row for row in self.view()["nodes"] if row["id"] == node)
        return row["reachable"] and row.get("lag_entries", 1 << 30) < 200

    def change_gateway(self, release):
        understood(self.gateway)
        self.gateway.end()
        self.releases["gateway"] = release
        self.start_gateway()
        until(self.is_ready, TIMEOUT_SECONDS, "the gateway is ready")

    def finish(self, expected=0):
        done = self.cli("upgrade", "finish")
        equal(done.returncode, expected, f"the exit code: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def lead(self, release):
        """Has a node of that release lead."""
        target = next(node for node in NODES if self.releases[node] == release)

        def leads():
            if self.releases[self.leader()] == release:
                return True
            # The leader refuses until it has reconnected to a node that was just restarted.
            done = self.cli("transfer", str(target))
            holds(done.returncode == 0 or re.search(TRANSIENT, done.stderr), done.stderr)
            return False
        until(leads, TIMEOUT_SECONDS, f"a node of the {release} release leads", 0.2)

    def archived(self, node):
        """Digests of the node's sealed segments and state tables, by name."""
        found = {}
        names = sorted(os.listdir(self.data(node)))
        segments = [name for name in names if re.fullmatch(r"\d{20}(\.\d+)?\.segment", name)]
        for name in segments[:-1] + [name for name in names if name.endswith(".state")]:
            path = os.path.join(self.data(node), name)
            status = os.stat(path)
            # Decompressing everything at each look would take longer than a segment lasts under load.
            key = (path, status.st_ino, status.st_size, status.st_mtime_ns)
            if key not in self.digests:
                self.digests[key] = hashlib.sha256(plain_bytes(path)).hexdigest()
            found[name] = self.digests[key]
        return found

    def same_files(self):
        """Seals what there is, and waits until all nodes have the same files."""
        ask(self.base, "POST", "/v1/cluster/seal", headers=bearer(self.admin_token))

        differences = []

        def same():
            # A table may be replaced by a newer one while it is looked at.
            with contextlib.suppress(FileNotFoundError):
                first, *others = [self.archived(node) for node in NODES]
                differences[:] = [sorted(set(first.items()) ^ set(other.items())) for other in others]
                return not any(differences)
            return False
        try:
            until(same, TIMEOUT_SECONDS, "all nodes have the same segments and state tables")
        finally:
            if any(differences):
                print(f"node 1 differs from the others in {differences}")


def understood(process):
    """Nobody sent the process what it cannot read."""
    refused = re.search(r".*(refused a frame|closed a (connection|link)).*", process.said())
    holds(refused is None, refused and refused.group(0))


def search(nodes, *arguments, after=None):
    """The first events that a search finds, and the cursor behind them."""
    more = ["--after", after] if after else []
    done = nodes.cli("search", "--json", "--limit", "20", "--order", "asc", *more, *arguments)
    equal(done.returncode, 0, f"the exit code of a search: {done.stderr}")
    found = [json.loads(line)["sequence"] for line in done.stdout.splitlines()]
    return found, done.stderr.split("--after ")[1].strip()


def searches(nodes, meanwhile=lambda: None):
    """A search finds the log's first events, and its cursor is good for the next leader."""
    log = [json.loads(line)["sequence"]
           for line in nodes.cli("replay", "--until", "200").stdout.splitlines()]
    pages = {order: search(nodes, "--sort", order) for order in ("sequence", "recorded_at")}
    meanwhile()
    for order, (first, after) in pages.items():
        second, _ = search(nodes, "--sort", order, after=after)
        equal(first + second, log[:40], f"two pages by {order}")
    # Of conditions that release 0.1.0 does not have.
    done = nodes.cli("search", "--count", "--filter", "recorded_since:2020-01-01")
    if nodes.releases[nodes.leader()] == NEW or nodes.origin.protocol >= CONDITIONS_PROTOCOL:
        holds(int(done.stdout) >= len(log), f"the count: {done.stdout}{done.stderr}")
    else:
        holds("runs an older release" in done.stderr, f"the refusal: {done.stdout}{done.stderr}")


def request(nodes, method, target, body=None):
    """The response of a request that is repeated while the cluster is not ready."""
    headers = [*bearer(nodes.token), *JSON_TYPE, ("Prefer", "wait=90")]
    content = json.dumps(body).encode() if body else b""

    def attempt():
        response = ask(nodes.base, method, target, content, headers, timeout=120)
        return response if response.status != 503 else None

    response = until(attempt, 180, f"{method} {target}", 0.2)
    equal(response.status, 200, f"{method} {target}: {response.body[:300]!r}")
    return response


def features(nodes, load):
    """What needs rules 3 works in every mix: a subscription continues, and new events get proofs."""
    if nodes.origin.rules < PROOF_RULES:
        return
    request(nodes, "POST", "/v1/subscriptions", {"name": "reader", "from": 0})
    lease = f"&lease={nodes.lease}" if nodes.lease else ""
    page = request(nodes, "GET", f"/v1/subscriptions/reader/events?limit=5{lease}").json
    expected = replay(nodes.base, nodes.token, f"from={nodes.read_through + 1}&until={page['sequence'] + 1}")
    holds(expected, "the subscription does not advance")
    equal(page["events"], expected, "the subscription's page")
    nodes.lease, nodes.read_through = page["lease"], page["sequence"]
    request(nodes, "POST", "/v1/subscriptions/reader/acknowledge",
            {"sequence": nodes.read_through, "lease": nodes.lease})

    proof = os.path.join(nodes.directory, "event.tlog-proof")
    with open(proof, "wb") as file:
        file.write(request(nodes, "GET", f"/tlog/proof?sequence={load.acknowledged[-1].sequence}").body)
    key = request(nodes, "GET", "/tlog/vkey").body.decode().strip()
    for program in nodes.programs.values():
        done = subprocess.run([program, "verify", proof, "--key", key], capture_output=True, check=False)
        equal(done.returncode, 0, f"{program} verify: {done.stdout}{done.stderr}")


def stores_long_filters(nodes):
    """Older nodes apply and store filters that are longer than their own gateways accept."""
    if nodes.origin.rules < PROOF_RULES:
        return
    for name, is_found in (("file_name", False), ("not_file_name", True)):
        filters = {"filters": [f"{name}:{'f' * 1024}"]}
        found = request(nodes, "POST", "/api/v1/audit_events_fmp/index", filters).json["data"]["results"]
        equal(bool(found), is_found, f"whether a long {name} finds events")
    request(nodes, "POST", "/v1/subscriptions", {"name": "long", "from": 0, **filters})


def serves_long_filters(nodes):
    """An older gateway serves the subscription that `stores_long_filters` made."""
    holds(request(nodes, "GET", "/v1/subscriptions/long/events?limit=5").json["events"], "the page is empty")
    request(nodes, "DELETE", "/v1/subscriptions/long")


def dry_run_warns(nodes):
    """Whether a dry run says that the leader leaves out the open segment."""
    done = nodes.cli("compact", "--dry-run")
    return done.returncode == 0 and "leaves out the open segment" in done.stderr


def refuses_complete_export(nodes, reason):
    path = os.path.join(nodes.directory, "complete.tar")
    done = nodes.cli("export", "--complete", "--out", path)
    holds(done.returncode == 1 and reason in done.stderr, done.stderr)
    holds(not os.path.exists(path), "there is a file")


def refuses_queries(nodes, reason):
    """No command takes the events of a server that ignores its query for matches."""
    for words in (
        ("search", "--query", "a"),
        ("report", "--query", "a"),
        ("replay", "--query", "a", "--wait", "0"),
        ("replay", "--filter", "outcome:failed", "--follow", "--newest", "0", "--wait", "0"),
        ("export", "--query", "a", "--wait", "0"),
    ):
        done = nodes.cli(*words)
        holds(done.returncode and reason in done.stderr and not done.stdout, f"{words}: {done.stderr}")


def exports_uncounted(nodes):
    """With an older leader or gateway an export has its rows, and says that it counted no removals."""
    done = nodes.cli("export", "--format", "ndjson", "--until", "50")
    holds(done.returncode == 0 and "did not count removed revisions" in done.stderr, done.stderr)
    *rows, last = (json.loads(line) for line in done.stdout.splitlines())
    expected = replay(nodes.base, nodes.admin_token, "until=50")
    equal([row["sequence"] for row in rows], [row["sequence"] for row in expected], "the sequences")
    holds("left_out" not in last["export"], last)


def newest(name):
    """The protocol or the rules of the new release."""
    return json.loads(subprocess.run([BINARY, "version", "--json"], capture_output=True, check=True).stdout)[name]


def one_by_one(suite, nodes, load):
    with suite.check("the previous release serves on its own"):
        load.until_more(100)
        features(nodes, load)
    with suite.check("a gateway of the new release serves a cluster of the previous one"):
        nodes.change_gateway(NEW)
        nodes.releases["cli"] = NEW
        load.until_more(200)
        said = nodes.finish(expected=1)
        holds("older release" in said, said)
        until(lambda: dry_run_warns(nodes), TIMEOUT_SECONDS, "a dry run warns of the older leader", 0.2)
        refuses_complete_export(nodes, "daybook upgrade finish")
        refuses_queries(nodes, "runs an older release, which does not know this query")
        exports_uncounted(nodes)
        stores_long_filters(nodes)
        searches(nodes)
        features(nodes, load)
    with suite.check("the first node is upgraded under load, and leads the others"):
        first = next(node for node in NODES if node != nodes.leader())
        nodes.until_can_stop(first)
        nodes.change(first, NEW)
        nodes.lead(NEW)
        load.until_more(200)
        nodes.same_files()
        searches(nodes)
        features(nodes, load)
    with suite.check("the status and finish name who runs the previous release"):
        nodes.lead(NEW)
        for said in (nodes.cli("upgrade", "status").stdout, nodes.finish(expected=1)):
            for node in NODES:
                is_named = f"Node {node} runs an older release" in said
                equal(is_named, nodes.releases[node] == OLD, f"node {node}: {said}")
    with suite.check("a gateway of the previous release goes on, and finish names it"):
        _, after = search(nodes)
        nodes.change_gateway(OLD)
        load.until_more(200)
        found, _ = search(nodes, after=after)
        equal(len(found), 20, "what an old gateway finds behind the cursor of a new one")
        if nodes.origin.rules >= PROOF_RULES:
            refuses_complete_export(nodes, "the gateway runs an older release")
            refuses_queries(nodes, "the gateway runs an older release")
            exports_uncounted(nodes)
            serves_long_filters(nodes)
        nodes.until_can_stop(next(node for node in NODES if node != nodes.leader()))
        features(nodes, load)
        nodes.change_gateway(NEW)


def forth_and_back(suite, nodes, load):
    with suite.check("a second node is killed and upgraded; an old one leads, and all agree"):
        nodes.change(next(node for node in NODES if nodes.releases[node] == OLD), NEW,
                     signal.SIGKILL)
        nodes.lead(NEW)
        searches(nodes, lambda: nodes.lead(OLD))
        load.until_more(200)
        features(nodes, load)
        nodes.same_files()
    with suite.check("one goes back to the previous release, on its files"):
        back = next(node for node in NODES if nodes.releases[node] == NEW)
        nodes.change(back, OLD, signal.SIGKILL)
        load.until_more(200)
        nodes.same_files()
    with suite.check("the last ones are upgraded, the leader among them"):
        for node in [node for node in NODES if nodes.releases[node] == OLD]:
            nodes.until_can_stop(node)
            nodes.change(node, NEW)
            load.until_more(100)
        features(nodes, load)
        nodes.same_files()
    with suite.check("until finish the log keeps its rules, and a gateway of the previous release delays it"):
        equal(nodes.view()["upgrade"]["rules"], nodes.origin.rules, "the rules")
        nodes.change_gateway(OLD)
        try:
            load.until_more(100)
            holds("1 gateway runs an older release" in nodes.finish(expected=1), "the refusal")
        finally:
            nodes.change_gateway(NEW)


def finish(suite, nodes, load):
    with suite.check("finish is refused while a node is not heard"):
        away = next(node for node in NODES if node != nodes.leader())
        nodes.kill(away)
        until(lambda: not nodes.members()[away]["reachable"], TIMEOUT_SECONDS, "it is missed")
        holds(f"Node {away} is not heard" in nodes.finish(expected=1), "the refusal")
        nodes.start(away)
        until(lambda: nodes.is_level(away), TIMEOUT_SECONDS, "it is back")
    with suite.check("an administrator finishes, the leader is killed, and it is finished once"):
        holds(f"the log has rules {newest('rules')}, since entry" in nodes.finish(), "what finish says")
        nodes.kill(nodes.leader())
        holds("already" in nodes.finish(), "the second time")
        for node in NODES:
            if node not in nodes.running:
                nodes.start(node)
        load.until_more(200)
        rows = [json.loads(line) for line in nodes.cli(
            "replay", "--resource", "administration").stdout.splitlines()]
        equal(sum(row.get("action") == "cluster/upgrade" for row in rows), 1, "its events")
        features(nodes, load)
        nodes.same_files()


def refuse(suite, nodes, load, old):
    reason = f"protocol version {nodes.origin.protocol}, and the others need {newest('protocol')}"
    with suite.check("the previous release is refused from then on, and says what to do"):
        node = next(node for node in NODES if node != nodes.leader())
        nodes.running.pop(node).end()
        nodes.releases[node] = OLD
        nodes.start(node)
        until(lambda: reason in nodes.running[node].said()
              or nodes.running[node].process.poll() is not None, TIMEOUT_SECONDS, "it is refused")
        load.until_more(200)
        until(lambda: not nodes.members()[node]["reachable"], TIMEOUT_SECONDS, "it does not count")
        nodes.change(node, NEW)
        load.until_more(200)
    with suite.check("a gateway of the previous release is refused"):
        with Daybook("gateway", "--listen", f"127.0.0.1:{BASE + 9}", "--genesis", nodes.genesis,
                     binary=old) as gateway:
            until(lambda: reason in gateway.said(), TIMEOUT_SECONDS, "it is refused")


def alone(suite, old):
    """`daybook serve` of both releases on one directory."""
    with suite.check("daybook serve is upgraded in place; behind finish the way back is closed"):
        with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
            port = BASE + 8
            arguments = ["serve", "--data", directory, "--listen", f"127.0.0.1:{port}"]
            for program in (old, BINARY, old):
                with Daybook(*arguments, binary=program) as server:
                    until(lambda found=server: "serves" in found.said(), TIMEOUT_SECONDS, "it serves")
            with Daybook(*arguments) as server:
                until(lambda: "serves" in server.said(), TIMEOUT_SECONDS, "it serves")
                done = subprocess.run(
                    [BINARY, "upgrade", "finish", "--to", f"http://127.0.0.1:{port}",
                     "--token-file", os.path.join(directory, "admin-token")],
                    capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
                equal(done.returncode, 0, done.stderr)
            with Daybook(*arguments, binary=old) as server:
                holds(server.wait(TIMEOUT_SECONDS) > 0, "the previous release runs")
                suite.note(server.said().splitlines()[-1])


def run(suite, directory, old, origin):
    nodes = Mixed(directory, old, origin)
    try:
        with Load(nodes.base, nodes.token, "upgrade") as load:
            one_by_one(suite, nodes, load)
            forth_and_back(suite, nodes, load)
            finish(suite, nodes, load)
            refuse(suite, nodes, load, old)
        with suite.check("every acknowledged event is there once, and all nodes have the same files"):
            equal(load.errors, [], "errors")
            account_for(load.acknowledged, replay(nodes.base, nodes.admin_token, "resource=all"))
            nodes.same_files()
            for process in [nodes.gateway, *nodes.running.values()]:
                understood(process)
            suite.note(f"{len(load.acknowledged)} events, {load.retries} posted again")
    finally:
        nodes.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--from", dest="version", choices=releases.BY_VERSION, default=releases.PREVIOUS.version)
    origin = releases.BY_VERSION[parser.parse_args().version]
    suite = Suite()
    old = releases.program(origin)
    if old is None:
        suite.skip(f"the upgrade from {origin.version}", "the history does not reach back to that release")
        return suite.finish()
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        run(suite, directory, old, origin)
    alone(suite, old)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
