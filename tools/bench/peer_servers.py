"""The systems that tools/bench/peers compares, each with three nodes on loopback where it has any.

All answer when an event is durable on two of them: Redis with `appendfsync always` and WAIT 1, NATS
JetStream with `sync_interval: always` and three replicas, PostgreSQL with one synchronous standby of two.
redis-lua also does the work of a post, in peer_post.lua. nginx stores nothing: it answers 200 to the same request.
"""

import contextlib
import hashlib
import itertools
import json
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from measuring import ROOT, Failure, read_proc, threads

sys.path.insert(0, str(ROOT / "cluster"))

NODES = range(3)
START_SECONDS = 60
PORTS_PER_SYSTEM = 20


def program(name: str, *places: str) -> str:
    """Where the program is, also when only root looks there."""
    found = shutil.which(name, path=os.pathsep.join([os.environ.get("PATH", ""), "/usr/sbin", *places]))
    if not found:
        raise Failure(f"{name} is missing: tools/setup --peers installs it")
    return found


def until(
    ready: Callable[[], bool], what: str, seconds: int = START_SECONDS, pause_seconds: float = 0.1
) -> None:
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(OSError, ValueError, KeyError):
            if ready():
                return
        if time.monotonic() > deadline:
            raise Failure(f"{what} is not ready after {seconds} s")
        time.sleep(pause_seconds)


def carry_out(
    *command: str | Path,
    place: Path = ROOT,
    user: str | None = None,
    environment: dict[str, str] | None = None,
) -> None:
    """Runs a command to its end."""
    result = subprocess.run(
        command,
        cwd=place,
        user=user,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    if result.returncode:
        raise Failure(f"{Path(command[0]).name}: {(result.stderr or result.stdout).strip()}")


def redis_command(*words: str | bytes | int) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class System:
    """Servers of one kind, on the ports from `port` on."""

    name = ""
    wire = ""
    modes: tuple[str, ...] = ("single", "bulk", "replay")
    stop_signal = signal.SIGTERM

    def __init__(self, directory: Path, port: int) -> None:
        self.directory = directory / self.name
        self.directory.mkdir()
        self.first_port = port
        self.port = port
        self.servers: list[subprocess.Popen[bytes]] = []
        # The events that the load has posted to it.
        self.event_count: int = 0

    @property
    def options(self) -> dict[str, str | int]:
        """Of the load."""
        return {"to": f"127.0.0.1:{self.port}", "wire": self.wire}

    def variants(self, mode: str) -> dict[str, dict[str, str | int]]:
        """The load's options for each row that the system has in this mode, by the row's name."""
        return {self.name: self.options} if mode in self.modes else {}

    def pids(self) -> list[int]:
        """With the children: PostgreSQL and nginx have one process for each connection or core."""
        found = [server.pid for server in self.servers]
        for pid in found:
            for thread in threads(pid):
                found += map(int, read_proc(thread / "children").split())
        return found

    def pause_seconds(self) -> float:
        """The longest time for which it may be idle now, although it has work left."""
        return 1

    def run(self, *command: str | Path, user: str | None = None) -> None:
        """Starts one server, whose output is in a file beside its data."""
        with (self.directory / f"{len(self.servers)}.log").open("wb") as log:
            self.servers.append(
                subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory, user=user
                )
            )

    def ask(self, text: str, answer: str) -> str:
        """What the first server says to `text`: the group of the pattern `answer`."""
        said = ""
        with socket.create_connection(("127.0.0.1", self.port), timeout=10) as connection:
            connection.sendall(text.encode())
            while not (found := re.search(answer, said, re.DOTALL)):
                if not (more := connection.recv(65_536)):
                    raise OSError(f"port {self.port} is closed")
                said += more.decode()
        return found[1]

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        for server in reversed(self.servers):
            server.send_signal(self.stop_signal)
        for server in self.servers:
            try:
                server.wait(10)
            except subprocess.TimeoutExpired:
                server.kill()
                server.wait()


