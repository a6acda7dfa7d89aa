"""What `backup` does without flags, the destinations that it refuses, and directories that hosts share."""

import fcntl
import os
import shutil
import tempfile
from pathlib import Path

import pytest
from support.dated_backups import clock_after, dated, night, recorded
from support.harness import BINARY, until
from support.program import Daybook, daybook

NOBODY = 65534


@pytest.fixture(scope="class")
def running(box):
    with box.serving(box.root / "data"):
        yield


@pytest.mark.usefixtures("running")
class TestDefaults:
    def test_a_second_run_keeps_the_first_and_only_a_second_day_makes_a_schedule(self, box):
        path = box.root / "new"
        for count in (1, 2):
            box.run("backup", path).expect(0, "verified")
            assert (len(dated(path)), list(path.glob("*.segment"))) == (count, [])
        assert (recorded(box, path)["keep"], recorded(box, path)["regular"]) == ("14", False)
        box.run("backup", path, **clock_after(1)).expect(0, "3 backups kept")
        assert recorded(box, path)["regular"]

    def test_repeated_runs_do_not_push_out_yesterday(self, box):
        path = box.root / "days"
        night(box, path, "2", **clock_after(-1)).expect(0)
        (yesterday,) = dated(path)
        days = {night(box, path, "2", "--json").expect(0).json["backup"][:10] for _ in range(3)}
        # At midnight, the runs fall on two days themselves.
        assert (yesterday.exists(), len(dated(path))) == (True, 3) or len(days) == 2

    def test_other_schemes_standard_output_and_the_data_directory_are_refused(self, box):
        (box.root / "link").symlink_to(box.root / "data")
        inside = [box.root / name for name in ("data/backups", "data/node/a/b", "link/backups")]
        for path, text in (
            ("gs://b/x", "gs://"),
            ("S3://b", "s3://"),
            ("-", "--pipe"),
            *((path, "inside") for path in inside),
        ):
            box.run("backup", "--", path).expect(2, text)
            assert list((box.root / "cwd").iterdir()) == []
        assert not any(path.exists() for path in inside)

    def test_no_store_is_founded_with_such_a_destination(self, box):
        data = box.root / "second"
        for path, text in (("ftp://host/x", "ftp://"), (data / "backups", "inside")):
            box.run("serve", "--data", data, "--backup-directory", path).expect(2, text)
        assert not data.exists()

    def test_a_run_waits_for_another_host_in_the_same_directory(self, box):
        path = box.fresh("shared")
        with (path / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            runs = [Daybook("backup", path, env=box.environment) for _ in range(3)]
            until(lambda: all("waiting for another backup" in run.said() for run in runs), 60, "all wait")
        assert [run.wait() for run in runs] == [0] * 3, [run.said() for run in runs]
        assert len(dated(path)) == 3

    def test_a_backup_that_cannot_be_read_is_not_passed_over(self, box):
        if os.geteuid() != 0:
            pytest.skip("only root can run a command as another user")
        with tempfile.TemporaryDirectory() as name:
            root = Path(name)
            older, newer = dated(shutil.copytree(box.root / "new", root / "b", symlinks=True))[-2:]
            binary = shutil.copy(BINARY, root)
            for path in (root, *root.rglob("*")):
                os.chown(path, NOBODY, NOBODY, follow_symlinks=False)
            for unreadable, source in ((newer, root / "b"), (newer, older), (older, root / "b")):
                os.chown(unreadable, 0, 0)
                for words in (("restore", source, "--data", root / "data"), ("backup", "list", root / "b")):
                    said = daybook(*words, binary=binary, user=NOBODY, code=4).stderr
                    assert f"{unreadable} cannot be read" in said
                os.chown(unreadable, NOBODY, NOBODY)
            assert not (root / "data").exists()
