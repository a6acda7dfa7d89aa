"""A `daybook serve` of its own for a check that may crash it."""

from __future__ import annotations

import contextlib
import json
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from support.harness import Daybook, is_ready, until
from support.ports import allocate
from support.wire import JSON_TYPE, Answer, Closed, ask, bearer, equal, event, holds

TIMEOUT = 120
# What a node or gateway logs when it rejects a frame or loses its link.
LINK_ERRORS = ("closed a connection", "closed a link", "lost a node")


class Server:
    """The process, and requests with its administrator's token."""

    def __init__(self, directory: Path, flags: Sequence[str]) -> None:
        self.port = allocate(1)
        self.arguments = ("--data", str(directory / "data"), "--listen", f"127.0.0.1:{self.port}", *flags)
        self.start()
        self.token = (directory / "data" / "admin-token").read_text(encoding="ascii").strip()

    def start(self) -> None:
        self.process = Daybook("serve", "--request-deadline-ms", "60000", *self.arguments)
        until(lambda: self.has_exited() or is_ready(self.port), TIMEOUT, "the server is ready")
        holds(not self.has_exited(), f"the server does not start: {self.process.said()[-600:]}")

    def has_exited(self) -> bool:
        return self.process.process.poll() is not None

    def ask(self, method: str, target: str, body: object = None) -> Answer:
        """Sends `body` as JSON, unless it is bytes already."""
        content = body if isinstance(body, bytes) else b"" if body is None else json.dumps(body).encode()
        try:
            answer: Answer = ask(self.port, method, target, content, bearer(self.token) + JSON_TYPE, TIMEOUT)
        except (Closed, OSError) as error:
            raise AssertionError(f"{method} {target[:80]}: {self.failure(error)}") from None
        return answer

    def call(self, method: str, target: str, body: object = None) -> Any:
        """The JSON of a request that must succeed."""
        answer = self.ask(method, target, body)
        equal(answer.status, 200, f"the status of {target} ({answer.body[:300]!r})")
        return answer.json

    def append(self, events: Sequence[object]) -> None:
        answer = self.ask("POST", "/v1/events", list(events))
        equal({line["code"] for line in answer.lines}, {200}, f"the codes ({answer.body[:300]!r})")

    def failure(self, error: Exception) -> str:
        """Why a request got no response."""
        if isinstance(error, TimeoutError):
            return "no response"
        with contextlib.suppress(AssertionError):
            return f"the server exited with {self.process.wait(5)}"
        return f"the connection was lost: {error}"

    def assert_healthy(self) -> None:
        """It still records events, and has never dropped its link."""
        self.append([event("still-alive", application="planox2")])
        errors = [line for line in self.process.said().splitlines() if any(e in line for e in LINK_ERRORS)]
        equal(errors, [], "link errors")


@contextlib.contextmanager
def serving(*flags: str) -> Iterator[Server]:
    """A new server, which must be healthy at the end of the block."""
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        server = Server(Path(directory), flags)
        try:
            yield server
            server.assert_healthy()
        finally:
            server.process.end()
