"""A cluster's signed tree, as a client sees it."""

import os
import subprocess
from pathlib import Path

from support.cluster import Cluster
from support.harness import ROOT, require, until
from support.operations import revision

GO = {"GOPATH": "/usr/share/gocode", "GO111MODULE": "off", "GOFLAGS": "", "CGO_ENABLED": "0"}
# Events in one request.
BATCH = 500


class Log:
    """The published log of a cluster, and the leaf hashes that its receipts named."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self.cluster = cluster
        self.folder = folder
        self.leaves: dict[int, str] = {}

    def get(self, path: str, status: int = 200) -> str:
        answer = self.cluster.ask("GET", f"/tlog/{path}", token=self.cluster.token)
        assert answer.status == status, f"{path}: {answer.body[:200]!r}"
        return str(answer.body.decode())

    @property
    def key(self) -> str:
        return self.get("vkey").strip()

    def size(self) -> int:
        answer = self.cluster.ask("GET", "/tlog/checkpoint", token=self.cluster.token)
        return int(answer.body.split(b"\n")[1]) if answer.status == 200 else 0

    def post(self, turns: range) -> None:
        events = [revision(number, turn) for turn in turns for number in range(60)]
        for start in range(0, len(events), BATCH):
            for receipt in self.cluster.append(events[start : start + BATCH], token=self.cluster.token):
                # The receipt of an erased event has no sequence.
                if "sequence" in receipt:
                    self.leaves[receipt["sequence"]] = receipt["leaf_hash"]

    def until_signed(self) -> None:
        """Waits until a checkpoint has every event that was posted."""
        until(lambda: self.size() > max(self.leaves), 60, "a checkpoint has all events")

    def verify(self, old: Path | None = None) -> int:
        """Every leaf and an earlier checkpoint by the packages of others; the size of the log."""
        return verify_with_go(self.folder, self.cluster.port, self.key, self.cluster.token, self.leaves, old)


def verify_with_go(
    folder: Path, port: int, key: str, token: str, leaves: dict[int, str], old: Path | None
) -> int:
    """Runs `verify.go`, which is built in `folder`, and returns the size of the log."""
    program = folder / "verify"
    if not program.exists():
        source = os.path.join(ROOT, "Tests", "cluster", "support", "verify.go")
        subprocess.run(
            [require("go"), "build", "-o", str(program), source],
            env={**os.environ, **GO, "GOCACHE": os.path.join(ROOT, ".build", "go-cache")},
            check=True,
            timeout=300,
        )
    done = subprocess.run(
        [str(program), f"http://127.0.0.1:{port}", key, token, *([str(old)] if old else [])],
        input="".join(f"{sequence} {leaf}\n" for sequence, leaf in leaves.items()),
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return int(done.stdout.split()[-1])


def remove_some(cluster: Cluster, erasure_code: int = 0) -> None:
    cluster.run("erase", "id-7", "--reason", "request 12", "--wait", code=erasure_code)
    cluster.run("compact", "--wait")
