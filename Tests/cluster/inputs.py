#!/usr/bin/env python3
"""Ordinary files, as people save, export and type them, come to their right result.

Each file of data/inputs is a row: what `daybook append` records of it, and what it says. Then files that
grow, are rotated and are cut, read with a checkpoint.
"""

import dataclasses
import json
import os
import shutil
import subprocess
import sys
import tempfile

from support import harness
from support.harness import BINARY, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, json_lines, post

BASE = allocate(10)
INPUTS = os.path.join(harness.FILES, "inputs")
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
    return {"start_time_utc": start + micro, "stop_time_utc": stop and stop + micro,
            "duration_seconds": seconds}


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
    Row("wrapped-object.json", says=("under events:", "jq -c '.events[]'"), code=1),
    Row("windows1252.ndjson", says=("windows-1252", "“Prüfen”", "--encoding windows-1252"), code=1),
    Row("windows1252.ndjson", pair("w1252"), flags=("--encoding", "windows-1252")),
    Row("excel-comma.csv", {"comma-1": FIRST, "comma-2": SECOND}),
    Row("excel-unicode-text-utf16.txt", {"utxt-1": FIRST, "utxt-2": SECOND}),
    Row("filemaker-merge.mer", {"mer-1": FIRST, "mer-2": SECOND}),
    Row("filemaker-export.tab", says=("has no header row", "--columns unique_id,"), code=1),
    Row("filemaker-export.tab", {"tab-1": FIRST, "tab-2": SECOND},
        flags=("--columns", "unique_id,script_name,host_name,file_name,start_time,stop_time")),
    Row("optional-names-misspelt.ndjson", {"na-1": {"stop_time": None, "notes": None}},
        ("did you mean stop_time?", "did you mean notes?")),
    Row("time-no-seconds.ndjson", {"ti-6": times("2026-11-02T08:15:00")}),
    Row("time-offset-without-colon.ndjson", {"ti-5": times("2026-11-02T08:15:30")}),
    Row("time-narrow-nbsp-before-pm.ndjson", {"ti-4": times("2026-11-02T20:15:30")}),
    Row("time-german-filemaker.ndjson", {"ti-3": times("2026-11-02T08:15:30")}),
    Row("time-minutes-dot-seconds.ndjson", says=("start_time",), code=1),
    Row("time-day-first-over-midnight.ndjson", {
        "ti-1": times("2026-11-05T23:59:50", "2026-11-06T00:00:05", 15)},
        settings={"date_order": "dmy"}),
    Row("time-vienna-autumn-change.ndjson", {
        "ti-2": times("2026-10-25T00:59:30", "2026-10-25T01:00:10", 40)},
        settings={"time_zone": "Europe/Vienna"}),
    Row("search-notes-escaped-by-python-or-php.ndjson", {"se-1": {}}, finds="Müllerhuber"),
    Row("search-windows-path-in-notes.ndjson", {"se-3": {}}, finds="C:\\Audit"),
    Row("search-mac-accents-nfd.ndjson", {"se-2": {}}, finds="Café Zürich"),
]


class Store:
    """`daybook serve`, with a token that records and reads."""

    def __init__(self, port, admin, directory):
        self.port = port
        self.admin = admin
        token = self.ask("tokens/create", application="planox2")["token"]
        self.token = token
        self.directory = directory

    def ask(self, route, **parameters):
        answer = post(self.port, f"/api/v1/{route}", {"token": self.admin, **parameters})
        equal(answer.status, 200, f"the status of {route}: {answer.body}")
        return answer.json["data"]

    def append(self, path, *flags, given=None):
        return subprocess.run(
            [BINARY, "append", path, "--to", f"http://127.0.0.1:{self.port}", *flags],
            env={**os.environ, "DAYBOOK_TOKEN": self.token}, input=given, capture_output=True,
            timeout=60, check=False)

    def rows(self):
        answer = ask(self.port, "GET", "/v1/events", headers=bearer(self.token))
        return answer.lines

    def file(self, name, content, mode="wb"):
        path = os.path.join(self.directory, name)
        with open(path, mode) as file:
            file.write(content)
        return path


def check_row(store, row):
    settings = {"time_zone": "UTC", "date_order": "mdy", **row.settings}
    store.ask("applications/update", slug="planox2", **settings)
    before = len(store.rows())
    done = store.append(os.path.join(INPUTS, row.file), *row.flags)
    said = done.stderr.decode()
    equal(done.returncode, row.code, f"the exit code; it said {said}")
    for text in row.says:
        holds(text in said, f"{text!r} is in what it says: {said}")
    holds(row.says or not said, f"nothing is said: {said}")
    found = {event["unique_id"]: event for event in store.rows()[before:]}
    equal(sorted(found), sorted(row.recorded), "the recorded events")
    for unique_id, members in row.recorded.items():
        for name, value in members.items():
            equal(found[unique_id].get(name), value, f"{name} of {unique_id}")
    if row.finds:
        results = store.ask("audit_events_fmp/index", **{"search.term": row.finds})["results"]
        equal([event["unique_id"] for event in results], list(row.recorded), "what a search finds")


