"""A leader hands over to a voter that more gateways reach."""

import re

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.outages import until_posted, until_said

HANDS_OVER = "hands over: more gateways reach another node"
LARGE = ["x" * 500] * 4
OPTIONS = {
    "kind": LinedCluster,
    "flags": (),
    "gateway_flags": ("--loops", "2", "--request-deadline-ms", "2000"),
    # No election on a busy machine: only a handover moves the leader.
    "election_ms": 2000,
}

pytestmark = pytest.mark.cluster(**OPTIONS)


@pytest.mark.cluster(**OPTIONS, gateways="abc")
def test_a_leader_whose_host_loses_large_packets_hands_over(cluster):
    """The gateway on that host still reaches it."""
    old = cluster.leader()
    others = [node for node in (1, 2, 3) if node != old]
    cluster.swallow(old, ("b", "c"))
    cluster.swallow("a", others)
    # Each post stalls the link of one loop. The other loop of the gateway keeps its link.
    for gateway in "bc":
        cluster.post(gateway, gateway, notes=LARGE)
    for gateway in "bc":
        until_posted(cluster, gateway, gateway, notes=LARGE)
    until_said(cluster, old, HANDS_OVER)
    assert cluster.status("b")["leader"] in others
    cluster.heal()
    counted = re.compile(rb'daybook_node_gateway_handovers_total\{node="%d"\} [1-9]' % old)
    until(lambda: counted.search(cluster.ask("GET", "/metrics").body), 60, "the metrics count the handover")


def test_a_leader_that_hears_no_gateway_hands_over_to_the_voter_that_does(cluster):
    old = cluster.leader()
    unreached, reached = (node for node in (1, 2, 3) if node != old)
    cluster.cut("a", (old, unreached), one_way=True)
    until_posted(cluster, "a", notes=LARGE)
    assert cluster.leader() == reached
    until_said(cluster, old, HANDS_OVER)


def test_a_leader_that_no_gateway_hears_hands_over(cluster):
    old = cluster.leader()
    cluster.cut(old, "a", one_way=True)
    until_posted(cluster, "a", notes=LARGE)
    until_said(cluster, old, HANDS_OVER)
