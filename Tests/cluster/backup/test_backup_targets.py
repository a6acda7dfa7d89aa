"""Nightly backups on ordinary targets: missing mounts, other programs' files, tars, wrong clocks."""

import io
import json
import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest
from support.dated_backups import clock_after, dated, night, undated
from support.harness import BINARY, ROOT, require
from support.preload import build_library

UNITS = Path(ROOT, "cluster/systemd")


@pytest.fixture(scope="class")
def running(box):
    with box.serving(box.root / "data"):
        yield


@pytest.fixture(scope="class")
def mount(box):
    return box.fresh("mnt")


@pytest.fixture(scope="class")
def metrics(box):
    return box.root / "backup.prom"


def add_system_files(directory):
    (directory / "@eaDir/thumbnails").mkdir(parents=True)
    (directory / "#recycle").mkdir()
    for name in (".DS_Store", "._00000000000000000001.segment", "@eaDir/thumbnails/1", "Thumbs.db"):
        (directory / name).write_text("not ours")


@pytest.fixture(scope="class")
def library(box):
    require("clang")
    return build_library(box.root)


@pytest.fixture(scope="class")
def nightly(box, running):
    """A directory with one dated backup."""
    directory = box.fresh("nightly")
    night(box, directory).expect(0)
    return directory


@pytest.fixture(scope="class")
def tar(box):
    return box.root / "backup.tar"


def night_after(box, directory, days):
    return night(box, directory, "30d", **clock_after(days)).expect(0)


@pytest.mark.usefixtures("running")
class TestMountPoints:
    def test_no_backup_is_made_below_an_empty_mount_point(self, box, mount, metrics):
        night(box, mount / "nas/daybook", "14", "--metrics", metrics).expect(4, "mounted")
        assert list(mount.iterdir()) == []
        assert re.search(r"last_run_succeeded\S* 0", metrics.read_text()), metrics.read_text()

    def test_first_runs_make_their_directory_and_its_parents(self, box, mount, metrics):
        night(box, mount / "daybook", "14", "--metrics", metrics).expect(0)
        box.run("backup", box.root / "2026/12/24").expect(0)
        box.run("backup", "relative/path").expect(0)

    def test_a_directory_that_held_a_backup_is_not_made_again(self, box, mount, metrics):
        """A directory that held a backup is not made again, and the metrics keep its time."""
        success = re.search(r"(?m)^daybook_backup_last_success.*", metrics.read_text())[0]
        box.fresh("mnt")
        for _ in range(2):
            night(box, mount / "daybook", "14", "--metrics", metrics).expect(4, "held a backup before")
            assert success in metrics.read_text(), metrics.read_text()
        (mount / "daybook").mkdir()
        night(box, mount / "daybook", "14", "--metrics", metrics).expect(0)

    def test_a_mount_point_of_fstab_must_be_mounted(self, box):
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
            pytest.skip("this user may not create mount namespaces")
        disk, etc = box.fresh("usb disk"), box.fresh("etc")
        escaped = str(disk).replace(" ", "\\040")
        (etc / "fstab").write_text(f"# backups\nnone {escaped}/ tmpfs noauto 0 0\n")
        for mounting, code in (("", 4), ('mount -t tmpfs none "$2"', 0)):
            script = f'mount --bind "$1" /etc\n{mounting}\nexec "$0" backup "$2" --keep 14'
            command = ["unshare", "--mount", "sh", "-ec", script, BINARY, etc, disk]
            done = subprocess.run(command, env=box.environment, capture_output=True, text=True, check=False)
            assert (done.returncode, "fstab" in done.stderr) == (code, code == 4), done.stderr
        assert list(disk.iterdir()) == []


class TestUnits:
    def test_the_timer_fires_on_the_days_when_clocks_go_forward(self):
        calendar = re.search(r"OnCalendar=(.*)", (UNITS / "daybook-backup.timer").read_text())[1]
        for zone, day in (("Europe/Vienna", 28), ("America/New_York", 14), ("Europe/Helsinki", 28)):
            command = [
                require("systemd-analyze"),
                "calendar",
                f"--base-time=2027-03-{day - 1} 12:00",
                calendar,
            ]
            output = subprocess.check_output(command, env=os.environ | {"TZ": zone}, text=True)
            assert f"Next elapse: Sun 2027-03-{day}" in output, output


@pytest.mark.usefixtures("running")
class TestUnusualTargets:
    def test_files_of_other_programs_stop_nothing_and_are_kept(self, box):
        """Other programs' files stop no backup, verify or restore, and are kept."""
        single, nightly = box.fresh("single"), box.fresh("nightly")
        add_system_files(single)
        add_system_files(nightly)
        box.run("backup", undated(single)).expect(0)
        (single / "notes.txt").write_text("mine")
        box.run("backup", undated(single), "--verify").expect(0, "verified: no file is damaged")
        assert (single / "notes.txt").exists() and (single / ".DS_Store").exists()
        night(box, nightly, "1").expect(0)
        add_system_files(dated(nightly)[0])
        (nightly / "README").write_text("mine")
        for source in (single, nightly):
            box.run("verify", source).expect(0)
            box.run("restore", source, "--data", box.fresh("restored")).expect(0)
        night(box, nightly, "1").expect(0, "1 removed")
        assert len(list(nightly.glob("2*"))) == 1

    @pytest.mark.parametrize("fault", ["links", "sync_file_range", "directory_sync"])
    def test_dated_backups_work_on_a_file_system_without(self, box, library, fault):
        nightly = box.fresh("nightly")
        night(box, nightly).expect(0)
        for _ in range(2):
            made = night(box, nightly, "2", "--json", FAILING_CALLS=fault, **library)
        last = made.expect(0).json["next_sequence"] - 1
        box.run("verify", nightly).expect(0, f"events 0 to {last}\n")
        assert not (nightly / "latest").exists() or fault != "links"


