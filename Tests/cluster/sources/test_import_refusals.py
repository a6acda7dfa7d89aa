"""`append` records nothing of a file that it could misread, and the flags that it prints settle that."""

import datetime
import json
import re
import shlex

import pytest
from support.wire import event, json_lines

HEADER = "unique_id,script_name,host_name,file_name,start_time"
# More rows than one request takes.
MANY = 520
TIME = "2025-11-24T08:00:00Z"


def table(rows, more=""):
    return "".join(f"{row}\n" for row in (HEADER + more, *rows))


def stored(server):
    return server.run("search", "--limit", "0", "--order", "asc", "--json").rows


def refused(server, append, log, *flags):
    """The message, which a dry run gives too."""
    before = server.replay()
    said = append(log, *flags, code=1).stderr
    assert append(log, *flags, "--dry-run", code=1).stderr == said
    assert server.replay() == before
    return said


def piped(server, log, *flags, code=1):
    return server.run("append", "-", "--application", "planox2", *flags, input=log, code=code).stderr


def advice(said, lead):
    """The flags that follow these words."""
    return shlex.split(re.search(rf"{lead}.*? add (--.*?)(\. |$)", said.strip())[1])


def hours_ago(hours):
    return datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=hours)


def test_dates_in_an_open_order_need_the_flag_or_a_choice(server, append):
    log = table([*(f"n{n},S,h,f,{TIME}" for n in range(MANY)), "last,S,h,f,01/12/2025 02:00Z"])
    assert "--date-order mdy or --date-order dmy" in refused(server, append, log)
    assert "--date-order" in piped(server, table(["p,S,h,f,01/12/2025"]))
    assert (
        "2025-12-01T02"
        in append(log, "--date-order", "dmy", "--from-line", str(MANY + 2), "--dry-run").stdout
    )
    server.run("application", "update", "planox2", "--date-order", "mdy")
    assert "are read month first" in append(log).stdout
    piped(server, table(["p,S,h,f,01/12/2025 02:00Z"]), code=0)
    assert [row["start_time_utc"][:10] for row in stored(server)[-2:]] == ["2025-01-12"] * 2


@pytest.mark.parametrize("form", ["%d/%m/%Y", "%m/%d/%Y"])
def test_a_nightly_import_needs_no_flag(server, append, form):
    moments = [hours_ago(25), hours_ago(1)]
    append(table(f"n{n},S,h,f,{moment:{form} %H:%MZ}" for n, moment in enumerate(moments)))
    assert [row["start_time_utc"][:16] for row in stored(server)] == [
        f"{moment:%Y-%m-%dT%H:%M}" for moment in moments
    ]


def test_an_order_that_the_file_disproves_is_refused(server, append):
    log = table(["a,S,h,f,02/11/2025", "b,S,h,f,24/11/2025"])
    assert "use --date-order dmy" in refused(server, append, log, "--date-order", "mdy")


@pytest.mark.parametrize("kind", ["table", "json"])
def test_a_value_that_nothing_takes_needs_a_flag(server, append, kind):
    statuses = [""] * MANY + ["failed"]
    runs = [
        event(f"n{n}", start_time=TIME, stop_time=TIME, status=status, spare=None)
        for n, status in enumerate(statuses)
    ]
    rows = (f"{run['unique_id']},S,h,f,{TIME},{TIME},{run['status']}," for run in runs)
    log = table(rows, ",stop_time,status,spare") if kind == "table" else json_lines(runs)
    said = refused(server, append, log)
    assert "“status”" in said and "spare" not in said
    assert f"{MANY + 1} ok, 0 failed" in append(log, *advice(said, "To leave"), "--dry-run").stdout
    assert f"{MANY} ok, 1 failed" in append(log, *advice(said, "To keep")).stdout


def test_misspelt_and_unnamed_columns_get_flags_that_place_them(server, append):
    log = json_lines([event("a", start_time=TIME, stopTime=TIME, Notes=["Error 301"])])
    append(log, *advice(refused(server, append, log), "If fields"))
    assert [(row["stop_time"], row["notes"]) for row in stored(server)] == [(TIME, ["Error 301"])]
    log = f",{HEADER}\n0,b,S,h,f,{TIME}\n"
    assert "1 recorded" in append(log, *advice(refused(server, append, log), "To leave")).stdout
    assert "“column_1”" in piped(server, log)


def test_a_failure_that_would_not_count_needs_a_decision(server, append):
    log = table([f"a,S,h,f,{TIME},{TIME},cancelled"], ",stop_time,status")
    said = refused(server, append, log, "--other-to-notes")
    for use, outcomes in (("outcome=status", "0 ok, 1 failed"), ("notes.status=status", "1 ok, 0 failed")):
        assert f"add {use} to --columns" in said
        assert outcomes in append(log, "--other-to-notes", "--columns", use, "--dry-run").stdout


