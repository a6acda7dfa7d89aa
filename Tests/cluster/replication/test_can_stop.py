"""`daybook doctor --can-stop`: it agrees only to stops that the cluster survives."""

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.members import add_node, members, promote
from support.outages import paused, start_with_faults, until_posted

# The leader stays, however busy the machine is.
OPTIONS = {"kind": LinedCluster, "flags": (), "election_ms": 2000}
CODES = {"yes": 0, "no": 1, "no-such-node": 2, "unknown": 3}


def can_stop(cluster, node):
    done = cluster.run("doctor", "--can-stop", str(node), "--json", code=None)
    assert done.stdout, f"no verdict: {done.stderr}"
    assert done.returncode == CODES[done.json["verdict"]], done.stdout
    assert done.json["can_stop"] == (done.returncode == 0)
    return done.json


def agrees(cluster, node):
    def result():
        found = can_stop(cluster, node)
        return found["can_stop"] and found

    return until(result, 60, f"node {node} can be stopped", 0.2)


def refuses(cluster, node, *reasons):
    """It never agrees, from the first call on, and comes to give one of the reasons."""

    def explains():
        found = can_stop(cluster, node)
        assert not found["can_stop"], found
        return any(row["reason"] in reasons for row in found["reasons"])

    until(explains, 60, f"it refuses with {reasons}", 0.2)


def recover(cluster):
    """Heals all lines, and lets node 1 lead."""
    cluster.heal()
    cluster.make_leader(1)
    until(lambda: cluster.status()["survives_node_loss"], 60, "the cluster is whole")


def until_level(cluster, node):
    until(lambda: members(cluster)[node]["lag_entries"] == 0, 60, f"node {node} is level")


@pytest.fixture(scope="class")
def faults(cluster):
    """Restarts node 3 with a disk that the test controls."""
    return start_with_faults(cluster, 3)


@pytest.mark.cluster(**OPTIONS)
class TestThreeVoters:
    """Each fault begins just before the command, while every report still looks good."""

    def test_bad_arguments_and_unknown_nodes_exit_with_2(self, cluster):
        for words in (["0"], [""], ["two"], ["4294967296"], ["1", cluster.data(1)]):
            assert cluster.run("doctor", "--can-stop", *words, code=2).stdout == ""
        refuses(cluster, 9, "no-such-node")

    def test_the_leader_can_stop_after_a_compaction(self, cluster):
        for note in ("first", "second"):
            until_posted(cluster, "revised", notes=[note])
        until(lambda: cluster.run("compact", "--wait", code=None).returncode == 0, 60, "a compaction ends")
        cluster.make_leader(1)
        found = agrees(cluster, 1)
        assert found["remaining_voters"] == [2, 3]
        assert "transfers leadership" in found["notes"][0]

    def test_the_leader_cannot_stop_when_its_followers_have_just_lost_each_other(self, cluster):
        cluster.cut(2, 3, one_way=True)
        refuses(cluster, 1, "link-down", "node-cut-off")

    def test_a_node_that_has_just_frozen_does_not_count(self, cluster):
        recover(cluster)
        with paused(cluster, 3):
            refuses(cluster, 2, "node-cut-off", "node-silent")

    def test_a_node_that_has_just_been_cut_off_does_not_count(self, cluster):
        recover(cluster)
        cluster.cut(3, (1, 2))
        refuses(cluster, 2, "node-cut-off")

    def test_a_node_that_is_down_can_stop_and_no_other(self, cluster):
        recover(cluster)
        cluster.kill(3)
        refuses(cluster, 2, "node-silent")
        assert "down or cut off already" in agrees(cluster, 3)["notes"][0]

    def test_a_restarted_node_that_lacks_one_event_does_not_count(self, cluster, faults):
        until_posted(cluster, "before")
        until_level(cluster, 3)
        faults.disk("hang")
        until_posted(cluster, "missed")
        refuses(cluster, 2, "node-lags", "node-stalled")

    def test_a_node_with_a_full_disk_does_not_count(self, cluster, faults):
        faults.clear()
        until_level(cluster, 3)
        faults.disk("full")
        refuses(cluster, 2, "disk-full")


@pytest.mark.cluster(**OPTIONS, nodes=1)
class TestFewVoters:
    def test_a_learner_can_stop_and_the_only_voter_cannot(self, cluster):
        add_node(cluster, 2)
        refuses(cluster, 1, "too-few-voters")
        assert agrees(cluster, 2)["remaining_voters"] == [1]

    def test_neither_of_two_voters_can_stop(self, cluster):
        promote(cluster, 2)
        for node in (1, 2):
            refuses(cluster, node, "too-few-voters")

    def test_without_a_leader_or_a_gateway_nothing_is_checked(self, cluster):
        cluster.kill(2)
        refuses(cluster, 2, "not-serving")
        cluster.kill("a")
        refuses(cluster, 2, "gateway-silent")
