"""`backup list` and `backup status` make no backup at a terminal. In a script they do, as released."""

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
    def test_a_terminal_is_told_how_to_name_such_a_directory(self, server, folder, word):
        assert f"./{word}" in at_terminal(server, folder, "backup", word)
        assert (list(folder.iterdir()), destinations(server)) == ([], [])

    @WORDS
    def test_a_terminal_shows_the_destinations(self, server, scratch, folder, word):
        server.run("backup", scratch / "nightly")
        assert str(scratch / "nightly") in at_terminal(server, folder, "backup", word)
        assert (list(folder.iterdir()), len(destinations(server))) == ([], 1)

    @WORDS
    def test_a_script_gets_its_backup_and_a_warning(self, server, folder, word):
        warnings = server.run("backup", word, cwd=folder).stderr
        assert "warning" in warnings and f"./{word}" in warnings
        server.offline("verify", folder / word)

    @pytest.mark.parametrize("name", ["./list", "show"])
    def test_a_path_or_another_word_is_a_directory_at_a_terminal_too(self, server, folder, name):
        at_terminal(server, folder, "backup", name)
        server.offline("verify", folder / name)
