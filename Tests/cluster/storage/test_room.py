"""Erasures, compactions and catch-ups with compression, on disks without room for a second archive."""

import contextlib
import itertools
import os
import shutil
from pathlib import Path

import pytest
from support.breakpoints import Breakpoint
from support.files import segments
from support.harness import until
from support.small_disks import MIB, SmallDiskCluster
from support.stored_files import holding
from support.wire import event, json_lines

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


def until_compressed(cluster, segment_bytes=SEGMENT_BYTES):
    def has_compressed(node):
        sizes = []
        for path in cluster.files(node).glob("0*.segment"):
            with contextlib.suppress(FileNotFoundError):
                sizes.append(path.stat().st_size)
        return sum(size > 0.7 * segment_bytes for size in sizes) <= 3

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

    def waits():
        cluster.assert_running(3)
        row = cluster.view()[3]
        return "needs_room" in row and row["disk_low"] and row["uptime_ms"] > 5_000

    until(waits, 120, "node 3 has fetched what fits, and says what it needs")
    cluster.start(3)
    until(waits, 120, "node 3 starts and waits")
    assert "more to catch up" in cluster.run("status").output
    findings = cluster.run("doctor", code=1).output
    assert "network" not in findings and "to catch" in findings
    cluster.make_room(3)
    cluster.until_equal()
    cluster.assert_running(3)


