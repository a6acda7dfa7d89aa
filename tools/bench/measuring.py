"""The load of tools/bench/load, with the processor time that servers spend on it."""

import contextlib
import json
import os
import subprocess
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent.parent
LOAD = ROOT / ".build" / "release" / "bench"


class Failure(Exception):
    """What the user is told; the command ends with 1."""


def processor_seconds(pids: Iterable[int]) -> float:
    """User and kernel time of the processes since their start."""
    ticks = 0
    for pid in pids:
        # PostgreSQL has helpers that come and go.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            # The name, in parentheses, may hold spaces.
            fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            # With those of children that have ended.
            ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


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
