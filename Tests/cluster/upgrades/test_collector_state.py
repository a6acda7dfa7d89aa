"""The collector goes on from the state files that earlier releases wrote."""

import gzip
import subprocess
from pathlib import Path

import pytest
from support import releases
from support.collecting import compare, expected_facts, note_of, site_at
from support.harness import SEED
from support.log_folders import apply, writes
from support.server_logs import ACCESS, HOUR, Plan, simulate

STATE = Path(__file__).parents[2] / "Recorded/collector-state-1.gz"


def line(clock, number, text):
    return f'2026-11-24 {clock}.000 +0100\tInformation\t{number}\tfms1\tSchedule "Nightly" {text}.\n'


def test_the_state_is_read_to_its_end_and_written_in_the_new_format(server, tmp_path):
    (logs := tmp_path / "logs").mkdir()
    read = line("01:00:00", 148, "running") + line("01:00:30", 1216, "was skipped") * 2100
    (logs / "Event.log").write_text(read + line("01:01:00", 150, "completed"))
    (state := tmp_path / "state").write_bytes(gzip.decompress(STATE.read_bytes()))
    done = server.run("collect", "filemaker", logs, "--state", state, "--application", "planox2")
    # The name of the cluster is the last thing in the file.
    assert "another log than before" in done.stderr
    assert state.read_bytes().startswith(b"daybook collect filemaker 3\n")
    assert [row["duration_seconds"] for row in server.run("search", "--json").rows] == [60]


@pytest.mark.long_only
@pytest.mark.parametrize("has_access_log", [False, True])
@pytest.mark.parametrize("hours", [1, 12], ids=["all-lines-recent", "most-lines-settled"])
def test_a_state_of_0_6_0_keeps_its_jobs_and_revises_no_run(scratch, hours, has_access_log):
    """Without Access.log, that log is switched on after the upgrade."""
    plan = Plan(SEED, duration=(hours + 2) * HOUR, schedules=20, odd_names=(), clients=0)
    lines, runs = simulate(plan)
    upgrade = plan.start + hours * HOUR + 30_000
    before = [each for each in lines if each.time < upgrade and (has_access_log or each.log != ACCESS)]
    after = [each for each in lines if each.time >= upgrade]
    all_writes = list(writes(before + after))
    folder, state = apply(scratch / "Logs", all_writes[: len(before)]), scratch / "state"
    flags = ("--state", str(state), "--time-zone", plan.zone)
    old = releases.program(releases.BY_VERSION["0.6.0"])
    with site_at(scratch, "2026-11-03T16:00:00Z") as site:
        subprocess.run([old, "collect", "filemaker", folder, *flags], env=site.environment, check=True)
        released = state.read_bytes()
        assert released.startswith(b"daybook collect filemaker 2\n")
        revisions, known = site.revisions(plan.host), site.runs(plan.host)
        for _ in range(2):
            summary = site.collect(folder, *flags).rows[0]
            assert (summary["lines"], summary["runs"]) == (0, 0)
        assert site.revisions(plan.host) == revisions

        # Now the new program's first read has new lines.
        state.write_bytes(released)
        site.collect(apply(folder, all_writes[len(before) :]), *flags)
        rows = site.runs(plan.host)

    def jobs(found):
        return {(note_of(row)["schedule"], row["script_name"], row["file_name"]) for row in found}

    assert jobs(known) <= jobs(rows) and len(jobs(rows)) == plan.schedules
    last = {note_of(row)["schedule"]: row for row in sorted(known, key=lambda row: row["start_time"])}
    assert [row for row in known if row not in rows and row not in last.values()] == []
    compare(rows, [expected_facts(run) for run in runs], "the runs", keeps_names=True)
