"""One node's files are edited while nothing is posted: it repairs them, and the log records that once."""

import os

import pytest
from support import altered_nodes as altered
from support.files import flip, holds_text
from support.harness import until
from support.mutations import edit_record
from support.outages import follower, followers, paused, until_said

# The polynomial of CRC-32C: bytes that differ by it have the same checksum.
POLYNOMIAL = 0x105EC76F1.to_bytes(16, "little")


def least(cluster, figure):
    return min(row.get(figure, 0) for row in cluster.view().values())


@pytest.fixture(scope="class")
def receipts(cluster):
    """Of events in a compacted segment, which are in the trees of all nodes."""
    found = altered.compacted_events(cluster, (1, 2, 3))
    until(lambda: least(cluster, "tree_events") > 300, 60, "all trees have the events")
    return found


@pytest.fixture(scope="class")
def sequences(receipts):
    return [receipt["sequence"] for receipt in receipts]


def until_repaired(cluster, nodes, sequence):
    """Each of the nodes has a notification and a record of its repair, and none has the edit."""

    def told():
        rows = altered.notifications(cluster, "files-repaired")
        return sorted(row["reason"][:6] for row in rows if row["sequence"] == sequence)

    until(lambda: told() == [f"node {node}" for node in sorted(nodes)], 60, "the repairs are told", 0.3)
    repairs = altered.records(cluster, "nodes/repair")
    found = [row["node"] for row in repairs if row["differences"][0]["sequence"] == sequence]
    assert sorted(found) == sorted(nodes)
    for node in (1, 2, 3):
        until(lambda node=node: not holds_text(cluster.data(node), "paid 999"), 60, "the edit is gone")


class TestAheadOfTheScrubber:
    """The scrubber has its default period, so something else meets the edits."""

    def test_a_read_meets_an_edit(self, cluster, sequences):
        node = cluster.leader()
        edit_record(cluster.data(node), sequences[1], altered.pay_more)
        assert "paid 999" not in cluster.run("replay").stdout
        until_repaired(cluster, [node], sequences[1])

    def test_an_erasure_meets_the_same_edit_on_both_followers_and_does_not_spread_it(
        self, cluster, sequences
    ):
        nodes = followers(cluster)
        for node in nodes:
            edit_record(cluster.data(node), sequences[2], altered.pay_more)
        cluster.run("erase", "invoice-30", "--reason", "test", "--wait")
        cluster.until_equal()
        assert "paid 999" not in cluster.run("replay").stdout
        until_repaired(cluster, nodes, sequences[2])

    def test_fetched_outputs_replace_a_segment_that_was_edited_with_its_manifest(self, cluster, sequences):
        node = follower(cluster)
        cluster.kill(node)
        edit_record(cluster.data(node), sequences[3], altered.pay_more)
        cluster.restart(node)
        cluster.run("erase", "invoice-31", "--reason", "test", "--wait")
        until_repaired(cluster, [node], sequences[3])


def until_recorded(cluster, node, sequence, kind):
    """The difference in the record of the node's repair."""

    def found():
        repairs = altered.records(cluster, "nodes/repair")
        return [row for row in repairs if row["differences"][0]["sequence"] == sequence]

    (repair,) = until(found, 60, f"the repair of event {sequence} is recorded", 0.3)
    difference = repair["differences"][0]
    assert (repair["node"], repair["count"], difference["kind"]) == (node, 1, kind)
    assert difference["found"] != difference["expected"]
    cluster.until_equal()
    return difference


def tree_repairs(cluster):
    """Node, sequence and right hash of each recorded difference in tree files."""
    return sorted(
        (row["node"], difference["sequence"], difference["expected"])
        for row in altered.records(cluster, "nodes/repair")
        for difference in row["differences"]
        if difference["kind"] == "tree"
    )


