"""Backup of running clusters, restore into new ones, and what verify says of both."""

import json
import os
import shutil
import signal
from pathlib import Path

import pytest
from support.amounts import scaled
from support.breakpoints import Breakpoint
from support.cluster import Cluster
from support.dated_backups import undated
from support.files import DISK_BYTES, SCALED_SEGMENTS, fill, flip, small_disk
from support.harness import until
from support.load import Load, account_for
from support.offline import as_stored, listed, read_log
from support.program import daybook
from support.removal_records import ACTION as REMOVAL_ACTION
from support.served_directory import ServedDirectory
from support.stored_files import flip_stored, holding

FIRST_SEGMENT = "0" * 19 + "1.segment"


class RestoredCluster(Cluster):
    """Three members that are each restored from `backup`. `listings` has their segments before the start."""

    def __init__(self, directory, backup):
        super().__init__(directory, election_ms=None, token_flags=())
        self.backup = backup
        self.listings = []

    def init_node(self, node):
        self.offline(
            "restore", self.backup, "--data", self.data(node), "--genesis", self.genesis, "--node", str(node)
        )
        self.listings.append(listed(self.data(node)))


def backup(cluster, directory):
    """Runs daybook backup; returns what it says of itself."""
    return cluster.run("backup", undated(directory), "--json").json


def refusal(cluster, directory):
    return cluster.run("backup", directory, "--json", code=4).stderr


def stored_rows(cluster):
    return as_stored(cluster.replay("resource=all"))


def add_token(server):
    """Gives a restored server a token for `post`: those of the backup are void."""
    server.run("token", "create", "--application", "planox2", "--out", server.token_file)
    server.token = server.token_file.read_text().strip()


def check_restored(data, expected):
    """The restored node has exactly these events, then one that names the parent."""
    with ServedDirectory(data) as restored:
        rows = stored_rows(restored)
        # The new cluster records the removals that it has taken over.
        while rows[-1].get("action") == REMOVAL_ACTION:
            rows.pop()
        assert rows[:-1] == expected
        last = rows[-1]
        assert last["action"] == "cluster-restored"
        assert last["sequence"] == len(expected)
        details = last["details"]
        assert details["parent_size"] == len(expected)
        assert details["parent_cluster"] != last["subject"]
        cluster = restored.status()["cluster_id"]
        assert cluster not in json.dumps(rows), "no event tells the id, which lets in who speaks to a node"
        restored.stop()
        return details


@pytest.fixture(scope="class")
def directory(scratch):
    """The backup that most steps use."""
    return scratch / "backup"


@pytest.fixture(scope="class")
def spare(scratch):
    """A copy of it, which gets damaged and repaired."""
    return scratch / "damaged"


@pytest.fixture(scope="class")
def nightly(scratch):
    return scratch / "nightly"


@pytest.fixture(scope="class")
def metrics(scratch):
    return scratch / "backup.prom"


def dated(directory):
    """Names of the dated backups, the oldest first."""
    return sorted(name for name in os.listdir(directory) if name.endswith("Z"))


def night(cluster, nightly, metrics, *flags, **options):
    return cluster.run("backup", nightly, "--keep", "2", "--metrics", metrics, "--json", *flags, **options)


def first_inodes(nightly):
    """The inodes of the first segment in all dated backups."""
    return {(nightly / name / FIRST_SEGMENT).stat().st_ino for name in dated(nightly)}


