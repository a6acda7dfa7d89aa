"""One followed stream, read by curl through nginx while leaders are killed: each event once, without a gap."""

import contextlib
import json
import shutil
import subprocess
import threading
import time

import pytest
from support.harness import is_ready, require, until
from support.nginx import nginx
from support.ports import allocate
from support.wire import Closed


class Poster(threading.Thread):
    """Posts one event after the other, some a second, each until it is acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.names = []
        self.finishing, self.abandoned = threading.Event(), threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, error, *_):
        self.finishing.set()
        if not error:
            self.join(60)
        self.abandoned.set()
        self.join()

    def run(self):
        while not self.finishing.wait(0.02):
            name = f"e-{len(self.names)}"
            while not self.posted(name):
                if self.abandoned.wait(0.05):
                    return
            self.names.append(name)

    def posted(self, name):
        try:
            return self.cluster.post(name).status == 200
        except (OSError, Closed):
            return False


@contextlib.contextmanager
def proxied(cluster, directory):
    """The port of nginx in front of the gateway. Without nginx the test runs directly, and counts as skipped."""
    if not shutil.which("nginx"):
        yield cluster.port
        pytest.skip("nginx is not installed")
    port = allocate(1)
    with nginx(directory, port, cluster.port):
        yield port


@contextlib.contextmanager
def following(port, token, path):
    """curl, which writes Server-Sent Events to the file."""
    headers = ("-H", "Accept: text/event-stream", "-H", f"Authorization: Bearer {token}")
    url = f"http://127.0.0.1:{port}/v1/events?follow=true"
    command = [require("curl"), "-sSN", "--noproxy", "*", *headers, url]
    with path.open("wb") as file, subprocess.Popen(command, stdout=file) as reader:
        try:
            yield reader
        finally:
            reader.terminate()


def is_whole(cluster):
    """Whether all nodes follow, as far as they can while events are posted."""
    commits = [node.get("commit") for node in cluster.view().values()]
    return None not in commits and max(commits) - min(commits) < 100


def kill_leaders(cluster, poster, seconds):
    """Kills one after the other until the time is over; returns how many."""
    end, count = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        cluster.restart(cluster.kill_leader())
        count += 1
        until(lambda: is_whole(cluster), 60, "the node is back")
        goal = len(poster.names) + 100
        until(lambda goal=goal: len(poster.names) >= goal, 60, "events are posted in between")
    return count


def test_a_stream_has_each_event_once_while_leaders_are_killed(cluster, scratch, amounts):
    rows = scratch / "rows"
    with proxied(cluster, scratch) as port:
        with following(port, cluster.token, rows) as reader:
            with Poster(cluster) as poster:
                count = kill_leaders(cluster, poster, amounts.stream_seconds)
            last = f'"{poster.names[-1]}"'.encode()

            def has_last_event():
                end = rows.read_bytes()[-2_000:]
                return last in end and end.endswith(b"\n")

            until(has_last_event, 60, "the last event came")
            assert reader.poll() is None, "the reader's connection ended"
        found = [json.loads(line[6:]) for line in rows.read_bytes().splitlines() if line[:6] == b"data: "]
        assert [row["unique_id"] for row in found] == poster.names
        assert found == cluster.replay(token=cluster.token)
        print(f"{len(found)} events, {count} leaders killed")
        assert is_ready(cluster.port)
