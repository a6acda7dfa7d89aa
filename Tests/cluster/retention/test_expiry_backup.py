"""Backups, `verify`, restores and the segment readers after an expiry, and after forged ones."""

import json
import re
import shutil
import struct
import subprocess
import sys
from pathlib import Path

import pytest
from support import forged_expiry
from support.dated_backups import undated
from support.expiry import event_ids, expire, expiring, file_sizes, record, record_singly
from support.forged_expiry import forge
from support.harness import ROOT, until
from support.served_directory import ServedDirectory
from support.signed_backups import FREQUENT_CHECKPOINTS, back_up, proxy
from support.stored_files import contents, holding

OLD = b"old-event-"
OLD_COUNT = 900
HELD = "held-event"
OTHER_APPLICATION = "planoorder"
FAR_ENTRY = 1 << 40
# What makes the edit from the present time, the entry that it claims, and what `verify` says.
FORGERIES = {
    "run-for-a-held-event": (lambda _: forged_expiry.as_run(HELD), None, "no expiry left"),
    "stub-for-a-held-event": (lambda _: forged_expiry.as_stub(HELD), None, "no expiry left"),
    "wrong-subtree-hash": (lambda _: forged_expiry.in_run(forged_expiry.RUN_HASH, b"wrong"), None, "differ"),
    "run-after-the-bound": (lambda now: forged_expiry.in_run(forged_expiry.RUN_TIME, now), None, "too early"),
    "run-that-claims-a-later-step": (
        lambda _: forged_expiry.as_run(HELD),
        FAR_ENTRY,
        "not proven: the expiry",
    ),
}


