#!/usr/bin/env python3
"""The scripts overview, a script's page and `daybook scripts`, against a count of the posted runs."""

from __future__ import annotations

import json
import math
import random
import re
import subprocess
import sys
import urllib.parse
from collections import defaultdict
from collections.abc import Iterator
from datetime import UTC, date, datetime, time, timedelta
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from support.harness import BINARY, Suite
from support.single_server import Server, serving
from support.wire import ask, bearer, equal, holds

NOW: datetime = datetime.now(UTC).replace(microsecond=0)
HOUR: timedelta = timedelta(hours=1)
DAY: timedelta = timedelta(days=1)
SHOP_ZONE: str = "Australia/Lord_Howe"
ODD_NAME: str = 'a "b" \\ <c> ü\u202e'
PROBLEMS: dict[str, list[str]] = {
    "Import": ["failing"],
    "Nightly": ["overdue"],
    "Announcer": ["overdue"],
    "Stuck": ["hung"],
    "Report": ["slower"],
}

Key = tuple[str, str, str]


class Run(NamedTuple):
    script: str
    start: datetime
    seconds: float | None = 10
    notes: tuple[object, ...] = ()
    failed: bool = False
    host: str = "fms-01"
    file: str = "Sales"
    application: str = "shop"

    @property
    def key(self) -> Key:
        return (self.application, self.file, self.script)

    @property
    def id(self) -> str:
        return f"{'/'.join(self.key)}/{self.host}/{self.start.isoformat()}"

    def event(self) -> dict[str, object]:
        event: dict[str, object] = {
            "unique_id": self.id,
            "application": self.application,
            "file_name": self.file,
            "script_name": self.script,
            "host_name": self.host,
            "start_time": self.start.isoformat(),
            "notes": list(self.notes),
        }
        if self.seconds is not None:
            event["stop_time"] = (self.start + timedelta(seconds=self.seconds)).isoformat()
        return event


def planted_runs() -> Iterator[Run]:
    for number in range(24 * 10):
        for host in ("fms-01", "Backup-Host"):
            yield Run("Hourly", NOW - number * HOUR, host=host)
    last: date = (NOW - 5 * DAY).astimezone(ZoneInfo(SHOP_ZONE)).date()
    for number in range(200):
        yield Run("Nightly", datetime.combine(last - number * DAY, time(4, 30), ZoneInfo(SHOP_ZONE)))
    for number in range(34):
        yield Run("Report", NOW - HOUR - number * DAY, 100 if number < 7 else 10)
    for number in range(1, 7):
        yield Run("Stuck", NOW - (3 + number**3) * HOUR)
    yield Run("Stuck", NOW - 3 * HOUR, None)
    yield Run("Announcer", NOW - 2 * DAY, notes=({"next_due": (NOW - DAY).isoformat()},))
    yield Run("Import", NOW - 40 * HOUR)
    for number, code in ((1, 301), (2, 401), (3, 301), (5, 301)):
        note: str = f"Error {code} in record {number * 977} at 0{number}:15"
        yield Run("Import", NOW - number**2 * HOUR, notes=("started", note), failed=True)
    yield Run(ODD_NAME, NOW - 900 * DAY)
    yield Run("Hourly", NOW - 3 * DAY, application="depot")


def irregular_runs() -> Iterator[Run]:
    """Scripts that people start, over more than 400 days. Their last runs succeed."""
    source: random.Random = random.Random(1)
    for number, count in enumerate((3, 60, 700, *[5] * 9)):
        ages: list[int] = sorted(source.sample(range(420 * 86_400), count))
        for index, age in enumerate(ages):
            failed: bool = index > 0 and source.random() < 0.2
            notes: tuple[object, ...] = ({"outcome": "failed"},) if failed else ()
            start: datetime = NOW - timedelta(seconds=age)
            seconds: float = source.randint(1, 9_000) / 1_000
            yield Run(f"manual {number}", start, seconds, notes, failed, f"pc-{index % 3}", "Tools", "depot")


def get(server: Server, path: str = "", **query: object) -> Any:
    return server.call("GET", f"/v1/scripts{path}?{urllib.parse.urlencode(query)}")


