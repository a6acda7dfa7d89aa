"""The cases of tools/bench/search --live: one report while events arrive and column files are missing."""

import argparse
import contextlib
import statistics
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from measuring import Failure
from search_peers import Peers
from search_posting import CLIENTS, posting
from search_questions import COUNT, LARGEST, REPORT, Incomplete, comparable
from search_store import Store

DEFAULT_RATE: int = 20
# At least so many runs are erased, at even distances through the log.
ERASED_RUNS: int = 500
# A report has recovered when it takes at most this multiple of the settled one.
RECOVERED: int = 3
# The shortest pause between two reports.
PAUSE_SECONDS: float = 1


@dataclass
class Case:
    name: str
    report_seconds: list[float] = field(default_factory=list)
    # Daybook gave up on the first report, so a complete one takes longer.
    is_first_incomplete: bool = False
    # None if the report was still slow at the limit.
    recovery_seconds: float | None = None
    erasure_seconds: float | None = None
    posts: list[dict[str, float]] = field(default_factory=list)


class LiveMeasurement:
    """The cases of one program. Each report must give DuckDB's counts."""

    def __init__(self, program: str, kept: Store, peers: Peers, options: argparse.Namespace) -> None:
        self.program: str = program
        self.kept: Store = kept
        self.options: argparse.Namespace = options
        self.rate: int = options.posting or DEFAULT_RATE
        erased: str = f"rowid % {options.runs // ERASED_RUNS} = 0"
        self.erased_ids: list[str] = peers.unique_ids(erased)
        self.all_counts: list[int] = peers.ask_duckdb(REPORT.sql)
        self.remaining_counts: list[int] = peers.ask_duckdb(f"{COUNT} where not {erased} {LARGEST}")
        self.settled_seconds: float = 0

    def run(self) -> dict[str, Any]:
        with self.kept.copy() as store, store.running(self.program):
            cases: list[Case] = [self._settled(store), self._after_erasure(store)]
        with self.kept.copy() as store:
            cases.append(self._without_columns(store))
        rows: list[dict[str, Any]] = [self._row(case, settled=cases[0]) for case in cases]
        return {"program": self.program, "rate": self.rate, "limit_s": self.options.limit, "cases": rows}

    def _settled(self, store: Store) -> Case:
        store.settle()
        # Warms the caches.
        self._report(store, Case("settled"), self.all_counts)
        with self._case("settled", store) as case:
            end: float = time.monotonic() + self.options.seconds
            while time.monotonic() < end or not case.report_seconds:
                if not self._report(store, case, self.all_counts):
                    raise Failure("the report is incomplete even on the settled store")
                time.sleep(PAUSE_SECONDS)
        self.settled_seconds = statistics.median(case.report_seconds)
        case.report_seconds, case.recovery_seconds = [self.settled_seconds], 0
        return case

    def _after_erasure(self, store: Store) -> Case:
        with self._case("after an erasure", store) as case:
            began: float = time.monotonic()
            store.erase(self.program, self.erased_ids)
            case.erasure_seconds = time.monotonic() - began
            self._recover(store, case, self.remaining_counts)
        return case

    def _without_columns(self, store: Store) -> Case:
        for path in list(store.directory.rglob("*.columns")):
            path.unlink()
        with store.running(self.program), self._case("without column files", store) as case:
            self._recover(store, case, self.all_counts)
        return case

    @contextlib.contextmanager
    def _case(self, name: str, store: Store) -> Iterator[Case]:
        case: Case = Case(name)
        with posting(store.port, store.token("token"), self.rate, case.posts):
            end: float = time.monotonic() + CLIENTS / self.rate
            yield case
            # Clients that have not had their turn would all post at once.
            time.sleep(max(0, end - time.monotonic()))

    def _recover(self, store: Store, case: Case, expected: list[int]) -> None:
        began: float = time.monotonic()
        end: float = began + self.options.limit
        while True:
            is_complete: bool = self._report(store, case, expected)
            if is_complete and case.report_seconds[-1] <= RECOVERED * self.settled_seconds:
                case.recovery_seconds = time.monotonic() - began
                return
            if (left := end - time.monotonic()) <= 0:
                return
            # Slow reports leave at least half of the time to the work that they wait for.
            time.sleep(min(max(PAUSE_SECONDS, case.report_seconds[-1]), left))

    def _report(self, store: Store, case: Case, expected: list[int]) -> bool:
        """Adds one report's time to the case. False if the report is incomplete."""
        with store.connect() as client:
            began: float = time.perf_counter()
            try:
                counts: list[int] = REPORT.ask(client, as_query=False)
            except Incomplete:
                case.is_first_incomplete |= not case.report_seconds
                return False
            finally:
                case.report_seconds.append(time.perf_counter() - began)
        if comparable(counts) != comparable(expected):
            raise Failure(
                f"{case.name}: the counts differ; their total is {sum(counts)}, not {sum(expected)}"
            )
        return True

    def _row(self, case: Case, settled: Case) -> dict[str, Any]:
        return {
            "case": case.name,
            "report_ms": case.report_seconds[0] * 1000,
            "report_ratio": case.report_seconds[0] / self.settled_seconds,
            "is_incomplete": case.is_first_incomplete,
            "recovery_s": case.recovery_seconds,
            "erasure_s": case.erasure_seconds,
            **case.posts[0],
            "p99_ratio": case.posts[0]["p99_ms"] / settled.posts[0]["p99_ms"],
        }


def show_live(result: dict[str, Any]) -> None:
    def line(name: str, *cells: str) -> None:
        print(f"{name:22}" + "".join(f"{cell:>11}" for cell in cells))

    print(f"{result['program']}: {REPORT.name}, with up to {result['rate']:,} posts/s")
    line("", "report ms", "x settled", "recovery s", "erasure s", "posts", "p50 ms", "p99 ms", "x settled")
    for row in result["cases"]:
        more: str = ">" if row["is_incomplete"] else ""
        line(
            row["case"],
            f"{more}{row['report_ms']:,.1f}",
            f"{more}{row['report_ratio']:,.1f}",
            f">{result['limit_s']:g}" if row["recovery_s"] is None else f"{row['recovery_s']:.1f}",
            "" if row["erasure_s"] is None else f"{row['erasure_s']:.1f}",
            f"{row['posts']:,}",
            *(f"{row[name]:,.1f}" for name in ("p50_ms", "p99_ms", "p99_ratio")),
        )
    print()
