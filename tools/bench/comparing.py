"""Compares this product with others: tools/bench/peers [CLIENTS,...] [--rows ROW,...] [--rounds N] [--json].

Daybook, Redis, NATS JetStream and PostgreSQL run beside each other, with three nodes each, and answer
when an event is durable on two. redis-lua also does a post's work in a script: token, parsing and duplicates.
nginx answers 200 to the same request and stores nothing. The systems take turns.

These rows have one thread of load, and last --seconds. The CPU time of writes includes the work that follows them.
  single    one event a request, from so many clients (1,64,256)
  bulk      1,000 events a request, from four clients
  replay    all events in their order. A system that has fewer than --events gets more first
  beside    the same, beside a client that posts twice a second, or a hundred times. The latencies are the posts'
These rows read --events starts and stops of script runs once, from new clusters of Daybook and Redis.
  1gbit, 100mbit   over such a line, with `daybook replay`. They need root, for network namespaces
  polars           from the request to a dataframe

Figures are medians of the rounds. The spread is the range of the rounds' rates over their median. Each of Daybook's
rows has a column of ratios behind the rates: its rate as a multiple of that line's. Each --program gets a cluster.
tools/setup --peers installs the others.
"""

import argparse
import contextlib
import functools
import gc
import importlib.util
import itertools
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import peer_servers
from measuring import DEFAULT_PROGRAM, ROOT, Failure, measured, processor_seconds
from peer_line import Line
from peer_servers import System
from yardsticks import executable, expect, positive

FIGURES = ("events_per_second", "cpu_us_per_event", "p50_ms", "p99_ms", "bytes_per_event")
STEP_SECONDS = 0.5
SETTLE_SECONDS = 600
# A system that uses less of a core has only its timers running.
IDLE_SHARE = 0.1
Run = dict[str, str | int]
BULK: Run = {"mode": "bulk", "clients": 4, "batch": 1_000}
Row = dict[str, Any]
LOAD_ROWS: tuple[str, ...] = ("single", "bulk", "replay", "beside")
LINE_ROWS: tuple[str, ...] = ("1gbit", "100mbit")
READER_ROWS: tuple[str, ...] = (*LINE_ROWS, "polars")


def runs(clients: list[int], chosen: list[str]) -> list[Run]:
    by_row: dict[str, list[Run]] = {
        "single": [{"mode": "single", "clients": count} for count in clients],
        "bulk": [BULK],
        "replay": [{"mode": "replay", "posts": 0}],
        "beside": [{"mode": "replay", "posts": rate} for rate in (2, 100)],
    }
    return [run for name in LOAD_ROWS if name in chosen for run in by_row[name]]


def settle(system: System) -> float:
    """Waits until the system has no work left, and returns the processor seconds of that work."""
    work = idle = pause = 0.0
    deadline = time.monotonic() + SETTLE_SECONDS
    while idle < (pause := max(pause, system.pause_seconds())):
        if time.monotonic() > deadline:
            raise Failure(f"{system.name} is still busy {SETTLE_SECONDS} s after its load")
        before = processor_seconds(system.pids())
        time.sleep(STEP_SECONDS)
        used = processor_seconds(system.pids()) - before
        work, idle = (work + used, 0) if used > IDLE_SHARE * STEP_SECONDS else (work, idle + STEP_SECONDS)
    return work


def settle_all(systems: list[System]) -> None:
    with ThreadPoolExecutor(len(systems)) as threads:
        list(threads.map(settle, systems))


def fill(systems: list[System], events: int) -> None:
    """Posts in bulk until each system that replays has at least that many events."""
    short = [system for system in systems if "replay" in system.modes and system.event_count < events]
    for system in short:
        while system.event_count < events:
            load = system.options | BULK | {"seconds": 1, "warm-up": 0}
            if not (count := measured(system.pids, load)["acknowledged"]):
                raise Failure(f"{system.name} takes no events")
            system.event_count += count
    if short:
        settle_all(short)


