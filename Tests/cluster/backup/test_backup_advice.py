"""The cluster and `doctor DIR` agree about backups, and advice about room counts those on the same disk."""

import random
import re
import shutil
import subprocess

import pytest
from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.small_disks import MIB, mount_small_disk, unmount
from support.wire import event


@pytest.fixture
def server(start_cluster):
    server = start_cluster(serve=True, fake_clock=True)
    server.append([event("first", application="planox2")])
    yield server
    server.close()


def late(answer):
    return [row for row in answer["findings"] if row["finding"] == "backup-late"]


@pytest.mark.parametrize(("gap", "runs", "keep"), [(1, 5, ()), (7, 5, ("--keep", "1")), (1, 1, ("--keep", "3"))])
def test_directory_and_cluster_call_a_backup_late_on_the_same_day(server, tmp_path, gap, runs, keep):
    for _ in range(runs):
        server.advance(gap)
        server.run("backup", tmp_path / "backup", *keep)
    for day in range(1, 10):
        server.advance(1)
        answers = (server.status(), server.offline("doctor", tmp_path / "backup", "--json", code=None).json)
        assert [bool(late(answer)) for answer in answers] == [day > (gap if runs > 1 else 7)] * 2, day


def test_uploads_that_end_are_late_until_the_destination_is_retired(server, tmp_path):
    backup = ("backup", tmp_path / "backup", "--keep", "2")
    for night in range(5):
        said = server.run(*backup, *["--pipe", "cat > /dev/null"] * (night < 3)).stderr
        assert ("this one was not" in said) == (night >= 3)
        server.advance(1)
    (finding,) = late(server.status())
    assert "the last upload" in finding["problem"] and finding["command"] == ""
    server.run("retire-backup", finding["subject"])
    assert "this one was not" not in server.run(*backup).stderr and not late(server.status())


def test_a_killed_upload_and_a_copied_latest_are_reported(server, tmp_path):
    first, copy = tmp_path / "first", tmp_path / "copy"
    with server.spawn("backup", first, "--keep", "2", "--pipe", f"touch {tmp_path}/begun; cat > /dev/null; sleep 30"):
        until((tmp_path / "begun").exists, TIMEOUT, "the upload begins")
        shutil.copytree(first, copy)
    assert "upload was cut off" in server.offline("doctor", copy, "--json", code=1).stdout
    said = server.run("backup", copy, "--keep", "2").stderr
    (warning,) = server.offline("doctor", copy, "--json").json["warnings"]
    assert warning in said
    subprocess.run(re.search("`(.*)`", warning)[1], shell=True, check=True)
    server.run("backup", copy, "--keep", "2")
    assert (copy / "latest").is_symlink() and not server.offline("doctor", copy, "--json").json["warnings"]


@pytest.fixture
def disks(tmp_path):
    """Two of the same size."""
    paths = [tmp_path / "data", tmp_path / "other"]
    for path in paths:
        path.mkdir()
        if not mount_small_disk(path.with_suffix(".image"), path, 256 * MIB):
            pytest.skip("this user cannot mount")
    yield paths
    for path in paths:
        unmount(path)


def test_only_backups_on_the_same_disk_count_against_it(disks):
    with Cluster(disks[0] / "site", serve=True, fake_clock=True, flags=("--segment-bytes", "65536")) as server:
        for _ in range(3):
            server.append(event(f"run-{n // 2}-{server.clock.offset}", notes=[random.randbytes(500).hex()]) for n in range(200))
            server.run("backup", disks[1] / "backup", "--keep", "14")
            server.advance(1)

        def excess(backups):
            """How far the forecast is from the day on which the data and so many backups fill the disk.

            A backup has no index, whose size depends on how far its tables have been merged.
            """
            node = server.view()[1]
            space = node["space"]
            copied = space["segment_bytes"] + space["tree_bytes"]
            copied_share = copied / (copied + space["index_bytes"])
            assert copied_share > 0.1
            room = node["disk_free_bytes"] - node["disk_watermark_bytes"]
            return abs(node["days_left"] - room / node["bytes_per_day"] / (1 + backups * copied_share))

        until(lambda: {"days_left", "space"} <= set(server.view()[1]), TIMEOUT, "a forecast")
        assert excess(0) <= 1 and "same disk" not in server.run("status", "--space").stdout + str(server.status())
        server.run("backup", disks[0] / "backup", "--keep", "14")
        assert excess(1) <= 1 < excess(0)
        for words in (("compact", "--dry-run"), ("status", "--space"), ("retention", "set", "--policy", "latest")):
            assert f"the next backup in {disks[0]}/backup, on the same disk, copies" in server.run(*words).stdout
        assert "does not fit" in server.call("GET", f"/v1/compactions/warnings?rewritten_bytes={256 * MIB}")["backups"]
