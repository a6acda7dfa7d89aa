"""Members that come, vote and go, under load: growth from one node to five and back, a wrong address,
a learner that lags, the leader removed, a wiped disk, a disk that went back, a foreign node.
"""

import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.cluster import FULL_TOKEN, GATEWAY, SMALL_SEGMENTS, Cluster
from support.harness import is_ready, until
from support.load import assert_nothing_lost
from support.members import add_node, members, promote, roles
from support.outages import paused, until_said
from support.ports import allocate
from support.program import Daybook
from support.wire import event, json_lines

ELECTION_MS = 400
OPTIONS = {"flags": SMALL_SEGMENTS, "election_ms": ELECTION_MS, "token_flags": FULL_TOKEN}


def member(cluster, verb, node, *flags, code=0):
    return cluster.run("member", verb, str(node), *flags, code=code).output


def wipe_disk(cluster, load, node):
    """The node comes back with an empty directory. It says that it is refused, and does not count."""
    if cluster.leader() == node:
        cluster.make_leader(next(other for other in roles(cluster) if other != node))
    cluster.kill(node)
    shutil.rmtree(cluster.data(node))
    cluster.init_node(node, "--join")
    cluster.start(node)
    until_said(cluster, node, "has another disk")
    load.until_more(100)
    # The leader may have heard the old one a moment ago.
    until(lambda: not members(cluster)[node]["reachable"], 60, "the wiped disk does not count")


def rejoin(cluster, load, node):
    member(cluster, "remove", node)
    member(cluster, "add", node, "--address", cluster.address(node))
    promote(cluster, node)
    load.until_more(100)


def gone_back(cluster):
    return [node for node, row in members(cluster).items() if row.get("disk_went_back")]


