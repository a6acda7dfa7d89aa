"""Asks Daybook, ClickHouse and DuckDB the same questions about a year of script runs, in turns.

Times are medians, and all systems must give the same counts. Needs tools/build, or DAYBOOK_TEST_BINARY,
and tools/setup --peers. The method is in docs/performance.md. Each program works on its own copy of one
loaded store. --live times the first report after an erasure in every part of the log, and after a start
without column files, while events arrive. Recovery is the time until a report takes at most three times
the settled one. Posts are timed until then, also during the erasure. The column `reduced` has the same
counts with percentiles=false, if the program takes that.
"""

import argparse
import contextlib
import json
import os
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from measuring import DEFAULT_PROGRAM, Failure
from search_live import DEFAULT_RATE, LiveMeasurement, show_live
from search_peers import Peers, Year
from search_posting import posting
from search_questions import (
    PAGE,
    SEARCHES,
    Incomplete,
    Question,
    can_reduce,
    comparable,
    compared_questions,
    past_questions,
)
from search_readers import posts_beside_readers, show_readers
from search_store import Store, allocated_bytes

PEERS: tuple[str, ...] = ("ClickHouse", "DuckDB")


class Measurement:
    """The figures of one program, and of the peers in its turns."""

    def __init__(self, program: str, store: Store, peers: Peers, options: argparse.Namespace) -> None:
        self.program: str = program
        self.store: Store = store
        self.peers: Peers = peers
        self.options: argparse.Namespace = options
        self.questions: list[Question] = [*compared_questions(peers.order_number()), *SEARCHES]
        with store.running(program), store.connect() as client:
            self.questions[1:1] = past_questions(client)
            self.can_reduce: bool = can_reduce(client) and not options.cold
        # By question and system.
        self.milliseconds: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
        self.incomplete: set[str] = set()
        self.start_milliseconds: list[float] = []
        self.posts: list[dict[str, float]] = []
        self.beside_readers: list[dict[str, float]] = []
        self.peak_bytes: int = 0

    def run(self, rounds: int) -> None:
        if self.options.cold:
            for question in self.questions * rounds:
                self.store.evict()
                with self._serving():
                    self._ask_all(question)
            return
        with self._serving():
            for question in self.questions * rounds:
                self._ask_all(question)

    def post_beside_readers(self) -> None:
        with self.store.running(self.program):
            self.store.settle()
            self.beside_readers.append(posts_beside_readers(self.store, self.options.readers))

    @contextlib.contextmanager
    def _serving(self) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.store.running(self.program))
            self.start_milliseconds.append(self.store.start_seconds * 1000)
            if not self.options.cold:
                self.store.settle()
                self._warm_up()
            if rate := self.options.posting:
                stack.enter_context(posting(self.store.port, self.store.token("token"), rate, self.posts))
            yield
            self.peak_bytes = max(self.peak_bytes, self.store.peak_bytes())

    def _warm_up(self) -> None:
        for question in self.questions:
            with self.store.connect() as client, contextlib.suppress(Incomplete):
                question.ask(client, self.options.query)
            if question.is_compared:
                self.peers.ask_clickhouse(question.sql)
                self.peers.ask_duckdb(question.sql)

    def _ask_all(self, question: Question) -> None:
        answers: dict[str, list[int]] = {}

        def ask(system: str, answer: Callable[[], list[int]]) -> None:
            began: float = time.perf_counter()
            counts: list[int] = answer()
            self.milliseconds[question.name, system].append((time.perf_counter() - began) * 1000)
            answers[system] = comparable(counts)

        try:
            with self.store.connect() as client:
                ask("Daybook", lambda: question.ask(client, self.options.query))
        except Incomplete:
            self.incomplete.add(question.name)
        if not question.is_compared:
            answers["DuckDB"] = comparable(self.peers.ask_duckdb(question.sql))
        else:
            ask("ClickHouse", lambda: self.peers.ask_clickhouse(question.sql))
            ask("DuckDB", lambda: self.peers.ask_duckdb(question.sql))
            if self.can_reduce and question.name not in self.incomplete:
                # After the peers, so that it gains nothing from the processor's caches.
                with self.store.connect() as client:
                    ask("reduced", lambda: question.reduced().ask(client, self.options.query))
        if any(answer != answers["DuckDB"] for answer in answers.values()):
            totals: dict[str, int] = {system: sum(answer) for system, answer in answers.items()}
            raise Failure(f"{question.name}: the counts differ; their totals are {totals}")

    def result(self) -> dict[str, Any]:
        """Daybook's time for an incomplete answer is null, and so is the mean."""
        rows: list[dict[str, Any]] = [self._row(question) for question in self.questions]
        ratios: list[float | None] = [row["ratio"] for row in rows if "ratio" in row]
        reduced = [row["its ratio"] for row in rows if "its ratio" in row]
        return {
            "program": self.program,
            "questions": rows,
            "mean_ratio": None if None in ratios else statistics.geometric_mean(filter(None, ratios)),
            "reduced_mean_ratio": statistics.geometric_mean(reduced) if len(reduced) == len(ratios) else None,
            "beside_readers": self.beside_readers,
            "start_ms": statistics.median(self.start_milliseconds),
            "peak_mib": self.peak_bytes / 2**20,
            "posting": {
                name: statistics.median(one[name] for one in self.posts)
                for name in (self.posts[0] if self.posts else ())
            },
        }

    def _row(self, question: Question) -> dict[str, Any]:
        def median(system: str) -> float:
            return statistics.median(self.milliseconds[question.name, system])

        own: float | None = None if question.name in self.incomplete else median("Daybook")
        row: dict[str, Any] = {"question": question.name, "Daybook": own}
        if question.is_compared:
            row |= {peer: median(peer) for peer in PEERS}
            row["ratio"] = None if own is None else own / min(map(median, PEERS))
            if self.can_reduce and own is not None:
                row |= {"reduced": median("reduced"), "its ratio": median("reduced") / min(map(median, PEERS))}
        return row


