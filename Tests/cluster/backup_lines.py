"""Backups over slow, distant and broken lines between the gateway and the nodes."""

import contextlib
import json
import os
import subprocess
import sys

from support.harness import BINARY, Daybook, Suite, socket_count, until
from support.lines import LinedCluster
from support.operations import append
from support.wire import equal, event, holds

NODES = (1, 2, 3)
MIB = 1 << 20


def fill(cluster, prefix, byte_count):
    events = [event(f"{prefix}-{n}", notes=[os.urandom(1000).hex()]) for n in range(byte_count // 2000)]

    def posted():
        # A busy machine may answer not-ready. Events that are sent again are recognized.
        with contextlib.suppress(AssertionError):
            return append(cluster, events)
        return None

    until(posted, 120, "the events are posted")


def start_backup(cluster, name, *flags, to="a"):
    path = os.path.join(cluster.directory, name)
    return path, Daybook(*cluster.command("backup", path, "--json", *flags, to=to)[1:])


def finish(path, backup):
    """Returns the bytes of the backup's segments, once it is verified."""
    equal(backup.wait(300), 0, f"the exit code of backup, {backup.said()}")
    done = subprocess.run([BINARY, "verify", path], capture_output=True, text=True, timeout=300, check=False)
    equal(done.returncode, 0, f"the exit code of verify, {done.stdout}{done.stderr}")
    # A warning comes first if no checkpoint is signed yet.
    report = next(line for line in backup.said().splitlines() if line.startswith("{"))
    return json.loads(report)["bytes_copied"]


def meter(cluster):
    """Returns a function that gives the bytes which gateway a has had from each node since."""
    before = {node: cluster.carried(node, "a") for node in NODES}
    return lambda: {node: cluster.carried(node, "a") - before[node] for node in NODES}


def until_archived(cluster):
    def same():
        through = {node["archived_through"] for node in cluster.view()["nodes"]}
        return len(through) == 1

    until(same, 60, "all nodes have archived the same")


def check_all(suite, cluster):
    with suite.check("a chunk may take longer than the request deadline while its bytes arrive"):
        fill(cluster, "few", 70_000)
        cluster.start_gateway("--request-deadline-ms", "1000", name="b")
        cluster.until_ready("b")
        cluster.limit(NODES, "b", mbit=0.3, one_way=True)
        path, backup = start_backup(cluster, "slow", to="b")
        with backup:
            finish(path, backup)
    cluster.kill("b")

    fill(cluster, "many", 4 * MIB)
    path, backup = start_backup(cluster, "sealed")
    with backup:
        finish(path, backup)
    until_archived(cluster)

    with suite.check("several requests are in flight to a distant node"):
        cluster.delay(NODES, "a", 0.1)
        path, backup = start_backup(cluster, "distant")
        with backup:
            most = 0
            while backup.process.poll() is None:
                try:
                    most = max(most, socket_count(backup.pid))
                    backup.process.wait(0.02)
                except (OSError, subprocess.TimeoutExpired):
                    continue
            finish(path, backup)
        # Four are open while the three nodes are compared.
        holds(most > 4, f"at most {most} connections")
    cluster.heal()

    with suite.check("a slow follower is passed over"):
        slow = min(set(NODES) - {cluster.leader()})
        cluster.limit(slow, "a", mbit=0.25, one_way=True)
        carried = meter(cluster)
        path, backup = start_backup(cluster, "quick")
        with backup:
            until(lambda: backup.process.poll() is not None or carried()[slow] > MIB, 120, "an outcome")
            holds(carried()[slow] <= MIB, f"bytes by node: {carried()}")
            finish(path, backup)
    cluster.heal()

    with suite.check("a backup goes on with another node when its source is cut off, and keeps what it has"):
        cluster.limit(NODES, "a", mbit=8, one_way=True)
        carried = meter(cluster)
        path, backup = start_backup(cluster, "cut")
        with backup:
            source = until(lambda: [n for n, count in carried().items() if count > 2 * MIB], 60, "a source")
            cluster.cut(source, "a")
            size = finish(path, backup)
        others = sum(count for node, count in carried().items() if node not in source)
        holds(others < size, f"the other nodes sent {others} bytes for {size}")
    cluster.heal()

    with suite.check("a backup outlasts many erasures"):
        cluster.start_gateway(name="c")
        cluster.until_ready("c")
        cluster.limit(NODES, "c", mbit=4, one_way=True)
        path, backup = start_backup(cluster, "erased", to="c")
        with backup:
            for number in range(10):
                # Each erasure rewrites the segment that is being copied.
                until_carried(cluster, backup, cluster.carried(NODES, "c") + MIB // 4)
                done = cluster.cli("erase", f"many-{number}", "--reason", "request", "--wait")
                equal(done.returncode, 0, f"the exit code of erase, {done.stderr}")
            cluster.heal()
            finish(path, backup)


def until_carried(cluster, backup, count):
    until(lambda: backup.process.poll() is not None or cluster.carried(NODES, "c") > count, 120, "progress")


def main():
    suite = Suite()
    with LinedCluster(node_flags=("--segment-bytes", str(MIB))) as cluster:
        check_all(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
