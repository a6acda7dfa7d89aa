#!/usr/bin/env python3
"""Edits that no majority can repair: status, doctor and a notification say so, and no good copy is lost."""

from __future__ import annotations

import re
import shutil
import sys
import tempfile
from pathlib import Path

from support import altered_nodes as altered
from support.files import holds_text
from support.harness import Cluster, Suite, until
from support.mutations import edit_record
from support.operations import append, daybook
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds

PORT = allocate(10)


def expect_alarm(cluster: Cluster, node: int, words: str, is_readable: bool = True) -> None:
    """Everything that an operator looks at names the node and has the `words`."""

    def is_notified() -> bool:
        reasons = [row["reason"] for row in altered.notifications(cluster, "files-altered")]
        return any(reason.startswith(f"node {node}") and words in reason for reason in reasons)

    until(is_notified, 60, "a notification tells of it", 0.3)
    until(lambda: words in cluster.view()[node].get("alteration", ""), 60, "the node's status has it")
    holds(re.search(f"node {node} has ALTERED FILES.*{words}", daybook(cluster, "status")), "daybook status")
    holds(f'daybook_node_altered{{node="{node}"}} 1' in ask(PORT, "GET", "/metrics").body.decode(), "metrics")
    if is_readable:
        holds(any(row["node"] == node for row in altered.records(cluster, "nodes/alarm")), "no event")
    holds("files-altered" in altered.doctor(cluster), "doctor")


def one_node(suite: Suite, folder: Path) -> None:
    with Cluster(PORT, topology="one", suite=suite) as cluster:
        sequence = altered.compacted_events(cluster, (1,))[5]["sequence"]
        data = Path(cluster.data(1))
        cluster.kill(1)
        shutil.copytree(data, folder / "good")
        cluster.restart(1)
        with suite.check("one node: an edited event"):
            altered.forge(cluster, (1,), sequence, altered.pay_more)
            proof = ask(PORT, "GET", f"/tlog/proof?sequence={sequence}", headers=bearer(cluster.token))
            holds(proof.status != 200, "the edit has a proof")
            expect_alarm(cluster, 1, f"event {sequence} was changed")
        with suite.check("one node: a stub without a removal record"):
            cluster.kill(1)
            shutil.rmtree(data)
            shutil.copytree(folder / "good", data)
            cluster.run("stop")
            cluster.start()
            altered.forge(cluster, (1,), sequence, altered.hide(sequence))
            expect_alarm(cluster, 1, "no removal record")


def three_nodes(suite: Suite) -> None:
    with Cluster(PORT, suite=suite) as cluster:
        receipts = altered.compacted_events(cluster, (1, 2, 3))
        with suite.check("two of three nodes hide an event: the third keeps it"):
            sequence = receipts[123]["sequence"]
            altered.forge(cluster, (1, 2), sequence, altered.hide(sequence))
            for node in (1, 2):
                expect_alarm(cluster, node, "")
            holds(holds_text(cluster.data(3), "invoice-123"), "the last copy is gone")
        with suite.check("all nodes have the same edited event: they say so, and go on"):
            sequence = receipts[7]["sequence"]
            altered.forge(cluster, (1, 2, 3), sequence, altered.pay_more)
            for node in (1, 2, 3):
                expect_alarm(cluster, node, f"event {sequence} was changed")
            equal(altered.records(cluster, "nodes/repair"), [], "repairs")


def compacted_alone(suite: Suite) -> None:
    """Only the compaction can meet these edits: the scrubber has its default period."""
    for is_running in (True, False):
        what = "a stub forged under a running node" if is_running else "an event edited with the manifest"
        with (
            Cluster(PORT, topology="one", suite=suite) as cluster,
            suite.check(f"no compaction takes {what}"),
        ):
            sequence = altered.compacted_events(cluster, (1,))[5]["sequence"]
            append(cluster, [event("invoice-9", notes=["paid 201"])])
            if is_running:
                edit_record(Path(cluster.data(1)), sequence, altered.hide(sequence))
            else:
                altered.forge(cluster, (1,), sequence, altered.pay_more)
            daybook(cluster, "compact")
            until(lambda c=cluster: "takes no part in a compaction" in c.log(1), 60, "the compaction fails")
            expect_alarm(cluster, 1, "was changed", is_readable=not is_running)


def fetched(suite: Suite) -> None:
    with (
        Cluster(PORT, suite=suite) as cluster,
        suite.check("a node refuses outputs that its tree contradicts"),
    ):
        sequence = altered.compacted_events(cluster, (1, 2, 3))[5]["sequence"]
        cluster.kill(3)
        cluster.leader()
        daybook(cluster, "erase", "invoice-30", "--reason", "test", "--wait")
        altered.forge(cluster, (1, 2), sequence, altered.pay_more)
        cluster.run("restart", "3", "--no-wait")
        until(lambda: "contradict the tree: keeps its own" in cluster.log(3), 60, "node 3 refuses them", 0.3)
        holds(not holds_text(cluster.data(3), "paid 999"), "it has the edit")
        until(lambda: "node 3 has ALTERED FILES" in daybook(cluster, "status"), 60, "the alarm", 0.3)


def main() -> int:
    suite = Suite()
    compacted_alone(suite)
    fetched(suite)
    altered.scrub_often()
    with tempfile.TemporaryDirectory() as folder:
        one_node(suite, Path(folder))
    three_nodes(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
