"""Rows of tools/test, and the order in which they run.

There are three lanes. Clusters wait for disks and timers most of the time, and some of them for minutes;
builds, tests and simulations take whatever that leaves of the processors. Each lane runs one row at a time,
the first whose needs are met. When all clusters are done, their lane helps the last one: a build seldom keeps
two processors busy.
"""

import enum
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from checks.log import SHOWN_LINES, Failed, Log


class Lane(enum.Enum):
    CLUSTERS = enum.auto()
    PATIENCE = enum.auto()
    PROCESSORS = enum.auto()


@dataclass(frozen=True)
class Row:
    """One line of the report. `check` returns how many checks passed, or raises `Failed`."""

    name: str
    check: Callable[[Log], int]
    # Names of rows that must have passed before.
    needs: tuple[str, ...] = ()
    lane: Lane = Lane.CLUSTERS


def with_needs(rows: list[Row], names: set[str]) -> list[Row]:
    """These rows, and those that must have passed before."""
    while more := {need for row in rows if row.name in names for need in row.needs} - names:
        names = names | more
    return [row for row in rows if row.name in names]


@dataclass
class Schedule:
    """Runs rows, prints a line for each as it ends, and counts."""

    waiting: list[Row]
    passed: int = 0
    failed: int = 0
    broken: list[str] = field(default_factory=list)
    running: set[str] = field(default_factory=set)
    changed: threading.Condition = field(default_factory=threading.Condition)

    def run(self) -> None:
        threads = [threading.Thread(target=self.work, args=(lane,), daemon=True) for lane in Lane]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def work(self, lane: Lane) -> None:
        while row := self.take(lane):
            blocker = next((name for name in row.needs if name in self.broken), None)
            if blocker:
                self.report(row, 0.0, Failed(f"needs {blocker}"), [])
            else:
                self.check(row)

    def left(self, lane: Lane) -> list[Row]:
        own = [row for row in self.waiting if row.lane == lane]
        if own or lane != Lane.CLUSTERS:
            return own
        return [row for row in self.waiting if row.lane == Lane.PROCESSORS]

    def take(self, lane: Lane) -> Row | None:
        """The next row for the lane; None when there are no more."""
        with self.changed:
            while rows := self.left(lane):
                unfinished = self.running | {row.name for row in self.waiting}
                for row in rows:
                    if unfinished.isdisjoint(row.needs):
                        self.waiting.remove(row)
                        self.running.add(row.name)
                        return row
                self.changed.wait()
            return None

    def check(self, row: Row) -> None:
        # Alone, the idle class has both processors.
        log = Log(row.name, idle=row.lane == Lane.PROCESSORS)
        if row.lane == Lane.PATIENCE:
            # Scripts share ports with each other.
            ports = int(log.environment.get("DAYBOOK_TEST_PORTS", "7600"))
            log.environment["DAYBOOK_TEST_PORTS"] = str(ports + 2_000)
        start = time.monotonic()
        result: int | Failed
        try:
            result = row.check(log)
        except Failed as failure:
            result = failure
        except (OSError, ValueError, KeyError) as error:
            result = Failed(f"{type(error).__name__}: {error}")
        tail = log.text().splitlines()[-SHOWN_LINES:] if isinstance(result, Failed) else []
        self.report(row, time.monotonic() - start, result, log.notes + tail)

    def report(self, row: Row, seconds: float, result: int | Failed, lines: Iterable[str]) -> None:
        with self.changed:
            if isinstance(result, Failed):
                self.passed += result.passed
                self.failed += result.failed
                self.broken.append(row.name)
                passed, verdict = result.passed, f"FAILED: {result}"
            else:
                self.passed += result
                passed, verdict = result, "ok"
            print(f"{row.name:<24}{seconds:>8.1f} s  {passed:>6}  {verdict}")
            for line in lines:
                print(f"    | {line}")
            print(end="", flush=True)
            self.running.discard(row.name)
            self.changed.notify_all()
