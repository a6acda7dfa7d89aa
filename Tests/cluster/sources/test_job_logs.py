"""Invented job logs in the shapes that other programs write, imported with the flags that `append` suggests."""

import json
import re
import shlex

import pytest
from support.job_logs import suggested

# Each log has a run of Backup that starts at 08:00 UTC and takes 90 s, and a failed one of Import.
WITH_STOPS = {
    "slurm.txt": "JobID|JobName|Submit|Start|End|State|ExitCode\n"
    "7|Backup|2026-11-24T07:00:00|2026-11-24T08:00:00|2026-11-24T08:01:30|COMPLETED|0:0\n"
    "8|Import|2026-11-24T07:00:00|2026-11-24T09:00:00|2026-11-24T09:01:00|TIMEOUT|0:0\n",
    "filemaker.csv": "CreationTimestamp,ModificationTimestamp,ScriptName,ScriptStartTimestamp,ScriptEndTimestamp,Error\n"
    "11/24/2026 08:01:30,11/24/2026 08:01:30,Backup,11/24/2026 08:00:00,11/24/2026 08:01:30,[0] No error\n"
    "11/24/2026 09:01:00,11/24/2026 09:01:00,Import,11/24/2026 09:00:00,11/24/2026 09:01:00,301\n",
    "sorted.csv": "created_date,job_end_time,job_id,job_load_type,job_name,job_start_time,estado\n"
    "2026-11-24,2026-11-24 08:01:30,a1,full,Backup,2026-11-24 08:00:00,OK\n"
    "2026-11-24,2026-11-24 09:01:00,a2,full,Import,2026-11-24 09:00:00,Error 301\n",
    "millis.csv": "timestamp,task,duration_ms,success\n"
    "20261124T080130Z,Backup,90000,True\n20261124T090000Z,Import,5,False\n",
    "parallel.tsv": "Seq\tStarttime\tJobRuntime\tExitval\tCommand\n"
    "1\t1795507200.000\t  90.000\t0\tBackup\n2\t1795510800.000\t  1.5\t2\tImport\n",
    "ends.csv": "[Step],[Finished],[Elapsed],[Result]\n"
    "Backup,24.11.2026 09:01:30 CET,00:01:30,Success\nImport,24.11.2026 10:01 Uhr,1m 5s,Failed (timeout)\n",
    "trace.csv": "Start,End,Script,Message\n2026-11-24 08:00,2026-11-24 08:01:30,Backup,done\n"
    '2026-11-24 09:00,NULL,Import,"failed\n[SQL: select 1]"\n',
    "range.csv": "Timestamp,Ticker,Start_Date,End_Date,elapsed_sec,is_success\n"
    "2026-11-24 03:01:30 ET,Backup,2019-09-25,2020-10-21,90,true\n"
    "2026-11-24 03:10:00 ET,Import,2019-09-25,2020-10-21,1,false\n",
    "bare.csv": "2026-11-24T08:00Z,Backup,ok,2026-11-24T08:01:30Z\n2026-11-24T09:00Z,Import,failed,2026-11-24T09:01Z\n",
    "cancelled.csv": "dag_id,task_id,job_type,start_date,end_date,state\n"
    "etl,Backup,Local,2026-11-24 08:00,2026-11-24 08:01:30,success\n"
    "etl,Import,Local,2026-11-24 09:00,2026-11-24 09:01,cancelled\n",
    "measured.txt": "7|Backup|2026-11-24T07:00|2026-11-24T07:00|2026-11-24T08:00|2026-11-24T08:01:30|00:01:30|COMPLETED\n"
    "8|Import|2026-11-24T07:00|2026-11-24T07:30|2026-11-24T09:00|2026-11-24T09:01|00:01:00|CANCELLED by 17\n",
    "local.csv": "job,datetime,completed_at,duration_s,error_reason\n"
    "Backup,2026-11-24 05:01:30,2026-11-24T08:01:30Z,90,\nImport,2026-11-24 06:01:00,2026-11-24T09:01:00Z,60,disk full\n",
    "total.csv": "job,date,total_runtime,time,num_errors\n"
    "Backup,2026-11-24 08:01:30,00:01:30,,0\nImport,2026-11-24 09:00,00:01:00,,2\n",
    "lines.json": '{"stage":"Backup","date":"2026-11-24","time":"08:01:30","duration":"1m 30s","rc":0}\n'
    '{"stage":"Import","date":"2026-11-24","time":"09:00:00","duration":null,"rc":3}\n',
    "nested.json": '{"job":"Backup","at":"2026-11-24 08:01:30","stats":{"tempo":5,"duration_ms":90000},"rc":0}\n'
    '{"job":"Import","at":"2026-11-24 09:00:00","stats":{"duration_ms":5},"rc":3}\n',
    "deep.json": "".join(
        json.dumps({"job": job, "saved": stop, "run": {"status": status, "clock": {"started_at": at, "ended_at": stop}}})
        + "\n"
        for job, status, at, stop in (
            ("Backup", "completed", "2026-11-24T08:00:00Z", "2026-11-24T08:01:30Z"),
            ("Import", "stopped", "2026-11-24T09:00:00Z", "2026-11-24T09:01:00Z"),
        )
    ),
    "wrapped.json": json.dumps(
        {
            "total": 2,
            "runs": [
                {
                    "name": name,
                    "run_started_at": start,
                    "updated_at": stop,
                    "status": "completed",
                    "conclusion": end,
                }
                for name, start, stop, end in (
                    ("Backup", "2026-11-24T08:00:00Z", "2026-11-24T08:01:30Z", "success"),
                    ("Import", "2026-11-24T09:00:00Z", "2026-11-24T09:01:00Z", "failure"),
                )
            ],
            "next": None,
        },
        indent=2,
    ),
}


