"""Streams and commands get past a gateway that has lost the leader, or hangs."""

import contextlib
import json
import socket
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.outages import paused, until_posted
from support.wire import Closed, Connection, bearer, request_bytes

pytestmark = pytest.mark.cluster(kind=LinedCluster, gateways="ab")


@contextlib.contextmanager
def followed(cluster, gateway, headers=()):
    """A followed stream that has delivered the event `first`."""

    def opened():
        connection = Connection(cluster.gateway_port(gateway))
        target = "/v1/events?follow=true&keep_alive=true"
        connection.send(request_bytes("GET", target, headers=[*bearer(cluster.token), *headers]))
        if connection.head()[0] == 200:
            return connection
        connection.close()
        return None

    with until(opened, 60, "the stream begins") as connection:
        assert read_until(connection, b'"first"') == "delivered"
        yield connection


def read_until(connection, text):
    def outcome():
        try:
            chunk = connection.chunk()
        except (Closed, ConnectionResetError):
            return "broken off"
        return "delivered" if text in chunk else None if chunk else "complete"

    return until(outcome, 60, f"the stream delivers {text} or ends")


@pytest.fixture(scope="class")
def readers(cluster):
    """Readers that have had one event when gateway b loses the leader."""
    until_posted(cluster, "first")
    cluster.restart("c", "--request-deadline-ms", "1500")
    with (
        followed(cluster, "c") as idle,
        followed(cluster, "b") as ndjson,
        followed(cluster, "b", [("Accept", "text/event-stream")]) as sse,
        cluster.spawn("replay", "--follow", to="ba") as replay,
    ):
        until(lambda: '"first"' in replay.said(), 60, "the command prints the first event")
        leader = cluster.leader()
        cluster.cut("b", leader)
        # No node has more gateways than the leader, so it does not hand over.
        cluster.cut(("a", "c"), {1, 2, 3} - {leader})
        yield SimpleNamespace(idle=idle, streams={"ndjson": ndjson, "sse": sse}, replay=replay)


class TestGatewayWithoutTheLeader:
    @pytest.mark.parametrize("form", ["ndjson", "sse"])
    def test_a_followed_stream_is_broken_off(self, readers, form):
        assert read_until(readers.streams[form], b'"second"') == "broken off"

    def test_replay_turns_to_the_next_gateway_and_prints_each_event_once(self, cluster, readers):
        until_posted(cluster, "second")
        until(lambda: '"second"' in readers.replay.said(), 60, "the command prints the second event")
        lines = readers.replay.said().splitlines()
        assert [json.loads(line)["unique_id"] for line in lines] == ["first", "second"]

    def test_an_idle_stream_outlasts_a_request_deadline_shorter_than_a_nodes_wait(self, cluster, readers):
        until_posted(cluster, "second")
        assert read_until(readers.idle, b'"second"') == "delivered"


@pytest.fixture(scope="class")
def hung():
    """Like a stopped process: the kernel accepts, and nobody reads."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        yield listener


@pytest.fixture(scope="class")
def commands(cluster, hung):
    """They run side by side, since each waits for a timeout."""
    until_posted(cluster, "first")
    plain = f"http://127.0.0.1:{hung.getsockname()[1]},{cluster.urls('a')}"
    secure = f"https://127.0.0.1:{cluster.gateway_port('b')}"
    with paused(cluster, "b"), ThreadPoolExecutor() as pool:
        yield SimpleNamespace(
            write=pool.submit(cluster.run, "hold", "add", "first", "--reason", "audit", "--to", plain),
            secure=pool.submit(cluster.run, "status", "--to", secure, code=None),
            read=pool.submit(cluster.run, "replay", to="ba"),
        )


class TestHungGateway:
    def test_a_tls_handshake_has_the_timeout_of_connecting(self, commands):
        assert "no answer in 5 s" in commands.secure.result().stderr

    def test_a_read_goes_on_at_the_next_gateway(self, commands):
        assert '"first"' in commands.read.result().stdout

    def test_a_hung_plain_gateway_is_sent_no_change_and_no_token(self, commands, hung):
        assert commands.write.result().returncode == 0
        with hung.accept()[0] as connection:
            sent = b"".join(iter(lambda: connection.recv(65536), b""))
        assert sent.startswith(b"GET /health/ready ")
        assert b"Bearer" not in sent
        assert b"POST" not in sent
