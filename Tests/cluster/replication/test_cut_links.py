"""What `status`, `doctor` and the metrics say while links are cut or a node stalls."""

import json

import pytest
from support.harness import until
from support.lines import LinedCluster
from support.members import members
from support.outages import start_with_faults, until_posted
from support.wire import ask

# The leader stays, however busy the machine is.
OPTIONS = {"kind": LinedCluster, "flags": (), "election_ms": 2000}
UNREACHED = "node 1 leads, and this gateway does not reach it"

pytestmark = pytest.mark.cluster(**OPTIONS, gateways="ab")


def findings(cluster, name, to="a"):
    """Doctor's exit code and its findings by name, once `name` is among them."""

    def found():
        done = cluster.run("doctor", "--json", to=to, code=None)
        rows = {row["finding"]: row for row in done.json["findings"]}
        return (done.returncode, rows) if name in rows else None

    return until(found, 60, f"doctor finds {name}", 0.2)


def status_says(cluster, *lines, code=0, to="a"):
    def says():
        done = cluster.run("status", to=to, code=None)
        return done.returncode == code and all(line in done.output for line in lines)

    until(says, 60, f"status ends with {code} and says {lines}", 0.2)


def has_metrics(cluster, *samples, gateway="a"):
    def has():
        metrics = ask(cluster.gateway_port(gateway), "GET", "/metrics").body.decode()
        return set(samples) <= set(metrics.splitlines())

    until(has, 60, f"the metrics have {samples}", 0.2)


def reset(cluster):
    """Heals all lines, and lets node 1 lead."""
    cluster.heal()
    cluster.make_leader(1)
    until(
        lambda: all(row["reachable"] for gateway in "ab" for row in cluster.view(gateway).values()),
        60,
        "both gateways reach all nodes",
    )


def test_a_node_that_only_gateways_reach_is_reported_though_it_lacks_one_event(cluster):
    reset(cluster)
    cluster.cut(3, (1, 2))
    until_posted(cluster, "cut-off")
    code, found = findings(cluster, "node-cut-off")
    assert (code, found["node-cut-off"]["node"]) == (1, 3)
    assert "restart" not in found["node-cut-off"]["command"]
    assert "no confirmation" in found["node-cut-off"]["meaning"]
    status_says(
        cluster,
        "answers the gateway, but not the leader",
        "It is not heard by nodes 1 and 2",
        "does not survive the loss of node 1 or 2",
    )
    has_metrics(cluster, 'daybook_member_answers_leader{node="3"} 0', "daybook_cluster_survives_node_loss 0")


def test_a_one_way_cut_between_followers_makes_the_leader_indispensable(cluster):
    reset(cluster)
    status_says(cluster, "all nodes hear each other", "survives the loss of any one node")
    cluster.cut(2, 3, one_way=True)
    status_says(cluster, "Node 3 does not hear node 2.", "does not survive the loss of node 1\n")
    code, found = findings(cluster, "link-down")
    assert (code, found["link-down"]["problem"]) == (1, "Node 3 does not hear node 2.")
    has_metrics(
        cluster,
        'daybook_node_hears_peer{node="3",peer="2"} 0',
        'daybook_node_hears_peer{node="2",peer="3"} 1',
    )


class TestGateways:
    def test_a_gateway_that_misses_the_leader_names_it_and_status_turns_to_the_next(self, cluster):
        reset(cluster)
        # Each node keeps one gateway, so the leader has no reason to hand over.
        cluster.cut("b", 1)
        cluster.cut("a", (2, 3))
        status_says(cluster, "accepts events: node 1 leads", UNREACHED, to="ba")
        status_says(cluster, UNREACHED, code=3, to="b")
        has_metrics(cluster, "daybook_gateway_leader_unreached 1", gateway="b")

    def test_doctor_neither_calls_the_cluster_leaderless_nor_advises_a_restart(self, cluster):
        code, found = findings(cluster, "leader-unreached", to="b")
        assert code == 3
        assert "no-leader" not in found
        assert "systemctl restart" not in json.dumps(found)
        code, found = findings(cluster, "gateway-unready", to="ba")
        assert code == 1
        assert UNREACHED in found["gateway-unready"]["problem"]
        assert "systemctl restart" not in json.dumps(found)

    def test_a_further_gateway_that_misses_a_follower_is_reported(self, cluster):
        reset(cluster)
        cluster.cut("b", 3)
        _, found = findings(cluster, "gateway-misses-nodes", to="ab")
        assert f"{cluster.urls('b')} does not reach node 3" in found["gateway-misses-nodes"]["problem"]


def test_a_node_that_answers_and_stores_nothing_is_reported(cluster):
    reset(cluster)
    faults = start_with_faults(cluster, 3)
    reset(cluster)
    until_posted(cluster, "before-stall")
    until(lambda: members(cluster)[3]["lag_entries"] == 0, 60, "node 3 is level")
    faults.disk("hang")
    until_posted(cluster, "stall")
    code, found = findings(cluster, "node-stalled")
    assert (code, found["node-stalled"]["node"]) == (1, 3)
    status_says(cluster, "has made no progress for", "does not survive the loss of node 1 or 2")
    faults.clear()
    status_says(cluster, "survives the loss of any one node")


@pytest.mark.cluster(**OPTIONS, nodes=5)
def test_a_voter_that_misses_the_leader_is_no_successor(cluster):
    cluster.make_leader(2)
    # Node 2 keeps nodes 3 and 5. Without node 2, only node 4 has links to a majority.
    cluster.cut(1, (2, 3, 5))
    cluster.cut(2, 4)
    cluster.cut(3, 5)
    until_posted(cluster, "missed")
    status_says(cluster, "answers the gateway, but not the leader. It does not hear node")
    until(lambda: cluster.status()["critical_nodes"] == [2], 60, "node 2 is critical")
