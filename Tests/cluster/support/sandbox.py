"""Runs commands on bad input, with a scratch home and no settings from the caller's environment."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from support.harness import is_ready, until
from support.ports import allocate
from support.program import Daybook, Word, daybook

# Only a process that hangs reaches this limit.
HANG_SECONDS = 120
EXIT_CODES = range(5)
# Small segments keep a start cheap, and frequent checkpoints keep proofs from waiting.
SERVE_FLAGS = ("--segment-bytes", "65536", "--checkpoint-every-s", "1", "--election-timeout-ms", "50")


@dataclass
class Result:
    """How a command ended. `code` is negative for a signal, and None while it runs or if it hangs."""

    words: Sequence[Word]
    code: int | None
    output: str
    stdout: str = ""

    @property
    def json(self) -> Any:
        return json.loads(self.stdout)

    @property
    def crashed(self) -> bool:
        return self.code not in EXIT_CODES

    def __str__(self) -> str:
        command = " ".join(ascii(os.fsdecode(word))[1:-1][:60] or "''" for word in self.words)
        end = "hangs" if self.code is None else f"ends with {self.code}"
        return f"daybook {command} {end}: {self.output[-300:]!a}"

    def expect(self, code: int, text: str = "") -> "Result":
        assert self.code == code and text in self.output, f"expected {code} and {text!r}, but {self}"
        return self


class Sandbox:
    """A scratch directory, and one loopback port that commands use unless they name another."""

    def __init__(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="daybook-"))
        self.port = allocate(3)
        self.address = f"127.0.0.1:{self.port}"
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.root),
            "DAYBOOK_TO": f"http://{self.address}",
            "DAYBOOK_LISTEN": self.address,
            "DAYBOOK_TOKEN_FILE": str(self.root / "data/admin-token"),
        }

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self.root)

    def fresh(self, name: str, source: Path | None = None) -> Path:
        """An empty directory, or a copy of `source`, in place of the last one of that name."""
        path = self.root / name
        shutil.rmtree(path, ignore_errors=True)
        if source:
            shutil.copytree(source, path)
        else:
            path.mkdir()
        return path

    def run(self, *words: Word, **environment: str) -> Result:
        """Runs a command to its end, in an empty working directory."""
        try:
            done = daybook(
                *words,
                code=None,
                text=False,
                cwd=self.fresh("cwd"),
                env=self.environment | environment,
                timeout=HANG_SECONDS,
            )
        except subprocess.TimeoutExpired:
            return Result(words, None, "")
        stdout = done.stdout.decode(errors="replace")
        return Result(words, done.returncode, done.stderr.decode(errors="replace") + stdout, stdout)

    @contextlib.contextmanager
    def start(self, *words: Word, port: int | None = None, **environment: str) -> Iterator[Result]:
        """Runs a server until it is ready or has exited. The result is complete after the block."""
        result = Result(words, None, "")
        server = Daybook(*words, cwd=self.root, env=self.environment | environment)
        try:
            until(
                lambda: server.has_exited() or is_ready(port or self.port),
                HANG_SECONDS,
                f"the server is ready or exits: {result}",
                pause=0.005,
            )
            result.code = server.process.poll()
            yield result
        finally:
            result.code, result.output = server.end(), server.said()

    @contextlib.contextmanager
    def serving(self, data: Path) -> Iterator[None]:
        """Runs `daybook serve`, which must start and survive the block."""
        has_run = False
        with self.start("serve", "--data", data, *SERVE_FLAGS) as server:
            if server.code is None:
                yield
                has_run = True
        assert has_run, f"the server should run, but {server}"
        server.expect(0)


def expect_no_crash(results: Sequence[tuple[str, Result]]) -> None:
    """Fails with every case that ended by a signal, hung or used an undocumented exit code."""
    assert results, "no command ran"
    crashes = [f"{case}: {result}" for case, result in results if result.crashed]
    assert not crashes, f"{len(crashes)} of {len(results)} commands crashed\n" + "\n".join(crashes)
