"""Which columns the suggested flags take for a job's name and for its outcome."""

import json

import pytest
from support.job_logs import suggested


def log_of(**columns):
    """Runs an hour apart, in JSON. A value of None is left out."""
    rows = [dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True)]
    runs = [{name: value for name, value in row.items() if value is not None} for row in rows]
    return json.dumps([{"at": f"2026-11-24 {hour:02}:00", **run} for hour, run in enumerate(runs)])


@pytest.mark.parametrize(
    ("columns", "outcomes"),
    [
        ({"status": ["passed"] * 2, "errors": [{"timeout": 0}] * 2}, "2 ok, 0 failed"),
        ({"status": ["completed", "completed", "failed"], "errors": [0, 2, 9]}, "2 ok, 1 failed"),
        ({"status": ["ok", "failed"], "error": ["one feed was slow", 403]}, "1 ok, 1 failed"),
        ({"status": ["completed", "completed"], "errors": [0, 2]}, "1 ok, 1 failed"),
        ({"status": ["done", "error"], "notes": ["The supplier failed to reply", ""]}, "1 ok, 1 failed"),
        ({"status": [None, None, "completed"], "failed": [3, 0, 0]}, "2 ok, 1 failed"),
        ({"response_code": [200, 304, 404, 503]}, "2 ok, 2 failed"),
        ({"http_code": [200, 302, 302, 302, 503]}, "4 ok, 1 failed"),
        ({"status": [200, 500]}, "1 ok, 1 failed"),
        ({"status": ["ok", "ok"], "http_status": [200, 404]}, "2 ok, 0 failed"),
        ({"rows": [200, 404]}, "2 ok, 0 failed"),
        ({"site_state": ["UP", "DOWN", "up"]}, "2 ok, 1 failed"),
        ({"mode": ["online", "offline"], "exit_code": [0, 0]}, "2 ok, 0 failed"),
        ({"status": ["success", "error"], "duration": ["", ""]}, "1 ok, 1 failed"),
        ({"success": [False, True], "duration": ["", ""]}, "1 ok, 1 failed"),
        ({"status": ["COMPLETED"] * 4 + ["CACHED"] * 3, "duration": ["5s"] * 6 + ["-"]}, "7 ok, 0 failed"),
        ({"status": [None, None, "ok"], "target_state": ["PENDING_REVIEW"] * 2 + [None]}, "3 ok, 0 failed"),
        ({"signal": [0] * 3, "rc": [0, 1, 0], "error_message": [None, None, "disk full"]}, "1 ok, 2 failed"),
        ({"exit_code": [0] * 3, "signal": [31, 0, 17]}, "3 ok, 0 failed"),
        ({"rc": [0, 1, 0], "error_message": [""] * 3, "signal": [None, 0, 9]}, "1 ok, 2 failed"),
        ({"error_message": [None, "no carrier"], "signal": [55, 12]}, "1 ok, 1 failed"),
        ({"endpoints": [["a"], ["b"]], "final_config": [{"a": 1}] * 2}, "2 ok, 0 failed"),
    ],
)
def test_outcomes(append, columns, outcomes):
    log = log_of(**columns)
    assert f"{outcomes}, 0 running" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize(
    ("columns", "is_name"),
    [
        ({"name": [f"Orders_2026112{day}" for day in range(6)]}, False),
        ({"label": [f"scan-{max(number, 1)}" for number in range(12)]}, False),
        ({"stage": [None] * 4 + ["fetch"] * 2}, False),
        ({"name": [f"{step} (sample {number})" for step in ("trim", "align") for number in range(3)]}, True),
        ({"job": [f"PAY{number:03}" for number in range(6)]}, True),
        ({"job_name": ["01_stg", "02_dwh"] * 2}, True),
        ({"type": ["512MB", "0.5 GB"] * 2}, False),
        ({"type": ["21 °C", "-5 dB"] * 2}, False),
        ({"job": ["01etl", "02dwh"] * 2}, True),
        ({"step": ["01_stg", "02_dw", "1-raw"] * 2}, True),
        ({"step": ["01 抽出", "2. 変換"] * 2}, True),
        ({"output_table": ["orders", "stock"] * 2}, True),
        ({"source": ["shop", "crm"] * 2}, True),
        ({"trigger_source": ["cron", "manual"] * 2}, False),
        ({"content_type": ["text/html", "text/csv"] * 2}, False),
        ({"runner_name": ["Hosted 4", "Hosted 9"] * 2}, False),
        ({"name": [f"{step} ({number})" for step in ("trim", "align") for number in range(10)]}, True),
        ({"name": [f"{job}-{number}" for job in ("backup", "sync") for number in range(10)]}, False),
        ({"name": [f"{job} (2026-11-{day})" for job in ("Backup", "Sync") for day in range(10, 20)]}, False),
        ({"type": ["UP", "DOWN"] * 2}, False),
        ({"site_name": [f"{key}_shop" for key in ("a1c", "b2e", "c3a", "d4f")]}, False),
        ({"name": ["db1", "db2"] * 3}, True),
        ({"job": ["fetch", "load"] * 2 + [None]}, True),
    ],
)
def test_a_job_has_one_name_in_all_its_runs(append, columns, is_name):
    assert ("script_name=" in suggested(append, log_of(**columns))[1]) == is_name


