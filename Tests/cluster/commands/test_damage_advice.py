"""What `verify`, `init node` and a start say about a directory that they cannot use."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
from support.files import flip
from support.harness import until
from support.program import daybook
from support.wire import event


@pytest.fixture
def stopped(start_cluster):
    """A server whose archive was rewritten by an erasure, so that it needs a state file."""
    server = start_cluster(serve=True)
    server.append([event(f"run-{number}") for number in range(600)])
    server.run("erase", "run-0", "--reason", "asked for", "--wait")
    until(lambda: list(server.files().glob("*.index")), 60, "an index table is written")
    server.stop()
    return server


def damage(server, pattern):
    path = max(server.files().glob(pattern))
    flip(path, path.stat().st_size // 2)


def test_verify_advises_no_restore_for_files_without_events(stopped):
    def advice():
        return daybook("verify", stopped.data(), code=1).stdout.splitlines()[-1]

    for pattern in ("*.index", "*.places", "tree.0", "tree"):
        damage(stopped, pattern)
        assert "delete them" in advice(), pattern
        for row in daybook("verify", stopped.data(), "--json", code=1).rows:
            if not row["ok"]:
                (stopped.data() / row["file"]).unlink()
        stopped.start()
        stopped.until_ready()
        assert "run-599" in stopped.run("search", "--limit", "1").stdout
        until(lambda: (stopped.files() / "tree").exists(), 60, "the tree is built")
        stopped.stop()
        daybook("verify", stopped.data())
    damage(stopped, "*.state")
    assert "restart Daybook" in advice() and "restore" not in advice()


@pytest.mark.parametrize(
    ("pattern", "words"), [("*.state", "no state file is intact"), ("manifest.*", "no manifest is left")]
)
def test_a_start_says_in_words_what_it_lacks(stopped, pattern, words):
    for path in stopped.files().glob(pattern):
        path.unlink()
    said = daybook(*start(stopped), code=4).stderr
    assert words in said and "besides:" not in said


def start(server):
    return ("serve", "--data", server.data(), "--listen", f"127.0.0.1:{server.port}")


def advices(server, starts):
    """What `doctor` and `verify` say, and the start if it fails."""
    commands = [(("doctor", server.data()), 1), (("verify", server.data()), 1)]
    commands += [] if starts else [(start(server), 4)]
    return [" ".join(daybook(*command, code=code).output.split()) for command, code in commands]


@pytest.mark.parametrize("harm", [Path.unlink, lambda path: path.write_bytes(b"junk")], ids=["lost", "damaged"])
@pytest.mark.parametrize("name", ["vote", "persist", "identity"])
def test_intact_events_are_copied_before_a_backup_is_advised(stopped, tmp_path, name, harm):
    harm(stopped.files() / name)
    for number, said in enumerate(advices(stopped, starts=False)):
        source = re.search(r"`daybook restore (\S+) --data NEW --keep-tokens`", said)[1]
        new = tmp_path / f"new-{number}"
        restored = daybook("restore", source, "--data", new, "--keep-tokens").output
        assert int(re.search(r"with the (\d+) events", restored)[1]) >= 600
        assert "cannot be read" not in " ".join(restored.split())


@pytest.mark.parametrize(
    ("name", "copy", "starts"), [("manifest.0", "manifest.1", True), ("tlog-key", "../genesis.tlog-key", False)]
)
def test_a_file_with_a_good_copy_is_replaced_by_it(stopped, name, copy, starts):
    (stopped.files() / name).write_bytes(b"junk")
    for said in advices(stopped, starts):
        assert f"eplace {name} with a copy" in said and Path(copy).name in said and "backup" not in said
    shutil.copy(stopped.files() / copy, stopped.files() / name)
    daybook("verify", stopped.data())


def test_an_archived_segment_is_taken_from_a_backup(stopped, tmp_path):
    stopped.start()
    stopped.until_ready()
    stopped.run("backup", tmp_path / "backup")
    stopped.append([event("after-the-backup")])
    stopped.stop()
    assert "is a backup" in daybook("serve", "--data", tmp_path / "backup", "--listen", "127.0.0.1:0", code=4).output
    first = min(stopped.files().glob("0*.segment"))
    flip(first, 8)
    for said in advices(stopped, starts=True):
        assert f"replace {first.name} with the file of that name from a backup" in said
    shutil.copy(tmp_path / "backup" / first.name, first)
    daybook("verify", stopped.data())
    stopped.start()
    stopped.until_ready()
    assert "after-the-backup" in stopped.run("search", "--limit", "1").stdout


@pytest.mark.parametrize(
    ("harm", "words"),
    [(Path.unlink, "perhaps later ones"), (lambda path: flip(path, 100), "cannot be read")],
    ids=["lost", "damaged"],
)
def test_a_restore_says_what_the_last_segment_lacks(stopped, tmp_path, harm, words):
    stopped.start()
    stopped.until_ready()
    stopped.append([event("last")])
    stopped.stop()
    harm(max(stopped.files().glob("0*.segment")))
    for said in advices(stopped, starts=False):
        assert "--data NEW --keep-tokens" in said
    done = daybook("restore", stopped.data(), "--data", tmp_path / "new", "--drop-damaged", "--json").json
    assert words in done["damage"]


def test_a_log_without_identity_and_archive_is_restored_with_its_target_key(start_cluster, tmp_path):
    server = start_cluster(serve=True, flags=("--sink-allow", "127.0.0.1"))
    server.run("target", "create", "ops", "--kind", "json", input=f"http://127.0.0.1:{server.port}/hook")
    server.stop()
    (server.files() / "identity").unlink()
    said = daybook("restore", server.data(), "--data", tmp_path / "new").output
    assert "key of stored targets" not in " ".join(said.split())
    assert (tmp_path / "new.target-key").read_bytes() == (server.data() / "genesis.target-key").read_bytes()


def test_a_damaged_target_key_is_not_called_needed(stopped):
    (stopped.data() / "genesis.target-key").write_bytes(b"junk")
    assert "move it away" in daybook("target", "create-key", "--genesis", stopped.data() / "genesis", code=4).output


def test_doctor_expects_no_genesis_beside_the_folder_of_a_cluster_node(stopped):
    for path in (stopped.data() / "admin-token", *stopped.data().glob("genesis*")):
        path.unlink()
    daybook("doctor", stopped.data())


def test_serve_does_not_start_empty_among_dated_backups(start_cluster, tmp_path):
    start_cluster(serve=True).run("backup", tmp_path / "nightly", "--keep", "2")
    assert "is a backup" in daybook("serve", "--data", tmp_path / "nightly", "--listen", "127.0.0.1:0", code=4).output


def test_doctor_finds_a_lost_signing_key(stopped):
    (stopped.files() / "tlog-key").unlink()
    (finding,) = daybook("doctor", stopped.data(), "--json", code=1).json["findings"]
    subprocess.run(finding["command"], shell=True, check=True)
    daybook("doctor", stopped.data())


def test_a_damaged_genesis_is_not_made_anew(stopped):
    flip(stopped.data() / "genesis", 20)
    said = daybook(*start(stopped), code=4).stderr
    assert "genesis is damaged" in said and "--keep-tokens" in said and "init cluster" not in said
    assert "genesis is damaged" in daybook("doctor", stopped.data(), code=1).output


def test_verify_advises_to_move_a_stray_file_out(stopped):
    (stopped.files() / "1 copy.segment").touch()
    assert "give it back its name" in daybook("verify", stopped.data(), code=1).stdout


def test_init_node_says_in_words_that_a_directory_is_of_another_cluster(stopped, tmp_path):
    genesis = tmp_path / "genesis"
    members = ("--members", f"1={stopped.address(1)}")
    daybook("init", "cluster", "--genesis", genesis, "--admin-token-file", tmp_path / "token", *members)
    done = daybook("init", "node", "--genesis", genesis, "--node", "1", "--data", stopped.files(), code=4)
    assert "belongs to cluster" in done.stderr
