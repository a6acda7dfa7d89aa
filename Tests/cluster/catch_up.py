#!/usr/bin/env python3
"""A node catches up over a slow line, and while events are erased. Bytes are counted, not seconds."""

import itertools
import sys
import time
from pathlib import Path
from typing import Any

from support.harness import Suite, until
from support.lines import LinedCluster
from support.offline import listed
from support.stored_files import holding
from support.wire import ask, bearer, event, holds, json_lines

ONE_WAY_SECONDS = 0.025
EVENT_BYTES = 30_000
# Beyond the files: frames, heartbeats, and a few chunks that a busy machine may request twice.
OVERHEAD = 1.5
# Shorter than one round trip for each segment, which is what looking at all of them again would take.
ERASURE_PAUSE_SECONDS = 3


def fill(cluster: LinedCluster, count: int) -> None:
    """Appends the events secret-0. and so on, a few in each entry so that segments stay small."""
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    for first in range(0, count, 5):
        events = (event(f"secret-{number}.", notes=["x" * EVENT_BYTES]) for number in range(first, first + 5))
        body = json_lines(events)

        def recorded(body: bytes = body) -> bool:
            response = ask(cluster.base, "POST", "/v1/events", body, headers, 60)
            return response.status == 200 and all(line["code"] == 200 for line in response.lines)

        until(recorded, 60, "the events are recorded")


def archive(cluster: LinedCluster, node: int) -> list[Any]:
    return [row for row in listed(cluster.data(node)) if row["region"] == "archive"]


def leave_behind(cluster: LinedCluster, events: int, mbit: float) -> int:
    """Starts node 3 behind a slow line after it has missed the events. Returns the bytes that it lacks."""
    cluster.kill(3)
    fill(cluster, events)
    cluster.delay(3, (1, 2), ONE_WAY_SECONDS)
    cluster.limit(3, (1, 2), mbit=mbit)
    cluster.start(3)
    return events * EVENT_BYTES


def status(cluster: LinedCluster, node: int) -> Any:
    return next(row for row in cluster.view()["nodes"] if row["id"] == node)


class Progress:
    """What the status says of node 3 while it catches up."""

    def __init__(self, cluster: LinedCluster, events: int) -> None:
        self.cluster = cluster
        self.events = events
        self.fetched: list[int] = []

    def is_level(self) -> bool:
        row = status(self.cluster, 3)
        if "takeover" in row:
            self.fetched.append(row["takeover"]["fetched_bytes"])
        return bool(row["next_sequence"] > self.events)

    def until_fetched(self, byte_count: int) -> None:
        until(
            lambda: self.is_level() or max(self.fetched, default=0) >= byte_count, 60, "node 3 gets further"
        )


def files_with(cluster: LinedCluster, secrets: list[str]) -> list[str]:
    """The files of node 3 that hold any of them."""
    return holding(cluster.data(3), *(secret.encode() for secret in secrets))


def slow_line(suite: Suite) -> None:
    with (
        suite.check("over 2 Mbit/s a node catches up, and every chunk crosses the line about once"),
        LinedCluster(node_flags=("--segment-bytes", str(256 * 1024))) as cluster,
    ):
        lacking = leave_behind(cluster, events=70, mbit=2)
        before = cluster.carried((1, 2), 3)
        progress = Progress(cluster, events=70)
        until(progress.is_level, 60, "node 3 is level", 0.1)
        carried = cluster.carried((1, 2), 3) - before
        holds(carried < OVERHEAD * lacking, f"{carried} bytes were sent for {lacking}")
        smallest = min(row["bytes"] for row in archive(cluster, 1))
        steps = sorted(set(progress.fetched))
        holds(
            any(after - earlier < smallest for earlier, after in itertools.pairwise(steps)),
            f"the progress moves within a segment: {steps}",
        )


def lost_source(suite: Suite) -> None:
    with (
        suite.check("a restart keeps the progress, and another peer replaces a silent one"),
        LinedCluster() as cluster,
    ):
        lacking = leave_behind(cluster, events=200, mbit=10)
        before = cluster.carried((1, 2), 3)
        progress = Progress(cluster, events=200)
        progress.until_fetched(lacking // 3)
        reached = max(progress.fetched, default=0)
        cluster.kill(3)
        until(lambda: not status(cluster, 3)["reachable"], 60, "the gateway misses node 3")
        cluster.start(3)
        progress.fetched.clear()
        progress.until_fetched(lacking // 2)
        # A late first look may find a later, shorter takeover; then the first one is over.
        if not progress.is_level():
            holds(progress.fetched[0] >= reached, f"it goes on from {reached}: {progress.fetched[0]}")
        source = cluster.leader()
        cluster.cut(3, source)
        installed = Path(cluster.data(3), archive(cluster, source)[10]["file"])
        until(installed.exists, 60, "node 3 has taken the archive over")
        carried = cluster.carried((1, 2), 3) - before
        holds(carried < OVERHEAD * lacking, f"{carried} bytes were sent for {lacking}")


def erasures(suite: Suite) -> None:
    with (
        suite.check("a node catches up under frequent erasures, and keeps no erased byte"),
        LinedCluster() as cluster,
    ):
        count = 400
        lacking = leave_behind(cluster, events=count, mbit=20)
        before = cluster.carried((1, 2), 3)
        progress = Progress(cluster, count)
        erased: list[str] = []
        due = time.monotonic()

        def erase_until_level() -> bool:
            nonlocal due
            if time.monotonic() >= due:
                # In turn a segment that is fetched last, and one that was fetched first.
                for number in (count - 20 - len(erased), len(erased)):
                    secret = f"secret-{number}."
                    if cluster.cli("erase", secret, "--reason", "asked for").returncode == 0:
                        erased.append(secret)
                due = time.monotonic() + ERASURE_PAUSE_SECONDS
            return progress.is_level()

        until(erase_until_level, 60, "node 3 is level", 0.1)
        holds(erased, "events were erased")
        carried = cluster.carried((1, 2), 3) - before
        holds(carried < OVERHEAD * lacking, f"{carried} bytes were sent for {lacking}")
        until(lambda: not files_with(cluster, erased), 60, "no file of node 3 has an erased event", 0.2)
        holds(files_with(cluster, [f"secret-{count // 2}."]), "the search finds what was not erased")


def main() -> int:
    suite = Suite()
    slow_line(suite)
    lost_source(suite)
    erasures(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