def test_a_text_that_fails_runs_is_pointed_out(append):
    log = log_of(notes=["The supplier failed to reply", "Fine"])
    assert "as in 1 of the first 2 rows. If it should not, add notes.remark=notes" in append(log, code=1).stderr
    log = log_of(status=["success"], notes=["The supplier failed to reply"])
    flags = [*suggested(append, log), "--columns", "start_time=at,outcome=status", "--dry-run"]
    assert "status “success” as failed" in append(log, *flags).stderr


def test_runs_in_lists_are_pointed_out(append):
    runs = [{"started": "2026-11-01 08:00", "status": "failed", "error": "disk"}] * 2
    log = json.dumps({f"d{day}": {"date": f"2026-11-0{day}", "count": 2, "runs": runs} for day in (1, 2, 3)})
    assert "objects under runs have times too" in append(log, code=1).stderr
    warnings = append(log, *suggested(append, log), "--dry-run").stderr
    assert warnings.count("runs[].") == 1 and "(3 rows" in warnings


def test_a_suggestion_says_where_it_found_the_objects(append):
    assert "has objects under data.runs without" in append(f'{{"data":{{"runs":{log_of(n=[1])}}}}}', code=1).stderr


def test_an_empty_end_is_pointed_out(append):
    assert "finished (“”) looks like an end" in append("at,job,finished\n2026-11-24 08:00,A,\n", code=1).stderr
    log = "job,start,end,status\nA,2026-11-24 08:00,08:20,success\nA,2026-11-24 09:00,,success\n"
    assert "end (“08:20”) looks like an end" in append(log, code=1).stderr


def test_the_times_of_other_things_are_no_ends(append):
    assert "duration=0s" in suggested(append, "at,final_rows_at\n2026-11-24 08:00,2026-11-20 03:00\n")


def test_a_row_without_its_time_is_told_so(append):
    log = "at,size\n2026-11-24 08:00,1\n,2\n"
    assert "line 3: start_time is missing" in append(log, *suggested(append, log), "--dry-run", code=1).stdout


@pytest.mark.parametrize(
    ("rest", "total"),
    [
        ('"two\nmore\nlines",1,2,3,4', "3 events read, none recorded. 1 would"),
        ('"two\nmore\nlines"', "3 events read, none recorded.\n"),
        ('"stray\n2026-11-24 09:30,ok,3" disk', "4 events read, none recorded. 1 would"),
        ('"stray\n2026-11-24 09:30,ok,disk"', "4 events read, none recorded. 1 would"),
    ],
)
def test_a_row_of_several_lines_counts_once_unless_those_have_times(append, rest, total):
    first = "at,status,text,size,code\n2026-11-24 08:00,ok,a,1,x\n"
    log = f"{first}2026-11-24 09:00,failed,{rest}\n2026-11-24 10:00,ok,b,1,x\n"
    code = int("would" in total)
    assert total in append(log, *suggested(append, first), "--dry-run", code=code).stdout


def test_advice_can_be_pasted(append):
    log = log_of(status=["ok"], sites=[{"Main Shop": {"status": "failed"}}])
    flags = [*suggested(append, log), "--dry-run"]
    assert "add outcome=sites.MainShop.status to" in (said := append(log, *flags, code=1).stderr)
    assert "1 ok" in append(log, *flags, "--columns", f"{flags[1]},{said.split()[-3]}").stdout
    flags[1] += ",outcome=sites.MainShop.status"
    assert "0 ok, 1 failed" in append(log, *flags).stdout