@pytest.mark.cluster(flags=SCALED_SEGMENTS)
class TestBackupAndRestore:
    def test_a_backup_under_load_has_all_that_was_acknowledged_before(self, cluster, directory):
        fill(cluster, 20)
        with Load(cluster.port, cluster.token, "load") as load:
            load.until_more(200)
            acknowledged = list(load.acknowledged)
            made = backup(cluster, directory)
            load.until_more(50)
        assert load.errors == [], "answers that are neither 200 nor 503"
        rows, problems = read_log(directory)
        assert problems == []
        assert len(rows) == made["next_sequence"]
        account_for(acknowledged, rows)
        all_rows = stored_rows(cluster)
        assert rows == all_rows[: len(rows)]
        daybook("verify", directory)

    def test_another_backup_copies_only_new_segments(self, cluster, directory):
        """Another backup copies new segments alone, and one without news only the record of the last."""
        cluster.post("one-more")
        before = {
            name: os.stat(directory / name).st_ino
            for name in os.listdir(directory)
            if name.endswith(".segment")
        }
        made = backup(cluster, directory)
        assert made["segments_copied"] <= 2
        assert made["segments_kept"] == len(before)
        for name, inode in before.items():
            assert os.stat(directory / name).st_ino == inode, f"{name} is untouched"
        again = backup(cluster, directory)
        assert again["segments_copied"] == 1 and again["bytes_copied"] < 4096
        assert again["next_sequence"] == made["next_sequence"] + 1
        out = daybook("verify", directory).stdout
        assert "No file is damaged." in out, out
        assert f"events 0 to {again['next_sequence'] - 1}" in out, out

    def test_a_restored_node_has_the_same_events_and_its_own_cluster(self, scratch, directory):
        data = scratch / "restored"
        daybook("restore", directory, "--data", data)
        assert "does not know" not in daybook("verify", data).stdout
        assert check_restored(data, read_log(directory)[0])["tokens_kept"] is False
        assert read_log(data)[1] == []

    def test_a_restored_node_recognizes_repeated_posts_and_takes_new_ones(self, scratch, directory):
        rows, _ = read_log(directory)
        with ServedDirectory(scratch / "restored") as restored:
            add_token(restored)
            known = next(row for row in reversed(rows) if row.get("unique_id") == "one-more")
            again = restored.post("one-more").json["data"]
            assert (again["duplicate"], again["sequence"]) == (True, known["sequence"])
            new = restored.post("new").json["data"]
            assert new["sequence"] > len(rows), f"a new event: {new}"
            restored.restart()
            assert stored_rows(restored)[-1]["unique_id"] == "new", "it is there after a restart"

    @pytest.mark.parametrize("point", ["none", "one", "half", "all"])
    def test_a_restore_until_a_sequence_has_exactly_these_events(self, scratch, directory, point):
        rows, _ = read_log(directory)
        end = {"none": 0, "one": 1, "half": len(rows) // 2, "all": len(rows)}[point]
        data = scratch / f"until-{end}"
        daybook("restore", directory, "--data", data, "--until", str(end))
        check_restored(data, rows[:end])
        shutil.rmtree(data)

    def test_an_end_beyond_the_backup_is_refused_and_nothing_is_made(self, scratch, directory):
        data = scratch / "beyond"
        said = daybook("restore", directory, "--data", data, "--until", str(10**9), code=1).stderr
        assert "at most" in said and not os.path.exists(data), said

    def test_three_restored_members_agree_and_survive_the_loss_of_one(self, scratch, directory):
        rows, _ = read_log(directory)
        with RestoredCluster(scratch / "members", directory) as members:
            assert members.listings[0] == members.listings[1] == members.listings[2]
            assert stored_rows(members)[:-1] == rows
            members.kill(1)
            until(lambda: members.leader() != 1, 60, "two of three serve")
            assert len(stored_rows(members)) == len(rows) + 1

    def test_verify_and_restore_find_a_flipped_byte_in_any_file(self, scratch, directory, spare):
        shutil.copytree(directory, spare)
        for name in sorted(os.listdir(spare)):
            path = spare / name
            size = os.path.getsize(path)
            if size == 0:
                continue
            flip_stored(path, size // 2 if name != "backup" else 2)
            out = daybook("verify", spare, code=1).stdout
            assert name in out and "DAMAGED" in out, f"{name}: {out}"
            if name == FIRST_SEGMENT:
                data = scratch / "from-damaged"
                said = daybook("restore", spare, "--data", data, code=1).stderr
                assert name in said and "--drop-damaged" in said, f"{name}: {said}"
                assert not data.exists()
            flip_stored(path, size // 2 if name != "backup" else 2)
        daybook("verify", spare)

    def test_verify_names_a_missing_segment(self, spare):
        (spare / FIRST_SEGMENT).unlink()
        out = daybook("verify", spare, code=1).stdout
        assert FIRST_SEGMENT in out and "missing" in out, out

    def test_what_a_backup_lost_is_copied_again(self, cluster, spare):
        backup(cluster, spare)
        assert FIRST_SEGMENT in os.listdir(spare)
        daybook("verify", spare)

    def test_a_segment_that_an_earlier_attempt_fetched_is_taken_as_it_is(self, cluster, spare):
        (spare / FIRST_SEGMENT).rename(spare / f"{FIRST_SEGMENT}.fetched")
        backup(cluster, spare)
        daybook("verify", spare)

    def test_a_command_gets_the_backup_as_a_tar_and_its_failure_counts(self, cluster, scratch, metrics):
        piped, copy = scratch / "nightly piped", scratch / "nightly-copy"
        words = ("backup", piped, "--keep", "1", "--metrics", metrics, "--pipe")
        cluster.run(*words, f"mkdir {copy} && gzip | tar -xz -C {copy}")
        daybook("verify", copy)
        for command in ("(cat; false) | wc -c", "true", "no-such-command"):
            said = cluster.run(*words, command, code=4).stderr
            assert "--pipe exited with" in said, said
            assert f'succeeded{{directory="{piped}"}} 0' in metrics.read_text()

    def test_of_three_dated_backups_two_stay_and_share_files(self, cluster, nightly, metrics):
        made = []
        for number in range(3):
            cluster.post(f"night-{number}")
            made.append(night(cluster, nightly, metrics).json)
        assert [row["backups_removed"] for row in made] == [0, 0, 1]
        assert dated(nightly) == [row["backup"] for row in made[1:]]
        assert os.readlink(nightly / "latest") == made[-1]["backup"]
        assert made[-1]["segments_kept"] > 0, f"{made[-1]}"
        assert len(first_inodes(nightly)) == 1
        for name in dated(nightly):
            daybook("verify", nightly / name)
        out = daybook("verify", nightly).stdout
        assert f"events 0 to {made[-1]['next_sequence'] - 1}" in out, out
        out = daybook("doctor", nightly, "--to", "none").stdout
        assert "All is well" in out and "2 backups" in out, out

    def test_a_damaged_shared_file_is_copied_anew_for_both(self, cluster, nightly, metrics):
        older, newer = dated(nightly)
        flip(nightly / newer / FIRST_SEGMENT, 5000)
        daybook("verify", nightly / older, code=1)
        again = night(cluster, nightly, metrics, "--keep", "3").json
        assert again["repaired"] == [FIRST_SEGMENT]
        assert len(first_inodes(nightly)) == 1
        for name in dated(nightly):
            daybook("verify", nightly / name)

    def test_a_failed_run_keeps_all_backups_and_the_metrics_say_so(self, cluster, scratch, nightly, metrics):
        before = dated(nightly)
        good = metrics.read_text()
        assert "last_run_succeeded{" in good and "} 1\n" in good, good
        # Gateway b does not run.
        night(cluster, nightly, metrics, "--wait", "0", to="b", code=3)
        assert dated(nightly) == before
        bad = metrics.read_text()
        line = next(line for line in good.splitlines() if line.startswith("daybook_backup_last_success"))
        assert line in bad and f'last_run_succeeded{{directory="{nightly}"}} 0' in bad, bad
        said = cluster.run("backup", scratch, "--keep", "2", code=4).stderr
        assert "contains other files" in said, said

    def test_an_older_dated_backup_and_the_newest_are_restored(self, scratch, nightly):
        for source, name in ((nightly / dated(nightly)[0], "night-old"), (nightly, "night-new")):
            rows, _ = read_log(source if name == "night-old" else nightly / "latest")
            data = scratch / name
            daybook("restore", source, "--data", data)
            check_restored(data, rows)
            shutil.rmtree(data)

    def test_an_erased_event_leaves_the_backup_with_the_next_run(self, cluster, directory):
        cluster.post("secret-id", notes=["secret-text"])
        backup(cluster, directory)
        assert holding(directory, b"secret-text") and holding(directory, b"secret-id")
        cluster.run("erase", "secret-id", "--reason", "asked for", "--wait")
        made = backup(cluster, directory)
        assert made["segments_removed"] > 0, f"old generations go: {made}"
        assert (holding(directory, b"secret-text"), holding(directory, b"secret-id")) == ([], [])
        daybook("verify", directory)

    def test_an_erased_id_stays_closed_after_a_restore(self, cluster, scratch, directory):
        data = scratch / "erased"
        daybook("restore", directory, "--data", data)
        check_restored(data, stored_rows(cluster)[: len(read_log(directory)[0])])
        with ServedDirectory(data) as restored:
            add_token(restored)
            again = restored.post("secret-id", notes=["secret-text"])
            assert (again.status, again.json["data"].get("erased")) == (200, True), f"{again.json}"

    def test_foreign_directories_are_refused_and_untouched(self, cluster, scratch, directory):
        other = scratch / "other"
        os.mkdir(other)
        with open(other / "precious", "w", encoding="utf-8") as file:
            file.write("x")
        said = refusal(cluster, other)
        assert "contains other files" in said, said
        assert "precious" in os.listdir(other)
        said = refusal(cluster, cluster.data(1))
        assert "holds no backup" in said, said
        said = daybook("restore", other, "--data", scratch / "none", code=4).stderr
        assert "not a data directory" in said, said
        said = daybook("restore", cluster.data(1), "--data", scratch / "none", code=4).stderr
        assert "is in use by a running node" in said, said
        said = daybook("restore", directory, "--data", other, code=4).stderr
        assert "is not empty" in said, said
        said = daybook("restore", directory, "--data", scratch / "far", "--until", "99999999", code=1).stderr
        assert "--until may be" in said, said
        said = daybook(
            "restore",
            directory,
            "--data",
            scratch / "same",
            "--genesis",
            cluster.directory / "genesis",
            code=1,
        ).stderr
        assert "belongs to the cluster that was backed up" in said, said
        said = cluster.run("backup", scratch / "app", token=cluster.token, code=1).stderr
        assert "permission-denied" in said, said

    def test_full_disks_are_reported_and_leave_nothing_that_lies(self, cluster, directory):
        with small_disk() as mounted:
            if mounted is None:
                pytest.skip("this user may not mount file systems")
            disk = Path(mounted)
            with open(disk / "filler", "wb") as file:
                file.write(bytes(DISK_BYTES - scaled(10 * 1024 * 1024)))
            target = disk / "backup"
            said = refusal(cluster, target)
            assert "No space left" in said, said
            assert "backup" not in os.listdir(target)
            data = disk / "restored"
            room = shutil.disk_usage(disk).free
            segment_bytes = sum(file.stat().st_size for file in directory.glob("*.segment"))
            with open(disk / "filler", "ab") as file:
                file.write(bytes(max(room - segment_bytes // 2, 0)))
            said = daybook("restore", directory, "--data", data, code=4).stderr
            assert "No space left" in said and "Nothing was changed" in said, said
            assert not data.exists()
            os.unlink(disk / "filler")

    def test_a_killed_backup_leaves_the_one_before(self, cluster, scratch, directory):
        """A backup that is killed leaves the one before, and the next run goes on."""
        copy = scratch / "killed"
        shutil.copytree(directory, copy)
        fill(cluster, 40, "killed")
        before = json.loads((copy / "backup").read_text())
        copying = Breakpoint(scratch, "write", "*.segment.*")
        with (
            copying.spawn(cluster, "backup", undated(copy)) as process,
            copying.holding(process, "it copies"),
        ):
            process.end(signal.SIGKILL)
        assert any(copy.glob("*.fetched"))
        daybook("verify", copy)
        rows, problems = read_log(copy)
        assert problems == []
        assert len(rows) >= before["next_sequence"]
        made = backup(cluster, copy)
        assert len(read_log(copy)[0]) == made["next_sequence"]
        assert not any(name.endswith((".fetched", ".verified")) for name in os.listdir(copy)), (
            f"nothing is left over: {os.listdir(copy)}"
        )

    def test_a_lost_cluster_is_restored_from_one_node(self, cluster, scratch):
        rows = stored_rows(cluster)
        cluster.until_equal()
        data = scratch / "last-node"
        said = daybook("restore", cluster.data(1), "--data", data, code=4).stderr
        assert "in use by a running node" in said and not os.path.exists(data), said
        for node in (2, 3, 1):
            cluster.kill(node)
        out = daybook("restore", cluster.data(1), "--data", data).stdout
        assert "the log of node 1 ends at" in out, out
        daybook("verify", data)
        check_restored(data, rows)
