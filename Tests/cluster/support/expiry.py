"""One or three nodes with small segments under a faked clock, for tests of expiry."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from support.harness import BINARY, Daybook, Skip, is_ready, until
from support.ports import allocate
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds, replay

HOUR: int = 3_600
DAY: int = 24 * HOUR
TIMEOUT: int = 120
SEGMENT_BYTES: int = 65_536
# Several rounds of the reports in which nodes exchange their clocks.
CLOCK_REPORTS_MS: int = 1_000
APPLICATION: str = "planox2"


def faketime_library() -> str:
    for library in Path("/usr").glob("lib/*/faketime/libfaketimeMT.so.1"):
        return str(library)
    raise Skip("libfaketime is not installed")


def file_sizes(directory: Path) -> dict[str, int]:
    """Bytes by relative path. A running node may remove files meanwhile."""
    sizes: dict[str, int] = {}
    for path in sorted(directory.rglob("*")):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                sizes[str(path.relative_to(directory))] = path.stat().st_size
    return sizes


class ExpiryCluster:
    """`daybook serve` as node 1, or several nodes and a gateway. All processes share one clock."""

    def __init__(self, directory: Path, node_count: int, flags: Sequence[str]) -> None:
        self.directory: Path = directory
        self.nodes: list[int] = list(range(1, node_count + 1))
        self.flags: tuple[str, ...] = tuple(flags)
        # Later starts and commands use this program, so a test can change releases.
        self.binary: str = BINARY
        self.port: int = allocate(node_count + 1)
        self.running: dict[int, Daybook] = {}
        self.gateway: Daybook | None = None
        self.token: str = ""
        self.token_file: Path = (self.data() if node_count == 1 else directory) / "admin-token"
        self.offset: int = 0
        self.environment: dict[str, str] = {
            "LD_PRELOAD": faketime_library(),
            "FAKETIME_TIMESTAMP_FILE": str(directory / "clock"),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        self.advance(0)

    # Processes

    def data(self, node: int = 1) -> Path:
        return self.directory / f"node-{node}"

    def files(self, node: int = 1) -> Path:
        """The directory with the segments, which `serve` has below its data directory."""
        return self.data(node) / "node" if len(self.nodes) == 1 else self.data(node)

    def create(self) -> None:
        if len(self.nodes) > 1:
            genesis: tuple[str, ...] = ("--genesis", str(self.directory / "genesis"))
            members: str = ",".join(f"{node}=127.0.0.1:{self.port + node}" for node in self.nodes)
            token: tuple[str, ...] = ("--admin-token-file", str(self.token_file))
            self.offline("init", "cluster", *genesis, *token, "--members", members)
            for node in self.nodes:
                self.offline("init", "node", *genesis, "--node", str(node), "--data", str(self.data(node)))
            self.gateway = self.spawn("gateway", *genesis, *self.gateway_flags())
        for node in self.nodes:
            self.start(node)
        self.await_ready()
        self.token = self.token_file.read_text(encoding="ascii").strip()

    def gateway_flags(self) -> tuple[str, ...]:
        return ("--listen", f"127.0.0.1:{self.port}", "--request-deadline-ms", "60000")

    def spawn(self, *arguments: str) -> Daybook:
        return Daybook(*arguments, environment=self.environment, binary=self.binary)

    def start(self, node: int = 1, *flags: str) -> None:
        """Starts a node, killing it first if it runs. Follow it with `await_ready`."""
        self.kill(node)
        common: tuple[str, ...] = ("--data", str(self.data(node)), "--segment-bytes", str(SEGMENT_BYTES))
        role: tuple[str, ...] = ("node", "--listen", f"127.0.0.1:{self.port + node}")
        if len(self.nodes) == 1:
            role = ("serve", *self.gateway_flags())
        self.running[node] = self.spawn(*role, *common, *self.flags, *flags)

    def restart(self, *flags: str) -> None:
        for node in self.nodes:
            self.start(node, *flags)
        self.await_ready()

    def await_ready(self) -> None:
        def is_serving() -> bool:
            for node, process in self.running.items():
                holds(process.process.poll() is None, f"node {node} has exited: {process.said()[-1500:]}")
            return bool(is_ready(self.port))

        until(is_serving, TIMEOUT, "the cluster serves", 0.05)

    def kill(self, node: int = 1) -> None:
        self.end(self.running.pop(node, None))

    def close(self) -> None:
        for process in (self.gateway, *self.running.values()):
            self.end(process)

    @staticmethod
    def end(process: Daybook | None) -> None:
        if process:
            process.end(signal.SIGKILL)
            # libfaketime removes these only in its exit handler.
            for name in ("faketime_shm", "sem.faketime_sem"):
                with contextlib.suppress(OSError):
                    os.unlink(f"/dev/shm/{name}_{process.pid}")

    # The clock

    def advance(self, days: float) -> None:
        self.offset += round(days * DAY)
        (self.directory / "clock.new").write_text(f"{self.offset:+}\n")
        os.replace(self.directory / "clock.new", self.directory / "clock")
        if len(self.running) > 1:
            self.await_clocks()

    def await_clocks(self) -> None:
        """A leader stamps entries with the old time until it has read its peers' clocks again."""
        since: dict[int, int] = {}

        def have_agreed() -> bool:
            nodes: list[Any] = self.running_nodes()
            if any("uptime_ms" not in node or abs(node.get("clock_ahead_ms", 0)) > 60_000 for node in nodes):
                since.clear()
                return False
            elapsed: list[int] = [n["uptime_ms"] - since.setdefault(n["id"], n["uptime_ms"]) for n in nodes]
            return min(elapsed) >= CLOCK_REPORTS_MS

        until(have_agreed, TIMEOUT, "the nodes have compared their clocks", 0.1)

    def now(self) -> float:
        return time.time() + self.offset

    # Requests and commands

    def ask(self, method: str, target: str, body: object = None, token: str | None = None) -> Answer:
        content: bytes = b"" if body is None else json.dumps(body).encode()
        headers: list[tuple[str, str]] = bearer(token or self.token) + JSON_TYPE
        response: Answer = ask(self.port, method, target, content, headers, TIMEOUT)
        return response

    def call(self, method: str, target: str, body: object = None) -> Any:
        """The JSON of a request that must succeed."""
        response: Answer = self.ask(method, target, body)
        equal(response.status, 200, f"the status of {target} ({response.body[:300]!r})")
        return response.json

    def offline(self, *arguments: str, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command without the cluster's address and token. A `code` of None accepts any."""
        return self.run(arguments, {}, code)

    def execute(self, *arguments: str, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command as the administrator."""
        address: str = f"http://127.0.0.1:{self.port}"
        return self.run(arguments, {"DAYBOOK_TOKEN": self.token, "DAYBOOK_TO": address}, code)

    def command(self, *arguments: str) -> str:
        return self.execute(*arguments).stdout

    def run(
        self, arguments: Sequence[str], variables: dict[str, str], code: int | None
    ) -> subprocess.CompletedProcess[str]:
        done: subprocess.CompletedProcess[str] = subprocess.run(
            [self.binary, *arguments],
            env={**os.environ, **self.environment, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        if code is not None:
            equal(done.returncode, code, f"the exit code of {arguments} ({done.stdout}{done.stderr})")
        return done

    # Events

    def post(self, *ids: str, application: str = APPLICATION, **fields: object) -> list[Any]:
        """Posts the events in one request and returns their receipts. Other `fields` make a revision."""
        events: list[Any] = [event(unique_id, application=application, **fields) for unique_id in ids]
        response: Answer = self.ask("POST", "/v1/events", events)
        equal(response.status, 200, f"the status of a post ({response.body[:300]!r})")
        equal({line["code"] for line in response.lines}, {200}, f"the codes ({response.body[:300]!r})")
        return list(response.lines)

    def post_singly(self, *ids: str, application: str = APPLICATION, **fields: object) -> list[Any]:
        """Like `post`, with one entry for each event."""
        return [self.post(unique_id, application=application, **fields)[0] for unique_id in ids]

    def rows(self) -> list[Any]:
        """The replayed events of applications."""
        return [row for row in replay(self.port, self.token) if "unique_id" in row]

    def ids(self) -> list[str]:
        return [row["unique_id"] for row in self.rows()]

    # Segments and expiry

    def status(self) -> Any:
        return self.call("GET", "/v1/cluster")

    def running_nodes(self) -> list[Any]:
        return [node for node in self.status()["nodes"] if node["id"] in self.running]

    def seal(self) -> None:
        """Returns when every running node has archived the segment."""
        through: int = self.call("POST", "/v1/cluster/seal")["sealed_through"]
        until(
            lambda: all(node.get("archived_through", 0) >= through for node in self.running_nodes()),
            TIMEOUT,
            "the segment is archived",
            0.05,
        )

    def await_settled(self) -> None:
        """Waits until every running node has replaced its files."""
        until(
            lambda: all(node.get("compaction", {}).get("settled") for node in self.running_nodes()),
            TIMEOUT,
            "the nodes have replaced their files",
            0.05,
        )

    def expire(self, days: int) -> Any:
        """Runs `expire:DAYS` to its end and returns the run's JSON."""
        run: Any = json.loads(self.command("compact", "--policy", f"expire:{days}", "--wait", "--json"))
        self.await_settled()
        return run

    def sizes(self, node: int = 1) -> dict[str, int]:
        return file_sizes(self.data(node))


@contextlib.contextmanager
def expiry_cluster(node_count: int = 1, *flags: str, binary: str = BINARY) -> Iterator[ExpiryCluster]:
    """A new cluster that serves. Every start of a node gets `flags`."""
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        cluster: ExpiryCluster = ExpiryCluster(Path(directory), node_count, flags)
        cluster.binary = binary
        try:
            cluster.create()
            yield cluster
        finally:
            cluster.close()
