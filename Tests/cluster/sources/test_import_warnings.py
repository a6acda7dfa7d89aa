"""What `append` says about logs that it may have misread, and whether its advice works."""

import json
import re

import pytest
from support.job_logs import suggested

HEADER = "unique_id,script_name,host_name,file_name,start_time"


def test_a_duration_after_midnight_follows_the_order_of_the_dates(append):
    log = "Start,Job,Duration\n01/02/2026 23:59,A,120\n13/02/2026 08:00,A,soon\n13/02/2026 09:00,A,1\n"
    done = append(log, *suggested(append, log), "--dry-run", code=1)
    assert "2026-02-02 00:01:00" in done.stdout
    assert "“soon” is not a duration" in done.stdout
    assert "are taken as seconds" in append(log, code=1).stderr


def test_a_cell_that_looks_like_rows_gets_a_warning_and_is_still_imported(append):
    log = f'{HEADER},notes\r\ng,S,h,f,2026-11-24,"Big\r\nh,S,h,f,2026-11-24,27"\r\n'.replace(",", "\t")
    for more in (("--dry-run",), ()):
        assert "several rows are read as one" in append(log, *more).stderr


def test_a_duration_across_a_clock_change_is_kept(server, append):
    server.run("application", "update", "planoorder", "--time-zone", "Europe/Vienna")
    log = "Start,Job,Duration\n2026-03-29 01:30,A,1h\n"
    done = append(log, *suggested(append, log), "--application", "planoorder", "--dry-run")
    assert "(2026-03-29T01:30:00.000000Z)" in done.stdout


def test_a_second_page_of_wrapped_runs_is_not_dropped_in_silence(append):
    page = json.dumps({"runs": [{"job": "A", "at": "2026-11-24 08:00", "pad": "x" * 70}] * 4000})
    assert (
        "a second array" in append(f"{page}\n{page}\n", *suggested(append, page), "--dry-run", code=1).stdout
    )


def test_the_advice_after_an_import_with_wrong_flags_restores_the_events_each_time(server, append):
    log = "job,start,error\nAgain,2026-11-24 01:00,301\n"
    right = suggested(append, log)
    wrong = [*right, "--columns", "script_name=job,start_time=start,notes.code=error", "--application", "planoorder"]

    def stored():
        (row,) = server.run("search", "--query", "script:Again", "--json").rows
        return row["application"], row["outcome"]

    def advice(done):
        return "--set", re.search(r"--set (updated_in=\S+)", done.stderr)[1]

    append(log, *right)
    done = append(log, *wrong)
    assert "imported before with other flags" in done.stderr and "stays in the application" in done.stderr
    assert stored() == ("planox2", "ok")
    append(log, *right, *advice(done))
    assert stored() == ("planox2", "failed")
    for flags, meant in ((wrong, ("planox2", "ok")), ([*right, "--application", "planox2"], ("planox2", "failed"))):
        done = append(log, *flags)
        assert "running in the file" in done.stdout and "may differ from the file" in done.stderr
        assert stored() != meant
        append(log, *flags, *advice(done))
        assert stored() == meant


def test_advice_names_the_column_of_a_renamed_note(append):
    log = "job,start,pump\nA,2026-11-24 01:00,FAIL\n"
    flags = [*suggested(append, log), "--dry-run", "--columns"]
    columns = "script_name=job,start_time=start,notes.eror=pump"
    assert "add outcome=pump to --columns" in append(log, *flags, columns).stderr
    assert "1 failed" in append(log, *flags, f"{columns},outcome=pump").stdout


def test_a_list_of_columns_reads_a_table_that_begins_with_a_brace(append):
    log = "{6F9619FF-8B86-D011-B42D-00C04FC964FF},Import,fm1,Orders,2026-11-24 08:00\n"
    assert append(log, "--columns", HEADER, "--json").json["recorded"] == 1


def test_a_first_run_without_its_date_is_not_taken_for_the_header(append):
    log = "never,backup,timeout\n2026-11-24 08:00,sync,ok\n2026-11-24 10:00,backup,failed\n"
    flags = append(log, "--dry-run", code=1).stderr.partition("add these flags: ")[2]
    assert "start_time,script_name,outcome" in flags and "--from-line" not in flags


OLD_ROWS = "at,job,status\n2026-11-24 08:00,Grown,ok\n2026-11-24 09:00,Grown,failed\n"