class TestCopies:
    def test_verify_and_restore_take_dated_backups_without_latest_and_the_tar(
        self, scratch, box, nightly, tar
    ):
        size = night(box, nightly, "14", "--json", "--pipe", f"cat > {tar}").expect(0).json["next_sequence"]
        (nightly / "latest").unlink()
        for source in (nightly, tar):
            box.run("verify", source, TMPDIR=str(scratch)).expect(0, f"events 0 to {size - 1}\n")
            box.run("restore", source, "--data", scratch / "new").expect(0, f"{size} events")
            shutil.rmtree(scratch / "new")
            assert list(scratch.iterdir()) == []

    def test_a_newest_backup_without_its_marker_is_not_passed_over(self, box, nightly):
        copy = box.fresh("copy", nightly)
        (dated(copy)[-1] / "backup").unlink()
        box.run("verify", copy).expect(1, f"{dated(copy)[-1]}/backup is missing")
        size = json.loads((dated(nightly)[-1] / "backup").read_text())["next_sequence"]
        box.run("restore", copy, "--data", box.fresh("new")).expect(0, f"with the {size} events")

    def test_a_tar_that_is_cut_off_or_has_two_backups_is_refused(self, scratch, box, nightly, tar):
        """A tar that is cut off or has two backups is refused; none writes elsewhere."""
        bad, whole = box.root / "bad.tar", tar.read_bytes()
        for length in (0, 100, 1024, len(whole) // 2, len(whole.rstrip(b"\0")) - 1):
            bad.write_bytes(whole[:length])
            for words in (("verify", bad), ("restore", bad, "--data", scratch / "new")):
                result = box.run(*words, TMPDIR=str(scratch))
                assert result.code in (1, 2, 4), str(result)
        with tarfile.open(bad, "w") as archive:
            archive.add(nightly, "nightly")
        box.run("verify", bad, TMPDIR=str(scratch)).expect(4, "more than one backup")
        bad.write_bytes(whole)
        with tarfile.open(bad, "a") as archive:
            archive.addfile(tarfile.TarInfo("../outside"), io.BytesIO())
        box.run("verify", bad, TMPDIR=str(scratch)).expect(0)
        assert list(scratch.iterdir()) == []

    def test_doctor_reports_a_failed_off_site_copy_until_a_run_succeeds(self, box, nightly):
        for directory, flags in ((nightly, ("--keep", "14")), (undated(box.fresh("single")), ())):
            box.run("backup", directory, *flags, "--pipe", "false").expect(4)
            (finding,) = box.run("doctor", directory, "--to", "none", "--json").expect(1).json["findings"]
            assert "backup-failed" in finding.values() and "--pipe" in finding["problem"], str(finding)
            box.run("backup", directory, *flags, "--pipe", "cat > /dev/null").expect(0)
            box.run("doctor", directory, "--to", "none").expect(0, "All is well")


@pytest.mark.usefixtures("running")
class TestWrongClocks:
    def test_a_clock_that_is_400_days_off_removes_no_backup(self, box):
        nightly = box.fresh("nightly")
        night_after(box, nightly, 0)
        night_after(box, nightly, 400).expect(0, "1 older backup held back")
        for days in (401, 1, -400, 2):
            night_after(box, nightly, days).expect(0, "kept, 0 removed")

    def test_weekly_backups_go_after_30_days_also_one_from_a_wrong_clock(self, box):
        nightly = box.fresh("nightly")
        for days in (0, 7, 14, 21, 28, 35):
            night_after(box, nightly, days)
        assert len(dated(nightly)) == 5
        night_after(box, nightly, 400)
        wrong = dated(nightly)[-1]
        for days in range(42, 84, 7):
            night_after(box, nightly, days)
        assert (len(dated(nightly)), wrong.exists()) == (5, False), "backups, and the one from the future"


class TestMixedDirectories:
    def test_a_run_without_keep_is_refused_among_dated_backups_of_an_earlier_release(self, box, nightly):
        marker = dated(nightly)[-1] / "backup"
        marker.write_text(marker.read_text().replace(',"keep":"14"', ""))
        box.run("backup", nightly).expect(4, "holds dated backups")
        assert list(nightly.glob("*.segment")) == []
        night(box, nightly).expect(0)

    def test_doctor_separates_the_two_kinds_of_backups(self, box, nightly):
        mixed = box.fresh("mixed")
        box.run("backup", undated(mixed)).expect(0)
        shutil.copytree(dated(nightly)[-1], mixed / dated(nightly)[-1].name)
        report = box.run("doctor", mixed, "--to", "none", "--json").expect(1).json
        (finding,) = report["findings"]
        subprocess.run(["sh", "-ec", finding["command"]], check=True)
        box.run("doctor", mixed, "--to", "none").expect(0)
        night(box, box.root / "mixed-nightly").expect(0, "2 backups kept")