@pytest.mark.parametrize("name", WITH_STOPS)
def test_the_suggested_flags_give_names_times_and_outcomes(server, append, name):
    log = WITH_STOPS[name]
    flags = [*suggested(append, log), "--set", f"file_name={name}"]
    assert "outcomes: 1 ok, 1 failed, 0 running" in append(log, *flags, "--dry-run").stdout
    assert append(log, *flags, "--json").json["outcomes"] == {"ok": 1, "failed": 1, "running": 0}
    good, bad = server.run("search", "--query", f"file:{name}", "--order", "asc", "--json").rows
    assert (good["script_name"], good["outcome"], bad["script_name"]) == ("Backup", "ok", "Import")
    assert (good["start_time_utc"][:19], good["duration_seconds"]) == ("2026-11-24T08:00:00", 90)
    assert append(log, *flags, "--json").json["duplicates"] == 2


def test_a_log_with_one_time_has_finished_runs_and_its_unknown_statuses_are_named(append):
    log = "DateTime,TaskName,Status\n" + "".join(
        f"2026-11-24 08:0{minute},Copy,{status}\n"
        for minute, status in enumerate(("Success", "Skipped", "Skipped", "FAIL", "Success", "Running"))
    )
    done = append(log + "2026-11-24 08:00,Copy,Success\n", *suggested(append, log), "--dry-run")
    assert "outcomes: 4 ok, 1 failed, 1 running" in done.stdout
    assert "“Skipped” as ok (2 rows, first in line 3)" in done.stderr
    assert "1 row is the same in every column" in done.stderr


@pytest.mark.parametrize(
    ("header", "runs", "taken"),
    [
        ("timestamp", ((5, 300), (30, 60)), "end"),
        ("timestamp", ((0, 60), (1, 600), (11, 60), (12, 300)), "start"),
        ("run_id", ((0, 300), (30, 60)), "start"),
        ("submitted", ((0, 300), (30, 60)), "start"),
        ("submitted", ((5, 300), (6, 60), (16, 600), (17, 60)), "end"),
    ],
)
def test_a_time_beside_a_duration_is_the_end_unless_its_name_or_overlaps_say_otherwise(append, header, runs, taken):
    log = f"{header},step,seconds\n" + "".join(f"2026-11-24 08:{at:02},Copy,{took}\n" for at, took in runs)
    assert f"is taken as the {taken} of a run" in append(log, "--dry-run", code=1).stderr
    first = append(log, *suggested(append, log), "--dry-run", "--json").rows[0]["event"]
    assert first["start_time_utc"][:19] == "2026-11-24T08:00:00"


def test_a_nested_member_is_read_but_not_left_out(append):
    log = json.dumps({"job": "A", "at": "2026-11-24 08:00", "stats": {"took": {"s": 90}, "pin": 7}})
    flags = [*suggested(append, log), "--columns", "script_name=job,start_time=at,duration_s=stats.took.s"]
    assert "2026-11-24 08:01:30" in append(log, *flags, "--dry-run").stdout
    assert "no field stats.pin to leave out" in append(log, *flags, "--columns", "=stats.pin", code=1).stderr


