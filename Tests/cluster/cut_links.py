#!/usr/bin/env python3
"""What `status`, `doctor` and the metrics say while links are cut or a node stalls."""

import json
import os
import sys
from typing import Any

from support import harness
from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import ask, equal, holds

sys.path.insert(0, os.path.join(harness.ROOT, "cluster", "drill"))
from faults import Faults, compile_shim

# The leader stays, however busy the machine is.
NODE_FLAGS = ("--election-timeout-ms", "2000")


def findings(cluster: LinedCluster, name: str, to: str = "a") -> tuple[int, dict[str, Any]]:
    """Doctor's exit code and its findings by name, once `name` is among them."""

    def found() -> tuple[int, dict[str, Any]] | None:
        done = cluster.cli("doctor", "--json", to=to)
        rows = {row["finding"]: row for row in json.loads(done.stdout)["findings"]}
        return (done.returncode, rows) if name in rows else None

    result: tuple[int, dict[str, Any]] = until(found, 60, f"doctor finds {name}", 0.2)
    return result


def status_says(cluster: LinedCluster, *lines: str, code: int = 0, to: str = "a") -> None:
    def says() -> bool:
        done = cluster.cli("status", to=to)
        return done.returncode == code and all(line in done.stdout + done.stderr for line in lines)

    until(says, 60, f"status ends with {code} and says {lines}", 0.2)


def has_metrics(cluster: LinedCluster, *samples: str, gateway: str = "a") -> None:
    def has() -> bool:
        return set(samples) <= set(ask(cluster.port(gateway), "GET", "/metrics").body.decode().splitlines())

    until(has, 60, f"the metrics have {samples}", 0.2)


def reset(cluster: LinedCluster) -> None:
    """Heals all lines, and lets node 1 lead."""
    cluster.heal()
    cluster.make_leader(1)
    for gateway in "ab":
        until(lambda name=gateway: all(row["reachable"] for row in cluster.view(name)["nodes"]), 60, "linked")


def post(cluster: LinedCluster, unique_id: str) -> None:
    until(lambda: cluster.post(unique_id) == 200, 60, "an event is taken")


def cut_off(suite: Suite, cluster: LinedCluster) -> None:
    with suite.check("a node that only gateways reach is reported, though it lacks one event"):
        reset(cluster)
        cluster.cut(3, (1, 2))
        post(cluster, "cut-off")
        code, found = findings(cluster, "node-cut-off")
        equal((code, found["node-cut-off"]["node"]), (1, 3), "the exit code and the node")
        holds("restart" not in found["node-cut-off"]["command"], f"{found}")
        holds("no confirmation" in found["node-cut-off"]["meaning"], f"{found}")
        status_says(
            cluster,
            "node 3 does not answer the leader",
            "nodes 1 and 2 do not hear node 3",
            "does not survive the loss of node 1 or 2",
        )
        has_metrics(
            cluster, 'daybook_member_answers_leader{node="3"} 0', "daybook_cluster_survives_node_loss 0"
        )


def followers(suite: Suite, cluster: LinedCluster) -> None:
    with suite.check("a one-way cut between followers makes the leader indispensable"):
        reset(cluster)
        status_says(cluster, "all nodes hear each other", "survives the loss of any one node")
        cluster.cut(2, 3, one_way=True)
        status_says(cluster, "\nnode 3 does not hear node 2\n", "does not survive the loss of node 1\n")
        code, found = findings(cluster, "link-down")
        equal((code, found["link-down"]["problem"]), (1, "Node 3 does not hear node 2."), "the finding")
        has_metrics(
            cluster,
            'daybook_node_hears_peer{node="3",peer="2"} 0',
            'daybook_node_hears_peer{node="2",peer="3"} 1',
        )


def gateways(suite: Suite, cluster: LinedCluster) -> None:
    unreached = "node 1 leads, and this gateway does not reach it"
    with suite.check("a gateway that misses the leader names it, and status turns to the next gateway"):
        reset(cluster)
        # Each node keeps one gateway, so the leader has no reason to hand over.
        cluster.cut("b", 1)
        cluster.cut("a", (2, 3))
        status_says(cluster, "takes events: node 1 leads", unreached, to="ba")
        status_says(cluster, unreached, code=3, to="b")
        has_metrics(cluster, "daybook_gateway_leader_unreached 1", gateway="b")
    with suite.check("doctor neither calls that cluster leaderless nor advises restarting its leader"):
        code, found = findings(cluster, "leader-unreached", to="b")
        equal(code, 3, "the exit code")
        holds("no-leader" not in found and "systemctl restart" not in json.dumps(found), f"{found}")
        code, found = findings(cluster, "gateway-unready", to="ba")
        equal(code, 1, "the exit code")
        holds(unreached in found["gateway-unready"]["problem"], f"{found}")
        holds("systemctl restart" not in json.dumps(found), f"{found}")
    with suite.check("a further gateway that misses a follower is reported"):
        reset(cluster)
        cluster.cut("b", 3)
        _, found = findings(cluster, "gateway-misses-nodes", to="ab")
        holds(
            f"{cluster.urls('b')} does not reach node 3" in found["gateway-misses-nodes"]["problem"],
            f"{found}",
        )


def stalled(suite: Suite, cluster: LinedCluster) -> None:
    with suite.check("a node that answers and stores nothing is reported"):
        faults = Faults(os.path.join(cluster.directory, "faults"))
        cluster.kill(3)
        cluster.start(3, environment=faults.environment(compile_shim(cluster.directory)))
        reset(cluster)
        post(cluster, "before-stall")
        until(lambda: cluster.members()[3]["lag_entries"] == 0, 60, "node 3 is level")
        faults.disk("hang")
        post(cluster, "stall")
        code, found = findings(cluster, "node-stalled")
        equal((code, found["node-stalled"]["node"]), (1, 3), "the exit code and the node")
        status_says(cluster, "has made no progress for", "does not survive the loss of node 1 or 2")
        faults.clear()
        status_says(cluster, "survives the loss of any one node")


def successor(suite: Suite) -> None:
    with (
        suite.check("a voter that misses the leader is no successor, however many others it reaches"),
        LinedCluster(founders=range(1, 6), node_flags=NODE_FLAGS) as cluster,
    ):
        cluster.make_leader(2)
        # Node 2 keeps nodes 3 and 5. Without node 2, only node 4 has links to a majority.
        cluster.cut(1, (2, 3, 5))
        cluster.cut(2, 4)
        cluster.cut(3, 5)
        post(cluster, "missed")
        status_says(cluster, "node 4 does not answer the leader", "node 1 does not answer the leader")
        until(lambda: cluster.view()["critical_nodes"] == [2], 60, "node 2 is critical")


def main() -> int:
    suite = Suite()
    with LinedCluster(gateways="ab", node_flags=NODE_FLAGS) as cluster:
        for part in (cut_off, followers, gateways, stalled):
            part(suite, cluster)
    successor(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
