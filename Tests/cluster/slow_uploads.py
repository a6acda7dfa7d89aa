#!/usr/bin/env python3
"""An upload that keeps flowing outlasts the timeouts of gateway and command line. A trickle does not."""

from __future__ import annotations

import contextlib
import select
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from support.harness import Suite
from support.sandbox import Sandbox
from support.single_server import TIMEOUT, Server, serving
from support.wire import Connection, bearer, equal, event, json_lines, request_bytes

# The slow line carries one piece in each pause: eight times the gateway's minimum rate.
PIECE_BYTES = 4096
PAUSE_SECONDS = 0.5
NDJSON = [("Content-Type", "application/x-ndjson")]


def events(name: str, count: int) -> bytes:
    """Each takes five seconds on the slow line."""
    notes = ["x" * 10 * PIECE_BYTES]
    return bytes(json_lines(event(f"{name}{n}", application="planox2", notes=notes) for n in range(count)))


def upload(server: Server, body: bytes, piece_bytes: int) -> tuple[int, bytes]:
    """Sends a bulk post in pieces, until its end or a response. Returns the status and the body."""
    request = request_bytes("POST", "/v1/events", body, bearer(server.token) + NDJSON)
    with Connection(server.port, TIMEOUT) as connection:
        connection.send(request.removesuffix(body))
        for start in range(0, len(body), piece_bytes):
            if select.select([connection.socket], [], [], PAUSE_SECONDS)[0]:
                break
            connection.send(body[start : start + piece_bytes])
        answer = connection.answer()
    return answer.status, answer.body


def forward(source: socket.socket, target: socket.socket, pause: float) -> None:
    with contextlib.suppress(OSError):
        while piece := source.recv(PIECE_BYTES):
            target.sendall(piece)
            time.sleep(pause)
        target.shutdown(socket.SHUT_WR)


def relay(listener: socket.socket, port: int) -> None:
    """Passes requests on slowly, and responses at once."""
    with contextlib.suppress(OSError):
        while True:
            client, _ = listener.accept()
            gateway = socket.create_connection(("127.0.0.1", port))
            for arguments in ((client, gateway, PAUSE_SECONDS), (gateway, client, 0)):
                threading.Thread(target=forward, args=arguments, daemon=True).start()


def append(server: Server) -> None:
    """The client's kernel takes the whole request at once, and needs 45 s to send it."""
    with Sandbox() as box, socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PIECE_BYTES)
        listener.bind(("127.0.0.1", box.port))
        listener.listen()
        threading.Thread(target=relay, args=(listener, server.port), daemon=True).start()
        (path := box.root / "events").write_bytes(events("appended", 9))
        (token := box.root / "token").write_text(server.token)
        box.run("append", path, "--wait", "0", "--token-file", token).expect(0, "9 recorded")


def main() -> int:
    suite = Suite()
    with serving() as server, ThreadPoolExecutor(3) as pool:
        flowing = pool.submit(upload, server, events("flowing", 13), PIECE_BYTES)
        # It would be complete after 200 s.
        trickling = pool.submit(upload, server, b" " * 400, 1)
        appending = pool.submit(append, server)
        with suite.check("daybook append waits while its request is on the way"):
            appending.result()
        with suite.check("a body that trickles gets 408"):
            equal(trickling.result()[0], 408, "the status")
        with suite.check("a body that flows for more than a minute is recorded"):
            status, body = flowing.result()
            equal((status, body.count(b'"code":200')), (200, 13), "the status and the recorded events")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
