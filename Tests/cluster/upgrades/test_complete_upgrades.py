"""A store of each release, compacted and erased before and after its upgrade, passes `verify --strict`."""

import json
import re
import shutil

import pytest
from support.outputs import download
from support.releases import BY_VERSION, RELEASES
from support.rotation import sample_marks
from support.stores import RecordedStore, delete_readers
from support.tar_exports import causes, expect_strict, labels
from support.wire import event


class SignedStore(RecordedStore):
    def create(self):
        key_file = self.files() / "tlog-key"
        if not key_file.exists():
            # Release 0.1.0 signed nothing.
            self.offline("tlog", "create-key", "--genesis", self.data() / "genesis")
            shutil.copy(self.data() / "genesis.tlog-key", key_file)
        super().create()

    def log_end(self):
        return int(download(self, f"/v1/events?from={2**52}").header("daybook-end"))

    def log_key(self):
        return download(self, "/tlog/vkey").body.decode().strip()

    def export(self, name):
        """A complete export of the whole log, which has to pass `--strict`."""
        path = self.directory / name
        self.run("export", "--complete", "--until", str(self.log_end()), "--out", path)
        self.run("verify", path, "--key", self.log_key(), "--strict")
        return path

    def remove_more(self):
        """Erases an old event and compacts a new one; returns the labels that they should get."""
        # Release 0.3.0 holds the script Payroll for a case.
        rows = self.run("replay", "--until", "200").rows
        old = next(row["unique_id"] for row in rows if row.get("script_name") not in (None, "Payroll"))
        if old in json.dumps(self.run("hold", "list", "--json").rows):
            self.run("hold", "remove", old)
        erased = [row["sequence"] for row in self.run("history", "--json", old).rows]
        self.append([event("after-upgrade", notes=[turn]) for turn in (1, 2)], token=self.token)
        replaced = self.run("history", "--json", "after-upgrade").rows[0]["sequence"]
        self.run("erase", old, "--reason", "request 2", "--wait")
        # The recorded readers are behind, so `latest` would wait for them.
        delete_readers(self)
        self.run("compact", "--wait")
        return dict.fromkeys(erased, "erased") | {replaced: "compacted"}


@pytest.fixture(scope="class")
def store(request, start_cluster):
    release = BY_VERSION[request.cls.version]
    return start_cluster(SignedStore, release=release.recording, flags=("--checkpoint-every-s", "1"))


class UnrecordedRemovals:
    def test_earlier_removals_are_recorded_after_the_raise(self, store):
        path = store.export("upgraded.tar")
        assert set(labels(path).values()) == {"compacted", "erased"}
        assert causes(path) == {"before-upgrade"}
        store.run("upgrade", "finish")


class RecordedRemovals:
    def test_a_complete_export_passes_before_finish(self, store):
        assert set(labels(store.export("written.tar")).values()) == {"compacted", "erased"}

    def test_earlier_removals_keep_their_records(self, store):
        store.run("upgrade", "finish")
        before, after = store.directory / "written.tar", store.export("upgraded.tar")
        assert labels(after) == labels(before)
        assert causes(after) == causes(before)
        assert "before-upgrade" not in causes(after)


class LaterRemovals:
    def __init_subclass__(cls):
        if hasattr(cls, "version"):
            cls.pytestmark = sample_marks(BY_VERSION[cls.version])

    def test_later_removals_are_accounted_for(self, store):
        expected = store.remove_more()
        found = labels(store.export("later.tar"))
        assert {sequence: found.get(sequence) for sequence in expected} == expected
        expect_strict(store.directory / "later.tar", store.log_key())

    def test_the_data_directory_passes_strict(self, store):
        key, checkpoint = store.log_key(), store.directory / "checkpoint"
        download(store, f"/tlog/proof?sequence={store.log_end() - 1}", {"Prefer": "wait=90"})
        checkpoint.write_bytes(download(store, "/tlog/checkpoint").body)
        store.stop()
        flags = ("--key", key, "--checkpoint", checkpoint, "--strict")
        store.verdict = store.offline("verify", store.data(), *flags).stdout


# The steps of the last base class run first.
class BeforeRules4(LaterRemovals, UnrecordedRemovals):
    def test_later_removals_do_not_make_the_earlier_ones_look_ordered(self, store):
        unordered = sum(map(int, re.findall(r"(\d+) (?:compacted or )?before-upgrade", store.verdict)))
        earlier, later = (labels(store.directory / name) for name in ("upgraded.tar", "later.tar"))
        compacted = sum(label == later[sequence] == "compacted" for sequence, label in earlier.items())
        assert "compacted or before-upgrade" in store.verdict
        assert unordered >= compacted, store.verdict


class TestStoreOf_0_1_0(BeforeRules4):
    version = "0.1.0"


class TestStoreOf_0_2_0(BeforeRules4):
    version = "0.2.0"


class TestStoreOf_0_3_0(LaterRemovals, RecordedRemovals):
    version = "0.3.0"


class TestStoreOf_0_4_0(LaterRemovals, RecordedRemovals):
    version = "0.4.0"


class TestStoreOf_0_5_0(LaterRemovals, RecordedRemovals):
    version = "0.5.0"


class TestStoreOf_0_6_0(LaterRemovals, RecordedRemovals):
    version = "0.6.0"


class TestStoreOf_0_7_0(LaterRemovals, RecordedRemovals):
    version = "0.7.0"


def test_the_store_of_every_release_is_tested():
    tested = [steps.version for name, steps in globals().items() if name.startswith("TestStoreOf")]
    assert tested == [release.version for release in RELEASES]
