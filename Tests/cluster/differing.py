#!/usr/bin/env python3
"""Somebody changes an event on one node and keeps its checksum right: the node names it and is repaired."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from support.harness import BINARY, Cluster, Suite, until
from support.load import Load
from support.operations import daybook
from support.ports import allocate
from support.signed_log import Log, remove_some
from support.stored_files import NO_COMPRESSION, holding
from support.wire import CREATE, ask, equal, event, holds, post, replay

PORT = allocate(10)
# The polynomial of CRC-32C: bytes that differ by it have the same checksum.
POLYNOMIAL = 0x105EC76F1.to_bytes(5, "little")


def target(cluster: Cluster, name: str) -> tuple[int, bytes]:
    """Sequence and salt of a new event."""
    receipt = post(PORT, CREATE, event(name, token=cluster.token)).json["data"]
    cluster.until_equal()
    return receipt["sequence"], bytes.fromhex(receipt["salt"])


def forge(cluster: Cluster, node: int, salt: bytes) -> None:
    """Changes the event in the files of a node, which then makes its tree from them."""
    forged = bytes(one ^ other for one, other in zip(salt, POLYNOMIAL.ljust(16, b"\0"), strict=True))
    folder = Path(cluster.data(node))
    until(lambda: any(salt in path.read_bytes() for path in folder.glob("0*.segment")), 60, "it is stored")
    cluster.kill(node)
    for path in folder.glob("*.segment"):
        path.write_bytes(path.read_bytes().replace(salt, forged))
    (folder / "tree").unlink(missing_ok=True)
    cluster.leader()
    cluster.restart(node)


def until_repaired(cluster: Cluster, node: int, sequence: int) -> None:
    until(lambda: cluster.view()[node].get("differed_from") == sequence, 60, "the node is back")
    holds(re.search(rf"not the majority's.*sequence\W+{sequence}\b", cluster.log(node)), cluster.log(node))


def main() -> int:
    os.environ["DAYBOOK_SEGMENT_BYTES"] = str(128 * 1024)
    # Compression would notice the edit and have it repaired, before the node makes its tree of it.
    os.environ.update(NO_COMPRESSION)
    # Peers notice without a new checkpoint.
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "3600"
    suite = Suite()
    with tempfile.TemporaryDirectory() as folder, Cluster(PORT, suite=suite) as cluster:
        log = Log(cluster, Path(folder))
        until(log.size, 60, "the first checkpoint")
        with suite.check("an event at the end of the log, while nothing is posted"):
            sequence, salt = target(cluster, "recent")
            forge(cluster, 3, salt)
            until_repaired(cluster, 3, sequence)
        with suite.check("an event in a compacted segment, while clients post"):
            log.post(range(6))
            sequence, salt = target(cluster, "old")
            remove_some(cluster)
            forge(cluster, 2, salt)
            with Load(PORT, cluster.token, "beside", clients=1) as load:
                until_repaired(cluster, 2, sequence)
                load.until_more(20)
        with suite.check("metrics and doctor tell of it"):
            metrics = ask(PORT, "GET", "/metrics").body.decode()
            equal(re.findall(r'daybook_node_differed\{node="(\d)"\} 1', metrics), ["2", "3"], "the nodes")
            to = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", f"{cluster.directory}/admin-token")
            said = subprocess.run([BINARY, "doctor", *to], capture_output=True, text=True, check=False).stdout
            holds(f"sequence {sequence}," in " ".join(said.split()), said)
        with suite.check("the repaired nodes alone have every event, and erase"):
            cluster.until_equal()
            rows = replay(PORT, cluster.admin_token, "resource=all")
            stored = {(row.get("unique_id"), row["sequence"]) for row in rows}
            holds(all((sent.unique_id, sent.sequence) in stored for sent in load.acknowledged), "lost events")
            cluster.kill(1)
            cluster.leader()
            for node in (2, 3):
                daybook(cluster, "transfer", str(node))
                equal(replay(PORT, cluster.admin_token, "resource=all")[: len(rows)], rows, "the events")
            daybook(cluster, "erase", "old", "--reason", "test", "--wait")
            cluster.run("stop")
            for node in (2, 3):
                equal(holding(cluster.data(node), salt[5:]), [], "files")
                words = [BINARY, "segment", "verify", "--data", cluster.data(node)]
                done = subprocess.run(words, capture_output=True, text=True, check=False)
                equal(done.returncode, 0, f"the exit code ({done.stdout})")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
