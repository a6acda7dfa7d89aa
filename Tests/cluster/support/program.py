"""The program under test: a command that runs to its end, and a process that stays."""

import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self

from support.fake_clock import remove_shared_memory
from support.harness import BINARY

# Only a command that hangs reaches this limit.
HANG_SECONDS = 300

Word = str | bytes | Path
# Changes to this process's environment. None removes a variable.
Environment = Mapping[str, str | None]


def with_variables(changes: Environment | None) -> dict[str, str]:
    return {name: value for name, value in {**os.environ, **(changes or {})}.items() if value is not None}


class Done(subprocess.CompletedProcess[Any]):
    """A command that has ended."""

    @property
    def output(self) -> Any:
        return (
            (self.stdout or self.stderr or "")
            if None in (self.stdout, self.stderr)
            else self.stdout + self.stderr
        )

    @property
    def json(self) -> Any:
        return json.loads(self.stdout)

    @property
    def rows(self) -> list[Any]:
        """Standard output as one JSON value a line."""
        return [json.loads(line) for line in self.stdout.split("\n") if line]


def daybook(
    *words: Word,
    code: int | None = 0,
    binary: Word = BINARY,
    environment: Environment | None = None,
    text: bool = True,
    input: str | bytes | None = None,
    timeout: float | None = HANG_SECONDS,
    **options: Any,
) -> Done:
    """Runs a command, which must exit with `code`; None accepts any. `options` are those of `Popen`."""
    __tracebackhide__ = True
    defaults: dict[str, Any] = {
        "env": with_variables(environment),
        "stdin": subprocess.DEVNULL if input is None else subprocess.PIPE,
        "stdout": subprocess.PIPE,
        "stderr": subprocess.PIPE,
        "encoding": "utf-8" if text else None,
    }
    with subprocess.Popen([binary, *words], **defaults | options) as process:
        try:
            output = process.communicate(input, timeout)
        finally:
            process.kill()
            remove_shared_memory(process.pid)
    done = Done(process.args, process.returncode, *output)
    if code is not None and done.returncode != code:
        command = " ".join(os.fsdecode(word)[:200] for word in words)
        raise AssertionError(
            f"daybook {command} exited with {done.returncode}, not {code}:\n{done.output[-3000:]}"
        )
    return done


class Daybook:
    """A running process. Its output is appended to `log`, or goes to a temporary file.

    `options` are those of `subprocess.Popen`.
    """

    def __init__(
        self,
        *words: Word,
        binary: Word = BINARY,
        environment: Environment | None = None,
        log: Path | None = None,
        **options: Any,
    ) -> None:
        # Open for as long as this object lives, so that `said` also works after `end`.
        self.output = log.open("a+b") if log else tempfile.TemporaryFile("a+b")  # noqa: SIM115
        self.first_byte = self.output.seek(0, os.SEEK_END)
        defaults: dict[str, Any] = {
            "env": with_variables(environment),
            "stdin": subprocess.DEVNULL,
            "stdout": self.output,
            "stderr": self.output,
        }
        self.process = subprocess.Popen([binary, *words], **defaults | options)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def __del__(self) -> None:
        self.output.close()

    @property
    def pid(self) -> int:
        return self.process.pid

    def has_exited(self) -> bool:
        return self.process.poll() is not None

    def said(self) -> str:
        """Both output streams of this process."""
        count = os.fstat(self.output.fileno()).st_size - self.first_byte
        return os.pread(self.output.fileno(), count, self.first_byte).decode(errors="replace")

    def wait(self, seconds: float = HANG_SECONDS) -> int:
        """The exit code."""
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"daybook still runs after {seconds} s") from None

    def end(self, number: int = signal.SIGTERM) -> int:
        """Sends the signal, kills the process if it stays, and returns its exit code."""
        self.process.send_signal(number)
        try:
            self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
        code = self.process.wait()
        remove_shared_memory(self.pid)
        return code
