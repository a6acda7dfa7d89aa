"""Restoring an older dated backup, and the erasures of the newer ones."""

import json
import shutil

import pytest
from support.harness import until
from support.program import daybook
from support.wire import CREATE, event, post

ERASE = "audit_events_fmp/erase"


def record(box, name, **fields):
    token = (box.root / "data/admin-token").read_text().strip()
    return post(box.port, CREATE + "?strict=true", event(name, token=token, **fields)).status


def rows(box):
    output = box.run("replay", "--resource", "all").expect(0).stdout
    return [json.loads(line) for line in output.splitlines()]


def back_up(box):
    box.run("backup", box.root / "nightly", "--keep", "14").expect(0)
    return (box.root / "nightly/latest").resolve()


@pytest.fixture(scope="class")
def older(box):
    """A backup with two revisions of a held event. The next one has erased it, and a later event."""
    with box.serving(box.root / "data"):
        assert record(box, "kept") == 200
        for word in ("first", "second"):
            assert record(box, "lovelace-1", script_name=f"lovelace {word}") == 200
        box.run("export", "--search", "lovelace", "--out", "export.csv").expect(0)
        box.run("hold", "add", "lovelace-1", "--reason", "case").expect(0)
        path = back_up(box)
        assert record(box, "lovelace-2") == 200
        box.run("hold", "remove", "lovelace-1").expect(0)
        box.run("erase", "--search", "lovelace*", "--at-most", "9", "--reason", "asked", "--wait").expect(0)
        back_up(box)
        (box.root / "erasures").write_text(str([row.get("action") for row in rows(box)].count(ERASE)))
    return path


def restore(box, source, *flags, **options):
    data = box.fresh("data")
    done = daybook("restore", source, "--data", data, "--replace", "--keep-tokens", *flags, **options)
    return " ".join(done.output.split())


def is_stored(box, text):
    try:
        return any(text in file.read_bytes() for file in (box.root / "data/node").iterdir())
    except FileNotFoundError:
        return True


class TestLaterErasures:
    def test_the_flag_undoes_them_and_is_recorded(self, box, older):
        said = restore(box, older, "--without-erasures")
        assert "has undone: Daybook's own records, lovelace-1." in said, said
        with box.serving(box.root / "data"):
            record(box, "lovelace-2")
            found = rows(box)
            assert "lovelace second" in str(found) and "lovelace-2" not in str(found)
            assert "cluster/decline_erasures" in [row.get("action") for row in found]

    @pytest.mark.parametrize("flags", [("--apply-erasures=false",), ("--apply-erasures", "--without-erasures")])
    def test_only_that_flag_undoes_them(self, box, older, flags):
        assert "give only --without-erasures" in restore(box, older, *flags, code=2)

    def test_an_unreadable_newer_backup_is_named(self, box, older):
        copy = box.fresh("copy")
        shutil.copytree(older.parent, copy, symlinks=True, dirs_exist_ok=True)
        for file in (copy / "latest").iterdir():
            if file.name != "backup":
                file.unlink()
        assert "as far as it cannot be read" in restore(box, copy / older.name)

    @pytest.mark.parametrize("flags", [("--until", "2"), ("--apply-erasures",)], ids=["cut", "whole"])
    def test_applied_erasures_hide_close_and_remove_the_events(self, box, older, flags):
        """The second restore also meets the backup of the first, which lacks the export's record."""
        assert f"[x] {(box.root / 'erasures').read_text()} erasures of" in restore(box, older, *flags)
        with box.serving(box.root / "data"):
            found = rows(box)
            assert "lovelace" not in str(found) and "kept" in [row.get("unique_id") for row in found]
            actions = [row.get("action") for row in found]
            assert actions[actions.index("cluster-restored") + 1 :][:3] == [ERASE] * 3
            for name in ("lovelace-1", "lovelace-2", "new"):
                record(box, name)
            assert [row["unique_id"] for row in rows(box) if row.get("script_name")] == ["kept", "new"]
            until(lambda: "audit_events_fmp/remove" in str(rows(box)), 120, "the removal is recorded", 0.2)
            until(lambda: not is_stored(box, b"lovelace"), 120, "the bytes are gone", 0.2)
            box.run("verify", back_up(box)).expect(0)
        box.run("verify", box.root / "data").expect(0)


def test_the_erasures_of_the_replaced_store_are_applied(box):
    data = box.root / "data"
    with box.serving(data):
        assert record(box, "kept") == record(box, "lovelace") == 200
        backup = back_up(box)
        box.run("erase", "lovelace", "--reason", "asked").expect(0)
        for held in (("kept",), ("--case", "tax")):
            box.run("hold", "add", *held, "--reason", "audit").expect(0)
        box.run("retention", "set", "--policy", "expire:30", "--every", "24h", "--confirm").expect(0)
    done = box.run("restore", backup, "--data", data, "--replace").expect(0)
    for text in ("[x] 1 erasure of", "Legal holds: case tax, event kept.", "retention/set"):
        assert text in " ".join(done.stdout.split())
    with box.serving(data):
        assert [row["unique_id"] for row in rows(box) if row.get("script_name")] == ["kept"]


def test_only_the_first_target_reminds_of_the_key(server):
    secret = "https://hooks.example.com/one\n"
    said = [server.run("target", "create", name, "--kind", "json", input=secret).stdout for name in "ab"]
    assert ["genesis.target-key" in text for text in said] == [True, False]
