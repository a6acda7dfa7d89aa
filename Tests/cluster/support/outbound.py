"""A server that delivers, a receiver that responds byte for byte as told, and a real proxy; all on loopback."""

from __future__ import annotations

import contextlib
import json
import re
import socket
import ssl
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from support.cluster import Cluster
from support.fake_clock import faketime_library
from support.harness import accepts, read_text, require, until
from support.ports import allocate
from support.program import daybook
from support.wire import ask, bearer, event, json_lines

SECRET = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
OK = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc")


@dataclass(frozen=True)
class Certificate:
    pem: Path
    key: Path

    @classmethod
    def make(cls, directory: Path, name: str, issuer: Certificate | None = None, hosts: str = "", age_days: int = 0) -> Self:
        """`hosts` are alternative names, such as `IP:127.0.0.1`. Without them it can issue others."""
        made = cls(directory / f"{name}.pem", directory / f"{name}.key")
        command: list[str | Path] = [require("openssl"), "req", "-x509", *NEW_KEY, "-subj", f"/CN={name}"]
        # Also for clocks that tests have moved.
        command += ["-days", "3650"]
        if issuer:
            command += ["-CA", issuer.pem, "-CAkey", issuer.key]
        if hosts:
            command += ["-addext", f"subjectAltName={hosts}", "-addext", "basicConstraints=CA:FALSE"]
        if age_days:
            command = ["env", f"LD_PRELOAD={faketime_library()}", f"FAKETIME=-{age_days}d", *command]
        subprocess.run([*command, "-keyout", made.key, "-out", made.pem], check=True, capture_output=True)
        return made

    def context(self, clients: Certificate | None = None) -> ssl.SSLContext:
        """For a server, which demands a certificate of the authority `clients`, if one is given."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.pem, self.key)
        if clients:
            context.load_verify_locations(clients.pem)
            context.verify_mode = ssl.CERT_REQUIRED
        return context


@dataclass
class Request:
    head: str
    body: bytes
    peer: str
    # Counts the receiver's connections, from 1.
    connection: int

    @property
    def events(self) -> list[str]:
        """The unique_ids in a webhook, with or without a batch."""
        found = json.loads(self.body)
        rows = [one["data"] for one in (found if isinstance(found, list) else [found])]
        return [row["unique_id"] for row in rows if "unique_id" in row]


class Endpoint:
    """An HTTP receiver. It closes without TLS's close_notify, as many small servers do."""

    def __init__(self, context: ssl.SSLContext | None = None) -> None:
        self.port = allocate(1)
        self.context = context
        self.requests: list[Request] = []
        self.connections = 0
        # The response's bytes. Without a Content-Length in them, the connection is closed afterwards.
        self.respond: Callable[[Request], bytes] = lambda _: OK
        # A longer body gets 413 before it is read.
        self.body_limit = 1 << 30
        self.early_refusals = 0
        # While it is clear, new connections wait before their handshake.
        self.is_open = threading.Event()
        self.is_open.set()
        self.listener = socket.create_server(("127.0.0.1", self.port))

    def __enter__(self) -> Self:
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_open.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def url(self, host: str = "127.0.0.1", path: str = "/hook") -> str:
        return f"{'https' if self.context else 'http'}://{host}:{self.port}{path}"

    @property
    def events(self) -> list[str]:
        return [name for request in list(self.requests) for name in request.events]

    def wait_for(self, names: Sequence[str]) -> None:
        until(lambda: set(names) <= set(self.events), 120, f"the receiver has {len(names)} events", 0.1)

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, (peer, _) = self.listener.accept()
                self.connections += 1
                arguments = (connection, peer, self.connections)
                threading.Thread(target=self.serve, args=arguments, daemon=True).start()

    def serve(self, connection: socket.socket, peer: str, number: int) -> None:
        self.is_open.wait()
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            stack.enter_context(connection)
            if self.context:
                connection = stack.enter_context(self.handshake(connection, self.context))
            stream = stack.enter_context(connection.makefile("rb"))
            while head := b"".join(
                iter(lambda: stream.readline().replace(b"\r\n", b"\n").lstrip(b"\n"), b"")
            ):
                found = re.search(rb"(?im)^content-length: (\d+)", head)
                length = int(found[1]) if found else 0
                if length > self.body_limit:
                    self.early_refusals += 1
                    connection.sendall(b"HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")
                    return
                request = Request(head.decode(errors="replace"), stream.read(length), peer, number)
                if len(request.body) < length:
                    return
                self.requests.append(request)
                response = self.respond(request)
                connection.sendall(response)
                if b"Content-Length" not in response:
                    return

    @staticmethod
    def handshake(connection: socket.socket, context: ssl.SSLContext) -> ssl.SSLSocket:
        with connection.dup() as plain:
            try:
                return context.wrap_socket(connection, server_side=True)
            except ssl.SSLError:
                # A close with unread bytes would reset the connection before the client reads the alert.
                plain.shutdown(socket.SHUT_WR)
                while plain.recv(65_536):
                    pass
                raise


