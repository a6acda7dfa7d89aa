"""Somebody changes an event on one node and keeps its checksum right: the node names it and is repaired."""

import re
from types import SimpleNamespace

import pytest
from support.altered_nodes import holds_in_use, records
from support.cluster import SMALL_SEGMENTS
from support.harness import until
from support.load import Load
from support.signed_log import Log, remove_some
from support.stored_files import NO_COMPRESSION, holding
from support.wire import ask

# The polynomial of CRC-32C: bytes that differ by it have the same checksum.
POLYNOMIAL = 0x105EC76F1.to_bytes(16, "little")
ENVIRONMENT = {
    # Compression would notice the edit and have it repaired, before the node makes its tree of it.
    **NO_COMPRESSION,
    # Peers notice without a new checkpoint.
    "DAYBOOK_CHECKPOINT_EVERY_S": "3600",
}


def new_event(cluster, name):
    """Its sequence, its salt, and another salt that gives the same checksum."""
    receipt = cluster.post(name).json["data"]
    cluster.until_equal()
    salt = bytes.fromhex(receipt["salt"])
    forged = bytes(one ^ other for one, other in zip(salt, POLYNOMIAL, strict=True))
    return SimpleNamespace(sequence=receipt["sequence"], salt=salt, forged=forged)


def forge(cluster, node, target):
    """Changes the event in the files of a node, which then makes its tree from them."""
    folder = cluster.data(node)
    until(
        lambda: any(name.endswith(".segment") for name in holding(folder, target.salt)),
        60,
        f"node {node} has stored the event",
    )
    cluster.kill(node)
    for path in folder.glob("*.segment"):
        path.write_bytes(path.read_bytes().replace(target.salt, target.forged))
    (folder / "tree").unlink(missing_ok=True)
    cluster.leader()
    cluster.restart(node)


def until_repaired(cluster, node, target):
    """The node replaces its log if peers notice first, and mends the segment if its own audit does.

    The two log different lines, and leave the same status, record and files.
    """

    def is_recorded():
        repairs = [row for row in records(cluster, "nodes/repair") if row["node"] == node]
        return target.sequence in [found["sequence"] for row in repairs for found in row["differences"]]

    what = f"event {target.sequence} of node {node}"
    until(
        lambda: cluster.view()[node].get("differed_from") == target.sequence, 60, f"the status names {what}"
    )
    until(is_recorded, 60, f"the repair of {what} is recorded", 0.3)
    until(lambda: not holds_in_use(cluster, node, target.forged), 60, f"the edit of {what} is gone", 0.1)
    line = re.compile(rf"(not the majority's|altered files are repaired).*sequence={target.sequence}\b")
    until(lambda: line.search(cluster.log(node)), 60, f"the node's log names {what}")


@pytest.fixture(scope="class")
def log(cluster, scratch):
    log = Log(cluster, scratch)
    until(log.size, 60, "the first checkpoint")
    return log


@pytest.fixture(scope="class")
def old(cluster, log):
    """An event in a compacted segment."""
    log.post(range(6))
    target = new_event(cluster, "old")
    # The earlier repair has left a set-aside store.
    remove_some(cluster, erasure_code=3)
    return target


@pytest.fixture(scope="class")
def acknowledged():
    return []


@pytest.mark.cluster(flags=SMALL_SEGMENTS, environment=ENVIRONMENT)
class TestEditsWithRightChecksums:
    def test_an_event_at_the_end_of_an_idle_log_is_repaired(self, cluster, log):
        recent = new_event(cluster, "recent")
        forge(cluster, 3, recent)
        until_repaired(cluster, 3, recent)

    def test_an_event_in_a_compacted_segment_is_repaired_while_clients_post(self, cluster, old, acknowledged):
        forge(cluster, 2, old)
        with Load(cluster.port, cluster.token, "beside", clients=1) as load:
            until_repaired(cluster, 2, old)
            load.until_more(20)
        acknowledged += load.acknowledged

    def test_metrics_and_doctor_report_the_difference(self, cluster, old):
        metrics = ask(cluster.port, "GET", "/metrics").body.decode()
        assert re.findall(r'daybook_node_differed\{node="(\d)"\} 1', metrics) == ["2", "3"]
        assert f"sequence {old.sequence}," in " ".join(cluster.run("doctor", code=None).stdout.split())

    def test_the_repaired_nodes_alone_have_every_event_and_erase(self, cluster, old, acknowledged):
        cluster.until_equal()
        rows = cluster.replay("resource=all")
        stored = {(row.get("unique_id"), row["sequence"]) for row in rows}
        assert {(sent.unique_id, sent.sequence) for sent in acknowledged} <= stored
        cluster.kill(1)
        cluster.leader()
        for node in (2, 3):
            cluster.make_leader(node)
            assert cluster.replay("resource=all")[: len(rows)] == rows
        cluster.run("erase", "old", "--reason", "test", "--wait", code=3)
        cluster.stop_all()
        for node in (2, 3):
            assert not holds_in_use(cluster, node, old.salt[5:])
            cluster.offline("segment", "verify", "--data", cluster.data(node))
