"""Two of three nodes down: refused in time, stale reads marked, and service back by itself.

Then a leader that is stopped rather than dead, and goes on later.
"""

import contextlib
import http.client
import json
import time

import pytest
from support.harness import until
from support.load import assert_nothing_lost
from support.outages import followers, paused, until_posted
from support.wire import ask, bearer, event, json_lines, post

READ = "/api/v1/audit_events_fmp/read"
NDJSON = [("Content-Type", "application/x-ndjson")]


def refused(response):
    """Checks a response of the compatible surface that says `not-ready`; returns its outcome."""
    assert response.status == 503, response.body
    assert response.json["status"] == "not-ready"
    assert int(response.header("retry-after")) >= 1
    return response.json["data"]["outcome"]


def get(cluster, target):
    return cluster.ask("GET", target, token=cluster.token)


def age(response):
    assert response.status == 200, response.body[:200]
    return float(response.header("daybook-stale-age"))


def event_ids(cluster):
    return [row["unique_id"] for row in cluster.replay(token=cluster.token)]


@pytest.fixture(scope="class")
def down(cluster):
    """Kills the leader and one more node."""
    leader = cluster.leader()
    other = leader % 3 + 1
    cluster.kill(other)
    cluster.kill(leader)
    return [leader, other]


class TestTwoOfThreeDown:
    def test_an_event_is_kept_while_all_run(self, cluster):
        assert cluster.post("kept").status == 200
        cluster.until_equal()

    def test_ready_is_503_and_says_why_and_live_is_200(self, cluster, down):
        until(lambda: ask(cluster.port, "GET", "/health/ready").status == 503, 60, "ready is 503")
        ready = ask(cluster.port, "GET", "/health/ready?verbose")
        assert b"leads" in ready.body
        assert ready.header("retry-after")
        assert ask(cluster.port, "GET", "/health/live").status == 200

    def test_a_create_is_not_ready_and_appends_nothing(self, cluster):
        assert refused(cluster.post("minority-1")) == "none"

    def test_a_read_is_not_ready(self, cluster):
        refused(post(cluster.port, READ, {"token": cluster.token, "unique_id": "kept"}))

    @pytest.mark.parametrize("target", ["/v1/events", "/v1/events/kept"], ids=["replay", "event"])
    def test_a_get_is_503(self, cluster, target):
        response = get(cluster, target)
        assert response.status == 503
        assert response.header("content-type") == "application/problem+json"
        assert response.header("retry-after")

    def test_a_bulk_append_says_not_ready_on_each_line(self, cluster):
        whole = {"script_name": "s", "host_name": "h", "file_name": "f", "start_time": "2026-11-24"}
        body = json_lines([{"unique_id": "b-1"}, {"unique_id": "b-2", **whole}])
        response = cluster.ask("POST", "/v1/events", body, cluster.token, NDJSON)
        assert response.status == 503
        if response.header("daybook-events"):
            assert [line["status"] for line in response.lines] == ["missing-param", "not-ready"]

    def test_a_stale_read_is_answered_and_says_its_age(self, cluster):
        first = get(cluster, "/v1/events/kept?stale=true")
        assert age(first) > 0
        assert first.json["unique_id"] == "kept"
        until(lambda: age(get(cluster, "/v1/events/kept?stale=true")) > age(first), 60, "the age grows")

    def test_a_stale_replay_is_answered_and_says_its_age(self, cluster):
        response = get(cluster, "/v1/events?stale=true")
        assert age(response) > 0
        assert [row["unique_id"] for row in response.lines] == ["kept"]

    def test_the_status_names_the_nodes_that_are_down(self, cluster, down):
        roles = {node: row["role"] for node, row in cluster.view().items()}
        assert {node for node, role in roles.items() if role == "down"} == set(down)
        (left,) = cluster.running_nodes()
        assert roles[left] in ("follower", "leader")

    def test_a_create_is_served_when_a_node_comes_back(self, cluster, down):
        cluster.restart(down[0])
        # After 10 s without a leader the gateway refuses at once, until it hears one again.
        until_posted(cluster, "waited")
        cluster.until_ready()

    def test_a_refused_event_may_be_sent_again_and_is_there_once(self, cluster, down):
        assert cluster.post("minority-1").status == 200
        cluster.restart(down[1])
        cluster.until_equal()
        assert sorted(name for name in event_ids(cluster) if name != "b-2") == [
            "kept",
            "minority-1",
            "waited",
        ]


# The leader must still lead when the post arrives, however busy the machine is.
@pytest.mark.cluster(election_ms=2000)
class TestUnknownOutcome:
    def test_an_event_that_a_leader_took_and_could_not_commit_is_unknown(self, cluster):
        with paused(cluster, *followers(cluster)):
            assert refused(cluster.post("unknown")) == "unknown"

    def test_the_unknown_event_is_there_once_when_it_is_sent_again(self, cluster):
        cluster.leader()
        response = cluster.post("unknown")
        assert response.status == 200, response.body
        assert event_ids(cluster) == ["unknown"]


def test_a_revision_behind_an_event_that_must_be_sent_again_is_not_recorded(cluster):
    """One request has an event's start and, in its next window, the event's end."""
    lines = [
        event("long job"),
        *(event(f"filler {number}") for number in range(4095)),
        event("long job", stop_time="2026-11-24 12:00:00"),
        event("other job"),
    ]
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", cluster.port, timeout=60)) as connection:
        with paused(cluster, *followers(cluster)):
            connection.request("POST", "/v1/events", json_lines(lines), dict(bearer(cluster.token) + NDJSON))
            response = connection.getresponse()
        start, *_, end, other = [json.loads(line) for line in response]
    assert response.status == 503
    assert [line["status"] for line in (start, end, other)] == ["not-ready"] * 3
    assert "Send all of it again" in end["message"], "the end was submitted"


class TestStoppedLeader:
    """A leader that stops for a while, as a hung machine does, and then believes that it leads."""

    @pytest.mark.parametrize("turn", [1, 2, 3])
    def test_a_stopped_leader_is_replaced_and_returns(self, cluster, load, turn):
        leader = cluster.leader()
        load.until_more(50)
        with paused(cluster, leader):
            moment = time.monotonic()
            load.until_more(200)
            print(f"turn {turn}: {time.monotonic() - moment:.2f} s until 200 more events")
        until(lambda: cluster.view()[leader].get("role") == "follower", 60, "the old leader follows")

    def test_the_stops_lose_no_acknowledged_event(self, cluster, load):
        assert_nothing_lost(cluster, load)

    def test_all_three_end_with_the_same_commit(self, cluster):
        cluster.until_equal()
