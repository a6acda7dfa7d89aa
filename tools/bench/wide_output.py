"""What Daybook sends to tools/bench/wide: the output of a command or a request, and the deliveries of a sink."""

import contextlib
import json
import socket
import threading
import time
from typing import Any

HEAD_BYTES: int = 4 << 20
TAIL_BYTES: int = 4_096


class Output:
    """Counts a mark in what streams by, and keeps the beginning and the end."""

    def __init__(self, mark: bytes) -> None:
        self.mark: bytes = mark
        self.count: int = 0
        self.size: int = 0
        self.head: bytes = b""
        self.tail: bytes = b""

    def take(self, data: bytes) -> None:
        overlap = len(self.mark) - 1
        seam = self.tail[max(len(self.tail) - overlap, 0) :] + data[:overlap]
        self.count += data.count(self.mark) + seam.count(self.mark)
        if self.size < HEAD_BYTES:
            self.head += data
        self.size += len(data)
        self.tail = (self.tail + data[-TAIL_BYTES:])[-TAIL_BYTES:]

    def json(self) -> Any:
        return json.loads(self.head)

    def text(self) -> str:
        return self.head.decode(errors="replace")


class Receiver:
    """A sink's receiver, for HTTP or syslog, that parses nothing."""

    def __init__(
        self, port: int, mark: bytes, body: bytes = b"", speaks_http: bool = True, delay_seconds: float = 0
    ) -> None:
        self.output: Output = Output(mark)
        self.response: bytes = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        self.speaks_http: bool = speaks_http
        self.delay_seconds: float = delay_seconds
        self.listener: socket.socket = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self.listener.accept()[:1], daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as stream:
            while not self.speaks_http and (data := connection.recv(1 << 20)):
                self.output.take(data)
            length = 0
            for header in stream:
                if header.lower().startswith(b"content-length:"):
                    length = int(header.partition(b":")[2])
                elif header == b"\r\n":
                    self.output.take(stream.read(length))
                    if self.delay_seconds:
                        time.sleep(self.delay_seconds)
                    connection.sendall(self.response)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
