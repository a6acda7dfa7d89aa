#!/usr/bin/env python3
"""A node's own /health and /metrics, with and without a majority, TLS and well-behaved clients."""

from __future__ import annotations

import contextlib
import socket
import ssl
import subprocess
import sys
import tempfile
from http.client import HTTPSConnection

from support.harness import BINARY, Cluster, Daybook, Suite, require, socket_count, until
from support.ports import allocate
from support.wire import ask, equal, holds

PORT = allocate(10)
OWN = PORT + 8


def health() -> tuple[int, bytes] | None:
    with contextlib.suppress(OSError):
        answer = ask(OWN, "GET", "/health")
        return answer.status, answer.body
    return None


def exchange(request: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", OWN), timeout=60) as connection:
        connection.sendall(request)
        connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read()


def check_plain(suite: Suite, cluster: Cluster, node: Daybook) -> None:
    with suite.check("a node that hears a leader is healthy, and has the metrics that gateways tell of it"):
        until(lambda: health() == (200, b"ready\n"), 60, "the node is healthy")
        metrics = ask(OWN, "GET", "/metrics").body
        holds(b'daybook_node_commit_index{node="3"}' in metrics and b"healthy 1\n" in metrics, metrics)
    with suite.check("promtool accepts the node's metrics"):
        metrics = ask(OWN, "GET", "/metrics").body
        subprocess.run([require("promtool"), "check", "metrics"], input=metrics, check=True)
    with suite.check("other requests are refused, and many in a row are answered"):
        equal(ask(OWN, "GET", "/v1/events").status, 404, "another path")
        equal(ask(OWN, "POST", "/metrics", b"{}").status, 405, "another method")
        holds(exchange(b"\0\1 nonsense\r\n\r\n").startswith(b"HTTP/1.1 400"), "nonsense")
        equal(exchange(b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 500).count(b" 200 OK"), 500, "answers")
    with suite.check("silent connections keep nobody out"), contextlib.ExitStack() as held:
        for _ in range(300):
            held.enter_context(socket.create_connection(("127.0.0.1", OWN)))
        equal(ask(OWN, "GET", "/health/live").status, 200, "the status")
        holds(socket_count(node.pid) < 100, f"{socket_count(node.pid)} sockets")
    with suite.check("without a majority it says why it is not ready"):
        for member in (1, 2):
            cluster.kill(member)
        until(lambda: health() == (503, b"not ready\n- no leader is heard\n"), 60, "it is not ready", 0.2)
        holds(b"healthy 0\n" in ask(OWN, "GET", "/metrics").body, "the metric")


def check_tls(suite: Suite, words: tuple[str, ...], folder: str) -> None:
    for address, reason in ((f"0.0.0.0:{OWN}", "--http-certificate"), (f"127.0.0.1:{PORT}", "in use")):
        with suite.check(f"{address} is refused: {reason}"), Daybook(*words, address) as node:
            holds(node.wait(60) != 0 and reason in node.said(), node.said())
    for command in (["make-ca"], ["issue", "--web", "--host", "127.0.0.1"]):
        subprocess.run([BINARY, "tls", *command, "--dir", folder], check=True, capture_output=True)
    web = f"{folder}/web-127.0.0.1"
    with (
        suite.check("by HTTPS it tells when its certificate runs out"),
        Daybook(
            *words, f"127.0.0.1:{OWN}", "--http-certificate", f"{web}.pem", "--http-key", f"{web}.key"
        ) as node,
    ):
        until(lambda: "listens" in node.said(), 60, "the node listens")
        context = ssl.create_default_context(cafile=f"{folder}/ca.pem")
        connection = HTTPSConnection("127.0.0.1", OWN, context=context, timeout=60)
        for _ in range(2):
            connection.request("GET", "/metrics", headers={"X-Long": "x" * 6000})
            holds(
                b"daybook_certificate_expiry_timestamp_seconds{" in connection.getresponse().read(),
                "the metric",
            )


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as folder, Cluster(PORT, suite=suite) as cluster:
        cluster.kill(3)
        words = ("node", "--data", cluster.data(3), "--http-listen")
        with Daybook(*words, f"127.0.0.1:{OWN}") as node:
            check_plain(suite, cluster, node)
        check_tls(suite, words, folder)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
