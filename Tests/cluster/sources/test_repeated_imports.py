"""What `append` says when a log's rows are already recorded under other ids."""

import json

import pytest
from support.job_logs import suggested

SEEN = "seems to have been imported before"


def table(runs):
    return "".join(",".join(row) + "\n" for row in [runs[0], *(run.values() for run in runs)])


def runs_of(job, hours=(8, 9)):
    return [{"at": f"2026-11-24 {hour:02}:00", "job": job, "key": f"{job}-{hour}", "size": "7"} for hour in hours]


def flags_for(columns="script_name=job", host="fms1", *more):
    names = ("--set", f"host_name={host}", "--set", "file_name=f", "--set", "duration=0s")
    return ["--columns", f"start_time=at,{columns}", *names, "--derive-id", "--other-to-notes", *more]


@pytest.mark.parametrize("write", [table, json.dumps])
@pytest.mark.parametrize(
    ("change", "flags", "earlier"),
    [
        ("host", flags_for(host="fsm1"), "with host_name=fms1."),
        ("name", flags_for("notes.task=job", "fms1", "--set", "script_name=All"), "with script_name="),
        ("key", flags_for("script_name=job,unique_id=key"), "as row-"),
    ],
)
def test_rows_that_get_other_ids_are_noticed(append, write, change, flags, earlier):
    job = change + write.__name__
    log = write(runs_of(job))
    for more in (["--dry-run"], [], ["--dry-run"], []):
        assert SEEN not in append(log, *flags_for(), *more).stderr
    # The new run stands first, so only the last row is known.
    grown = write(runs_of(job, (10, 9, 8)))
    assert "would be recorded twice" in append(grown, *flags, "--dry-run").stderr
    done = append(grown, *flags)
    assert "line " in done.stderr and earlier in done.stderr and "are now recorded twice" in done.stderr
    assert "3 recorded" in done.stdout


def test_a_column_that_is_left_out_later_is_noticed(append):
    log = table(runs_of("Narrow"))
    append(log, *flags_for())
    assert SEEN in append(log, *flags_for("script_name=job,=size")).stderr


def test_a_changed_row_is_noticed_between_rows_that_are_already_there(append):
    runs = runs_of("Partly", (8, 9, 10, 11))
    append(table(runs[:3]), *flags_for())
    runs[1]["size"] = "7.0"
    assert f"line 3 {SEEN}" in append(table(runs), *flags_for()).stderr


def test_overlapping_exports_of_two_hosts_are_not_compared_each_time(append):
    for hours in ((8, 9, 10), (10, 11, 12), (12, 13, 14), (13, 15, 14)):
        said = [append(table(runs_of("Fleet", hours)), *flags_for(host=host)).stderr for host in ("web1", "web2")]
        assert hours[0] == 8 or SEEN not in "".join(said)


def test_other_runs_at_the_same_time_are_no_earlier_import(append):
    steps = runs_of("Steps", (8, 8))
    steps[1]["size"] = "8"
    assert SEEN not in append(table(steps), *flags_for()).stderr
    steps[0]["size"], steps[1]["size"] = "1", "2"
    assert SEEN not in append(table(steps), *flags_for(host="fms2")).stderr
    steps[0]["size"], steps[1]["size"] = "3", "4"
    assert SEEN not in append(table(steps), *flags_for(), "--application", "planoorder").stderr
    for customer in ("acme", "zeta"):
        assert SEEN not in append(f"at,job,to\n2026-11-24,Mail,{customer}\n", *flags_for()).stderr


def test_a_token_that_cannot_replay_still_imports(server, append, tmp_path):
    token = tmp_path / "token"
    server.run("token", "create", "--application", "planox2", "--permission", "audit_events_fmp/create", "--out", token)
    done = append(table(runs_of("Blind")), *flags_for(), "--token-file", token)
    assert "2 recorded" in done.stdout and done.stderr == ""


def test_a_mistyped_application_gets_no_advice_to_go_on(append):
    done = append(table(runs_of("Typo")), *flags_for(), "--application", "planx2", code=1)
    assert "--application planx2" in done.stderr and "--from-line" not in done.stderr


@pytest.mark.parametrize("write", [table, json.dumps])
def test_identical_rows_can_be_kept_also_after_an_import_without_them(append, tmp_path, write):
    job = "Repeat" + write.__name__
    log = write(runs_of(job, (8, 8, 9, 8)))
    assert "--keep-repeats" in suggested(append, log)
    assert "import the file with --keep-repeats" in append(log, *flags_for()).stderr
    kept = [*flags_for(), "--keep-repeats"]
    assert "2 recorded, 2 already there" in append(log, *kept).stdout
    assert "1 recorded, 4 already there" in append(write(runs_of(job, (9, 9, 8, 8, 8))), *kept).stdout
    assert "0 recorded" in append(log, *kept, "--from-line", "3").stdout
    assert SEEN not in append(log, *flags_for(), "--dry-run").stderr
    assert "needs --derive-id" in append(log, "--keep-repeats", code=2).stderr
    assert "leave out --checkpoint" in append(log, *kept, "--checkpoint", tmp_path / "place", code=2).stderr
