"""A node catches up over a slow line, and while events are erased. Bytes are counted, not seconds."""

import itertools
import time

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.offline import archive
from support.stored_files import holding
from support.wire import event, json_lines

ONE_WAY_SECONDS = 0.025
EVENT_BYTES = 30_000
# Beyond the files: frames, heartbeats, and a few chunks that a busy machine may request twice.
OVERHEAD = 1.5
# Shorter than one round trip for each segment, which is what looking at all of them again would take.
ERASURE_PAUSE_SECONDS = 3

pytestmark = pytest.mark.cluster(kind=LinedCluster)


def fill(cluster, count):
    """Appends the events secret-0. and so on, a few in each entry so that segments stay small."""
    kind = [("Content-Type", "application/x-ndjson")]
    for first in range(0, count, 5):
        events = (event(f"secret-{number}.", notes=["x" * EVENT_BYTES]) for number in range(first, first + 5))
        body = json_lines(events)

        def recorded(body=body):
            response = cluster.ask("POST", "/v1/events", body, cluster.token, kind)
            return response.status == 200 and all(line["code"] == 200 for line in response.lines)

        until(recorded, 60, "the events are recorded")


def leave_behind(cluster, events, mbit):
    """Starts node 3 behind a slow line after it has missed the events. Returns the bytes that it lacks."""
    cluster.kill(3)
    fill(cluster, events)
    cluster.delay(3, (1, 2), ONE_WAY_SECONDS)
    cluster.limit(3, (1, 2), mbit=mbit)
    cluster.start(3)
    return events * EVENT_BYTES


class Progress:
    """What the status says of node 3 while it catches up."""

    def __init__(self, cluster, events):
        self.cluster = cluster
        self.events = events
        self.fetched = []

    def is_level(self):
        row = self.cluster.view()[3]
        if "takeover" in row:
            self.fetched.append(row["takeover"]["fetched_bytes"])
        return row["next_sequence"] > self.events

    def until_fetched(self, byte_count):
        until(
            lambda: self.is_level() or max(self.fetched, default=0) >= byte_count, 60, "node 3 gets further"
        )


def files_with(cluster, secrets):
    """The files of node 3 that hold any of them."""
    return holding(cluster.data(3), *(secret.encode() for secret in secrets))


@pytest.mark.cluster(kind=LinedCluster, flags=("--segment-bytes", str(256 * 1024)))
def test_each_chunk_crosses_a_slow_line_about_once(cluster):
    lacking = leave_behind(cluster, events=70, mbit=2)
    before = cluster.carried((1, 2), 3)
    progress = Progress(cluster, events=70)
    until(progress.is_level, 60, "node 3 is level", 0.1)
    assert cluster.carried((1, 2), 3) - before < OVERHEAD * lacking
    smallest = min(row["bytes"] for row in archive(cluster, 1))
    steps = sorted(set(progress.fetched))
    assert any(after - earlier < smallest for earlier, after in itertools.pairwise(steps)), (
        f"the progress never moves within a segment: {steps}"
    )


def test_a_restart_keeps_the_progress_and_another_peer_replaces_a_silent_one(cluster):
    lacking = leave_behind(cluster, events=200, mbit=10)
    before = cluster.carried((1, 2), 3)
    progress = Progress(cluster, events=200)
    progress.until_fetched(lacking // 3)
    reached = max(progress.fetched, default=0)
    cluster.kill(3)
    until(lambda: not cluster.view()[3]["reachable"], 60, "the gateway misses node 3")
    cluster.start(3)
    progress.fetched.clear()
    progress.until_fetched(lacking // 2)
    # A late first look may find a later, shorter takeover; then the first one is over.
    if not progress.is_level():
        assert progress.fetched[0] >= reached
    source = cluster.leader()
    cluster.cut(3, source)
    installed = cluster.data(3) / archive(cluster, source)[10]["file"]
    until(installed.exists, 60, "node 3 has taken the archive over")
    assert cluster.carried((1, 2), 3) - before < OVERHEAD * lacking


def test_a_node_catches_up_under_frequent_erasures_and_keeps_no_erased_byte(cluster):
    count = 400
    lacking = leave_behind(cluster, events=count, mbit=20)
    before = cluster.carried((1, 2), 3)
    progress = Progress(cluster, count)
    erased = []
    due = time.monotonic()

    def erase_until_level():
        nonlocal due
        if time.monotonic() >= due:
            # In turn a segment that is fetched last, and one that was fetched first.
            for number in (count - 20 - len(erased), len(erased)):
                secret = f"secret-{number}."
                if cluster.run("erase", secret, "--reason", "asked for", code=None).returncode == 0:
                    erased.append(secret)
            due = time.monotonic() + ERASURE_PAUSE_SECONDS
        return progress.is_level()

    until(erase_until_level, 60, "node 3 is level", 0.1)
    assert erased
    assert cluster.carried((1, 2), 3) - before < OVERHEAD * lacking
    until(lambda: not files_with(cluster, erased), 60, "no file of node 3 has an erased event", 0.2)
    assert files_with(cluster, [f"secret-{count // 2}."]), "the search misses an event that was not erased"
