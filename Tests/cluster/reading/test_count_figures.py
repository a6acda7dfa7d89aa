"""The figures and buckets of counts against Python's zoneinfo, their limits, and `daybook report`."""

import math
import random
from collections import defaultdict
from datetime import datetime, timedelta
from typing import NamedTuple
from zoneinfo import ZoneInfo

import pytest
from support.wire import event

COUNTS = "/api/v1/audit_events_fmp/counts"
UNITS = ("minute", "hour", "day", "week", "month")
TICK = timedelta(microseconds=1)
# Instants at which a zone does something unusual.
CHANGES = (
    ("Europe/Vienna", "2026-10-25T01:00:00Z"),  # An hour is repeated.
    ("Europe/Vienna", "2226-03-26T01:00:00Z"),  # After the last listed change.
    ("Europe/Vienna", "1893-03-31T22:54:39Z"),  # From +01:05:21.
    ("America/Los_Angeles", "2026-11-01T09:00:00Z"),  # The same at the start of a month.
    ("America/St_Johns", "2010-11-07T02:31:00Z"),  # Back from 00:01 into the previous day.
    ("Australia/Lord_Howe", "2026-04-04T15:00:00Z"),  # Half an hour back.
    ("Australia/Lord_Howe", "2026-10-03T15:30:00Z"),  # Half an hour forward.
    ("America/Sao_Paulo", "2017-10-15T03:00:00Z"),  # A day begins at 01:00.
    ("Pacific/Apia", "2011-12-30T10:00:00Z"),  # A day is skipped.
    ("Asia/Kathmandu", "1985-12-31T18:30:00Z"),  # From +05:30 to +05:45.
    ("Africa/Monrovia", "1972-01-07T00:44:30Z"),  # From -00:44:30.
)


class Run(NamedTuple):
    file: str
    script: str
    start: datetime
    duration: timedelta | None
    failed: bool


def draw_runs():
    """For each change a file of runs around it."""
    source = random.Random(1)
    runs = []
    for number, (_, instant) in enumerate(CHANGES):
        seconds = [-1, 0, 1, *(source.randint(-7200, 7200) for _ in range(30))]
        seconds += [source.randint(-4, 4) * 86_400 + source.randint(0, 86_399) for _ in range(20)]
        for second in seconds:
            start = datetime.fromisoformat(instant) + timedelta(seconds=second)
            length = timedelta(microseconds=int(10 ** source.uniform(2, 10)))
            duration = None if source.random() < 0.2 else length
            runs.append(Run(f"f{number}", f"s{source.randrange(3)}", start, duration, source.random() < 0.3))
    return runs


def as_event(number, run):
    members = {"file_name": run.file, "script_name": run.script, "application": "planox2"}
    if run.duration is not None:
        members["stop_time"] = (run.start + run.duration).isoformat()
    if run.failed:
        members["notes"] = [{"outcome": "failed"}]
    return event(f"e-{number}", start_time=run.start.isoformat(), **members)


def label(time, unit, zone):
    local = time.astimezone(ZoneInfo(zone))
    if unit in ("minute", "hour"):
        text = local.replace(microsecond=0).isoformat()
        # RFC 3339 has no seconds in an offset.
        return (text[:16] if unit == "minute" else text[:13] + ":00") + ":00" + text[19:25]
    back = {"day": 0, "week": local.weekday(), "month": local.day - 1}[unit]
    return (local.date() - timedelta(days=back)).isoformat()


def assert_figures(found, runs, what):
    durations = sorted(run.duration.total_seconds() for run in runs if run.duration is not None)
    expected = (len(runs), len(runs) - len(durations), sum(run.failed for run in runs))
    assert (found["count"], found["running"], found["failed"]) == expected, what
    assert abs(found["seconds"] - sum(durations)) < 0.0011, f"the seconds of {what}"
    for name, percent in (("median_seconds", 50), ("p95_seconds", 95)):
        assert (name in found) == bool(durations), f"whether {what} has {name}"
        if durations:
            exact = durations[math.ceil(len(durations) * percent / 100) - 1]
            assert abs(found[name] - exact) <= exact / 100, f"{name} of {what}: {found[name]} for {exact}"
    for name, pick in (("first_start_time", min), ("last_start_time", max)):
        time = datetime.fromisoformat(found[name]) if name in found else None
        assert time == pick((run.start for run in runs), default=None), f"{name} of {what}"


def assert_buckets(buckets, runs, unit, zone):
    expected = defaultdict(list)
    for run in runs:
        expected[label(run.start, unit, zone)].append(run)
    assert sum(bucket["count"] for bucket in buckets) == len(runs), f"the runs in {unit}s of {zone}"
    starts = [bucket["start"] for bucket in buckets]
    assert starts == sorted(set(starts)), f"the order of {unit}s in {zone}"
    for bucket in buckets:
        what = f"the {unit} {bucket['time']} in {zone}"
        assert_figures(bucket, expected[bucket["time"]], what)
        start, end = datetime.fromisoformat(bucket["start"]), datetime.fromisoformat(bucket["end"])
        inside = [
            label(time, unit, zone) == bucket["time"] for time in (start - TICK, start, end - TICK, end)
        ]
        assert inside == [False, True, True, False], f"the bounds of {what}"


def count(server, **parameters):
    return server.call("POST", COUNTS, parameters)["data"]


def report(server, *words):
    done = server.run("report", *words)
    assert all(" is read as " in line for line in done.stderr.splitlines())
    return [line.split() for line in done.stdout.splitlines()]


