#!/usr/bin/env python3
"""`daybook collect filemaker --dry-run` finds the runs of the sample logs and of simulated servers.

Tests/cluster/collect.py [--seed N] [--servers N]
"""

import argparse
import json
import random
import shutil
import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

from support.collecting import (
    ANNOUNCED,
    Row,
    collect,
    compare,
    dry_run,
    expected_facts,
    milliseconds,
    note_of,
    sample_facts,
    time_text,
)
from support.harness import Suite
from support.log_folders import SAMPLES, apply, one_rotation_each, sample_lines, writes
from support.server_logs import Plan, Run, simulate
from support.wire import equal, holds

# Each begins a few hours before its zone's clocks change, if they ever do.
SETTINGS = (
    ("Europe/Vienna", "2026-10-24T22:00:00Z"),
    ("America/Los_Angeles", "2026-03-08T07:00:00Z"),
    ("Australia/Adelaide", "2026-04-04T13:00:00Z"),
    ("Asia/Kolkata", "2025-12-31T16:00:00Z"),
    ("America/St_Johns", "2026-11-01T01:00:00Z"),
)


def check_samples(suite: Suite, root: Path) -> None:
    for sample in ("linux", "windows"):
        with suite.check(f"the sample {sample} gives its expected runs"):
            compare(dry_run(SAMPLES / sample), sample_facts(sample), sample)
        with suite.check(
            f"the sample {sample} gives the same ids wherever it is rotated, with any line ends"
        ):
            original = sorted(row["unique_id"] for row in dry_run(SAMPLES / sample))
            lines = sample_lines(sample, str(sample_facts(sample)[0]["host"]))
            for index in range(len(lines)):
                rotations = {line.log: at for at, line in enumerate(lines[: index + 1])}.values()
                folder = apply(root / f"{sample}-{index}", writes(lines, index % 2 == 0, rotations))
                rows = dry_run(folder)
                compare(rows, sample_facts(sample), f"rotated before line {index}")
                equal(sorted(row["unique_id"] for row in rows), original, "the ids")
    with suite.check("runs announce their next due time, also across a clock change"):
        notes = map(note_of, dry_run(SAMPLES / "linux", "--time-zone", "Europe/Vienna"))
        found = {note["schedule"]: time_text(note["next_due"]) for note in notes if "next_due" in note}
        equal(found, {name: time_text(due) for name, due in ANNOUNCED.items()}, "the due times")
    with suite.check("only failed runs have the word that released alert rules look for"):
        for row in dry_run(SAMPLES / "linux") + dry_run(SAMPLES / "windows"):
            note = note_of(row)
            equal("error" in json.dumps(note).lower(), note.get("outcome") == "failed", f"the word in {note}")
    with suite.check(
        "--ignore-errors decides whether a last error fails the run, and --default-file names a file"
    ):
        rows = dry_run(SAMPLES / "linux", "--ignore-errors", "101", "--default-file", "Other")
        failed = [note for note in map(note_of, rows) if note.get("outcome") == "failed"]
        equal([(note["schedule"], note["error"]) for note in failed], [("Poll shop", 401)], "the failures")
        equal(
            [row["script_name"] for row in rows if row["file_name"] == "Other"], ["Backup"], "without a file"
        )


def check_bad_folders(suite: Suite, root: Path) -> None:
    with suite.check("a folder without logs, or with nothing understood, is an error that says so"):
        line = "2026-10-25 01:00:00.020 +0200\tInformation\t148\tfms1\t"
        for name, content in {
            "missing": None,
            "binary": random.Random(1).randbytes(5000),
            "other-format": b"Oct 25 01:00:00 fms1 cron: started\n" * 3,
            "no-names": f"{line}A schedule has begun.\n".encode() * 3,
        }.items():
            (root / name).mkdir()
            if content is not None:
                (root / name / "Event.log").write_bytes(content)
            result = collect(root / name, "--dry-run", "--json")
            holds(result.code in (1, 4) and result.errors and not result.output, f"{name}: {result}")
    with suite.check("lines that are not understood are shown with file and line, and cost no other run"):
        folder = Path(shutil.copytree(SAMPLES / "windows", root / "odd"))
        odd = "2026-11-03 11:00:00.000 -0500\tInformation\t148\tFMS2\t\x1b[2Jno name\r\n"
        with (folder / "Event.log").open("ab") as file:
            file.write(odd.encode())
        result = collect(folder, "--dry-run", "--json").expect()
        compare(result.rows, sample_facts("windows"), "the runs")
        holds(
            "Event.log" in result.errors and "22" in result.errors and "no name" in result.errors,
            result.errors,
        )
        holds("\x1b" not in result.errors, "a control character reaches the terminal")


def check_due_times(rows: Sequence[Row], runs: Sequence[Run], zone: ZoneInfo, is_stated: bool) -> None:
    """A script with one schedule states what its log announced. In a repeated hour the log is ambiguous."""
    schedules: dict[str | None, set[str | None]] = defaultdict(set)
    for run in runs:
        schedules[run.script].add(run.schedule)
    notes = {(note_of(row).get("schedule"), milliseconds(row["start_time"])): note_of(row) for row in rows}
    for run in runs:
        if run.next_due is None or len(schedules[run.script]) > 1:
            continue
        local = datetime.fromtimestamp(run.next_due // 1000, zone)
        announced = datetime.fromtimestamp((run.stop or run.start) // 1000, zone)
        if not is_stated and announced.utcoffset() != local.utcoffset():
            continue
        readings = {int(local.replace(fold=fold).timestamp()) * 1000 for fold in (0, 1)}
        allowed = [time_text(due) for due in readings if due > (run.stop or run.start)]
        stated = time_text(notes[run.schedule, run.start].get("next_due"))
        holds(
            stated in allowed, f"{run.schedule} at {time_text(run.start)} is next due {stated}, not {allowed}"
        )


def check_simulations(suite: Suite, root: Path, servers: int) -> None:
    for seed in range(suite.seed, suite.seed + servers):
        zone, start = SETTINGS[seed % len(SETTINGS)]
        with suite.check(f"a simulated server in {zone} gives the runs that happened (seed {seed})"):
            plan = Plan(seed, zone=zone, start=milliseconds(start), steps_in_event_log=seed % 4 == 0)
            lines, runs = simulate(plan)
            equal(
                {run.ending for run in runs}, {"completed", "ended", "aborted", "lost"}, "simulated endings"
            )
            rotations = one_rotation_each(lines, random.Random(seed))
            folder = apply(root / f"server-{seed}", writes(lines, seed % 2 == 0, rotations))
            rows = dry_run(folder, "--time-zone", zone)
            compare(rows, [expected_facts(run) for run in runs], "the runs")
            equal(len({row["unique_id"] for row in rows}), len(runs), "the number of ids")
            check_due_times(rows, runs, ZoneInfo(zone), is_stated=True)
            check_due_times(dry_run(folder), runs, ZoneInfo(zone), is_stated=False)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int)
    parser.add_argument("--servers", type=int, default=20)
    options = parser.parse_args()
    suite = Suite(options.seed)
    with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
        check_samples(suite, Path(directory))
        check_bad_folders(suite, Path(directory))
        check_simulations(suite, Path(directory), options.servers)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
