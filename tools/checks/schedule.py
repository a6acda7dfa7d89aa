"""Rows of tools/test, and the order in which they run.

Each lane runs a few rows at a time, the first ones whose needs are met. Builds and simulations take what
the clusters leave of the processors.
"""

import enum
import os
import threading
import time
import traceback
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from checks.cache import Cache
from checks.log import SHOWN_LINES, Failed, Log
from checks.report import Report
from checks.results import Result, failed

CORES = len(os.sched_getaffinity(0))


class Lane(enum.Enum):
    # Real processes, which work and wait in turn.
    CLUSTERS = enum.auto()
    # Clusters that mostly wait for timers.
    WAITING = enum.auto()
    # Compilers and simulations, at the lowest priority.
    BACKGROUND = enum.auto()
    # Rows that assert on time: one by one, when all other lanes are done.
    ALONE = enum.auto()


WORKERS = {Lane.CLUSTERS: min(CORES + 1, 8), Lane.WAITING: 4, Lane.BACKGROUND: 2}


@dataclass(frozen=True)
class Row:
    """One line of the report. `check` may raise `Failed`."""

    name: str
    check: Callable[[Log], Result]
    # Names of rows that must have passed before.
    needs: tuple[str, ...] = ()
    lane: Lane = Lane.CLUSTERS
    # The files that decide its result (inputs.py); without any it always runs.
    inputs: tuple[str, ...] = ()


def select(rows: list[Row], patterns: Iterable[str]) -> list[Row]:
    """The rows whose names match, and those that they need."""
    names: set[str] = set()
    for pattern in patterns:
        found = {row.name for row in rows if fnmatchcase(row.name, pattern)}
        if not found:
            raise ValueError(f"no row matches {pattern}; --list shows them")
        names |= found
    while more := {need for row in rows if row.name in names for need in row.needs} - names:
        names |= more
    return [row for row in rows if row.name in names]


@dataclass
class Schedule:
    """Runs rows, and prints a line for each as it ends."""

    waiting: list[Row]
    report: Report
    cache: Cache | None = None
    # Whether a result in the cache replaces a run.
    reuses: bool = True
    broken: set[str] = field(default_factory=set)
    running: set[str] = field(default_factory=set)
    changed: threading.Condition = field(default_factory=threading.Condition)

    def run(self) -> None:
        lanes = [lane for lane, count in WORKERS.items() for _ in range(count)]
        threads = [threading.Thread(target=self.work, args=(lane,), daemon=True) for lane in lanes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.work(Lane.ALONE)

    def work(self, lane: Lane) -> None:
        while row := self.take(lane):
            start = time.monotonic()
            try:
                self.check(row)
            except Exception as error:  # noqa: BLE001 - Other rows wait for this one to end.
                lines = traceback.format_exc().splitlines()
                self.finish(row, failed(f"{type(error).__name__}: {error}"), time.monotonic() - start, lines)

    def take(self, lane: Lane) -> Row | None:
        """The next row for the lane; None when there are no more."""
        with self.changed:
            while rows := [row for row in self.waiting if row.lane == lane]:
                unfinished = self.running | {row.name for row in self.waiting}
                for row in rows:
                    if unfinished.isdisjoint(row.needs):
                        self.waiting.remove(row)
                        self.running.add(row.name)
                        return row
                self.changed.wait()
            return None

    def check(self, row: Row) -> None:
        if blocker := next((name for name in row.needs if name in self.broken), None):
            return self.finish(row, failed(f"not run, because {blocker} failed"), 0.0)
        cache = self.cache if row.inputs else None
        if cache and self.reuses and (result := cache.load(row.name, row.inputs)):
            return self.finish(row, result, None)
        log = Log(row.name, idle=row.lane == Lane.BACKGROUND)
        start = time.monotonic()
        try:
            result = row.check(log)
        except Failed as failure:
            result = failed(str(failure))
        if cache:
            cache.store(row.name, row.inputs, result)
        tail = log.text().splitlines()[-SHOWN_LINES:] if result.failures else []
        return self.finish(row, result, time.monotonic() - start, log.notes + tail)

    def finish(self, row: Row, result: Result, seconds: float | None, lines: Iterable[str] = ()) -> None:
        with self.changed:
            if result.failures:
                self.broken.add(row.name)
            print(self.report.add(row.name, result, seconds, lines), flush=True)
            self.running.discard(row.name)
            self.changed.notify_all()
