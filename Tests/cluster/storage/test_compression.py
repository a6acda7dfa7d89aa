"""Compressed segments on nodes and in backups: reads, damage, catch-up, erasure and restore."""

import pytest
from support.cluster import TIMEOUT
from support.dated_backups import undated
from support.expiry import event_ids, expiring, record, record_singly
from support.harness import until
from support.offline import read_log
from support.outages import until_said
from support.stored_files import COMPRESSION_MARK, flip_stored, holding, is_compressed, plain_bytes

SECRET = b"secret-secret-secret-secret"
WORDS = "words " * 9_000
# In the first table of a compressed file.
TABLE_OFFSET = 66


def fill(cluster, name, segment_count):
    """Two events fill a segment of two chunks."""
    for segment in range(segment_count):
        record_singly(cluster, f"{name}-{segment}-a", f"{name}-{segment}-b", notes=[WORDS])
    cluster.seal()


def large_segments(directory):
    """Those that `fill` made; the open one has only a chunk."""
    return [path for path in sorted(directory.glob("0*.segment")) if len(plain_bytes(path)) > 100_000]


def until_compressed(cluster):
    def is_done():
        try:
            nodes = cluster.running_nodes()
            return all(is_compressed(path) for node in nodes for path in large_segments(cluster.data(node)))
        except FileNotFoundError:
            return False

    until(is_done, TIMEOUT, "all archived segments are compressed", 0.1)


def damaged_files(cluster, directory, code):
    rows = cluster.offline("verify", directory, "--json", code=code).rows
    return sorted(row["file"] for row in rows if row.get("damage"))


@pytest.fixture(scope="class")
def good(cluster):
    """Kills node 3, and returns the bytes of its three large segments."""
    cluster.kill(3)
    return {path: path.read_bytes() for path in large_segments(cluster.data(3))}


@pytest.mark.cluster(**expiring(3, "--uncompressed-segments", "0"))
class TestCompressedSegments:
    def test_nodes_compress_their_archives_and_every_reader_gets_the_same_events(self, cluster):
        record(cluster, "erased", notes=[SECRET.decode()])
        fill(cluster, "first", 3)
        until_compressed(cluster)
        paths = large_segments(cluster.data(1))
        assert len(paths) == 3
        for path in paths:
            assert path.stat().st_size * 5 < len(plain_bytes(path))
        assert (cluster.data(1) / COMPRESSION_MARK).exists(), "nothing stops an earlier build"
        rows, problems = read_log(str(cluster.data(1)))
        assert problems == []
        assert [row["unique_id"] for row in rows if "unique_id" in row] == event_ids(cluster)
        assert len(event_ids(cluster)) == 7
        assert damaged_files(cluster, cluster.data(1), 0) == []
        assert " compressed from " in cluster.offline("segment", "list", "--data", cluster.data(1)).stdout
        cluster.offline("segment", "inspect", paths[0], "--entries")

    def test_verify_and_the_independent_reader_name_a_damaged_chunk_and_table(self, cluster, good):
        chunk, table, _ = good
        flip_stored(chunk, len(good[chunk]) // 2)
        flip_stored(table, TABLE_OFFSET)
        assert damaged_files(cluster, cluster.data(3), 1) == [chunk.name, table.name]
        assert "compressed chunk" in read_log(str(cluster.data(3)))[1][0]
        assert plain_bytes(table) == plain_bytes(cluster.data(1) / table.name), "the other table is not used"

    def test_a_node_repairs_chunks_and_tables_and_compresses_them_again(self, cluster, good):
        *_, both_tables = good
        flip_stored(both_tables, TABLE_OFFSET)
        flip_stored(both_tables, len(good[both_tables]) - TABLE_OFFSET)
        cluster.start(3, "--scrub-period-s", "1")
        until(lambda: all(path.read_bytes() == good[path] for path in good), TIMEOUT, "all is repaired", 0.1)

    def test_a_node_that_was_away_compresses_what_it_fetches(self, cluster):
        cluster.kill(3)
        cluster.until_ready()
        fill(cluster, "away", 6)
        cluster.start(3)
        fill(cluster, "back", 1)
        until_compressed(cluster)
        first, third = (large_segments(cluster.data(node)) for node in (1, 3))
        assert list(map(plain_bytes, first)) == list(map(plain_bytes, third))
        until_said(cluster, 3, ".fetched")

    def test_a_backup_is_compressed_and_verify_replaces_a_damaged_table(self, cluster, scratch):
        backup = scratch / "backup"
        cluster.run("backup", undated(backup))
        paths = large_segments(backup)
        assert [is_compressed(path) for path in paths] == [True] * 10
        flip_stored(paths[1], TABLE_OFFSET)
        assert damaged_files(cluster, backup, 1) == [paths[1].name]
        assert cluster.run("backup", undated(backup), "--verify", "--json").json["repaired"] == [paths[1].name]

    def test_erased_bytes_leave_the_compressed_files_of_nodes_and_backup(self, cluster, scratch):
        backup = scratch / "backup"
        directories = [backup, *map(cluster.data, cluster.founders)]
        for directory in directories:
            assert holding(directory, SECRET)
        assert SECRET not in large_segments(backup)[0].read_bytes()
        cluster.run("erase", "erased", "--reason", "request", "--wait")
        cluster.until_settled()
        cluster.run("backup", undated(backup))
        until(
            lambda: not any(holding(path, SECRET) for path in directories), TIMEOUT, "the text is gone", 0.2
        )
        until_compressed(cluster)

    def test_a_restore_is_compressed_and_has_the_events_of_the_backup(self, cluster, scratch):
        backup, restored = scratch / "backup", scratch / "restored"
        cluster.offline("restore", backup, "--data", restored)
        node = restored / "node" if (restored / "node").exists() else restored
        assert [is_compressed(path) for path in large_segments(node)] == [True] * 10
        assert read_log(str(node))[0][:-1] == read_log(str(backup))[0]
        cluster.offline("verify", restored)
