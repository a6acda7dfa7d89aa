"""Commands in sessions of their own, so that everything they start can be ended with them."""

import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

GRACE_SECONDS: int = 30


@contextlib.contextmanager
def started(command: Sequence[str | Path], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    """No process of the command outlives the block. `options` are those of `subprocess.Popen`."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True, **options) as child:
        try:
            yield child
        finally:
            if child.poll() is None:
                # pytest then stops its servers and unmounts its disks.
                os.killpg(child.pid, signal.SIGINT)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    child.wait(GRACE_SECONDS)
            signal_all(child.pid, signal.SIGKILL)


def signal_all(session: int, number: signal.Signals) -> None:
    """Signals a whole session: compilers have process groups of their own."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        # Any process may exit meanwhile.
        with contextlib.suppress(OSError, IndexError):
            # The name, in parentheses, may hold spaces.
            if int(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[3]) == session:
                os.kill(int(pid), number)
