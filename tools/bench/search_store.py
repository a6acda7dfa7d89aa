"""The Daybook of tools/bench/search: `daybook serve`, or three nodes and a gateway, on a directory that is kept."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from limit_client import WINDOW, Client, Request, api
from measuring import ROOT, Failure, process_nanoseconds, read_proc
from search_questions import APPLICATION

sys.path.append(str(ROOT / "Tests" / "cluster"))

from support.ports import allocate

START_SECONDS: int = 600
# Below this share of a core, the servers have no work in the background.
IDLE_SHARE: float = 0.05
# Longer than any pause between two column files.
PAUSE_LIMIT_SECONDS: int = 60


def allocated_bytes(path: Path) -> int:
    return sum(file.stat().st_blocks * 512 for file in (path, *path.rglob("*")) if file.is_file())


class Store:
    def __init__(self, directory: Path, node_count: int, node_flags: tuple[str, ...] = ()) -> None:
        self.directory: Path = directory
        self.node_count: int = node_count
        self.node_flags = node_flags
        self.port: int = allocate(1)
        self.servers: list[subprocess.Popen[bytes]] = []
        self.start_seconds: float = 0

    # Loading

    def load(self, program: str, events: Path, singly: bool) -> None:
        """Does nothing if an earlier call has finished."""
        if (self.directory / "loaded").exists():
            return
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir()
        if self.node_count > 1:
            self._create_cluster(program)
        with self.running(program), self.connect() as client:
            token: str = client.json(api("tokens/create", application=APPLICATION, name="load"))["data"][
                "token"
            ]
            (self.directory / "token").touch(mode=0o600)
            (self.directory / "token").write_text(token)
            if singly:
                self._post_singly(events)
            else:
                url: str = f"http://127.0.0.1:{self.port}"
                self._run(program, "append", str(events.resolve()), "--to", url, "--token-file", "token")
            self.settle()
        (self.directory / "loaded").touch()

    def _create_cluster(self, program: str) -> None:
        # The genesis names the nodes' ports, so a kept cluster needs the same ones again.
        first: int = allocate(self.node_count)
        addresses: list[str] = [f"127.0.0.1:{first + offset}" for offset in range(self.node_count)]
        (self.directory / "addresses").write_text(" ".join(addresses))
        members: str = ",".join(f"{node}={address}" for node, address in enumerate(addresses, 1))
        genesis: tuple[str, ...] = ("--genesis", "genesis")
        self._run(
            program, "init", "cluster", *genesis, "--admin-token-file", "admin-token", "--members", members
        )
        for node in range(1, self.node_count + 1):
            self._run(program, "init", "node", *genesis, "--node", str(node), "--data", f"node-{node}")

    def _run(self, *command: str) -> None:
        done = subprocess.run(command, cwd=self.directory, input="", capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(f"daybook {command[1]}: {done.stderr[-300:]}")

    def _post_singly(self, events: Path) -> None:
        """One connection, whose requests are handled in order: each event gets an entry of its own."""
        path, headers = "/api/v1/audit_events_fmp/create", ("Content-Type: application/json",)
        with self.connect("token") as client, events.open("rb") as file:
            while lines := file.readlines(WINDOW * 1024):
                client.call_all(Request("POST", path, line, headers) for line in lines)

    @contextlib.contextmanager
    def copy(self) -> Iterator["Store"]:
        """A temporary copy of the stopped store, on the same disk. Copies of a cluster share its ports."""
        with tempfile.TemporaryDirectory(prefix="copy-", dir=self.directory.parent) as name:
            shutil.copytree(self.directory, name, dirs_exist_ok=True)
            os.sync()
            yield Store(Path(name), self.node_count, self.node_flags)

    def erase(self, program: str, unique_ids: list[str]) -> None:
        """Returns when the events are gone from the disks."""
        (self.directory / "ids").write_text("\n".join(unique_ids) + "\n")
        self.administer(program, "erase", "--ids-from", "ids", "--reason", "benchmark", "--wait")

    def administer(self, *command: str) -> None:
        """Runs a client command with the administrator's token."""
        self._run(
            *command,
            *("--to", f"http://127.0.0.1:{self.port}", "--token-file", str(self._token_file("admin-token"))),
        )

    # Servers

    def _commands(self) -> list[list[str]]:
        gateway: list[str] = ["--listen", f"127.0.0.1:{self.port}", "--requests-per-second-per-token", "off"]
        if self.node_count == 1:
            return [["serve", "--data", "serve", *gateway, *self.node_flags]]
        addresses: list[str] = (self.directory / "addresses").read_text().split()
        return [
            *(
                ["node", "--data", f"node-{node}", "--listen", at, *self.node_flags]
                for node, at in enumerate(addresses, 1)
            ),
            ["gateway", "--genesis", "genesis", *gateway],
        ]

    @contextlib.contextmanager
    def running(self, program: str) -> Iterator[None]:
        began: float = time.monotonic()
        try:
            with (self.directory / "log").open("wb") as log:
                for command in self._commands():
                    self.servers.append(
                        subprocess.Popen([program, *command], cwd=self.directory, stdout=log, stderr=log)
                    )
            while not self._is_ready():
                if any(server.poll() is not None for server in self.servers):
                    raise Failure(f"a server has exited: {(self.directory / 'log').read_text()[-600:]}")
                if time.monotonic() > began + START_SECONDS:
                    raise Failure(f"the servers are not ready after {START_SECONDS} s")
                time.sleep(0.01)
            self.start_seconds = time.monotonic() - began
            yield
        finally:
            while self.servers:
                server: subprocess.Popen[bytes] = self.servers.pop()
                server.terminate()
                server.wait()

    def _is_ready(self) -> bool:
        try:
            with self.connect() as client:
                return client.send(Request("GET", "/health/ready")).status == 200
        except (ConnectionError, FileNotFoundError):
            return False

    def token(self, name: str) -> str:
        """`token` posts, and `admin-token` reads."""
        return self._token_file(name).read_text().strip()

    def _token_file(self, name: str) -> Path:
        is_in_data: bool = name == "admin-token" and self.node_count == 1
        return self.directory / ("serve" if is_in_data else "") / name

    def connect(self, token: str = "admin-token") -> contextlib.closing[Client]:
        return contextlib.closing(Client(self.port, self.token(token)))

    def settle(self) -> None:
        """Waits for all column files, and for a second without work in the background, such as compression."""

        def cpu_seconds() -> float:
            return sum(process_nanoseconds(server.pid) for server in self.servers) / 1e9

        idle_seconds: int = 0
        while idle_seconds < PAUSE_LIMIT_SECONDS:
            before: float = cpu_seconds()
            time.sleep(1)
            idle_seconds = idle_seconds + 1 if cpu_seconds() - before < IDLE_SHARE else 0
            if idle_seconds and not self._lacks_column_files():
                return
        raise Failure("column files are missing, and the servers do not write them")

    def _lacks_column_files(self) -> bool:
        with self.connect() as client:
            nodes = client.json(Request("GET", "/v1/cluster"))["nodes"]
        return any((node.get("columns") or {}).get("missing_segments") for node in nodes)

    # Measurements

    def evict(self) -> None:
        """Takes the stopped servers' files out of the page cache."""
        for path in filter(Path.is_file, self.directory.rglob("*")):
            with path.open("rb") as file:
                os.fsync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def peak_bytes(self) -> int:
        """The highest resident memory of one server since its start."""
        statuses: list[str] = [read_proc(Path(f"/proc/{server.pid}/status")) for server in self.servers]
        lines: list[str] = [line for status in statuses for line in status.splitlines()]
        return max(int(line.split()[1]) * 1024 for line in lines if line.startswith("VmHWM:"))

    def bytes_by_kind(self) -> dict[str, int]:
        """The allocated bytes of one stopped or settled node, by the last word in the names of its files."""
        kinds: Counter[str] = Counter()
        for path in (self.directory / ("serve/node" if self.node_count == 1 else "node-1")).iterdir():
            words: list[str] = [word for word in path.name.split(".") if not word.isdigit()]
            kinds["spare" if "spare" in words else words[-1]] += allocated_bytes(path)
        return dict(kinds.most_common())
