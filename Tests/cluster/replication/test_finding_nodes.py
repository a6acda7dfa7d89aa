"""Gateways find members that were added or moved, and say what to do when they find none."""

import re

import pytest
from support.harness import until
from support.lines import NODES, LinedCluster
from support.members import promote
from support.outages import until_posted, until_said


def takes_posts(cluster, gateway):
    cluster.until_ready(gateway)
    until_posted(cluster, f"at-{gateway}", gateway)


def change_members(cluster, *arguments):
    """Repeats the command: on a busy machine its outcome may be unknown."""

    def done():
        result = cluster.run("member", *arguments, code=None)
        return result.returncode == 0 or re.search("already-member|unknown-member", result.stderr)

    until(done, 60, f"member {' '.join(arguments)}")


def replace(cluster, old, new):
    change_members(cluster, "add", str(new), "--address", cluster.address(new))
    cluster.init_node(new, "--join")
    cluster.start(new)
    promote(cluster, new)
    cluster.make_leader(new)
    change_members(cluster, "remove", str(old))


def linked(cluster, gateway):
    return {node for node, row in cluster.view(gateway).items() if row["reachable"]}


@pytest.mark.cluster(kind=LinedCluster, gateways="ab")
class TestChangedMembers:
    def test_a_gateway_that_was_cut_off_during_a_replacement_finds_the_new_leader(self, cluster):
        cluster.isolate("b")
        until(lambda: not linked(cluster, "b"), 60, "gateway b has lost its links")
        replace(cluster, 3, 4)
        cluster.heal()
        takes_posts(cluster, "b")

    def test_a_restarted_gateway_finds_it_too_and_drops_the_removed_node(self, cluster):
        cluster.make_leader(4)
        cluster.start("b")
        takes_posts(cluster, "b")
        until(lambda: linked(cluster, "b") == {1, 2, 4}, 60, "gateway b is linked to the members alone")

    def test_a_single_follower_tells_a_restarted_gateway_where_a_founder_has_moved(self, cluster):
        cluster.kill(2)
        change_members(cluster, "move", "2", "--address", cluster.address(7))
        cluster.start(2, "--listen", cluster.listen(7))
        cluster.make_leader(2)
        applied = max(row["applied"] for row in cluster.view().values())
        until(
            lambda: all(row["applied"] >= applied for row in cluster.view().values()),
            60,
            "all nodes know the new address",
        )
        cluster.kill("b")
        # Without a leader, no handover can hide that the gateway misses node 2.
        cluster.cut(NODES, NODES)
        until(lambda: not cluster.status()["serves"], 60, "no node leads")
        cluster.start("b")
        until_said(cluster, "b", "event=linked node=2")
        cluster.heal()
        takes_posts(cluster, "b")

    def test_a_gateway_without_a_founder_names_the_nodes_flag_and_needs_one_member(self, cluster):
        cluster.heal()
        cluster.kill("b")
        cluster.kill(3)
        cluster.cut("b", 1)
        cluster.start("b")
        until_said(cluster, "b", "--nodes ID=HOST:PORT")
        assert "--nodes ID=HOST:PORT" in cluster.run("transfer", "4", to="b", code=None).stderr
        cluster.kill("b")
        cluster.heal()
        cluster.make_leader(2)
        cluster.start("b", "--nodes", f"4={cluster.address(4)}")
        takes_posts(cluster, "b")
