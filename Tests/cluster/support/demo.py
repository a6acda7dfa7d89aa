"""A running `daybook demo` at a terminal."""

import contextlib
import os
import pty
import re
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from support.harness import until
from support.wire import Answer, ask, bearer


class Demo:
    """`keyboard` is the master side of its terminal, and `log` has its output."""

    def __init__(self, process: subprocess.Popen[bytes], keyboard: int, log: Path) -> None:
        self.process, self.keyboard, self.log = process, keyboard, log
        until(lambda: "Ctrl-C" in self.output or process.poll() is not None, 600, "the demo's greeting", 0.1)
        link = re.search(r"(http://127\.0\.0\.1:(\d+))/console/#/login\?token=(\S+)", self.output)
        assert link, f"no link in {self.output!r}"
        self.link: str = link[0]
        self.url: str = link[1]
        self.port: int = int(link[2])
        self.token: str = link[3]

    @property
    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    @property
    def node_processes(self) -> list[int]:
        """The ids of all processes that it has announced."""
        return [int(found) for found in re.findall(r"Node \d is process (\d+)", self.output)]

    def type(self, line: object) -> None:
        os.write(self.keyboard, f"{line}\n".encode())

    def ask(self, target: str) -> Answer:
        return ask(self.port, "GET", target, headers=bearer(self.token))

    def get(self, target: str) -> Any:
        return self.ask(target).json


@contextlib.contextmanager
def running_demo(command: list[str], directory: Path, variables: Mapping[str, str]) -> Iterator[Demo]:
    """Its data go into the folder `data` of `directory`."""
    data, log = directory / "data", directory / "demo.log"
    data.mkdir()
    keyboard, terminal = pty.openpty()
    # `setsid` makes the terminal the controlling one, so that the demo is in its foreground.
    with (
        open(keyboard, "rb"),
        open(terminal, "rb"),
        log.open("wb") as output,
        subprocess.Popen(
            ["setsid", "--ctty", *command],
            cwd=directory,
            env={**variables, "TMPDIR": str(data)},
            stdin=terminal,
            stdout=output,
            stderr=subprocess.STDOUT,
        ) as process,
    ):
        try:
            yield Demo(process, keyboard, log)
        finally:
            process.kill()


def is_running(process: int) -> bool:
    """False for a process that has ended, even if nobody has collected it yet."""
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False