@pytest.mark.cluster(**OPTIONS, nodes=1)
class TestFromOneNodeToFiveAndBack:
    def test_one_node_takes_a_learner_and_commits_without_it(self, cluster, load):
        add_node(cluster, 2)
        assert roles(cluster) == {1: "voter", 2: "learner"}
        load.until_more(100)
        cluster.kill(2)
        load.until_more(100)
        cluster.start(2)
        promote(cluster, 2)
        assert roles(cluster) == {1: "voter", 2: "voter"}
        load.until_more(100)

    def test_adding_and_promoting_again_change_nothing_and_another_address_is_refused(self, cluster):
        member(cluster, "add", 2, "--address", cluster.address(2))
        member(cluster, "promote", 2)
        assert "member already" in member(cluster, "add", 2, "--address", cluster.address(9), code=1)
        assert "no member 9" in member(cluster, "promote", 9, code=1)

    def test_two_voters_are_a_finding_and_an_early_promotion_waits(self, cluster, load):
        def remedies():
            return {row["finding"]: row["command"] for row in cluster.call("GET", "/v1/cluster")["findings"]}

        member(cluster, "add", 3, "--address", cluster.address(3))
        until(lambda: remedies().get("voter-missing") == "daybook member promote 3", 60, "it is found")
        with ThreadPoolExecutor() as pool:
            early = pool.submit(member, cluster, "promote", 3)
            # The second refusal shows that the early command has had one too.
            for _ in range(2):
                member(cluster, "promote", 3, "--wait", "0", code=1)
            add_node(cluster, 3)
            early.result()
        assert roles(cluster)[3] == "voter"
        until(lambda: "voter-missing" not in remedies(), 60, "the finding ends")
        load.until_more(100)

    def test_a_lagging_learner_is_refused_with_what_it_lacks(self, cluster, load):
        add_node(cluster, 4)
        until(lambda: members(cluster)[4]["lag_entries"] in range(1000), 60, "node 4 catches up")
        with paused(cluster, 4):
            load.until_more(300)
            # One that answered a moment ago and lacks little would be promoted, and rightly.
            until(lambda: not members(cluster)[4]["reachable"], 60, "node 4 counts as silent")
            assert re.search(r"Node 4 lacks \d+ entries", member(cluster, "promote", 4, "--wait", "0", code=1))
            assert roles(cluster)[4] == "learner"
        promote(cluster, 4)

    def test_a_fifth_node_joins_and_votes(self, cluster, load):
        add_node(cluster, 5)
        promote(cluster, 5)
        assert set(roles(cluster).values()) == {"voter"}
        load.until_more(100)

    def test_a_member_with_a_mistyped_address_stays_a_learner(self, cluster, load):
        member(cluster, "add", 6, "--address", cluster.address(9))
        load.until_more(100)
        assert re.search("lacks.*refused", member(cluster, "promote", 6, "--wait", "1", code=1))
        assert roles(cluster)[6] == "learner"
        member(cluster, "remove", 6)
        assert 6 not in roles(cluster)
        load.until_more(100)

    def test_a_node_that_is_far_behind_reports_its_takeover(self, cluster, load):
        events = [event(f"far-{number}", notes=["x" * 1_500]) for number in range(8_000)]
        kind = [("Content-Type", "application/x-ndjson")]
        assert cluster.ask("POST", "/v1/events", json_lines(events), cluster.token, kind).status == 200
        add_node(cluster, 7, "--fetch-mib-per-s", "1")
        fetched = []

        def is_under_way():
            takeover = cluster.view().get(7, {}).get("takeover")
            if takeover:
                fetched.append(takeover["fetched_bytes"])
            return takeover and 0 < takeover["fetched_bytes"] < takeover["total_bytes"]

        until(is_under_way, 60, "the status has the takeover")
        assert "was far behind and is copying" in cluster.run("status", code=None).stdout
        load.until_more(100)
        assert fetched == sorted(fetched)
        # On a fast machine the others append more in a second than it may fetch.
        cluster.start(7)
        until(lambda: members(cluster)[7]["lag_entries"] in range(1000), 60, "node 7 catches up")
        member(cluster, "remove", 7)
        cluster.kill(7)

    def test_the_wiped_founder_has_no_vote(self, cluster, load):
        """Its genesis names no other node."""
        wipe_disk(cluster, load, 1)

    def test_the_wiped_founder_votes_after_joining_again(self, cluster, load):
        rejoin(cluster, load, 1)

    def test_a_wiped_later_member_has_no_vote(self, cluster, load):
        wipe_disk(cluster, load, 2)

    def test_the_wiped_later_member_votes_after_joining_again(self, cluster, load):
        rejoin(cluster, load, 2)

    def test_a_disk_that_went_back_is_noticed_and_does_not_count(self, cluster, load, scratch):
        leader = cluster.leader()
        node = next(other for other in roles(cluster) if other != leader)
        cluster.kill(node)
        copy = shutil.copytree(cluster.data(node), scratch / "earlier")
        cluster.start(node)
        until(lambda: members(cluster)[node]["reachable"], 60, f"node {node} is back")
        load.until_more(300)
        until(lambda: members(cluster)[node]["lag_entries"] in range(100), 60, f"node {node} has caught up")
        cluster.kill(node)
        shutil.rmtree(cluster.data(node))
        copy.rename(cluster.data(node))
        cluster.start(node)
        until_said(cluster, node, "went back")
        until(lambda: node in gone_back(cluster), 60, "the list of members says that the disk went back")
        load.until_more(100)

    def test_the_disk_that_went_back_votes_after_joining_again(self, cluster, load):
        (node,) = until(lambda: gone_back(cluster), 60, "the list of members names the disk")
        rejoin(cluster, load, node)

    def test_a_node_of_another_cluster_is_refused_by_both_sides(self, cluster, scratch):
        genesis, data = ("--genesis", scratch / "foreign-genesis"), ("--data", scratch / "foreign-node")
        known = next(iter(roles(cluster)))
        founders = f"{known}={cluster.address(known)},8={cluster.address(8)}"
        token = ("--admin-token-file", scratch / "foreign-token")
        cluster.offline("init", "cluster", *genesis, *token, "--members", founders)
        cluster.offline("init", "node", *genesis, "--node", "8", *data)
        with Daybook("node", *data) as foreign:
            until(lambda: "of different clusters" in foreign.said(), 60, "the foreign node logs the refusal")
        until_said(cluster, known, "of different clusters")

    def test_a_leader_that_is_removed_hands_over_first(self, cluster, load):
        leader = cluster.leader()
        member(cluster, "remove", leader)
        assert leader not in roles(cluster)
        assert cluster.leader() != leader
        until_said(cluster, leader, "hands over")
        load.until_more(100)

    def test_a_removed_node_stands_for_no_election(self, cluster, load):
        (removed,) = set(cluster.running_nodes()) - set(roles(cluster))
        until_said(cluster, removed, "stands for no election")
        term = cluster.status()["term"]
        time.sleep(4 * ELECTION_MS / 1000)
        assert cluster.status()["term"] == term
        cluster.start(removed)
        until_said(cluster, removed, "stands for no election")
        assert cluster.status()["term"] == term
        cluster.kill(removed)
        load.until_more(100)

    def test_the_gateway_follows_back_to_one_node_that_is_no_founder(self, cluster, load):
        if 1 in roles(cluster):
            member(cluster, "remove", 1)
            cluster.kill(1)
        while len(roles(cluster)) > 1:
            node = max(roles(cluster))
            member(cluster, "remove", node)
            cluster.kill(node)
            load.until_more(50)
        (last,) = roles(cluster)
        assert "only voter" in member(cluster, "remove", last, code=1)

    def test_a_new_gateway_reaches_that_node_by_the_nodes_flag(self, cluster):
        (node,) = roles(cluster)
        cluster.start("b", "--nodes", f"{node}={cluster.address(node)}")
        cluster.until_ready("b")
        cluster.stop("b")

    def test_the_changes_lose_no_acknowledged_event(self, cluster, load):
        assert_nothing_lost(cluster, load)


