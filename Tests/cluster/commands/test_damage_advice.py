"""What `verify`, `init node` and a start say about a directory that they cannot use."""

import re

import pytest
from support.files import flip
from support.harness import until
from support.program import daybook
from support.wire import event

RESTORE = "`daybook restore`"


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


def test_verify_advises_a_restore_only_for_files_with_events(stopped):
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
    damage(stopped, "manifest.1")
    assert "restart Daybook" in advice() and RESTORE not in advice()
    flip(min(stopped.files().glob("0*.segment")), 100)
    assert RESTORE in advice()


@pytest.mark.parametrize(
    ("pattern", "words"), [("*.state", "no state file is intact"), ("manifest.*", "no manifest is left")]
)
def test_a_start_says_in_words_what_it_lacks(stopped, pattern, words):
    for path in stopped.files().glob(pattern):
        path.unlink()
    said = daybook("serve", "--data", stopped.data(), "--listen", f"127.0.0.1:{stopped.port}", code=4).stderr
    assert words in said and "besides:" not in said


@pytest.mark.parametrize("lost", ["vote", "persist"])
def test_intact_events_are_copied_before_a_backup_is_advised(stopped, tmp_path, lost):
    (stopped.files() / lost).unlink()
    start = ("serve", "--data", stopped.data(), "--listen", f"127.0.0.1:{stopped.port}")
    for number, (command, code) in enumerate(
        [(start, 4), (("doctor", stopped.data()), 1), (("verify", stopped.data()), 1)]
    ):
        said = " ".join(daybook(*command, code=code).output.split())
        source = re.search(r"`daybook restore (\S+) --data NEW --keep-tokens`", said)[1]
        new = tmp_path / f"new-{number}"
        restored = daybook("restore", source, "--data", new, "--keep-tokens").output
        assert int(re.search(r"with the (\d+) events", restored)[1]) >= 600


def test_a_damaged_genesis_is_not_made_anew(stopped):
    flip(stopped.data() / "genesis", 20)
    said = daybook("serve", "--data", stopped.data(), "--listen", f"127.0.0.1:{stopped.port}", code=4).stderr
    assert "genesis is damaged" in said and "--keep-tokens" in said and "init cluster" not in said


def test_verify_advises_to_move_a_stray_file_out(stopped):
    (stopped.files() / "1 copy.segment").touch()
    assert "Move them out" in daybook("verify", stopped.data(), code=1).stdout


def test_init_node_says_in_words_that_a_directory_is_of_another_cluster(stopped, tmp_path):
    genesis = tmp_path / "genesis"
    members = ("--members", f"1={stopped.address(1)}")
    daybook("init", "cluster", "--genesis", genesis, "--admin-token-file", tmp_path / "token", *members)
    done = daybook("init", "node", "--genesis", genesis, "--node", "1", "--data", stopped.files(), code=4)
    assert "belongs to cluster" in done.stderr
