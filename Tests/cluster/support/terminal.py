"""A reader's terminal: runs the manual's blocks in an empty directory, against a gateway on loopback."""

import contextlib
import os
import pty
import re
import select
import signal
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

from support.guides import commands
from support.harness import BINARY, is_ready, until

# For a line that a reader would repeat, such as the first one after a start or an election.
RETRY = 'retry() { until "$@"; do sleep 0.2; done; }\n'
QUESTION = b"[y/n] "


@contextlib.contextmanager
def pseudo_terminal(output: BinaryIO) -> Iterator[int]:
    """Yields a terminal's device. Copies what it shows to `output`, and answers its questions with yes."""
    keyboard, device = pty.openpty()
    ending = threading.Event()

    def watch() -> None:
        shown = b""
        while True:
            is_last = ending.is_set()
            if select.select([keyboard], [], [], 0 if is_last else 0.05)[0]:
                piece = os.read(keyboard, 65_536)
                output.write(piece)
                output.flush()
                shown = (shown + piece)[-len(QUESTION) :]
                if shown == QUESTION:
                    os.write(keyboard, b"y\n")
            elif is_last:
                return

    thread = threading.Thread(target=watch)
    with open(keyboard, "rb"), open(device, "rb"):
        thread.start()
        try:
            yield device
        finally:
            ending.set()
            thread.join()


class Terminal:
    """`port` stands for the guides' port 7400.

    With `is_interactive`, blocks run in a pseudo-terminal, and each question is answered with yes.
    """

    def __init__(self, directory: Path, port: int, is_interactive: bool = False) -> None:
        self.directory, self.port, self.is_interactive = directory, port, is_interactive
        # Each block has its own file, because a server keeps writing while later blocks run.
        self.block_count: int = 0
        self.link(".build/release/daybook", Path(BINARY))
        # An HTTP error fails the block.
        self.write(".curlrc", 'fail-with-body\nnoproxy = "*"\n')
        self.variables: dict[str, str] = {
            "PATH": f"{directory}/.build/release:{os.environ['PATH']}",
            "HOME": str(directory),
            "DAYBOOK_TO": f"http://127.0.0.1:{port}",
        }

    def write(self, name: str, text: str) -> Path:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def link(self, name: str, target: Path) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.symlink_to(target)

    @contextlib.contextmanager
    def started(self, block: str) -> Iterator[subprocess.Popen[bytes]]:
        """Starts the block's commands, and kills whatever is left of them at the end."""
        script = re.sub(r"\b(127\.0\.0\.1|gateway):7400", f"127.0.0.1:{self.port}", commands(block))
        self.block_count += 1
        with (
            self.output_path.open("wb") as output,
            pseudo_terminal(output) if self.is_interactive else contextlib.nullcontext() as device,
            subprocess.Popen(
                ["bash", "-e", "-o", "pipefail", "-c", RETRY + script],
                cwd=self.directory,
                env=self.variables,
                stdin=device or subprocess.DEVNULL,
                stdout=device or output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            ) as process,
        ):
            try:
                yield process
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    @property
    def output_path(self) -> Path:
        return self.directory / f".output-{self.block_count}"

    @property
    def output(self) -> str:
        """Of the last block."""
        return self.output_path.read_text(encoding="utf-8", errors="replace")

    def exit_code(self, block: str) -> int:
        with self.started(block) as process:
            return process.wait(180)

    def run(self, block: str, prints: str = "") -> str:
        """Every command must succeed."""
        code = self.exit_code(block)
        assert code == 0, f"the exit code of\n{block}{self.output[-2000:]}\n"
        assert prints in self.output, f"{block}did not print {prints!r}:\n{self.output[-2000:]}"
        return self.output

    def run_until_done(self, block: str) -> None:
        try:
            until(lambda: self.exit_code(block) == 0, 60, block, 0.2)
        except AssertionError as error:
            raise AssertionError(f"{error}{self.output[-2000:]}") from None

    @contextlib.contextmanager
    def serving(self, block: str, port: int) -> Iterator[None]:
        """Runs a block whose last command is a server, until that is ready at `port`."""
        with self.started(f"export DAYBOOK_LISTEN=127.0.0.1:{port}\n{block}") as process:
            until(lambda: process.poll() is not None or is_ready(port), 60, f"{block}serves")
            assert process.poll() is None, f"{block}exited: {self.output[-2000:]}"
            yield


@contextlib.contextmanager
def open_terminal(port: int) -> Iterator[Terminal]:
    with tempfile.TemporaryDirectory(prefix="daybook-guide-") as directory:
        yield Terminal(Path(directory), port)
