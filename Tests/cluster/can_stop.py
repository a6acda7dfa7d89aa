#!/usr/bin/env python3
"""`daybook doctor --can-stop`: it agrees only to stops that the cluster survives."""

import json
import os
import signal
import sys
from typing import Any

from support import harness
from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import equal, holds

sys.path.insert(0, os.path.join(harness.ROOT, "cluster", "drill"))
from faults import Faults, compile_shim

# The leader stays, however busy the machine is.
NODE_FLAGS = ("--election-timeout-ms", "2000")
CODES = {"yes": 0, "no": 1, "no-such-node": 2, "unknown": 3}


def can_stop(cluster: LinedCluster, node: int) -> Any:
    done = cluster.cli("doctor", "--can-stop", str(node), "--json")
    holds(done.stdout, f"a verdict: {done.stderr}")
    result = json.loads(done.stdout)
    equal(done.returncode, CODES[result["verdict"]], f"the exit code of {result}")
    equal(result["can_stop"], done.returncode == 0, "can_stop")
    return result


def agrees(cluster: LinedCluster, node: int) -> Any:
    def result() -> Any:
        found = can_stop(cluster, node)
        return found["can_stop"] and found

    return until(result, 60, f"node {node} can be stopped", 0.2)


def refuses(cluster: LinedCluster, node: int, *reasons: str) -> None:
    """It never agrees, from the first call on, and comes to give one of the reasons."""

    def explains() -> bool:
        found = can_stop(cluster, node)
        holds(not found["can_stop"], f"{found}")
        return any(row["reason"] in reasons for row in found["reasons"])

    until(explains, 60, f"it refuses with {reasons}", 0.2)


def recover(cluster: LinedCluster) -> None:
    cluster.heal()
    until(lambda: cluster.view()["survives_node_loss"], 60, "the cluster is whole")


def healthy(suite: Suite, cluster: LinedCluster) -> None:
    with suite.check("bad arguments and unknown nodes end with 2"):
        for words in (["0"], [""], ["two"], ["4294967296"], ["1", cluster.data(1)]):
            done = cluster.cli("doctor", "--can-stop", *words)
            equal((done.returncode, done.stdout), (2, ""), f"the result of {words}")
        refuses(cluster, 9, "no-such-node")
    with suite.check("the leader can be stopped after a compaction, and it is said what will happen"):
        for note in ("first", "second"):
            until(lambda note=note: cluster.post("revised", notes=[note]) == 200, 60, "an event is taken")
        until(lambda: cluster.cli("compact", "--wait").returncode == 0, 60, "a compaction completes")
        cluster.make_leader(1)
        found = agrees(cluster, 1)
        equal(found["remaining_voters"], [2, 3], "the remaining voters")
        holds("transfers leadership" in found["notes"][0], f"{found}")


def sudden(suite: Suite, cluster: LinedCluster) -> None:
    """Each fault begins just before the command, while every report still looks good."""
    with suite.check("the leader cannot be stopped when its followers have just lost each other"):
        cluster.cut(2, 3, one_way=True)
        refuses(cluster, 1, "link-down", "node-cut-off")
    recover(cluster)
    with suite.check("a node that has just frozen does not count"):
        os.kill(cluster.pid(3), signal.SIGSTOP)
        try:
            refuses(cluster, 2, "node-cut-off", "node-silent")
        finally:
            os.kill(cluster.pid(3), signal.SIGCONT)
    with suite.check("a node that has just been cut off from its peers does not count"):
        recover(cluster)
        cluster.cut(3, (1, 2))
        refuses(cluster, 2, "node-cut-off")
    recover(cluster)


def disks(suite: Suite, cluster: LinedCluster) -> None:
    faults = Faults(os.path.join(cluster.directory, "faults"))
    with suite.check("a node that is down can be stopped, and no other"):
        cluster.kill(3)
        refuses(cluster, 2, "node-silent")
        holds("down or cut off already" in agrees(cluster, 3)["notes"][0], "it is said to be down")
    cluster.start(3, environment=faults.environment(compile_shim(cluster.directory)))
    with suite.check("a restarted node that lacks one event does not count"):
        until(lambda: cluster.post("before") == 200, 60, "an event is taken")
        until(lambda: cluster.members()[3]["lag_entries"] == 0, 60, "node 3 is level")
        faults.disk("hang")
        until(lambda: cluster.post("missed") == 200, 60, "an event is taken")
        refuses(cluster, 2, "node-lags", "node-stalled")
    with suite.check("a node with a full disk does not count"):
        faults.clear()
        until(lambda: cluster.members()[3]["lag_entries"] == 0, 60, "node 3 is level")
        faults.disk("full")
        refuses(cluster, 2, "disk-full")
    faults.clear()


def few_voters(suite: Suite) -> None:
    with LinedCluster(founders=(1,), node_flags=NODE_FLAGS) as cluster:
        with suite.check("a learner can be stopped, and the only voter cannot"):
            cluster.add(2)
            refuses(cluster, 1, "too-few-voters")
            equal(agrees(cluster, 2)["remaining_voters"], [1], "the remaining voters")
        with suite.check("neither of two voters can be stopped"):
            cluster.promote(2)
            for node in (1, 2):
                refuses(cluster, node, "too-few-voters")
        with suite.check("without a leader or a gateway nothing is checked"):
            cluster.kill(2)
            refuses(cluster, 2, "not-serving")
            cluster.kill("a")
            refuses(cluster, 2, "gateway-silent")


def main() -> int:
    suite = Suite()
    with LinedCluster(node_flags=NODE_FLAGS) as cluster:
        for part in (healthy, sudden, disks):
            part(suite, cluster)
    few_voters(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