def people(suite, store):
    def create(email, file):
        return subprocess.run(
            [BINARY, "user", "create", email, "--record", "employee", "--role",
             "planox2/administrator", "--password-file", os.path.join(INPUTS, file),
             "--to", f"http://127.0.0.1:{store.port}"],
            env={**os.environ, "DAYBOOK_TOKEN": store.admin}, capture_output=True, timeout=60,
            check=False)

    with suite.check("password-with-bom.txt, login-base64-with-line-breaks.txt"):
        done = create("ada@example.com", "password-with-bom.txt")
        equal(done.returncode, 0, f"the exit code; it said {done.stderr}")
        with open(os.path.join(INPUTS, "login-base64-with-line-breaks.txt"), "rb") as file:
            answer = ask(store.port, "POST", "/api/v1/sessions/create", file.read(),
                         [("Content-Type", "text/plain")])
        equal(answer.status, 200, f"the status of the login: {answer.body}")
    with suite.check("password-windows1252.txt"):
        done = create("bob@example.com", "password-windows1252.txt")
        equal(done.returncode, 4, f"the exit code; it said {done.stderr}")
        holds(b"UTF-8" in done.stderr, f"it names the encoding: {done.stderr}")


def totals(done):
    said = json.loads(done.stdout)
    return tuple(said[name] for name in ("recorded", "duplicates", "refused", "next_line"))


def checkpoints(suite, store):
    place = os.path.join(store.directory, "place")
    lines = [json_lines([event(f"log-{number}")]) for number in range(6)]

    def run(path):
        return store.append(path, "--checkpoint", place, "--json")

    log = store.file("log.ndjson", lines[0] + lines[1])
    with suite.check("checkpoint: a log that grows is gone on with, an unfinished line comes again"):
        equal(totals(run(log)), (2, 0, 0, 3), "the first run")
        equal(totals(run(log)), (0, 0, 0, 3), "a run without news")
        store.file("log.ndjson", lines[2] + lines[3][:30], "ab")
        done = run(log)
        equal((done.returncode, totals(done)), (1, (1, 0, 1, 4)), "half a line")
        store.file("log.ndjson", lines[3][30:], "ab")
        equal(totals(run(log)), (1, 0, 0, 5), "the whole line")
    with suite.check("checkpoint: a copy under another name is the same file"):
        copy = shutil.copy(log, os.path.join(store.directory, "copy.ndjson"))
        equal(totals(run(copy)), (0, 0, 0, 5), "the copy")
    with suite.check("checkpoint: a file that was cut, exchanged or rotated begins at line 1"):
        store.file("log.ndjson", lines[0])
        done = run(log)
        equal(totals(done), (0, 1, 0, 2), "the file that was cut")
        holds(b"reading from line 1" in done.stderr, f"it is told: {done.stderr}")
        store.file("log.ndjson", lines[4] + lines[5])
        equal(totals(run(log)), (2, 0, 0, 3), "another file")
    with suite.check("checkpoint: one of release 0.1 is gone on with"):
        store.file("place", json.dumps({"input": log, "next_line": 2}).encode())
        equal(totals(run(log)), (0, 1, 0, 3), "the second line")


def dry_runs(suite, store):
    with suite.check("dry run: the first events are shown as they are read, and none is recorded"):
        before = len(store.rows())
        done = store.append(os.path.join(INPUTS, "excel-comma.csv"), "--dry-run")
        said = done.stdout.decode()
        for text in ("table with commas, utf-8", "line 2", "comma-1", "Prüfen", "2 events read, none recorded"):
            holds(text in said, f"{text!r} is in what it says: {said} {done.stderr}")
        equal(len(store.rows()), before, "the number of events")


def pipes(suite, store):
    with suite.check("a pipe is read as it is written"):
        command = [BINARY, "append", "-", "--to", f"http://127.0.0.1:{store.port}"]
        with subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                env={**os.environ, "DAYBOOK_TOKEN": store.token}) as writer:
            for number in range(3):
                before = len(store.rows())
                writer.stdin.write(json_lines([event(f"pipe-{number}")]))
                writer.stdin.flush()
                until(lambda count=before: len(store.rows()) > count, 60, "the event is recorded")
            writer.stdin.close()
            equal(writer.wait(60), 0, "the exit code")


def main():
    suite = Suite()
    directory = tempfile.mkdtemp(prefix="daybook-")
    port = BASE
    data = os.path.join(directory, "data")
    try:
        with Daybook("serve", "--data", data, "--listen", f"127.0.0.1:{port}") as serve:
            until(lambda: is_ready(port), 60, f"it is ready; it said {serve.said()}")
            admin = harness.read_text(os.path.join(data, "admin-token")).strip()
            store = Store(port, admin, directory)
            for row in ROWS:
                with suite.check(f"{row.file} {' '.join(row.flags)}"):
                    check_row(store, row)
            people(suite, store)
            checkpoints(suite, store)
            dry_runs(suite, store)
            pipes(suite, store)
    finally:
        shutil.rmtree(directory)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
