"""How tools/bench/wide chooses and measures the rows of one program."""

import dataclasses
import itertools
import shutil
import signal
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from http.client import HTTPException
from pathlib import Path
from typing import TypedDict, Unpack

from measuring import Failure, read_proc
from wide_history import Known, Run, line
from wide_site import Site, checked
from wide_store import Store

WRONG_ANSWERS: tuple[type[Exception], ...] = (Failure, OSError, ValueError, KeyError, HTTPException)
# A row that takes less CPU time is the best of three.
QUICK_SECONDS: float = 0.3


class Method(TypedDict, total=False):
    # Timers set the pace, so the row counts elapsed time instead of CPU time.
    elapsed: bool
    # It cannot be repeated.
    once: bool
    # The servers' time runs until their background work has ended. Implies `once`.
    settles: bool
    # This script does the work, so its own CPU time counts.
    own: bool
    # The beginnings of the names of rows that depend on this one.
    before: Sequence[str]


@dataclasses.dataclass
class Result:
    name: str
    count: int
    unit: str
    yardstick: str
    is_elapsed: bool
    client_seconds: float
    server_seconds: float
    elapsed_seconds: float
    client_megabytes: int
    server_megabytes: int

    @property
    def seconds(self) -> float:
        return self.elapsed_seconds if self.is_elapsed else self.client_seconds + self.server_seconds


class Survey(Site):
    def __init__(self, program: str, work: Path, store: Store) -> None:
        super().__init__(program, work)
        self.store: Store = store
        self.known: Known = store.known
        self.counts: dict[str, int] = store.known["counts"]
        self.token = store.token_file.read_text().strip()
        self.events: int = self.counts["all"]
        self.revisions: int = self.counts["all revisions"]
        # The size of an import.
        self.imported: int = min(store.run_count // 4 * 2, 20_000)
        self.seeds: Iterator[int] = iter(())
        self.is_changed: bool = True
        # The beginnings of the chosen rows' names.
        self.only: Sequence[str] = [""]
        self.results: list[Result] = []
        self.failures: list[str] = []
        # Of outputs that must be the same for all programs, by name.
        self.digests: dict[str, str] = {}

    def fresh(self, changes: bool = False) -> None:
        """Serves an unchanged copy of the store. `changes` says whether the caller will change it."""
        if self.is_changed:
            self.stop(signal.SIGKILL)
            for folder in (self.data, self.scratch):
                shutil.rmtree(folder, ignore_errors=True)
            self.scratch.mkdir()
            shutil.copytree(self.store.data, self.data)
            self.serve()
            self.settle()
            self.events, self.revisions = self.counts["all"], self.counts["all revisions"]
            self.seeds = itertools.count(self.store.seed * 1_000 + 1)
        self.is_changed = changes

    def new_runs(self, count: int) -> Iterator[Run]:
        return self.store.runs.make(next(self.seeds), count, time.time() - 3_600, time.time() - 1_800)

    def new_file(self, name: str, count: int) -> Path:
        with (self.scratch / name).open("wb") as file:
            file.writelines(map(line, self.new_runs(count)))
        return self.scratch / name

    def wants(self, *beginnings: str) -> bool:
        """Whether the name of a chosen row can have one of these beginnings."""
        return any(
            one.startswith(other) or other.startswith(one) for one in beginnings for other in self.only
        )

    def fail(self, name: str, error: Exception) -> None:
        self.failures.append(name)
        print(f"{name} is wrong with {self.program}: {type(error).__name__}: {error}", file=sys.stderr)

    def row(
        self, name: str, unit: str, yardstick: str, action: Callable[[], int], **method: Unpack[Method]
    ) -> bool:
        """Measures `action`, which returns its count of `unit`. Returns whether it ran and was right."""
        is_chosen = name.startswith(tuple(self.only))
        if not is_chosen and not self.wants(*method.get("before", ())):
            return False
        tries: list[Result] = []
        most = 1 if method.get("once") or method.get("settles") else 3
        try:
            while not tries or (len(tries) < most and tries[-1].seconds < QUICK_SECONDS):
                tries.append(self._measure(name, unit, yardstick, action, method))
        except WRONG_ANSWERS as error:
            self.fail(name, error)
            return False
        if is_chosen:
            self.results.append(min(tries, key=lambda result: result.seconds))
        return True

    def _measure(
        self, name: str, unit: str, yardstick: str, action: Callable[[], int], method: Method
    ) -> Result:
        for server in self.servers:
            Path(f"/proc/{server.pid}/clear_refs").write_text("5")
        self.client_seconds = self.client_kilobytes = 0
        before, began, own_before = self.server_seconds(), time.monotonic(), time.process_time()
        count = action()
        elapsed, own = time.monotonic() - began, time.process_time() - own_before
        if method.get("settles"):
            self.settle()
        served = sum(seconds - before.get(pid, 0) for pid, seconds in self.server_seconds().items())
        statuses = [read_proc(Path(f"/proc/{server.pid}/status")) for server in self.servers]
        if not all("VmHWM:" in status for status in statuses):
            raise Failure("a server has ended")
        peak = max((int(status.partition("VmHWM:")[2].split()[0]) for status in statuses), default=0)
        return Result(
            name,
            count,
            unit,
            yardstick,
            is_elapsed=method.get("elapsed", False),
            client_seconds=self.client_seconds + (own if method.get("own") else 0),
            server_seconds=served,
            elapsed_seconds=elapsed,
            client_megabytes=self.client_kilobytes // 1_000,
            server_megabytes=peak // 1_000,
        )

    def calls(
        self,
        name: str,
        yardstick: str,
        action: Callable[[int], object],
        times: int = 5,
        **method: Unpack[Method],
    ) -> bool:
        """A row for something that is done `times` times. `action` gets the number of the call."""
        numbers = itertools.count()
        return self.row(
            name, "calls", yardstick, lambda: len([action(next(numbers)) for _ in range(times)]), **method
        )

    def question(
        self,
        name: str,
        action: Callable[[], object],
        wanted: object,
        yardstick: str = "grep",
        **method: Unpack[Method],
    ) -> bool:
        """A row for one question about the whole store, whose right answer is `wanted`."""

        def ask() -> int:
            checked(action(), wanted)
            return self.revisions

        return self.row(name, "stored", yardstick, ask, **method)
