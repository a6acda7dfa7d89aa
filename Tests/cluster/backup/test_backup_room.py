"""Backups on disks that are full, or nearly so."""

import os
import re
import shutil
from pathlib import Path

import pytest
from support.dated_backups import clock_after, dated, night, post_event, recorded, undated
from support.files import leave_free, small_disk

KIB = 1024


@pytest.fixture
def disk():
    with small_disk() as path:
        if path is None:
            pytest.skip("this user may not mount file systems")
        yield Path(path)


def post_noise(box, count):
    """Events of 20 KB each, which compress to half."""
    for _ in range(count):
        post_event(box, notes=[os.urandom(10_000).hex()])


@pytest.fixture(scope="class")
def history(box):
    """Four dated backups of a running server."""
    with box.serving(box.root / "data"):
        post_noise(box, 25)
        for _ in range(4):
            night(box, box.root / "history").expect(0)
        yield box.root / "history"


@pytest.fixture
def full(history, disk):
    """The four backups on a full disk. They share no file, as after erasures."""
    shutil.copytree(history, disk / "nightly", symlinks=True)
    leave_free(disk, 0)
    return disk / "nightly"


class TestFullDisk:
    def test_the_failure_is_seen_and_the_advised_keep_works(self, box, full):
        before = dated(full)
        for _ in range(2):
            said = night(box, full).expect(4, "No space left").output
        assert (dated(full), (full / "unfinished").exists()) == (before, False)
        box.run("doctor", full, "--to", "none").expect(1, "no free space")
        assert "No space left" in recorded(box, full)["failure"]
        keep = re.search(r"--keep (\d+)", said)[1]
        # Within the same second, the new backup would get the name of the removed one.
        night(box, full, keep, **clock_after(1)).expect(0, "4 backups kept, 1 removed")
        assert dated(full)[:-1] == before[1:]

    def test_days_of_failures_remove_nothing_that_is_to_be_kept(self, box, full):
        before = dated(full)
        for days in (0, 30):
            night(box, full, **clock_after(days)).expect(4, "keep fewer backups")
        assert dated(full) == before

    def test_nothing_gives_way_while_the_newest_is_damaged(self, box, full):
        before = dated(full)
        min(before[-1].glob("*.segment")).rename(full / "moved")
        night(box, full, "1").expect(4, "the newest is damaged")
        assert dated(full) == before

    def test_nothing_gives_way_in_vain_and_the_newest_never(self, box, full):
        before = dated(full)
        post_noise(box, 130)
        assert "--keep" not in night(box, full, "1").expect(4, "use a larger disk").output
        assert dated(full) == before


@pytest.mark.one_in(2)
@pytest.mark.parametrize("flags", [(), ("--keep", "14")], ids=["single", "dated"])
def test_a_backup_on_the_servers_disk_spares_its_watermark(box, disk, flags):
    (box.root / "data").unlink(missing_ok=True)
    (box.root / "data").symlink_to(disk / "data")
    backup = disk / "backup"

    # The server would free room by removing column files and compressing segments.
    box.environment |= {"DAYBOOK_COLUMNS": "off", "DAYBOOK_UNCOMPRESSED_SEGMENTS": "all"}
    with box.serving(disk / "data"):
        # These compress so well that the estimate for the others is too low.
        for _ in range(10):
            post_event(box, notes=["a" * 20_000])
        box.run("backup", backup if flags else undated(backup), *flags).expect(0)
        post_noise(box, 70)
        box.run("backup", box.fresh("archived")).expect(0)
        for spare in (200, 550):
            leave_free(disk, (640 + spare) * KIB)
            box.run("backup", backup, *flags).expect(4, "must stay free for the server")
            assert [*backup.glob("unfinished"), *backup.glob("*.fetched")] == []
            assert shutil.disk_usage(disk).free > 640 * KIB
            post_event(box)
        box.run("verify", backup).expect(0)
        (disk / "filler").unlink()
        box.run("backup", backup, *flags).expect(0)
