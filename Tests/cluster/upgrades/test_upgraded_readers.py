"""Resets, stops and `latest` among readers need the rules after 0.6.0. Until then they name the remedy, and the rest works."""

import pytest
from support import readers, releases
from support.cluster import GATEWAY
from support.harness import BINARY
from support.mixed_cluster import NEW, NODES, OLD, Mixed
from support.wire import event

pytestmark = pytest.mark.long_only

ORIGIN = releases.BY_VERSION["0.6.0"]
RESET = "/v1/subscriptions/reader/reset"
FIGURES = ("ended_at", "revisions_removed", "bytes_freed")


@pytest.fixture(scope="class")
def cluster(start_cluster):
    return start_cluster(Mixed, origin=ORIGIN)


def revise_and_compact(cluster, name, *flags):
    cluster.append([event(name, notes=[turn]) for turn in range(2)], cluster.token)
    cluster.run("compact", "--wait", *flags)


def runs(cluster):
    return cluster.run("compaction", "list", "--json").json["runs"]


def check_refusals(cluster):
    position = readers.subscription(cluster, "reader")["next_sequence"]
    for response in (
        cluster.ask("POST", RESET, {"from": 0}, cluster.token),
        cluster.ask("POST", "/v1/compactions/stop"),
    ):
        assert response.status == 503, response.body
        assert b"upgrade-unfinished" in response.body and b"daybook upgrade finish" in response.body
    for words in ("subscription reset planoorder/reader --from 0", "compaction stop", "compact", "compact --policy latest:1"):
        done = cluster.run(*words.split(), code=None)
        assert done.returncode != 0 and "daybook upgrade finish" in done.stderr, done.output
    assert readers.subscription(cluster, "reader")["next_sequence"] == position


def check_reads(cluster, name):
    """A time, a dry run and a reader by command need no new rules."""
    (receipt,) = cluster.append([event(name)], cluster.token)
    when = receipt["recorded_at"]
    assert [row["unique_id"] for row in cluster.run("replay", "--from", when).rows] == [name]
    assert (
        cluster.run("replay", "--subscription", "reader", token=cluster.token).rows[-1]["unique_id"] == name
    )
    answer = cluster.call("POST", RESET, {"from": when, "dry_run": True}, token=cluster.token)
    assert (answer["next_sequence"], answer["read_again"]) == (receipt["sequence"], 1)
    assert "daybook upgrade finish" in answer["hint"]


class TestUpgrade:
    def test_the_old_release_has_a_subscription_and_two_runs(self, cluster):
        cluster.request("POST", "/v1/subscriptions", {"name": "reader"})
        for name in ("first", "second"):
            revise_and_compact(cluster, name)

    def test_a_new_gateway_before_old_nodes_refuses_with_the_remedy(self, cluster):
        cluster.change(GATEWAY, NEW)
        cluster.binaries["cli"] = BINARY
        check_refusals(cluster)
        check_reads(cluster, "before-old-nodes")

    def test_so_does_a_new_leader_among_old_nodes(self, cluster):
        cluster.change(cluster.follower(), NEW)
        cluster.lead(NEW)
        check_refusals(cluster)
        check_reads(cluster, "among-old-nodes")
        revise_and_compact(cluster, "third", "--policy", "newer-than:1")
        cluster.until_same_files()

    def test_new_nodes_refuse_until_finish_and_list_old_runs_with_dashes(self, cluster):
        for node in cluster.nodes_of(OLD):
            cluster.change(node, NEW)
        cluster.until_equal(NODES)
        check_refusals(cluster)
        listed = runs(cluster)
        assert [run["result"] for run in listed] == ["completed", None, None]
        assert {run[name] for run in listed for name in FIGURES} == {None}
        assert cluster.run("compaction", "list").stdout.splitlines()[-1].split().count("-") >= 3

    def test_after_finish_they_work_and_new_runs_have_figures(self, cluster):
        cluster.finish()
        assert "hint" not in cluster.call("POST", RESET, {"from": 0, "dry_run": True}, token=cluster.token)
        cluster.run("subscription", "reset", "planoorder/reader", "--from", "0")
        rows = cluster.run("replay", "--subscription", "reader", token=cluster.token).rows
        assert rows == cluster.replay(token=cluster.token)
        assert "no-compaction" in cluster.run("compaction", "stop", code=1).stderr
        revise_and_compact(cluster, "fourth")
        listed = [(run["result"], run["revisions_removed"]) for run in runs(cluster)]
        # The reader has read the outdated revision of "third", but not that of "fourth".
        assert listed == [("completed", 1), *[(None, None)] * 3]
        cluster.until_same_files()
