"""Ordinary files, as people save, export and type them, come to their right result.

Each file of data/inputs is a row: what `daybook append` records of it, and what it says. Then files that
grow, are rotated and are cut, read with a checkpoint.
"""

import dataclasses
import json
import shutil
import subprocess
from pathlib import Path

import pytest
from support.cluster import USUAL_TOKEN
from support.harness import FILES, until
from support.wire import ask, event, json_lines

pytestmark = pytest.mark.cluster(token_flags=USUAL_TOKEN)

INPUTS = Path(FILES, "inputs")
LINES = [json_lines([event(f"log-{number}")]) for number in range(6)]
CHECKED = {"script_name": "Prüfen", "host_name": "fm1", "file_name": "Aufträge.fmp12"}
IMPORTED = {"script_name": "Import", "host_name": "fm1", "file_name": "Orders.fmp12"}
FIRST = {**CHECKED, "start_time": "11/02/2026 08:15:30", "stop_time": "11/02/2026 08:15:42"}
SECOND = {**IMPORTED, "start_time": "11/03/2026 23:00:00", "stop_time": None}


@dataclasses.dataclass
class Row:
    """`recorded`: by unique_id, members that the newest revision has; None for one that it must not have.
    Nothing else of the file is recorded. `settings`: of the application. `finds`: a text by which a search
    finds the last event."""

    file: str
    recorded: dict = dataclasses.field(default_factory=dict)
    says: tuple = ()
    flags: tuple = ()
    code: int = 0
    settings: dict = dataclasses.field(default_factory=dict)
    finds: str = ""


def pair(name):
    return {f"in-{name}-1": CHECKED, f"in-{name}-2": CHECKED}


def times(start, stop=None, seconds=None):
    """What was read, as the log has it."""
    micro = ".000000Z"
    return {
        "start_time_utc": start + micro,
        "stop_time_utc": stop and stop + micro,
        "duration_seconds": seconds,
    }


ROWS = [
    Row("bom.ndjson", pair("bom")),
    Row("utf16le-bom.ndjson", pair("u16le")),
    Row("utf16be-bom.ndjson", pair("u16be")),
    Row("cr-only-filemaker.ndjson", pair("cr")),
    Row("ndjson.gz", pair("gz")),
    Row("array-one-line.json", pair("arr1")),
    Row("array-one-event-a-line.json", {**pair("arrl"), "in-arrl-3": CHECKED}),
    Row("array-pretty.json", pair("arrp")),
    Row("object-pretty.json", {"in-objp-1": CHECKED}),
    Row("filemaker-jsonformatelements-cr.json", pair("fmcr")),
    Row("trailing-comma-each-line.ndjson", pair("tc")),
    Row("wrapped-object.json", {"in-wrap-1": {}, "in-wrap-2": {}}, says=("under events",)),
    Row("windows1252.ndjson", says=("is not UTF-8 in line 1", "--encoding windows-1252"), code=1),
    Row("windows1252.ndjson", pair("w1252"), flags=("--encoding", "windows-1252")),
    Row("excel-comma.csv", {"comma-1": FIRST, "comma-2": SECOND}),
    Row("excel-unicode-text-utf16.txt", {"utxt-1": FIRST, "utxt-2": SECOND}),
    Row("filemaker-merge.mer", {"mer-1": FIRST, "mer-2": SECOND}),
    Row("filemaker-export.tab", says=("has no header row", "--columns unique_id,"), code=1),
    Row(
        "filemaker-export.tab",
        {"tab-1": FIRST, "tab-2": SECOND},
        flags=("--columns", "unique_id,script_name,host_name,file_name,start_time,stop_time"),
    ),
    Row("optional-names-misspelt.ndjson", says=("--columns stop_time=stopTime,notes=Notes",), code=1),
    Row("time-no-seconds.ndjson", {"ti-6": times("2026-11-02T08:15:00")}),
    Row("time-offset-without-colon.ndjson", {"ti-5": times("2026-11-02T08:15:30")}),
    Row("time-narrow-nbsp-before-pm.ndjson", {"ti-4": times("2026-11-02T20:15:30")}),
    Row("time-german-filemaker.ndjson", {"ti-3": times("2026-11-02T08:15:30")}),
    Row("time-minutes-dot-seconds.ndjson", says=("start_time",), code=1),
    Row(
        "time-day-first-over-midnight.ndjson",
        {"ti-1": times("2026-11-05T23:59:50", "2026-11-06T00:00:05", 15)},
        settings={"date_order": "dmy"},
    ),
    Row(
        "time-vienna-autumn-change.ndjson",
        {"ti-2": times("2026-10-25T00:59:30", "2026-10-25T01:00:10", 40)},
        settings={"time_zone": "Europe/Vienna"},
    ),
    Row("search-notes-escaped-by-python-or-php.ndjson", {"se-1": {}}, finds="Müllerhuber"),
    Row("search-windows-path-in-notes.ndjson", {"se-3": {}}, finds="C:\\Audit"),
    Row("search-mac-accents-nfd.ndjson", {"se-2": {}}, finds="Café Zürich"),
]


