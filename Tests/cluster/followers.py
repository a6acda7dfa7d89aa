#!/usr/bin/env python3
"""Many following readers share one read of the log's end. Counts the gateway's questions to the nodes."""

import contextlib
import json
import shlex
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from support.harness import BINARY, Suite, until
from support.lines import LinedCluster
from support.wire import Closed, Connection, ask, bearer, equal, event, holds, json_lines, post, request_bytes

QUERY_FRAME = 33
NODES = (1, 2, 3)
READERS = 60
POSTS = 20


class Follower:
    """A followed stream, as NDJSON or as Server-Sent Events."""

    def __init__(self, cluster: LinedCluster, query: str, token: str, is_sse: bool = False) -> None:
        self.connection = Connection(cluster.port())
        self.text = b""
        headers = [*bearer(token), ("Accept", "text/event-stream" if is_sse else None)]
        self.connection.send(request_bytes("GET", f"/v1/events?follow=true&{query}", headers=headers))
        equal(self.connection.head()[0], 200, "the status of a followed stream")

    def rows(self, count: int) -> list[Any]:
        found: list[Any] = []
        while len(found) < count:
            while b"\n" not in self.text:
                self.text += self.connection.chunk()
            line, self.text = self.text.split(b"\n", 1)
            if (line := line.removeprefix(b"data: ")).startswith(b"{"):
                row = json.loads(line)
                found.append(row.get("data", row))
        return found

    def ids(self, count: int) -> list[str]:
        return [row["unique_id"] for row in self.rows(count)]


@contextlib.contextmanager
def following(cluster: LinedCluster, queries: Iterable[str], token: str = "") -> Iterator[list[Follower]]:
    """Streams of new events; every other one has Server-Sent Events."""
    with contextlib.ExitStack() as stack:
        followers = []
        for number, query in enumerate(queries):
            followers.append(Follower(cluster, f"newest=0&{query}", token or cluster.token, number % 2 == 1))
            stack.callback(followers[-1].connection.close)
        yield followers


def questions(cluster: LinedCluster) -> int:
    return sum(cluster.relays.line("a", node).frame_counts[QUERY_FRAME] for node in NODES)


def post_all(cluster: LinedCluster, prefix: str, count: int = POSTS, **more: object) -> list[str]:
    ids = [f"{prefix}-{number}" for number in range(count)]
    for unique_id in ids:
        until(lambda: cluster.post(unique_id, **more) == 200, 60, "the event is acknowledged")  # noqa: B023
    return ids


def check_questions(cluster: LinedCluster, name: str, queries: list[str], are_wanted: bool) -> None:
    with following(cluster, [*queries, ""]) as followers:
        # Whoever joined too late for the shared read is back after one event.
        first = post_all(cluster, f"{name}-first", 1)
        equal(followers[-1].ids(1), first, "the first event")
        before = questions(cluster)
        ids = post_all(cluster, name)
        equal(followers[-1].ids(POSTS), ids, "the events of a reader without a filter")
        for follower in followers[:-1] if are_wanted else []:
            equal(follower.ids(POSTS + 1), first + ids, "the events of each reader")
        asked = questions(cluster) - before
    # Alone, each reader asks about once for each post. A busy machine adds timeouts and elections.
    holds(asked < 4 * READERS, f"{asked} questions for {POSTS} posts beside {READERS} readers")


def check_connecting(cluster: LinedCluster) -> None:
    before: int = questions(cluster)
    with following(cluster, [f"host_name=nothing-{number}" for number in range(READERS)]):
        count: int = questions(cluster) - before
    holds(count < 1.5 * READERS, f"{count} questions for {READERS} readers")


