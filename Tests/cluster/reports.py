#!/usr/bin/env python3
"""Reports: events counted by value and time, and what was recorded over time, against a replay."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections import Counter
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from support.harness import BINARY, Cluster, Suite
from support.ports import allocate
from support.wire import ask, bearer, equal, event, holds, json_lines

PORT = allocate(10)
COUNTS = "/api/v1/audit_events_fmp/counts"
HEADERS = [("Content-Type", "application/json")]


def fill(cluster: Cluster) -> None:
    """Three hundred events of two days, some of which stop later on, over many segments."""
    begin = datetime(2026, 10, 24, 20, tzinfo=ZoneInfo("UTC"))
    events = []
    for number in range(300):
        start = begin + timedelta(minutes=7 * number)
        more = {"start_time": start.isoformat(), "script_name": f"Script {number % 7}"}
        events.append(event(f"e-{number}", host_name=f"fms-{number % 3}", **more))
        if number % 4:
            stop = start + timedelta(seconds=number)
            events.append(
                event(f"e-{number}", host_name=f"fms-{number % 3}", stop_time=stop.isoformat(), **more)
            )
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    for start in range(0, len(events), 100):
        body = json_lines(events[start : start + 100])
        answer = ask(PORT, "POST", "/v1/events", body, headers)
        equal({json.loads(line)["code"] for line in answer.body.splitlines()}, {200}, "the codes")


def counts(cluster: Cluster, **parameters: object) -> dict[str, object]:
    answer = ask(PORT, "POST", COUNTS, json.dumps({"token": cluster.token, **parameters}).encode(), HEADERS)
    equal(answer.status, 200, f"the status ({answer.body[:300]!r})")
    data: dict[str, object] = answer.json["data"]
    return data


def newest(cluster: Cluster) -> list[dict[str, object]]:
    rows = ask(PORT, "GET", "/v1/events", headers=bearer(cluster.token)).lines
    return list({row["unique_id"]: row for row in rows}.values())


def count(suite: Suite, cluster: Cluster) -> None:
    rows = newest(cluster)
    with suite.check("values are counted once an event, with how long they ran"):
        data = counts(cluster, by=["script_name", "host_name"])
        equal(data["count"], 300, "all of them")
        equal(data["running"], sum("stop_time" not in row for row in rows), "those that run")
        for name in ("script_name", "host_name"):
            found = {value["value"]: value["count"] for value in data["values"][name]}  # type: ignore[index]
            equal(found, dict(Counter(str(row[name]) for row in rows)), name)
        first = data["values"]["script_name"][0]  # type: ignore[index]
        mine = [row for row in rows if row["script_name"] == first["value"] and "stop_time" in row]
        longest = max(mine, key=lambda row: float(str(row["duration_seconds"])))
        equal(first["longest_sequence"], longest["sequence"], "the longest run")
        equal(first["seconds"], sum(float(str(row["duration_seconds"])) for row in mine), "all seconds")
    with suite.check("hours and days are those of a time zone, also when its clocks are put back"):
        zone = ZoneInfo("Europe/Vienna")
        times = [datetime.fromisoformat(str(row["start_time_utc"])).astimezone(zone) for row in rows]
        for every, form in (
            ("day", lambda time: time.date().isoformat()),
            ("hour", lambda time: time.replace(minute=0, second=0).isoformat()),
        ):
            data = counts(cluster, every=every, time_zone="Europe/Vienna")
            found = {bucket["time"]: bucket["count"] for bucket in data["buckets"]}  # type: ignore[attr-defined]
            equal(found, dict(Counter(form(time) for time in times)), every)
    with suite.check("filters count, and what nobody knows is refused"):
        equal(counts(cluster, filters=["host_name:fms-1", "running"])["count"], 25, "running ones of a host")
        for wrong in ({"by": ["color"]}, {"every": "year"}, {"time_zone": "Europe/Wien"}, {"sort.by": "x"}):
            body = json.dumps({"token": cluster.token, **wrong}).encode()
            answer = ask(PORT, "POST", COUNTS, body, HEADERS)
            equal([fault["attr"] for fault in answer.json["errors"]], list(wrong), "faults")


def volume(suite: Suite, cluster: Cluster) -> None:
    headers = bearer(cluster.admin_token)
    rows = ask(PORT, "GET", "/v1/events?resource=all", headers=headers).lines
    with suite.check("the volume is where the log was at each time"):
        answer = ask(PORT, "GET", "/v1/volume?buckets=17", headers=headers).json
        equal((len(answer["buckets"]), answer["buckets"][0]["sequence"]), (17, 0), "the buckets")
        for bucket in answer["buckets"]:
            later = [row["sequence"] for row in rows if row["recorded_at"] >= bucket["time"]]
            equal(bucket["sequence"], min(later, default=answer["until"]), f"the log at {bucket['time']}")
        holds(answer["until"] >= rows[-1]["sequence"] + 1, "the end")
    with suite.check("exports and replays of a period have what was recorded in it"):
        since, until = rows[150]["recorded_at"], rows[400]["recorded_at"]
        query = f"resource=all&recorded_since={since}&recorded_until={until}"
        found = ask(PORT, "GET", f"/v1/events?{query}", headers=headers).lines
        equal([row["sequence"] for row in found], [row["sequence"] for row in rows[150:400]], "the rows")
    with suite.check("it counts everybody's, so the reader must reach them"):
        equal(ask(PORT, "GET", "/v1/volume", headers=bearer(cluster.token)).status, 403, "the status")


def draw(suite: Suite, cluster: Cluster) -> None:
    with suite.check("daybook report draws each of them"):
        for what in ("scripts", "hosts", "slowest", "longest", "running", "hours", "days", "recorded"):
            words = [
                "--to",
                f"http://127.0.0.1:{PORT}",
                "--token-file",
                os.path.join(cluster.directory, "admin-token"),
            ]
            done = subprocess.run(
                [BINARY, "report", what, *words], capture_output=True, text=True, check=False
            )
            holds(done.returncode == 0 and "###" in done.stdout, f"{what}: {done.stdout}{done.stderr}")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster:
        fill(cluster)
        for part in (count, volume, draw):
            part(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
