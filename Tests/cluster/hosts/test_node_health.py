"""A node's own /health and /metrics, with and without a majority, TLS and well-behaved clients."""

import contextlib
import socket
import ssl
import subprocess
from http.client import HTTPSConnection

import pytest
from support.harness import accepts, require, socket_count, until
from support.ports import allocate
from support.program import daybook
from support.wire import Closed, ask


def health(port):
    with contextlib.suppress(OSError, Closed):
        response = ask(port, "GET", "/health")
        return response.status, response.body
    return None


def exchange(port, request):
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        connection.sendall(request)
        connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read()


class TestPlainHTTP:
    @pytest.fixture(scope="class")
    @classmethod
    def port(cls, cluster):
        """Node 3 serves HTTP there."""
        port = allocate(1)
        cluster.start(3, "--http-listen", f"127.0.0.1:{port}")
        return port

    def test_a_node_that_hears_a_leader_is_healthy_and_has_metrics(self, port):
        until(lambda: health(port) == (200, b"ready\n"), 60, "the node is healthy")
        until(lambda: b"healthy 1\n" in ask(port, "GET", "/metrics").body, 60, "its metrics say so")
        assert b'daybook_node_commit_index{node="3"}' in ask(port, "GET", "/metrics").body

    def test_promtool_accepts_the_metrics_of_a_node(self, port):
        metrics = ask(port, "GET", "/metrics").body
        subprocess.run([require("promtool"), "check", "metrics"], input=metrics, check=True)

    def test_other_requests_are_refused_and_many_in_a_row_are_answered(self, port):
        assert ask(port, "GET", "/v1/events").status == 404
        assert ask(port, "POST", "/metrics", b"{}").status == 405
        assert exchange(port, b"\0\1 nonsense\r\n\r\n").startswith(b"HTTP/1.1 400")
        answered = exchange(port, b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 500).count(b" 200 OK")
        assert answered == 500

    def test_silent_connections_keep_nobody_out(self, cluster, port):
        with contextlib.ExitStack() as held:
            for _ in range(300):
                held.enter_context(socket.create_connection(("127.0.0.1", port)))
            assert ask(port, "GET", "/health/live").status == 200
            assert socket_count(cluster.pid(3)) < 100

    def test_without_a_majority_it_says_why_it_is_not_ready(self, cluster, port):
        for node in (1, 2):
            cluster.kill(node)
        until(lambda: health(port) == (503, b"not ready\n- no leader is heard\n"), 60, "it is not ready", 0.2)
        assert b"healthy 0\n" in ask(port, "GET", "/metrics").body


def test_plain_http_on_every_address_is_refused(cluster):
    node = cluster.start(3, "--http-listen", f"0.0.0.0:{allocate(1)}")
    assert node.wait(60) != 0
    assert "--http-certificate" in node.said()


def test_a_port_in_use_is_refused(cluster):
    node = cluster.start(3, "--http-listen", f"127.0.0.1:{cluster.port}")
    assert node.wait(60) != 0
    assert "in use" in node.said()


def test_by_https_it_tells_when_its_certificate_runs_out(cluster, scratch):
    folder, port = scratch / "tls", allocate(1)
    daybook("tls", "make-ca", "--dir", folder)
    daybook("tls", "issue", "--web", "--host", "127.0.0.1", "--dir", folder)
    web = folder / "web-127.0.0.1"
    certificate = ("--http-certificate", f"{web}.pem", "--http-key", f"{web}.key")
    cluster.start(3, "--http-listen", f"127.0.0.1:{port}", *certificate)
    until(lambda: accepts(port), 60, "the node listens")
    context = ssl.create_default_context(cafile=folder / "ca.pem")
    with contextlib.closing(HTTPSConnection("127.0.0.1", port, context=context, timeout=60)) as connection:
        for _ in range(2):
            connection.request("GET", "/metrics", headers={"X-Long": "x" * 6000})
            assert b"daybook_certificate_expiry_timestamp_seconds{" in connection.getresponse().read()
