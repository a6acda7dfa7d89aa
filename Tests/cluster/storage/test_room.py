"""Erasures, compactions and catch-ups with compression, on disks without room for a second archive."""

import contextlib
import os
from pathlib import Path

import pytest
from support.harness import until
from support.small_disks import MIB, SmallDiskCluster
from support.stored_files import holding
from support.wire import event

SEGMENT_BYTES = 262_144
WATERMARK = 10 * SEGMENT_BYTES
SECRET = "ada@example.com"
FLAGS = ("--segment-bytes", str(SEGMENT_BYTES))
SMALL_DISKS = {"kind": SmallDiskCluster, "disk_bytes": 32 * MIB, "flags": FLAGS}


def post_history(cluster, rng, count, ids=None):
    """Events that compress to less than half. Each 200th has the secret, so every segment has it."""
    for first in range(0, count, 100):
        cluster.append(
            event(
                f"e{number % (ids or count)}",
                application="planox2",
                notes=[rng.randbytes(200).hex(), "x" * 400, SECRET if number % 200 == 0 else "nobody"],
            )
            for number in range(first, first + 100)
        )


def until_compressed(cluster):
    def has_compressed(node):
        sizes = []
        for path in cluster.files(node).glob("0*.segment"):
            with contextlib.suppress(FileNotFoundError):
                sizes.append(path.stat().st_size)
        return sum(size > 0.7 * SEGMENT_BYTES for size in sizes) <= 3

    until(lambda: all(map(has_compressed, cluster.running_nodes())), 300, "the archive is compressed", 0.2)


def deleted_open_files(pid):
    links = []
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            links.append(os.readlink(descriptor))
    return [link for link in links if link.endswith("(deleted)")]


@pytest.mark.cluster(**SMALL_DISKS, small=(1, 2, 3))
def test_an_erasure_in_every_segment_fits_beside_posts(cluster, rng):
    post_history(cluster, rng, 14_000)
    until_compressed(cluster)
    for node in (1, 2, 3):
        cluster.leave_free(node, WATERMARK + 8 * SEGMENT_BYTES)
    posts = 0
    with cluster.spawn("erase", "--search", SECRET, "--at-most", "70", "--reason", "r", "--wait") as erase:

        def post_until_erased():
            nonlocal posts
            posts += 1
            assert not any(row["disk_low"] for row in cluster.running_rows())
            assert cluster.post(f"meanwhile-{posts}").status == 200
            return erase.has_exited()

        until(post_until_erased, 300, "the erasure ends", 0.25)
        assert erase.wait() == 0, erase.said()
    assert [holding(cluster.data(node), SECRET.encode()) for node in (1, 2, 3)] == [[], [], []]
    assert len(cluster.replay(token=cluster.token)) == 14_000 - 70 + posts
    cluster.stop_all()
    cluster.offline("verify", cluster.data(1))


@pytest.mark.cluster(flags=FLAGS, nodes=1)
def test_a_compaction_leaves_no_deleted_file_open(cluster, rng):
    cluster.restart(1, "--uncompressed-segments", "all")
    post_history(cluster, rng, 6_000, ids=5_000)
    post_history(cluster, rng, 5_000)
    cluster.restart(1)
    cluster.run("compact", "--wait")
    until_compressed(cluster)
    until(lambda: deleted_open_files(cluster.pid(1)) == [], 60, "deleted files are closed", 0.2)


@pytest.mark.cluster(**SMALL_DISKS, small=(3,))
def test_a_follower_without_room_to_catch_up_waits_for_it(cluster, rng):
    cluster.stop(3)
    cluster.leave_free(3, 2 * MIB)
    cluster.leader()
    post_history(cluster, rng, 8_000)
    cluster.start(3)

    def is_full():
        cluster.assert_running(3)
        return cluster.free_bytes(3) < 2 * SEGMENT_BYTES and cluster.view()[3].get("disk_low")

    until(is_full, 120, "node 3 has fetched what fits, and says that its disk is low")
    cluster.start(3)
    until(lambda: is_full() and cluster.view()[3].get("uptime_ms", 0) > 5_000, 120, "node 3 starts and waits")
    cluster.make_room(3)
    cluster.until_equal()
    cluster.assert_running(3)