def test_rows_that_gained_columns_at_their_end_are_imported_once(append):
    append(OLD_ROWS, *suggested(append, OLD_ROWS))
    log = OLD_ROWS + "2026-11-24 10:00,Grown,failed,17\n2026-11-24 11:00,Grown,ok,18,eu\n"
    assert "new columns at the end, from column_4 on" in append(log, code=1).stderr
    flags = suggested(append, log)
    shown = append(log, *flags, "--dry-run").stdout
    assert '"column_4":"18"' in shown and '"column_5":"eu"' in shown and "2 ok, 2 failed" in shown
    assert "2 recorded, 2 already there" in append(log, *flags).stdout


@pytest.mark.parametrize(
    "rows",
    [
        ("Grown,eu,failed", "Grown,us,ok"),
        ("Grown,nightly,failed", "Grown,ok,17"),
        ("Grown,failed,17", "Grown,ok", "Grown,ok,18"),
    ],
)
def test_longer_rows_whose_cells_may_have_moved_are_refused(append, rows):
    log = OLD_ROWS + "".join(f"2026-11-24 1{hour}:00,{row}\n" for hour, row in enumerate(rows))
    assert "2 would be refused" in append(log, *suggested(append, log), "--dry-run", code=1).stdout


@pytest.mark.parametrize(
    ("names", "old", "new"),
    [("job,unique_id", "A,1", "A,5,2"), ("job,status", "A,ok", "A,True,failed"), ("took,exit_code", "5,0", "5,1200,0"), ("job,host", "A,web1", "prod,A,web1"), ("job,message", "A,hi", "A,5 files, 2 failed")],
)
def test_longer_rows_are_refused_if_a_column_that_matters_may_have_moved(append, names, old, new):
    log = f"at,{names}\n" + "".join(f"2026-11-24 1{hour}:00,{row}\n" for hour, row in enumerate((old, new, new)))
    assert "2 would be refused" in append(log, *suggested(append, log), "--dry-run", code=1).stdout


def test_a_number_that_never_changes_has_not_moved(append):
    log = "at,status,worker_id\n2026-11-24 08:00,ok,1\n2026-11-24 09:00,failed,1,eu\n2026-11-24 10:00,ok,1,us\n"
    assert "2 ok, 1 failed" in append(log, *suggested(append, log), "--dry-run").stdout


def test_a_log_whose_columns_change_is_imported_in_two_parts(append):
    old = OLD_ROWS.replace("Grown", "Changed")
    new = "2026-11-24 10:00,Changed,eu,failed\n2026-11-24 11:00,Changed,us,ok\n"
    said = append(old + new, code=1).stderr
    assert "From line 4 on, rows have 4 cells" in said and "under a header that names their cells" in said
    assert "2 recorded" in append(old + new, *suggested(append, old + new), code=1).stdout
    new = f"at,job,region,status\n{new}"
    assert "1 ok, 1 failed" in append(new, *suggested(append, new)).stdout
    assert "From line" not in append(old + "2026-11-24 10:00,Changed,eu,ok\n2026-11-24 11:00,Changed,ok\n", code=1).stderr


def test_a_further_column_changes_nothing_for_the_earlier_rows(append):
    log = 'at,job,Column3\n2026-11-24 08:00,A,"two\nlines"\n'
    flags = [*suggested(append, log), "--dry-run", "--columns"]
    assert "1 ok" in append(log, *flags, "start_time=at,script_name=job,notes.n=column_4").stdout
    assert "no column Column4" in append(log, *flags, "start_time=at,script_name=job,outcome=Column4", code=1).stderr


def test_a_header_may_have_a_name_that_is_also_a_later_value(append):
    log = "ran,task,error\n2026-11-24 08:00,A,\n2026-11-24 09:00,B,error\n"
    assert "1 ok, 1 failed" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize(("name", "cells"), [("status", ("ok", "Failed to start")), ("job", ("Start of day", "End of day"))])
def test_not_every_row_with_the_word_start_only_announces_a_run(append, name, cells):
    log = f"at,{name}\n" + "".join(f"2026-11-24 1{hour}:00,{cell}\n" for hour, cell in enumerate(cells))
    assert "remove them first" not in append(log, code=1).stderr