class Daybook(System):
    wire = "http"

    def __init__(self, directory: Path, port: int, name: str, binary: str) -> None:
        self.name = name
        super().__init__(directory, port)
        # cluster/run finds its processes by this name.
        self.binary = self.directory / "daybook"
        self.binary.symlink_to(binary)
        self.cluster_directory: Path = ROOT / ".cluster" / str(port)
        self.segment_count = 0

    def pause_seconds(self) -> float:
        """After a segment is archived, its columns and its compression may each wait for ten seconds."""
        before = self.segment_count
        self.segment_count = len(list(self.cluster_directory.rglob("*.places")))
        return 11 if self.segment_count > before else 1

    def cluster(self, verb: str) -> None:
        environment = os.environ | {"DAYBOOK_TEST_BINARY": str(self.binary)}
        carry_out(ROOT / "cluster" / "run", verb, "--ports", str(self.port), environment=environment)

    def start(self) -> None:
        if self.cluster_directory.exists():
            raise Failure(f"there is a cluster on {self.port} already; choose other --ports")
        self.cluster("start")

    def pids(self) -> list[int]:
        from state import Cluster  # type: ignore[import-not-found]

        return list(Cluster(self.port).all_pids())

    @property
    def options(self) -> dict[str, str | int]:
        return super().options | {"token-file": str(self.cluster_directory / "token")}

    def variants(self, mode: str) -> dict[str, dict[str, str | int]]:
        rows = super().variants(mode)
        if mode == "replay" and b"--fields" in subprocess.check_output([self.binary, "replay", "--help"]):
            rows[f"{self.name} posted"] = self.options | {"fields": "posted"}
        return rows

    def stop(self) -> None:
        super().stop()
        self.cluster("wipe")


class Redis(System):
    name = "redis"
    wire = "redis"

    def start(self) -> None:
        server = program("redis-server")
        for node in NODES:
            (self.directory / str(node)).mkdir()
            self.run(
                *(server, "--port", str(self.port + node), "--bind", "127.0.0.1", "--save", ""),
                *("--dir", self.directory / str(node), "--appendonly", "yes", "--appendfsync", "always"),
                *("--repl-diskless-sync-delay", "0"),
                # Nothing is deleted, so a rewrite of the file gains nothing. A replica that lags stays connected.
                *("--auto-aof-rewrite-percentage", "0", "--client-output-buffer-limit", "replica 0 0 0"),
                *(("--replicaof", f"127.0.0.1 {self.port}") if node else ()),
            )
        until(lambda: self.ask("INFO replication\r\n", r"(.*master_replid.*)").count("=online") == 2, "Redis")


class RedisLua(Redis):
    name = "redis-lua"
    wire = "redis-lua"
    modes = ("single", "bulk")

    def start(self) -> None:
        super().start()
        function = redis_command("FUNCTION", "LOAD", Path(__file__).with_name("peer_post.lua").read_text())
        # The token is also in load/Wire.swift.
        token = redis_command("SADD", "tokens", hashlib.sha1(b"bench").hexdigest())
        for command in (function, token):
            if (reply := self.ask(command.decode(), r"(.*)\r\n")).startswith("-"):
                raise Failure(f"Redis: {reply}")


class Nats(System):
    name = "nats"
    wire = "nats"

    def start(self) -> None:
        server = program("nats-server", str(ROOT / ".venv" / "bin"))
        routes = ", ".join(f"nats://127.0.0.1:{self.port + 10 + node}" for node in NODES)
        for node in NODES:
            settings = self.directory / f"{node}.conf"
            settings.write_text(
                f"server_name: n{node}\nlisten: 127.0.0.1:{self.port + node}\n"
                f'jetstream {{ store_dir: "{self.directory}/{node}", sync_interval: always }}\n'
                # A replay is sent as fast as it is read.
                'max_pending: 4GB\nwrite_deadline: "60s"\n'
                f"cluster {{ name: peers, listen: 127.0.0.1:{self.port + 10 + node}, routes: [{routes}] }}\n"
            )
            self.run(server, "-c", settings)
        until(self.has_stream, "NATS")

    def has_stream(self) -> bool:
        """Makes the stream, and finds its leader: others would only pass everything on."""
        settings = {"name": "EVENTS", "subjects": ["events"], "num_replicas": 3, "storage": "file"}
        body = json.dumps(settings)
        answer = self.ask(
            'CONNECT {"verbose": false}\r\nSUB _R 1\r\n'
            f"PUB $JS.API.STREAM.CREATE.EVENTS _R {len(body)}\r\n{body}\r\n",
            r"\r\nMSG _R [^\n]*\n([^\n]*})\r\n",
        )
        self.port += int(json.loads(answer)["cluster"]["leader"].removeprefix("n"))
        return True


