#!/usr/bin/env python3
"""Huge, endless and odd lines in FileMaker Server's logs, read under caps on memory and processor time."""

import json
import os
import resource
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

from support.collecting import Result, Site, note_of, site_at
from support.harness import BINARY, Suite
from support.wire import equal, holds

MIB = 2**20
MEMORY_BYTES = 200 * MIB
# Processor time, so a busy machine does not matter. It is far above what an optimized build needs.
CPU_SECONDS = 100
LINE_BYTES = 64 * 1024
STAMP = "2026-11-03 10:00:00.000 +0000"


def line(number: int, text: str, host: str = "fms", stamp: str = STAMP) -> bytes:
    return f"{stamp}\tInformation\t{number}\t{host}\t{text}\n".encode(errors="surrogateescape")


def run(name: str, host: str = "fms", stamp: str = STAMP) -> bytes:
    subject = f'Schedule "{name}"'
    return line(148, f"{subject} running.", host, stamp) + line(150, f"{subject} completed.", host, stamp)


def folder_with(site: Site, name: str, pieces: Iterable[bytes | int]) -> Path:
    """A number is a hole of so many bytes."""
    folder = site.directory / name
    folder.mkdir()
    with (folder / "Event.log").open("wb") as file:
        for piece in pieces:
            if isinstance(piece, int):
                file.truncate(file.seek(piece, os.SEEK_CUR))
            else:
                file.write(piece)
    return folder


def capped(site: Site, folder: Path, *flags: str) -> Result:
    def set_caps() -> None:
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))

    done = subprocess.run(
        [BINARY, "collect", "filemaker", folder, *flags],
        env=site.environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        preexec_fn=set_caps,
        check=False,
    )
    (folder / "Event.log").unlink()
    holds(done.returncode in (0, 1), f"it ends with {done.returncode}: {done.stderr[-600:]!r}")
    holds(len(done.stderr) < 20_000, f"{len(done.stderr)} bytes of messages")
    return Result(done.returncode, done.stdout.decode(), done.stderr.decode())


def scripts(site: Site, host: str) -> list[str]:
    return sorted(row["script_name"] for row in site.runs(host))


def check_lines(suite: Suite, site: Site) -> None:
    with suite.check("a line of 1 GiB is counted and shown, and the runs around it are recorded"):
        pieces = (
            run("before", "huge"),
            line(148, 'Schedule "', "huge")[:-1],
            2**30,
            b"\n",
            run("after", "huge"),
        )
        result = capped(site, folder_with(site, "huge", pieces), "--json").expect()
        equal((result.rows[0]["lines"], result.rows[0]["not_understood"]), (5, 1), "lines, and those refused")
        holds("Event.log" in result.errors and "64 KiB" in result.errors, result.errors)
        equal(scripts(site, "huge"), ["after", "before"], "the runs")
    with suite.check("a last line of 1 GiB without an end is reported"):
        result = capped(site, folder_with(site, "open", (run("before", "open"), 2**30)), "--json").expect()
        holds("64 KiB" in result.errors, result.errors)
        equal(scripts(site, "open"), ["before"], "the runs")
    with suite.check("the limit of a line is 64 KiB"):
        room = LINE_BYTES - len(line(184, "", "edge")[:-1])
        pieces = (line(184, "x" * room, "edge"), line(184, "x" * (room + 1), "edge"), run("after", "edge"))
        result = capped(site, folder_with(site, "edge", pieces), "--json").expect()
        equal(result.rows[0]["not_understood"], 1, "the lines refused")
    with suite.check("a message that continues for 250 MB is reported, and the next run is recorded"):
        more = (b"x" * 999 + b"\n") * 1000
        pieces = (line(496, "Message sent:", "endless"), *[more] * 250, run("after", "endless"))
        result = capped(site, folder_with(site, "endless", pieces), "--json").expect()
        holds(result.rows[0]["not_understood"] > 0 and "Event.log" in result.errors, str(result))
        equal(scripts(site, "endless"), ["after"], "the runs")
    with suite.check("every line that is not understood is counted, and only the first are shown"):
        pieces = (run("before", "odd"), line(148, "no name", "odd") * 5000, run("after", "odd"))
        result = capped(site, folder_with(site, "odd", pieces), "--json").expect()
        counts = [result.rows[0][name] for name in ("lines", "not_understood", "runs")]
        equal(counts, [5004, 5000, 2], "lines, those not understood, and runs")