class TestFigures:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def runs(cls, server):
        runs = draw_runs()
        # An earlier revision counts for nothing.
        earlier = [run._replace(duration=None, failed=False) for run in runs[:50]]
        for revisions in (earlier, runs):
            server.append([as_event(number, run) for number, run in enumerate(revisions)])
        return runs

    def test_the_total_and_each_value_have_failures_percentiles_first_and_last_start(self, server, runs):
        data = count(server, by=["script_name", "file_name"])
        assert_figures(data, runs, "the total")
        assert len(data["values"]["file_name"]) == len(CHANGES)
        for value in data["values"]["file_name"]:
            assert_figures(value, [run for run in runs if run.file == value["value"]], value["value"])

    def test_values_are_sorted_by_these_figures(self, server):
        for order, member in (
            ("failed", "failed"),
            ("median", "median_seconds"),
            ("p95", "p95_seconds"),
            ("last", "last_start_time"),
        ):
            values = count(server, by="file_name", **{"sort.by": order})["values"]["file_name"]
            found = [value[member] for value in values]
            assert found == sorted(found, reverse=True), order

    def test_buckets_of_every_unit_are_right_across_clock_changes_also_for_each_value(self, server, runs):
        for number, (zone, _) in enumerate(CHANGES):
            own = [run for run in runs if run.file == f"f{number}"]
            where = {"filters": f"file_name:f{number}", "time_zone": zone}
            for unit in UNITS:
                data = count(server, every=unit, by="script_name", value_buckets=True, **where)
                assert_buckets(data["buckets"], own, unit, zone)
                for value in data["values"]["script_name"]:
                    of_value = [run for run in own if run.script == value["value"]]
                    assert_buckets(value["buckets"], of_value, unit, zone)

    def test_empty_buckets_fill_the_period_of_the_filters_and_skipped_days_have_none(self, server, runs):
        for number, (zone, instant) in enumerate(CHANGES):
            for unit, hours in (("minute", 1), ("hour", 30), ("day", 200), ("week", 900), ("month", 2000)):
                since, end = (datetime.fromisoformat(instant) + timedelta(hours=h) for h in (-hours, hours))
                period = [f"since:{since.isoformat()}", f"until_time:{end.isoformat()}"]
                where = {"filters": [f"file_name:f{number}", *period], "time_zone": zone}
                buckets = count(server, every=unit, empty_buckets=True, **where)["buckets"]
                own = [run for run in runs if run.file == f"f{number}" and since <= run.start < end]
                assert_buckets(buckets, own, unit, zone)
                step = timedelta(hours=hours) / 400
                times = [since + step * index for index in range(800)] + [end - TICK]
                labels, what = [bucket["time"] for bucket in buckets], f"{unit}s in {zone}"
                assert {label(time, unit, zone) for time in times} <= set(labels), what
                assert [labels[0], labels[-1]] == [label(time, unit, zone) for time in (since, end - TICK)], (
                    what
                )

    def test_empty_buckets_without_bounds_lie_between_the_first_and_the_last_run(self, server):
        flags = {"empty_buckets": True, "value_buckets": True}
        data = count(server, every="hour", by="script_name", filters="file_name:f0", **flags)
        buckets = data["buckets"]
        assert buckets[0]["count"] > 0
        assert buckets[-1]["count"] > 0
        assert [bucket["end"] for bucket in buckets[:-1]] == [bucket["start"] for bucket in buckets[1:]]
        for value in data["values"]["script_name"]:
            assert [own["time"] for own in value["buckets"]] == [bucket["time"] for bucket in buckets]

    def test_too_many_buckets_are_refused_with_what_to_change(self, server):
        year = ["since:2026-01-01", "until_time:2027-01-01"]
        for more, hint in (
            ({"every": "minute", "filters": year}, "a larger unit"),
            ({"every": "hour"}, "since and until_time"),
            ({"every": "day", "by": "file_name", "value_buckets": True, "filters": year[1]}, "page.size"),
        ):
            response = server.ask("POST", COUNTS, {"empty_buckets": True, **more})
            assert (response.status, response.json["errors"][0]["attr"]) == (400, "every"), more
            assert hint in response.json["errors"][0]["detail"]

    def test_the_time_zone_applies_to_the_filters_and_the_query_of_a_report(self, server, runs):
        days = [label(run.start, "day", "Asia/Tokyo") for run in runs]
        expected = [[day, str(days.count(day))] for day in ("2026-10-24", "2026-10-25")]
        for words in (
            ("--filter", "since:2026-10-24", "--filter", "until_time:2026-10-26"),
            ("--query", "started:>=2026-10-24 started:<2026-10-26"),
        ):
            rows = report(server, "days", "--time-zone", "Asia/Tokyo", *words)[1:]
            assert [row[:2] for row in rows] == expected, words

    def test_reports_have_these_figures_in_their_last_columns_and_list_empty_buckets(self, server):
        titles, first, *_ = report(server, "failed", "--time-zone", "Asia/Kolkata")
        assert (
            " ".join(titles)
            == "EVENTS RUNNING AVERAGE LONGEST VALUE FAILED MEDIAN P95 FIRST START LAST START"
        )
        assert first[-1].endswith("+05:30")
        period = ("--filter", "since:2000-01-01", "--filter", "until_time:2000-03-01")
        rows = report(server, "months", "--empty-buckets", *period)[1:]
        assert rows == [[month, "0", "0", "0", "-", "-"] for month in ("2000-01-01", "2000-02-01")]


@pytest.mark.cluster(flags=("--query-memory-mib", "1"))
def test_a_count_beyond_the_query_memory_is_refused_and_frees_it(server):
    names = [f"{number:0250}" for number in range(1_500)]
    server.append([event(n, script_name=n, host_name=n, file_name=n, application="planox2") for n in names])
    response = server.ask("POST", COUNTS, {"by": ["script_name", "host_name", "file_name"]})
    assert response.status == 400
    assert b"--query-memory-mib" in response.body
    assert count(server, by="application")["count"] == len(names)
