"""What a row of tools/test runs, and what that said: .build/test-logs/ROW.log."""

import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import ClassVar

ROOT = Path(__file__).resolve().parent.parent.parent
LOGS = ROOT / ".build" / "test-logs"
SHOWN_LINES = 40


class Failed(Exception):
    """The row failed; the text says why in one line."""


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
        # Of the last command.
        self.exit_code = 0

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
            self.exit_code = child.wait(timeout=seconds)
        except subprocess.TimeoutExpired:
            last = self.text().strip().rpartition("\n")[2][:200]
            raise Failed(f"{name} took more than {seconds} s; its last line: {last}") from None
        finally:
            end(child)
            self.running.discard(child)
        if expected is not None and self.exit_code != expected:
            raise Failed(f"{name} ended with {self.exit_code}")
        with self.path.open("rb") as file:
            file.seek(start)
            return file.read().decode(errors="replace")

    def note(self, text: str) -> None:
        """Shown below the row's line."""
        self.notes.append(text)

    def text(self) -> str:
        return self.path.read_text(encoding="utf-8", errors="replace")


def matched(pattern: re.Pattern[str], output: str, what: str) -> re.Match[str]:
    found = list(pattern.finditer(output))
    if not found:
        raise Failed(f"the output does not say {what}")
    return found[-1]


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
    for pid in filter(str.isdigit, os.listdir("/proc")):
        # Any process may exit meanwhile.
        with contextlib.suppress(OSError, IndexError):
            # The name, in parentheses, may hold spaces.
            if int(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[3]) == session:
                os.kill(int(pid), number)


def end_all() -> None:
    for child in list(Log.running):
        end(child)