def check_runs(suite: Suite, site: Site) -> None:
    with suite.check("a million schedules that never end meet a stated limit"):
        pieces = (line(148, f'Schedule "job {number}" running.') for number in range(1_000_000))
        result = capped(site, folder_with(site, "million", pieces), "--dry-run")
        holds("more than" in result.errors, result.errors)
    with suite.check("300,000 schedules on as many hosts, each with one run, fit in memory"):
        pieces = (run(f"job {number}", f"host{number}") for number in range(300_000))
        capped(site, folder_with(site, "hosts", pieces), "--dry-run")
    with suite.check("a run with 100,000 different step errors is recorded, and says what it leaves out"):
        start, end = run("noisy", "noisy").splitlines(keepends=True)
        text = 'Schedule "noisy" scripting error (301) at "File : {} : {} : Set Field".'
        steps = (line(645, text.format('\x01"' * 100, number), "noisy") for number in range(100_000))
        capped(site, folder_with(site, "noisy", (start, *steps, end)), "--json").expect()
        note = note_of(site.runs("noisy")[0])
        equal(
            sum(step["count"] for step in note["steps"]) + note["steps_omitted"], 100_000, "the step errors"
        )


def check_values(suite: Suite, site: Site) -> None:
    """Each odd run is recorded or reported, and never keeps the next one from being recorded."""
    subject = 'Schedule "odd"'
    start = line(148, f"{subject} running.")
    cases = {
        "an empty name": run(""),
        "a name of 60,000 bytes": run("ä" * 30_000),
        "names that differ after 300 bytes": run("x" * 300 + "1") + run("x" * 300 + "2"),
        "invalid UTF-8 and NUL": run("caf\udce9 \0 \udcff"),
        "an empty host": run("odd", ""),
        "a long host": run("odd", "h" * 5000),
        "the year 1": run("odd", stamp="0001-01-01 00:00:00.000 +2359"),
        "the year 9999": run("odd", stamp="9999-12-31 23:59:59.999 -2359"),
        "a stop before the start": start
        + line(150, f"{subject} completed.", stamp=STAMP.replace(" 10", " 09")),
        "a huge code": start + line(644, f"{subject} completed; last scripting error ({'9' * 30})."),
        "huge counts": start
        + line(645, f'{subject} scripting error (3 [{2**63 - 1}x]) at "a : b : 1 : c".') * 3,
        "a due time in 9999": run("odd") + line(126, f"{subject} scheduled for 12/31/9999 11:59 PM."),
    }
    for number, (name, content) in enumerate(cases.items()):
        with suite.check(f"{name}: recorded or reported, and the next run is recorded"):
            host = f"value{number}"
            pieces = (content.replace(b"\tfms\t", f"\t{host}\t".encode()), run("after", host))
            result = capped(site, folder_with(site, host, pieces), "--json")
            summary = json.loads(result.output)
            holds("after" in scripts(site, host), str(result))
            accounted = summary["recorded"] + summary["refused"] + summary["not_understood"]
            holds(accounted >= 1 + content.count(b"\t148\t"), str(result))
            equal(result.code, 1 if summary["refused"] else 0, "the exit code")


def main() -> int:
    suite = Suite()
    with site_at("2026-11-03T12:00:00Z") as site:
        check_lines(suite, site)
        check_runs(suite, site)
        check_values(suite, site)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
