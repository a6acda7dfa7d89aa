"""Leadership handed over on request and before a clean stop, under load: nobody waits for an election.

An election begins after an election timeout at the earliest; handing over takes a few round trips.
"""

import time

import pytest
from support.harness import until
from support.load import assert_nothing_lost, longest_gap

TURNS = 6
STOPS = 4

# The tests count terms, so a busy machine must cause no election.
pytestmark = pytest.mark.cluster(election_ms=2000)


def term(cluster):
    """Each election raises it; who is told to stand needs one."""
    return max(node["term"] for node in cluster.view().values() if node["reachable"])


def report(gaps):
    print("without service: " + ", ".join(f"{gap * 1000:.0f} ms" for gap in gaps))


class TestUnderLoad:
    def test_a_transfer_returns_once_the_node_leads_and_takes_events(self, cluster, load, rng):
        before, gaps = term(cluster), []
        for _ in range(TURNS):
            node = cluster.leader() % 3 + 1
            load.until_more(rng.randint(1, 200))
            moment = time.monotonic()
            assert f"node {node} leads and accepts events" in cluster.run("transfer", str(node)).stdout
            assert cluster.leader() == node
            load.until_more(50)
            gaps.append(longest_gap(load, moment, time.monotonic()))
        assert term(cluster) == before + TURNS
        report(gaps)

    def test_a_leader_that_is_told_to_end_hands_over_first(self, cluster, load, rng):
        before, gaps = term(cluster), []
        for _ in range(STOPS):
            leader = cluster.leader()
            load.until_more(rng.randint(1, 200))
            moment = time.monotonic()
            assert cluster.stop(leader) == 0
            load.until_more(50)
            gaps.append(longest_gap(load, moment, time.monotonic()))
            assert cluster.leader() != leader
            cluster.restart(leader)
        assert term(cluster) == before + STOPS
        report(gaps)

    def test_the_handovers_lose_no_acknowledged_event(self, cluster, load):
        assert_nothing_lost(cluster, load)


class TestRefusals:
    def test_a_transfer_to_the_leader_says_that_it_leads_already(self, cluster):
        leader = cluster.leader()
        assert f"node {leader} leads already" in cluster.run("transfer", str(leader)).stdout

    def test_no_member_no_administrator_no_number_and_no_gateway_have_their_exit_codes(self, cluster):
        assert "not a member with a vote" in cluster.run("transfer", "9", code=1).stderr
        assert "permission-denied" in cluster.run("transfer", "1", token=cluster.token, code=1).stderr
        assert "must be a node number" in cluster.run("transfer", "x", code=2).stderr
        # Gateway b has a port, and was never started.
        cluster.run("transfer", "1", to="b", code=3)

    def test_a_node_that_is_down_is_not_handed_over_to(self, cluster):
        leader = cluster.leader()
        down = leader % 3 + 1
        cluster.kill(down)
        until(
            lambda: "does not answer" in cluster.run("transfer", str(down), code=None).stderr, 60, "a refusal"
        )
        assert cluster.leader() == leader
        cluster.restart(down)
