"""An SMTP server with a chosen offer and chosen replies, and an OAuth token endpoint for it."""

from __future__ import annotations

import base64
import contextlib
import json
import socket
import socketserver
import ssl
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl

from support.ports import allocate
from support.smtp_alerts import Certificate

# In place of a reply.
HANG_UP, SILENCE = "hang up", "silence"
USUAL_REPLIES = {"STARTTLS": "220 go on", "DATA": "354 go on", "QUIT": "221 bye"}


def server_context(certificate: Certificate) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate.chain, certificate.key)
    return context


@contextlib.contextmanager
def listening(port: int, handler: type[socketserver.BaseRequestHandler]) -> Iterator[None]:
    with socketserver.ThreadingTCPServer(("127.0.0.1", port), handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


@dataclass
class Mock:
    """What the server says, and what it has seen."""

    context: ssl.SSLContext
    offer: Sequence[str]
    # By command, such as "RCPT TO:<a@b.c>", by verb, or for "." the reply to the message.
    replies: dict[str, str]
    port: int = field(default_factory=lambda: allocate(1))
    # Those that XOAUTH2 accepts.
    tokens: set[str] = field(default_factory=set)
    commands: list[str] = field(default_factory=list)
    clear_commands: list[str] = field(default_factory=list)
    # Mechanism and decoded response.
    logins: list[tuple[str, str]] = field(default_factory=list)
    # Recipient and content of each accepted message.
    messages: list[tuple[str, bytes]] = field(default_factory=list)
    # The reply to a message with this content, if it is not the usual one.
    screen: Callable[[bytes], str | None] = lambda _: None

    @property
    def flags(self) -> tuple[str, str]:
        return "--smtp-server", f"smtp://127.0.0.1:{self.port}"

    def verbs(self, only_clear: bool = False) -> set[str]:
        return {line.split(" ")[0] for line in (self.clear_commands if only_clear else self.commands)} - {
            "QUIT"
        }


class Session:
    def __init__(self, mock: Mock, connection: socket.socket) -> None:
        self.mock = mock
        self.connection = connection
        self.input = connection.makefile("rb")
        self.recipient = ""

    def say(self, reply: str) -> None:
        if reply == SILENCE:
            self.input.read()
        if reply in (SILENCE, HANG_UP):
            raise EOFError
        self.connection.sendall(reply.encode() + b"\r\n")

    def line(self) -> bytes:
        line = self.input.readline()
        if not line:
            raise EOFError
        return line

    def run(self) -> None:
        self.say("220 mock")
        while True:
            self.obey(self.line().decode().rstrip("\r\n"))

    def obey(self, command: str) -> None:
        mock, verb = self.mock, command.split(" ")[0]
        mock.commands.append(command)
        if not isinstance(self.connection, ssl.SSLSocket):
            mock.clear_commands.append(command)
        reply = mock.replies.get(command) or mock.replies.get(verb)
        if not reply and verb == "EHLO":
            reply = "".join(f"250-{line}\r\n" for line in ("mock", *mock.offer)) + "250 HELP"
        elif not reply and verb == "AUTH":
            reply = self.log_in(*command.split(" ")[1:])
        reply = reply or USUAL_REPLIES.get(verb, "250 ok")
        self.say(reply)
        if verb == "STARTTLS" and reply.startswith("220"):
            self.connection = mock.context.wrap_socket(self.connection, server_side=True)
            self.input = self.connection.makefile("rb")
        elif verb == "RCPT":
            self.recipient = command.removeprefix("RCPT TO:<").removesuffix(">")
        elif verb == "DATA" and reply.startswith("354"):
            content = b"".join(iter(self.line, b".\r\n"))
            reply = mock.screen(content) or mock.replies.get(".", "250 queued")
            if reply.startswith("250"):
                mock.messages.append((self.recipient, content))
            self.say(reply)

    def log_in(self, mechanism: str, initial: str = "") -> str:
        if not initial:
            self.say("334 ")
        response = base64.b64decode(initial or self.line()).decode()
        self.mock.logins.append((mechanism, response))
        if mechanism == "XOAUTH2" and response.split("Bearer ")[-1].rstrip("\x01") not in self.mock.tokens:
            # As Google refuses a token.
            return "334 " + base64.b64encode(b'{"status":"401"}').decode()
        return "235 2.7.0 ok"


@contextlib.contextmanager
def mock_server(
    certificate: Certificate, *offer: str, replies: dict[str, str] | None = None
) -> Iterator[Mock]:
    mock = Mock(server_context(certificate), offer, replies or {})

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            session = Session(mock, self.request)
            with contextlib.suppress(EOFError, OSError):
                session.run()
            session.input.close()
            session.connection.close()

    with listening(mock.port, Handler):
        yield mock


@dataclass
class TokenEndpoint:
    url: str
    lifetime_seconds: int = 3600
    # The form of each request.
    requests: list[dict[str, str]] = field(default_factory=list)


@contextlib.contextmanager
def token_endpoint(certificate: Certificate, mock: Mock, secret: str) -> Iterator[TokenEndpoint]:
    """Issues tokens that `mock` accepts, as long as Microsoft's."""
    port, context = allocate(1), server_context(certificate)
    endpoint = TokenEndpoint(f"https://127.0.0.1:{port}/tenant/token")

    class Handler(BaseHTTPRequestHandler):
        def setup(self) -> None:
            self.request = context.wrap_socket(self.request, server_side=True)
            super().setup()

        def do_POST(self) -> None:
            form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            endpoint.requests.append(form)
            status, result = 401, {"error": "invalid_client", "error_description": form["client_secret"]}
            if form["client_secret"] == secret and self.path == "/tenant/token":
                token = f"token-{len(endpoint.requests)}-" + "x" * 2000
                mock.tokens.add(token)
                status, result = 200, {"access_token": token, "expires_in": str(endpoint.lifetime_seconds)}
            body = json.dumps(result).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    with listening(port, Handler):
        yield endpoint
