"""Disks that fill up: real file systems of 64 MiB on loop devices, with a ballast to take away.

Nothing acknowledged is lost, reads go on, and events are taken again when there is room.
"""

import itertools
import time

import pytest
from support.cluster import GATEWAY
from support.harness import until
from support.outages import until_posted
from support.small_disks import MIB, SmallDiskCluster
from support.stored_files import NO_COMPRESSION
from support.wire import ask, event, json_lines

SMALL_DISKS = {
    "kind": SmallDiskCluster,
    "disk_bytes": 64 * MIB,
    "ballast_bytes": 8 * MIB,
    # These events compress so well that no disk would fill.
    "environment": NO_COMPRESSION,
}
# Events of one request, of about 15 KB each.
BATCH = 100


@pytest.fixture(scope="class")
def acknowledged():
    """The ids of all recorded events."""
    return []


def post_bulk(cluster, events):
    kind = [("Content-Type", "application/x-ndjson")]
    return cluster.ask("POST", "/v1/events", json_lines(events), cluster.token, kind)


def append(cluster, name):
    """Posts one batch, and returns the ids of the recorded events."""
    events = [event(f"{name}-{number}", notes=["x" * 15000]) for number in range(BATCH)]
    response = post_bulk(cluster, events)
    if response.status == 503 and not response.header("daybook-events"):
        return []
    assert response.status in (200, 503), response.body[:300]
    assert [line for line in response.lines if line["code"] not in (200, 503)] == []
    pairs = zip(events, response.lines, strict=False)
    return [sent["unique_id"] for sent, line in pairs if line["code"] == 200]


def fill(cluster, name, requests, acknowledged):
    """Posts at most so many batches. Returns whether the cluster took them all."""
    for number in range(requests):
        recorded = append(cluster, f"{name}-{number}")
        acknowledged += recorded
        if len(recorded) < BATCH:
            # Just above the watermark, a burst is refused until the disk is measured again.
            time.sleep(1.1)
            recorded = append(cluster, f"{name}-{number}-again")
            acknowledged += recorded
        if len(recorded) < BATCH:
            return False
    return True


def assert_all_there(cluster, acknowledged):
    assert set(acknowledged) - {row["unique_id"] for row in cluster.replay(token=cluster.token)} == set()


def until_told(cluster, is_full):
    """Everything that tells whether events are taken says the same."""

    def told():
        health = ask(cluster.port, "GET", "/health/ready")
        return {
            health.status == 503,
            b"the disks are full" in health.body,
            cluster.ask("GET", "/v1/cluster", token=cluster.token).json.get("disks_full"),
            b"\ndaybook_cluster_disks_full 1" in ask(cluster.port, "GET", "/metrics").body,
            "too little free space" in cluster.run("status", token=cluster.token, code=None).stdout,
        }

    until(lambda: told() == {is_full}, 60, f"health, status and metrics all say full={is_full}", 0.1)


@pytest.mark.cluster(**SMALL_DISKS, small=(1, 2, 3))
class TestThreeFullDisks:
    def test_events_get_503_and_no_node_stops(self, cluster, acknowledged):
        assert not fill(cluster, "all", 60, acknowledged), "no event was refused"
        assert len(acknowledged) > 500
        # A burst is refused a little above the watermark, where a single event still fits.
        for node in (1, 2, 3):
            cluster.leave_free(node, 6 * MIB)
        until_told(cluster, is_full=True)
        response = cluster.post("one")
        assert response.status == 503
        assert response.header("retry-after")
        for node in (1, 2, 3):
            cluster.assert_running(node)

    def test_reads_go_on_and_the_status_says_what_is_wrong(self, cluster, acknowledged):
        assert_all_there(cluster, acknowledged)
        until_told(cluster, is_full=True)
        until(lambda: sum(row["disk_low"] for row in cluster.view().values()) >= 2, 60, "two disks are low")

    def test_nodes_start_on_full_disks_and_serve_reads(self, cluster, acknowledged):
        for node in (1, 2, 3):
            cluster.kill(node)
        for node in (1, 2, 3):
            cluster.restart(node)
        cluster.leader()
        cluster.kill(GATEWAY)
        cluster.restart(GATEWAY)
        assert_all_there(cluster, acknowledged)

    def test_events_are_taken_again_when_there_is_room(self, cluster, acknowledged):
        for node in (1, 2, 3):
            cluster.make_room(node)
        until_posted(cluster, "again")
        fill(cluster, "more", 3, acknowledged)
        assert_all_there(cluster, acknowledged)


@pytest.mark.cluster(**SMALL_DISKS, small=(1, 2, 3))
def test_without_a_free_byte_each_refusal_names_the_disks(cluster):
    for node in (1, 2, 3):
        cluster.leave_free(node, 0)
    until_told(cluster, is_full=True)
    assert b"Reads go on" not in cluster.post("one").body
    assert "reads still work" not in cluster.run("doctor", code=None).stdout

    # The log takes commands until the space that it has reserved is used up.
    def refusal():
        response = cluster.ask(
            "POST", "/v1/holds", {"unique_id": f"held-{next(numbers)}", "reason": "x" * 1000}
        )
        return response.status != 200 and response

    numbers = itertools.count()
    response = until(refusal, 120, "a command is refused", 0)
    assert (response.status, response.json["reason"]) == (503, "disks-full"), response.body


@pytest.mark.cluster(**SMALL_DISKS, small=(3,))
class TestOneFullDisk:
    def test_two_nodes_go_on_and_the_full_one_neither_leads_nor_stops(self, cluster, acknowledged):
        # If node 3 leads when it becomes full, events are refused until it has handed over.
        names = (f"one-{number}" for number in itertools.count())
        for _ in range(31):
            until(lambda: fill(cluster, next(names), 1, acknowledged), 60, "a whole batch is taken")
        until(lambda: cluster.view()[3]["disk_low"], 60, "node 3 says that it is short of disk")
        until(lambda: cluster.leader() != 3, 60, "another node leads")
        until_told(cluster, is_full=False)
        cluster.assert_running(3)
        assert_all_there(cluster, acknowledged)

    def test_the_full_node_starts_again(self, cluster):
        cluster.kill(3)
        until(lambda: not cluster.view()[3]["reachable"], 60, "the gateway misses node 3")
        # It has no room to catch up.
        cluster.start(3)
        until(lambda: cluster.view()[3]["reachable"], 60, "node 3 is back")
        cluster.assert_running(3)

    def test_the_full_node_catches_up_when_there_is_room(self, cluster):
        cluster.make_room(3)
        cluster.until_equal()
        cluster.assert_running(3)


@pytest.mark.cluster(**SMALL_DISKS, nodes=1, small=(1,))
def test_a_compaction_makes_room_on_a_disk_full_of_revisions(cluster):
    for turn in range(60):
        notes = [f"turn {turn}", "x" * 15000]
        response = post_bulk(cluster, [event(f"same-{number}", notes=notes) for number in range(BATCH)])
        if response.status == 503 or response.lines[-1]["code"] == 503:
            time.sleep(1.1)
            if cluster.view()[1]["disk_low"]:
                break
    until(lambda: cluster.view()[1]["disk_low"], 60, "the node says that it is short of disk")
    cluster.run("compact", "--wait")
    until_posted(cluster, "again")
    assert len(cluster.replay(token=cluster.token)) == BATCH + 1
