#!/usr/bin/env python3
"""One node's files are edited while nothing is posted: it repairs them, and the log records that once."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

from support import altered_nodes as altered
from support.altered_nodes import Row
from support.files import flip, holds_text
from support.harness import Cluster, Suite, until
from support.mutations import edit_record
from support.operations import daybook
from support.ports import allocate
from support.wire import CREATE, ask, bearer, equal, event, holds, post

PORT = allocate(10)
# The polynomial of CRC-32C: bytes that differ by it have the same checksum.
POLYNOMIAL = 0x105EC76F1.to_bytes(16, "little")


def until_recorded(cluster: Cluster, node: int, sequence: int, kind: str) -> Row:
    """The difference in the record of the node's repair."""

    def found() -> list[Row]:
        repairs = altered.records(cluster, "nodes/repair")
        return [row for row in repairs if row["differences"][0]["sequence"] == sequence]

    (repair,) = until(found, 60, "the repair is recorded", 0.3)
    difference: Row = repair["differences"][0]
    equal((repair["node"], repair["count"], difference["kind"]), (node, 1, kind), "the record")
    holds(difference["found"] != difference["expected"], f"both hashes: {difference}")
    cluster.until_equal()
    return difference


def signed(cluster: Cluster) -> int:
    return int(min(node.get("signed_events", 0) for node in cluster.view().values()))


def leaves(cluster: Cluster) -> int:
    return int(min(node.get("tree_events", 0) for node in cluster.view().values()))


def follower(cluster: Cluster) -> int:
    return int(cluster.leader()) % 3 + 1


@contextlib.contextmanager
def paused(cluster: Cluster, node: int) -> Iterator[None]:
    pid = cluster.pid(node)
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def tree_repairs(cluster: Cluster) -> list[tuple[int, int, str]]:
    """Node, sequence and right hash of each recorded difference in tree files."""
    return sorted(
        (row["node"], difference["sequence"], difference["expected"])
        for row in altered.records(cluster, "nodes/repair")
        for difference in row["differences"]
        if difference["kind"] == "tree"
    )


def check_tree_files(cluster: Cluster) -> None:
    until(lambda: leaves(cluster) > 300, 60, "all trees have the events")
    paths = [Path(cluster.data(node)) / "tree.0" for node in (1, 2, 3)]
    good = paths[0].read_bytes()[: 300 * 32]
    for path in paths:
        flip(path, 10 * 32)

    def is_repaired() -> bool:
        tile = ask(PORT, "GET", "/tlog/tile/0/000.p/20", headers=bearer(cluster.token))
        holds(tile.status != 200 or tile.body == good[: 20 * 32], "a wrong partial tile was served")
        return all(path.read_bytes().startswith(good) for path in paths)

    until(is_repaired, 60, "the files are repaired")
    flip(paths[0], 11 * 32)
    until(lambda: paths[0].read_bytes().startswith(good), 60, "the scrubber repairs it unasked")
    for node in (1, 2, 3):
        holds("the tree's files are damaged" in cluster.log(node), cluster.log(node))
    until(lambda: len(tree_repairs(cluster)) == 4, 60, "the repairs are recorded", 0.3)
    cluster.kill(2)
    flip(paths[1], 299 * 32)
    cluster.restart(2)
    until(lambda: len(tree_repairs(cluster)) == 5, 60, "the repair at a start is recorded", 0.3)
    wrong = [(1, 10), (1, 11), (2, 10), (2, 299), (3, 10)]
    expected = [(node, leaf, good[leaf * 32 :][:32].hex()) for node, leaf in wrong]
    equal(tree_repairs(cluster), expected, "the records")
    cluster.kill(3)
    os.truncate(paths[2], 100 * 32)
    cluster.restart(3)
    until(lambda: paths[2].read_bytes().startswith(good), 60, "a short file is rebuilt")


def check_open_segment(cluster: Cluster) -> None:
    receipt = post(PORT, CREATE, event("recent", token=cluster.token)).json["data"]
    sequence, salt = receipt["sequence"], bytes.fromhex(receipt["salt"])
    until(lambda: signed(cluster) > sequence, 60, "it is signed")
    node = cluster.leader()
    until(lambda: cluster.view()[node].get("tree_events", 0) > sequence, 60, "it is in the leader's tree")
    path = max(Path(cluster.data(node)).glob("0*.segment"))
    with path.open("r+b") as file:
        file.seek(file.read().index(salt))
        file.write(bytes(one ^ other for one, other in zip(salt, POLYNOMIAL, strict=True)))
    # The node rebuilds its tree, and so gets the edited leaf.
    flip(path.with_name("tree.0"), sequence * 32)
    difference = until_recorded(cluster, node, sequence, "content")
    equal(difference["expected"], receipt["leaf_hash"], "the right leaf")