def key_of(row: dict[str, Any]) -> Key:
    return (row["application"], row["file_name"], row["script_name"])


def names(overview: dict[str, Any]) -> list[str]:
    return [row["script_name"] for row in overview["scripts"]]


def command(server: Server, *words: str, code: int = 0) -> str:
    done = subprocess.run(
        [BINARY, *words, "--to", f"http://127.0.0.1:{server.port}"],
        env={"DAYBOOK_TOKEN": server.token},
        capture_output=True,
        text=True,
        check=False,
    )
    equal(done.returncode, code, f"the exit code of {words} ({done.stderr})")
    return done.stderr if code else done.stdout


def by_day(runs: list[Run], response: dict[str, Any], zone: str, count: int) -> list[list[Run]]:
    today: date = datetime.fromisoformat(response["as_of"]).astimezone(ZoneInfo(zone)).date()
    dates: list[date] = [today - age * DAY for age in reversed(range(count))]
    equal([day["date"] for day in response["days"]], [day.isoformat() for day in dates], "the dates")
    for day, told in zip(dates, response["days"], strict=True):
        bounds: list[datetime] = [
            datetime.combine(d, time(), ZoneInfo(zone)).astimezone(UTC) for d in (day, day + DAY)
        ]
        equal([datetime.fromisoformat(told[name]) for name in ("start", "end")], bounds, f"the day {day}")
    days: dict[date, list[Run]] = defaultdict(list)
    for run in runs:
        days[run.start.astimezone(ZoneInfo(zone)).date()].append(run)
    return [days[day] for day in dates]


def check_figures(found: dict[str, Any], runs: list[Run], what: str) -> None:
    durations: list[float] = sorted(run.seconds for run in runs if run.seconds is not None)
    percentiles: list[float | None] = [
        durations[math.ceil(len(durations) * percent / 100) - 1] if durations else None
        for percent in (50, 95)
    ]
    members: tuple[str, ...] = ("runs", "failures", "median_seconds", "p95_seconds")
    equal([found.get(name) for name in members], [len(runs), sum(r.failed for r in runs), *percentiles], what)


def compare_overview(server: Server, runs: list[Run], zone: str, count: int) -> None:
    overview: dict[str, Any] = get(server, time_zone=zone, days=count)
    equal(sorted(map(key_of, overview["scripts"])), sorted({run.key for run in runs}), "the scripts")
    equal((overview["complete"], overview["total"]), (True, len(overview["scripts"])), "the total")
    for row in overview["scripts"]:
        own: list[Run] = [run for run in runs if run.key == key_of(row)]
        days: list[list[Run]] = by_day(own, overview, zone, count)
        failures: list[int] = [sum(run.failed for run in day) for day in days]
        what: str = f"{key_of(row)} in {zone}"
        equal((row["runs_by_day"], row["runs"]), (list(map(len, days)), sum(map(len, days))), what)
        equal((row["failures_by_day"], row["failures"]), (failures, sum(failures)), what)
        equal(row["hosts"], sorted({run.host for run in own}), f"the hosts of {what}")
        latest: datetime = max(run.start for run in own)
        holds(row["last_run"]["unique_id"] in [run.id for run in own if run.start == latest], what)


