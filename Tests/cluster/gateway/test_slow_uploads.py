"""An upload that keeps flowing outlasts the timeouts of gateway and command line. A trickle does not."""

import contextlib
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from support.cluster import TIMEOUT
from support.wire import Connection, bearer, event, json_lines, request_bytes

# The slow line carries one piece in each pause: eight times the gateway's minimum rate.
PIECE_BYTES = 4096
PAUSE_SECONDS = 0.5
NDJSON = [("Content-Type", "application/x-ndjson")]


def events(name, count):
    """Each takes five seconds on the slow line."""
    notes = ["x" * 10 * PIECE_BYTES]
    return json_lines(event(f"{name}{n}", application="planox2", notes=notes) for n in range(count))


def upload(server, body, piece_bytes):
    """Sends a bulk post in pieces, until its end or a response."""
    request = request_bytes("POST", "/v1/events", body, bearer(server.admin_token) + NDJSON)
    with Connection(server.port, TIMEOUT) as connection:
        connection.send(request.removesuffix(body))
        for start in range(0, len(body), piece_bytes):
            if select.select([connection.socket], [], [], PAUSE_SECONDS)[0]:
                break
            connection.send(body[start : start + piece_bytes])
        return connection.answer()


def forward(source, target, pause):
    with contextlib.suppress(OSError):
        while piece := source.recv(PIECE_BYTES):
            target.sendall(piece)
            time.sleep(pause)
        target.shutdown(socket.SHUT_WR)


def relay(listener, port, threads, sockets):
    """Passes requests on slowly, and responses at once."""
    with contextlib.suppress(OSError):
        while True:
            client = sockets.enter_context(listener.accept()[0])
            gateway = sockets.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT))
            threads.submit(forward, client, gateway, PAUSE_SECONDS)
            threads.submit(forward, gateway, client, 0)


def append_slowly(server, path):
    """The client's kernel takes the whole request at once, and needs 45 s to send it. A copy sends it only once."""
    path.write_bytes(events("appended", 9))
    with contextlib.ExitStack() as sockets, socket.socket() as listener, ThreadPoolExecutor(32) as threads:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PIECE_BYTES)
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        threads.submit(relay, listener, server.port, threads, sockets)
        try:
            return server.run(
                "append",
                path,
                "--copy",
                "--wait",
                "0",
                "--to",
                f"http://127.0.0.1:{listener.getsockname()[1]}",
            )
        finally:
            listener.shutdown(socket.SHUT_RDWR)


@pytest.fixture(scope="class")
def uploads(server, scratch):
    """All three at once, for they mostly wait."""
    with ThreadPoolExecutor(3) as pool:
        yield SimpleNamespace(
            flowing=pool.submit(upload, server, events("flowing", 13), PIECE_BYTES),
            # It would be complete after 200 s.
            trickling=pool.submit(upload, server, b" " * 400, 1),
            appending=pool.submit(append_slowly, server, scratch / "events"),
        )


class TestSlowUploads:
    def test_append_waits_while_its_request_is_on_the_way(self, uploads):
        assert "9 recorded" in uploads.appending.result().output

    def test_a_body_that_trickles_gets_408(self, uploads):
        assert uploads.trickling.result().status == 408

    def test_a_body_that_flows_for_over_a_minute_is_recorded(self, uploads):
        response = uploads.flowing.result()
        assert response.status == 200
        assert [line["code"] for line in response.lines] == [200] * 13