def read_segments(directory, code=0):
    command = [sys.executable, f"{ROOT}/tools/read_segments.py", str(directory)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code, f"the exit code of read_segments.py ({done.stderr})"
    return [json.loads(line) for line in done.stdout.splitlines()]


class Story:
    """One server with old and new events, and backups from before their expiry."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.root = cluster.directory
        self.copies = 0
        self.post_old(range(300))
        # Later backups take its anchor, so it ends inside a subtree.
        self.back_up_unrecorded("stale")
        self.post_old(range(300, 600))
        self.held = record(cluster, HELD)[0]["sequence"]
        cluster.run("hold", "add", HELD, "--reason", "a case")
        self.back_up_unrecorded("anchored")
        self.post_old(range(600, OLD_COUNT))
        cluster.seal()
        cluster.advance(40)
        record(cluster, "recent-1", "recent-2")
        self.back_up("before")
        self.back_up("dated", "--keep", "1")
        self.key = (self.root / "before/log.vkey").read_text().strip()

    def post_old(self, numbers):
        ids = [f"{OLD.decode()}{number}" for number in numbers]
        record_singly(self.cluster, *ids[:5])
        record(self.cluster, *ids[5:])
        self.cluster.seal()

    def back_up(self, name, *flags):
        return back_up(self.cluster, name, *flags)

    def back_up_unrecorded(self, name):
        """A record would keep the hashes at the backup's end. The proxy passes on no request's body."""
        with proxy(self.cluster, lambda: None) as address:
            assert "may be missing from Daybook's status" in self.back_up(name, "--to", address).stderr

    def copy(self, name):
        self.copies += 1
        return Path(shutil.copytree(self.root / name, self.root / f"copy-{self.copies}"))

    def verify(self, path, *flags, code=0):
        return self.cluster.offline("verify", str(path), "--key", self.key, *flags, code=code)

    def check_expired(self, path):
        assert holding(path, OLD) == []
        assert holding(path, HELD.encode())
        verdict = self.verify(path, "--strict").stdout
        count = re.search(r"signed record: .* (\d+) expired\n", verdict)
        assert count and int(count[1]) >= OLD_COUNT, f"the verdict: {verdict}"


@pytest.fixture(scope="class")
def story(cluster):
    return Story(cluster)


@pytest.fixture(scope="class")
def root(story):
    return story.root


@pytest.fixture(scope="class")
def honest(cluster, root):
    """A copy of the stopped node."""
    return shutil.copytree(cluster.data(), root / "honest")


def check_restored(restored, ids):
    assert event_ids(restored) == ids
    assert record(restored, f"{OLD.decode()}7")[0]["revision"] == 1
    restored.run("backup", undated(f"{restored.directory}/backup"), "--verify")
    restored.advance(40)
    expire(restored, 30)
    assert event_ids(restored) == [HELD]
    restored.run("backup", undated(f"{restored.directory}/backup"), "--verify")
    read_segments(restored.directory / "backup")


@pytest.mark.cluster(**expiring(1, *FREQUENT_CHECKPOINTS))
class TestBackupsAfterExpiry:
    def test_an_expiry_during_a_backup_enters_it_with_its_record(self, cluster, story):
        """An expiry between a backup's SEAL and its copy enters it with a signed record."""
        during = story.copy("before")
        with proxy(cluster, lambda: expire(cluster, 30)) as address:
            cluster.run("backup", undated(during), "--to", address)
        assert holding(during, OLD) == []
        verdict = story.verify(during).stdout
        assert " expired\n" in verdict and "the expiry of" not in verdict, verdict

    def test_a_backup_shrinks_with_its_tree(self, story, root):
        """A backup shrinks, with its tree, and the next run copies only its record."""
        shutil.copytree(root / "before", root / "after")
        assert story.back_up("after", "--verify").stderr == ""
        story.check_expired(root / "after")
        for prefix in ("0", "tree"):
            before, after = (
                sum(size for file, size in file_sizes(root / name).items() if file.startswith(prefix))
                for name in ("before", "after")
            )
            assert after < before / 2, f"{prefix}*: {before} bytes became {after}"
        assert story.back_up("after", "--json").json["segments_copied"] == 1

    def test_backups_older_than_the_bound_go_on(self, story):
        """Backups older than the bound go on, and say what was not compared."""
        for name in ("stale", "anchored"):
            copy = story.copy(name)
            done = story.back_up(copy.name)
            story.check_expired(copy)
            if name == "stale":
                assert "so its events 256 to " in done.output

    def test_new_and_dated_backups_and_tars_have_no_expired_event(self, cluster, story, root):
        story.back_up("new", "--pipe", f"cat > {root}/new.tar")
        story.back_up("dated", "--keep", "1")
        story.check_expired(root / "new")
        story.check_expired(root / "dated")
        assert " expired\n" in story.verify(root / "new.tar", "--strict").output
        cluster.offline("doctor", str(root / "dated"), "--to", "none")

    def test_a_checkpoint_inside_a_pruned_subtree_is_neither_false_nor_proven(self, cluster, story, root):
        stale = ("--checkpoint", str(root / "stale/checkpoint"))
        done = story.verify(root / "after", *stale)
        assert "ends among expired events, and cannot be checked" in done.output
        assert "are those that" not in done.stdout and "signed record" not in done.stdout, done.stdout
        story.verify(root / "after", *stale, "--strict", code=1)
        assert "are those that" in story.verify(cluster.data(), "--tree", str(root / "before")).output

    def test_the_segment_commands_and_the_python_reader_agree(self, cluster, story):
        after = story.root / "after"
        rows = read_segments(after)
        assert [row["unique_id"] for row in rows if "unique_id" in row] == event_ids(cluster)
        expired = sum(row.get("count", 1) for row in rows if row.get("expired"))
        assert f"marked as expired: {expired} events" in story.verify(after).output
        for directory in (after, cluster.data()):
            data = ("--data", str(directory))
            listed = cluster.offline("segment", "list", *data, "--json").json
            assert sum(row.get("expired_events", 0) for row in listed) == expired
            first = cluster.offline("segment", "inspect", "1", *data, "--json").json
            assert first["merged_segments"] > 1 and first["entries"]["pruned"] > 0, f"{first}"
        cluster.offline("segment", "verify", "--data", str(cluster.data()))

    def test_a_restore_to_an_expired_point_is_refused_and_writes_nothing(self, cluster, root):
        done = cluster.offline("restore", f"{root}/after", "--data", f"{root}/no", "--until", "400", code=1)
        assert "which have expired" in done.output
        assert not (root / "no").exists()

    @pytest.mark.parametrize("origin", ["backup", "first-part-of-a-merged-segment", "last-node"])
    def test_a_restored_cluster_serves_expires_again_and_is_backed_up(
        self, cluster, scratch, story, root, origin
    ):
        cluster.kill()
        everything = [HELD, "recent-1", "recent-2"]
        source, flags, ids = {
            "backup": (root / "after", (), everything),
            "first-part-of-a-merged-segment": (root / "after", ("--until", str(story.held + 1)), [HELD]),
            "last-node": (cluster.data(), (), everything),
        }[origin]
        data = scratch / origin
        assert "that had expired" in cluster.offline("restore", source, "--data", data, *flags).output
        restored = ServedDirectory(data, **expiring(1, *FREQUENT_CHECKPOINTS))
        restored.advance(40)
        with restored:
            check_restored(restored, ids)

    @pytest.mark.parametrize("forgery", FORGERIES)
    def test_a_forged_expiry_fails_verify_and_enters_no_backup(self, cluster, story, root, honest, forgery):
        make_edit, compaction, reason = FORGERIES[forgery]
        edit = make_edit(struct.pack("<q", int(cluster.clock.now()) * 1_000_000))
        forged = story.copy("after")
        forge(forged, edit, compaction)
        assert reason in story.verify(forged, "--strict", code=1).output
        if compaction is None:
            story.verify(forged, code=1)
            cluster.offline("restore", str(forged), "--data", f"{root}/no", code=1)
        if reason in ("no expiry left", "differ"):
            read_segments(forged, code=1)
        cluster.kill()
        shutil.rmtree(cluster.data())
        shutil.copytree(honest, cluster.data())
        forge(cluster.files(), edit, compaction)
        cluster.start_all()
        good = story.copy("before")
        assert "no node has events that agree" in cluster.run("backup", undated(good), code=1).output
        assert contents(good) == contents(root / "before")


@pytest.mark.cluster(**expiring(3, *FREQUENT_CHECKPOINTS))
def test_a_backup_stays_proven_through_compactions_erasures_and_expiries(cluster):
    backup = cluster.directory / "backup"

    def check(removed, *gone):
        assert back_up(cluster, backup.name).stderr == ""
        key = (backup / "log.vkey").read_text().strip()
        verdict = cluster.offline("verify", str(backup), "--key", key, "--strict").stdout
        assert re.search(f"signed record: {removed}\n", verdict), verdict
        assert holding(backup, *gone) == []
        read_segments(backup)

    record(cluster, "revised", "erased-first", "erased-later", HELD)
    record(cluster, "revised", notes=["second"])
    record(cluster, "short-1", "short-2", application=OTHER_APPLICATION)
    cluster.run("hold", "add", HELD, "--reason", "a case")
    cluster.run("compact", "--wait")
    cluster.run("erase", "erased-first", "--reason", "a request", "--wait")
    cluster.until_settled()
    check("1 compacted, 1 erased, 0 before-upgrade", b"erased-first")
    cluster.advance(20)
    period = ("--period", f"{OTHER_APPLICATION}:10", "--every", "24h")
    cluster.run("retention", "set", "--policy", "expire:365", *period, "--confirm")
    until(lambda: "short-1" not in event_ids(cluster), 120, "the application's events expire", 0.1)
    until(lambda: cluster.status()["compaction"]["run"]["state"] == "completed", 120, "the run ends", 0.1)
    cluster.run("retention", "clear")
    cluster.run("erase", "erased-later", "--reason", "a request", "--wait")
    expire(cluster, 365)
    check("1 compacted, 2 erased, 0 before-upgrade, 2 expired", b"short-", b"erased-")
    cluster.advance(20)
    expire(cluster, 15)
    check(r"0 compacted, 2 erased, 0 before-upgrade, \d+ expired", b"revised")
    # The first records expire too, and the newest has an earlier bound than the runs.
    cluster.run("hold", "delete", HELD)
    record(cluster, "last")
    cluster.advance(20)
    expire(cluster, 15)
    expire(cluster, 365)
    check(r"0 compacted, 2 erased, 0 before-upgrade, \d+ expired", HELD.encode())