def check_overview(suite: Suite, server: Server, runs: list[Run]) -> None:
    with suite.check("rows and their days equal the posted runs, without misdated and replaced ones"):
        for zone, count in (("UTC", 1), ("America/New_York", 14), (SHOP_ZONE, 400), ("Asia/Kathmandu", 70)):
            compare_overview(server, runs, zone, count)
    with suite.check("planted problems come first, whatever the days are"):
        for count in (1, 400):
            rows: list[Any] = get(server, days=count)["scripts"]
            equal({row["script_name"]: row["problems"] for row in rows if row["problems"]}, PROBLEMS, "found")
            order: list[str] = ["Import", "Announcer", "Nightly", "Stuck", "Report", ODD_NAME]
            equal([row["script_name"] for row in rows[:6]], order, "the order")
        failing: dict[str, Any] = rows[0]["details"][0]
        holds(failing["message"].endswith("Error 301 in record 977 at 01:15"), failing["message"])
        equal((failing["count"], failing["unique_id"]), (4, rows[0]["last_run"]["unique_id"]), "the failure")
        schedule: dict[str, Any] = rows[2]["schedule"]
        holds("04:30" in schedule["summary"] and schedule["time_zone"] == SHOP_ZONE, f"{schedule}")
    with suite.check("searches, problems, applications and pages select whole rows"):
        whole: dict[str, Any] = get(server)
        counts: dict[str, int] = {"failing": 1, "overdue": 2, "hung": 1, "slower": 1}
        equal(whole["counts"], {"scripts": whole["total"]} | counts, "the counts")
        overdue: dict[str, Any] = get(server, problem="overdue")
        equal((names(overdue), overdue["counts"]), (["Announcer", "Nightly"], whole["counts"]), "overdue")
        equal([row["host_count"] for row in get(server, search="BACKUP-")["scripts"]], [2], "a host")
        equal(names(get(server, search="Ü")), [ODD_NAME], "a name")
        equal(get(server, search="tools")["total"], 12, "a file")
        equal(get(server, application="depot")["total"], 13, "an application")
        paged: list[str] = []
        page: dict[str, Any] = {"next_offset": 0}
        while "next_offset" in page:
            page = get(server, limit=7, offset=page["next_offset"])
            paged += names(page)
        equal((paged, names(get(server, offset=2**62 - 1))), (names(whole), []), "the pages")
    with suite.check("metrics have every script, with escaped names"):
        text: str = server.ask("GET", "/v1/scripts?format=prometheus").body.decode()
        pattern: str = (
            r'^daybook_script_(\w+)\{.*script_name=("(?:[^"\\]|\\.)*")(?:,problem="(\w+)")?\} (\S+)$'
        )
        samples: list[tuple[str, ...]] = re.findall(pattern, text, re.MULTILINE)
        totals = [(json.loads(name), int(value)) for gauge, name, _, value in samples if gauge == "runs"]
        equal(totals, [(row["script_name"], row["runs"]) for row in whole["scripts"]], "the runs")
        problems = {json.loads(name): [kind] for _, name, kind, value in samples if kind and value == "1"}
        equal(problems, PROBLEMS, "the problems")
        holds("\ndaybook_scripts_complete 1\n" in text, "the metrics are incomplete")


def check_page(suite: Suite, server: Server, runs: list[Run]) -> None:
    with suite.check("a script's page has exact days and hosts, and the row of the overview"):
        own: list[Run] = [run for run in runs if run.script == "manual 2"]
        key: dict[str, str] = {"application": "depot", "file_name": "Tools", "script_name": "manual 2"}
        page: dict[str, Any] = get(server, "/detail", **key, days=400, time_zone="Europe/Vienna")
        days: list[list[Run]] = by_day(own, page, "Europe/Vienna", 400)
        for told, day in zip(page["days"], days, strict=True):
            check_figures(told, day, told["date"])
        counted: list[Run] = [run for day in days for run in day]
        equal([host["host_name"] for host in page["hosts"]], ["pc-0", "pc-1", "pc-2"], "the hosts")
        for host in page["hosts"]:
            check_figures(host, [run for run in counted if run.host == host["host_name"]], host["host_name"])
        equal([run["unique_id"] for run in page["recent_runs"]], [run.id for run in own[:20]], "recent runs")
        equal({page["failures_read"], page["failures_total"]}, {sum(r.failed for r in counted)}, "failures")
        row: Any = get(server, search="manual 2", days=400, time_zone="Europe/Vienna")["scripts"][0]
        equal(page["script"]["runs_by_day"], row["runs_by_day"], "the row")
    with suite.check("failures are grouped by their codes"):
        groups: list[Any] = get(
            server, "/detail", application="shop", file_name="Sales", script_name="Import"
        )["failures"]
        found = [(g["message"][:9], g["count"], NOW - datetime.fromisoformat(g["first"])) for g in groups]
        equal(found, [("Error 301", 3, 25 * HOUR), ("Error 401", 1, 4 * HOUR)], "the groups")
        equal([group.get("varies") for group in groups], [True, None], "whether messages differ")
        holds("at 01:15 (and similar)" in command(server, "scripts", "show", "Import"), "the command")
    with suite.check("bad parameters are named, and an unknown script is not found"):
        for query in (
            *("?days=0", "?days=401", "?limit=1001", "?offset=-1", "?problem=late", "?format=csv"),
            *("?time_zone=Europe/Viena", "?search=" + "x" * 1025, "/detail?script_name="),
        ):
            response = server.ask("GET", "/v1/scripts" + query)
            name: str = re.split("[?=]", query)[1]
            equal((response.status, response.json["errors"][0]["attr"]), (400, name), query[:30])
        response = server.ask("GET", "/v1/scripts/detail?file_name=Sales&script_name=Import")
        equal((response.status, response.json["title"]), (404, "no-such-script"), "without its application")


