"""The scripts overview, a script's page and `daybook scripts`, against a count of the posted runs."""

import json
import math
import random
import re
import urllib.parse
from collections import defaultdict
from datetime import UTC, datetime, time, timedelta
from typing import NamedTuple
from zoneinfo import ZoneInfo

import pytest

SEGMENTS = ("--segment-bytes", "65536")
NO_COLUMNS = ("--columns", "off")
HOUR = timedelta(hours=1)
DAY = timedelta(days=1)
SHOP_ZONE = "Australia/Lord_Howe"
ODD_NAME = 'a "b" \\ <c> ü\u202e'
PROBLEMS = {
    "Import": ["failing"],
    "Nightly": ["overdue"],
    "Announcer": ["overdue"],
    "Stuck": ["hung"],
    "Report": ["slower"],
}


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
    def key(self):
        return (self.application, self.file, self.script)

    @property
    def id(self):
        return f"{'/'.join(self.key)}/{self.host}/{self.start.isoformat()}"

    def event(self):
        event = {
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


def planted_runs(now):
    for number in range(24 * 10):
        for host in ("fms-01", "Backup-Host"):
            yield Run("Hourly", now - number * HOUR, host=host)
    last = (now - 5 * DAY).astimezone(ZoneInfo(SHOP_ZONE)).date()
    for number in range(200):
        yield Run("Nightly", datetime.combine(last - number * DAY, time(4, 30), ZoneInfo(SHOP_ZONE)))
    for number in range(34):
        yield Run("Report", now - HOUR - number * DAY, 100 if number < 7 else 10)
    for number in range(1, 7):
        yield Run("Stuck", now - (3 + number**3) * HOUR)
    yield Run("Stuck", now - 3 * HOUR, None)
    yield Run("Announcer", now - 2 * DAY, notes=({"next_due": (now - DAY).isoformat()},))
    yield Run("Import", now - 40 * HOUR)
    for number, code in ((1, 301), (2, 401), (3, 301), (5, 301)):
        note = f"Error {code} in record {number * 977} at 0{number}:15"
        yield Run("Import", now - number**2 * HOUR, notes=("started", note), failed=True)
    yield Run(ODD_NAME, now - 900 * DAY)
    yield Run("Hourly", now - 3 * DAY, application="depot")


def irregular_runs(now):
    """Scripts that people start, over more than 400 days. Their last runs succeed."""
    source = random.Random(1)
    for number, count in enumerate((3, 60, 700, *[5] * 9)):
        ages = sorted(source.sample(range(420 * 86_400), count))
        if number == 9:
            # Otherwise it looks like a monthly job that has stopped.
            ages[0] = 30 * 86_400
        for index, age in enumerate(ages):
            failed = index > 0 and source.random() < 0.2
            notes = ({"outcome": "failed"},) if failed else ()
            start = now - timedelta(seconds=age)
            seconds = source.randint(1, 9_000) / 1_000
            yield Run(f"manual {number}", start, seconds, notes, failed, f"pc-{index % 3}", "Tools", "depot")


def get(server, path="", **query):
    return server.call("GET", f"/v1/scripts{path}?{urllib.parse.urlencode(query)}")


def key_of(row):
    return (row["application"], row["file_name"], row["script_name"])


def names(overview):
    return [row["script_name"] for row in overview["scripts"]]


def command(server, *words, code=0):
    done = server.run(*words, code=code)
    return done.stderr if code else done.stdout


def by_day(runs, response, zone, count):
    today = datetime.fromisoformat(response["as_of"]).astimezone(ZoneInfo(zone)).date()
    dates = [today - age * DAY for age in reversed(range(count))]
    assert [day["date"] for day in response["days"]] == [day.isoformat() for day in dates]
    for day, told in zip(dates, response["days"], strict=True):
        bounds = [datetime.combine(d, time(), ZoneInfo(zone)).astimezone(UTC) for d in (day, day + DAY)]
        assert [datetime.fromisoformat(told[name]) for name in ("start", "end")] == bounds, f"the day {day}"
    days = defaultdict(list)
    for run in runs:
        days[run.start.astimezone(ZoneInfo(zone)).date()].append(run)
    return [days[day] for day in dates]


def check_figures(found, runs, what):
    durations = sorted(run.seconds for run in runs if run.seconds is not None)
    percentiles = [
        durations[math.ceil(len(durations) * percent / 100) - 1] if durations else None
        for percent in (50, 95)
    ]
    members = ("runs", "failures", "median_seconds", "p95_seconds")
    assert [found.get(name) for name in members] == [len(runs), sum(r.failed for r in runs), *percentiles], (
        what
    )


def compare_overview(server, runs, zone, count):
    overview = get(server, time_zone=zone, days=count)
    assert sorted(map(key_of, overview["scripts"])) == sorted({run.key for run in runs})
    assert (overview["complete"], overview["total"]) == (True, len(overview["scripts"]))
    for row in overview["scripts"]:
        own = [run for run in runs if run.key == key_of(row)]
        days = by_day(own, overview, zone, count)
        failures = [sum(run.failed for run in day) for day in days]
        what = f"{key_of(row)} in {zone}"
        assert (row["runs_by_day"], row["runs"]) == (list(map(len, days)), sum(map(len, days))), what
        assert (row["failures_by_day"], row["failures"]) == (failures, sum(failures)), what
        assert row["hosts"] == sorted({run.host for run in own}), f"the hosts of {what}"
        latest = max(run.start for run in own)
        assert row["last_run"]["unique_id"] in [run.id for run in own if run.start == latest], what


def post(server, runs):
    server.call("POST", "/api/v1/applications/create", {"slug": "shop", "time_zone": SHOP_ZONE})
    server.call("POST", "/api/v1/applications/create", {"slug": "depot"})
    replaced = [run._replace(seconds=None, notes=("error",)) for run in runs[::9]]
    years = (1, 1970, 9999)
    misdated = [
        Run(script, datetime(year, 6, 1, tzinfo=UTC), None)
        for script in ("Hourly", "Stuck")
        for year in years
    ]
    posted = replaced + misdated + random.Random(2).sample(runs, len(runs))
    for first in range(0, len(posted), 100):
        server.append([run.event() for run in posted[first : first + 100]])


def later_runs(now):
    return [Run("Import", now, notes=("secret error",), failed=True), Run("Report", now, 100)]


def stop(now):
    return {"stop_time": (now - 3 * HOUR + timedelta(seconds=7)).isoformat()}


def row_after(server, now, script, *revisions):
    """Of a script with quick runs, and then one that started three hours ago."""
    server.append([Run(script, now - (3 + number**3) * HOUR).event() for number in range(1, 7)])
    for revision in revisions:
        server.append([Run(script, now - 3 * HOUR, None).event() | revision])
    row = get(server, search=script)["scripts"][0]
    return row["problems"], row["last_run"]["outcome"], row["last_run"].get("duration_seconds")


@pytest.fixture(scope="class")
def now(server):
    return datetime.now(UTC).replace(microsecond=0)


@pytest.fixture(scope="class", autouse=True)
def runs(server, now):
    """Those that the server has."""
    runs = [*planted_runs(now), *irregular_runs(now)]
    post(server, runs)
    return runs


@pytest.mark.cluster(flags=SEGMENTS)
class TestOverview:
    def test_rows_and_their_days_equal_the_posted_runs_without_misdated_and_replaced_ones(self, server, runs):
        for zone, count in (("UTC", 1), ("America/New_York", 14), (SHOP_ZONE, 400), ("Asia/Kathmandu", 70)):
            compare_overview(server, runs, zone, count)

    def test_planted_problems_come_first_whatever_the_days_are(self, server):
        for count in (1, 400):
            rows = get(server, days=count)["scripts"]
            assert {row["script_name"]: row["problems"] for row in rows if row["problems"]} == PROBLEMS
            order = ["Import", "Announcer", "Nightly", "Stuck", "Report", ODD_NAME]
            assert [row["script_name"] for row in rows[:6]] == order
        failing = rows[0]["details"][0]
        assert failing["message"].endswith("Error 301 in record 977 at 01:15"), failing["message"]
        assert (failing["count"], failing["unique_id"]) == (4, rows[0]["last_run"]["unique_id"])
        schedule = rows[2]["schedule"]
        assert "04:30" in schedule["summary"] and schedule["time_zone"] == SHOP_ZONE, f"{schedule}"

    def test_searches_problems_applications_and_pages_select_whole_rows(self, server):
        whole = get(server)
        counts = {"failing": 1, "overdue": 2, "hung": 1, "slower": 1}
        assert whole["counts"] == {"scripts": whole["total"]} | counts
        overdue = get(server, problem="overdue")
        assert (names(overdue), overdue["counts"]) == (["Announcer", "Nightly"], whole["counts"])
        assert [row["host_count"] for row in get(server, search="BACKUP-")["scripts"]] == [2]
        assert names(get(server, search="Ü")) == [ODD_NAME]
        assert get(server, search="tools")["total"] == 12
        assert get(server, application="depot")["total"] == 13
        paged = []
        page = {"next_offset": 0}
        while "next_offset" in page:
            page = get(server, limit=7, offset=page["next_offset"])
            paged += names(page)
        assert (paged, names(get(server, offset=2**62 - 1))) == (names(whole), [])

    def test_metrics_have_every_script_with_escaped_names(self, server):
        whole = get(server)
        text = server.ask("GET", "/v1/scripts?format=prometheus").body.decode()
        pattern = r'^daybook_script_(\w+)\{.*script_name=("(?:[^"\\]|\\.)*")(?:,problem="(\w+)")?\} (\S+)$'
        samples = re.findall(pattern, text, re.MULTILINE)
        totals = [(json.loads(name), int(value)) for gauge, name, _, value in samples if gauge == "runs"]
        assert totals == [(row["script_name"], row["runs"]) for row in whole["scripts"]]
        problems = {json.loads(name): [kind] for _, name, kind, value in samples if kind and value == "1"}
        assert problems == PROBLEMS
        assert "\ndaybook_scripts_complete 1\n" in text

    def test_the_page_of_a_script_has_exact_days_and_hosts_and_the_row_of_the_overview(self, server, runs):
        own = [run for run in runs if run.script == "manual 2"]
        key = {"application": "depot", "file_name": "Tools", "script_name": "manual 2"}
        page = get(server, "/detail", **key, days=400, time_zone="Europe/Vienna")
        days = by_day(own, page, "Europe/Vienna", 400)
        for told, day in zip(page["days"], days, strict=True):
            check_figures(told, day, told["date"])
        counted = [run for day in days for run in day]
        assert [host["host_name"] for host in page["hosts"]] == ["pc-0", "pc-1", "pc-2"]
        for host in page["hosts"]:
            check_figures(host, [run for run in counted if run.host == host["host_name"]], host["host_name"])
        assert [run["unique_id"] for run in page["recent_runs"]] == [run.id for run in own[:20]]
        assert {page["failures_read"], page["failures_total"]} == {sum(r.failed for r in counted)}
        row = get(server, search="manual 2", days=400, time_zone="Europe/Vienna")["scripts"][0]
        assert page["script"]["runs_by_day"] == row["runs_by_day"]

    def test_failures_are_grouped_by_their_codes(self, server, now):
        groups = get(server, "/detail", application="shop", file_name="Sales", script_name="Import")[
            "failures"
        ]
        found = [(g["message"][:9], g["count"], now - datetime.fromisoformat(g["first"])) for g in groups]
        assert found == [("Error 301", 3, 25 * HOUR), ("Error 401", 1, 4 * HOUR)]
        assert [group.get("varies") for group in groups] == [True, None]
        assert "at 01:15 (and similar)" in command(server, "scripts", "show", "Import")

    def test_bad_parameters_are_named_and_an_unknown_script_is_not_found(self, server):
        for query in (
            *("?days=0", "?days=401", "?limit=10001", "?offset=-1", "?problem=late", "?format=csv"),
            *("?time_zone=Europe/Viena", "?search=" + "x" * 1025, "/detail?script_name="),
        ):
            response = server.ask("GET", "/v1/scripts" + query)
            name = re.split("[?=]", query)[1]
            assert (response.status, response.json["errors"][0]["attr"]) == (400, name), query[:30]
        response = server.ask("GET", "/v1/scripts/detail?file_name=Sales&script_name=Import")
        assert (response.status, response.json["title"]) == (404, "no-such-script")

    def test_the_command_lists_problems_and_scripts_and_shows_one(self, server):
        text = command(server, "scripts")
        assert text.startswith("Import in Sales (shop)\n  failing: 4 runs in a row failed")
        assert "Runs used to take about" in text
        assert "ago and has not reported its end." in " ".join(text.split())
        assert "1 failing, 2 overdue, 1 hung, 1 slower" in text and "\u202e" not in text
        assert names(json.loads(command(server, "scripts", "--problem", "hung", "--json"))) == ["Stuck"]
        assert "Error 401 in record 1954" in command(server, "scripts", "show", "Import")
        assert "--application depot" in command(server, "scripts", "show", "Hourly", code=2)
        shown = command(server, "scripts", "show", "Hourly", "--application", "depot", "--json")
        assert json.loads(shown)["script"]["runs"] == 1
        assert "no script" in command(server, "scripts", "show", "Impor", code=1)

    def test_a_reader_sees_the_scripts_within_its_reach_by_the_days_of_its_application(self, server):
        token = server.call("POST", "/api/v1/tokens/create", {"application": "shop"})["data"]["token"]
        own = server.call("GET", "/v1/scripts", token=token)
        assert {row["application"] for row in own["scripts"]} == {"shop"}
        assert own["time_zone"] == SHOP_ZONE
        target = "/v1/scripts/detail?application=depot&file_name=Sales&script_name=Hourly"
        assert server.ask("GET", target, token=token).status == 403

    def test_dismissed_problems_move_aside_until_a_later_run_has_them(self, server, now):
        for script in ("Import", "Report"):
            row = get(server, search=script)["scripts"][0]
            body = {name: row[name] for name in ("application", "file_name", "script_name")}
            body |= {name: row["details"][0][name] for name in ("problem", "sequence")}
            server.call("POST", "/v1/scripts/dismiss", body)
            row = get(server, search=script)["scripts"][0]
            assert (row["problems"], [d["problem"] for d in row["dismissed"]]) == ([], PROBLEMS[script]), (
                script
            )
        later = later_runs(now)
        server.append([run.event() for run in later])
        assert [get(server, search=run.script)["scripts"][0]["problems"] for run in later] == [
            ["failing"],
            [],
        ]

    def test_an_erased_run_is_gone_at_once_and_a_script_with_its_only_run(self, server, runs, now):
        later = later_runs(now)
        gone = [later[0], next(run for run in runs if run.script == ODD_NAME)]
        for run in gone:
            command(server, "erase", run.id, "--reason", "asked for")
        compare_overview(server, [run for run in runs + later if run not in gone], "UTC", 14)
        assert "secret" not in command(server, "scripts", "show", "Import", "--json")

    def test_reads_are_recorded(self, server):
        command(server, "settings", "record_reads=true")
        get(server, search="recorded?")
        records = server.ask("GET", "/v1/events?resource=administration").lines
        reads = [row["details"] for row in records if row["action"] == "audit_events_fmp/index"]
        assert reads == [{"search": "recorded?"}]

    def test_of_several_schedules_a_row_has_the_one_due_first_unless_that_is_retired(self, server, now):
        for host, age in (("old", 3.5), ("first", 0.6), ("second", 0.2)):
            server.append([Run("Spread", now - (age + n) * HOUR, host=host).event() for n in range(240)])
        row = get(server, search="Spread")["scripts"][0]
        assert (row["schedule"]["host_name"], row["schedule_count"]) == ("old", 3)
        message = row["details"][0]["message"]
        assert message.startswith("3 expected runs on old are missing. The earliest should have started 2 hours")
        command(server, "scripts", "retire", "Spread", "--host", "old")
        assert " on first, and 2 more" in command(server, "scripts")

    def test_the_command_joins_all_pages(self, server, now):
        before = get(server, limit=1)["total"]
        server.append([Run(f"many {number}", now).event() for number in range(5_000)])
        joined = json.loads(command(server, "scripts", "--json"))
        assert (len(set(map(key_of, joined["scripts"]))), joined["complete"]) == (before + 5_000, True)


@pytest.mark.cluster(flags=NO_COLUMNS)
def test_without_columns_the_rows_are_the_same(server, runs):
    compare_overview(server, runs, "Europe/Vienna", 70)
    assert names(get(server, problem="overdue")) == ["Announcer", "Nightly"]


class Endings:
    def test_a_run_that_a_note_ends_as_ok_neither_hangs_nor_has_a_duration(self, server, now):
        assert row_after(server, now, "Noted", {}, {"notes": [{"outcome": "ok"}]}) == ([], "ok", None)
        page = get(server, "/detail", application="shop", file_name="Sales", script_name="Noted")
        assert (page["hosts"][0]["p95_seconds"], page["script"]["p95_seconds"]) == (10, 10)

    def test_a_start_that_arrives_after_its_stop_does_not_open_the_run_again(self, server, now):
        assert row_after(server, now, "Late ok", stop(now), {}) == ([], "ok", 7)
        failure = stop(now) | {"notes": ["error"]}
        assert row_after(server, now, "Late failure", failure, {}) == (["failing"], "failed", 7)

    def test_a_failure_that_is_reported_late_is_not_called_the_last_run(self, server, now):
        late = Run("Late", now - 3 * HOUR, None, ({"error": "disk\nfull"},))
        for run in (Run("Late", now - HOUR), late):
            server.append([run.event()])
        text = " ".join(command(server, "scripts", "show", "Late").split())
        assert "A run on fms-01 that started before the last good one failed: disk full" in text
        assert "\ufffd" not in text

    @pytest.mark.parametrize(("minutes", "problems"), [((39, 30, -30), []), ((400, 300, -200), ["overdue"])])
    def test_only_runs_within_the_grace_stand_in_for_punctual_ones(self, server, now, minutes, problems):
        late = [0] * 4 + [47, 0, 0, 0, -17, 12] + [0] * 8 + [21, 0, *minutes]
        first, name = now - 22 * DAY - HOUR, f"Unpunctual {minutes[0]}"
        starts = [first + day * DAY + timedelta(minutes=shift) for day, shift in enumerate(late)]
        server.append([Run(name, start, application="depot").event() for start in starts])
        assert get(server, search=name)["scripts"][0]["problems"] == problems

    def test_another_run_with_the_same_start_does_not_end_an_open_one(self, server, now):
        assert row_after(server, now, "Twins", stop(now) | {"unique_id": "twin"}, {}) == (
            ["hung"],
            "running",
            None,
        )


@pytest.mark.cluster(flags=SEGMENTS)
class TestEndings(Endings):
    pass


@pytest.mark.cluster(flags=NO_COLUMNS)
class TestEndingsWithoutColumns(Endings):
    pass
