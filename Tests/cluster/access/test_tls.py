"""Certificates: a cluster whose nodes and gateway speak TLS alone, HTTPS, and who is not let in."""

import contextlib
import http.client
import json
import os
import signal
import socket
import ssl
import stat
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import GATEWAY
from support.harness import accepts, require, until
from support.https import HTTPSCluster
from support.program import Daybook, daybook
from support.wire import CREATE, event, json_lines


def peer_flags(tls, name):
    return [
        "--peer-certificate",
        tls / f"{name}.pem",
        "--peer-key",
        tls / f"{name}.key",
        "--peer-ca",
        tls / "ca.pem",
    ]


class CertifiedCluster(HTTPSCluster):
    """The founders and gateway a have certificates. `peer_flags` has what each member's next start gets."""

    def __init__(self, directory):
        super().__init__(directory, election_ms=None)
        self.tls = directory / "tls"
        self.ca = self.tls / "ca.pem"
        self.web_certificate, self.web_key = self.tls / "web-localhost.pem", self.tls / "web-localhost.key"
        self.gateway_flags = ["--tls-certificate", self.web_certificate, "--tls-key", self.web_key]
        self.peer_flags = {node: peer_flags(self.tls, f"node-{node}") for node in self.founders}
        self.peer_flags[GATEWAY] = peer_flags(self.tls, "gateway-front")
        self.clients = []

    def create(self):
        daybook("tls", "make-ca", "--dir", self.tls)
        for node in self.founders:
            self.issue("--node", str(node))
        self.issue("--gateway", "front")
        self.issue("--web", "--host", "localhost", "--host", "127.0.0.1")
        super().create()

    def close(self):
        for connection in self.clients:
            connection.close()
        super().close()

    def issue(self, *flags):
        daybook("tls", "issue", "--dir", self.tls, *flags)

    def arguments(self, member):
        return [*super().arguments(member), *self.peer_flags.get(member, [])]

    def trust(self):
        return ssl.create_default_context(cafile=self.ca)

    def connect(self, context=None):
        connection = http.client.HTTPSConnection(
            "localhost", self.port, timeout=60, context=context or self.trust()
        )
        self.clients.append(connection)
        connection.connect()
        return connection


@pytest.fixture(scope="class")
def cluster(start_cluster):
    return start_cluster(CertifiedCluster)


def request(cluster, connection, method, target, body=None, kind="application/json"):
    """A body that is an iterator goes in chunks."""
    connection.request(
        method, target, body, {"Authorization": f"Bearer {cluster.admin_token}", "Content-Type": kind}
    )
    response = connection.getresponse()
    return response.status, response.read()


def post(cluster, number, connection=None):
    status, body = request(
        cluster, connection or cluster.connect(), "POST", CREATE, json.dumps(event(f"tls-{number}"))
    )
    assert status == 200, body


class TestHTTPS:
    def test_events_are_posted_on_one_connection_and_on_many(self, cluster):
        connection = cluster.connect()
        for number in range(20):
            post(cluster, number, connection)
        for number in range(20, 30):
            post(cluster, number)

    @pytest.mark.filterwarnings("ignore:ssl.TLSVersion.TLSv1:DeprecationWarning")
    def test_tls_1_2_and_1_3_are_spoken_and_nothing_older(self, cluster):
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = cluster.trust()
            context.minimum_version = context.maximum_version = version
            post(cluster, 100, cluster.connect(context))
        context = cluster.trust()
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.minimum_version = ssl.TLSVersion.TLSv1
        context.maximum_version = ssl.TLSVersion.TLSv1_1
        with pytest.raises((ssl.SSLError, ConnectionError)):
            cluster.connect(context)

    def test_alpn_chooses_http_1_and_refuses_h2_alone(self, cluster):
        context = cluster.trust()
        for offered in (["h2", "http/1.1"], ["http/1.0"]):
            context.set_alpn_protocols(offered)
            assert cluster.connect(context).sock.selected_alpn_protocol() == offered[-1]
        context.set_alpn_protocols(["h2"])
        with pytest.raises((ssl.SSLError, ConnectionError)):
            cluster.connect(context)

    def test_the_gateway_sends_close_notify_before_it_closes(self, cluster):
        for version, end in (("1.1", "Connection: close\r\n"), ("1.0", "")):
            with (
                socket.create_connection(("127.0.0.1", cluster.port), 60) as plain,
                cluster.trust().wrap_socket(
                    plain, server_hostname="localhost", suppress_ragged_eofs=False
                ) as secure,
            ):
                secure.sendall(f"GET /health/live HTTP/{version}\r\nHost: a\r\n{end}\r\n".encode())
                answer = b""
                # Raises where the connection ends without close_notify.
                while part := secure.recv(65536):
                    answer += part
                assert answer.endswith(b"live\n")

    def test_a_large_body_and_a_large_response_come_through_whole(self, cluster):
        lines = json_lines(event(f"large-{number}", notes=["x" * 900]) for number in range(3000))
        connection = cluster.connect()
        status, body = request(cluster, connection, "POST", "/v1/events", lines, "application/x-ndjson")
        assert (status, len(body.splitlines())) == (200, 3000)
        _, body = request(cluster, connection, "GET", "/v1/events")
        assert len(body.splitlines()) >= 3030

    def test_many_large_bodies_in_chunks_are_all_answered(self, cluster):
        """Notes that are too long, which nobody knows in advance, in records that no read ends with."""

        def post_in_chunks(client):
            connection = cluster.connect()
            for number in range(20):
                body = json.dumps(event(f"chunks-{client}-{number}", notes=["x" * 150_000])).encode()
                pieces = [body[start : start + 8_200] for start in range(0, len(body), 8_200)]
                assert b"too long" in request(cluster, connection, "POST", CREATE, iter(pieces))[1]

        with ThreadPoolExecutor(8) as clients:
            list(clients.map(post_in_chunks, range(8)))