def check_command(suite: Suite, server: Server) -> None:
    with suite.check("the command lists problems and scripts, and shows one"):
        text: str = command(server, "scripts")
        holds(text.startswith("Import in Sales (shop)\n  failing: 4 runs in a row failed"), text)
        holds("1 failing, 2 overdue, 1 hung, 1 slower" in text and "\u202e" not in text, text)
        equal(names(json.loads(command(server, "scripts", "--problem", "hung", "--json"))), ["Stuck"], "hung")
        holds("Error 401 in record 1954" in command(server, "scripts", "show", "Import"), "the failures")
        holds("--application depot" in command(server, "scripts", "show", "Hourly", code=2), "the choice")
        shown: str = command(server, "scripts", "show", "Hourly", "--application", "depot", "--json")
        equal(json.loads(shown)["script"]["runs"], 1, "the chosen script")
        holds("no script" in command(server, "scripts", "show", "Impor", code=1), "part of a name")


def check_changes(suite: Suite, server: Server, runs: list[Run]) -> None:
    with suite.check("a reader sees the scripts within its reach, by the days of its application"):
        token: str = server.call("POST", "/api/v1/tokens/create", {"application": "shop"})["data"]["token"]
        own: dict[str, Any] = ask(server.port, "GET", "/v1/scripts", headers=bearer(token)).json
        equal({row["application"] for row in own["scripts"]}, {"shop"}, "the applications")
        equal(own["time_zone"], SHOP_ZONE, "the zone")
        target: str = "/v1/scripts/detail?application=depot&file_name=Sales&script_name=Hourly"
        equal(ask(server.port, "GET", target, headers=bearer(token)).status, 404, "another's script")
    with suite.check("dismissed problems move aside until a later run has them"):
        for script in ("Import", "Report"):
            row: Any = get(server, search=script)["scripts"][0]
            body = {name: row[name] for name in ("application", "file_name", "script_name")}
            body |= {name: row["details"][0][name] for name in ("problem", "sequence")}
            server.call("POST", "/v1/scripts/dismiss", body)
            row = get(server, search=script)["scripts"][0]
            equal((row["problems"], [d["problem"] for d in row["dismissed"]]), ([], PROBLEMS[script]), script)
        later: list[Run] = [Run("Import", NOW, notes=("secret error",), failed=True), Run("Report", NOW, 100)]
        server.append([run.event() for run in later])
        equal(
            [get(server, search=run.script)["scripts"][0]["problems"] for run in later],
            [["failing"], []],
            "later",
        )
    with suite.check("an erased run is gone at once, and a script with its only run"):
        gone: list[Run] = [later[0], next(run for run in runs if run.script == ODD_NAME)]
        for run in gone:
            command(server, "erase", run.id, "--reason", "asked for")
        compare_overview(server, [run for run in runs + later if run not in gone], "UTC", 14)
        holds("secret" not in command(server, "scripts", "show", "Import", "--json"), "the erased message")
    with suite.check("reads are recorded"):
        command(server, "settings", "record_reads=true")
        get(server, search="recorded?")
        records: Any = server.ask("GET", "/v1/events?resource=administration").lines
        reads: list[Any] = [row["details"] for row in records if row["action"] == "audit_events_fmp/index"]
        equal(reads, [{"search": "recorded?"}], "the recorded reads")
    with suite.check("the command joins all pages"):
        before: int = get(server, limit=1)["total"]
        server.append([Run(f"many {number}", NOW).event() for number in range(1_000)])
        joined: dict[str, Any] = json.loads(command(server, "scripts", "--json"))
        equal(
            (len(set(map(key_of, joined["scripts"]))), joined["complete"]), (before + 1_000, True), "the rows"
        )


