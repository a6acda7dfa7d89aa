"""A proxy in front of an S3 server, which fails, delays, throttles, cuts and alters the requests that a test chooses."""

import enum
import random
import ssl
import time
from dataclasses import dataclass
from pathlib import Path

from support.buckets import Store
from support.faulty_proxy import DELAY_SECONDS, FRAMING_HEADERS, FaultyProxy, Forwarder


class BucketFault(enum.Enum):
    NONE = enum.auto()
    # The connection is closed, and the store never gets the request.
    UNSENT = enum.auto()
    # The store responds, and the connection is closed instead.
    DROP = enum.auto()
    # The connection is closed in the middle of the response's body.
    CUT = enum.auto()
    # The store gets only the first half of an upload.
    CUT_UPLOAD = enum.auto()
    # One bit of an upload is flipped.
    ALTER = enum.auto()
    DELAY = enum.auto()
    # The store never gets the request, and the client hears nothing until it gives up.
    HOLD = enum.auto()
    # The proxy responds by itself, as `ERRORS` says.
    FAIL = enum.auto()
    THROTTLE = enum.auto()
    ERROR_IN_200 = enum.auto()


ERRORS = {
    BucketFault.FAIL: (500, "InternalError"),
    BucketFault.THROTTLE: (503, "SlowDown"),
    BucketFault.ERROR_IN_200: (200, "InternalError"),
}
# A client that repeats its request gets past these without waiting for a timeout.
PASSING = tuple(fault for fault in BucketFault if fault not in (BucketFault.NONE, BucketFault.HOLD))


@dataclass
class BucketExchange:
    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    fault: BucketFault = BucketFault.NONE
    # The store's status, once it has come.
    status: int | None = None

    def can_have(self, fault: BucketFault) -> bool:
        if fault in (BucketFault.ALTER, BucketFault.CUT_UPLOAD):
            return bool(self.body)
        # The body of a download is the object, whatever it looks like.
        return fault != BucketFault.ERROR_IN_200 or self.method != "GET" or "?" in self.target


class BucketProxy(FaultyProxy):
    """`choose(exchange)` gives each request's fault, or a whole response as (status, headers, body).

    `rewrite(exchange, body)` changes responses. With `tls`, a folder with web.pem and web.key, clients use HTTPS.
    """

    def __init__(self, store: Store, host: str | None = None, tls: Path | None = None) -> None:
        super().__init__(store.port, host or store.host)
        self.RequestHandlerClass = BucketForwarder
        self.gateway = (store.host, store.port)
        self.heal()
        if tls:
            self.url = self.url.replace("http:", "https:")
            self.front = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.front.load_cert_chain(tls / "web.pem", tls / "web.key")

    def heal(self) -> None:
        self.always(BucketFault.NONE)

    def once(self, fault: BucketFault, target: str = "", method: str = "") -> None:
        """Spoils the next fitting exchange, and no other."""
        faults = iter([fault])

        def choose(exchange: BucketExchange) -> BucketFault:
            fits = target in exchange.target and method in exchange.method and exchange.can_have(fault)
            return next(faults, BucketFault.NONE) if fits else BucketFault.NONE

        self.choose = choose

    def sometimes(self, rng: random.Random, share: float = 0.2) -> None:
        """Gives this share of the requests one of the `PASSING` faults."""
        self.choose = lambda _: rng.choice(PASSING) if rng.random() < share else BucketFault.NONE

    def spoiled(self, fault: BucketFault) -> list[BucketExchange]:
        return [each for each in self.exchanges if each.fault == fault]

    def written(self) -> list[str]:
        """The targets of the uploads that the store has accepted."""
        return [each.target for each in self.exchanges if each.method == "PUT" and each.status == 200]


class BucketForwarder(Forwarder):
    server: BucketProxy

    def forward(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        headers = {name.lower(): value for name, value in self.headers.items()}
        exchange = BucketExchange(self.command, self.path, headers, self.rfile.read(length))
        if len(exchange.body) < length:
            raise ConnectionAbortedError
        chosen = self.server.choose(exchange)
        self.server.exchanges.append(exchange)
        if isinstance(chosen, tuple):
            self.respond(*chosen)
            return
        fault = exchange.fault = chosen if exchange.can_have(chosen) else BucketFault.NONE
        if fault in ERRORS:
            status, code = ERRORS[fault]
            self.respond(
                status, {}, f"<Error><Code>{code}</Code><Message>Injected</Message></Error>".encode()
            )
            return
        if fault == BucketFault.HOLD:
            self.rfile.read(1)
        if fault in (BucketFault.UNSENT, BucketFault.HOLD):
            raise ConnectionAbortedError
        if fault == BucketFault.DELAY:
            time.sleep(DELAY_SECONDS)
        self.pass_on(exchange)

    do_GET = do_PUT = do_DELETE = forward

    def pass_on(self, exchange: BucketExchange) -> None:
        body, middle = bytearray(exchange.body), len(exchange.body) // 2
        if exchange.fault == BucketFault.ALTER:
            body[middle] ^= 0x10
        if exchange.fault == BucketFault.CUT_UPLOAD:
            del body[middle:]
        headers = {name: value for name, value in exchange.headers.items() if name != "expect"}
        self.gateway.request(self.command, self.path, body or None, headers)
        if exchange.fault == BucketFault.CUT_UPLOAD:
            raise ConnectionAbortedError
        response = self.gateway.getresponse()
        content, exchange.status = response.read(), response.status
        if exchange.fault == BucketFault.DROP:
            raise ConnectionAbortedError
        if rewrite := self.server.rewrite:
            content = rewrite(exchange, content)
        self.respond(response.status, dict(response.getheaders()), content, exchange.fault == BucketFault.CUT)

    def respond(self, status: int, headers: dict[str, str], content: bytes, is_cut: bool = False) -> None:
        self.send_response_only(status)
        for name, value in headers.items():
            if name.lower() not in FRAMING_HEADERS:
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content[: len(content) // 2] if is_cut else content)
        if is_cut:
            raise ConnectionAbortedError
