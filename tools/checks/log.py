"""What a row of tools/test runs, and what that said: .build/test-logs/ROW.log."""

import contextlib
import os
import signal
import subprocess
from pathlib import Path
from typing import ClassVar

ROOT = Path(__file__).resolve().parent.parent.parent
LOGS = ROOT / ".build" / "test-logs"
SHOWN_LINES = 60


class Failed(Exception):
    """The row failed; the text says why in one line. Of many checks some may have passed."""

    def __init__(self, reason: str, passed: int = 0, failed: int = 1) -> None:
        super().__init__(reason)
        self.passed = passed
        self.failed = failed


class Log:
    """What a row's commands said."""

    running: ClassVar[set[subprocess.Popen[bytes]]] = set()

    def __init__(self, name: str, idle: bool = False) -> None:
        """`idle`: the commands get what others leave of the processors."""
        LOGS.mkdir(parents=True, exist_ok=True)
        self.path = LOGS / f"{name}.log"
        self.path.write_bytes(b"")
        self.is_idle = idle
        self.environment = dict(os.environ)
        self.notes: list[str] = []

    def run(
        self,
        *arguments: str,
        seconds: int = 1800,
        expected: int | None = 0,
        environment: dict[str, str] | None = None,
    ) -> str:
        """Runs a command to its end, within a limit of time; returns what it said on both streams.
        `expected`: its exit code; None: any."""
        with self.path.open("ab") as file:
            file.write(f"$ {' '.join(arguments)}\n".encode())
            file.flush()
            start = file.tell()
            child = subprocess.Popen(
                [*(["chrt", "--idle", "0"] if self.is_idle else []), *arguments],
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                env={**self.environment, **(environment or {})},
                start_new_session=True,
            )
        self.running.add(child)
        if self.is_idle:
            # Linux shares the processors out among sessions first, and among processes within each.
            with contextlib.suppress(OSError):
                Path(f"/proc/{child.pid}/autogroup").write_text("19")
        name = os.path.basename(arguments[0])
        try:
            code = child.wait(timeout=seconds)
        except subprocess.TimeoutExpired:
            raise Failed(f"{name} took more than {seconds} s") from None
        finally:
            end(child)
            self.running.discard(child)
        if expected is not None and code != expected:
            raise Failed(f"{name} ended with {code}")
        with self.path.open("rb") as file:
            file.seek(start)
            return file.read().decode(errors="replace")

    def note(self, text: str) -> None:
        """Shown below the row's line."""
        self.notes.append(text)

    def text(self) -> str:
        return self.path.read_text(encoding="utf-8", errors="replace")


def end(child: subprocess.Popen[bytes]) -> None:
    """Ends a command that is still running, with all of its session: compilers have groups of their own."""
    if child.poll() is not None:
        return
    signal_all(child.pid, signal.SIGTERM)
    with contextlib.suppress(subprocess.TimeoutExpired):
        child.wait(timeout=20)
    signal_all(child.pid, signal.SIGKILL)
    child.wait()


def signal_all(session: int, number: signal.Signals) -> None:
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            # The name, in parentheses, may hold spaces.
            if int(stat.read_text().rpartition(")")[2].split()[3]) == session:
                os.kill(int(stat.parent.name), number)


def end_all() -> None:
    for child in list(Log.running):
        end(child)