def check_slow_reader(cluster: LinedCluster) -> None:
    ids = [f"large-{number}" for number in range(160)]
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    with following(cluster, ["", ""]) as (slow, quick):
        # More than the sockets and the gateway hold for a client that reads nothing.
        for start in range(0, len(ids), 16):
            part = ids[start : start + 16]
            body = json_lines(event(unique_id, notes=["n" * 60_000]) for unique_id in part)
            equal(ask(cluster.port(), "POST", "/v1/events?strict=true", body, headers).status, 200, "a post")
            equal(quick.ids(len(part)), part, "the events of the quick reader")
        equal(slow.ids(len(ids)), ids, "the events of the slow reader")
        later = post_all(cluster, "after-large", 2)
        equal((slow.ids(2), quick.ids(2)), (later, later), "later events")


def check_leader_change(cluster: LinedCluster) -> None:
    with following(cluster, ["", "host_name=fms-01", "stale=true", "format=cloudevents"]) as followers:
        ids = post_all(cluster, "old-leader", 3)
        cluster.make_leader(cluster.leader() % 3 + 1)
        ids += post_all(cluster, "new-leader", 3)
        for follower in followers:
            equal(follower.ids(len(ids)), ids, "the events around a change of leader")


def check_reach_and_revocation(cluster: LinedCluster) -> None:
    def administer(route: str, **parameters: str) -> Any:
        response = post(cluster.port(), f"/api/v1/{route}", {"token": cluster.admin_token, **parameters})
        equal(response.status, 200, f"the status of {route}")
        return response.json["data"]

    administer("applications/create", slug="other")
    token = administer("tokens/create", application="other")["token"]
    with following(cluster, [""], token) as (other,), following(cluster, [""]) as (own,):
        ids = post_all(cluster, "own", 1)
        administer("audit_events_fmp/create", **event("foreign", application="other"))
        ids += post_all(cluster, "own-later", 1)
        equal((own.ids(2), other.ids(1)), (ids, ["foreign"]), "the events of two applications")
        administer("tokens/revoke", id=token.split("_")[2])
        with contextlib.suppress(Closed, ConnectionResetError):
            holds(False, f"a revoked reader goes on: {other.connection.chunk()!r}")


def check_connection_limit(cluster: LinedCluster) -> None:
    # A gateway takes as many connections as three quarters of its descriptors.
    limited = Path(cluster.scratch.name, "limited")
    limited.write_text(f'#!/bin/sh\nulimit -n 128 && exec {shlex.quote(BINARY)} "$@"\n')
    limited.chmod(0o755)
    cluster.binaries["b"] = str(limited)
    cluster.start_gateway(name="b")
    cluster.until_ready("b")
    with contextlib.ExitStack() as stack:

        def use(connection: Connection | None = None) -> Connection:
            connection = connection or stack.enter_context(Connection(cluster.port("b")))
            equal(connection.ask("GET", "/health/live").status, 200, "the status on an open connection")
            return connection

        connections = [use() for _ in range(96)]
        for used, closed in ((0, 1), (2, 3)):
            use(connections[used])
            use()
            equal(connections[closed].rest(), b"", "what a closed connection gets")
        for kept in (0, 2, 4):
            use(connections[kept])


def main() -> int:
    suite = Suite()
    with LinedCluster(gateway_flags=("--loops", "1"), node_flags=()) as cluster:
        with suite.check("a reader that starts at the end costs one question"):
            check_connecting(cluster)
        with suite.check("readers whose different filters match nothing cause no questions"):
            names = ("host_name", "search.term")
            queries = [f"{names[number % 2]}=nothing-{number}" for number in range(READERS)]
            check_questions(cluster, "unwanted", queries, are_wanted=False)
        with suite.check("readers of every form get all events from the same questions"):
            forms = ("", "format=cloudevents", "stale=true", "include_removed=true", "running=true")
            queries = [forms[number % len(forms)] for number in range(READERS)]
            check_questions(cluster, "wanted", queries, are_wanted=True)
        with suite.check("a reader that takes nothing holds up nobody, and misses nothing"):
            check_slow_reader(cluster)
        with suite.check("a new leader loses and repeats nothing"):
            check_leader_change(cluster)
        with suite.check("each reader keeps to its reach, and a revocation ends an idle one"):
            check_reach_and_revocation(cluster)
        with suite.check("at the limit of connections the longest idle one makes room"):
            check_connection_limit(cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