@pytest.mark.parametrize(
    ("header", "row", "name"),
    [
        ("entity,event", "{kind},upsert", "script_name=entity"),
        ("stage,tool_name", "{kind},{kind}", "script_name=tool_name"),
        ("domain,archive", "WORKGROUP,backup-{number}.7z", "script_name=backup"),
        ("pipeline_stage,step", "train,{kind}", "script_name=step"),
        ("notebook_name,rows", "{kind},1", "script_name=notebook_name"),
        ("command,name", "cp -r -p /a /b /{kind},{kind}", "script_name=name"),
        ("dataset_changed,action_type", "{kind}.csv,{kind}", "script_name=action_type"),
        ("job_owner,username,environment", "{kind},{kind},{kind}", "script_name=backup"),
        ("mode,rows", "{kind},1", "script_name=mode"),
        ("current_stage,script_preview", "{kind},{kind}", "script_name=backup"),
        ("prompt,worker", "{kind},{kind}", "script_name=backup"),
        ("source,rows", "/srv/{kind},1", "script_name=backup "),
        ("script,rows", "/srv/{kind}.sh,1", "script_name=script"),
        ("statusLabel,rows", "{kind},1", "script_name=backup "),
        ("log_dir,rows", "logs/{kind},1", "script_name=backup "),
        ("hostname,model_name", "{kind},{kind}", "script_name=model_name,host_name=hostname"),
    ],
)
def test_a_doubtful_column_is_the_name_only_if_it_tells_jobs_apart(append, header, row, name):
    rows = [f"2026-11-24 08:0{n}," + row.format(kind=("orders", "stock")[n % 2], number=n) for n in range(4)]
    assert name in " ".join(suggested(append, "\n".join([f"timestamp,{header}", *rows, ""])))


def test_a_log_of_one_job_is_named_after_its_file_whatever_rotation_adds(server, tmp_path):
    path = tmp_path / "2026-11-24 nightly-backup_03.csv"
    path.write_text("timestamp,rows\n2026-11-24 08:00,5\n")
    said = server.run("append", path, "--application", "planox2", "--dry-run", code=1).stderr
    assert "all rows get script_name=nightly_backup." in said and "counts as the same job" in said
    assert "--set script_name=nightly_backup " in said


@pytest.mark.parametrize(
    ("path", "name"),
    [("Price-Feed/data/logs/fetch_log.csv", "Price-Feed/fetch_log"), ("shop/2026/runs.csv", "shop/runs")],
)
def test_a_log_with_a_common_name_is_named_after_its_project(server, tmp_path, path, name):
    path = tmp_path / path
    path.parent.mkdir(parents=True)
    path.write_text("timestamp,rows\n2026-11-24 08:00,5\n")
    assert f"--set script_name={name} " in server.run("append", path, "--dry-run", code=1).stderr


@pytest.mark.parametrize(
    ("header", "row", "columns"),
    [
        ("at,video_duration_s", "2026-11-24 08:0{n},45", "start_time=at"),
        ("date,timestamp", "20261124,2026-11-24 08:0{n}", "start_time=timestamp"),
        ("start,t_total_s", "2026-11-24 08:0{n},5", "start_time=start,duration_s=t_total_s"),
        ("start,minutes", "2026-11-24 08:0{n},5", "start_time=start,duration_min=minutes"),
        ("run_id,logged_at", "20261124T075900Z,2026-11-24T08:0{n}Z", "start_time=logged_at"),
        ("at,p95_latency", "2026-11-24 08:0{n},0.5", "start_time=at"),
        ("at,file_hash", "2026-11-24 08:0{n},ab{n}", "start_time=at"),
        ("at,mails_failed", "2026-11-24 08:0{n},{n}", "start_time=at"),
        ("at,mails_ok,temporarily_missing", "2026-11-24 08:0{n},0,5", "start_time=at"),
        ("at,ok,clock_ok", "2026-11-24 08:0{n},1,0", "start_time=at"),
        ("at,run_id", "2026-11-24T08:0{n}Z,2026-11-24 11:00", "start_time=at"),
        ("local,at_utc", "2026-11-24 11:0{n},2026-11-24 08:0{n}", "start_time=at_utc"),
        ("local,at", "2026-11-24 13:3{n},2026-11-24T08:0{n}:17Z", "start_time=at"),
        ("at,interrupted", "2026-11-24 08:0{n},true", "start_time=at,notes.error=interrupted"),
        ("at,eroare", "2026-11-24 08:0{n},disc plin", "start_time=at,notes.error=eroare"),
        ("at,mislukt", "2026-11-24 08:0{n},693:HTTPError", "start_time=at,notes.error=mislukt"),
        ("at,final_status", "2026-11-24 08:0{n},Tamam", "start_time=at,outcome=final_status"),
    ],
)
def test_a_column_gets_a_use_only_if_it_is_about_the_run(append, header, row, columns):
    assert suggested(append, "\n".join([header, *(row.format(n=n) for n in range(4)), ""]))[1] == columns


