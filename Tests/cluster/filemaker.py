#!/usr/bin/env python3
"""The scripts of docs/guides/filemaker.md, carried out as US, German and Japanese files would, against a
running gateway.

This is no FileMaker (filemaker_scripts.py says what it is), but it runs the text of the guide.
"""

import json
import os
import socket
import sys
import tempfile
from datetime import datetime, timedelta

from support import harness
from support.filemaker_calculations import Region
from support.filemaker_scripts import File, milliseconds
from support.harness import Daybook, Suite, until
from support.ports import allocate
from support.wire import ask, equal, holds, post

PORT = allocate(10)
URL = f"http://127.0.0.1:{PORT}/api/v1/"
# Era dates in full-width digits: the worst that a file can make of a date.
WIDE = str.maketrans("0123456789", "".join(chr(0xFF10 + digit) for digit in range(10)))
# With the name of an audited script.
REGIONS = [
    (Region("US", ".", lambda day: f"{day.month}/{day.day}/{day.year}"), "Import Orders"),
    (Region("German", ",", lambda day: f"{day:%d.%m.%Y}"), "Aufträge übernehmen"),
    (
        Region("Japanese", ".", lambda day: f"令和{day.year - 2018}年{day:%m月%d日}".translate(WIDE)),
        "受注取込",
    ),
]


def written(count: int) -> str:
    """The time in UTC, counted by Python."""
    return (datetime(1, 1, 1) + timedelta(milliseconds=count)).isoformat(timespec="milliseconds") + "Z"


def begin(file: File, name: str = "Import") -> str:
    """Posts a start; returns the event."""
    return str(file.run("Daybook Event", name))


def recorded(file: File, event: str) -> list[dict[str, object]]:
    return file.history(json.loads(event)["unique_id"])


def check_times(file: File) -> None:
    # An example of Claris' documentation, and ends of days, months and years.
    equal(written(63568967107528), "2015-06-03T22:25:07.528Z", "the count begins with the year 1")
    moments = [
        datetime(2028, 2, 29, 23, 59, 59, 999000),
        datetime(2027, 1, 1),
        datetime(2026, 12, 31, 9, 5, 7, 40000),
    ]
    for count in [63568967107528, *map(milliseconds, moments)]:
        file.clock = lambda count=count: count
        # A name that looks like a number stays a text.
        (row,) = recorded(file, begin(file, "123"))
        equal((row["start_time"], row["script_name"]), (written(count), "123"), "start and name")


def check_example(file: File, name: str) -> None:
    """The guide's audited script, under a name in the file's language."""
    file.scripts[name] = file.scripts["Import Orders"]
    begun = written(file.clock())
    file.run(name)
    equal(file.waiting, [], "what was refused")
    token = file.globals["$$DaybookToken"]
    answer = post(PORT, "/api/v1/audit_events_fmp/index", {"token": token, "search.term": name})
    (newest,) = answer.json["data"]["results"]
    first, last = file.history(newest["unique_id"])
    equal([first["revision"], last["revision"]], [1, 2], "the start, then the stop")
    holds("stop_time" not in first and begun <= last["start_time"] <= last["stop_time"], f"{last}")
    equal((last["script_name"], last["file_name"]), (name, f"{file.region.name} Orders"), "names")
    equal(last["written_by_name"], "fm1", "who wrote it")


def check_refused(file: File) -> None:
    """Events wait without the token, and are sent with a good one; a start does not replace its stop."""
    token = file.globals["$$DaybookToken"]
    file.globals["$$DaybookToken"] = "dbk_app_old"
    waiting, late = begin(file), begin(file)
    equal(len(file.waiting), 2, "events that wait")
    holds("dbk_" not in str([row["Event"] for row in file.waiting]), "no token is kept")
    holds("invalid-token" in str(file.waiting[0]["Reason"]), f"the reason: {file.waiting[0]}")
    file.run("Daybook Send Waiting")
    equal(len(file.waiting), 2, "events that still wait")
    file.globals["$$DaybookToken"] = token
    file.run("Daybook Event", late)
    file.run("Daybook Send Waiting")
    equal(file.waiting, [], "what waits")
    equal([row["revision"] for row in recorded(file, waiting)], [1], "the start that waited")
    (row,) = recorded(file, late)
    holds("stop_time" in row, "its stop came first, and stays")
    file.run("Daybook Show Waiting")
    equal(file.windows, 1, "windows: the one that shows what waits")


def check_unreachable(file: File) -> None:
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        file.globals["$$DaybookURL"] = URL.replace(str(PORT), str(silent.getsockname()[1]))
        event = begin(file)
        begin(file)
    equal([row["Reason"] for row in file.waiting], ["no answer"] * 2, "why they wait")
    file.waiting[0]["Event"] = str(file.waiting[0]["Event"]).replace("start_time", "begun")
    file.globals["$$DaybookURL"] = URL
    file.run("Daybook Send Waiting")
    (refused,) = file.waiting
    holds('"attr":"begun"' in str(refused["Reason"]), f"what is wrong with it: {refused}")
    refused["Event"] = str(refused["Event"]).replace("begun", "start_time")
    file.run("Daybook Send Waiting")
    equal((file.waiting, len(recorded(file, event))), ([], 1), "what waits, and is recorded")


def check_login(file: File) -> None:
    file.run("Daybook Log In", email="ada@example.com", password="pässword 令和")
    (row,) = recorded(file, begin(file))
    equal(row["written_by_name"], "Ada Müller", "who wrote it")


def prepare(admin: str) -> str:
    """Makes a user, and a token for the files."""

    def make(route: str, **parameters: object) -> dict[str, str]:
        answer = post(PORT, "/api/v1/" + route, {"token": admin, **parameters})
        equal(answer.status, 200, f"{answer.body!r}")
        return dict(answer.json["data"])

    make(
        "users/create",
        email="ada@example.com",
        password="pässword 令和",
        first_name="Ada",
        last_name="Müller",
        records=["employee"],
    )
    token = make("tokens/create", application="planox2", name="fm1")["token"]
    body = {"token": token, "unique_id": "none"}
    until(lambda: post(PORT, "/api/v1/audit_events_fmp/read", body).status == 400, 60, "the token is known")
    return token


def main() -> int:
    suite = Suite()
    with (
        tempfile.TemporaryDirectory(prefix="daybook-") as directory,
        Daybook("serve", "--data", directory, "--listen", f"127.0.0.1:{PORT}") as server,
    ):
        until(lambda: "serves" in server.said(), 60, "it serves")
        until(lambda: ask(PORT, "GET", "/health/ready").status == 200, 60, "it is ready")
        token = prepare(harness.read_text(os.path.join(directory, "admin-token")).strip())
        for region, name in REGIONS:
            with suite.check(f"{region.name}: a script's start and stop are recorded"):
                check_example(File(region, URL, token), name)
            with suite.check(f"{region.name}: times are UTC, whatever the clock says"):
                check_times(File(region, URL, token))
            with suite.check(f"{region.name}: refused events wait, and are sent again"):
                check_refused(File(region, URL, token))
            with suite.check(f"{region.name}: so do events that met no gateway"):
                check_unreachable(File(region, URL, token))
            with suite.check(f"{region.name}: a person logs in, and is named"):
                check_login(File(region, URL, token))
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
