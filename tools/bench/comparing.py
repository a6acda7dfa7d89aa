"""Compares this product with others: tools/bench/peers [CLIENTS,...] [--rounds N] [--seconds S] [--json].

Daybook, Redis, NATS JetStream and PostgreSQL run beside each other, with three nodes each, and answer
when an event is durable on two. nginx answers 200 to the same request and stores nothing. One thread of
load asks them in turns: for one event a request from so many clients (1,64,256), for bulks of 1,000
events from four, and for all events in their order: alone, and beside a client that posts twice a second
or a hundred times. The latencies of these last rows are those of the posts. The CPU time of writes includes
the work that follows them. Figures are medians of the rounds; Daybook's ratio to each stands behind its
events a second. Each --program gets a cluster and a column of ratios, in the order
given. A program that has `fields=posted` replays with that too, in a row and column of its own.
tools/setup --peers installs the others. The spread is the range of the rounds' rates over their median.
"""

import argparse
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import peer_servers
from measuring import DEFAULT_PROGRAM, ROOT, Failure, measured, processor_seconds
from peer_servers import System

FIGURES = ("events_per_second", "cpu_us_per_event", "p50_ms", "p99_ms", "bytes_per_event")
STEP_SECONDS = 0.5
SETTLE_SECONDS = 600
# A system that uses less of a core has only its timers running.
IDLE_SHARE = 0.1
Run = dict[str, str | int]
BULK: Run = {"mode": "bulk", "clients": 4, "batch": 1_000}


def runs(clients: list[int]) -> list[Run]:
    singles: list[Run] = [{"mode": "single", "clients": count} for count in clients]
    replays: list[Run] = [{"mode": "replay", "posts": rate} for rate in (0, 2, 100)]
    return [*singles, BULK, *replays]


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


def measure(system: System, load: Run) -> dict[str, Any]:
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
        result["cpu_us_per_event"] += settle(system) * 1e6 / result["acknowledged"]
    return {"bytes_per_event": 0} | result


def in_turns(systems: list[System], run: Run, rounds: int, seconds: int) -> list[dict[str, Any]]:
    """A row for each system, with the medians of its figures."""
    variants = [(system, *row) for system in systems for row in system.variants(str(run["mode"])).items()]
    results: dict[str, list[dict[str, Any]]] = {name: [] for _, name, _ in variants}
    for _ in range(rounds):
        for system, name, options in variants:
            results[name].append(measure(system, options | run | {"seconds": seconds}))
    rows = []
    for name, found in results.items():
        medians = {figure: statistics.median(one[figure] for one in found) for figure in FIGURES}
        rates = [one["events_per_second"] for one in found]
        spread = (max(rates) - min(rates)) / medians["events_per_second"]
        rows.append({**run, "system": name, **medians, "spread": spread})
    return rows


def show(rows: list[dict[str, Any]]) -> None:
    rates = [row["events_per_second"] for row in rows if row["system"].startswith("daybook")]
    for row in rows:
        ratios = " ".join(f"{rate / row['events_per_second']:>6.2f}" for rate in rates)
        clients = f"+{row['posts']}/s" if row.get("posts") else row.get("clients", 1)
        size = f"{row['bytes_per_event']:>6.0f} bytes" if row["bytes_per_event"] else ""
        print(
            f"{row['mode']:<7}{clients:>6}  {row['system']:<17}"
            f"{row['events_per_second']:>10,.0f} events/s {ratios}  {row['cpu_us_per_event']:>8.2f} CPU-µs"
            f"{row['p50_ms']:>10.2f} ms p50{row['p99_ms']:>10.2f} ms p99{row['spread']:>6.0%} spread{size}",
            flush=True,
        )


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="tools/bench/peers",
        description=(__doc__ or "").splitlines()[0],
        epilog=(__doc__ or "").split("\n\n", 1)[1],
    )
    parser.add_argument("clients", nargs="?", default="1,64,256", help="numbers of clients, with commas")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="of each system")
    parser.add_argument("--seconds", type=int, default=5, metavar="S", help="of each run")
    parser.add_argument("--ports", type=int, default=7700, metavar="BASE")
    parser.add_argument("--program", action="append", metavar="PATH", help="repeat it to compare builds")
    peers = [kind.name for kind in peer_servers.PEERS]
    parser.add_argument("--peer", action="append", choices=peers, help="only this one; can be repeated")
    parser.add_argument("--no-build", action="store_true", help="take what is built")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        clients = [int(number) for number in options.clients.split(",")]
    except ValueError:
        parser.error(f"{options.clients}: numbers with commas, such as 1,64")
    for program in options.program or []:
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is no program")
    programs = [os.path.abspath(program) for program in options.program or [DEFAULT_PROGRAM]]
    try:
        if not options.no_build:
            subprocess.run([ROOT / "tools" / "build", "daybook", "bench"], check=True, stdout=sys.stderr)
        with tempfile.TemporaryDirectory(prefix="peers-") as name:
            directory = Path(name)
            # Not every server runs as root.
            directory.chmod(0o755)
            with peer_servers.running(directory, options.ports, programs, options.peer or peers) as systems:
                for run in runs(clients):
                    rows = in_turns(systems, run, options.rounds, options.seconds)
                    if options.json:
                        print(json.dumps(rows), flush=True)
                    else:
                        show(rows)
    except (Failure, subprocess.CalledProcessError) as failure:
        print(f"tools/bench/peers: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0