def test_a_short_first_row_does_not_hide_the_header(append):
    log = "at,job,status,mails\n2026-11-24 07:00,A,crashed\n" + "".join(f"2026-11-24 08:0{n},A,ok,1\n" for n in range(3))
    assert "3 ok, 1 failed" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize(
    "log",
    [
        "at,was_successful\n2026-11-24 08:00,0\n",
        "at,success,mails_ok\n2026-11-24 08:00,false,true\n2026-11-24 09:00,,true\n",
        "at,backup_succeeded,error_message\n2026-11-24 08:00,true,boom\n",
        "at,errors,cancelled,error_message\n2026-11-24 08:00,2,false,\n",
        "at,cancelled,error_message,rc\n2026-11-24 08:00,false,,1\n",
        "at,job,rc\n# nightly\n2026-11-24 08:00,A,0\n2026-11-24 09:00,A,3\n",
        '{"at":"2026-11-24 08:00","passed":12,"result":{"status":"failed"}}\n',
        (
            '{"at":"2026-11-24 08:00","rc":0,"backup":{"status":"failed"}}\n'
            '{"at":"2026-11-24 09:00","rc":0,"backup":{"status":"ok"}}\n'
        ),
        '{"at":"2026-11-24 08:00","result":{"status":"failed"},"db":{"status":"failed"}}\n',
        '{"at":"2026-11-24 08:00","copy":{"status":"cancelled"}}\n',
        "at,db_ok,files_ok,job_ok\n2026-11-24 08:00,true,true,false\n",
        "at,copy_result,mail_result\n2026-11-24 08:00,OK,FAILED\n2026-11-24 09:00,OK,SKIPPED\n",
        "at,job_failed\n2026-11-24 08:00,1\n",
        "at,cancelled,error_message\n2026-11-24 08:00,false,boom\n",
        "at,cancelled,error_message\n2026-11-24 08:00,true,\n2026-11-24 09:00,false,none\n",
        "at,ok,error_text\n2026-11-24 08:00,,boom\n",
        '{"at":"2026-11-24 08:00","error":"disk full","cache":{"status":"ok"}}\n',
        '{"at":"2026-11-24 08:00","succeeded":false,"run":{"status":"done"}}\n',
    ],
)
def test_no_other_column_hides_a_failure(append, log):
    assert ", 1 failed" in append(log, *suggested(append, log), "--dry-run", code=int("#" in log)).stdout


def test_a_count_that_may_be_a_flag_can_be_kept_as_a_note(append):
    log = "at,files_ok,rc\n2026-11-24 08:00,1,2\n2026-11-24 09:00,0,0\n2026-11-24 10:00,0,0\n"
    flags = [*suggested(append, log), "--dry-run"]
    flags[1] += "," + re.search(r"Otherwise add (\S+)", append(log, *flags, code=1).stderr)[1]
    assert "2 ok, 1 failed" in append(log, *flags).stdout


def test_the_advice_for_a_flag_of_zeros_and_ones_makes_it_decide(append):
    log = "at,backup_ok\n2026-11-24 08:00,0\n"
    flags = [*suggested(append, log), "--dry-run"]
    assert "add notes.success=backup_ok to --columns" in append(log, *flags, code=1).stderr
    assert "1 failed" in append(log, *flags, "--columns", "start_time=at,notes.success=backup_ok").stdout


