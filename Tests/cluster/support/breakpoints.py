"""Holds a process in a state that it would leave by itself, by stopping it at a file operation."""

import contextlib
import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Literal

from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.preload import build_library
from support.program import Daybook, Word, with_variables


class Breakpoint:
    """A process that starts with `environment` stops after each `action` on a file whose name matches."""

    def __init__(self, folder: Path, action: Literal["write", "remove"], pattern: str) -> None:
        self.control = folder / "breakpoint"
        self.control.write_text(f"{action} {pattern}")
        self.environment = {**build_library(folder, "breakpoints"), "BREAKPOINT": str(self.control)}

    def spawn(self, cluster: Cluster, *words: Word, token: str | None = None) -> Daybook:
        """Like `Cluster.spawn`, for a command that stops here."""
        return cluster.spawn(*words, env=with_variables(cluster.client_variables(token) | self.environment))

    @contextlib.contextmanager
    def holding(
        self, process: Daybook, what: str, condition: Callable[[], object] = lambda: True
    ) -> Iterator[None]:
        """Holds the process at the first stop at which the condition is true. It stops no more afterwards."""

        def is_held() -> bool:
            assert not process.has_exited(), f"the process ended before {what}: {process.said()[-1500:]}"
            change = os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT)
            if change is None or change.si_code != os.CLD_STOPPED:
                return False
            if condition():
                return True
            process.process.send_signal(signal.SIGCONT)
            return False

        try:
            until(is_held, TIMEOUT, what)
            yield
        finally:
            self.control.unlink()
            process.process.send_signal(signal.SIGCONT)
