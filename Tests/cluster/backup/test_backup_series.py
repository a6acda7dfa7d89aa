"""One directory of dated backups through restores, rollbacks and new hosts."""

import shutil

import pytest
from support.dated_backups import clock_after, dated, night, post_event


@pytest.fixture(scope="class")
def history(box):
    """Three dated backups from yesterday. `snapshot` is the store after the first, `old` after the last."""
    data, path = box.root / "data", box.root / "history"
    with box.serving(data):
        night(box, path, **clock_after(-1)).expect(0)
    box.fresh("snapshot", data)
    with box.serving(data):
        for _ in range(2):
            for _ in range(20):
                post_event(box)
            night(box, path, **clock_after(-1)).expect(0)
        assert "backup-ahead" not in findings(box, path)
    box.fresh("old", data)
    return path


@pytest.fixture
def nightly(box, history):
    return shutil.copytree(history, box.fresh("nightly"), symlinks=True, dirs_exist_ok=True)


def findings(box, directory):
    return [value for row in box.run("doctor", directory, "--json").json["findings"] for value in row.values()]


def restored(box, source, *flags):
    box.run("restore", source, "--data", box.fresh("data"), *flags).expect(0)
    return box.serving(box.root / "data")


class TestSeries:
    def test_a_restored_older_backup_becomes_the_newest_and_the_last_before_it_stays(self, box, nightly):
        first, _, last = dated(nightly)
        with restored(box, first):
            made = night(box, nightly, "1", "--json").expect(0).json
            new = nightly / made["backup"]
            assert (made["series"], dated(nightly)) == (2, [last, new])
            assert min(new.glob("*.segment")).samefile(min(last.glob("*.segment")))
            box.run("verify", nightly).expect(0, f"events 0 to {made['next_sequence'] - 1}\n")
            night(box, nightly, "1", **clock_after(6)).expect(0, "from before a restore held back")
            box.run("verify", last).expect(0)
            night(box, nightly, "1", **clock_after(8)).expect(0, "1 backup kept, 2 removed")

    def test_each_restore_begins_a_series_and_a_drill_does_not_lock_out_the_original(self, box, nightly):
        for series, flags in ((2, ()), (3, ("--until", "0"))):
            with restored(box, nightly, *flags):
                assert night(box, nightly, "14", "--json").expect(0).json["series"] == series
        box.fresh("drill", box.root / "data")
        for name, code, text in (("snapshot", 1, "is ahead"), ("old", 0, "new series"), ("drill", 1, "not continue")):
            with box.serving(box.fresh("data", box.root / name)):
                night(box, nightly).expect(code, text)
        assert len(dated(nightly)) == 6

    def test_a_new_hosts_empty_store_neither_prunes_nor_hides_backups(self, box, nightly):
        before, own = dated(nightly), box.fresh("own")
        with box.serving(box.fresh("data")):
            night(box, nightly, "1").expect(1, "restore --replace")
            assert (dated(nightly), (nightly / "latest").resolve()) == (before, before[-1])
            night(box, own).expect(0)
            (empty,) = dated(own)
            shutil.copytree(empty, nightly / empty.name)
            night(box, nightly, "1").expect(1, "restore --replace")
        with restored(box, nightly):
            for directory in (own, nightly):
                night(box, directory, "1").expect(0, "1 backup of another store left alone")
                box.run("verify", directory / empty.name).expect(0)

    def test_a_rollback_is_refused_and_doctors_remedy_ends_it(self, box, nightly):
        data = box.fresh("data", box.root / "snapshot")
        with box.serving(data):
            assert "backup-ahead" in findings(box, nightly)
            for _ in range(70):
                post_event(box)
            night(box, nightly, "1").expect(1, "diverges")
            found = findings(box, nightly)
        assert len(dated(nightly)) == 3
        (command,) = (text for text in found if str(text).startswith("daybook restore"))
        box.run(*(data if word == "DIR" else word for word in command.split()[1:])).expect(0)
        with box.serving(data):
            night(box, nightly).expect(0, "begins a new series")
            assert "backup-ahead" not in findings(box, nightly)
