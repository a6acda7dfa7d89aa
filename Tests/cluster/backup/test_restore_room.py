"""Restores on disks that are full, or nearly so."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from support.dated_backups import undated
from support.files import flip, leave_free, small_disk
from support.program import daybook
from support.stored_files import plain_bytes
from support.wire import event

KIB = 1024
UNITS = {"KiB": KIB, "MiB": KIB * KIB}


@pytest.fixture
def disk():
    with small_disk() as path:
        if path is None:
            pytest.skip("this user may not mount file systems")
        yield Path(path)


@pytest.fixture(scope="class")
def stopped(start_cluster):
    """A server with uncompressed segments that compress to a quarter, a backup, and damage in the open segment."""
    server = start_cluster(serve=True, flags=("--segment-bytes", "131072", "--uncompressed-segments", "all"))
    for number in range(100):
        server.append([event(f"e{number}", notes=[os.urandom(5_000).hex() + "a" * 10_000])])
    server.run("backup", undated(server.directory / "backup"))
    for name in ("damaged", "last"):
        server.append([event(name)])
    server.stop()
    last = max(server.files().glob("0*.segment"))
    flip(last, plain_bytes(last).index(b"damaged"))
    return server


@pytest.fixture
def root(stopped, disk):
    return shutil.copytree(stopped.data(), disk / "data")


def salvage(root, data=None, **options):
    return daybook("restore", root, "--data", data or root, "--replace", "--keep-tokens", "--drop-damaged", **options)


def named_bytes(said):
    count, unit = re.search(r"it needs about ([\d.]+) (\w+)", said).groups()
    return int(float(count) * UNITS[unit])


class TestRestoreRoom:
    def test_a_salvage_is_refused_first_and_fits_into_the_named_bytes(self, root, disk):
        leave_free(disk, 100 * KIB)
        before = sorted(root.rglob("*"))
        said = salvage(root, code=4).stderr
        assert "Nothing was changed" in said and "remove" not in said and sorted(root.rglob("*")) == before
        leave_free(disk, named_bytes(said))
        salvage(root)

    def test_another_disk_works_as_offered(self, root, disk, tmp_path):
        leave_free(disk, 0)
        said = salvage(root, code=4).stderr
        salvage(root, tmp_path / "NEW")
        subprocess.run(re.search(r"`(cp [^`]*)`", said)[1], shell=True, cwd=tmp_path, check=True)
        daybook("doctor", tmp_path / "NEW")

    def test_no_salvage_that_fits_is_refused_and_none_names_a_folder_that_is_gone(self, root, disk):
        """With more and more room it is refused, then it fills the disk, and then it succeeds."""
        outcomes = []
        for free in range(500 * KIB, 1_000 * KIB, 20 * KIB):
            leave_free(disk, free)
            done = salvage(root, code=None)
            if not done.returncode:
                break
            assert named_bytes(done.stderr) > free and "another disk" in done.stderr
            assert "remove" not in done.stderr and not (root / "node.new").exists()
            outcomes.append("refused" if "Nothing was changed" in done.stderr else "filled")
        assert (done.returncode, outcomes[0], outcomes[-1]) == (0, "refused", "filled")

    def test_only_the_events_before_until_need_room(self, stopped, disk):
        leave_free(disk, 300 * KIB)
        words = ("restore", stopped.directory / "backup", "--data", disk / "new")
        assert "another disk" in daybook(*words, code=4).stderr and not (disk / "new").exists()
        daybook(*words, "--until", "10")

    def test_setup_and_a_tar_name_the_bytes_too(self, stopped, disk, tmp_path):
        leave_free(disk, 100 * KIB)
        tar = shutil.make_archive(str(tmp_path / "backup"), "tar", stopped.directory, "backup")
        setup = ("setup", "--hosts", "a.test,b.test,c.test", "--restore", stopped.directory / "backup", "--out")
        for words in (setup, ("restore", tar, "--data")):
            assert named_bytes(daybook(*words, disk / "new", code=4).stderr) > 500 * KIB
            assert os.listdir(disk) == ["filler"]
