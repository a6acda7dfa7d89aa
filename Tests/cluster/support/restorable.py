"""A `daybook serve` that is backed up, lost and restored at the same address."""

from __future__ import annotations

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from support.harness import BINARY
from support.single_server import TIMEOUT, Server
from support.wire import equal


class Restorable(Server):
    """Its `token` stays that of the first log."""

    def __init__(self, directory: Path, flags: Sequence[str]) -> None:
        self.directory = directory
        self.restores = 0
        self.backup = directory / "backup-0"
        super().__init__(directory, flags)
        self.url = f"http://127.0.0.1:{self.port}"
        self.environment = {**os.environ, "DAYBOOK_TOKEN": self.token}

    def run(self, *words: str | Path, code: int = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command, which must exit with `code`."""
        done = subprocess.run(
            [BINARY, *words], env=self.environment, capture_output=True, text=True, timeout=TIMEOUT, check=False
        )
        equal(done.returncode, code, f"the exit code of {words[0]} ({done.stdout}{done.stderr})")
        return done

    def back_up(self) -> None:
        self.backup = self.directory / f"backup-{self.restores}"
        self.run("backup", self.backup, "--to", self.url)

    def restore(self, keep_tokens: bool = True) -> None:
        self.process.end()
        self.restores += 1
        data = self.directory / f"restored-{self.restores}"
        self.run("restore", self.backup, "--data", data, *["--keep-tokens"] * keep_tokens)
        self.arguments = ("--data", str(data), *self.arguments[2:])
        self.start()


@contextlib.contextmanager
def restorable(*flags: str) -> Iterator[Restorable]:
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        server = Restorable(Path(directory), flags)
        try:
            yield server
        finally:
            server.process.end()