class UnplacedCluster(Cluster):
    """Its nodes get no --listen, so they listen where --nodes or their log says."""

    def arguments(self, member):
        words = super().arguments(member)
        if isinstance(member, int):
            place = words.index("--listen")
            del words[place : place + 2]
        return words


def restart_nodes(cluster, *flags):
    for node in cluster.founders:
        cluster.stop(node)
    for node in cluster.founders:
        cluster.start(node, *flags)


def event_ids(cluster):
    return [row["unique_id"] for row in cluster.replay(token=cluster.token)]


@pytest.fixture(scope="class")
def addresses():
    """Where the nodes move to."""
    first = allocate(3)
    return {node: f"127.0.0.1:{first + node - 1}" for node in (1, 2, 3)}


@pytest.mark.cluster(**OPTIONS, kind=UnplacedCluster)
class TestMovedTogether:
    """Three nodes that are all at other ports than their log says, and so reach nobody."""

    def test_moved_nodes_name_whom_they_do_not_reach_where_and_why(self, cluster, addresses):
        assert cluster.post("move-0").status == 200
        for node in addresses:
            cluster.stop(node)
        for node, address in addresses.items():
            cluster.start(node, "--listen", address)
        until_said(cluster, 1, f'event="does not reach a node" node=2 address={cluster.address(2)} since=')
        until_said(cluster, 1, 'why="Connection refused"')
        assert not is_ready(cluster.port)

    def test_with_the_nodes_flag_they_elect_and_have_every_event(self, cluster, addresses):
        places = ",".join(f"{node}={address}" for node, address in addresses.items())
        restart_nodes(cluster, "--nodes", places)
        cluster.restart(GATEWAY, "--nodes", places)
        assert cluster.post("move-1").status == 200
        assert event_ids(cluster) == ["move-0", "move-1"]
        until_said(cluster, 1, "reaches a node elsewhere than the log says")
        advice = f"daybook member move 2 --address {addresses[2]} "
        until(lambda: advice in cluster.run("status", code=None).stdout, 60, f"the status says: {advice}")

    def test_member_move_makes_the_addresses_permanent(self, cluster, addresses):
        for node, address in addresses.items():
            member(cluster, "move", node, "--address", address)
        assert {node: row["address"] for node, row in members(cluster).items()} == addresses
        assert "is the address of node 2" in member(cluster, "move", 1, "--address", addresses[2], code=1)
        restart_nodes(cluster)
        cluster.until_ready()
        assert "member move" not in cluster.run("status", code=None).stdout
        assert cluster.post("move-2").status == 200
        assert event_ids(cluster) == ["move-0", "move-1", "move-2"]