class PostgreSQL(System):
    name = "postgresql"
    wire = "postgresql"
    user = "bench"
    # Else it waits for clients to leave.
    stop_signal = signal.SIGINT

    def start(self) -> None:
        """Never as root, which the server refuses."""
        self.account = None if os.geteuid() else "postgres"
        if self.account:
            os.chown(self.directory, pwd.getpwnam(self.account).pw_uid, -1)
        self.command("initdb", "-D", "0", "-U", self.user, "--auth", "trust", "--no-sync")
        for node in NODES:
            if node:
                source = ("-h", "127.0.0.1", "-p", str(self.port), "-U", self.user)
                self.command("pg_basebackup", "-D", str(node), "-R", "-c", "fast", "--no-sync", *source)
            # Only the primary takes note of the name of its standbys.
            settings = {
                "port": self.port + node,
                "listen_addresses": "127.0.0.1",
                "unix_socket_directories": "",
                "synchronous_standby_names": "ANY 1 (*)" if not node else "",
                "max_connections": 400,
                # The index stays in memory, and the log's size forces no checkpoint during a run.
                "shared_buffers": "512MB",
                "max_wal_size": "8GB",
            }
            options = [part for name, value in settings.items() for part in ("-c", f"{name}={value}")]
            self.run(self.program("postgres"), "-D", str(node), *options, user=self.account)
            until(lambda port=self.port + node: self.accepts(port), "PostgreSQL")  # type: ignore[misc]
            if not node:
                # No standby is there yet that a commit could wait for.
                make = f"CREATE DATABASE {self.user}"
                self.command(
                    "psql", *self.at_primary, "-c", "SET synchronous_commit = off", "-c", make, "postgres"
                )
        table = "CREATE TABLE events (number bigserial, id text PRIMARY KEY, event text)"
        self.command("psql", *self.at_primary, "-q", "-c", table, self.user)

    @property
    def at_primary(self) -> tuple[str, ...]:
        return ("-h", "127.0.0.1", "-p", str(self.port), "-U", self.user)

    def accepts(self, port: int) -> bool:
        command = [self.program("pg_isready"), "-q", "-h", "127.0.0.1", "-p", str(port)]
        return subprocess.run(command, check=False).returncode == 0

    def program(self, name: str) -> str:
        return program(name, *map(str, sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True)))

    def command(self, name: str, *arguments: str) -> None:
        carry_out(self.program(name), *arguments, place=self.directory, user=self.account)


class Nginx(System):
    name = "nginx"
    wire = "http"
    modes = ("single",)

    def start(self) -> None:
        settings = self.directory / "nginx.conf"
        settings.write_text(
            f"daemon off; worker_processes 1; pid {self.directory}/pid; error_log stderr;\n"
            "events { worker_connections 1024; }\n"
            f"http {{ access_log off; keepalive_requests 1000000000;\n"
            f"  server {{ listen 127.0.0.1:{self.port}; location / {{ return 200; }} }} }}\n"
        )
        self.run(program("nginx"), "-p", self.directory, "-c", settings)
        until(lambda: bool(self.ask("GET / HTTP/1.0\r\n\r\n", "(200)")), "nginx")

    @property
    def options(self) -> dict[str, str | int]:
        return super().options | {"token-file": str(self.directory / "nginx.conf")}


PEERS: tuple[type[System], ...] = (Redis, RedisLua, Nats, PostgreSQL, Nginx)


@contextlib.contextmanager
def running(directory: Path, port: int, programs: list[str], peers: list[str]) -> Iterator[list[System]]:
    """A Daybook for each program and then the peers, ready, each with ports of its own."""
    ports = itertools.count(port, PORTS_PER_SYSTEM)
    systems: list[System] = [
        Daybook(directory, next(ports), f"daybook-{number}" if len(programs) > 1 else "daybook", binary)
        for number, binary in enumerate(programs, 1)
    ]
    systems += [kind(directory, next(ports)) for kind in PEERS if kind.name in peers]
    started: list[System] = []
    try:
        for system in systems:
            started.append(system)
            system.start()
        yield started
    finally:
        for system in reversed(started):
            system.stop()