def test_a_title_as_wide_as_the_table_is_no_header(append):
    log = "Report,nightly,v2\nat,job,status,\n2026-11-24 08:00,A,ok\n"
    assert "Report" not in suggested(append, log)[1]


@pytest.mark.parametrize("title", ["Report date,November,Ops", "Start,Job,Result"])
def test_a_title_with_known_words_is_no_header(append, title):
    log = f"{title}\nday,name,rc\n2026-11-24,A,3\n"
    assert "0 ok, 1 failed" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize("row", [",,s", "date,text,text", "# written at night,by cron,in UTC"])
def test_a_row_below_the_header_is_not_taken_for_it(append, row):
    log = f"started,job,duration_s\n{row}\n2026-11-24 08:00,A,90\n"
    assert suggested(append, log)[1] == "script_name=job,start_time=started,duration_s=duration_s"


@pytest.mark.parametrize(
    ("durations", "is_refused"), [("1.200 1,5", True), ("950 1.200", True), ("1.200 2.317", False), ("1.200 3 0.125", False)]
)
def test_a_point_that_may_separate_thousands_is_refused(append, durations, is_refused):
    log = "started;job;duration_s\n" + "".join(f"2026-11-24 08:00;A;{text}\n" for text in durations.split())
    assert ("such as 1.200" in append(log, *suggested(append, log), "--dry-run", code=int(is_refused)).stderr) == is_refused


@pytest.mark.parametrize(
    ("name", "good", "bad"), [("status", "ok", "cancelled"), ("success", True, False), ("error", None, "disk full")]
)
def test_a_part_that_fails_only_in_later_rows_is_named_with_advice_that_works(append, name, good, bad):
    first, second = (
        json.dumps({"at": "2026-11-24 08:00", "steps": {"copy": {name: value}}}) + "\n" for value in (good, bad)
    )
    flags = [*suggested(append, first), "--dry-run"]
    advice = re.search(r"add (\S+) to --columns", append(first + second, *flags, code=1).stderr)[1]
    assert "1 ok, 1 failed" in append(first + second, *flags, "--columns", f"start_time=at,{advice}").stdout


@pytest.mark.parametrize("member", ["start_time", "at"])
def test_runs_under_keys_are_read_with_their_keys(append, member):
    runs = {name: {member: "2026-11-24 08:00", "n": 1} for name in ("copy", "sync", 'ma"il')}
    log = json.dumps(runs, indent=1)
    shown = append(log, *suggested(append, log), "--dry-run").stdout
    assert "3 events read" in shown and '"run_key":"ma\\"il"' in shown
    assert "jq -c '.runs[]' FILE" in append(json.dumps({"runs": runs}), "--dry-run", code=1).stderr


def test_no_advice_promises_to_pass_a_run_that_its_error_fails(append):
    log = "at,job,status,error\n2026-11-24 08:00,A,partial,403\n"
    assert "leave out outcome=" not in append(log, "--dry-run", code=1).stderr


@pytest.mark.parametrize("name", ["Outcome", "out_come", "outcome"])
def test_no_other_member_overrules_a_failed_status(append, name):
    log = json.dumps({"at": "2026-11-24 08:00", "job": "A", "status": "cancelled", name: "ok", "outcome (2)": 1})
    flags = [*suggested(append, log), "--columns", "script_name=job,start_time=at,outcome=status"]
    assert "0 ok, 1 failed" in append(log, *flags, "--dry-run").stdout


def test_a_time_on_another_clock_is_no_stop(append):
    log = "utc,local,job\n" + "".join(f"2026-11-24 08:0{n},2026-11-24 09:0{n},A\n" for n in range(3))
    assert suggested(append, log)[1] == "script_name=job,start_time=utc"


def test_numbers_under_a_header_that_ends_in_time_are_a_duration(append):
    log = "start,job,wait_time,build_time\n2026-11-24 08:00,A,3,1.5\n"
    assert suggested(append, log)[1].endswith(",duration_s=build_time")


@pytest.mark.parametrize(
    ("status", "code", "text"), [("bad_input", 0, "2 ok, 1 failed"), ("skipped", 1, "add notes.error=error_message")]
)
def test_an_error_message_decides_beside_an_unknown_status(append, status, code, text):
    log = "start,job,status,error_message\n" + "".join(
        f"2026-11-24 08:0{n},A,{cells}\n" for n, cells in enumerate(("success,", "success,", f"{status},empty file"))
    )
    assert text in append(log, *suggested(append, log), "--dry-run", code=code).output


