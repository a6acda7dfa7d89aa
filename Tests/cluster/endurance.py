#!/usr/bin/env python3
"""One followed stream, read by curl through nginx while leaders are killed: each event once, without a gap.

Tests/cluster/endurance.py [--seconds N]
"""

from __future__ import annotations

import argparse
import contextlib
import json
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from support import harness
from support.harness import Cluster, Suite, until
from support.nginx import nginx
from support.ports import allocate
from support.wire import CREATE, Closed, ask, bearer, equal, event, holds, post, replay

PORT = allocate(10)
PROXY_PORT = PORT + 9


class Poster(threading.Thread):
    """Posts an event after the other, some a second, each until it is acknowledged."""

    def __init__(self, token: str) -> None:
        super().__init__(daemon=True)
        self.token = token
        self.names: list[str] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(0.02):
            name = f"e-{len(self.names)}"
            while not self.posted(name):
                self.stopping.wait(0.05)
            self.names.append(name)

    def posted(self, name: str) -> bool:
        try:
            return bool(post(PORT, CREATE, event(name, token=self.token)).status == 200)
        except (OSError, Closed):
            return False


@contextlib.contextmanager
def proxied(suite: Suite, directory: Path) -> Iterator[int]:
    """The port of nginx in front of the gateway, or the gateway's own where there is no nginx."""
    if not shutil.which("nginx"):
        suite.skip("the stream goes through nginx", "nginx is not installed")
        yield PORT
        return
    with nginx(directory, PROXY_PORT, PORT):
        yield PROXY_PORT


def is_whole(cluster: Cluster) -> bool:
    """Whether all nodes follow, as far as they can while events are posted."""
    commits = [node.get("commit") for node in cluster.view().values()]
    return None not in commits and max(commits) - min(commits) < 100


def kill_leaders(cluster: Cluster, poster: Poster, seconds: float) -> int:
    """Kills one after the other until the time is over; returns how many."""
    end, count = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        leader = cluster.leader(30)
        cluster.kill(leader)
        count += 1
        until(lambda leader=leader: cluster.leader(30) != leader, 60, "another node leads")
        cluster.restart(leader)
        until(lambda: is_whole(cluster), 60, "the node is back")
        goal = len(poster.names) + 100
        until(lambda goal=goal: len(poster.names) >= goal, 60, "events are posted in between")
    return count


def main() -> int:
    parser = argparse.ArgumentParser(description="A followed stream through nginx.")
    parser.add_argument("--seconds", type=float, default=15, help="how long it runs")
    seconds = parser.parse_args().seconds
    suite = Suite()
    with (
        Cluster(PORT, suite=suite) as cluster,
        tempfile.TemporaryDirectory() as name,
        proxied(suite, Path(name)) as port,
    ):
        poster = Poster(cluster.token)
        rows = Path(name, "rows")
        with rows.open("wb") as file, suite.check(f"a stream holds each event once for {seconds:.0f} s"):
            reader = subprocess.Popen(
                [
                    "curl",
                    "-sSN",
                    "-H",
                    "Accept: text/event-stream",
                    "-H",
                    f"Authorization: Bearer {cluster.token}",
                    f"http://127.0.0.1:{port}/v1/events?follow=true",
                ],
                stdout=file,
            )
            try:
                poster.start()
                count = kill_leaders(cluster, poster, seconds)
                poster.stopping.set()
                poster.join(60)
                last = f'"{poster.names[-1]}"'.encode()
                until(lambda: last in rows.read_bytes()[-2_000:], 60, "the last event came")
                holds(reader.poll() is None, "the reader's connection ended")
            finally:
                reader.terminate()
                reader.wait()
            found = [json.loads(line[6:]) for line in rows.read_bytes().splitlines() if line[:6] == b"data: "]
            equal([row["unique_id"] for row in found], poster.names, "the events")
            equal(found, replay(PORT, cluster.token), "the rows of a replay")
            harness.Suite.note(f"{len(found)} events, {count} leaders killed")
            equal(ask(PORT, "GET", "/health/ready", headers=bearer(cluster.token)).status, 200, "the end")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
