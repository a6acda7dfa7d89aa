"""An erasure that a node misses: the commands name the node, and no gateway reads from it."""

import json
import os
import subprocess
import time
from pathlib import Path

import pytest
from support.cluster import TIMEOUT
from support.files import holds_text
from support.harness import until
from support.lines import LinedCluster
from support.signed_backups import FREQUENT_CHECKPOINTS

SECRET = "the-secret-note"
ERASE = ("erase", "secret", "--reason", "request", "--wait")
TARGETS = (
    "/v1/events/secret?after=0",
    "/v1/events/secret?stale=true",
    "/v1/events?after=0",
    "/v1/events?stale=true",
    "/v1/events?stale=true&search.term=secret",
    "/v1/export",
)


def reached(cluster):
    return [row["id"] for row in cluster.status()["nodes"] if row["reachable"]]


def names_node_one(report):
    assert report.get("unchecked_nodes") == [1]
    assert report.get("checked_nodes") == [2, 3]


@pytest.fixture(scope="class")
def cluster(start_cluster):
    """Node 1 has the event, and is cut off from all others."""
    cluster = start_cluster(LinedCluster, flags=FREQUENT_CHECKPOINTS)
    cluster.make_leader(2)
    assert cluster.post("secret", notes=[SECRET]).status == 200
    cluster.until_equal()
    until(lambda: holds_text(cluster.data(1), SECRET), 60, "node 1 has the event")
    cluster.isolate(1)
    until(lambda: reached(cluster) == [2, 3], 60, "the gateway misses node 1")
    return cluster


def until_waiting(erasure):
    until(lambda: "node 1 still has its old files" in erasure.said(), 60, "the command names node 1")


def final_report(erasure):
    return json.loads(erasure.process.communicate(timeout=TIMEOUT)[0])


@pytest.fixture(scope="class")
def waiting(cluster):
    """An erasure that waits for node 1, which only the gateway reaches."""
    cluster.heal("a", (2, 3))
    until(lambda: reached(cluster) == [1, 2, 3], 60, "the gateway reaches all nodes")
    cluster.until_ready()
    with cluster.spawn(*ERASE, "--json", stdout=subprocess.PIPE) as erasure:
        yield erasure


class TestErasureThatANodeMisses:
    def test_erase_wait_names_the_silent_node_and_exits_with_3(self, cluster):
        told = cluster.run(*ERASE, code=3).stdout
        assert [node for node in (1, 2, 3) if holds_text(cluster.data(node), SECRET)] == [1]
        assert "node 1 does not answer and may still have the bytes" in told, told

    def test_its_json_and_the_file_beside_its_receipt_name_the_node(self, cluster):
        receipt = os.path.join(cluster.directory, "receipt.tar")
        names_node_one(cluster.run(*ERASE, "--json", "--receipt", receipt, code=3).json)
        names_node_one(json.loads(Path(receipt + ".nodes.json").read_text(encoding="utf-8")))

    def test_an_erasure_by_search_of_a_hidden_event_names_the_node(self, cluster):
        search = ("erase", "--search", SECRET, "--at-most", "1", "--reason", "request", "--wait")
        told = cluster.run(*search, code=3).stdout
        assert "erased 0" in told and "node 1 does not answer" in told, told
        names_node_one(cluster.run(*search, "--json", code=3).json)

    def test_compact_wait_names_the_node(self, cluster):
        names_node_one(cluster.run("compact", "--wait", "--json").json)

    def test_no_read_returns_the_event_from_that_node(self, cluster):
        """No read returns the event while the gateway reaches the node that has it."""
        cluster.heal("a", 1)
        until(lambda: reached(cluster) == [1, 2, 3], 60, "the gateway reaches node 1")
        for target in TARGETS:
            response = cluster.ask("GET", target, token=cluster.token)
            assert response.status in (200, 404), f"{target}: {response.status}"
            assert SECRET.encode() not in response.body, f"{target} has the event"

    def test_a_stale_read_is_refused_when_only_that_node_is_left(self, cluster):
        cluster.cut("a", (2, 3))
        until(lambda: reached(cluster) == [1], 60, "the gateway reaches only node 1")
        assert cluster.ask("GET", TARGETS[1], token=cluster.token).status == 503

    def test_erase_wait_waits_for_a_node_that_is_cut_off_from_the_leader(self, waiting):
        until_waiting(waiting)

    def test_erase_wait_outlasts_a_restart_of_that_node_and_checks_it(self, cluster, waiting):
        cluster.kill(1)
        until(lambda: reached(cluster) == [2, 3], 60, "the gateway misses node 1")
        # Long enough for the command to see it too.
        time.sleep(1)
        cluster.heal()
        cluster.start(1)
        assert final_report(waiting)["checked_nodes"] == [1, 2, 3]
        assert not holds_text(cluster.data(1), SECRET)

    def test_erase_wait_names_a_node_that_is_removed_meanwhile(self, cluster):
        cluster.make_leader(2)
        cluster.cut(1, (2, 3))
        until(lambda: cluster.post("another").status == 200, 60, "the post")
        words = ("erase", "another", "--reason", "request", "--wait", "--json")
        with cluster.spawn(*words, stdout=subprocess.PIPE) as erasure:
            until_waiting(erasure)
            until(
                lambda: cluster.run("member", "remove", "1", code=None).returncode == 0,
                60,
                "node 1 is removed",
            )
            names_node_one(final_report(erasure))
