#!/usr/bin/env python3
"""Requests that once ended a process or a link: each is an error for that request alone."""

from __future__ import annotations

import json
import sys

from support.harness import Suite, until
from support.single_server import TIMEOUT, Server, serving
from support.wire import JSON_TYPE, Answer, Closed, Connection, bearer, equal, event, holds, request_bytes

RECORD_BYTES = 98_304
NOTIFICATIONS = 500


def assert_too_long(answer: Answer, parameter: str) -> None:
    equal(answer.status, 400, f"the status ({answer.body[:200]!r})")
    errors = [(error["attr"], error["message"]) for error in answer.json["errors"]]
    equal(errors, [(parameter, "too long")], "the errors")


def long_unique_id(server: Server) -> None:
    for form in ("csv", "tar"):
        assert_too_long(server.ask("GET", f"/v1/export?format={form}&unique_id={'a' * 256}"), "unique_id")
    equal(server.ask("GET", f"/v1/export?unique_id={'a' * 255}").status, 200, "the status at the limit")


def unread_subscription(server: Server) -> None:
    server.call("POST", "/v1/subscriptions", {"name": "new", "from": 0})
    answer = server.ask("POST", "/v1/subscriptions/new/acknowledge", {"sequence": 0, "lease": "ab" * 16})
    equal((answer.status, answer.json["title"]), (409, "subscription-in-use"), "the refusal")
    equal(server.call("GET", "/v1/subscriptions")["subscriptions"][0]["next_sequence"], 0, "the position")


def long_policy(server: Server) -> None:
    policy = "newer-than:" + "0" * RECORD_BYTES + "30"
    assert_too_long(server.ask("POST", "/v1/compactions", {"policy": policy}), "parameters")


def recorded_search(server: Server, padding: int) -> Answer:
    """A search for one event whose parameters go on record as they are sent, with their spaces."""
    body = f'{{"filters":["unique_id:a"],"search.attributes":[{" " * padding}"notes"]}}'
    return server.ask("POST", "/api/v1/audit_events_fmp/index", body.encode())


def long_recorded_search(server: Server) -> None:
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    assert_too_long(recorded_search(server, 2 * RECORD_BYTES), "parameters")


def recorded_search_at_limit(server: Server) -> None:
    """The leader adds the mark of the unique_id to the record, so the gateway must leave room for it."""
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    statuses = [recorded_search(server, padding).status for padding in range(RECORD_BYTES - 300, RECORD_BYTES)]
    equal(statuses, sorted(statuses), "the order of the statuses")
    equal(set(statuses), {200, 400}, "the statuses")


def console_with_long_body(server: Server) -> None:
    """Only clients that have shown a token get compressed responses."""
    with Connection(server.port, TIMEOUT) as connection:
        equal(connection.ask("GET", "/v1/self", headers=bearer(server.token)).status, 200, "the status")
        page = connection.ask("GET", "/console/").body
        script = page.split(b' src="')[1].split(b'"')[0].decode().removeprefix("/console/")
        headers = [("Accept-Encoding", "gzip"), ("Content-Length", str(2**21))]
        try:
            answer = connection.ask("GET", f"/console/{script}", headers=headers)
        except (Closed, OSError) as error:
            raise AssertionError(server.failure(error)) from None
    equal((answer.status, answer.header("content-encoding")), (200, None), "status and encoding")
    holds(len(answer.body) > 1_024, "the file is long enough to be compressed")


def doubted_event(number: int) -> dict[str, object]:
    """Its date cannot be month first, which brings a notification for each of ten hosts of an application."""
    where = {"application": f"app{number // 10}", "host_name": f"host{number}"}
    return dict(event(f"doubted{number}", start_time="13/01/2026 08:00:00", **where))


def notifications(server: Server) -> list[int]:
    rows = server.call("POST", "/api/v1/notifications/index", {"page.size": 1_000})["data"]["results"]
    return [int(row["id"]) for row in rows]


def evicted_notification(server: Server) -> None:
    """The leader accepts the command, and an entry before it in the log evicts its notification."""
    tries = 100
    for number in range((NOTIFICATIONS + tries) // 10):
        server.call("POST", "/api/v1/applications/create", {"slug": f"app{number}"})
    for first in range(0, NOTIFICATIONS, 100):
        server.append([doubted_event(number) for number in range(first, first + 100)])
    until(lambda: len(notifications(server)) == NOTIFICATIONS, TIMEOUT, "the list of notifications is full")
    headers = bearer(server.token) + JSON_TYPE
    with Connection(server.port, TIMEOUT) as poster, Connection(server.port, TIMEOUT) as reader:
        for number in range(NOTIFICATIONS, NOTIFICATIONS + tries):
            post = json.dumps(doubted_event(number)).encode()
            read = json.dumps({"id": str(notifications(server)[0])}).encode()
            poster.send(request_bytes("POST", "/api/v1/audit_events_fmp/create", post, headers))
            reader.send(request_bytes("POST", "/api/v1/notifications/read", read, headers))
            try:
                statuses = (poster.answer().status, reader.answer().status)
            except (Closed, OSError) as error:
                raise AssertionError(f"{server.failure(error)}: {server.process.said()[-200:]}") from None
            holds(statuses in ((200, 200), (200, 400)), f"the statuses {statuses}")


def main() -> int:
    suite = Suite()
    for name, check in (
        ("an export for a unique_id of 256 bytes is refused", long_unique_id),
        ("an acknowledgement of a subscription that nobody has read is refused", unread_subscription),
        ("a compaction policy that no record can hold is refused", long_policy),
        ("a search that no record can hold is refused while reads go on record", long_recorded_search),
        ("a search around the limit of its record is answered or refused", recorded_search_at_limit),
        ("a console file is sent uncompressed while a body is unread", console_with_long_body),
        ("a notification can be marked as read while it is evicted", evicted_notification),
    ):
        with suite.check(name), serving() as server:
            check(server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
