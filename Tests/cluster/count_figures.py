#!/usr/bin/env python3
"""The figures and buckets of counts against Python's zoneinfo, their limits, and `daybook report`."""

from __future__ import annotations

import json
import math
import random
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from support import releases
from support.harness import BINARY, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.single_server import Server, serving
from support.wire import JSON_TYPE, ask, bearer, equal, event, holds, post

COUNTS: str = "/api/v1/audit_events_fmp/counts"
UNITS: tuple[str, ...] = ("minute", "hour", "day", "week", "month")
TICK: timedelta = timedelta(microseconds=1)
# Instants at which a zone does something unusual.
CHANGES: tuple[tuple[str, str], ...] = (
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
NEW_MEMBERS: set[str] = {"failed", "median_seconds", "p95_seconds", "first_start_time", "last_start_time"}


class Run(NamedTuple):
    file: str
    script: str
    start: datetime
    duration: timedelta | None
    failed: bool


def draw_runs() -> list[Run]:
    """For each change a file of runs around it."""
    source: random.Random = random.Random(1)
    runs: list[Run] = []
    for number, (_, instant) in enumerate(CHANGES):
        seconds: list[int] = [-1, 0, 1, *(source.randint(-7200, 7200) for _ in range(30))]
        seconds += [source.randint(-4, 4) * 86_400 + source.randint(0, 86_399) for _ in range(20)]
        for second in seconds:
            start: datetime = datetime.fromisoformat(instant) + timedelta(seconds=second)
            length: timedelta = timedelta(microseconds=int(10 ** source.uniform(2, 10)))
            duration: timedelta | None = None if source.random() < 0.2 else length
            runs.append(Run(f"f{number}", f"s{source.randrange(3)}", start, duration, source.random() < 0.3))
    return runs


def as_event(number: int, run: Run) -> dict[str, Any]:
    members: dict[str, Any] = {"file_name": run.file, "script_name": run.script, "application": "planox2"}
    if run.duration is not None:
        members["stop_time"] = (run.start + run.duration).isoformat()
    if run.failed:
        members["notes"] = [{"outcome": "failed"}]
    return event(f"e-{number}", start_time=run.start.isoformat(), **members)


def label(time: datetime, unit: str, zone: str) -> str:
    local: datetime = time.astimezone(ZoneInfo(zone))
    if unit in ("minute", "hour"):
        text: str = local.replace(microsecond=0).isoformat()
        # RFC 3339 has no seconds in an offset.
        return (text[:16] if unit == "minute" else text[:13] + ":00") + ":00" + text[19:25]
    back: int = {"day": 0, "week": local.weekday(), "month": local.day - 1}[unit]
    return (local.date() - timedelta(days=back)).isoformat()


def check_sum(found: dict[str, Any], runs: Sequence[Run], what: str) -> None:
    durations: list[float] = sorted(run.duration.total_seconds() for run in runs if run.duration is not None)
    expected: tuple[int, ...] = (len(runs), len(runs) - len(durations), sum(run.failed for run in runs))
    equal((found["count"], found["running"], found["failed"]), expected, what)
    holds(abs(found["seconds"] - sum(durations)) < 0.0011, f"the seconds of {what}")
    for name, percent in (("median_seconds", 50), ("p95_seconds", 95)):
        equal(name in found, bool(durations), f"whether {what} has {name}")
        if durations:
            exact: float = durations[math.ceil(len(durations) * percent / 100) - 1]
            holds(abs(found[name] - exact) <= exact / 100, f"{name} of {what}: {found[name]} for {exact}")
    for name, pick in (("first_start_time", min), ("last_start_time", max)):
        time: datetime | None = datetime.fromisoformat(found[name]) if name in found else None
        equal(time, pick((run.start for run in runs), default=None), f"{name} of {what}")


def check_buckets(buckets: list[dict[str, Any]], runs: Sequence[Run], unit: str, zone: str) -> None:
    expected: dict[str, list[Run]] = defaultdict(list)
    for run in runs:
        expected[label(run.start, unit, zone)].append(run)
    equal(sum(bucket["count"] for bucket in buckets), len(runs), f"the runs in {unit}s of {zone}")
    starts: list[str] = [bucket["start"] for bucket in buckets]
    equal(starts, sorted(set(starts)), f"the order of {unit}s in {zone}")
    for bucket in buckets:
        what: str = f"the {unit} {bucket['time']} in {zone}"
        check_sum(bucket, expected[bucket["time"]], what)
        start, end = datetime.fromisoformat(bucket["start"]), datetime.fromisoformat(bucket["end"])
        inside: list[bool] = [
            label(time, unit, zone) == bucket["time"] for time in (start - TICK, start, end - TICK, end)
        ]
        equal(inside, [False, True, True, False], f"the bounds of {what}")


def count(server: Server, **parameters: object) -> dict[str, Any]:
    data: dict[str, Any] = server.call("POST", COUNTS, parameters)["data"]
    return data


def check_figures(suite: Suite, server: Server, runs: list[Run]) -> None:
    with suite.check("the total and each value have failures, percentiles, first and last start"):
        data: dict[str, Any] = count(server, by=["script_name", "file_name"])
        check_sum(data, runs, "the total")
        equal(len(data["values"]["file_name"]), len(CHANGES), "the files")
        for value in data["values"]["file_name"]:
            check_sum(value, [run for run in runs if run.file == value["value"]], value["value"])
    with suite.check("values are sorted by the new figures"):
        orders = {
            "failed": "failed",
            "median": "median_seconds",
            "p95": "p95_seconds",
            "last": "last_start_time",
        }
        for order, member in orders.items():
            values = count(server, by="file_name", **{"sort.by": order})["values"]["file_name"]
            found: list[Any] = [value[member] for value in values]
            equal(found, sorted(found, reverse=True), order)
    with suite.check("buckets of every unit are right across clock changes, also for each value"):
        for number, (zone, _) in enumerate(CHANGES):
            own: list[Run] = [run for run in runs if run.file == f"f{number}"]
            for unit in UNITS:
                where: dict[str, object] = {"filters": f"file_name:f{number}", "time_zone": zone}
                data = count(server, every=unit, by="script_name", value_buckets=True, **where)
                check_buckets(data["buckets"], own, unit, zone)
                for value in data["values"]["script_name"]:
                    check_buckets(
                        value["buckets"], [r for r in own if r.script == value["value"]], unit, zone
                    )


def check_empty(suite: Suite, server: Server, runs: list[Run]) -> None:
    with suite.check("empty buckets fill the period of the filters, and skipped days have none"):
        for number, (zone, instant) in enumerate(CHANGES):
            for unit, hours in (("minute", 1), ("hour", 30), ("day", 200), ("week", 900), ("month", 2000)):
                since, end = (datetime.fromisoformat(instant) + timedelta(hours=h) for h in (-hours, hours))
                filters = [
                    f"file_name:f{number}",
                    f"since:{since.isoformat()}",
                    f"until_time:{end.isoformat()}",
                ]
                buckets = count(server, every=unit, time_zone=zone, empty_buckets=True, filters=filters)[
                    "buckets"
                ]
                own: list[Run] = [
                    run for run in runs if run.file == f"f{number}" and since <= run.start < end
                ]
                check_buckets(buckets, own, unit, zone)
                step: timedelta = timedelta(hours=hours) / 400
                times: list[datetime] = [since + step * index for index in range(800)] + [end - TICK]
                labels: list[str] = [bucket["time"] for bucket in buckets]
                holds(
                    {label(time, unit, zone) for time in times} <= set(labels), f"a gap in {unit}s of {zone}"
                )
                edges: list[str] = [label(time, unit, zone) for time in (since, end - TICK)]
                equal([labels[0], labels[-1]], edges, f"the first and last {unit} in {zone}")
    with suite.check("without bounds they lie between the first and the last run, for each value too"):
        data = count(
            server,
            every="hour",
            by="script_name",
            filters="file_name:f0",
            empty_buckets=True,
            value_buckets=True,
        )
        buckets = data["buckets"]
        holds(buckets[0]["count"] > 0 and buckets[-1]["count"] > 0, "an edge is empty")
        equal([bucket["end"] for bucket in buckets[:-1]], [bucket["start"] for bucket in buckets[1:]], "ends")
        for value in data["values"]["script_name"]:
            equal([own["time"] for own in value["buckets"]], [bucket["time"] for bucket in buckets], "times")
    with suite.check("too many buckets are refused with what to change"):
        year: list[str] = ["since:2026-01-01", "until_time:2027-01-01"]
        for more, hint in (
            ({"every": "minute", "filters": year}, "a larger unit"),
            ({"every": "hour"}, "since and until_time"),
            (
                {
                    "every": "day",
                    "by": "file_name",
                    "value_buckets": True,
                    "filters": "until_time:2027-01-01",
                },
                "page.size",
            ),
        ):
            response = server.ask("POST", COUNTS, {"empty_buckets": True, **more})
            equal((response.status, response.json["errors"][0]["attr"]), (400, "every"), f"{more}")
            holds(hint in response.json["errors"][0]["detail"], f"the hint in {response.body!r}")


def check_command(suite: Suite, server: Server, runs: list[Run]) -> None:
    def report(*words: str) -> list[list[str]]:
        done = subprocess.run(
            [BINARY, "report", *words, "--to", f"http://127.0.0.1:{server.port}"],
            env={"DAYBOOK_TOKEN": server.token},
            capture_output=True,
            text=True,
            check=False,
        )
        equal((done.returncode, done.stderr), (0, ""), f"the end of report {words}")
        return [line.split() for line in done.stdout.splitlines()]

    with suite.check("--time-zone applies to the filters and the query of a report"):
        days: list[str] = [label(run.start, "day", "Asia/Tokyo") for run in runs]
        expected: list[list[str]] = [[day, str(days.count(day))] for day in ("2026-10-24", "2026-10-25")]
        for words in (
            ("--filter", "since:2026-10-24", "--filter", "until_time:2026-10-26"),
            ("--query", "started:>=2026-10-24 started:<2026-10-26"),
        ):
            equal(
                [row[:2] for row in report("days", "--time-zone", "Asia/Tokyo", *words)[1:]], expected, "days"
            )
    with suite.check("reports have the new columns at the end, and list empty buckets"):
        table: list[list[str]] = report("failed", "--time-zone", "Asia/Kolkata")
        equal(
            " ".join(table[0]),
            "EVENTS RUNNING AVERAGE LONGEST VALUE FAILED MEDIAN P95 FIRST START LAST START",
            "titles",
        )
        holds(table[1][-1].endswith("+05:30"), f"the zone of {table[1]}")
        period: tuple[str, ...] = ("--filter", "since:2000-01-01", "--filter", "until_time:2000-03-01")
        rows: list[list[str]] = report("months", "--empty-buckets", *period)[1:]
        equal(rows, [[month, "0", "0", "0", "-", "-"] for month in ("2000-01-01", "2000-02-01")], "months")


def check_memory(suite: Suite) -> None:
    with (
        suite.check("a count beyond --query-memory-mib is refused, and frees its memory"),
        serving("--query-memory-mib", "1") as server,
    ):
        names: list[str] = [f"{number:0250}" for number in range(1_500)]
        server.append(
            [event(n, script_name=n, host_name=n, file_name=n, application="planox2") for n in names]
        )
        response = server.ask("POST", COUNTS, {"by": ["script_name", "host_name", "file_name"]})
        equal(response.status, 400, "the status")
        holds(b"--query-memory-mib" in response.body, f"the hint in {response.body[:300]!r}")
        equal(count(server, by="application")["count"], len(names), "a smaller count")


def without_new_members(value: Any) -> Any:
    if isinstance(value, list):
        return [without_new_members(element) for element in value]
    if not isinstance(value, dict):
        return value
    if "time" in value:
        return {"time": value["time"], "count": value["count"]}
    return {name: without_new_members(member) for name, member in value.items() if name not in NEW_MEMBERS}


def check_releases(suite: Suite, previous: str, folder: Path, runs: list[Run]) -> None:
    """One store under a node of each release, read through a gateway of each."""
    node: int = allocate(3)
    old, new = node + 1, node + 2
    genesis, data, secret = (str(folder / name) for name in ("genesis", "data", "token"))
    for words in (
        ("cluster", "--admin-token-file", secret, "--members", f"1=127.0.0.1:{node}"),
        ("node", "--node", "1", "--data", data),
    ):
        subprocess.run([previous, "init", *words, "--genesis", genesis], check=True, capture_output=True)
    token: str = Path(secret).read_text(encoding="ascii").strip()
    query: dict[str, object] = {"by": ["script_name", "file_name"], "every": "day", "time_zone": "Asia/Tokyo"}

    def through(port: int, **more: object) -> Any:
        return post(port, COUNTS, {"token": token, **query, **more})

    def gateway(port: int, binary: str) -> Daybook:
        flags = ("--listen", f"127.0.0.1:{port}", "--loops", "1", "--request-deadline-ms", "60000")
        return Daybook("gateway", "--genesis", genesis, *flags, binary=binary)

    with gateway(old, previous), gateway(new, BINARY):
        with (
            suite.check("beside an older node a gateway counts as before, and refuses what is new"),
            Daybook("node", "--data", data, binary=previous),
        ):
            until(lambda: is_ready(old) and is_ready(new), 120, "the gateways are ready")
            events = [as_event(number, run) for number, run in enumerate(runs) if run.start.year > 2000]
            ask(old, "POST", "/v1/events", json.dumps(events).encode(), bearer(token) + JSON_TYPE)
            before: dict[str, Any] = through(old).json["data"]
            equal(before["count"], len(events), "the count")
            response = through(new)
            equal(without_new_members(response.json["data"]), before, "the counts")
            equal([name for name in NEW_MEMBERS if name.encode() in response.body], [], "unknown members")
            for name, value in (("every", "week"), ("empty_buckets", True), ("sort.by", "p95")):
                response = through(new, **{name: value})
                equal(response.status, 503, f"the status with {name}")
                holds(f"does not know {name}".encode() in response.body, f"{response.body!r}")
            response = ask(new, "GET", "/v1/scripts", headers=bearer(token))
            holds(response.status == 503 and b"scripts: upgrade it" in response.body, f"{response.body!r}")
        with suite.check("a node still answers an older gateway"), Daybook("node", "--data", data):
            until(lambda: through(old).status == 200 and through(new).status == 200, 120, "counts work")
            equal(through(old).json["data"], before, "the older gateway's counts")
            equal(without_new_members(through(new).json["data"]), before, "the newer one's")
            holds(NEW_MEMBERS <= set(through(new).json["data"]), "the new members are missing")


def main() -> int:
    suite: Suite = Suite()
    runs: list[Run] = draw_runs()
    with serving() as server:
        # An earlier revision counts for nothing.
        server.append(
            [
                as_event(number, run._replace(duration=None, failed=False))
                for number, run in enumerate(runs[:50])
            ]
        )
        server.append([as_event(number, run) for number, run in enumerate(runs)])
        for part in (check_figures, check_empty, check_command):
            part(suite, server, runs)
    check_memory(suite)
    if previous := releases.program(releases.PREVIOUS):
        with tempfile.TemporaryDirectory(prefix="daybook-") as folder:
            check_releases(suite, previous, Path(folder), runs)
    else:
        suite.skip("counts beside the previous release", "the history does not reach back to it")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