@pytest.mark.parametrize(
    "log",
    [
        "at,pool_status,sky_status\n2026-11-24 08:00,ok,failed\n2026-11-24 09:00,ok,ok\n",
        json.dumps([{"at": "2026-11-24 08:00", "pool_status": "ok", "sky_status": sky} for sky in ("failed", "ok")]),
    ],
)
def test_several_statuses_keep_their_names(append, log):
    done = append(log, *suggested(append, log), "--dry-run")
    assert '"sky_status":"failed"' in done.stdout and "1 ok, 1 failed" in done.stdout and "warning" not in done.stderr


def test_a_success_of_0_in_json_is_a_failure(append):
    log = json.dumps([{"at": f"2026-11-24 08:0{n}", "job": "A", "success": min(n, 1)} for n in range(3)])
    flags = suggested(append, log)
    assert "2 ok, 1 failed" in append(log, *flags, "--dry-run").stdout
    flags[1] = flags[1].replace("notes.success=", "outcome=")
    advice = append(log, *flags, "--dry-run").stderr
    assert "notes.success=success" in advice and "exit_code" not in advice


def test_a_repeated_header_is_no_run(append):
    log = "at,job\nat,job\n2026-11-24 08:00,A\nat,job\n2026-11-24 09:00,B\n"
    flags = suggested(append, log)
    assert flags[1] == "script_name=job,start_time=at"
    assert "2 events read" in append(log, *flags, "--dry-run").stdout


@pytest.mark.parametrize(("files", "is_named"), [(("a.csv.pgp",), False), (("posts/a.md",), False), (("access.log.1",), False), (("Orders.bak.fp7",), True), (("Orders v1.2", "B.fmp12"), True)])
@pytest.mark.parametrize("name", ["file", "file_name"])
def test_the_files_that_a_job_has_worked_on_do_not_split_it(append, name, files, is_named):
    log = f"at,job,{name}\n" + "".join(f"2026-11-24 08:0{n},A,{file}\n" for n, file in enumerate(files))
    event = json.loads(append(log, *suggested(append, log), "--dry-run", "--json").stdout.splitlines()[0])["event"]
    assert event["file_name"] == (files[0] if is_named else "unknown") and files[0] in json.dumps(event)


@pytest.mark.parametrize(("zone", "is_unknown"), [("IST", True), ("CET", False), ("Europe/Vienna", False), ("ET", False)])
def test_a_suggestion_says_if_the_zone_is_unknown(append, zone, is_unknown):
    notes = append(f"at,job\n2026-11-24 08:00:00 {zone},A\n", code=1).stderr
    assert (f"cannot tell which zone {zone} is" in notes) == is_unknown and "name no zone" not in notes


def test_a_short_number_in_json_becomes_a_note(append):
    log = '{"at":"2026-11-24 08:00","job":"A","n":42}\n'
    flags = [*suggested(append, log), "--columns", "script_name=job,start_time=at,notes=n"]
    assert "[42]" in append(log, *flags, "--dry-run").stdout


def test_a_checkpoint_stays_before_a_key_that_is_half_written(append, tmp_path):
    log = json.dumps({f"r{n}": {"at": f"2026-11-24 08:0{n}", "job": "Keyed"} for n in range(9)})
    flags = [*suggested(append, log), "--checkpoint", tmp_path / "checkpoint"]
    assert "6 recorded" in append(log[: log.index("r6") + 2], *flags, code=1).stdout
    assert "3 recorded, 0 already there, 0 refused" in append(log, *flags).stdout


def test_a_failed_result_beside_a_good_status_gets_a_warning(append):
    log = json.dumps({"at": "2026-11-24 08:00", "status": "completed", "task_result": "Error: " + "no luck " * 40}) + "\n"
    flags = suggested(append, log)
    assert "add outcome=task_result to --columns" in append(log, *flags, "--dry-run", code=1).stderr


def test_dated_sections_are_not_taken_for_runs_under_keys(append):
    at = {"at": "2026-11-25 00:00"}
    runs = [{"job": "A", "at": f"2026-11-24 0{n}:00", "status": "failed"} for n in range(4)]
    report = json.dumps({"meta": at, "query": at | {"n": 4}, "data": at | {"runs": runs}})
    assert "0 ok, 4 failed" in append(report, *suggested(append, report), "--dry-run").stdout
    steps = json.dumps({step: at | {"rows": 1} for step in ("read", "write")})
    flags = [*suggested(append, "at\n2026-11-24\n"), "--columns", "start_time=read.at,stop_time=write.at"]
    assert "1 event read" in append(steps, *flags, "--dry-run").stdout