def test_an_error_message_decides_where_most_statuses_are_unknown(append):
    log = "start,job,status,error_message\n2026-11-24 08:00,A,success,\n" + "".join(
        f"2026-11-24 09:0{n},A,empty,no rows\n" for n in range(3)
    )
    assert "1 ok, 3 failed" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize("status", ["partial", "FAILED"])
def test_a_status_fails_its_run_also_without_the_other_columns(append, status):
    log = f"start,job,status,rows\n2026-11-24 08:00,A,ok,5\n2026-11-24 09:00,A,{status},2\n"
    flags = suggested(append, log)
    flags.remove("--other-to-notes")
    flags += ["--columns", "=rows"]
    assert "1 ok, 1 failed" in append(log, *flags, "--dry-run").stdout


@pytest.mark.parametrize(
    "log",
    [
        "at,job,status,outcome\n2026-11-24 08:00,A,ok,all steps\n2026-11-24 09:00,A,cancelled,two steps\n",
        "".join(
            json.dumps({"at": "2026-11-24 08:00", "job": "A", "status": status, "outcome": "two steps"}) + "\n"
            for status in ("ok", "cancelled")
        ),
    ],
    ids=["table", "json"],
)
def test_a_text_that_is_called_outcome_gets_no_failed_run_refused(append, log):
    assert "1 ok, 1 failed" in append(log, *suggested(append, log), "--set", "file_name=called-outcome").stdout


def test_a_total_is_the_duration_and_a_time_in_another_zone_is_no_stop(append):
    rows = [f"2026-11-24T0{hour}:10:{hour}5Z,2026-11-24 0{hour + 5}:40,A" for hour in range(3)]
    assert "stop_time" not in " ".join(suggested(append, "\n".join(["run_utc,run_ist,job", *rows, ""])))
    log = "started,job,total_seconds\n2026-11-24 08:00,A,33.9\n"
    assert "duration_s=total_seconds" in " ".join(suggested(append, log))


def test_a_running_row_beside_a_column_of_stops_is_a_run_of_its_own(append):
    log = "start,end,job,status\n2026-11-24 08:00,,A,running\n2026-11-24 09:00,2026-11-24 09:01,A,ok\n"
    assert "1 ok, 0 failed, 1 running" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize(("header", "end"), [("duration_s", "60"), ("end", "2026-11-24 08:01")])
def test_a_good_run_without_an_end_has_finished(append, header, end):
    rows = (f"ok,{end}", f"failed,{end}", f"ok,{end}", "ok,", "running,")
    log = f"start,job,status,{header}\n" + "".join(f"2026-11-24 08:00,{n}A,{row}\n" for n, row in enumerate(rows))
    assert "recorded as taking 0 s" in append(log, "--dry-run", code=1).stderr
    assert "3 ok, 1 failed, 1 running" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize("counter", ["finance_jobs", "completed_jobs"])
def test_a_counter_with_gaps_is_no_column_of_ends(append, counter):
    log = f"date,{counter}\n2026-11-24,1.0\n2026-11-25,\n"
    assert "2 ok, 0 failed, 0 running" in append(log, *suggested(append, log), "--dry-run").stdout


def test_rows_with_broken_quotes_are_not_said_to_lack_dates(append):
    log = 'at,job,steps\n2026-11-24 08:00,A,{"copy": 1, "mail": 2}\n'
    said = append(log, "--dry-run", code=1).stderr
    assert "Line 2: unexpected text after a closing quote" in said and "dates" not in said


def test_the_correction_of_a_typo_keeps_the_other_flags(append):
    log = "timestamp,job,seconds,status\n2026-11-24 08:00,A,5,ok\n"
    flags = suggested(append, log)
    said = append(log, *(flag.replace("=status", "=staus") for flag in flags), code=1).stderr
    assert shlex.split(said.partition("add these flags: ")[2].splitlines()[0]) == flags


def test_rows_with_the_keys_of_another_table_are_told_to_derive_theirs(append):
    flags = ["--columns", "unique_id=n,script_name=job,start_time=at", "--set", "host_name=h", "--set", "file_name=f"]
    append("n,job,at\n4711,A,2026-11-24 08:00\n", *flags)
    assert "take unique_id out of --columns" in append("n,job,at\n4711,B,2026-11-24 08:00\n", *flags, code=1).stderr