def compare(stores: list[Store], peers: Peers, options: argparse.Namespace) -> list[dict[str, Any]]:
    with contextlib.ExitStack() as stack:
        measurements: list[Measurement] = [
            Measurement(program, stack.enter_context(kept.copy()), peers, options)
            for program, kept in zip(options.program, stores)
        ]
        turns: int = options.rounds if len(measurements) > 1 else 1
        for measurement in measurements * turns:
            measurement.run(options.rounds // turns)
        for measurement in measurements * (options.rounds if options.readers else 0):
            measurement.post_beside_readers()
        return [measurement.result() for measurement in measurements]


def measure(folder: Path, options: argparse.Namespace) -> dict[str, Any]:
    year: Year = Year(options.runs, options.seed, options.scripts)
    folder = folder.resolve() / year.name
    folder.mkdir(parents=True, exist_ok=True)
    with contextlib.closing(Peers(folder, year)) as peers:
        sizes: dict[str, int] = {"events as JSON": allocated_bytes(peers.events)}
        stores: list[Store] = []
        for number, program in enumerate(options.program, 1):
            suffix = f"-{number}" if options.own_stores and number > 1 else ""
            name = f"daybook-{options.nodes}-{'single' if options.singly else 'bulk'}{suffix}"
            stores.append(Store(folder / name, options.nodes))
            stores[-1].load(program, peers.events, options.singly)
            kinds = stores[-1].bytes_by_kind()
            sizes[f"Daybook{suffix}"] = sum(kinds.values())
            sizes |= {f"Daybook{suffix}: {kind}": size for kind, size in kinds.items() if 2 * size >= options.runs}
        sizes |= {peer: allocated_bytes(path) for peer, path in peers.files.items()}
        return {
            "programs": [] if options.live_only or options.load_only else compare(stores, peers, options),
            "live": [
                LiveMeasurement(program, kept, peers, options).run()
                for program, kept in zip(options.program, stores)
                if (options.live or options.live_only) and not options.load_only
            ],
            "bytes_per_run": {name: size / options.runs for name, size in sizes.items()},
        }


def show(results: dict[str, Any]) -> None:
    for result in results["programs"]:
        names = ("Daybook", *PEERS, "ratio", "reduced", "its ratio")
        columns = [name for name in names if any(name in row for row in result["questions"])]
        print(f"{result['program']}\n{'ms':28}" + "".join(f"{column:>12}" for column in columns))
        for row in result["questions"]:
            cells: list[float | None] = [row[column] for column in columns if column in row]
            texts: list[str] = ["incomplete" if cell is None else f"{cell:,.2f}" for cell in cells]
            print(f"{row['question']:28}" + "".join(f"{text:>12}" for text in texts))
        if result["mean_ratio"] is not None:
            print(
                f"Daybook takes {result['mean_ratio']:.2f} times as long as the quicker peer (geometric mean)"
            )
        if result["reduced_mean_ratio"] is not None:
            print(f"without percentiles: {result['reduced_mean_ratio']:.2f} times")
        show_readers(result["beside_readers"])
        print(f"start: {result['start_ms']:,.0f} ms; peak memory of a server: {result['peak_mib']:,.0f} MiB")
        if posts := result["posting"]:
            print(
                "meanwhile {posts_per_second:,.0f} posts/s: p50 {p50_ms:.1f} ms, p99 {p99_ms:.1f} ms".format(
                    **posts
                )
            )
        print()
    for result in results["live"]:
        show_live(result)
    print("bytes a run")
    for name, size in results["bytes_per_run"].items():
        print(f"{name:28}{size:12,.0f}")


def parse_options() -> argparse.Namespace:
    description, _, epilog = (__doc__ or "").partition("\n\n")
    parser = argparse.ArgumentParser(prog="tools/bench/search", description=description, epilog=epilog)
    add: Callable[..., object] = parser.add_argument
    add("--runs", type=int, default=2_500_000, metavar="N", help="script runs in the year")
    add("--seed", type=int, default=1, metavar="N")
    add("--rounds", type=int, default=3, metavar="N")
    add("--folder", type=Path, metavar="DIR", help="keep the loaded stores here for the next call")
    add("--program", action="append", metavar="PATH", help="repeat it to compare builds; the first one loads")
    add("--own-stores", action="store_true", help="each program loads a store, which is kept by its position")
    add("--load-only", action="store_true", help="fill --folder, and measure only its sizes")
    add("--readers", type=float, default=0, metavar="S", help="time posts beside two readers, so long a round")
    add("--within", type=float, metavar="RATIO", help="exit with 1 if a geometric mean is higher")
    add("--query", action="store_true", help="write the conditions in the query language")
    add("--nodes", type=int, choices=(1, 3), default=1)
    add("--posting", type=int, default=0, metavar="RATE", help="post so many events a second meanwhile")
    add("--cold", action="store_true", help="restart without the page cache before each question")
    add("--singly", action="store_true", help="load with one request for each event")
    add("--scripts", type=int, default=0, metavar="N", help="so many distinct script names")
    add("--live", action="store_true", help=f"also the live cases, with --posting or {DEFAULT_RATE} posts/s")
    add("--live-only", action="store_true", help="the live cases without the questions")
    add("--seconds", type=float, default=30, metavar="S", help="of the settled live case (default: 30)")
    add("--limit", type=float, default=90, metavar="S", help="give up on a recovery then (default: 90)")
    add("--json", action="store_true")
    options: argparse.Namespace = parser.parse_args()
    if options.runs < PAGE or options.rounds < 1 or options.posting < 0:
        parser.error(f"--runs needs at least {PAGE}, --rounds 1 and --posting 0")
    if not 0 <= options.scripts <= options.runs:
        parser.error("--scripts must be between 0 and --runs")
    if options.live_only and options.within is not None:
        parser.error("--within is about the questions, which --live-only leaves out")
    options.program = [os.path.abspath(program) for program in options.program or [DEFAULT_PROGRAM]]
    for program in options.program:
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is no program: run tools/build")
    return options


def main() -> int:
    options: argparse.Namespace = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        with tempfile.TemporaryDirectory(prefix="daybook-search-") as temporary:
            results: dict[str, Any] = measure(options.folder or Path(temporary), options)
    except (Failure, OSError) as failure:
        print(f"tools/bench/search: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    if options.json:
        print(json.dumps(results))
    else:
        show(results)
    means: list[float | None] = [result["mean_ratio"] for result in results["programs"]]
    return int(any(mean is None or (options.within is not None and mean > options.within) for mean in means))


if __name__ == "__main__":
    sys.exit(main())
