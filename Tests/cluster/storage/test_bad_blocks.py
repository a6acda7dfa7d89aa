"""Blocks that fail with EIO cost only what they held, and nothing where a copy exists."""

import pytest
from support import bad_blocks
from support.cluster import TIMEOUT
from support.harness import until
from support.wire import event

FLAGS = ("--segment-bytes", "262144")
UNUSED_OFFSET = 200_000


def post(cluster, rng, count=12):
    for _ in range(count):
        cluster.append([event(rng.randbytes(8).hex(), application="planox2", notes=[rng.randbytes(900).hex()])])


def events(cluster):
    return [row["unique_id"] for row in cluster.replay() if "unique_id" in row]


@pytest.fixture(scope="class")
def store(start_cluster, rng, request):
    cluster = start_cluster(serve=request.cls.is_serve, flags=FLAGS, environment=bad_blocks.environment())
    for _ in range(2):
        post(cluster, rng)
        cluster.seal()
    post(cluster, rng)
    return cluster


def assert_survives(cluster, rng, pattern, offset):
    """Node 1 starts with a bad block in the last such file, writes, and serves every event."""
    before = events(cluster)
    assert len(before) >= 36
    cluster.until_equal()
    cluster.stop(1)
    bad_blocks.make_unreadable(max(cluster.files().glob(pattern)), offset)
    cluster.restart(1)
    if not cluster.is_serve:
        cluster.make_leader(1)
    post(cluster, rng, 1)
    assert events(cluster)[:-1] == before


class TestServe:
    is_serve = True

    def test_unused_space_is_written_anew(self, store, rng):
        assert_survives(store, rng, "0*.segment", UNUSED_OFFSET)
        assert not bad_blocks.has_bad_block(max(store.files().glob("0*.segment")))
        assert "replaced a bad block" in store.log()

    @pytest.mark.parametrize(
        "pattern", ["vote", "persist", "manifest.0", "*.state", "*.index", "*.places", "tree", "tree.0"]
    )
    def test_a_copy_or_a_derived_file_costs_nothing(self, store, rng, pattern):
        assert_survives(store, rng, pattern, 0)

    def test_the_tree_gives_proofs_again(self, store):
        store.seal()
        until(lambda: store.ask("GET", "/tlog/proof?sequence=3").status == 200, TIMEOUT, "an event is proved")

    def test_acknowledged_entries_are_never_cut(self, store, rng):
        post(store, rng)
        store.stop()
        path = max(store.files().glob("0*.segment"))
        bad_blocks.make_unreadable(path, 8192)
        before = path.read_bytes()
        refused = store.offline(*store.arguments(1), environment=bad_blocks.environment(), code=None)
        assert "the disk cannot read a block" in refused.output
        assert path.read_bytes() == before
        output = store.offline("verify", store.data(), environment=bad_blocks.environment(), code=1).output
        assert "the disk cannot read a block" in output


class TestNode:
    is_serve = False

    @pytest.mark.parametrize("offset", [UNUSED_OFFSET, 8192, 0])
    def test_the_open_segment_is_repaired(self, store, rng, offset):
        assert_survives(store, rng, "0*.segment", offset)
        assert not bad_blocks.has_bad_block(max(store.files().glob("0*.segment")))

    @pytest.mark.parametrize("offset", [4096, 0])
    def test_an_archived_segment_is_repaired(self, store, rng, offset):
        path = min(store.files().glob("0*.segment"))
        assert_survives(store, rng, path.name, offset)
        until(lambda: not bad_blocks.has_bad_block(path), TIMEOUT, "the block is replaced")
