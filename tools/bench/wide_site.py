"""The servers, commands and requests of one program in tools/bench/wide."""

import contextlib
import fcntl
import json
import os
import select
import signal
import subprocess
import sys
import tempfile
import threading
import time
import zlib
from collections.abc import Iterable
from http.client import HTTPConnection
from pathlib import Path
from typing import IO, Any, TypeVar

from measuring import ROOT, Failure, process_nanoseconds
from peer_servers import until
from wide_output import Output
from yardsticks import expect

sys.path.append(str(ROOT / "Tests" / "cluster"))

from support.ports import allocate

Value = TypeVar("Value")
PATIENCE_SECONDS: int = 600
# Servers are idle once each has used less than this share of a core in three steps.
IDLE_SHARE: float = 0.1
IDLE_STEP_SECONDS: float = 0.15


def checked(found: Value, wanted: object, what: str = "the answer") -> Value:
    expect(what, found, wanted)
    return found


def write_input(pipe: IO[bytes], feed: Iterable[bytes]) -> None:
    with contextlib.suppress(BrokenPipeError), pipe:
        for data in feed:
            while data:
                data = data[pipe.write(data) :]


class Site:
    def __init__(self, program: str, work: Path) -> None:
        self.program: str = program
        self.work: Path = work
        self.data: Path = work / "data"
        self.scratch: Path = work / "scratch"
        self.secrets: Path = work / "secrets"
        self.scratch.mkdir(parents=True)
        self.secrets.mkdir(mode=0o700)
        # The gateway's. Two for nodes and one for a receiver follow it.
        self.port: int = allocate(4)
        self.receiver_port: int = self.port + 3
        self.url: str = f"http://127.0.0.1:{self.port}"
        self.environment: dict[str, str] = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.scratch),
            "TZ": "UTC",
        }
        self.servers: list[subprocess.Popen[bytes]] = []
        self.connection: HTTPConnection | None = None
        self.admin: str = ""
        self.token: str = ""
        # The CPU time and the peak memory of the commands that `run` has finished.
        self.client_seconds: float = 0
        self.client_kilobytes: int = 0

    # Servers

    def spawn(self, *words: object, variables: dict[str, str] | None = None) -> None:
        with (self.work / "servers.log").open("ab") as log:
            command, environment = [self.program, *map(str, words)], self.environment | (variables or {})
            self.servers.append(
                subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
            )

    def serve(self, *flags: object, signs_every: int = 1, variables: dict[str, str] | None = None) -> None:
        """With a long deadline, so that slow rows are timed and not refused."""
        self.spawn(
            *("serve", "--data", self.data, "--listen", f"127.0.0.1:{self.port}", *flags),
            *("--checkpoint-every-s", signs_every, "--request-deadline-ms", 60_000),
            *("--sink-secrets", self.secrets, "--sink-allow", "127.0.0.1"),
            variables=variables,
        )
        self.until_ready()
        self.admin = (self.data / "admin-token").read_text().strip()

    def until_ready(self) -> None:
        def is_ready() -> bool:
            if self.servers[-1].poll() is not None:
                raise Failure(f"the server ended: {(self.work / 'servers.log').read_text()[-400:]}")
            with contextlib.suppress(Failure):
                return bool(self.http("/health/ready", token=""))
            return False

        until(is_ready, "the server", PATIENCE_SECONDS, pause_seconds=0.01)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> None:
        self.connection = None
        while self.servers:
            self.servers[-1].send_signal(number)
            self.servers[-1].wait(PATIENCE_SECONDS)
            self.servers.pop()

    def server_seconds(self) -> dict[int, float]:
        return {server.pid: process_nanoseconds(server.pid) / 1e9 for server in self.servers}

    def settle(self, *folders: Path) -> None:
        """Waits until each archived segment has its column file, and the servers are idle."""

        def has_columns(folder: Path) -> bool:
            return len([*folder.rglob("*.columns")]) >= len([*folder.rglob("*.places")])

        def is_idle() -> bool:
            before = sum(self.server_seconds().values())
            time.sleep(IDLE_STEP_SECONDS)
            used = sum(self.server_seconds().values()) - before
            return used <= IDLE_SHARE * IDLE_STEP_SECONDS * len(self.servers)

        nodes = folders or [self.data / "node"]
        until(
            lambda: all(map(has_columns, nodes)) and all(is_idle() for _ in range(3)),
            "the servers' background work",
            PATIENCE_SECONDS,
        )

    # Clients

    def run(
        self,
        *words: object,
        token: str = "",
        mark: bytes = b"\n",
        feed: Iterable[bytes] | None = None,
        codes: tuple[int, ...] = (0,),
        program: str = "",
    ) -> Output:
        """Runs a command with its output in a pipe. `feed` yields its input."""
        output = Output(mark)
        variables = {"LANG": "C.UTF-8", "DAYBOOK_TO": self.url, "DAYBOOK_TOKEN": token or self.admin}
        # A child inherits this process's peak memory, so reset that.
        Path("/proc/self/clear_refs").write_text("5")
        with (
            tempfile.TemporaryFile() as errors,
            subprocess.Popen(
                [program or self.program, *map(str, words)],
                stdin=subprocess.PIPE if feed else subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=errors,
                bufsize=0,
                cwd=self.scratch,
                env=self.environment | variables | {"XDG_STATE_HOME": str(self.scratch)},
            ) as child,
        ):
            assert child.stdout
            watchdog = threading.Timer(PATIENCE_SECONDS, child.kill)
            watchdog.start()
            try:
                if feed:
                    threading.Thread(target=write_input, args=(child.stdin, feed), daemon=True).start()
                fcntl.fcntl(child.stdout, fcntl.F_SETPIPE_SZ, 1 << 20)
                while data := child.stdout.read(1 << 20):
                    output.take(data)
                _, status, usage = os.wait4(child.pid, 0)
                child.returncode = os.waitstatus_to_exitcode(status)
            finally:
                watchdog.cancel()
                child.kill()
            if child.returncode not in codes:
                errors.seek(0)
                said = errors.read().decode(errors="replace") or output.text()
                raise Failure(f"exit code {child.returncode}: {said[-300:].strip()}")
        self.client_seconds += usage.ru_utime + usage.ru_stime
        self.client_kilobytes = max(self.client_kilobytes, usage.ru_maxrss)
        return output

    def http(
        self,
        path: str,
        body: bytes | dict[str, Any] | None = None,
        token: str | None = None,
        mark: bytes = b"\n",
        headers: dict[str, str] | None = None,
    ) -> Output:
        """Sends a GET, or a POST of `body`. The default token is the administrator's."""
        token = self.admin if token is None else token
        headers = (headers or {}) | ({"Authorization": f"Bearer {token}"} if token else {})
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        connection, self.connection = self.connection, None
        # An idle connection is readable only if the server has closed it.
        if not connection or not connection.sock or select.select([connection.sock], [], [], 0)[0]:
            connection = HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_SECONDS)
        connection.request("GET" if body is None else "POST", path, body, headers)
        response, output = connection.getresponse(), Output(mark)
        gzip = zlib.decompressobj(31) if response.getheader("Content-Encoding") == "gzip" else None
        while data := response.read(1 << 18):
            output.take(gzip.decompress(data) if gzip else data)
        self.connection = connection
        if response.status >= 300:
            raise Failure(f"{response.status} for {path}: {output.text()[:300]}")
        return output

    def api(self, route: str, body: dict[str, Any], token: str | None = None) -> Any:
        return self.http(f"/api/v1/{route}?strict=true", body, token).json()["data"]

    def post(self, lines: list[bytes]) -> Output:
        headers = {"Content-Type": "application/x-ndjson"}
        answer = self.http("/v1/events?strict=true", b"".join(lines), self.token, b'"code":200', headers)
        expect("recorded events", answer.count, len(lines))
        return answer

    def count(self, *words: object) -> int:
        return int(self.run("search", "--count", *words).head)
