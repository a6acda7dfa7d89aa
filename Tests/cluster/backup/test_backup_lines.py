"""Backups over slow, distant and broken lines between the gateway and the nodes."""

import contextlib
import functools
import json
import os
import subprocess

import pytest
from support.dated_backups import undated
from support.harness import socket_count, until
from support.lines import LinedCluster
from support.program import daybook
from support.wire import event

NODES = (1, 2, 3)
MIB = 1 << 20


def fill(cluster, prefix, byte_count):
    events = [event(f"{prefix}-{n}", notes=[os.urandom(1000).hex()]) for n in range(byte_count // 2000)]

    def posted(part):
        # A busy machine may answer not-ready. Events that are sent again are recognized.
        with contextlib.suppress(AssertionError):
            return cluster.append(part, token=cluster.token)
        return None

    for start in range(0, len(events), 500):
        until(functools.partial(posted, events[start : start + 500]), 120, "the events are posted")


def start_backup(cluster, name, *flags, to="a"):
    path = cluster.directory / name
    return path, cluster.spawn("backup", undated(path), "--json", *flags, to=to)


def finish(path, backup):
    """Returns the bytes of the backup's segments, once it is verified."""
    assert backup.wait(300) == 0, f"the exit code of backup, {backup.said()}"
    daybook("verify", path)
    # A warning comes first if no checkpoint is signed yet.
    report = next(line for line in backup.said().splitlines() if line.startswith("{"))
    return json.loads(report)["bytes_copied"]


def meter(cluster):
    """Returns a function that gives the bytes which gateway a has had from each node since."""
    before = {node: cluster.carried(node, "a") for node in NODES}
    return lambda: {node: cluster.carried(node, "a") - before[node] for node in NODES}


def until_archived(cluster):
    def same():
        through = {node["archived_through"] for node in cluster.view().values()}
        return len(through) == 1

    until(same, 60, "all nodes have archived the same")


@pytest.fixture(scope="class")
def cluster(start_cluster):
    return start_cluster(LinedCluster, flags=("--segment-bytes", str(MIB)))


@pytest.fixture(scope="class")
def filled(cluster):
    """Several segments, which all nodes have archived."""
    fill(cluster, "many", 4 * MIB)
    path, backup = start_backup(cluster, "sealed")
    with backup:
        finish(path, backup)
    until_archived(cluster)


@pytest.fixture
def healed(cluster):
    yield
    cluster.heal()


def until_carried(cluster, backup, count):
    until(lambda: backup.has_exited() or cluster.carried(NODES, "c") > count, 120, "progress")


def test_a_chunk_may_outlast_the_request_deadline_while_its_bytes_arrive(cluster):
    fill(cluster, "few", 70_000)
    cluster.start("b", "--request-deadline-ms", "1000")
    cluster.until_ready("b")
    cluster.limit(NODES, "b", mbit=0.15, one_way=True)
    path, backup = start_backup(cluster, "slow", to="b")
    with backup:
        finish(path, backup)


@pytest.mark.usefixtures("filled", "healed")
class TestBackupOverBadLines:
    def test_several_requests_are_in_flight_to_a_distant_node(self, cluster):
        cluster.delay(NODES, "a", 0.1)
        path, backup = start_backup(cluster, "distant")
        with backup:
            most = 0
            while not backup.has_exited():
                try:
                    most = max(most, socket_count(backup.pid))
                    backup.process.wait(0.02)
                except (OSError, subprocess.TimeoutExpired):
                    continue
            finish(path, backup)
        # Four are open while the three nodes are compared.
        assert most > 4, f"at most {most} connections"

    def test_segments_travel_compressed(self, cluster):
        carried = meter(cluster)
        path, backup = start_backup(cluster, "frames")
        with backup:
            size = finish(path, backup)
        assert sum(carried().values()) < 0.8 * size, "hexadecimal notes compress to half"

    def test_a_slow_follower_is_passed_over(self, cluster):
        slow = min(set(NODES) - {cluster.leader()})
        cluster.limit(slow, "a", mbit=0.25, one_way=True)
        carried = meter(cluster)
        path, backup = start_backup(cluster, "quick")
        with backup:
            until(lambda: backup.has_exited() or carried()[slow] > MIB, 120, "an outcome")
            assert carried()[slow] <= MIB, f"bytes by node: {carried()}"
            finish(path, backup)

    def test_a_backup_goes_on_with_another_node_and_keeps_what_it_has(self, cluster):
        """A backup goes on with another node when its source is cut off, and keeps what it has."""
        cluster.limit(NODES, "a", mbit=4, one_way=True)
        carried = meter(cluster)
        path, backup = start_backup(cluster, "cut")
        with backup:
            source = until(lambda: [n for n, count in carried().items() if count > MIB], 60, "a source")
            cluster.cut(source, "a")
            finish(path, backup)
        size = sum(file.stat().st_size for file in path.glob("*.segment"))
        others = sum(count for node, count in carried().items() if node not in source)
        assert others < size, f"the other nodes sent {others} bytes for {size}"

    def test_a_backup_outlasts_many_erasures(self, cluster):
        cluster.start("c")
        cluster.until_ready("c")
        cluster.limit(NODES, "c", mbit=2, one_way=True)
        path, backup = start_backup(cluster, "erased", to="c")
        with backup:
            for number in range(10):
                # Each erasure rewrites the segment that is being copied.
                until_carried(cluster, backup, cluster.carried(NODES, "c") + MIB // 8)
                cluster.run("erase", f"many-{number}", "--reason", "request", "--wait")
            cluster.heal()
            finish(path, backup)
