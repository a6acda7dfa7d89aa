"""What tools/bench/subscriptions and tools/bench/libraries share: options, rounds in turns, and the table."""

import argparse
import contextlib
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

import peer_servers
from measuring import DEFAULT_PROGRAM, Failure
from peer_servers import System

# The results of one run, by unit.
Figures = dict[str, float]
RATE: str = "events/s"
CLIENT_SHARE: str = "client's CPU %"
# A reader that gets nothing for this long has missed a row.
SILENCE_SECONDS: int = 60


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: {found} instead of {wanted}")


def expect_rows(reader: str, found: Sequence[object], posted: Sequence[object]) -> None:
    if found != posted:
        raise Failure(f"the {len(found):,} rows of {reader} are not the {len(posted):,} posted events")


class Stopwatch:
    """Measures the elapsed time and this process's CPU time since its creation."""

    def __init__(self) -> None:
        self.began: float = time.perf_counter()
        self.cpu_began: float = time.process_time()

    def figures(self, events: int) -> Figures:
        seconds = time.perf_counter() - self.began
        return {RATE: events / seconds, CLIENT_SHARE: 100 * (time.process_time() - self.cpu_began) / seconds}


def in_turns(rounds: int, sides: Mapping[str, Callable[[], Figures]]) -> dict[str, Figures]:
    """Runs each side once a round, and returns the medians of its figures."""
    results: dict[str, list[Figures]] = {name: [] for name in sides}
    for _ in range(rounds):
        for name, measure in sides.items():
            results[name].append(measure())
    return {
        name: {unit: statistics.median(run[unit] for run in runs) for unit in runs[0]}
        for name, runs in results.items()
    }


def number_text(value: float | None) -> str:
    return "" if value is None else f"{value:,.0f}" if value >= 100 or value % 1 == 0 else f"{value:.2f}"


def show(results: dict[str, Figures], name: str, yardstick: str | None, as_json: bool) -> None:
    """Prints each figure of the side `name`, beside that of the side `yardstick` if that has one."""
    for position, (unit, figure) in enumerate(results[name].items()):
        other = results[yardstick].get(unit) if yardstick else None
        ratio = figure / other if other and unit != CLIENT_SHARE else None
        if as_json:
            row = {"name": name, "unit": unit, "figure": figure, "yardstick_name": yardstick}
            print(json.dumps(row | {"yardstick": other, "ratio": ratio}), flush=True)
        else:
            first, last = (name, yardstick or "") if position == 0 else ("", "")
            ratio_text = "" if ratio is None else f"{ratio:.2f}"
            print_columns(first, unit, number_text(figure), number_text(other), ratio_text, last)


def print_columns(name: str, unit: str, figure: str, other: str, ratio: str, yardstick: str) -> None:
    print(f"{name:<42}{unit:<20}{figure:>10}{other:>11}{ratio:>8}  {yardstick}".rstrip(), flush=True)


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is not a number of at least 1")
    return int(text)


def executable(path: str) -> str:
    if not os.path.isfile(path) or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{path} is no program")
    return os.path.abspath(path)


def parser(name: str, description: str | None, events: int) -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(
        prog=f"tools/bench/{name}",
        description=description,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = result.add_argument
    add("--program", type=executable, default=DEFAULT_PROGRAM, metavar="PATH", help="default: %(default)s")
    add("--events", type=positive, default=events, metavar="N", help=f"the size (default: {events:,})")
    add("--rounds", type=positive, default=3, metavar="N", help="of each side (default: 3)")
    add("--ports", type=positive, default=7700, metavar="BASE", help="the first of 40 (default: 7700)")
    add("--json", action="store_true", help="print an object for each figure")
    return result


def single_count(options: argparse.Namespace) -> int:
    """The number of events in a run that takes them one at a time."""
    return max(int(options.events) // 100, 2)


@contextlib.contextmanager
def clusters(options: argparse.Namespace, peers: list[str]) -> Iterator[list[System]]:
    """Starts Daybook and the peers, and prints the head of the table."""
    with (
        tempfile.TemporaryDirectory(prefix="daybook-bench-") as folder,
        peer_servers.running(Path(folder), options.ports, [options.program], peers) as systems,
    ):
        if not options.json:
            print_columns("", "", "figure", "yardstick", "ratio", "")
        yield systems


def run(arguments: argparse.ArgumentParser, measure: Callable[[argparse.Namespace], None]) -> int:
    """Returns the exit status."""
    options = arguments.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        measure(options)
    except (Failure, OSError, subprocess.CalledProcessError) as failure:
        print(f"{arguments.prog}: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0
