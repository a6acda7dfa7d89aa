"""The load of tools/bench/load, with the processor time that servers spend on it."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent.parent
LOAD = ROOT / ".build" / "release" / "bench"
DEFAULT_PROGRAM = os.environ.get("DAYBOOK_TEST_BINARY", str(ROOT / ".build" / "release" / "daybook"))


class Failure(Exception):
    """What the user is told; the command ends with 1."""


def read_proc(path: Path) -> str:
    """A file of /proc; empty if its process has exited, as PostgreSQL's helpers do at any moment."""
    try:
        return path.read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def threads(pid: int) -> list[Path]:
    """The directories of a process's threads; none if it has exited."""
    try:
        return list(Path(f"/proc/{pid}/task").iterdir())
    except (FileNotFoundError, ProcessLookupError):
        return []


def processor_seconds(pids: Iterable[int]) -> float:
    """User and kernel time of the processes since their start."""
    ticks = 0
    for pid in pids:
        # The name, in parentheses, may hold spaces.
        fields = read_proc(Path(f"/proc/{pid}/stat")).rpartition(")")[2].split()
        # With those of children that have ended.
        ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def process_nanoseconds(pid: int) -> int:
    """Processor time of a process, with its threads that have ended. /proc has that only in ticks."""
    # The clock that clock_getcpuclockid(3) names, which Python does not offer.
    return time.clock_gettime_ns(~pid << 3 | 2)


def written_bytes(pid: int, thread: str | None = None) -> int:
    """Bytes that a process, or its threads of that name, passed to write calls. Sockets use other calls."""
    tasks = [Path(f"/proc/{pid}")]
    if thread:
        tasks = [task for task in threads(pid) if read_proc(task / "comm") == thread + "\n"]
    lines = [line for task in tasks for line in (task / "io").read_text().splitlines()]
    # `write_bytes` counts a whole folio, which can have megabytes, for each small write.
    return sum(int(line.split()[1]) for line in lines if line.startswith("wchar:"))


def thread_nanoseconds(pid: int, name: str) -> int:
    """Processor time of the process's threads of that name."""
    total = 0
    for thread in threads(pid):
        if read_proc(thread / "comm") == name + "\n":
            total += sum(map(int, read_proc(thread / "schedstat").split()[:1]))
    return total


def measured(pids: Callable[[], Iterable[int]], options: dict[str, str | int]) -> dict[str, Any]:
    """Runs the load with `options`, and returns what it says, with `cpu_us_per_event` of the processes."""
    arguments = [str(LOAD)]
    for name, value in options.items():
        arguments += [f"--{name}", str(value)]
    result: dict[str, Any] = {}
    times: dict[str, float] = {}
    with subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdout
        try:
            for line in child.stdout:
                said = json.loads(line)
                if "phase" in said:
                    times[said["phase"]] = processor_seconds(pids())
                result |= said
        finally:
            if child.poll() is None and "phase" not in result:
                child.terminate()
    if child.returncode != 0:
        raise Failure(f"the load ended with {child.returncode}: {' '.join(arguments[1:])}")
    used = times["end"] - times["measure"]
    result["cpu_us_per_event"] = round(used * 1e6 / result["events"], 2) if result["events"] else None
    return result
