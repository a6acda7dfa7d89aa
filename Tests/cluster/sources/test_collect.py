"""`daybook collect filemaker --dry-run` finds the runs of the sample logs and of simulated servers."""

import json
import random
import shutil
from collections import defaultdict
from datetime import datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from support.collecting import (
    ANNOUNCED,
    collect,
    compare,
    dry_run,
    expected_facts,
    milliseconds,
    note_of,
    sample_facts,
    time_text,
)
from support.harness import SEED
from support.log_folders import SAMPLES, apply, one_rotation_each, sample_lines, writes
from support.server_logs import Plan, simulate

# Each begins a few hours before its zone's clocks change, if they ever do.
SETTINGS = (
    ("Europe/Vienna", "2026-10-24T22:00:00Z"),
    ("America/Los_Angeles", "2026-03-08T07:00:00Z"),
    ("Australia/Adelaide", "2026-04-04T13:00:00Z"),
    ("Asia/Kolkata", "2025-12-31T16:00:00Z"),
    ("America/St_Johns", "2026-11-01T01:00:00Z"),
)
SERVERS = 20


@pytest.mark.parametrize("sample", ["linux", "windows"])
def test_a_sample_gives_its_expected_runs(sample):
    compare(dry_run(SAMPLES / sample), sample_facts(sample), sample)


@pytest.mark.parametrize("sample", ["linux", "windows"])
def test_a_sample_gives_the_same_ids_wherever_it_is_rotated_with_any_line_ends(scratch, sample):
    original = sorted(row["unique_id"] for row in dry_run(SAMPLES / sample))
    lines = sample_lines(sample, str(sample_facts(sample)[0]["host"]))
    for index in range(len(lines)):
        rotations = {line.log: at for at, line in enumerate(lines[: index + 1])}.values()
        folder = apply(scratch / f"{sample}-{index}", writes(lines, index % 2 == 0, rotations))
        rows = dry_run(folder)
        compare(rows, sample_facts(sample), f"rotated before line {index}")
        assert sorted(row["unique_id"] for row in rows) == original


def test_runs_announce_their_next_due_time_also_across_a_clock_change():
    notes = map(note_of, dry_run(SAMPLES / "linux", "--time-zone", "Europe/Vienna"))
    found = {note["schedule"]: time_text(note["next_due"]) for note in notes if "next_due" in note}
    assert found == {name: time_text(due) for name, due in ANNOUNCED.items()}, "the due times"


def test_only_failed_runs_have_the_word_that_released_alert_rules_look_for():
    for row in dry_run(SAMPLES / "linux") + dry_run(SAMPLES / "windows"):
        note = note_of(row)
        assert ("error" in json.dumps(note).lower()) == (note.get("outcome") == "failed"), (
            f"the word in {note}"
        )


def test_flags_decide_which_errors_fail_a_run_and_name_a_default_file():
    rows = dry_run(SAMPLES / "linux", "--ignore-errors", "101", "--default-file", "Other")
    failed = [note for note in map(note_of, rows) if note.get("outcome") == "failed"]
    assert [(note["schedule"], note["error"]) for note in failed] == [("Poll shop", 401)]
    assert [row["script_name"] for row in rows if row["file_name"] == "Other"] == ["Backup"], "without a file"


def test_a_folder_without_logs_or_with_nothing_understood_is_an_error(scratch):
    line = "2026-10-25 01:00:00.020 +0200\tInformation\t148\tfms1\t"
    for name, content in {
        "missing": None,
        "binary": random.Random(1).randbytes(5000),
        "other-format": b"Oct 25 01:00:00 fms1 cron: started\n" * 3,
        "no-names": f"{line}A schedule has begun.\n".encode() * 3,
    }.items():
        (scratch / name).mkdir()
        if content is not None:
            (scratch / name / "Event.log").write_bytes(content)
        result = collect(scratch / name, "--dry-run", "--json", code=None)
        assert result.returncode in (1, 4) and result.stderr and not result.stdout, f"{name}: {result}"


def test_lines_that_are_not_understood_are_shown_and_cost_no_other_run(scratch):
    """Lines that are not understood are shown with file and line, and cost no other run."""
    folder = Path(shutil.copytree(SAMPLES / "windows", scratch / "odd"))
    odd = "2026-11-03 11:00:00.000 -0500\tInformation\t148\tFMS2\t\x1b[2Jno name\r\n"
    with (folder / "Event.log").open("ab") as file:
        file.write(odd.encode())
    result = collect(folder, "--dry-run", "--json")
    compare(result.rows, sample_facts("windows"), "the runs")
    assert "Event.log" in result.stderr and "22" in result.stderr and "no name" in result.stderr, (
        result.stderr
    )
    assert "\x1b" not in result.stderr, "a control character reaches the terminal"


def check_due_times(rows, runs, zone, is_stated):
    """A script with one schedule states what its log announced. In a repeated hour the log is ambiguous."""
    schedules = defaultdict(set)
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
        assert stated in allowed, (
            f"{run.schedule} at {time_text(run.start)} is next due {stated}, not {allowed}"
        )


@pytest.mark.parametrize("seed", range(SEED, SEED + SERVERS), ids="seed-{}".format)
def test_a_simulated_server_gives_the_runs_that_happened(scratch, seed):
    zone, start = SETTINGS[seed % len(SETTINGS)]
    plan = Plan(seed, zone=zone, start=milliseconds(start), steps_in_event_log=seed % 4 == 0)
    lines, runs = simulate(plan)
    assert {run.ending for run in runs} == {"completed", "ended", "aborted", "lost"}
    rotations = one_rotation_each(lines, random.Random(seed))
    folder = apply(scratch / f"server-{seed}", writes(lines, seed % 2 == 0, rotations))
    rows = dry_run(folder, "--time-zone", zone)
    compare(rows, [expected_facts(run) for run in runs], "the runs")
    assert len({row["unique_id"] for row in rows}) == len(runs), "the number of ids"
    check_due_times(rows, runs, ZoneInfo(zone), is_stated=True)
    check_due_times(dry_run(folder), runs, ZoneInfo(zone), is_stated=False)