class TestStrangers:
    def test_plain_http_garbage_and_half_a_handshake_harm_nobody(self, cluster):
        for content in (
            b"GET /health/live HTTP/1.1\r\nHost: a\r\n\r\n",
            b"\x16\x03\x01\x40\x00" * 9,
            os.urandom(4000),
            b"\x16\x03\x01",
        ):
            with (
                socket.create_connection(("127.0.0.1", cluster.port), timeout=60) as plain,
                contextlib.suppress(OSError),
            ):
                plain.sendall(content)
                plain.shutdown(socket.SHUT_WR)
                while plain.recv(4096):
                    pass
        post(cluster, 102)

    def test_a_handshake_that_does_not_end_is_closed_after_10_s(self, cluster):
        start = time.monotonic()
        with socket.create_connection(("127.0.0.1", cluster.port), timeout=60) as slow:
            slow.settimeout(0.5)
            slow.sendall(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")
            is_open = True
            with contextlib.suppress(ConnectionError):
                while is_open:
                    assert time.monotonic() - start < 90, "the connection stays open"
                    try:
                        is_open = slow.recv(100) != b""
                    except TimeoutError:
                        slow.sendall(b"a")
        assert time.monotonic() - start > 9

    def test_daybook_and_curl_speak_https_and_an_unknown_authority_is_named(self, cluster):
        url = f"https://localhost:{cluster.port}"
        assert "leader" in cluster.run("status", "--to", url, "--ca", cluster.ca).output
        assert "certificate verify failed" in cluster.run("status", "--to", url, code=3).output
        subprocess.run(
            [require("curl"), "-sS", "--cacert", cluster.ca, f"{url}/health/live"], timeout=60, check=True
        )

    def test_a_command_passes_a_stalled_handshake_and_checks_each_certificate(self, cluster):
        words = ("subscription", "list", "--to")
        with socket.create_server(("127.0.0.1", 0)) as hung:
            to = f"https://127.0.0.1:{hung.getsockname()[1]},https://localhost:{cluster.port}"
            cluster.run(*words, to, "--ca", cluster.ca)
        assert "certificate verify failed" in cluster.run(*words, to, code=3).output


def serial(connection):
    return connection.sock.getpeercert()["serialNumber"]


class TestRenewal:
    def test_sighup_gives_new_connections_the_new_certificate_and_drops_none(self, cluster):
        old = cluster.connect()
        post(cluster, 103, old)
        first = serial(old)
        cluster.web_certificate.unlink()
        cluster.web_key.unlink()
        cluster.issue("--web", "--host", "localhost")
        os.kill(cluster.pid(GATEWAY), signal.SIGHUP)
        until(lambda: serial(cluster.connect()) != first, 60, "new connections get another certificate", 0.2)
        post(cluster, 104, old)
        assert serial(old) == first

    def test_a_certificate_that_cannot_be_read_changes_nothing(self, cluster):
        cluster.web_certificate.write_text("nonsense")
        os.kill(cluster.pid(GATEWAY), signal.SIGHUP)
        until(
            lambda: "keeping the old one" in cluster.log(GATEWAY),
            60,
            "the gateway logs that it keeps the old one",
        )
        post(cluster, 105)


def until_logged(text, *processes):
    until(lambda: any(text in process.said() for process in processes), 60, f"a node logs {text!r}")


def start_third(cluster, flags):
    cluster.stop(3)
    cluster.peer_flags[3] = flags
    return cluster.start(3)


class TestPeers:
    def test_a_node_of_another_authority_or_with_the_wrong_certificate_is_not_let_in(self, cluster, scratch):
        foreign = scratch / "foreign"
        daybook("tls", "make-ca", "--dir", foreign)
        daybook("tls", "issue", "--dir", foreign, "--node", "3")
        for flags, reason in (
            (peer_flags(foreign, "node-3"), None),
            (peer_flags(cluster.tls, "node-2"), "its certificate belongs to"),
            (peer_flags(cluster.tls, "gateway-front"), "its certificate belongs to"),
        ):
            third = start_third(cluster, flags)
            if reason:
                until_logged(reason, third, cluster.running[1], cluster.running[2])
            # Node 3 may have led.
            until(cluster.has_leader, 60, "node 1 or 2 leads")
            post(cluster, 200)
            assert "linked" not in third.said()
        cluster.stop(3)

    def test_plain_bytes_at_a_node_are_not_answered(self, cluster):
        with (
            socket.create_connection(("127.0.0.1", cluster.port + 1), timeout=60) as plain,
            contextlib.suppress(OSError),
        ):
            plain.sendall(b"\x2f\0\0\0\x01\0\0\0" + bytes(60))
            plain.shutdown(socket.SHUT_WR)
            assert b"DBK1" not in plain.recv(4096)

    def test_forgotten_peer_flags_are_named_on_both_sides(self, cluster):
        bare = start_third(cluster, ["--insecure-plain-tcp"])
        until_logged("speaks TLS, and this one does not", bare)
        until_logged("does not speak TLS, and this one does", cluster.running[1])
        assert "--peer-certificate" in bare.said()

    def test_the_right_certificate_is_let_in_again_and_the_node_catches_up(self, cluster):
        third = start_third(cluster, peer_flags(cluster.tls, "node-3"))
        until(lambda: third.said().count("linked") >= 2, 60, "node 3 has links to both others")

        def have_one_commit():
            rows = json.loads(request(cluster, cluster.connect(), "GET", "/v1/cluster")[1]).get("nodes", [])
            return len(rows) == 3 and all(
                row["reachable"] and row["commit"] == rows[0].get("commit") for row in rows
            )

        until(have_one_commit, 60, "all nodes have the same commit", 0.2)

    def test_a_gateway_without_a_certificate_gets_nothing(self, cluster):
        bare = cluster.start("b")
        until(lambda: bare.has_exited() or accepts(cluster.gateway_port("b")), 60, "gateway b has started")
        assert not bare.has_exited(), bare.said()[-600:]
        # A gateway with a certificate is ready within a fraction of this time.
        for _ in range(10):
            assert cluster.fetch("/health/live", "b")
            assert not cluster.has_leader("b")
            time.sleep(0.2)


class TestRefusedSettings:
    @pytest.fixture(autouse=True)
    def stopped(self, cluster):
        cluster.stop_all()

    def test_plain_tcp_and_http_for_other_hosts_must_be_asked_for(self, cluster, scratch):
        everywhere = ("--listen", "0.0.0.0:0")
        assert (
            "--insecure-plain-tcp" in daybook("node", "--data", cluster.data(1), *everywhere, code=4).output
        )
        serve = ("serve", "--data", scratch / "serve", *everywhere)
        assert "--insecure-plain-http" in daybook(*serve, code=2).output
        with Daybook(*serve, "--insecure-plain-http") as server:
            until_logged("daybook serves http", server)

    def test_half_a_set_of_certificates_or_a_wrong_key_is_refused(self, cluster):
        node = ("node", "--data", cluster.data(1), "--peer-ca", cluster.ca)
        assert "must be used together" in daybook(*node, code=2).output
        mixed = ("--peer-certificate", cluster.tls / "node-1.pem", "--peer-key", cluster.tls / "node-2.key")
        assert "node-2.key" in daybook(*node, *mixed, code=4).output

    def test_certificates_are_made_once_and_only_the_owner_reads_keys(self, cluster):
        assert "already exists" in daybook("tls", "make-ca", "--dir", cluster.tls, code=2).output
        for name in ("ca", "node-1", "gateway-front"):
            assert stat.S_IMODE((cluster.tls / f"{name}.key").stat().st_mode) == 0o600, name
