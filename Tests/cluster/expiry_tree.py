#!/usr/bin/env python3
"""The signed tree after an expiry: smaller files, the same roots, and proofs that Go's packages accept."""

from __future__ import annotations

import contextlib
import hashlib
import json
import shutil
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.expiry import TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import ROOT, Skip, Suite, until
from support.mutations import edit_record
from support.ports import allocate
from support.signed_log import verify_with_go
from support.wire import Closed, ask, equal, holds

WITNESS: Path = Path(ROOT, ".build", "witness", "bin", "aics-witness")
WITNESS_NAME: str = "witness.example/w1"
WITNESS_PORT: int = allocate(2)
FLAGS: tuple[str, ...] = ("--checkpoint-every-s", "1", "--scrub-period-s", "2")


class Log(ExpiryCluster):
    """Three nodes, the leaf hashes of their receipts, and a witness."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory, 3, FLAGS)
        self.leaves: dict[int, str] = {}
        self.sequences: dict[str, int] = {}
        self.witness_flags: tuple[str, ...] = ()

    def gateway_flags(self) -> tuple[str, ...]:
        return (*super().gateway_flags(), *self.witness_flags)

    def get(self, path: str) -> str:
        response = self.ask("GET", f"/tlog/{path}")
        equal(response.status, 200, f"the status of {path} ({response.body[:300]!r})")
        return str(response.body.decode())

    def expired(self, path: str) -> str:
        response = self.ask("GET", f"/tlog/{path}")
        equal(
            (response.status, b"expired" in response.body), (404, True), f"{path} ({response.body[:300]!r})"
        )
        return str(response.body.decode())

    def record(self, prefix: str, count: int) -> Path:
        """Posts events, and saves the first checkpoint that has all of them."""
        ids: list[str] = [f"{prefix}-{number}" for number in range(count)]
        for start in range(0, count, 100):
            batch: list[str] = ids[start : start + 100]
            for unique_id, receipt in zip(batch, self.post(*batch), strict=True):
                self.sequences[unique_id] = receipt["data"]["sequence"]
                self.leaves[receipt["data"]["sequence"]] = receipt["data"]["leaf_hash"]

        def signed() -> str | None:
            response = self.ask("GET", "/tlog/checkpoint")
            note: str = response.body.decode()
            return note if response.status == 200 and size_of(note) > max(self.leaves) else None

        path: Path = self.directory / f"{prefix}.checkpoint"
        path.write_text(until(signed, TIMEOUT, "a checkpoint has the events", 0.1), encoding="utf-8")
        return path

    def leaves_of(self, *prefixes: str) -> dict[int, str]:
        return {
            number: self.leaves[number]
            for name, number in self.sequences.items()
            if name.startswith(prefixes)
        }

    def verify(self, leaves: dict[int, str], old: Path) -> None:
        if not shutil.which("go"):
            raise Skip("go is not installed")
        verify_with_go(self.directory, self.port, self.get("vkey").strip(), self.token, leaves, old)

    def leaf_files(self, node: int) -> dict[str, int]:
        return {
            name: size for name, size in self.sizes(node).items() if name.startswith(("tree.0", "tree.nodes"))
        }

    def await_trees(self) -> None:
        """Waits until every running node has all the events that are posted now in its tree."""
        until(
            lambda: all(node.get("tree_events", 0) > max(self.leaves) for node in self.running_nodes()),
            TIMEOUT,
            "all trees have the events",
            0.1,
        )

    def add_witness(self) -> None:
        config: str = str(self.directory / "witness.json")
        address: str = f"127.0.0.1:{WITNESS_PORT}"
        printed: str = run(WITNESS, "init", "-c", config, "--name", WITNESS_NAME, "--listen", address)
        witness_key: str = next(word for word in printed.split() if word.startswith(f"{WITNESS_NAME}+"))
        key: str = self.get("vkey").strip()
        run(WITNESS, "add-log", "-c", config, "--origin", key.split("+")[0], "--vkey", key)
        self.witness_flags = ("--witness", f"{witness_key}@http://{address}")

    @contextlib.contextmanager
    def witness(self) -> Iterator[None]:
        """Runs the witness and a new gateway, which knows nothing of earlier cosignatures."""
        if not WITNESS.exists():
            raise Skip("aics-witness is not installed")
        if not self.witness_flags:
            self.add_witness()
        arguments: list[str | Path] = [WITNESS, "serve", "-c", self.directory / "witness.json"]
        with subprocess.Popen(arguments, stderr=subprocess.DEVNULL) as process:
            try:
                until(witness_listens, TIMEOUT, "the witness listens", 0.05)
                self.end(self.gateway)
                self.gateway = self.spawn(
                    "gateway", "--genesis", str(self.directory / "genesis"), *self.gateway_flags()
                )
                self.await_ready()
                yield
            finally:
                process.terminate()

    def await_cosignature(self) -> str:
        def cosigned() -> str | None:
            note: str = self.ask("GET", "/tlog/checkpoint").body.decode()
            return note if f" {WITNESS_NAME} " in note else None

        return str(until(cosigned, TIMEOUT, "the witness signs", 0.1))


def run(*arguments: str | Path) -> str:
    done = subprocess.run(arguments, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    equal(done.returncode, 0, f"the exit code of {arguments[1]} ({done.stdout}{done.stderr})")
    return done.stdout + done.stderr


def integrity_events(cluster: ExpiryCluster) -> list[Any]:
    rows: list[Any] = [
        json.loads(line) for line in cluster.command("replay", "--resource", "administration").splitlines()
    ]
    return [row for row in rows if row.get("action") in ("nodes/repair", "nodes/alarm")]


def witness_listens() -> bool:
    with contextlib.suppress(OSError, Closed):
        return bool(ask(WITNESS_PORT, "GET", "/").status)
    return False


def size_of(note: str) -> int:
    return int(note.split("\n")[1])


def as_run(sequence: int, record: bytes, recorded_at: int) -> bytes:
    """A pruned run of one event, with its true leaf hash."""
    leaf: bytes = struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(record[56:]).digest()
    return struct.pack("<IIQIqB", 61, 6, sequence, 1, recorded_at, 0) + hashlib.sha256(b"\0" + leaf).digest()


def check_proofs(suite: Suite, log: Log, away: int) -> None:
    log.record("a", 301)
    log.call("POST", "/v1/holds", {"unique_id": "a-7", "reason": "a case"})
    saved: Path = log.directory / "a-9.tlog-proof"
    saved.write_text(log.get(f"proof?sequence={log.sequences['a-9']}"), encoding="utf-8")
    log.command("erase", "a-200", "--reason", "request 12", "--wait")
    log.seal()
    log.await_settled()
    log.kill(away)
    log.record("b", 290)
    with suite.check("a witness signs before the expiry"), log.witness():
        log.await_cosignature()
    backed_up: Path = log.record("c", 100)
    size: int = size_of(backed_up.read_text(encoding="utf-8"))
    log.call("POST", f"/v1/cluster/anchor?name=backup-checkpoint&size={size}")
    at_bound: Path = log.record("d", 500)
    log.seal()
    log.advance(3)
    log.record("new", 420)
    before: int = sum(log.leaf_files(min(log.running)).values())
    log.expire(2)
    log.record("newer", 1)

    with suite.check("level 0 shrinks to the remaining events"):
        for node in log.running:
            files: dict[str, int] = log.leaf_files(node)
            holds(len(files) == 2 and sum(files.values()) < before * 0.4, f"{files}, after {before} bytes")
    with suite.check(
        "Go's packages verify the remaining events, and consistency from the bound and an anchor"
    ):
        log.verify(log.leaves_of("new") | {log.sequences["a-7"]: log.leaves[log.sequences["a-7"]]}, at_bound)
        log.verify({}, backed_up)
    with suite.check("what has expired says so"):
        minimum: int = -(-size_of(at_bound.read_text(encoding="utf-8")) // 256) * 256
        for path in ("tile/0/000", "tile/entries/001", f"tile/0/{minimum // 256 - 1:03}"):
            holds(f"begin at index {minimum}" in log.expired(path), f"{path} names another minimum index")
        for path in (f"tile/0/{minimum // 256:03}", f"tile/entries/{minimum // 256:03}", "tile/1/000.p/4"):
            equal(log.ask("GET", f"/tlog/{path}").status, 200, f"the status of {path}")
        holds("has expired" in log.expired(f"proof?sequence={log.sequences['a-9']}"), "no reason")
        inside: int = log.sequences["d-250"] | 1
        holds("cannot be proven" in log.expired(f"consistency?old={inside}"), "no reason")
        log.offline("verify", str(saved), "--key", log.get("vkey").strip())
    with suite.check("an erasure from before the bound still has its receipt"):
        receipt: str = str(log.directory / "receipt.tar")
        log.command("erase", "a-200", "--reason", "request 12", "--wait", "--receipt", receipt)
        verdict: str = log.offline("verify", receipt, "--key", log.get("vkey").strip(), "--strict").stdout
        holds("request 12" in verdict, verdict)
    with suite.check("the witness, which was away, signs again"), log.witness():
        holds(size_of(log.await_cosignature()) > log.sequences["newer-0"], "it signed an old checkpoint")


def check_rebuilds(suite: Suite, log: Log, away: int) -> None:
    other: int = min(log.running)

    def nodes_file(node: int) -> bytes:
        return b"".join(path.read_bytes() for path in log.data(node).glob("tree.nodes.*"))

    with suite.check("a node whose tree ends among expired events catches up"):
        log.start(away)
        log.await_trees()
        until(lambda: nodes_file(away) == nodes_file(other), TIMEOUT, "it has the same nodes", 0.1)
    with suite.check("a lost tree is rebuilt from pruned segments, and signs with one other node"):
        log.kill(away)
        for path in log.data(away).glob("tree*"):
            path.unlink()
        log.start(away)
        log.await_trees()
        equal(nodes_file(away), nodes_file(other), "the nodes")
        log.kill(other)
        log.record("last", 3)
        log.start(other)
    with suite.check("an honest expiry raises no alarm"):
        log.await_trees()
        equal(integrity_events(log), [], "the repairs and alarms")
    with suite.check("an event that was turned into a run is found, and comes back"):
        sequence: int = log.sequences["a-7"]
        log.kill(away)
        edit_record(log.data(away), sequence, lambda record, time: as_run(sequence, record, time))
        log.start(away)

        def repairs() -> list[Any]:
            return [row["details"] for row in integrity_events(log) if row["action"] == "nodes/repair"]

        details: Any = until(repairs, TIMEOUT, "a repair is recorded", 0.5)[0]
        found: list[tuple[int, str]] = [(row["sequence"], row["kind"]) for row in details["differences"]]
        equal((details["node"], found), (away, [(sequence, "removed")]), "the repair")
        equal({row["details"]["node"] for row in integrity_events(log)}, {away}, "the nodes with findings")


def check_unrecorded(suite: Suite) -> None:
    with (
        suite.check("a node alone tells a forged run from its own expiry"),
        expiry_cluster(1, *FLAGS) as node,
    ):
        sequence: int = node.post(*(f"old-{number}" for number in range(20)))[7]["data"]["sequence"]
        node.call("POST", "/v1/holds", {"unique_id": "old-7", "reason": "a case"})
        node.advance(3)
        node.post("new")
        node.expire(2)
        node.kill()
        edited: Path = edit_record(
            node.files(), sequence, lambda record, time: as_run(sequence, record, time)
        )
        node.restart()
        alarm: Any = until(lambda: integrity_events(node), TIMEOUT, f"{edited.name} raises an alarm", 0.5)[0]
        found: list[str] = [row["kind"] for row in alarm["details"]["differences"]]
        equal((alarm["action"], found), ("nodes/alarm", ["unrecorded"]), "the alarm")


def main() -> int:
    suite: Suite = Suite()
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        log: Log = Log(Path(directory))
        try:
            log.create()
            away: int = next(node for node in log.nodes if node != log.status()["leader"])
            check_proofs(suite, log, away)
            check_rebuilds(suite, log, away)
        finally:
            log.close()
    check_unrecorded(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
