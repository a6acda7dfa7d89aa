"""Backups that hang, are stopped or cannot begin: the server learns of each."""

import os
import signal
import subprocess

import pytest
from support.dated_backups import clock_after, dated, night, recorded
from support.harness import require, until
from support.program import Daybook


@pytest.fixture(scope="class")
def running(box):
    with box.serving(box.root / "data"):
        yield


@pytest.fixture
def disk(box):
    """A file system that can be frozen."""
    image, path = box.root / "disk.img", box.fresh("disk")
    subprocess.run([require("mkfs.ext4"), "-q", image, "8M"], check=True, capture_output=True)
    if subprocess.run(["mount", "-o", "loop", image, path], capture_output=True, check=False).returncode:
        pytest.skip("this user may not mount file systems")
    yield path
    subprocess.run(["umount", path], check=True)


@pytest.mark.usefixtures("running")
class TestFailures:
    def test_the_deadline_is_recorded_while_the_disk_is_frozen(self, box, disk):
        nightly = disk / "nightly"
        night(box, nightly).expect(0)
        subprocess.run([require("fsfreeze"), "--freeze", disk], check=True)
        try:
            backup = Daybook("backup", nightly, "--keep", "14", "--deadline", "1s", env=box.environment)
            failure = until(lambda: recorded(box, nightly).get("failure"), 60, "a record", 0.5)
        finally:
            subprocess.run(["fsfreeze", "--unfreeze", disk], check=True)
        assert (backup.wait(), "did not finish within" in failure) == (4, True), backup.said()
        night(box, nightly).expect(0)

    def test_the_deadline_covers_the_first_look_at_the_directory(self, box):
        hung = box.fresh("hung")
        os.mkfifo(hung / "backup")
        night(box, hung, DAYBOOK_DEADLINE="1").expect(4, "did not finish within")
        assert "did not finish within" in recorded(box, hung)["failure"]

    def test_a_signal_is_recorded_and_ends_the_upload_unless_it_is_ignored(self, box):
        nightly, marks = box.fresh("stopped"), box.fresh("marks")
        command = f"trap 'touch {marks}/ended' TERM; sleep 600 & touch {marks}/began; wait"
        with Daybook(
            *("backup", nightly, "--keep", "2", "--pipe", command),
            env=box.environment,
            preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN),
        ) as backup:
            until((marks / "began").exists, 60, "the upload begins")
            backup.process.send_signal(signal.SIGHUP)
            assert backup.end() == -signal.SIGTERM
        until((marks / "ended").exists, 60, "the upload ends")
        assert "SIGTERM" in recorded(box, nightly)["failure"]
        box.run("doctor", nightly, "--to", "none").expect(1, "SIGTERM")

    @pytest.mark.parametrize("name", ["KEEP", "DEADLINE", "VERIFY"])
    def test_a_bad_setting_is_recorded(self, box, name):
        box.run("backup", box.root / "unset", **{f"DAYBOOK_{name}": f"bad-{name}"}).expect(2)
        assert f"bad-{name}" in recorded(box, box.root / "unset")["failure"]

    @pytest.mark.parametrize("older", [0, 1])
    def test_the_directory_under_a_missing_mount_takes_no_backup(self, box, older):
        path, metrics = box.fresh("covered"), box.fresh("metrics") / "backup.prom"
        if older:
            night(box, path, **clock_after(-1)).expect(0)
        covered = path.rename(box.fresh("below"))
        night(box, path, "14", "--metrics", metrics).expect(0)
        covered.rename(box.fresh("covered"))
        os.utime(path, (0, 0))
        for _ in range(2):
            night(box, path, "14", "--metrics", metrics).expect(4, f"touch {path}")
        assert len(dated(path)) == older
        assert "mounted" in recorded(box, path)["failure"]
        path.touch()
        night(box, path, "14", "--metrics", metrics).expect(0)

    def test_only_a_whole_tar_counts_as_uploaded(self, box):
        nightly, programs = box.fresh("piped"), box.fresh("programs")
        (programs / "tar").write_text(f'#!/bin/sh\nexec {require("tar")} "$@" ./vanished\n')
        (programs / "tar").chmod(0o755)
        flags = ("2", "--pipe", "cat > /dev/null")
        night(box, nightly, *flags, PATH=f"{programs}:{os.environ['PATH']}").expect(4, "not uploaded")
        night(box, nightly, "2", "--pipe", "head -c 1 > /dev/null").expect(4, "did not read the whole")
        assert "not uploaded" in recorded(box, nightly)["failure"]
        night(box, nightly, *flags).expect(0, "not read back")
        assert recorded(box, nightly)["uploaded"]
