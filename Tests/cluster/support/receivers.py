"""Receivers of sinks on loopback: what they got is kept, and what they answer is chosen."""

from __future__ import annotations

import contextlib
import json
import ssl
import subprocess
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Self

from cloudevents.core.bindings.http import HTTPMessage, from_http_event
from cloudevents.core.formats.json import JSONFormat
from google.protobuf.message import DecodeError
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from standardwebhooks import Webhook
from standardwebhooks.webhooks import WebhookVerificationError

from support.guides import guide, replaced
from support.harness import read_text, until

SECRET = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
TOKEN = "a-token-of-splunk"
# Of a request: its headers, and the body.
Reading = Callable[[dict[str, str], bytes], list[str]]


def webhook(headers: dict[str, str], body: bytes) -> list[str]:
    """The events of a signed webhook, one or several, by the libraries of others."""
    Webhook(SECRET).verify(body, headers)
    if "batch" not in headers["Content-Type"]:
        return [str(from_http_event(HTTPMessage(headers, body)).get_data()["unique_id"])]  # type: ignore[index]
    events = [JSONFormat().read(None, json.dumps(event)) for event in json.loads(body)]
    return [str(event.get_data()["unique_id"]) for event in events]  # type: ignore[index]


def splunk(headers: dict[str, str], body: bytes) -> list[str]:
    """Events one behind the other, as Splunk's collector takes them."""
    assert headers["Authorization"] == f"Splunk {TOKEN}", headers
    text, found, place = body.decode(), [], 0
    while place < len(text):
        event, place = json.JSONDecoder().raw_decode(text, place)
        assert event["fields"] == {"unique_id": event["event"]["unique_id"]} and event["time"] > 1e9, event
        found.append(event["event"]["unique_id"])
    return found


def otlp(headers: dict[str, str], body: bytes) -> list[str]:
    """The records of OpenTelemetry's own message."""
    assert headers["Content-Type"] == "application/x-protobuf" and headers["X-Key"] == "k", headers
    return [
        next(pair.value.string_value for pair in record.attributes if pair.key == "daybook.unique_id")
        for resource in ExportLogsServiceRequest.FromString(body).resource_logs
        for record in resource.scope_logs[0].log_records
        if any(pair.key == "daybook.unique_id" for pair in record.attributes)
    ]


class Receiver:
    """Takes posts on a port of loopback; with `context`, by TLS."""

    def __init__(self, port: int, reading: Reading, context: ssl.SSLContext | None = None) -> None:
        self.port = port
        self.reading = reading
        self.context = context
        # What came and was answered with a yes, in order; and how often anything came.
        self.taken: list[str] = []
        self.posts = 0
        # Those of `sink test`.
        self.tests = 0
        # Why a request could not be read.
        self.faults: list[str] = []
        # The status of the answer to these events; 0: half an answer.
        self.answer: Callable[[list[str]], int] = lambda _: 200
        self.server: ThreadingHTTPServer | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        owner = self

        class Handler(BaseHTTPRequestHandler):
            """One post."""

            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                with contextlib.suppress(OSError):
                    owner.take(self, body)

            def log_message(self, *_: object) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        server.daemon_threads = True
        server.handle_error = lambda *_: None  # type: ignore[method-assign]
        if self.context:
            server.socket = self.context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
        self.server = server
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        """Refuses connections from now on, and answers on none."""
        server, self.server = self.server, None
        if server:
            server.shutdown()
            server.server_close()

    def take(self, handler: BaseHTTPRequestHandler, body: bytes) -> None:
        if self.server is None:
            handler.close_connection = True
            return
        self.posts += 1
        self.tests += b"sinks/test" in body
        try:
            events = self.reading(dict(handler.headers.items()), body)
        except (
            AssertionError,
            KeyError,
            TypeError,
            ValueError,
            DecodeError,
            WebhookVerificationError,
        ) as error:
            # Trials have no unique_id.
            if b"sinks/test" not in body:
                self.faults.append(f"{error!r}: {body[:200]!r}")
            events = []
        status = self.answer(events)
        if status == 0:
            handler.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Le")
            handler.close_connection = True
            return
        if status == 200:
            self.taken += events
        handler.send_response(status)
        handler.send_header("Content-Length", "0")
        handler.end_headers()


class Syslog:
    """rsyslog with the guide's configuration: it writes what it gets by TLS into a file."""

    def __init__(self, program: str, port: int, directory: Path, tls: Path, certificate: Path) -> None:
        self.command = [program, "-n", "-f", str(directory / "conf"), "-i", str(directory / "pid")]
        self.rows = directory / "rows"
        directory.mkdir()
        paths = {
            "global(": f'global(workDirectory="{directory}" ',
            "/etc/rsyslog.d/tls/server": str(certificate),
            "/etc/rsyslog.d/tls": str(tls),
            'port="6514"': f'port="{port}" address="127.0.0.1"',
            "/var/log/daybook.ndjson": str(self.rows),
        }
        text = replaced(guide("imtcp", "sinks"), paths)
        (directory / "conf").write_text(text)
        self.process: subprocess.Popen[bytes] | None = None
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def stop(self) -> None:
        """It writes what it has read, and ends."""
        if self.process:
            self.process.terminate()
            self.process.wait(60)

    @property
    def taken(self) -> list[str]:
        if not self.rows.exists():
            return []
        # The last one may be half written.
        lines = read_text(str(self.rows)).split("\n")[:-1]
        return [json.loads(line)["unique_id"] for line in lines if "sinks/test" not in line]


def wait_for(receiver: Receiver | Syslog, names: list[str], seconds: float, what: str) -> None:
    """Waits until it has all of them, whatever came twice."""
    until(lambda: set(names) <= set(receiver.taken), seconds, f"{what} has {len(names)} events")


def first_ones(taken: list[str]) -> list[str]:
    """In the order in which they came first."""
    return list(dict.fromkeys(taken))
