"""Many following readers share one read of the log's end. Counts the gateway's questions to the nodes."""

import contextlib
import json
import shlex

import pytest
from support.harness import BINARY, until
from support.lines import LinedCluster
from support.wire import Closed, Connection, bearer, event, json_lines, post, request_bytes

QUERY_FRAME = 33
READERS = 60
POSTS = 20


@pytest.fixture
def cluster(start_cluster):
    return start_cluster(LinedCluster, gateway_flags=("--loops", "1"), flags=())


class Follower:
    """A followed stream, as NDJSON or as Server-Sent Events."""

    def __init__(self, cluster, query, token, is_sse=False):
        self.connection = Connection(cluster.port)
        self.text = b""
        headers = [*bearer(token), ("Accept", "text/event-stream" if is_sse else None)]
        self.connection.send(request_bytes("GET", f"/v1/events?follow=true&{query}", headers=headers))
        assert self.connection.head()[0] == 200

    def rows(self, count):
        found = []
        while len(found) < count:
            while b"\n" not in self.text:
                self.text += self.connection.chunk()
            line, self.text = self.text.split(b"\n", 1)
            if (line := line.removeprefix(b"data: ")).startswith(b"{"):
                row = json.loads(line)
                found.append(row.get("data", row))
        return found

    def ids(self, count):
        return [row["unique_id"] for row in self.rows(count)]


@contextlib.contextmanager
def following(cluster, queries, token=""):
    """Streams of new events; every other one has Server-Sent Events."""
    with contextlib.ExitStack() as stack:
        followers = []
        for number, query in enumerate(queries):
            followers.append(Follower(cluster, f"newest=0&{query}", token or cluster.token, number % 2 == 1))
            stack.callback(followers[-1].connection.close)
        yield followers


def questions(cluster):
    return sum(cluster.relays.line("a", node).frame_counts[QUERY_FRAME] for node in cluster.founders)


def post_all(cluster, prefix, count=POSTS):
    ids = [f"{prefix}-{number}" for number in range(count)]
    for unique_id in ids:
        until(lambda name=unique_id: cluster.post(name).status == 200, 60, f"{unique_id} is acknowledged")
    return ids


def assert_few_questions(cluster, name, queries, are_wanted):
    with following(cluster, [*queries, ""]) as followers:
        # Whoever joined too late for the shared read is back after one event.
        first = post_all(cluster, f"{name}-first", 1)
        assert followers[-1].ids(1) == first
        before = questions(cluster)
        ids = post_all(cluster, name)
        assert followers[-1].ids(POSTS) == ids
        for follower in followers[:-1] if are_wanted else []:
            assert follower.ids(POSTS + 1) == first + ids
        asked = questions(cluster) - before
    # Alone, each reader asks about once for each post. A busy machine adds timeouts and elections.
    assert asked < 4 * READERS, f"{asked} questions for {POSTS} posts beside {READERS} readers"


def test_a_reader_that_starts_at_the_end_costs_one_question(cluster):
    before = questions(cluster)
    with following(cluster, [f"host_name=nothing-{number}" for number in range(READERS)]):
        count = questions(cluster) - before
    assert count < 1.5 * READERS, f"{count} questions for {READERS} readers"


def test_readers_whose_different_filters_match_nothing_cause_no_questions(cluster):
    names = ("host_name", "search.term")
    queries = [f"{names[number % 2]}=nothing-{number}" for number in range(READERS)]
    assert_few_questions(cluster, "unwanted", queries, are_wanted=False)


def test_readers_of_every_form_get_all_events_from_the_same_questions(cluster):
    forms = ("", "format=cloudevents", "stale=true", "include_removed=true", "running=true")
    queries = [forms[number % len(forms)] for number in range(READERS)]
    assert_few_questions(cluster, "wanted", queries, are_wanted=True)


def test_a_reader_that_takes_nothing_holds_up_nobody_and_misses_nothing(cluster):
    ids = [f"large-{number}" for number in range(160)]
    headers = [("Content-Type", "application/x-ndjson")]
    with following(cluster, ["", ""]) as (slow, quick):
        # More than the sockets and the gateway hold for a client that reads nothing.
        for start in range(0, len(ids), 16):
            part = ids[start : start + 16]
            body = json_lines(event(unique_id, notes=["n" * 60_000]) for unique_id in part)
            assert cluster.ask("POST", "/v1/events?strict=true", body, cluster.token, headers).status == 200
            assert quick.ids(len(part)) == part
        assert slow.ids(len(ids)) == ids
        later = post_all(cluster, "after-large", 2)
        assert (slow.ids(2), quick.ids(2)) == (later, later)


def test_a_new_leader_loses_and_repeats_nothing(cluster):
    with following(cluster, ["", "host_name=fms-01", "stale=true", "format=cloudevents"]) as followers:
        ids = post_all(cluster, "old-leader", 3)
        cluster.make_leader(cluster.leader() % 3 + 1)
        ids += post_all(cluster, "new-leader", 3)
        for follower in followers:
            assert follower.ids(len(ids)) == ids


def test_each_reader_keeps_to_its_reach_and_a_revocation_ends_an_idle_one(cluster):
    def administer(route, **parameters):
        response = post(cluster.port, f"/api/v1/{route}", {"token": cluster.admin_token, **parameters})
        assert response.status == 200, route
        return response.json["data"]

    administer("applications/create", slug="other")
    token = administer("tokens/create", application="other")["token"]
    with following(cluster, [""], token) as (other,), following(cluster, [""]) as (own,):
        ids = post_all(cluster, "own", 1)
        administer("audit_events_fmp/create", **event("foreign", application="other"))
        ids += post_all(cluster, "own-later", 1)
        assert (own.ids(2), other.ids(1)) == (ids, ["foreign"])
        administer("tokens/revoke", id=token.split("_")[2])
        with pytest.raises((Closed, ConnectionResetError)):
            other.connection.chunk()


def test_at_the_limit_of_connections_the_longest_idle_one_makes_room(cluster, scratch):
    # A gateway takes as many connections as three quarters of its descriptors.
    limited = scratch / "limited"
    limited.write_text(f'#!/bin/sh\nulimit -n 128 && exec {shlex.quote(BINARY)} "$@"\n')
    limited.chmod(0o755)
    cluster.binaries["b"] = str(limited)
    cluster.start("b")
    cluster.until_ready("b")
    with contextlib.ExitStack() as stack:

        def use(connection=None):
            connection = connection or stack.enter_context(Connection(cluster.gateway_port("b")))
            assert connection.ask("GET", "/health/live").status == 200
            return connection

        connections = [use() for _ in range(96)]
        for used, closed in ((0, 1), (2, 3)):
            use(connections[used])
            use()
            assert connections[closed].rest() == b""
        for kept in (0, 2, 4):
            use(connections[kept])
