"""A leader whose clock a majority contradicts hands over, and dates no event in the future."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import pytest
from support.fake_clock import HOUR
from support.harness import until
from support.lines import LinedCluster
from support.outages import new_faults, until_said

HANDS_OVER = "hands over: its clock differs"
WARNS = "leads although its clock differs"


class ClockedCluster(LinedCluster):
    """Each node has a wall clock that the test sets, and that a restart keeps."""

    def create(self):
        self.clocks = {node: new_faults(self, node) for node in self.founders}
        super().create()

    def start(self, member=1, *flags, environment=None):
        if member in self.clocks:
            environment = self.clocks[member][1]
        return super().start(member, *flags, environment=environment)

    def set_clock(self, node, seconds_ahead):
        self.clocks[node][0].clock(seconds_ahead)


# No election on a busy machine: only a handover moves the leader.
pytestmark = pytest.mark.cluster(kind=ClockedCluster, flags=(), election_ms=2000)


def seconds_ahead(cluster, unique_id):
    """Posts an event, and compares its `recorded_at` with the real time."""

    def recorded_at():
        if cluster.post(unique_id).status not in (200, 201):
            return None
        found = cluster.ask("GET", f"/v1/events/{unique_id}")
        return found.json["recorded_at"] if found.status == 200 else None

    return datetime.fromisoformat(until(recorded_at, 60, "a post")).timestamp() - time.time()


@pytest.fixture(scope="class")
def wrong(cluster):
    """The node that leads when a test first asks. Its clock is an hour ahead from that test on."""
    return cluster.leader()


class TestWrongClocks:
    def test_a_delayed_line_does_not_make_a_clock_seem_wrong(self, cluster):
        leader = cluster.leader()
        distant, near = {1, 2, 3} - {leader}
        cluster.delay(distant, (near, leader), 3)
        for _ in range(12):
            time.sleep(0.5)
            ahead = [row.get("clock_ahead_ms") or 0 for row in cluster.view().values()]
            assert max(map(abs, ahead)) < 2500, f"the clocks are ahead by {ahead} ms"
        cluster.heal()

    def test_a_leader_whose_clock_is_behind_hands_over_and_is_refused_a_transfer(self, cluster):
        old = cluster.leader()
        cluster.set_clock(old, -HOUR)
        until_said(cluster, old, HANDS_OVER)
        until(lambda: cluster.leader() != old, 60, "another node leads")
        assert "its clock differs" in cluster.run("transfer", str(old), code=1).stderr
        cluster.set_clock(old, 0)
        cluster.make_leader(old)

    def test_a_leader_whose_clock_jumps_ahead_dates_no_event_in_the_future(self, cluster, wrong):
        cluster.set_clock(wrong, HOUR)
        assert seconds_ahead(cluster, "after-the-jump") < 60
        until(lambda: cluster.leader() != wrong, 60, "another node leads")

    def test_the_only_node_that_the_gateway_reaches_leads_with_its_wrong_clock_and_warns(
        self, cluster, wrong
    ):
        cluster.cut("a", {1, 2, 3} - {wrong})
        until_said(cluster, wrong, WARNS)
        assert seconds_ahead(cluster, "at-the-wrong-clock") < 60
        assert cluster.leader() == wrong

    def test_the_first_leader_after_a_start_of_all_dates_no_event_in_the_future(self, cluster, wrong):
        for node in (1, 2, 3):
            cluster.kill(node)
        cluster.heal()
        cluster.election_ms = 500
        links = cluster.log("a").count(f"linked node={wrong}")
        first = cluster.start(wrong)
        until(lambda: cluster.log("a").count(f"linked node={wrong}") > links, 60, "the gateway's link")
        cluster.election_ms = 5000
        voter, late = {1, 2, 3} - {wrong}
        cluster.cut(wrong, late)
        with ThreadPoolExecutor() as pool:
            posted = pool.submit(seconds_ahead, cluster, "after-the-start")
            cluster.start(late)
            cluster.start(voter)
            until(lambda: "event=leader" in first.said() or posted.done(), 60, "the election")
            cluster.heal()
            assert posted.result() < 60
