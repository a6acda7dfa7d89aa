"""What `verify`, `init node` and a start say about a directory that they cannot use."""

from pathlib import Path

import pytest
from support.dated_backups import undated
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


def test_an_archived_segment_is_taken_from_a_backup(stopped, tmp_path):
    stopped.start()
    stopped.until_ready()
    stopped.run("backup", undated(tmp_path / "backup"))
    stopped.append([event("after-the-backup")])
    stopped.stop()
    assert "is a backup" in daybook("serve", "--data", tmp_path / "backup", "--listen", "127.0.0.1:0", code=4).output
    first = min(stopped.files().glob("0*.segment"))
    flip(first, 8)
    for said in advices(stopped, starts=True):
        assert f"daybook repair --data {stopped.data()}" in said
    daybook("repair", "--data", stopped.data())
    daybook("verify", stopped.data())
    stopped.start()
    stopped.until_ready()
    assert "after-the-backup" in stopped.run("search", "--limit", "1").stdout


@pytest.mark.parametrize(
    ("harm", "words"),
    [(Path.unlink, "cannot be read"), (lambda path: flip(path, 100), "cannot be read")],
    ids=["lost", "damaged"],
)
def test_a_restore_says_what_the_last_segment_lacks(stopped, tmp_path, harm, words):
    stopped.start()
    stopped.until_ready()
    stopped.append([event("last")])
    stopped.stop()
    harm(max(stopped.files().glob("0*.segment")))
    for said in advices(stopped, starts=False):
        assert "--replace --keep-tokens --drop-damaged" in said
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


def test_a_running_server_without_a_state_table_is_not_told_to_stop(stopped, tmp_path):
    stopped.start_all()
    for path in stopped.files().glob("*.state"):
        flip(path, 100)
    for said in advices(stopped, starts=True):
        assert "Do not stop Daybook" in said and "daybook backup BACKUP" in said
    stopped.run("backup", undated(tmp_path / "backup"))
    stopped.restart()
    daybook("verify", stopped.data())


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
