"""Commands whose output goes to a terminal."""

import contextlib
import os
import pty
import select
import signal
import tty

from support.cluster import Cluster
from support.program import Daybook, Word
from support.sandbox import HANG_SECONDS, Result, Sandbox


def run_on_terminal(box: Sandbox, *words: Word) -> Result:
    """Runs a command whose output and errors go to a pseudo-terminal. They must be UTF-8."""
    master, slave = pty.openpty()
    # Otherwise the kernel adds a CR to each LF.
    tty.setraw(slave)
    output = b""
    with Daybook(*words, cwd=box.root, env=box.environment, stdout=slave, stderr=slave) as command:
        os.close(slave)
        # Reading fails with EIO once the command has closed its side.
        with contextlib.suppress(OSError), open(master, "rb", buffering=0) as screen:
            while select.select([screen], [], [], HANG_SECONDS)[0] and (piece := screen.read(65_536)):
                output += piece
            command.end(signal.SIGKILL)
        return Result(words, command.wait(), output.decode())


def compact_at_terminal(cluster: Cluster, typed: bytes, *flags: str, stdout: object = None) -> tuple[int, str]:
    """The exit code, and what the terminal shows. `stdout` is a file that takes the output instead."""
    master, slave = pty.openpty()
    with open(master, "r+b", buffering=0) as screen, open(slave, "rb"):
        screen.write(typed)
        with cluster.spawn("compact", *flags, stdin=slave, stdout=stdout or slave, stderr=slave) as command:
            code = command.wait()
        os.set_blocking(master, False)
        return code, screen.read().decode()
