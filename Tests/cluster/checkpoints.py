#!/usr/bin/env python3
"""Checkpoints never go back, and signing does not stop silently: partitions, restarts and missing keys."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.harness import BINARY, Daybook, Suite, is_ready, until
from support.nodes import Nodes
from support.ports import allocate
from support.relay import Relays
from support.stored_files import holding
from support.wire import ask, bearer, equal, holds

BASE = allocate(40)
NODES = (1, 2, 3)
# A second gateway, as a caller of nodes.
OTHER = 4
OTHER_PORT = BASE + 4
IDS = itertools.count()


class Cluster(Nodes):
    """Three nodes whose links can be cut, except those of the first gateway."""

    def __init__(self, directory: str, relays: Relays) -> None:
        self.relays = relays
        for caller, node in itertools.product((*NODES, OTHER), NODES):
            relays.add(node, self.relay_port(caller, node), BASE + node)
        super().__init__(directory, NODES, BASE)

    @staticmethod
    def relay_port(caller: int, node: int) -> int:
        return int(BASE + 5 * caller + node)

    def routes(self, caller: int) -> str:
        return ",".join(f"{node}=127.0.0.1:{self.relay_port(caller, node)}" for node in NODES if node != caller)

    def start(self, node: int, *more: str) -> None:
        super().start(node, "--checkpoint-every-s", "1", "--nodes", self.routes(node), *more)

    def start_gateway(self, *more: str) -> None:
        super().start_gateway("--tlog-public", *more)

    def cut(self, side: set[int]) -> None:
        for one, other in itertools.permutations((*NODES, OTHER), 2):
            self.relays.line(one, other).is_cut = (one in side) != (other in side)

    def sign_more(self) -> int:
        """Posts an event, and returns the size of a checkpoint that has it."""
        before = until(lambda: size(BASE), 60, "there is a checkpoint")
        until(lambda: self.post(f"event-{next(IDS)}") == 200, 60, "an event is recorded")
        return int(until(lambda: (now := size(BASE)) > before and now, 60, "the checkpoint grows"))

    def lead(self, node: int) -> None:
        until(lambda: self.leader() == node or self.cli("transfer", str(node)).returncode == 0, 60, "a transfer")

    def findings(self) -> list[tuple[str, int | None]]:
        found = json.loads(self.cli("doctor", "--json").stdout)["findings"]
        return [(finding["finding"], finding.get("node")) for finding in found]

    def metrics(self) -> str:
        return str(ask(BASE, "GET", "/metrics", headers=bearer(self.admin_token)).body.decode())

    def restart(self, node: int) -> None:
        self.kill(node)
        self.start(node)


def size(port: int) -> int:
    response = ask(port, "GET", "/tlog/checkpoint")
    return int(response.body.split(b"\n")[1]) if response.status == 200 else 0


def expect_no_rollback(port: int, signed: int) -> None:
    """What belongs to a published checkpoint is there or unavailable, and never missing."""
    paths = ("checkpoint", f"proof?sequence={signed - 1}", f"tile/0/000.p/{signed}", f"tile/entries/000.p/{signed}")
    with ThreadPoolExecutor(len(paths)) as pool:
        responses = list(pool.map(lambda path: ask(port, "GET", f"/tlog/{path}"), paths))
    for path, response in zip(paths, responses, strict=True):
        holds(response.status in (200, 503), f"{path} is {response.status} after a checkpoint of {signed}")
    if responses[0].status == 200:
        now = int(responses[0].body.split(b"\n")[1])
        holds(now >= signed, f"the checkpoint went back from {signed} to {now}")


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, check=True)


def check_rollback(suite: Suite, cluster: Cluster) -> None:
    flags = ("--genesis", cluster.genesis, "--nodes", cluster.routes(OTHER), "--request-deadline-ms", "1000")
    with Daybook("gateway", "--listen", f"127.0.0.1:{OTHER_PORT}", "--tlog-public", *flags):
        with suite.check("a gateway that is cut off with the old leader returns no older checkpoint"):
            until(lambda: is_ready(OTHER_PORT), 60, "the second gateway is ready")
            cluster.sign_more()
            cluster.lead(1)
            cluster.cut({1, OTHER})
            equal(ask(OTHER_PORT, "GET", "/tlog/checkpoint").status, 503, "the status without a majority")
            expect_no_rollback(OTHER_PORT, cluster.sign_more())
        cluster.cut(set())
        with suite.check("a node that restarts without a majority returns no older checkpoint"):
            signed = cluster.sign_more()
            for node in NODES:
                cluster.kill(node)
            cluster.start(1)
            try:
                until(lambda: cluster.view()["nodes"][0]["reachable"], 60, "node 1 is back")
                expect_no_rollback(BASE, signed)
            finally:
                cluster.start(2)
                cluster.start(3)
    with suite.check("the checkpoint only grows while leaders restart"):
        for _ in range(2):
            signed = cluster.sign_more()
            cluster.restart(cluster.leader())
            expect_no_rollback(BASE, signed)
    with suite.check("what no checkpoint covers is still 404"):
        for path in ("proof?sequence=200", "tile/0/000.p/200", "tile/1/000.p/1", "tile/entries/001"):
            until(lambda path=path: ask(BASE, "GET", f"/tlog/{path}").status == 404, 60, f"{path} is 404")


def check_keys(suite: Suite, cluster: Cluster) -> None:
    path = Path(cluster.data(1), "tlog-key")
    key = path.read_text(encoding="utf-8")
    with suite.check("a node without the key is named in its log, status, doctor and metrics"):
        path.unlink()
        cluster.restart(1)
        cluster.lead(1)
        holds("has no tlog-key" in cluster.running[1].said(), "the node does not warn")
        holds("has no usable tlog-key" in cluster.cli("status").stdout, "status does not warn")
        holds(("log-key-missing", 1) in cluster.findings(), "doctor does not warn")
        holds('daybook_node_log_key_id{node="1"} 0\n' in cluster.metrics(), "the metrics do not show it")
    with suite.check("proofs go on while that node leads"):
        cluster.lead(1)
        equal(ask(BASE, "GET", "/tlog/vkey").status, 200, "the status of the key")
        proof = Path(cluster.directory, "event.tlog-proof")
        proof.write_bytes(ask(BASE, "GET", f"/tlog/proof?sequence={cluster.sign_more() - 1}").body)
        run("verify", str(proof), "--key", ask(BASE, "GET", "/tlog/vkey").body.decode().strip())
    with suite.check("a node with another key is named"):
        path.write_text(key, encoding="utf-8")
        run("tlog", "rotate-key", str(path), "--drop-old")
        cluster.restart(1)
        cluster.said(1, "tlog-key differs")
        until(lambda: ("log-keys-differ", None) in cluster.findings(), 60, "doctor names the keys")
        holds("different signing keys" in cluster.cli("status").stdout, "status does not warn")
    path.write_text(key, encoding="utf-8")
    cluster.restart(1)


def check_backup(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a backup is made, with a warning, while every node with the key is down"):
        old, new = (Path(cluster.directory, name) for name in ("old-backup", "new-backup"))
        cluster.sign_more()
        equal(cluster.cli("backup", str(old)).returncode, 0, "the exit code with the key")
        checkpoint = (old / "checkpoint").read_bytes()
        for node in (2, 3):
            Path(cluster.data(node), "tlog-key").unlink()
            cluster.restart(node)
        cluster.kill(1)
        cluster.gateway.end()
        cluster.start_gateway("--request-deadline-ms", "1000")
        until(cluster.is_ready, 60, "the gateway is ready")
        until(lambda: cluster.post("without-key") == 200, 60, "an event is recorded")
        equal(ask(BASE, "GET", "/tlog/checkpoint").status, 503, "the status of the checkpoint")
        for path in (old, new):
            done = cluster.cli("backup", str(path))
            holds(done.returncode == 0 and "no signed checkpoint" in done.stderr, f"backup says {done}")
            run("verify", str(path))
            holds(holding(path, b"without-key"), "the event is missing")
        equal((old / "checkpoint").read_bytes(), checkpoint, "the checkpoint of the earlier run")


def check_init(suite: Suite, folder: Path) -> None:
    genesis = folder / "genesis"
    token = str(folder / "admin-token")
    with suite.check("init cluster names the key, and init node warns without it"):
        members = ("--members", f"1=127.0.0.1:{BASE + 31}")
        said = run("init", "cluster", "--genesis", str(genesis), "--admin-token-file", token, *members).stdout
        holds(f"{genesis}.tlog-key" in said, said)
        node = ("init", "node", "--genesis", str(genesis), "--node", "1", "--data")
        equal(run(*node, str(folder / "with-key")).stderr, "", "the warnings with the key")
        os.unlink(f"{genesis}.tlog-key")
        said = run(*node, str(folder / "without-key")).stderr
        holds("warning" in said and "tlog-key" in said, f"init node says {said!r}")


class StalledServer:
    """A server that has signed, and then lost its key."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.port = BASE + 30
        self.folder = folder
        self.flags = ("--to", f"http://127.0.0.1:{self.port}", "--token-file", str(folder / "admin-token"))
        serve = ("serve", "--data", str(folder), "--listen", f"127.0.0.1:{self.port}", "--checkpoint-every-s", "1")
        with Daybook(*serve, "--tlog-public"):
            until(lambda: is_ready(self.port), 60, "the server is ready")
            self.record("signed")
            until(lambda: size(self.port), 60, "there is a checkpoint")
        (folder / "node" / "tlog-key").unlink()
        stack.enter_context(Daybook(*serve))
        until(lambda: is_ready(self.port), 60, "the server is ready")
        self.record("unsigned")

    def record(self, name: str) -> None:
        run("token", "create", "--application", "planoorder", "--name", name, "--permission", "*", *self.flags)

    def check(self, suite: Suite) -> None:
        with suite.check("a backup says that it has no checkpoint"):
            said = run("backup", str(self.folder.parent / "backup"), *self.flags).stderr
            holds("no signed checkpoint" in said, f"backup says {said!r}")
        with suite.check("signing that has stalled shows in the metrics and in doctor"):
            headers = bearer((self.folder / "admin-token").read_text(encoding="ascii").strip())
            line = b'daybook_node_signing_stalled{node="1"} 1\n'
            until(lambda: line in ask(self.port, "GET", "/metrics", headers=headers).body, 60, "the metric", 0.2)
            done = subprocess.run([BINARY, "doctor", "--json", *self.flags], capture_output=True, check=False)
            found = [finding["finding"] for finding in json.loads(done.stdout)["findings"]]
            holds("signing-stalled" in found, f"doctor finds {found}")


def main() -> int:
    suite = Suite()
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="daybook-checkpoints-")))
        for name in ("init", "cluster"):
            (folder / name).mkdir()
        check_init(suite, folder / "init")
        # First, because a stall takes a while to count as one.
        stalled = StalledServer(folder / "stalled", stack)
        relays = stack.enter_context(contextlib.closing(Relays(lambda _, port: (port - BASE) // 5)))
        with contextlib.closing(Cluster(str(folder / "cluster"), relays)) as cluster:
            check_rollback(suite, cluster)
            check_keys(suite, cluster)
            check_backup(suite, cluster)
        stalled.check(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
