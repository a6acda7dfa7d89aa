#!/usr/bin/env python3
"""Clients that pipeline a post after a waiting read, and close their sending side."""

import json
import sys

from support.harness import Suite
from support.single_server import TIMEOUT, Server, serving
from support.wire import JSON_TYPE, Connection, bearer, equal, event, replay, request_bytes


def pipeline(server: Server, connection: Connection, target: str, unique_id: str) -> None:
    """Sends a read and a post, and half-closes once the read's response has begun."""
    body = json.dumps([event(unique_id)]).encode()
    headers = bearer(server.token)
    connection.send(
        request_bytes("GET", target, headers=headers)
        + request_bytes("POST", "/v1/events", body, headers + JSON_TYPE)
    )
    equal(connection.head()[0], 200, "the status of the read")
    connection.end_output()


def recorded(server: Server) -> list[str]:
    return [row["unique_id"] for row in replay(server.port, server.token)]


def main() -> int:
    suite = Suite()
    with serving() as server:
        with suite.check("after a stream without end the connection is closed, and the post is not recorded"):
            with Connection(server.port, TIMEOUT) as connection:
                pipeline(server, connection, "/v1/events?follow=true", "never")
                equal(connection.rest(), b"", "what follows the head")
            server.append([event("other")])
            equal(recorded(server), ["other"], "the events")
        with suite.check("a waiting page is completed, and the post after it gets its response"):
            server.call("POST", "/v1/subscriptions", {"name": "pages"})
            with Connection(server.port, TIMEOUT) as connection:
                pipeline(server, connection, "/v1/subscriptions/pages/events?wait=30", "pipelined")
                server.append([event("awaited")])
                page = json.loads(b"".join(iter(connection.chunk, b"")))
                equal([row["unique_id"] for row in page["events"]], ["awaited"], "the page")
                equal([line["code"] for line in connection.answer().lines], [200], "the post's codes")
                equal(connection.rest(), b"", "what follows the last response")
            equal(recorded(server), ["other", "awaited", "pipelined"], "the events")
    code: int = suite.finish()
    return code


if __name__ == "__main__":
    sys.exit(main())