def measure(system: System, load: Run) -> Row:
    load = dict(load)
    posts = int(load.pop("posts", 0))
    with ThreadPoolExecutor() as threads:
        poster: Run = {"mode": "single", "pause": 1000 // max(posts, 1)}
        beside = threads.submit(measured, system.pids, load | poster) if posts else None
        result = measured(system.pids, load | {"grows": int(posts > 0)})
    if not result["events"]:
        raise Failure(f"{system.name} finished no {load['mode']} request in time: raise --seconds")
    if beside:
        result |= {figure: beside.result()[figure] for figure in ("p50_ms", "p99_ms")}
    if load["mode"] != "replay":
        system.event_count += result["acknowledged"]
        result["cpu_us_per_event"] += settle(system) * 1e6 / result["acknowledged"]
    return {"bytes_per_event": 0} | result


def measure_reader(system: System, read: Callable[[], int], events: int, line: Line | None) -> Row:
    """The CPU time is the servers', and the bytes are those on the line."""
    sent, used = line.sent_bytes() if line else 0, processor_seconds(system.pids())
    with line.at(line.client_end) if line else contextlib.nullcontext():
        began = time.perf_counter()
        expect(f"events from {system.name}", read(), events)
        seconds = time.perf_counter() - began
    return {
        "events_per_second": events / seconds,
        "cpu_us_per_event": (processor_seconds(system.pids()) - used) * 1e6 / events,
        "p50_ms": seconds * 1_000,
        "p99_ms": seconds * 1_000,
        "bytes_per_event": (line.sent_bytes() - sent) / events if line else 0,
    }


def in_turns(run: Run, sides: dict[str, Callable[[], Row]], rounds: int) -> list[Row]:
    """A row for each side, with the medians of its figures."""
    results: dict[str, list[Row]] = {name: [] for name in sides}
    for _ in range(rounds):
        for name, side in sides.items():
            results[name].append(side())
    rows = []
    for name, found in results.items():
        medians = {figure: statistics.median(one[figure] for one in found) for figure in FIGURES}
        rates = [one["events_per_second"] for one in found]
        spread = (max(rates) - min(rates)) / medians["events_per_second"]
        rows.append({**run, "system": name, **medians, "spread": spread})
    return rows


def load_rows(directory: Path, options: argparse.Namespace) -> Iterator[list[Row]]:
    chosen = runs(options.clients, options.rows)
    modes = {run["mode"] for run in chosen}
    peers = [
        kind.name for kind in peer_servers.PEERS if kind.name in options.peer and modes & set(kind.modes)
    ]
    with peer_servers.running(directory, options.ports, options.program, peers) as systems:
        for run in chosen:
            if run["mode"] == "replay":
                fill(systems, options.events)
            sides: dict[str, Callable[[], Row]] = {
                name: functools.partial(measure, system, load | run | {"seconds": options.seconds})
                for system in systems
                for name, load in system.variants(str(run["mode"])).items()
            }
            yield in_turns(run, sides, options.rounds)


def reader_rows(directory: Path, options: argparse.Namespace) -> Iterator[list[Row]]:
    """With a line, this process stays in its own network namespace afterwards."""
    import peer_readers

    rates = [rate for rate in LINE_ROWS if rate in options.rows]
    line = Line() if rates else None
    events = list(itertools.islice(peer_readers.script_runs(), options.events))
    peers = [peer for peer in options.peer if peer == "redis"]
    # Python's collector would slow Redis's client, which makes many small objects.
    gc.disable()
    with peer_servers.running(directory, options.ports, options.program, peers) as systems:
        stores = [peer_readers.filled(system, events) for system in systems]
        over_line = [store.over_line() for store in stores] if line else []
        settle_all(systems)

        def compare(mode: str, readers: list[dict[str, Callable[[], int]]], way: Line | None) -> list[Row]:
            sides: dict[str, Callable[[], Row]] = {
                name: functools.partial(measure_reader, system, read, len(events), way)
                for system, named in zip(systems, readers, strict=True)
                for name, read in named.items()
            }
            return in_turns({"mode": mode}, sides, options.rounds)

        if "polars" in options.rows:
            yield compare("polars", [store.into_polars() for store in stores], None)
        for rate in rates:
            assert line
            line.limit(rate)
            yield compare(rate, over_line, line)


def show(rows: list[Row]) -> None:
    rates = [row["events_per_second"] for row in rows if row["system"].startswith("daybook")]
    for row in rows:
        ratios = " ".join(f"{rate / row['events_per_second']:>6.2f}" for rate in rates)
        clients = f"+{row['posts']}/s" if row.get("posts") else row.get("clients", 1)
        size = f"{row['bytes_per_event']:>6.0f} bytes" if row["bytes_per_event"] else ""
        print(
            f"{row['mode']:<7}{clients:>6}  {row['system']:<19}"
            f"{row['events_per_second']:>10,.0f} events/s {ratios}  {row['cpu_us_per_event']:>8.2f} CPU-µs"
            f"{row['p50_ms']:>10.2f} ms p50{row['p99_ms']:>10.2f} ms p99{row['spread']:>6.0%} spread{size}",
            flush=True,
        )


def row_names(text: str) -> list[str]:
    if unknown := set(text.split(",")) - {*LOAD_ROWS, *READER_ROWS}:
        raise argparse.ArgumentTypeError(f"{min(unknown)} is not one of {', '.join(LOAD_ROWS + READER_ROWS)}")
    return text.split(",")


def client_counts(text: str) -> list[int]:
    return [positive(number) for number in text.split(",")]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tools/bench/peers",
        description=(__doc__ or "").splitlines()[0],
        epilog=(__doc__ or "").split("\n\n", 1)[1],
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add, peers = parser.add_argument, [kind.name for kind in peer_servers.PEERS]
    add("clients", nargs="?", type=client_counts, default="1,64,256", help="numbers of clients, with commas")
    add("--rows", type=row_names, default=[*LOAD_ROWS, *READER_ROWS], metavar="ROW,...", help="default: all")
    add("--rounds", type=positive, default=3, metavar="N", help="of each system")
    add("--seconds", type=positive, default=5, metavar="S", help="of each run of the load")
    add("--events", type=positive, default=300_000, metavar="N", help="to read (default: 300,000)")
    add("--ports", type=positive, default=7700, metavar="BASE")
    add("--program", type=executable, action="append", metavar="PATH", help="repeat it to compare builds")
    add("--peer", action="append", choices=peers, help="only this one; can be repeated")
    add("--no-build", action="store_true", help="take what is built")
    add("--json", action="store_true")
    options = parser.parse_args()
    options.program = options.program or [os.path.abspath(DEFAULT_PROGRAM)]
    options.peer = options.peer or peers
    if set(options.rows) & set(READER_ROWS) and not all(map(importlib.util.find_spec, ("hiredis", "polars"))):
        parser.error("polars or hiredis is missing: run tools/setup --peers")
    return options


def main() -> int:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        if not options.no_build:
            subprocess.run([ROOT / "tools" / "build", "daybook", "bench"], check=True, stdout=sys.stderr)
        for names, tables in ((LOAD_ROWS, load_rows), (READER_ROWS, reader_rows)):
            if not set(names) & set(options.rows):
                continue
            with tempfile.TemporaryDirectory(prefix="peers-") as name:
                # Not every server runs as root.
                Path(name).chmod(0o755)
                for rows in tables(Path(name), options):
                    if options.json:
                        print(json.dumps(rows), flush=True)
                    else:
                        show(rows)
    except (Failure, OSError, subprocess.CalledProcessError) as failure:
        print(f"tools/bench/peers: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0
