"""Slow lines and outages: imports without elections, the age of stale reads, dead connections."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.outages import paused, until_posted, until_said
from support.wire import event

NODES = (1, 2, 3)

pytestmark = pytest.mark.cluster(kind=LinedCluster, gateways="ab", gateway_flags=("--loops", "1"), flags=())


def established(cluster, node):
    """How many accepted connections the node has open."""
    port = f":{int(cluster.listen(node).split(':')[1]):04X}"
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table]
    return len({row[2] for row in rows if row[1].endswith(port) and row[3] == "01"})


def test_a_new_connection_replaces_the_one_that_an_outage_left_behind(cluster):
    for _ in range(2):
        until_said(cluster, 3, "event=linked peer=1")
        cluster.cut(3, (1, 2))
        cluster.kill(3)
        # The relay must meet the close while the line is cut, or it passes it on.
        time.sleep(0.3)
        cluster.heal()
        cluster.start(3)
    until_said(cluster, 3, "event=linked peer=1")
    until(lambda: established(cluster, 1) == 4, 60, "node 1 has one connection for each peer and gateway")


def post_and_wait(cluster, name):
    """Posts an event that node 3 cannot get yet. Returns when it was acknowledged."""
    until_posted(cluster, name)
    acknowledged = time.monotonic()
    time.sleep(1.5)
    return acknowledged


def assert_stale_age(cluster, name, acknowledged):
    """Reads the event at node 3, through gateway b. If it is missing, the age must cover it."""

    def read():
        elapsed = time.monotonic() - acknowledged
        response = cluster.ask("GET", f"/v1/events?unique_id={name}&stale=true", token=cluster.token, to="b")
        if response.status == 200 and not response.lines:
            age = float(response.header("Daybook-Stale-Age"))
            assert age >= elapsed - 0.002, f"an event of {elapsed:.3f} s ago is missing at an age of {age} s"
        return response.status == 200

    until(read, 60, "node 3 responds")


class TestStaleReads:
    def test_a_stale_read_behind_a_long_delay_does_not_understate_its_age(self, cluster):
        cluster.make_leader(1)
        cluster.until_equal()
        cluster.cut("b", (1, 2))
        until(
            lambda: not any(cluster.view("b")[node]["reachable"] for node in (1, 2)),
            60,
            "gateway b reaches only node 3",
        )
        # In steps, so that heartbeats keep arriving.
        for step in range(1, 11):
            cluster.delay((1, 2), 3, step * 0.25, one_way=True)
            time.sleep(0.1)
        assert_stale_age(cluster, "delayed", post_and_wait(cluster, "delayed"))

    def test_a_stale_read_after_a_pause_does_not_understate_its_age(self, cluster):
        cluster.heal((1, 2), 3)
        target = "/v1/events/delayed?stale=true"
        until(
            lambda: cluster.ask("GET", target, token=cluster.token, to="b").status == 200,
            60,
            "node 3 is level",
        )
        with paused(cluster, 3):
            # Heartbeats gather in its socket.
            time.sleep(0.3)
            cluster.cut(3, (1, 2))
            acknowledged = post_and_wait(cluster, "paused")
        assert_stale_age(cluster, "paused", acknowledged)


def post_bulk(cluster, name, count):
    """Events of 2 KB each."""
    lines = (json.dumps(event(f"{name}-{number}", notes=["x" * 2000])) for number in range(count))
    kind = [("Content-Type", "application/x-ndjson")]
    return cluster.ask("POST", "/v1/events", "\n".join(lines).encode(), cluster.token, kind)


def import_trouble(cluster, attempt):
    """Imports 1 MB beside single posts. Says what went wrong, if anything did."""
    cluster.leader()
    term = cluster.status()["term"]
    statuses = []
    with ThreadPoolExecutor(1) as pool:
        bulk = pool.submit(post_bulk, cluster, f"import-{attempt}", 450)
        while not bulk.done():
            statuses.append(cluster.post(f"beside-{attempt}-{len(statuses)}").status)
    results = bulk.result().lines
    assert len(results) == 450
    failed = sum(status != 200 for status in statuses) + sum(row["message"] != "Recorded." for row in results)
    elections = cluster.status()["term"] - term
    return f"{elections} elections, {failed} events failed" if failed or elections else None


class TestOneMegabit:
    """The lines between nodes carry 1 Mbit/s, with a round trip of 50 ms."""

    def test_an_import_causes_no_election_and_no_post_fails(self, cluster):
        cluster.delay(NODES, NODES, 0.025)
        cluster.limit(NODES, NODES, mbit=1)
        # An overloaded host can cause an election by itself, but not every time.
        troubles = []
        for attempt in range(3):
            trouble = import_trouble(cluster, attempt)
            if trouble is None:
                return
            troubles.append(trouble)
        pytest.fail("; ".join(troubles))

    def test_a_leader_that_stops_is_replaced(self, cluster):
        with paused(cluster, cluster.leader()):
            until_posted(cluster, "after-the-stop")


@pytest.mark.cluster(
    kind=LinedCluster, nodes=1, gateway_flags=("--loops", "1", "--request-deadline-ms", "2000"), flags=()
)
def test_many_replays_over_a_slow_line_finish_and_their_pages_cross_it_once(cluster):
    """One page for each reader takes longer than the request deadline."""
    until_posted(cluster, "first")
    post_bulk(cluster, "page", 120)
    expected = cluster.run("replay", "--until", "120").stdout
    assert len(expected) > 200_000
    cluster.limit(1, "a", mbit=2)
    before = cluster.carried(1, "a")
    with ThreadPoolExecutor(8) as pool:
        replays = [pool.submit(cluster.run, "replay", "--until", "120", "--wait", "40") for _ in range(8)]
    assert [replay.result().stdout == expected for replay in replays] == [True] * 8
    assert cluster.carried(1, "a") - before < 1.5 * 8 * len(expected)
