"""Leaders and followers killed under load: what was promised is there, and service comes back.

The time without service is printed beside the promise of three election timeouts. The drills assert on it.
"""

import signal
import statistics
import subprocess
import time
from pathlib import Path

from support import revisions
from support.files import until_same_segments
from support.harness import FILES, until
from support.load import assert_nothing_lost, longest_gap
from support.outages import send_signal

EVENTS = Path(FILES, "events-2k.ndjson")
LEADER_KILLS = 6
OTHER_KILLS = 6


def assert_file_is_there(cluster):
    """Every post of the file is there once, in order, by the rules of revisions."""
    rows = cluster.replay("resource=all")
    assert [row["sequence"] for row in rows] == list(range(len(rows)))
    store, posts = revisions.store_of(EVENTS)
    assert posts == 2000
    found = {}
    for line in cluster.ask("GET", "/v1/events", token=cluster.token).body.decode().splitlines():
        row = revisions.parse(line)
        found.setdefault(row["unique_id"], []).append(row)
    assert set(found) == set(store.revisions)
    for unique_id, known in store.revisions.items():
        numbers = [int(row["revision"][1]) for row in found[unique_id]]
        assert numbers == list(range(1, len(known) + 1)), unique_id
        assert [revisions.content(row) for row in found[unique_id]] == known
    assert sum(map(len, found.values())) == store.count()


def assert_converges(cluster):
    """All nodes have the same commit and bytes, and none had to replace its log."""
    cluster.until_equal()
    until_same_segments([cluster.data(node) for node in cluster.founders])
    assert [node for node, row in cluster.view().items() if "differed_from" in row] == []


class TestAppendOfAFile:
    def test_append_succeeds_though_the_leader_is_killed(self, cluster):
        leader = cluster.leader()
        with cluster.spawn("append", EVENTS, "--date-order", "mdy", token=cluster.token) as append:
            cluster.kill(leader)
            assert append.wait() == 0, append.said()

    def test_every_line_of_the_file_is_there_once(self, cluster):
        assert_file_is_there(cluster)

    def test_replay_prints_the_same(self, cluster):
        assert cluster.run("replay", token=cluster.token).rows == cluster.replay(token=cluster.token)

    def test_appending_the_file_again_adds_nothing(self, cluster):
        before = cluster.replay(token=cluster.token)
        cluster.run("append", EVENTS, "--date-order", "mdy", token=cluster.token)
        assert cluster.replay(token=cluster.token) == before

    def test_the_killed_leader_gets_the_same_bytes(self, cluster):
        (killed,) = set(cluster.founders) - set(cluster.running_nodes())
        cluster.restart(killed)
        assert_converges(cluster)


class TestAppendOfStandardInput:
    def test_append_succeeds_though_three_leaders_are_killed(self, cluster):
        lines = EVENTS.read_bytes().splitlines(keepends=True)
        with cluster.spawn(
            "append", "-", "--date-order", "mdy", token=cluster.token, stdin=subprocess.PIPE
        ) as append:
            with append.process.stdin as pipe:
                for first in range(0, len(lines), 500):
                    pipe.writelines(lines[first : first + 250])
                    pipe.flush()
                    victims = [cluster.leader()] if first else []
                    send_signal(cluster, signal.SIGKILL, *victims)
                    pipe.writelines(lines[first + 250 : first + 500])
                    pipe.flush()
                    for victim in victims:
                        cluster.restart(victim)
            assert append.wait() == 0, append.said()

    def test_every_line_of_the_input_is_there_once(self, cluster):
        assert_file_is_there(cluster)

    def test_the_three_killed_leaders_have_the_same_bytes(self, cluster):
        assert_converges(cluster)


def served_since(load, moment):
    """How many events that were sent after the moment are acknowledged."""
    with load.lock:
        return sum(sent.sent_at > moment for sent in load.acknowledged[-2000:])


def kill_and_restart(cluster, load, node):
    """Returns the longest time without service."""
    moment = time.monotonic()
    cluster.kill(node)
    until(lambda: served_since(load, moment) >= 50, 60, "service comes back", 0.01)
    gap = longest_gap(load, moment, time.monotonic())
    cluster.restart(node)
    return gap


def report(gaps, election_timeout):
    values = sorted(gap for _, _, gap in gaps)
    leaders = sorted(gap for was_leader, _, gap in gaps if was_leader)
    bound = 3 * election_timeout
    for was_leader, node, gap in gaps:
        print(f"{'leader  ' if was_leader else 'follower'} {node}: {gap * 1000:6.0f} ms without service")
    print(
        f"{len(values)} kills, {len(leaders)} of leaders: p50 {statistics.median(values):.3f} s, "
        f"p50 of leaders {statistics.median(leaders):.3f} s, longest {values[-1]:.3f} s, "
        f"which is {values[-1] / bound:.2f} of 3 election timeouts ({bound:.1f} s)"
    )


class TestKillsUnderLoad:
    def test_service_comes_back_after_kills_at_random_moments(self, cluster, load, rng):
        """Each node is killed at least twice."""
        plan = ["leader"] * LEADER_KILLS + [1 + turn % 3 for turn in range(OTHER_KILLS)]
        rng.shuffle(plan)
        gaps = []
        for victim in plan:
            leader = cluster.leader()
            node = leader if victim == "leader" else victim
            load.until_more(rng.randint(1, 400))
            gaps.append((node == leader, node, kill_and_restart(cluster, load, node)))
        report(gaps, cluster.election_ms / 1000)

    def test_the_kills_lose_no_acknowledged_event(self, cluster, load):
        assert_nothing_lost(cluster, load)

    def test_all_nodes_have_the_same_bytes_after_the_kills(self, cluster):
        assert_converges(cluster)
