#!/usr/bin/env python3
"""Runs drawn operations against real processes, and compares them with a model. See README.md."""

import argparse
import collections
import contextlib
import json
import os
import secrets
import signal
import sys
import tempfile
import textwrap
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "cluster"))

import hypothesis
import machine
import processes
from hypothesis.configuration import set_hypothesis_home_dir
from hypothesis.stateful import run_state_machine_as_test
from record import ANSWERS, EXPIRIES, QUERIES, READERS, TABLES, Record
from support import ports
from support.fake_clock import find_library
from support.harness import BINARY
from violations import Violation

# Even seeds run against `serve`, odd ones against three nodes.
FIXED_SEEDS = range(1, machine.SEEDS_FOR_ALL + 1)
STEPS: int = 45


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, action="append", help="run this seed instead of the fixed ones; repeated")
    add("--fresh", action="store_true", help="run random seeds")
    add("--seconds", type=int, default=600, help="how long --fresh runs (default: 600)")
    add("--steps", type=int, default=STEPS, help=f"drawn operations for each seed (default: {STEPS})")
    add("--tour", action="store_true", help="run the operations of tour.py instead of drawn ones")
    add("--disks", action="store_true", help="give each node a small, nearly full disk; needs root")
    add("--keep-going", action="store_true", help="continue after failures, and list the distinct ones")
    add("--shrink", action="store_true", help="look for fewer steps that fail; takes minutes")
    add("--timeout", type=int, default=60, help="seconds after which something hangs (default: 60)")
    add("--verbose", action="store_true", help="print the steps of seeds that pass, too")
    add("--report", type=Path, help="write what the seeds have reached to this file, as JSON")
    return parser.parse_args()


def run_seed(record, port, options):
    if options.tour:
        machine.Machine(record, port, options).take_tour()
        return
    phases = [hypothesis.Phase.generate, *([hypothesis.Phase.shrink] if options.shrink else [])]
    settings = hypothesis.settings(
        max_examples=1,
        stateful_step_count=options.steps,
        phases=phases,
        deadline=None,
        database=None,
        derandomize=False,
        report_multiple_bugs=False,
        suppress_health_check=list(hypothesis.HealthCheck),
        verbosity=hypothesis.Verbosity.quiet,
    )
    factory = hypothesis.seed(record.seed)(lambda: machine.Machine(record, port, options))
    # These only come from shrinking, and the record has the failure.
    with contextlib.suppress(*((Violation, hypothesis.errors.Flaky) if options.shrink else ())):
        run_state_machine_as_test(factory, settings=settings)


class Report:
    def __init__(self, options):
        self.options = options
        self.passed = 0
        self.start = time.monotonic()
        self.operations = collections.Counter({operation.__name__: 0 for operation in machine.OPERATIONS})
        self.reads = collections.Counter()
        self.expiries = collections.Counter(dict.fromkeys(EXPIRIES, 0))
        self.queries: collections.Counter[str] = collections.Counter(dict.fromkeys(QUERIES, 0))
        self.tables = collections.Counter(dict.fromkeys(TABLES, 0))
        self.answers = collections.Counter(dict.fromkeys(ANSWERS, 0))
        self.readers = collections.Counter(dict.fromkeys(READERS, 0))
        self.streak_count: int = 0
        # The first time and seed of each distinct failure.
        self.findings = {}

    def add(self, record, start):
        self.operations.update(record.operations)
        self.reads.update(record.reads)
        self.expiries.update(record.expiries)
        self.queries.update(record.queries)
        self.tables.update(record.tables)
        self.answers.update(record.answers)
        self.readers.update(record.readers)
        self.streak_count += len(record.streaks)
        self.passed += len(record.passed())
        verdict = "FAILED" if record.failures else "ok"
        print(
            f"{verdict:<7}{time.monotonic() - start:>8.2f} s  seed {record.seed} ({record.topology})",
            flush=True,
        )
        if self.options.verbose:
            print("\n".join(record.steps))
        for violation, steps, met_at in record.failures:
            title = violation.title
            if title not in self.findings:
                self.findings[title] = (met_at - self.start, record.seed)
                print(textwrap.indent("\n".join((*steps, "", str(violation))), "    "))
                print(f"    first met after {met_at - self.start:.0f} s")
                length = "--tour" if self.options.tour else f"--steps {self.options.steps}"
                print(f"    repeat with: --seed {record.seed} {length}\n", flush=True)

    def finish(self):
        coverage = {"operations": self.operations, "drawn reads": self.reads, "expiries": self.expiries}
        coverage |= {"queries": self.queries, "tables": self.tables, "past answers": self.answers}
        coverage |= {"readers and runs": self.readers}
        for heading, counts in coverage.items():
            listed = ", ".join(f"{name}={count}" for name, count in counts.items())
            print(textwrap.fill(f"{heading}: {listed}", 110, subsequent_indent="    "))
        print(f"streaks of failures compared with their incidents: {self.streak_count}")
        if starved := [name for name, count in self.operations.items() if not count]:
            print(f"never ran: {', '.join(starved)}")
        if self.options.report:
            summary = {"invariants": self.passed, "fixed seeds": list(FIXED_SEEDS), **coverage}
            self.options.report.write_text(json.dumps(summary))
        for title, (seconds, seed) in self.findings.items():
            print(f"first met after {seconds:.0f} s, seed {seed}: {title}")
        return 1 if self.findings else 0


def fresh_seeds(deadline):
    while time.monotonic() < deadline:
        seed = secrets.randbelow(10**9)
        print(f"seed {seed}", flush=True)
        yield seed


def main():
    options = parse_options()
    report = Report(options)
    for number in (signal.SIGTERM, signal.SIGHUP):
        # Hypothesis would take a SystemExit for a failure, and run the seed again.
        signal.signal(number, signal.default_int_handler)
    if not os.access(BINARY, os.X_OK):
        sys.exit(f"{BINARY} is missing: build it, or set DAYBOOK_TEST_BINARY")
    if find_library() is None:
        sys.exit("libfaketime is not installed: run tools/setup --checks")
    port = ports.allocate(processes.PORTS)
    deadline = report.start + options.seconds if options.fresh else None
    fatal_reads = []
    with tempfile.TemporaryDirectory(prefix="daybook-hypothesis-") as home:
        set_hypothesis_home_dir(home)
        for seed in fresh_seeds(deadline) if options.fresh else options.seed or FIXED_SEEDS:
            record, start = Record(seed, options, deadline, fatal_reads), time.monotonic()
            try:
                run_seed(record, port, options)
            except KeyboardInterrupt:
                report.findings["interrupted"] = (time.monotonic() - report.start, seed)
                break
            report.add(record, start)
            if record.failures and options.fresh and not options.keep_going:
                break
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
