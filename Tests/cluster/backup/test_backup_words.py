"""`backup list` and `backup status` never make a backup."""

import os
import pty
import tempfile
from pathlib import Path

import pytest

WORDS = pytest.mark.parametrize("word", ["list", "status"])


def at_terminal(server, folder, *words):
    """What the terminal shows. The command must succeed."""
    master, slave = pty.openpty()
    with open(master, "rb", buffering=0) as screen, open(slave, "rb"):
        server.run(*words, cwd=folder, stdin=slave, stdout=slave, stderr=slave)
        os.set_blocking(master, False)
        return screen.read().decode()


def destinations(server):
    return server.status()["backups"]["destinations"]


@pytest.fixture
def folder(scratch):
    """An empty working directory."""
    return Path(tempfile.mkdtemp(dir=scratch))


class TestBackupWords:
    @WORDS
    def test_a_terminal_and_a_script_get_the_destinations(self, server, scratch, folder, word):
        server.run("backup", scratch / "nightly")
        assert str(scratch / "nightly") in at_terminal(server, folder, "backup", word)
        assert str(scratch / "nightly") in server.run("backup", word, cwd=folder).stdout
        assert (list(folder.iterdir()), len(destinations(server))) == ([], 1)

    def test_a_directory_is_listed_without_a_server_and_a_lost_marker_is_an_error(self, server, scratch):
        paths = sorted((scratch / "nightly").glob("2*Z"))
        rows = server.offline("backup", "list", scratch / "nightly", "--json").rows
        assert [row["path"] for row in rows] == [str(path) for path in paths] != []
        (paths[0] / "backup").unlink()
        assert str(paths[0]) in server.offline("backup", "list", scratch / "nightly", code=1).stderr
        server.offline("backup", "list", scratch / "absent", code=4)

    @pytest.mark.parametrize("name", ["./list", "show"])
    def test_a_path_or_another_word_is_a_directory_at_a_terminal_too(self, server, folder, name):
        at_terminal(server, folder, "backup", name)
        server.offline("verify", folder / name)
