"""Clients that pipeline a post after a waiting read, and close their sending side."""

import json

from support.cluster import TIMEOUT
from support.wire import JSON_TYPE, Connection, bearer, event, request_bytes


def pipeline(server, connection, target, unique_id):
    """Sends a read and a post, and half-closes once the read's response has begun."""
    body = json.dumps([event(unique_id)]).encode()
    headers = bearer(server.admin_token)
    connection.send(
        request_bytes("GET", target, headers=headers)
        + request_bytes("POST", "/v1/events", body, headers + JSON_TYPE)
    )
    assert connection.head()[0] == 200
    connection.end_output()


def recorded(server):
    return [row["unique_id"] for row in server.replay()]


class TestHalfClosed:
    def test_a_post_after_an_endless_stream_is_not_recorded(self, server):
        with Connection(server.port, TIMEOUT) as connection:
            pipeline(server, connection, "/v1/events?follow=true", "never")
            assert connection.rest() == b""
        server.append([event("other")])
        assert recorded(server) == ["other"]

    def test_a_waiting_page_is_completed_and_the_post_after_it_answered(self, server):
        server.call("POST", "/v1/subscriptions", {"name": "pages"})
        with Connection(server.port, TIMEOUT) as connection:
            pipeline(server, connection, "/v1/subscriptions/pages/events?wait=30", "pipelined")
            server.append([event("awaited")])
            page = json.loads(b"".join(iter(connection.chunk, b"")))
            assert [row["unique_id"] for row in page["events"]] == ["awaited"]
            assert [line["code"] for line in connection.answer().lines] == [200]
            assert connection.rest() == b""
        assert recorded(server) == ["other", "awaited", "pipelined"]