@pytest.mark.cluster(environment=altered.SCRUB_OFTEN)
class TestScrubber:
    def test_an_edit_with_the_manifest_under_a_running_leader_is_repaired(self, cluster, sequences):
        node = cluster.leader()
        # Paused, so that the scrubber meets the whole edit and no half-written file.
        with paused(cluster, node):
            edit_record(cluster.data(node), sequences[1], altered.pay_more)
        until_recorded(cluster, node, sequences[1], "content")
        assert not holds_text(cluster.data(node), "paid 999")

    def test_an_edit_with_the_manifest_on_a_stopped_node_is_repaired(self, cluster, receipts, sequences):
        node = follower(cluster)
        altered.forge(cluster, (node,), sequences[2], altered.pay_more)
        difference = until_recorded(cluster, node, sequences[2], "content")
        assert difference["expected"] == receipts[2]["leaf_hash"]
        assert not altered.holds_in_use(cluster, node, b"paid 999")
        assert holds_text(max(cluster.data(node).glob("set-aside-*")), "paid 999")

    def test_an_event_that_was_replaced_by_a_stub_with_its_leaf_is_repaired(self, cluster, sequences):
        node = follower(cluster)
        altered.forge(cluster, (node,), sequences[3], altered.hide(sequences[3]))
        until_recorded(cluster, node, sequences[3], "removed")

    def test_a_flipped_bit_in_tree_files_is_never_served_and_is_repaired_and_recorded(self, cluster):
        until(lambda: least(cluster, "tree_events") > 300, 60, "all trees have the events")
        paths = [cluster.data(node) / "tree.0" for node in (1, 2, 3)]
        good = paths[0].read_bytes()[: 300 * 32]
        for path in paths:
            flip(path, 10 * 32)

        def is_repaired():
            tile = cluster.ask("GET", "/tlog/tile/0/000.p/20", token=cluster.token)
            assert tile.status != 200 or tile.body == good[: 20 * 32], "a wrong partial tile was served"
            return all(path.read_bytes().startswith(good) for path in paths)

        until(is_repaired, 60, "the files are repaired")
        flip(paths[0], 11 * 32)
        until(lambda: paths[0].read_bytes().startswith(good), 60, "the scrubber repairs it unasked")
        for node in (1, 2, 3):
            until_said(cluster, node, "the tree's files are damaged")
        until(lambda: len(tree_repairs(cluster)) == 4, 60, "the repairs are recorded", 0.3)
        cluster.kill(2)
        flip(paths[1], 299 * 32)
        cluster.restart(2)
        until(lambda: len(tree_repairs(cluster)) == 5, 60, "the repair at a start is recorded", 0.3)
        wrong = [(1, 10), (1, 11), (2, 10), (2, 299), (3, 10)]
        assert tree_repairs(cluster) == [(node, leaf, good[leaf * 32 :][:32].hex()) for node, leaf in wrong]
        cluster.kill(3)
        os.truncate(paths[2], 100 * 32)
        cluster.restart(3)
        until(lambda: paths[2].read_bytes().startswith(good), 60, "a short file is rebuilt")

    def test_a_leader_whose_rebuilt_tree_differs_is_repaired_without_a_post(self, cluster):
        receipt = cluster.post("recent").json["data"]
        sequence, salt = receipt["sequence"], bytes.fromhex(receipt["salt"])
        until(lambda: least(cluster, "signed_events") > sequence, 60, "the event is signed")
        node = cluster.leader()
        until(lambda: cluster.view()[node].get("tree_events", 0) > sequence, 60, "it is in the leader's tree")
        path = max(cluster.data(node).glob("0*.segment"))
        with path.open("r+b") as file:
            file.seek(file.read().index(salt))
            file.write(bytes(one ^ other for one, other in zip(salt, POLYNOMIAL, strict=True)))
        # The node rebuilds its tree, and so gets the edited leaf.
        flip(path.with_name("tree.0"), sequence * 32)
        assert until_recorded(cluster, node, sequence, "content")["expected"] == receipt["leaf_hash"]

    def test_each_repair_has_one_event_and_one_notification_also_after_restarts(self, cluster, sequences):
        cluster.stop_all()
        cluster.start_all()
        # The stores that the repairs set aside keep the event.
        cluster.run("erase", "invoice-3", "--reason", "test", "--wait", code=3)
        told = [row["sequence"] for row in altered.notifications(cluster, "files-repaired")]
        recorded = [row["differences"][0]["sequence"] for row in altered.records(cluster, "nodes/repair")]
        assert sorted(told) == sorted(recorded)
        assert (recorded[:3], len(recorded)) == (sequences[1:4], 9)
        assert "has altered files" not in cluster.run("status").stdout
