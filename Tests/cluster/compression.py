#!/usr/bin/env python3
"""Compressed segments on nodes and in backups: reads, damage, catch-up, erasure and restore."""

import json
import sys
from pathlib import Path
from typing import Any

from support.expiry import TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import Suite, until
from support.offline import read_log
from support.stored_files import COMPRESSION_MARK, flip_stored, holding, is_compressed, plain_bytes
from support.wire import equal, holds

SECRET: bytes = b"secret-secret-secret-secret"
WORDS: str = "words " * 9_000
# In the first table of a compressed file.
TABLE_OFFSET: int = 66


def fill(cluster: ExpiryCluster, name: str, segment_count: int) -> None:
    """Two events fill a segment of two chunks."""
    for segment in range(segment_count):
        cluster.post_singly(f"{name}-{segment}-a", f"{name}-{segment}-b", notes=[WORDS])
    cluster.seal()


def large_segments(directory: Path) -> list[Path]:
    """Those that `fill` made; the open one has only a chunk."""
    return [path for path in sorted(directory.glob("0*.segment")) if len(plain_bytes(path)) > 100_000]


def await_compressed(cluster: ExpiryCluster) -> None:
    def is_done() -> bool:
        try:
            return all(
                all(map(is_compressed, large_segments(cluster.data(node)))) for node in cluster.running
            )
        except FileNotFoundError:
            return False

    until(is_done, TIMEOUT, "all archived segments are compressed", 0.1)


def damaged_files(cluster: ExpiryCluster, directory: Path, code: int) -> dict[str, Any]:
    lines: list[str] = cluster.offline("verify", str(directory), "--json", code=code).stdout.splitlines()
    return {row["file"]: row["damage"] for row in map(json.loads, lines) if row.get("damage")}


def check_reads(suite: Suite, cluster: ExpiryCluster) -> None:
    with suite.check("nodes compress their archives, and every reader gets the same events"):
        cluster.post("erased", notes=[SECRET.decode()])
        fill(cluster, "first", 3)
        await_compressed(cluster)
        paths: list[Path] = large_segments(cluster.data(1))
        equal(len(paths), 3, "the large segments")
        holds(all(path.stat().st_size * 5 < len(plain_bytes(path)) for path in paths), "little is saved")
        holds((cluster.data(1) / COMPRESSION_MARK).exists(), "nothing stops an earlier build")
        rows, problems = read_log(str(cluster.data(1)))
        equal(problems, [], "the independent reader's problems")
        equal([row["unique_id"] for row in rows if "unique_id" in row], cluster.ids(), "the events")
        equal(len(cluster.ids()), 7, "the number of events")
        equal(damaged_files(cluster, cluster.data(1), 0), {}, "damaged files")
        listing: str = cluster.offline("segment", "list", "--data", str(cluster.data(1))).stdout
        holds(" compressed from " in listing, listing)
        cluster.offline("segment", "inspect", str(paths[0]), "--entries")


def check_damage(suite: Suite, cluster: ExpiryCluster) -> None:
    cluster.kill(3)
    good: dict[Path, bytes] = {path: path.read_bytes() for path in large_segments(cluster.data(3))}
    chunk, table, both_tables = good
    with suite.check("verify and the independent reader name a damaged chunk and a damaged table"):
        flip_stored(chunk, len(good[chunk]) // 2)
        flip_stored(table, TABLE_OFFSET)
        equal(sorted(damaged_files(cluster, cluster.data(3), 1)), [chunk.name, table.name], "damaged files")
        holds("compressed chunk" in read_log(str(cluster.data(3)))[1][0], "the reader misses the chunk")
        equal(plain_bytes(table), plain_bytes(cluster.data(1) / table.name), "the bytes by the other table")
    with suite.check("a node repairs chunks and tables, and its files are compressed again"):
        flip_stored(both_tables, TABLE_OFFSET)
        flip_stored(both_tables, len(good[both_tables]) - TABLE_OFFSET)
        cluster.start(3, "--scrub-period-s", "1")
        until(lambda: all(path.read_bytes() == good[path] for path in good), TIMEOUT, "all is repaired", 0.1)


def check_catch_up(suite: Suite, cluster: ExpiryCluster) -> None:
    with suite.check("a node that was away compresses what it fetches"):
        cluster.kill(3)
        cluster.await_ready()
        fill(cluster, "away", 6)
        cluster.start(3)
        fill(cluster, "back", 1)
        await_compressed(cluster)
        first, third = (large_segments(cluster.data(node)) for node in (1, 3))
        holds(list(map(plain_bytes, first)) == list(map(plain_bytes, third)), "the segments differ")
        holds(".fetched" in cluster.running[3].said(), "the node fetched no segment")


def check_backup(suite: Suite, cluster: ExpiryCluster) -> None:
    backup: Path = cluster.directory / "backup"
    with suite.check("a backup is compressed, and --verify replaces a file with a damaged table"):
        cluster.command("backup", str(backup))
        paths: list[Path] = large_segments(backup)
        holds(len(paths) == 10 and all(map(is_compressed, paths)), f"the segments: {paths}")
        flip_stored(paths[1], TABLE_OFFSET)
        equal(list(damaged_files(cluster, backup, 1)), [paths[1].name], "damaged files")
        report: Any = json.loads(cluster.command("backup", str(backup), "--verify", "--json"))
        equal(report["repaired"], [paths[1].name], "the repaired files")
    with suite.check("erased bytes leave nodes and backup, where only decompression showed them"):
        directories: list[Path] = [backup, *map(cluster.data, cluster.nodes)]
        holds(all(holding(directory, SECRET) for directory in directories), "the search misses the text")
        holds(SECRET not in paths[0].read_bytes(), "the text is readable without decompression")
        cluster.command("erase", "erased", "--reason", "request", "--wait")
        cluster.await_settled()
        cluster.command("backup", str(backup))
        until(
            lambda: not any(holding(path, SECRET) for path in directories), TIMEOUT, "the text is gone", 0.2
        )
        await_compressed(cluster)
    with suite.check("a restore is compressed, and has the backup's events"):
        restored: Path = cluster.directory / "restored"
        cluster.offline("restore", str(backup), "--data", str(restored))
        node: Path = restored / "node" if (restored / "node").exists() else restored
        equal([is_compressed(path) for path in large_segments(node)], [True] * 10, "compressed segments")
        equal(read_log(str(node))[0][:-1], read_log(str(backup))[0], "the events")
        cluster.offline("verify", str(restored))


def main() -> int:
    suite: Suite = Suite()
    with expiry_cluster(3, "--uncompressed-segments", "0") as cluster:
        for check in (check_reads, check_damage, check_catch_up, check_backup):
            check(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