@pytest.mark.cluster(**SMALL_DISKS, small=(3,))
def test_a_follower_that_waits_for_room_compresses_what_it_has(cluster, rng):
    cluster.restart(3, "--uncompressed-segments", "all")
    cluster.make_leader(1)
    post_history(cluster, rng, 10_000)
    cluster.until_equal()
    cluster.leave_free(3, SEGMENT_BYTES // 2)
    # Node 3 gains room for several segments by deleting its column files. It has to fall far behind even so.
    post_history(cluster, rng, 6_000)
    until(lambda: "needs_room" in cluster.view()[3], 120, "node 3 waits for room")
    cluster.stop(3)
    ballast = cluster.data(3) / "ballast"
    os.truncate(ballast, ballast.stat().st_size - SEGMENT_BYTES)
    oldest = sorted(cluster.files(3).glob("0*.segment"))[:4]
    cluster.start(3)
    until(lambda: all(path.stat().st_size < SEGMENT_BYTES for path in oldest), 120, "node 3 compresses")
    cluster.make_room(3)
    cluster.until_equal()


def until_erased_on(cluster, node):
    def is_done():
        cluster.assert_running(node)
        row, log = cluster.view()[node], cluster.status()["compaction"]
        part = row.get("compaction", {})
        return (
            part.get("settled") and part["swapped_through"] == log["done_through"] and "takeover" not in row
        )

    until(is_done, 300, f"node {node} has the new files", 0.2)
    assert holding(cluster.data(node), SECRET.encode()) == []


@pytest.mark.cluster(**SMALL_DISKS, small=(3,))
@pytest.mark.parametrize("posts", [0, 1_500], ids=["outputs", "takeover"])
@pytest.mark.one_in(2)
def test_a_node_that_missed_an_erasure_needs_no_room_for_a_second_archive(cluster, rng, posts):
    post_history(cluster, rng, 14_000)
    until_compressed(cluster)
    cluster.stop(3)
    # Node 3 would gain room by deleting its column files, and might then have to give up no segment.
    for path in cluster.data(3).glob("*.columns"):
        path.unlink()
    cluster.leave_free(3, WATERMARK)
    cluster.leader()
    cluster.run("erase", "--search", SECRET, "--at-most", "70", "--reason", "r", "--wait", code=3)
    for first in range(0, posts, 100):
        cluster.append(
            event(f"later-{number}", application="planox2", notes=["x" * 800])
            for number in range(first, first + 100)
        )

    def has_given_up():
        return any(not mark.with_suffix("").exists() for mark in cluster.data(3).glob("*.replaced"))

    removal = Breakpoint(cluster.directory, "remove", "0*.segment")
    node = cluster.start(3, environment=removal.environment)
    with removal.holding(node, "node 3 gives up a segment", has_given_up):
        cluster.kill(3)
    cluster.start(3)
    cluster.until_equal()
    until_erased_on(cluster, 3)
    assert cluster.view()[3]["damaged_entries"] == ""
    cluster.stop_all()
    cluster.offline("verify", cluster.data(3))


@pytest.mark.cluster(**SMALL_DISKS, small=(3,), fake_clock=True)
def test_an_expiry_brings_back_a_node_whose_disk_is_too_small(cluster, rng):
    cluster.make_leader(1)
    # The first segment has the default size until it is sealed.
    post_history(cluster, rng, 1_000)
    until_compressed(cluster)
    cluster.leave_free(3, 3 * MIB)
    post_history(cluster, rng, 12_000)
    until(lambda: "needs_room" in cluster.view()[3], 120, "node 3 waits for room")
    cluster.advance(40)
    post_history(cluster, rng, 100, ids=7)
    assert "compact --policy expire:20 --dry-run" in cluster.run("status").output
    cluster.run("compact", "--policy", "expire:20", "--wait")
    cluster.until_equal()
    until(lambda: not cluster.view()[3]["disk_low"], 120, "node 3 has room")


@pytest.mark.cluster(
    kind=SmallDiskCluster,
    disk_bytes=32 * MIB,
    flags=("--segment-bytes", "118784"),
    small=(1,),
    nodes=1,
    fake_clock=True,
)
def test_an_erasure_without_room_for_the_index_blocks_no_expiry(cluster):
    # Two levels of merges make one table of 64 segments. The faster the posts, the more fit into each.
    first = 0
    while len(segments(cluster.data())) < 67:
        cluster.append(event(f"e{number}", application="planox2") for number in range(first, first + 200))
        first += 200
    cluster.advance(40)

    def has_large_table():
        with contextlib.suppress(FileNotFoundError):
            return any(path.stat().st_size > 600_000 for path in cluster.data().glob("*.index"))

    until(has_large_table, 60, "the index tables are merged")
    # Compression would free the room that the erasure is meant to lack.
    until_compressed(cluster, segment_bytes=118_784)
    until(lambda: cluster.view()[1]["columns"]["missing_segments"] == 0, 120, "the columns are written")

    def has_no_columns():
        is_done = not any(cluster.data().glob("*.columns"))
        cluster.leave_free(1, 300_000)
        return is_done

    until(has_no_columns, 60, "the column files make room")
    cluster.run("erase", "e5", "--reason", "r")
    until(lambda: cluster.view()[1].get("needs_room", {}).get("for") == "erasure", 60, "the erasure waits")
    assert "to finish an erasure" in cluster.run("status", code=None).output
    assert "completed" in cluster.run("compact", "--policy", "expire:30", "--wait").output
    assert cluster.post("afterwards").status == 200
    assert not (cluster.data() / "erased-rows").exists()


@pytest.mark.cluster(
    **{**SMALL_DISKS, "flags": ("--segment-bytes", "65536")}, small=(1,), nodes=1, fake_clock=True
)
def test_an_import_that_outruns_the_archive_leaves_room_for_an_expiry(cluster):
    cluster.seal()
    cluster.leave_free(1, 8 * MIB)
    path = cluster.directory / "events.jsonl"
    path.write_bytes(json_lines(event(f"e{number}", application="planox2") for number in range(120_000)))
    with cluster.spawn("append", path):
        until(lambda: cluster.view()[1]["disk_low"], 120, "the disk is low")
    cluster.advance(40)
    assert "completed" in cluster.run("compact", "--policy", "expire:30", "--wait").output
    until(lambda: cluster.post("afterwards").status == 200, 60, "events are accepted again")


@pytest.mark.cluster(**SMALL_DISKS, small=(1,), nodes=1)
def test_a_node_without_inodes_stays_up_and_doctor_names_them(cluster):
    others = cluster.data() / "others"
    others.mkdir()
    with contextlib.suppress(OSError):
        for number in range(100_000):
            (others / str(number)).touch()
    cluster.restart(1)
    until(lambda: cluster.view()[1]["disk_low"], 60, "the disk counts as low")
    assert "out of inodes" in cluster.offline("doctor", cluster.data(), code=1).output
    shutil.rmtree(others)
    until(lambda: cluster.post("afterwards").status == 200, 60, "events are accepted")


@pytest.mark.cluster(flags=(*FLAGS, "--checkpoint-every-s", "3600"), nodes=1)
def test_a_compaction_ends_while_erasures_keep_arriving(cluster, rng):
    post_history(cluster, rng, 8_000, ids=4_000)
    numbers = itertools.count()

    def erase_until_exit(command):
        def has_exited():
            cluster.call("POST", "/v1/erasures", {"unique_id": f"e{next(numbers)}", "reason": "r"})
            return command()

        until(has_exited, 120, "it ends between erasures", 0.1)

    erase_until_exit(lambda: cluster.status()["compaction"]["pending_erasures"] > 3)
    cluster.run("compact")
    erase_until_exit(lambda: (cluster.status()["compaction"]["run"] or {}).get("state") == "completed")
    # An erasure is signed without waiting for the next regular checkpoint.
    end = cluster.status()["next_sequence"]
    cluster.call("POST", "/v1/erasures", {"unique_id": "e3999", "reason": "r"})
    until(lambda: cluster.view()[1].get("signed_events", 0) > end, 120, "the erasure is signed")