def recorded(server):
    return server.replay(token=server.token)


class TestFiles:
    @pytest.mark.parametrize("row", ROWS, ids=lambda row: row.file + "".join(row.flags[:1]))
    def test_a_file_comes_to_its_right_result(self, server, row):
        settings = {"slug": "planox2", "time_zone": "UTC", "date_order": "mdy", **row.settings}
        server.call("POST", "/api/v1/applications/update", settings)
        before = len(recorded(server))
        said = server.run("append", INPUTS / row.file, *row.flags, token=server.token, code=row.code).stderr
        for text in row.says:
            assert text in said
        assert row.says or not said
        found = {event["unique_id"]: event for event in recorded(server)[before:]}
        assert sorted(found) == sorted(row.recorded)
        for unique_id, members in row.recorded.items():
            assert {name: found[unique_id].get(name) for name in members} == members, unique_id
        if row.finds:
            page = server.call("POST", "/api/v1/audit_events_fmp/index", {"search.term": row.finds})["data"]
            assert [event["unique_id"] for event in page["results"]] == list(row.recorded)


def create_user(server, email, password_file, code=0):
    flags = (
        "--record",
        "employee",
        "--role",
        "planox2/administrator",
        "--password-file",
        INPUTS / password_file,
    )
    return server.run("user", "create", email, *flags, code=code)


def test_a_password_with_a_byte_order_mark_and_a_login_with_line_breaks_work(server):
    create_user(server, "ada@example.com", "password-with-bom.txt")
    login = (INPUTS / "login-base64-with-line-breaks.txt").read_bytes()
    answer = ask(server.port, "POST", "/api/v1/sessions/create", login, [("Content-Type", "text/plain")])
    assert answer.status == 200, answer.body


def test_a_password_in_windows_1252_is_refused(server):
    assert "UTF-8" in create_user(server, "bob@example.com", "password-windows1252.txt", code=4).stderr


def totals(done):
    return tuple(done.json[name] for name in ("recorded", "duplicates", "refused", "next_line"))


class TestCheckpoints:
    @pytest.fixture
    def log(self, scratch):
        return scratch / "log.ndjson"

    @pytest.fixture
    def run(self, server, scratch):
        flags = ("--checkpoint", scratch / "place", "--json")
        return lambda path: server.run("append", path, *flags, token=server.token, code=None)

    def test_a_log_that_grows_is_gone_on_with_and_an_unfinished_line_comes_again(self, run, log):
        log.write_bytes(LINES[0] + LINES[1])
        assert totals(run(log)) == (2, 0, 0, 3), "the first run"
        assert totals(run(log)) == (0, 0, 0, 3), "a run without news"
        with log.open("ab") as file:
            file.write(LINES[2] + LINES[3][:30])
        done = run(log)
        assert (done.returncode, totals(done)) == (1, (1, 0, 1, 4)), "half a line"
        with log.open("ab") as file:
            file.write(LINES[3][30:])
        assert totals(run(log)) == (1, 0, 0, 5), "the whole line"

    def test_a_copy_under_another_name_is_the_same_file(self, run, log, scratch):
        copy = shutil.copy(log, scratch / "copy.ndjson")
        assert totals(run(copy)) == (0, 0, 0, 5)

    def test_a_file_that_was_cut_exchanged_or_rotated_begins_at_line_1(self, run, log):
        log.write_bytes(LINES[0])
        done = run(log)
        assert totals(done) == (0, 1, 0, 2), "the file that was cut"
        assert "reading from line 1" in done.stderr
        log.write_bytes(LINES[4] + LINES[5])
        assert totals(run(log)) == (2, 0, 0, 3)

    def test_a_checkpoint_of_release_0_1_is_gone_on_with(self, run, log, scratch):
        (scratch / "place").write_text(json.dumps({"input": str(log), "next_line": 2}))
        assert totals(run(log)) == (0, 1, 0, 3), "the second line"


def test_a_dry_run_shows_the_first_events_as_they_are_read_and_records_none(server):
    before = len(recorded(server))
    said = server.run(
        "append", INPUTS / "excel-comma.csv", "--date-order", "mdy", "--dry-run", token=server.token
    ).stdout
    for text in ("table with commas, utf-8", "line 2", "comma-1", "Prüfen", "2 events read, none recorded"):
        assert text in said
    assert len(recorded(server)) == before


def test_a_pipe_is_read_as_it_is_written(server):
    with server.spawn("append", "-", token=server.token, stdin=subprocess.PIPE) as writer:
        with writer.process.stdin as pipe:
            for number in range(3):
                before = len(recorded(server))
                pipe.write(json_lines([event(f"pipe-{number}")]))
                pipe.flush()
                until(lambda count=before: len(recorded(server)) > count, 60, "the event is recorded")
        assert writer.wait() == 0, writer.said()