def test_the_column_that_makes_a_row_too_long_is_named(append):
    log = f"at,job,rows,output\n2026-11-24 08:00,Long,1,short\n2026-11-24 09:00,Long,2,{'x' * 70_000}\n"
    for more in (["--dry-run"], []):
        assert "To record line 3, shorten its output" in append(log, *suggested(append, log), *more, code=1).stderr


def test_a_time_that_may_be_the_end_is_pointed_out(append):
    log = "start,{}\n2026-11-24 08:00,2026-11-24 08:21\n"
    assert "Other times: seen" in append(log.format("seen"), code=1).stderr
    said = append(log.format("upd"), code=1).stderr
    assert "stop_time=upd" in said and "is taken to last from start" in said


def test_runs_without_a_duration_stay_finished_if_their_time_is_the_start(append):
    assert "leave out stop_time and use --set duration=0s" in append(log_of(took=["5s", "7s", None]), code=1).stderr


def test_unknown_statuses_are_named_before_the_first_import(append):
    said = append(log_of(status=["ok", "no_link", "failed", "no_link"]), code=1).stderr
    assert "Unknown statuses fail no run: “no_link”. If one should, replace it" in said
    assert "Unknown" not in append(log_of(status=["ok", "failed", "running"]), code=1).stderr


@pytest.mark.parametrize(
    ("columns", "said"),
    [
        ({"status": ["ok", None, "failed", "ok"]}, "a missing status as ok (1 row, first in line 1)"),
        ({"status": ["", "ok", "ok"], "level": ["INFO"] * 3}, "a missing status as ok (1 row"),
        ({"success": [True, None, False]}, "a missing status as ok (1 row"),
        ({"status": ["failed", None, ""]}, None),
        ({"status": ["ok"] * 5 + [None] * 7}, "a missing status as ok (7 rows"),
        ({"result": ["done"] + [None] * 5}, None),
        ({"files_ok": [1, 1, 3, None]}, None),
        ({"exit_code": [0] * 3, "status": [200, 200, None]}, None),
        ({"rc": [None, None, 0], "status": ["ok", "ok", None]}, None),
        ({"status": ["ok", None], "log": [{"level": "info"}] * 2}, "a missing status as ok (1 row"),
        ({"success": [1, 1, 0, None]}, "a missing status as ok (1 row"),
        ({"status": ["ok", "ok", "[no_link]"]}, "a missing status as ok (1 row"),
        ({"status": ["ok", None], "customer": [{"state": "CA"}] * 2}, "a missing status as ok (1 row"),
        ({"status": ["ok", None], "steps": [[{"status": "ok"}, {"status": "running"}]] * 2}, "a missing status as ok (1 row"),
        ({"status": ["ok"] + [None] * 6, "result": ["done"] + [None] * 6}, None),
        ({"result": ["OK", "[OK] 3 files", {"status": "ok"}]}, None),
        ({"status": ["ok"] * 3, "result": ["done", "done", None]}, None),
    ],
)
def test_an_empty_status_is_pointed_out_if_other_good_runs_have_one(append, columns, said):
    log = log_of(**columns)
    warnings = append(log, *suggested(append, log), "--dry-run").stderr
    assert said in warnings if said else "check these" not in warnings


def test_an_empty_status_is_pointed_out_only_once(append):
    log = "at,job,status\n2026-11-24 08:00,Blank,\n2026-11-24 09:00,Blank,ok\n2026-11-24 10:00,Blank,ok\n"
    flags = suggested(append, log)
    assert "a missing status as ok (1 row, first in line 2)" in append(log, *flags).stderr
    assert "missing" not in append(log, *flags).stderr
    assert "(1 row, first in line 5)" in append(log + "2026-11-24 11:00,Blank,\n", *flags).stderr


def test_the_success_of_one_step_does_not_finish_a_run(append):
    log = log_of(download_ok=[True] * 3, duration=["5s", "7s", ""]).replace('"at"', '"started"')
    assert "duration=0s" not in suggested(append, log)


def test_an_unknown_status_that_mostly_lacks_an_end_stays_running(append):
    log = log_of(status=["done", "active", "active", "active"], duration=["5s", "7s", "", ""]).replace('"at"', '"started"')
    assert "2 ok, 0 failed, 2 running" in append(log, *suggested(append, log), "--dry-run").stdout


