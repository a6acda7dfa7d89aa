#!/usr/bin/env python3
"""A leader hands over to a voter that more gateways reach."""

import re
import sys
from collections.abc import Callable

from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import ask, bearer, equal, holds

HANDS_OVER = "hands over: more gateways reach another node"
LARGE = ["x" * 500] * 4
GATEWAY_FLAGS = ("--loops", "2", "--request-deadline-ms", "2000")
# No election on a busy machine: only a handover moves the leader.
NODE_FLAGS = ("--election-timeout-ms", "2000")


def until_posted(cluster: LinedCluster, gateway: str) -> None:
    until(lambda: cluster.post(gateway, gateway, notes=LARGE) in (200, 201), 60, f"a post at {gateway}", 0.2)


def large_packets(cluster: LinedCluster) -> None:
    """a leader whose host loses large packets hands over, though the gateway on that host reaches it"""
    old = cluster.leader()
    others = [node for node in (1, 2, 3) if node != old]
    cluster.swallow(old, ("b", "c"))
    cluster.swallow("a", others)
    # Each post stalls the link of one loop. The other loop of the gateway keeps its link.
    for gateway in "bc":
        cluster.post(gateway, gateway, notes=LARGE)
    for gateway in "bc":
        until_posted(cluster, gateway)
    holds(HANDS_OVER in cluster.log(old), cluster.log(old))
    holds(cluster.view("b")["leader"] in others, "another node leads")
    cluster.heal()
    counted = re.compile(rb'daybook_node_gateway_handovers_total\{node="%d"\} [1-9]' % old)
    headers = bearer(cluster.admin_token)
    until(lambda: counted.search(ask(cluster.port(), "GET", "/metrics", headers=headers).body), 60, "a count")


def gateways_unheard(cluster: LinedCluster) -> None:
    """a leader that hears no gateway hands over to the one voter that does"""
    old = cluster.leader()
    unreached, reached = (node for node in (1, 2, 3) if node != old)
    cluster.cut("a", (old, unreached), one_way=True)
    until_posted(cluster, "a")
    equal(cluster.leader(), reached, "the leader")
    holds(HANDS_OVER in cluster.log(old), cluster.log(old))


def leader_unheard(cluster: LinedCluster) -> None:
    """a leader that no gateway hears hands over"""
    old = cluster.leader()
    cluster.cut(old, "a", one_way=True)
    until_posted(cluster, "a")
    holds(HANDS_OVER in cluster.log(old), cluster.log(old))


CHECKS: tuple[tuple[Callable[[LinedCluster], None], str], ...] = (
    (large_packets, "abc"),
    (gateways_unheard, "a"),
    (leader_unheard, "a"),
)


def main() -> int:
    suite = Suite()
    for check, gateways in CHECKS:
        with (
            suite.check(check.__doc__),
            LinedCluster(gateways=gateways, node_flags=NODE_FLAGS, gateway_flags=GATEWAY_FLAGS) as cluster,
        ):
            check(cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