def check_endings(suite: Suite, server: Server) -> None:
    def row_after(script: str, *revisions: dict[str, object]) -> Any:
        """Of a script with quick runs, and then one that started three hours ago."""
        server.append([Run(script, NOW - (3 + number**3) * HOUR).event() for number in range(1, 7)])
        for revision in revisions:
            server.append([Run(script, NOW - 3 * HOUR, None).event() | revision])
        row: Any = get(server, search=script)["scripts"][0]
        return row["problems"], row["last_run"]["outcome"], row["last_run"].get("duration_seconds")

    stop: dict[str, object] = {"stop_time": (NOW - 3 * HOUR + timedelta(seconds=7)).isoformat()}
    with suite.check("a run that a note ends as ok neither hangs nor has a duration"):
        equal(row_after("Noted", {}, {"notes": [{"outcome": "ok"}]}), ([], "ok", None), "the row")
        page: Any = get(server, "/detail", application="shop", file_name="Sales", script_name="Noted")
        equal((page["hosts"][0]["p95_seconds"], page["script"]["p95_seconds"]), (10, 10), "the p95")
    with suite.check("a start that arrives after its stop does not open the run again"):
        equal(row_after("Late ok", stop, {}), ([], "ok", 7), "a success")
        failure: dict[str, object] = stop | {"notes": ["error"]}
        equal(row_after("Late failure", failure, {}), (["failing"], "failed", 7), "a failure")
    with suite.check("another run with the same start does not end an open one"):
        equal(row_after("Twins", stop | {"unique_id": "twin"}, {}), (["hung"], "running", None), "the row")


def check_schedules(suite: Suite, server: Server) -> None:
    with suite.check("of several schedules a row has the one that is due first, unless that is dismissed"):
        for host, age in (("old", 3.5), ("first", 0.6), ("second", 0.2)):
            server.append([Run("Spread", NOW - (age + n) * HOUR, host=host).event() for n in range(240)])
        row: Any = get(server, search="Spread")["scripts"][0]
        equal((row["schedule"]["host_name"], row["schedule_count"]), ("old", 3), "the overdue host")
        message: str = row["details"][0]["message"]
        holds(message.startswith("3 runs on old have not been recorded. The first was due 2 h"), message)
        command(server, "scripts", "dismiss", "Spread")
        holds(" on first, and 2 more" in command(server, "scripts"), "the next host")


def post(server: Server, runs: list[Run]) -> None:
    server.call("POST", "/api/v1/applications/create", {"slug": "shop", "time_zone": SHOP_ZONE})
    server.call("POST", "/api/v1/applications/create", {"slug": "depot"})
    replaced: list[Run] = [run._replace(seconds=None, notes=("error",)) for run in runs[::9]]
    years: tuple[int, ...] = (1, 1970, 9999)
    misdated: list[Run] = [
        Run(script, datetime(year, 6, 1, tzinfo=UTC), None)
        for script in ("Hourly", "Stuck")
        for year in years
    ]
    posted: list[Run] = replaced + misdated + random.Random(2).sample(runs, len(runs))
    for first in range(0, len(posted), 100):
        server.append([run.event() for run in posted[first : first + 100]])


def main() -> int:
    suite: Suite = Suite()
    runs: list[Run] = [*planted_runs(), *irregular_runs()]
    with serving("--segment-bytes", "65536") as server:
        post(server, runs)
        check_overview(suite, server, runs)
        check_page(suite, server, runs)
        check_command(suite, server)
        check_changes(suite, server, runs)
        check_endings(suite, server)
        check_schedules(suite, server)
    with suite.check("without columns the rows are the same"), serving("--columns", "off") as server:
        post(server, runs)
        compare_overview(server, runs, "Europe/Vienna", 70)
        equal(names(get(server, problem="overdue")), ["Announcer", "Nightly"], "the overdue scripts")
        check_endings(suite, server)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
