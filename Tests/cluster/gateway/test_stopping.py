"""A stopping server finishes the requests under way, and waits for nothing else."""

import contextlib
import json
import signal
import time

import pytest
from support.cluster import GATEWAY, TIMEOUT
from support.harness import accepts, until
from support.outages import send_signal
from support.wire import CREATE, JSON_TYPE, Connection, bearer, event, request_bytes

LIMIT_SECONDS = 3


@contextlib.contextmanager
def unfinished_post(cluster, unique_id):
    """A connection whose request has begun, and lacks the closing brace."""
    body = json.dumps(event(unique_id, application="planox2")).encode()
    headers = [*JSON_TYPE, *bearer(cluster.admin_token), ("Expect", "100-continue")]
    with Connection(cluster.port) as connection:
        connection.send(request_bytes("POST", CREATE, body, headers).removesuffix(body))
        assert (connection.line(), connection.line()) == (b"HTTP/1.1 100 Continue", b"")
        connection.send(body[:-1])
        yield connection


def seconds_to_stop(cluster, member):
    begun = time.monotonic()
    assert cluster.stop(member) == 0
    return time.monotonic() - begun


@pytest.mark.parametrize("member", [1, GATEWAY], ids=["serve", "gateway"])
def test_posts_under_way_are_finished_while_new_connections_are_refused(start_cluster, member):
    options = {"serve": True} if member == 1 else {"nodes": 1, "gateway_flags": ("--loops", "2")}
    cluster = start_cluster(**options)
    with unfinished_post(cluster, "a") as first, unfinished_post(cluster, "b") as second:
        send_signal(cluster, signal.SIGTERM, member)
        until(lambda: not accepts(cluster.port), TIMEOUT, "the port is closed")
        for connection in (first, second):
            connection.send(b"}")
        for response in (first.answer(), second.answer()):
            assert (response.status, response.header("connection")) == (200, "close")
        assert cluster.running[member].wait() == 0
    cluster.restart(member)
    assert {"a", "b"} <= {row.get("unique_id") for row in cluster.replay()}


def test_a_stalled_request_holds_the_stop_until_the_limit_unless_there_is_no_majority(start_cluster):
    cluster = start_cluster(nodes=1)
    with unfinished_post(cluster, "a"):
        assert seconds_to_stop(cluster, GATEWAY) >= LIMIT_SECONDS
    cluster.restart(GATEWAY)
    with unfinished_post(cluster, "a"):
        cluster.kill(1)
        assert seconds_to_stop(cluster, GATEWAY) < LIMIT_SECONDS


def test_idle_connections_followed_streams_and_long_polls_do_not_hold_the_stop(start_cluster):
    cluster = start_cluster(nodes=1)
    cluster.call("POST", "/v1/subscriptions", {"name": "poll"}, token=cluster.token)
    port, token = cluster.port, bearer(cluster.token)
    with Connection(port), Connection(port) as used, Connection(port) as poll, Connection(port) as stream:
        poll.send(request_bytes("GET", "/v1/subscriptions/poll/events?wait=30", headers=token))
        stream.send(request_bytes("GET", "/v1/events?follow=true", headers=token))
        assert poll.head()[0] == stream.head()[0] == used.ask("GET", "/v1/events", headers=token).status == 200
        assert seconds_to_stop(cluster, GATEWAY) < LIMIT_SECONDS
        assert b"]" not in poll.rest(), "the poll was still waiting"
