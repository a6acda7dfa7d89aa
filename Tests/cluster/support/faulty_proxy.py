"""An HTTP proxy in front of one gateway, which drops, cuts and delays the responses that a test chooses.

Unlike the relays of relay.py it ends TLS, so it knows where a response begins and which request it belongs to.
"""

import contextlib
import enum
import http.client
import http.server
import socket
import ssl
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from support.harness import until
from support.ports import allocate

READ_BYTES = 65536
DELAY_SECONDS = 0.3
FRAMING_HEADERS = ("connection", "content-length", "expect", "transfer-encoding")


class Fault(enum.Enum):
    NONE = enum.auto()
    # The connection is closed, and the gateway never gets the request.
    UNSENT = enum.auto()
    # The gateway responds, and the connection is closed instead.
    DROP = enum.auto()
    # The connection is closed after `Exchange.cut_after` bytes of the body, and always before its end.
    CUT = enum.auto()
    DELAY = enum.auto()
    # The gateway responds, and the client hears nothing until it gives up.
    HOLD = enum.auto()
    # The proxy itself responds with 403, and the gateway never gets the request.
    FORBID = enum.auto()


@dataclass
class Exchange:
    method: str
    target: str
    fault: Fault = Fault.NONE
    cut_after: int = 100
    # These describe the gateway's response, once it has come.
    status: int | None = None
    encoding: str | None = None
    carried_bytes: int = 0


class FaultyProxy(http.server.ThreadingHTTPServer):
    """With `tls`, which is a host's folder of certificates, both sides use HTTPS."""

    request_queue_size = 128

    def __init__(self, port: int, host: str = "127.0.0.1", tls: Path | None = None) -> None:
        super().__init__((host, allocate(1)), Forwarder)
        self.gateway = (host, port)
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server_port}"
        self.choose: Callable[[Exchange], Fault] = lambda _: Fault.NONE
        # If this is set, it gets each whole response body, uncompressed, and returns the one to send.
        self.rewrite: Callable[[Exchange, bytes], bytes] | None = None
        # If this is set, the proxy itself responds to a longer body with 413.
        self.body_limit: int | None = None
        self.exchanges: list[Exchange] = []
        self.front = self.back = None
        if tls:
            self.front = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.front.load_cert_chain(tls / "web.pem", tls / "web.key")
            self.back = ssl.create_default_context(cafile=tls / "ca.pem")

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def server_bind(self) -> None:
        """The inherited method would ask a name server for the address's name."""
        self.socket.bind(self.server_address)
        self.server_port = self.server_address[1]

    def finish_request(self, request: socket.socket, address: tuple[str, int]) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self.front.wrap_socket(request, server_side=True) if self.front else request as client:
                self.RequestHandlerClass(client, address, self)

    def connect(self) -> http.client.HTTPConnection:
        if self.back:
            return http.client.HTTPSConnection(*self.gateway, context=self.back)
        return http.client.HTTPConnection(*self.gateway)

    def always(self, fault: Fault) -> None:
        self.choose = lambda _: fault

    def once(self, fault: Fault, target: str = "") -> None:
        """Spoils the next exchange whose target contains `target`, and no other."""
        faults = iter([fault])
        self.choose = lambda exchange: next(faults, Fault.NONE) if target in exchange.target else Fault.NONE

    def spoiled(self, fault: Fault) -> list[Exchange]:
        """The successful responses that got this fault."""
        return [each for each in self.exchanges if each.fault == fault and each.status == 200]

    def until_spoiled(self, fault: Fault) -> None:
        until(lambda: self.spoiled(fault), 120, f"a response gets the fault {fault.name}")


class Forwarder(http.server.BaseHTTPRequestHandler):
    """One connection of a client. An exception closes it."""

    protocol_version = "HTTP/1.1"
    server: FaultyProxy

    def handle(self) -> None:
        with contextlib.closing(self.server.connect()) as self.gateway:
            super().handle()

    def log_message(self, *_: object) -> None:
        """A failed test shows the logs of the servers instead."""

    def forward(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        exchange, rewrite = Exchange(self.command, self.path), self.server.rewrite
        exchange.fault = self.server.choose(exchange)
        self.server.exchanges.append(exchange)
        if exchange.fault == Fault.UNSENT or len(body) < length:
            raise ConnectionAbortedError
        if exchange.fault == Fault.FORBID:
            self.send_error(403)
            return
        if self.server.body_limit is not None and length > self.server.body_limit:
            self.send_error(413)
            return
        left_out = (*FRAMING_HEADERS, "accept-encoding") if rewrite else FRAMING_HEADERS
        headers = {name: value for name, value in self.headers.items() if name.lower() not in left_out}
        self.gateway.request(self.command, self.path, body or None, headers)
        response = self.gateway.getresponse()
        exchange.status, exchange.encoding = response.status, response.getheader("Content-Encoding")
        if exchange.fault == Fault.HOLD:
            self.rfile.read(1)
        if exchange.fault in (Fault.DROP, Fault.HOLD):
            raise ConnectionAbortedError
        if exchange.fault == Fault.DELAY:
            time.sleep(DELAY_SECONDS)
        if response.chunked and not rewrite:
            self.send_stream(response, exchange)
        else:
            content = response.read()
            self.send_whole(response, exchange, rewrite(exchange, content) if rewrite else content)

    do_GET = do_POST = forward

    def send_head(self, response: http.client.HTTPResponse, *framing: str) -> None:
        self.send_response_only(response.status, response.reason)
        for name, value in response.getheaders():
            if name.lower() not in FRAMING_HEADERS:
                self.send_header(name, value)
        self.send_header(*framing)
        self.end_headers()

    def send_whole(self, response: http.client.HTTPResponse, exchange: Exchange, content: bytes) -> None:
        self.send_head(response, "Content-Length", str(len(content)))
        if exchange.fault == Fault.CUT:
            self.wfile.write(content[:-1][: exchange.cut_after])
            raise ConnectionAbortedError
        self.wfile.write(content)

    def send_stream(self, response: http.client.HTTPResponse, exchange: Exchange) -> None:
        self.send_head(response, "Transfer-Encoding", "chunked")
        while piece := response.read1(READ_BYTES):
            room = exchange.cut_after - exchange.carried_bytes
            if exchange.fault == Fault.CUT and room < len(piece):
                self.wfile.write(b"%x\r\n%b" % (len(piece), piece[:room]))
                break
            self.wfile.write(b"%x\r\n%b\r\n" % (len(piece), piece))
            exchange.carried_bytes += len(piece)
        if exchange.fault == Fault.CUT:
            raise ConnectionAbortedError
        self.wfile.write(b"0\r\n\r\n")
