"""An HTTP client that pipelines its requests on one connection."""

import itertools
import json
import socket
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from measuring import Failure

# Requests in flight. Their bytes fit the sockets' buffers, so sending never waits for a read.
WINDOW = 64


@dataclass(frozen=True)
class Request:
    """A dictionary is sent as JSON; bytes need a `Content-Type` among the headers."""

    method: str
    path: str
    body: dict[str, Any] | bytes = b""
    headers: tuple[str, ...] = ()

    def encoded(self, token: str) -> bytes:
        lines = [f"{self.method} {self.path} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {token}"]
        body = self.body
        if isinstance(body, dict):
            body = json.dumps(body).encode()
            lines.append("Content-Type: application/json")
        lines += [*self.headers, f"Content-Length: {len(body)}", "", ""]
        return "\r\n".join(lines).encode() + body


def api(route: str, **parameters: Any) -> Request:
    """A request to the compatible surface."""
    return Request("POST", f"/api/v1/{route}", parameters)


@dataclass(frozen=True)
class Response:
    status: int
    body: bytes

    def __str__(self) -> str:
        return f"{self.status} {self.body[:300].decode(errors='replace')}"


class Client:
    def __init__(self, port: int, token: str) -> None:
        self.token = token
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def send(self, request: Request, token: str | None = None) -> Response:
        self.socket.sendall(request.encoded(token or self.token))
        return self._response()

    def call(self, request: Request, token: str | None = None) -> bytes:
        """The body of the response, which must be a success."""
        return self._body(request, self.send(request, token))

    def json(self, request: Request) -> Any:
        return json.loads(self.call(request))

    def stream(self, request: Request) -> Iterator[bytes]:
        """Yields the body of the response as it arrives. The response must be a success."""
        self.socket.sendall(request.encoded(self.token))
        status = int(self._line().split()[1])
        if status >= 300:
            self._body(request, Response(status, b"".join(self._pieces())))
        yield from self._pieces()

    def call_all(self, requests: Iterable[Request]) -> list[bytes]:
        """Pipelines the requests. The gateway handles them in order, and all must succeed."""
        bodies: list[bytes] = []
        waiting: Iterator[Request] = iter(requests)
        while window := list(itertools.islice(waiting, WINDOW)):
            self.socket.sendall(b"".join(request.encoded(self.token) for request in window))
            bodies += [self._body(request, self._response()) for request in window]
        return bodies

    @staticmethod
    def _body(request: Request, response: Response) -> bytes:
        if response.status >= 300:
            raise Failure(f"{request.method} {request.path}: {response}")
        return response.body

    def _line(self) -> bytes:
        line = self.input.readline()
        if not line:
            raise ConnectionResetError("the gateway closed the connection")
        return line.strip()

    def _response(self) -> Response:
        status = int(self._line().split()[1])
        return Response(status, b"".join(self._pieces()))

    def _pieces(self) -> Iterator[bytes]:
        """Reads the headers, and yields the body."""
        headers = dict(line.lower().split(b": ", 1) for line in iter(self._line, b""))
        if headers.get(b"transfer-encoding") != b"chunked":
            yield self.input.read(int(headers.get(b"content-length", 0)))
            return
        while size := int(self._line(), 16):
            yield self.input.read(size)
            self._line()
        self._line()
