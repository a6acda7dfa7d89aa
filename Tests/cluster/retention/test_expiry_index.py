"""The index of three nodes under expiry: rows leave, ids are new again, and erasures still agree."""

import pytest
from support.expiry import event_ids, expire, expiring, file_sizes, record
from support.stored_files import holding

OLD = [f"expiring-{number}" for number in range(3_000)]
EMPTY_TABLE_BYTES = 8_192


def index_bytes(cluster, node):
    """The bytes that rows add to the node's tables."""
    sizes = file_sizes(cluster.data(node))
    return sum(max(size - EMPTY_TABLE_BYTES, 0) for name, size in sizes.items() if ".index" in name)


def outcomes(receipts):
    return [(receipt["revision"], receipt["duplicate"]) for receipt in receipts]


@pytest.fixture(scope="class")
def filled(cluster):
    """Old events, of which one is held, one was held, and two have a recent second revision."""
    record(cluster, "revised", "erased", "held")
    for start in range(0, len(OLD), 250):
        record(cluster, *OLD[start : start + 250])
    cluster.run("hold", "add", "held", "--reason", "court")
    cluster.run("hold", "add", OLD[7], "--reason", "court")
    cluster.run("hold", "remove", OLD[7])
    cluster.advance(10)
    record(cluster, "revised", "erased", script_name="second")
    cluster.seal()


def check_posts(cluster, expired):
    receipts = record(cluster, expired, "revised", "held")
    assert outcomes(receipts) == [(1, False), (1, True), (1, True)]


@pytest.mark.cluster(**expiring(3))
@pytest.mark.usefixtures("filled")
class TestIndexAfterExpiry:
    def test_the_index_shrinks_also_on_a_node_that_was_away(self, cluster):
        before = index_bytes(cluster, 1)
        cluster.kill(3)
        cluster.until_ready()
        expire(cluster, 5)
        cluster.start(3)
        record(cluster, "later")
        cluster.seal()
        cluster.until_settled()
        for node in cluster.founders:
            after = index_bytes(cluster, node)
            assert after * 4 < before, f"node {node} has {after} of {before} bytes of index left"
            assert holding(cluster.data(node), b"expiring-") == [], (
                f"the files of node {node} with an expired id"
            )

    def test_an_expired_event_is_new_again_and_kept_ones_are_duplicates(self, cluster):
        check_posts(cluster, OLD[0])

    def test_all_nodes_erase_an_id_whose_first_revision_is_a_stub(self, cluster):
        cluster.run("erase", "erased", "--reason", "asked for", "--wait")
        # Each SEAL makes the nodes compare their states.
        for number in range(2):
            record(cluster, f"after-{number}")
            cluster.seal()
        cluster.until_ready()
        assert sorted(cluster.running_nodes()) == cluster.founders
        assert "erased" not in event_ids(cluster)

    def test_a_rebuilt_index_gives_the_same_results(self, cluster):
        for node in cluster.founders:
            cluster.kill(node)
            for table in cluster.data(node).glob("*.index"):
                table.unlink()
        cluster.start_all()
        check_posts(cluster, OLD[1])