class Sender:
    """The store behind a port, with a directory for the secrets of its sinks."""

    def __init__(self, port: int, data: Path, secrets: Path) -> None:
        self.port = port
        self.token_file = data / "admin-token"
        self.secrets = secrets
        self.log: Callable[[], str] = lambda: ""

    def run(self, *words: str | Path) -> tuple[int, str]:
        """The exit code and output of a command."""
        where: list[str | Path] = ["--to", f"http://127.0.0.1:{self.port}", "--token-file", self.token_file]
        done = daybook(*words, *where, code=None)
        return done.returncode, done.output

    def succeed(self, *words: str | Path) -> str:
        code, said = self.run(*words)
        assert code == 0, f"the exit code of {words}: {said}"
        return said

    def get(self, target: str) -> Any:
        return ask(self.port, "GET", target, headers=bearer(self.token_file.read_text().strip())).json

    def create(self, name: str, url: str, *flags: str, kind: str = "webhook") -> None:
        host = url.split("/")[2].rpartition(":")[0]
        (self.secrets / name).write_text(f"{host}\n{SECRET if kind == 'webhook' else ''}\n")
        (self.secrets / name).chmod(0o644)
        self.succeed("sink", "create", name, url, "--kind", kind, *flags)

    def failure(self, name: str) -> str:
        """Why a test event is not taken."""
        code, said = self.run("sink", "test", name)
        assert code == 3, f"the exit code of a test that must fail: {said}"
        return said

    def append(self, prefix: str, count: int = 1, **more: object) -> list[str]:
        names = [f"{prefix}-{number}" for number in range(count)]
        body = json_lines([event(name, application="planox2", **more) for name in names])
        headers = [*bearer(self.token_file.read_text().strip()), ("Content-Type", "application/x-ndjson")]
        response = ask(self.port, "POST", "/v1/events", body, headers, 120)
        assert {line["code"] for line in response.lines} == {200}, f"the codes: {response.body[:300]!r}"
        return names


@contextlib.contextmanager
def sending(
    directory: Path, *flags: str | Path, sinks: Sequence[str] = (), **environment: str
) -> Iterator[Sender]:
    """A new `daybook serve`. It looks for secrets only every few seconds, so name the `sinks` to come."""
    directory = Path(tempfile.mkdtemp(prefix="sender-", dir=directory))
    secrets = directory / "secrets"
    secrets.mkdir()
    for name in sinks:
        (secrets / name).touch()
    words = [*map(str, flags), "--election-timeout-ms", "50"]
    if sinks:
        words += ["--sink-secrets", str(secrets)]
    with Cluster(directory, serve=True, flags=words, environment=environment) as server:
        sender = Sender(server.port, server.data(), secrets)
        sender.log = server.log
        yield sender


class Tinyproxy:
    """Debian's tinyproxy. It opens tunnels only to `ports`, and connects from an address of its own."""

    SOURCE = "127.0.0.2"

    def __init__(self, directory: Path, ports: Sequence[int], login: tuple[str, str] | None = None) -> None:
        self.port = allocate(1)
        self.url = f"http://127.0.0.1:{self.port}"
        self.settings = directory / f"tinyproxy-{self.port}.conf"
        self.log = directory / f"tinyproxy-{self.port}.log"
        lines = [
            f"Port {self.port}",
            "Listen 127.0.0.1",
            f"Bind {self.SOURCE}",
            "Timeout 600",
            "MaxClients 50",
        ]
        lines += ["LogLevel Connect", *(f"ConnectPort {port}" for port in ports)]
        if login:
            lines.append(f"BasicAuth {login[0]} {login[1]}")
        self.settings.write_text("\n".join(lines) + "\n")
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        with self.log.open("ab") as log:
            command: list[str | Path] = [require("tinyproxy"), "-d", "-c", self.settings]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(lambda: accepts(self.port), 60, "tinyproxy listens")

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    @property
    def requests(self) -> list[str]:
        """Such as `CONNECT localhost:443`."""
        return re.findall(r"Request \(file descriptor \d+\): (\S+ \S+)", read_text(str(self.log)))