@pytest.mark.parametrize("names", ["Payroll,h,f", "Invoices,h,other"])
def test_the_id_of_another_script_is_refused(server, append, names):
    append(table([f"{MANY},Invoices,h,f,{TIME},{TIME}"], ",stop_time"))
    log = table((f"{n},{names},{TIME},{TIME},{n}" for n in range(1, MANY + 1)), ",stop_time,notes")
    said = refused(server, append, log)
    assert f"line {MANY + 1}: the unique_id {MANY} is recorded for the script Invoices in f" in said
    assert "Invoices" in piped(server, log, "--from-line", str(MANY + 1))
    append(log, *advice(said, "To record"))
    assert len(stored(server)) == MANY + 1
    append(log, *advice(said, "To replace"))
    assert len(stored(server)) == 2 * MANY


def test_a_second_table_of_the_same_script_cannot_take_the_ids_of_the_first(server, append):
    append(table([f"1,Backup,h,f,{TIME}"]))
    log = table(["1,Backup,h,f,2025-11-25T08:00:00Z"])
    said = refused(server, append, log)
    assert f"is recorded for a run that started at {TIME}" in said
    append(table([f"1,Backup,h,f,{TIME},{TIME}"], ",stop_time"))
    append(log, *advice(said, "To replace"))
    assert [(row["revision"], row["start_time"]) for row in stored(server)] == [(3, "2025-11-25T08:00:00Z")]


def test_one_file_cannot_give_an_id_to_two_runs(server, append):
    assert "another script or file in line 2" in refused(
        server, append, table([f"1,A,h,f,{TIME}", f"1,B,h,f,{TIME}"])
    )
    assert "another start_time in line 2" in refused(
        server, append, table([f"1,A,h,f,{TIME}", "1,A,h,f,2025-11-25"])
    )
    assert (
        "2 recorded"
        in append(json_lines([event("1", start_time=TIME), event("1", start_time="2025-11-25")])).stdout
    )


def test_a_revision_needs_a_token_that_can_compare_it(server, append, tmp_path):
    token = tmp_path / "token"
    server.run(
        "token",
        "create",
        "--application",
        "planox2",
        "--permission",
        "audit_events_fmp/create",
        "--out",
        token,
    )
    start, stop = (table([f"1,A,h,f,{TIME},{end}"], ",stop_time") for end in ("", TIME))
    for counts in ("1 recorded", "1 already there"):
        assert counts in append(start, "--token-file", token).stdout
    assert "audit_events_fmp/read" in refused(server, append, stop, "--token-file", token)
    assert "1 recorded" in append(stop).stdout


def test_a_run_that_may_still_stop_is_left_for_the_next_import(server, append, tmp_path):
    old, new = (f"{hours_ago(hours):%Y-%m-%dT%H:%MZ}" for hours in (25, 23))
    flags = ("--derive-id", "--checkpoint", tmp_path / "checkpoint", "--json")

    def log(stop):
        return f"{HEADER.partition(',')[2]},stop_time\nLost,h,f,{old},\nSlow,h,f,{new},{stop}\nQuick,h,f,{new},{new}\n"

    assert "1 row was left for the next import" in append(log(""), "--derive-id", "--dry-run").stdout
    totals = append(log(""), *flags).json
    assert (totals["recorded"], totals["unfinished"], totals["next_line"]) == (2, 1, 3)
    assert append(log(new), *flags).json["recorded"] == 1
    assert {row["script_name"]: row["outcome"] for row in stored(server)} == {
        "Lost": "running",
        "Slow": "ok",
        "Quick": "ok",
    }
    assert len(stored(server)) == 3


@pytest.mark.parametrize(
    ("log", "flags", "text", "remedy"),
    [
        (
            table([f"a,S,h,f,{TIME}", f"{HEADER},stop_time", f"b,S,h,f,{TIME},"]),
            (),
            "1 row with a date",
            ("--from-line", "3"),
        ),
        (
            table([f"f,\x80,h,f,{TIME}"]).encode("latin1"),
            ("--encoding", "latin1"),
            "windows-1252",
            ("--encoding", "windows-1252"),
        ),
        (
            table([f"a,S,h,f,{TIME},90"], ",took"),
            ("--columns", "duration=took"),
            "duration_ms",
            ("--columns", "duration_s=took"),
        ),
        (table([f",S,h,f,{TIME}"]), ("--derive-id",), "would never end", ("--set", "duration=0s")),
        (f"{HEADER},notes\nd,S,h,f,2026-11-2", (), "cut off", None),
        (json.dumps(event("a")), ("--columns", HEADER), "FIELD=JSON_FIELD", None),
        (
            json.dumps(event("a", user={"pin": 7})),
            ("--other-to-notes", "--columns", "=user.pin"),
            "nested",
            None,
        ),
        (
            json.dumps(event("a", password="x")),
            ("--other-to-notes", "--columns", "=pasword"),
            "did you mean password",
            None,
        ),
    ],
    ids=["rows-above", "encoding", "unit", "no-stop", "cut", "list", "nested-secret", "misspelt-secret"],
)
def test_what_may_be_misread_is_refused(server, append, log, flags, text, remedy):
    assert text in refused(server, append, log, *flags)
    assert remedy is None or "1 recorded" in append(log, *flags, *remedy).stdout
