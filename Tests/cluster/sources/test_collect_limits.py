"""Huge, endless and odd lines in FileMaker Server's logs, read under caps on memory and processor time."""

import os
import resource

import pytest
from support.collecting import (
    collect,
    note_of,
    site_at,
)

MIB = 2**20
MEMORY_BYTES = 200 * MIB
# Processor time, so a busy machine does not matter. It is far above what an optimized build needs.
CPU_SECONDS = 100
LINE_BYTES = 64 * 1024
STAMP = "2026-11-03 10:00:00.000 +0000"


@pytest.fixture(scope="class")
def site(scratch):
    with site_at(scratch, "2026-11-03T12:00:00Z") as started:
        yield started


def line(number, text, host="fms", stamp=STAMP):
    return f"{stamp}\tInformation\t{number}\t{host}\t{text}\n".encode()


def run(name, host="fms", stamp=STAMP):
    subject = f'Schedule "{name}"'
    return line(148, f"{subject} running.", host, stamp) + line(150, f"{subject} completed.", host, stamp)


def folder_with(site, name, pieces):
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


def capped(site, folder, *flags, codes=(0,)):
    def set_caps():
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS))

    done = collect(folder, *flags, environment=site.environment, code=None, preexec_fn=set_caps, timeout=None)
    (folder / "Event.log").unlink()
    assert done.returncode in codes, done.stderr[-600:]
    assert len(done.stderr.encode()) < 20_000
    return done


def scripts(site, host):
    return sorted(row["script_name"] for row in site.runs(host))


def test_a_line_of_1_gib_is_counted_and_shown_and_the_runs_around_it_are_recorded(site):
    pieces = (
        run("before", "huge"),
        line(148, 'Schedule "', "huge")[:-1],
        2**30,
        b"\n",
        run("after", "huge"),
    )
    result = capped(site, folder_with(site, "huge", pieces), "--json")
    assert (result.rows[0]["lines"], result.rows[0]["not_understood"]) == (5, 1), "lines, and those refused"
    assert "Event.log" in result.stderr and "64 KiB" in result.stderr
    assert scripts(site, "huge") == ["after", "before"]


def test_a_last_line_of_1_gib_without_an_end_is_reported(site):
    result = capped(site, folder_with(site, "open", (run("before", "open"), 2**30)), "--json")
    assert "64 KiB" in result.stderr
    assert scripts(site, "open") == ["before"]


def test_the_limit_of_a_line_is_64_kib(site):
    room = LINE_BYTES - len(line(184, "", "edge")[:-1])
    pieces = (line(184, "x" * room, "edge"), line(184, "x" * (room + 1), "edge"), run("after", "edge"))
    result = capped(site, folder_with(site, "edge", pieces), "--json")
    assert result.rows[0]["not_understood"] == 1, "the lines refused"


def test_a_message_that_continues_for_250_mb_is_reported_and_the_next_run_is_recorded(site):
    more = (b"x" * 999 + b"\n") * 1000
    pieces = (line(496, "Message sent:", "endless"), *[more] * 250, run("after", "endless"))
    result = capped(site, folder_with(site, "endless", pieces), "--json")
    assert result.rows[0]["not_understood"] > 0 and "Event.log" in result.stderr, str(result)
    assert scripts(site, "endless") == ["after"]


def test_every_line_that_is_not_understood_is_counted_and_only_the_first_are_shown(site):
    pieces = (run("before", "odd"), line(148, "no name", "odd") * 5000, run("after", "odd"))
    result = capped(site, folder_with(site, "odd", pieces), "--json")
    counts = [result.rows[0][name] for name in ("lines", "not_understood", "runs")]
    assert counts == [5004, 5000, 2], "lines, those not understood, and runs"


@pytest.mark.long_only
def test_a_million_schedules_that_never_end_meet_a_stated_limit(site):
    pieces = (line(148, f'Schedule "job {number}" running.') for number in range(1_000_000))
    result = capped(site, folder_with(site, "million", pieces), "--dry-run", codes=(0, 1))
    assert "more than" in result.stderr


def test_300_000_schedules_on_as_many_hosts_fit_in_memory(site):
    pieces = (run(f"job {number}", f"host{number}") for number in range(300_000))
    capped(site, folder_with(site, "hosts", pieces), "--dry-run", codes=(0, 1))


def test_a_run_with_100_000_different_step_errors_says_what_it_leaves_out(site):
    start, end = run("noisy", "noisy").splitlines(keepends=True)
    text = 'Schedule "noisy" scripting error (301) at "File : {} : {} : Set Field".'
    steps = (line(645, text.format('\x01"' * 100, number), "noisy") for number in range(100_000))
    capped(site, folder_with(site, "noisy", (start, *steps, end)), "--json")
    note = note_of(site.runs("noisy")[0])
    assert sum(step["count"] for step in note["steps"]) + note["steps_omitted"] == 100_000, "the step errors"


SUBJECT = 'Schedule "odd"'
START = line(148, f"{SUBJECT} running.")
ODD_RUNS = {
    "empty-name": run(""),
    "name-of-60000-bytes": run("ä" * 30_000),
    "names-that-differ-after-300-bytes": run("x" * 300 + "1") + run("x" * 300 + "2"),
    "nul": run("a \0 b"),
    "empty-host": run("odd", ""),
    "long-host": run("odd", "h" * 5000),
    "year-1": run("odd", stamp="0001-01-01 00:00:00.000 +2359"),
    "year-9999": run("odd", stamp="9999-12-31 23:59:59.999 -2359"),
    "stop-before-the-start": START + line(150, f"{SUBJECT} completed.", stamp=STAMP.replace(" 10", " 09")),
    "huge-code": START + line(644, f"{SUBJECT} completed; last scripting error ({'9' * 30})."),
    "huge-counts": START + line(645, f'{SUBJECT} scripting error (3 [{2**63 - 1}x]) at "a : b : 1 : c".') * 3,
    "due-time-in-9999": run("odd") + line(126, f"{SUBJECT} scheduled for 12/31/9999 11:59 PM."),
}


@pytest.mark.parametrize("case", ODD_RUNS)
def test_an_odd_run_is_recorded_or_reported_and_the_next_run_is_recorded(site, case):
    content = ODD_RUNS[case]
    host = "value"
    pieces = (content.replace(b"\tfms\t", f"\t{host}\t".encode()), run("after", host))
    result = capped(site, folder_with(site, host, pieces), "--json", codes=(0, 1))
    summary = result.json
    assert "after" in scripts(site, host), str(result)
    accounted = summary["recorded"] + summary["refused"] + summary["not_understood"]
    assert accounted >= 1 + content.count(b"\t148\t"), str(result)
    assert result.returncode == (1 if summary["refused"] else 0), "the exit code"