def test_a_counted_or_negated_word_fails_no_run(append):
    log = "start,job,phase,status\n" + "".join(
        f"2026-11-24 08:0{minute},A,{cells}\n"
        for minute, cells in enumerate(("0 rejected,OK", "not cancelled,OK", "403 denied,OK", "done,FAILED"))
    )
    flags = [*suggested(append, log), "--columns", "script_name=job,start_time=start,outcome=phase"]
    assert "2 ok, 2 failed" in append(log, *flags, "--dry-run").stdout


def test_a_run_in_progress_has_no_stop(append):
    runs = [("completed", "success"), ("in_progress", None), ("completed", "cancelled")]
    times = {"created_at": "2026-11-24T08:00:00Z", "updated_at": "2026-11-24T08:01:00Z"}
    meta = dict.fromkeys("abc", times)
    log = json.dumps(
        {"meta": meta, "runs": [{"name": "CI", "status": a, "conclusion": b} | times for a, b in runs]}
    )
    assert "1 ok, 1 failed, 1 running" in append(log, *suggested(append, log), "--dry-run").stdout


@pytest.mark.parametrize(
    ("log", "text"),
    [
        (
            "at,region,plan\n2026-11-24 08:00,east,full\n2026-11-24 08:01,west,full\n",
            "region (“east”) is taken as the job's name. Others: plan",
        ),
        (
            "at,job_id,rows\n2026-11-24 08:00,7a1,5\n2026-11-24 09:00,9c3,6\n",
            "No column seems to name the job",
        ),
        ("at,mode\n2026-11-24 08:00,test\n2026-11-25 08:00,mail\n", "No column seems to name the job"),
        ("at,scripture\n2026-11-24 08:00,Psalm 23\n", "No column seems to name the job"),
        ("at;job2026-11-24 07:00;A\n2026-11-24 08:00;A\n", "The lines above line 2 are not imported"),
        ("at,region\n2026-11-24 08:00,east\n", "all rows get script_name=backup. Others: region"),
        ("at,package\n2026-11-24 08:00,zip\n", "package (“zip”) is taken as the job's name."),
        ("at,job,status\n2026-11-24 08:00,A,partial\n", "Runs with “partial” count as failed"),
        ("at,job,task\n2026-11-24 08:00,A,B\n", "job (“A”) is taken as the job's name. Others: task"),
        ("2026-11-24 08:00,Backup,GREEN\n", "column 3 (“GREEN”) is taken as the host"),
        ("at,job,took\n2026-11-24 08:00,A,5s\n", "If it is the start, leave out stop_time"),
        ("at,job,took\n2026-11-24,A,5s\n", "If it is the end, name it as stop_time too"),
        ("at,job\n2026-11-24 08:00,A\n2026-11-24 09:00,\n", "empty in 1 of the first 2 rows. Such rows get script_name=backup."),
        ("at,job\n2026-11-24 08:00,A\n", "Check the names of job, host and file"),
        ("at,job,failed\n2026-11-24 08:00,A,2\n", "failed (“2”) fails a run"),
        ('{"at":"2026-11-24 08:00","job":"A","errors":["late"]}\n', "errors (“[\"late\"]”) fails a run"),
        ("day,time,job,took\n2026-11-24,08:00,A,5s\n", "with time (“08:00”) is taken as the end of a run that took took"),
        ("at,job,rows\n2026-11-24 08:00,A,5\n", "none counts as failed"),
        ("at,job,status\n2026-11-24 08:00,A,STARTED\n2026-11-24 08:01,A,OK\n", "runs of their own"),
        ("at,what\n2026-11-24 08:00,sync_started\n2026-11-24 08:01,sync_completed\n", "“sync_started” become runs of their own"),
        ("at,took,elapsed_s\n2026-11-24 08:00,5,\n2026-11-24 09:00,,7\n", "their duration in elapsed_s (“7”) instead of took"),
        ("at,job\n2026-11-24 08:00,A\n2026-11-24 09:00,B\n", "The first 2 rows have 2 names"),
        ('{"at":"2026-11-24 08:00","job":"A","with":{"Password":"x"}}\n', "with.Password looks like a secret"),
    ],
)
def test_a_suggestion_says_what_the_rows_leave_open(append, log, text):
    assert text in append(log, "--dry-run", code=1).stderr
