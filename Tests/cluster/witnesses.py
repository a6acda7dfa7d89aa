#!/usr/bin/env python3
"""Gateways against a real witness: cosignatures everywhere, and an alarm only when the log has forked."""

from __future__ import annotations

import contextlib
import itertools
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.harness import BINARY, ROOT, Daybook, Suite, is_ready, until
from support.nodes import Nodes
from support.ports import allocate
from support.wire import CREATE, JSON_TYPE, Closed, ask, bearer, equal, event, holds

BASE = allocate(10)
OTHER_PORT, WITNESS_PORT = BASE + 5, BASE + 6
PROGRAM = Path(ROOT, ".build", "witness", "bin", "aics-witness")
NAME = "witness.example/w1"
COSIGNATURE = f"\n\N{EM DASH} {NAME} "
IDS = itertools.count()


def run(*arguments: str | Path) -> str:
    done = subprocess.run(arguments, capture_output=True, text=True, timeout=120, check=False)
    equal(done.returncode, 0, f"the exit code of {arguments[1]} ({done.stdout}{done.stderr})")
    return done.stdout + done.stderr


def listens(port: int) -> bool:
    with contextlib.suppress(OSError, Closed):
        return bool(ask(port, "GET", "/").status)
    return False


class Log(Nodes):
    """One node, and a gateway that asks the witness."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.config = folder / "witness.json"
        said = run(PROGRAM, "init", "-c", self.config, "--name", NAME, "--listen", f"127.0.0.1:{WITNESS_PORT}")
        self.witness_key = next(word for word in said.split() if word.startswith(f"{NAME}+"))
        self.flags = ("--witness", f"{self.witness_key}@http://127.0.0.1:{WITNESS_PORT}")
        super().__init__(str(folder), (1,), BASE)
        self.key = self.get("/tlog/vkey").strip()

    def start(self, node: int, *more: str) -> None:
        super().start(node, "--checkpoint-every-s", "1", *more)

    def restart_gateway(self) -> None:
        self.gateway.end()
        self.start_gateway(*self.flags)
        until(self.is_ready, 60, "the gateway is ready")

    @contextlib.contextmanager
    def witness(self) -> Iterator[None]:
        with subprocess.Popen([PROGRAM, "serve", "-c", self.config], stderr=subprocess.DEVNULL) as process:
            try:
                until(lambda: listens(WITNESS_PORT), 60, "the witness listens")
                yield
            finally:
                process.terminate()

    def get(self, path: str, port: int = BASE) -> str:
        return str(ask(port, "GET", path, headers=bearer(self.admin_token)).body.decode())

    def record(self) -> Any:
        """Posts an event, and returns its receipt with the proof."""
        headers = [*bearer(self.token), *JSON_TYPE, ("Prefer", "wait=50")]
        response = ask(BASE, "POST", CREATE, json.dumps(event(f"event-{next(IDS)}")).encode(), headers)
        equal(response.status, 200, f"the status of a post ({response.body!r})")
        return response.json["data"]

    def until_cosigned(self, port: int = BASE) -> int:
        note = until(lambda: COSIGNATURE in (text := self.get("/tlog/checkpoint", port)) and text, 60, "a cosignature")
        return int(note.split("\n")[1])

    def metric(self, name: str) -> int | None:
        start = f'daybook_witness_{name}{{witness="{NAME}"}} '
        lines = self.get("/metrics").splitlines()
        return next((int(line.removeprefix(start)) for line in lines if line.startswith(start)), None)

    def findings(self) -> list[str]:
        return [finding["finding"] for finding in json.loads(self.cli("doctor", "--json").stdout)["findings"]]

    def conflicts(self) -> list[Any]:
        rows = [json.loads(line) for line in self.cli("notification", "list", "--json").stdout.splitlines()]
        return [row for row in rows if row["state"] == "witness-conflict"]

    def succeed(self, *arguments: str) -> None:
        done = self.cli(*arguments)
        equal(done.returncode, 0, f"the exit code of {arguments[0]} ({done.stderr})")

    def verify(self, path: Path, script: str | None = None) -> None:
        run(BINARY, "verify", path, "--key", self.key, "--witness", self.witness_key)
        if script:
            run(Path(ROOT, "tools", script), path, self.key, "--witness", self.witness_key)

    def copy_node(self, source: Path, target: Path) -> None:
        """Copies the directory while the node is stopped, like the snapshot of a machine."""
        self.running.pop(1).end()
        until(lambda: not self.is_ready(), 60, "the gateway has lost the node")
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)
        self.start(1)
        until(self.is_ready, 60, "the gateway is ready")


def check_cosignatures(suite: Suite, log: Log) -> None:
    with suite.check("the proof of a waiting post has the cosignature"):
        proof = log.record()["proof"]
        holds(COSIGNATURE in proof, f"no cosignature: {proof}")
        (log.folder / "event.tlog-proof").write_text(proof, encoding="utf-8")
        log.verify(log.folder / "event.tlog-proof", "verify_proof.py")
    for name, command in (
        ("default", ("export", "-o")),
        ("complete", ("export", "--complete", "-o")),
        ("receipt", ("erase", "event-0", "--reason", "request 12", "--wait", "--receipt")),
    ):
        with suite.check(f"a tar has the cosignature: {name}"):
            path = log.folder / f"{name}.tar"
            log.succeed(*command, str(path))
            with tarfile.open(path) as archive:
                member = archive.extractfile("proof.txt")
                holds(member is not None and COSIGNATURE.encode() in member.read(), "no cosignature")
            log.verify(path, "verify_export.py")
    with suite.check("the checkpoint of a backup has the cosignature"):
        log.record()
        log.succeed("backup", str(log.folder / "backup"))
        holds(COSIGNATURE in (log.folder / "backup" / "checkpoint").read_text(encoding="utf-8"), "no cosignature")
        log.verify(log.folder / "backup")
    with suite.check("a restarted gateway gets the current checkpoint cosigned again"):
        log.record()
        log.until_cosigned()
        log.restart_gateway()
        log.until_cosigned()
    with (
        suite.check("two gateways that share the witness both get cosignatures, and raise no alarm"),
        Daybook("gateway", "--listen", f"127.0.0.1:{OTHER_PORT}", "--genesis", log.genesis, *log.flags) as other,
    ):
        until(lambda: is_ready(OTHER_PORT), 60, "the second gateway is ready")
        for _ in range(3):
            sequence = log.record()["sequence"]
            for port in (BASE, OTHER_PORT):
                holds(log.until_cosigned(port) > sequence, "the cosigned checkpoint lacks the event")
        holds("witness" not in other.said() + log.gateway.said(), other.said() + log.gateway.said())
        equal(log.conflicts(), [], "notifications")


def check_outage(suite: Suite, log: Log) -> None:
    with suite.check("a witness that is down stops no proofs, and shows in the metrics and in doctor"):
        holds(COSIGNATURE not in log.record()["proof"], "a cosignature without the witness")
        until(lambda: (log.metric("failures") or 0) >= 3, 60, "the metric counts failures", 0.2)
        holds("witness-failing" in log.findings(), "doctor does not name the witness")
        equal((log.metric("conflict"), log.conflicts()), (0, []), "the alarm")


def expect_alarm(log: Log, size: int) -> None:
    until(lambda: log.metric("conflict") == 1, 60, "the metric shows the conflict", 0.1)
    until(lambda: f"checkpoint of {size} events" in log.gateway.said(), 60, "the gateway logs the conflict")
    holds("witness-conflict" in log.findings(), "doctor does not name the conflict")
    holds("does not continue" in log.cli("status").stdout, "status does not name the conflict")
    rows = until(log.conflicts, 60, "there is a notification")
    equal([(row["witness"], str(size) in row["reason"]) for row in rows], [(NAME, True)], "the notifications")
    holds(COSIGNATURE not in log.get("/tlog/checkpoint"), "the witness has signed a fork")


def check_fork(suite: Suite, log: Log) -> None:
    node, early, late = Path(log.data(1)), log.folder / "early", log.folder / "late"
    log.copy_node(node, early)
    log.record()
    size = log.record()["sequence"] + 1
    equal(log.until_cosigned(), size, "the cosigned size")
    log.copy_node(node, late)
    log.copy_node(early, node)
    with suite.check("a witness that is ahead of a log that was rolled back raises the alarm"):
        log.restart_gateway()
        expect_alarm(log, size)
    for what in ("the same size", "a larger size"):
        with suite.check(f"another root at {what} raises the alarm"):
            while log.record()["sequence"] + 1 < size:
                pass
            log.restart_gateway()
            expect_alarm(log, size)
    with suite.check("the gateway keeps asking, and the alarm ends when the true log is back"):
        log.copy_node(late, node)
        log.until_cosigned()
        until(lambda: log.metric("conflict") == 0, 60, "the conflict is over")
    with suite.check("a gateway that runs through the rollback raises the alarm too"):
        log.copy_node(early, node)
        until(lambda: log.metric("conflict") == 1, 60, "the metric shows the conflict", 0.1)


def main() -> int:
    suite = Suite()
    if not PROGRAM.exists():
        suite.skip("a witness cosigns the log", "aics-witness is not installed")
        return suite.finish()
    with tempfile.TemporaryDirectory(prefix="daybook-witnesses-") as name, contextlib.closing(Log(Path(name))) as log:
        run(PROGRAM, "add-log", "-c", log.config, "--origin", log.key.split("+")[0], "--vkey", log.key)
        with log.witness():
            log.restart_gateway()
            check_cosignatures(suite, log)
        check_outage(suite, log)
        with log.witness():
            log.restart_gateway()
            check_fork(suite, log)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
