#!/usr/bin/env python3
"""The index of three nodes under expiry: rows leave, ids are new again, and erasures still agree."""

from __future__ import annotations

import sys
from typing import Any

from support.expiry import ExpiryCluster, expiry_cluster
from support.harness import Suite
from support.stored_files import holding
from support.wire import equal, holds

OLD: list[str] = [f"expiring-{number}" for number in range(3_000)]


def index_bytes(cluster: ExpiryCluster, node: int) -> int:
    return sum(size for name, size in cluster.sizes(node).items() if ".index" in name)


def outcomes(receipts: list[Any]) -> list[tuple[int, bool]]:
    return [(receipt["data"]["revision"], receipt["data"]["duplicate"]) for receipt in receipts]


def fill(cluster: ExpiryCluster) -> None:
    """Old events, of which one is held, one was held, and two have a recent second revision."""
    cluster.post("revised", "erased", "held")
    for start in range(0, len(OLD), 250):
        cluster.post(*OLD[start : start + 250])
    cluster.command("hold", "add", "held", "--reason", "court")
    cluster.command("hold", "add", OLD[7], "--reason", "court")
    cluster.command("hold", "remove", OLD[7])
    cluster.advance(10)
    cluster.post("revised", "erased", script_name="second")
    cluster.seal()


def check_shrinking(cluster: ExpiryCluster) -> None:
    before: int = index_bytes(cluster, 1)
    cluster.kill(3)
    cluster.await_ready()
    cluster.expire(5)
    cluster.start(3)
    cluster.post("later")
    cluster.seal()
    cluster.await_settled()
    for node in cluster.nodes:
        after: int = index_bytes(cluster, node)
        holds(after * 4 < before, f"node {node} has {after} of {before} bytes of index left")
        equal(holding(cluster.data(node), b"expiring-"), [], f"the files of node {node} with an expired id")


def check_posts(cluster: ExpiryCluster, expired: str) -> None:
    receipts: list[Any] = cluster.post(expired, "revised", "held")
    equal(outcomes(receipts), [(1, False), (1, True), (1, True)], "the revisions and duplicates")


def check_erasure(cluster: ExpiryCluster) -> None:
    cluster.command("erase", "erased", "--reason", "asked for", "--wait")
    # Each SEAL makes the nodes compare their states.
    for number in range(2):
        cluster.post(f"after-{number}")
        cluster.seal()
    cluster.await_ready()
    holds("erased" not in cluster.ids(), "the erased event is still replayed")


def check_rebuilding(cluster: ExpiryCluster) -> None:
    for node in cluster.nodes:
        cluster.kill(node)
        for table in cluster.data(node).glob("*.index"):
            table.unlink()
    cluster.restart()
    check_posts(cluster, OLD[1])


def main() -> int:
    suite: Suite = Suite()
    with expiry_cluster(3) as cluster:
        fill(cluster)
        with suite.check("the index shrinks on all nodes, also on one that was away"):
            check_shrinking(cluster)
        with suite.check("an expired event is new again, and kept ones are duplicates"):
            check_posts(cluster, OLD[0])
        with suite.check("all nodes erase the same events of an id whose first revision is a stub"):
            check_erasure(cluster)
        with suite.check("an index that is rebuilt from merged segments gives the same results"):
            check_rebuilding(cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