def until_repaired(cluster: Cluster, nodes: list[int], sequence: int) -> None:
    """Each of the nodes has a notification and a record of its repair, and none has the edit."""

    def told() -> list[str]:
        rows = altered.notifications(cluster, "files-repaired")
        return sorted(row["reason"][:6] for row in rows if row["sequence"] == sequence)

    until(lambda: told() == [f"node {node}" for node in sorted(nodes)], 60, "the repairs are told", 0.3)
    repairs = altered.records(cluster, "nodes/repair")
    found = [row["node"] for row in repairs if row["differences"][0]["sequence"] == sequence]
    equal(sorted(found), sorted(nodes), "the records")
    for node in (1, 2, 3):
        until(lambda node=node: not holds_text(cluster.data(node), "paid 999"), 60, "the edit is gone")


def ahead_of_scrubber(suite: Suite) -> None:
    """The scrubber has its default period, so something else meets the edits."""
    with Cluster(PORT, suite=suite) as cluster:
        sequences = [receipt["sequence"] for receipt in altered.compacted_events(cluster, (1, 2, 3))]
        until(lambda: leaves(cluster) > 300, 60, "all trees have the events")
        with suite.check("a read meets an edit"):
            node = cluster.leader()
            edit_record(Path(cluster.data(node)), sequences[1], altered.pay_more)
            holds("paid 999" not in daybook(cluster, "replay"), "the edit is served")
            until_repaired(cluster, [node], sequences[1])
        with suite.check("an erasure meets the same edit on both followers, and does not spread it"):
            followers = [node for node in (1, 2, 3) if node != cluster.leader()]
            for node in followers:
                edit_record(Path(cluster.data(node)), sequences[2], altered.pay_more)
            daybook(cluster, "erase", "invoice-30", "--reason", "test", "--wait")
            cluster.until_equal()
            holds("paid 999" not in daybook(cluster, "replay"), "the edit is served")
            until_repaired(cluster, followers, sequences[2])
        with suite.check("fetched outputs replace a segment that was edited with its manifest"):
            node = follower(cluster)
            cluster.kill(node)
            edit_record(Path(cluster.data(node)), sequences[3], altered.pay_more)
            cluster.restart(node)
            daybook(cluster, "erase", "invoice-31", "--reason", "test", "--wait")
            until_repaired(cluster, [node], sequences[3])


def main() -> int:
    suite = Suite()
    ahead_of_scrubber(suite)
    altered.scrub_often()
    with Cluster(PORT, suite=suite) as cluster:
        receipts = altered.compacted_events(cluster, (1, 2, 3))
        sequences = [receipt["sequence"] for receipt in receipts]
        until(lambda: leaves(cluster) > 300, 60, "all trees have the events")
        with suite.check("an event and the manifest are edited under a running leader"):
            node = cluster.leader()
            # Paused, so that the scrubber meets the whole edit and no half-written file.
            with paused(cluster, node):
                edit_record(Path(cluster.data(node)), sequences[1], altered.pay_more)
            until_recorded(cluster, node, sequences[1], "content")
            holds(not holds_text(cluster.data(node), "paid 999"), "the edit is still there")
        with suite.check("an event and the manifest are edited on a stopped node"):
            node = follower(cluster)
            altered.forge(cluster, (node,), sequences[2], altered.pay_more)
            difference = until_recorded(cluster, node, sequences[2], "content")
            equal(difference["expected"], receipts[2]["leaf_hash"], "the right leaf")
            holds(not holds_text(cluster.data(node), "paid 999"), "the edit is still there")
        with suite.check("an event is replaced by a stub with its leaf"):
            node = follower(cluster)
            altered.forge(cluster, (node,), sequences[3], altered.hide(sequences[3]))
            until_recorded(cluster, node, sequences[3], "removed")
        with suite.check("a flipped bit in tree files is never served, and is repaired and recorded"):
            check_tree_files(cluster)
        with suite.check("a leader whose rebuilt tree differs is repaired without a post"):
            check_open_segment(cluster)
        with suite.check("each repair has one event and one notification, also after restarts"):
            cluster.run("stop")
            cluster.start()
            daybook(cluster, "erase", "invoice-3", "--reason", "test", "--wait")
            told = [row["sequence"] for row in altered.notifications(cluster, "files-repaired")]
            recorded = [row["differences"][0]["sequence"] for row in altered.records(cluster, "nodes/repair")]
            equal(sorted(told), sorted(recorded), "the notifications")
            equal((recorded[:3], len(recorded)), (sequences[1:4], 9), "the repairs")
            holds("ALTERED" not in daybook(cluster, "status"), "an alarm is left")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
