"""Commands in sessions of their own, so that everything they start can be ended with them."""

import contextlib
import os
import secrets
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

GRACE_SECONDS: int = 30


@contextlib.contextmanager
def started(
    command: Sequence[str | Path], env: Mapping[str, str] | None = None, **options: Any
) -> Iterator[subprocess.Popen[bytes]]:
    """No process of the command outlives the block. `options` are those of `subprocess.Popen`."""
    # Workers and servers leave the session, but inherit this variable. Builds pass no `env` and lack it:
    # SwiftPM plans again whenever its environment changes.
    marker = secrets.token_hex(16)
    if env is not None:
        env = {**env, "TEST_COMMAND_ID": marker}
    with subprocess.Popen(
        command, stdin=subprocess.DEVNULL, start_new_session=True, env=env, **options
    ) as child:
        try:
            yield child
        finally:
            if child.poll() is None:
                # pytest then stops its servers and unmounts its disks.
                os.killpg(child.pid, signal.SIGINT)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    child.wait(GRACE_SECONDS)
            kill_all(child.pid, marker)


def kill_all(session: int, marker: str) -> None:
    """Kills the session, and every session in which a process has the marker in its environment."""
    sessions: dict[int, int] = {}
    marked = {session}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        # Any process may exit meanwhile.
        with contextlib.suppress(OSError):
            sessions[pid] = os.getsid(pid)
            if marker.encode() in Path(f"/proc/{pid}/environ").read_bytes():
                marked.add(sessions[pid])
    for pid, its_session in sessions.items():
        if its_session in marked:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