def test_quantities_are_not_offered_as_names(append):
    log = log_of(memory=["14.2 MB", "3 GB", "14.2 MB", "1 GB"], name=[f"STEP ({number})" for number in range(4)])
    said = append(log, code=1).stderr
    assert "Others: name" in said and "memory (" not in said


def test_codes_that_are_no_plain_success_get_a_warning(append):
    log = log_of(status=["OK", 255, 301, "OK"])
    warnings = append(log, *suggested(append, log), "--dry-run").stderr
    assert "“255” as ok" in warnings and "“301” as ok" in warnings
    assert "For exit codes" in warnings
    for code in ("000", 0, -1):
        log = log_of(http_code=[code, 200, 200])
        warnings = append(log, *suggested(append, log), "--dry-run").stderr
        assert f"“{code}” as ok" in warnings and "exit_code" not in warnings


def test_a_mistyped_member_changes_no_event(append):
    log = log_of(id=["typo-1", "typo-2"], conclusion=["cancelled", "success"], errors=[0, 0])
    flags = suggested(append, log)
    append(log, *flags)
    done = append(log, *flags, "--columns", flags[1].replace("=conclusion", "=conclusoin"), code=1)
    assert "has no field conclusoin: did you mean conclusion?" in done.stderr and "recorded" not in done.stdout
    assert "2 already there" in append(log, *flags, "--columns", f"{flags[1]},notes.cause=error").stdout
    assert "1 row has changed an event" in append(log.replace("success", "failure"), *flags).stdout
    assert "“0x” is not a duration" in append(log, *flags, "--set", "duration=0x", code=2).stderr


@pytest.mark.parametrize(
    ("use", "code"),
    [
        *((use, 1) for use in ("=pasword", "=emial", "stop_time=finshed_at", "host_name=hostnme", "duration=elapsd", "=passwd", "notes.exit_code=exit_cod")),
        *((use, 1) for use in ("outcome=job_staus", "unique_id=rnu_id", "script_name=stgae", "notes.error=fehelr")),
        *((use, 0) for use in ("outcome=state", "host_name=host", "notes.error=reason", "notes.cause=error")),
        *((use, 0) for use in ("stop_time=completed_at", "stop_time=end_time", "notes.remark=note", "notes.error=error", "unique_id=id")),
    ],
)
def test_a_member_that_runs_may_lack_so_far_is_no_typo(append, use, code):
    members = {"password": "x", "fehler": 0, "stage": "load", "cost": 3, "region": "eu", "errors": 0, "hostname": "h"}
    members |= {"email": "a@b.test", "elapsed": 4, "pid": 7, "exit_code": 0, "job_status": "success", "run_id": "r1", "completed": False, "node": "n"}
    log = json.dumps([{"at": "2026-11-24 08:00", "finished_at": "2026-11-24 08:05", "send_time": "2026-11-24 08:01", **members}])
    flags = [word for name in ("script", "host", "file") for word in ("--set", f"{name}_name=A")]
    flags += ["--derive-id", "--other-to-notes"]
    done = append(log, *flags, "--columns", f"start_time=at,{use}", "--dry-run", code=code)
    assert ("did you mean " in done.stderr.splitlines()[-1]) == bool(code)


def test_a_failure_in_the_text_of_a_result_is_pointed_out_beside_a_success(append):
    log = log_of(success=[True] * 2, result_text=["3 mails sent", "The check failed: nobody answered. " * 9], result_file=["/var/reports/failed_logins.csv"] * 2)
    said = append(log, *suggested(append, log), "--dry-run", code=1).stderr
    assert "add outcome=result_text to --columns" in said and "result_file" not in said


def test_runs_that_all_wait_are_not_finished(append):
    log = log_of(job_state=["queued"] * 3)
    assert "3 running" in append(log, *suggested(append, log), "--dry-run").stdout


def test_a_row_without_a_start_is_not_called_unfinished(append):
    log = "job,started,duration\nalign,2026-11-24 08:00,5s\nalign,2026-11-24 09:00,7s\nalign,-,-\n"
    assert "has no stop_time" not in append(log, *suggested(append, log), "--dry-run", code=1).stderr


def test_a_signal_fails_a_run_whose_exit_code_is_zero(append):
    log = "Seq\tStarttime\tJobRuntime\tExitval\tSignal\n" + "".join(f"{n}\t179550{n}000.5\t7.5\t{codes}\n" for n, codes in enumerate(("0\t0", "1\t0", "0\t9")))
    assert "1 ok, 2 failed" in append(log, *suggested(append, log), "--dry-run").stdout
