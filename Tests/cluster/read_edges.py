#!/usr/bin/env python3
"""Reads at their edges: bounds that exclude each other in a sealed segment, and counts of extreme events."""

import contextlib
import subprocess
import sys
import tempfile
from pathlib import Path

from support.harness import BINARY, Daybook, Suite, is_ready, until
from support.ports import allocate
from support.wire import CREATE, ask, bearer, equal, event, holds, json_lines, post, replay

PORT = allocate(1)
VALUE_LIMIT = 100_000


class Store:
    def __init__(self, folder):
        self.folder = folder
        self.token = (folder / "data" / "admin-token").read_text().strip()

    def run(self, *arguments):
        to = ("--to", f"http://127.0.0.1:{PORT}", "--token-file", self.folder / "data" / "admin-token")
        return subprocess.run([BINARY, *arguments, *to], capture_output=True, text=True, check=True)

    def post(self, events):
        headers = [*bearer(self.token), ("Content-Type", "application/x-ndjson")]
        for start in range(0, len(events), 20_000):
            lines = ask(PORT, "POST", "/v1/events", json_lines(events[start : start + 20_000]), headers, 300).lines
            equal({line["code"] for line in lines}, {200}, "the codes")

    def call(self, action, **parameters):
        response = post(PORT, f"/api/v1/audit_events_fmp/{action}", {"token": self.token, **parameters}, 120)
        equal(response.status, 200, f"the status of {response.body[:300]!r}")
        return response.json["data"]


@contextlib.contextmanager
def store():
    with (
        tempfile.TemporaryDirectory() as folder,
        Daybook("serve", "--data", f"{folder}/data", "--listen", f"127.0.0.1:{PORT}"),
    ):
        until(lambda: is_ready(PORT), 60, "the server starts")
        yield Store(Path(folder))


def ten_sealed(store):
    for number in range(10):
        equal(post(PORT, CREATE, {"token": store.token, **event(f"e-{number}")}).status, 200, "a post")
    store.run("backup", store.folder / "backup")
    return replay(PORT, store.token)


def bounds(suite):
    with suite.check("`until` before `recorded_since` finds nothing"), store() as sealed:
        rows = ten_sealed(sealed)
        query = f"until={rows[3]['sequence']}&recorded_since={rows[8]['recorded_at']}"
        equal(replay(PORT, sealed.token, query), [], "the replay")
        export = ask(PORT, "GET", f"/v1/export?format=ndjson&{query}", headers=bearer(sealed.token))
        equal((export.status, [line["export"]["rows"] for line in export.lines]), (200, [0]), "the export")
    with suite.check("a unique_id since a time of recording ends, newest first"), store() as sealed:
        rows = ten_sealed(sealed)
        sealed.post([event("a"), event("b"), event("c")])
        sealed.post([event("d")])
        sealed.post([event("e")])
        since = replay(PORT, sealed.token)[-1]["recorded_at"]
        found = sealed.call("index", filters=["unique_id:e", f"recorded_since:{since}"], **{"sort.order": "desc"})
        equal((found["complete"], found.get("next")), (True, None), "the end of the search")
        rows = replay(PORT, sealed.token, f"unique_id=e&recorded_since={since}&newest=5")
        equal([row["unique_id"] for row in rows], ["e"], "the replay")


def extreme_times(suite):
    with store() as counted:
        with suite.check("the longest of runs that took no time is one of them"):
            counted.post([event("other"), event("zero", script_name="Zero", stop_time="2026-11-24T03:11:25Z")])
            found = counted.call("counts", filters=["script_name:Zero"])
            equal(found["longest_sequence"], replay(PORT, counted.token)[-1]["sequence"], "longest_sequence")
        with suite.check("seconds of runs from year 1 to 9999 are summed exactly"):
            times = {"start_time": "0001-01-01T00:00:00Z", "stop_time": "9999-12-31T23:59:59Z"}
            counted.post([event(f"long-{number}", script_name="Long", **times) for number in range(200)])
            found = counted.call("counts", by=["script_name"], **{"sort.by": "seconds"})
            expected = 200 * 315_537_897_599
            equal((found["count"], found["seconds"]), (202, expected), "the total")
            equal(found["values"]["script_name"][0]["seconds"], expected, "the script's seconds")
        with suite.check("buckets stay within the years 1 to 9999 in every time zone"):
            counted.post([event("last", start_time="9999-12-31T23:59:59Z")])
            for zone in ("Asia/Tokyo", "America/Chicago"):
                buckets = counted.call("counts", every="day", time_zone=zone)["buckets"]
                equal((buckets[0]["time"], buckets[-1]["time"]), ("0001-01-01", "9999-12-31"), zone)


def many_values(suite):
    def distinct(numbers):
        return [event(f"e-{number}", script_name=f"Script {number}") for number in numbers]

    with store() as counted:
        with suite.check("a frequent value is found after 10,000 rare ones"):
            counted.post(distinct(range(10_100)) + [event(f"f-{number}") for number in range(30)])
            found = counted.call("counts", by=["script_name"])
            first = found["values"]["script_name"][0]
            equal((first["value"], first["count"], found["complete"]), ("Nightly", 30, True), "the first")
        with suite.check("counts say that they are incomplete one value beyond the limit"):
            counted.post(distinct(range(10_100, VALUE_LIMIT - 1)))
            equal(counted.call("counts", by=["script_name"])["complete"], True, "at the limit")
            counted.post(distinct([VALUE_LIMIT]))
            found = counted.call("counts", by=["host_name", "script_name"])
            equal((found["complete"], found["too_many_values"]), (False, ["script_name"]), "beyond it")
            equal(found["count"], VALUE_LIMIT + 30, "the total")
            equal(counted.call("counts", by=["host_name"])["complete"], True, "another attribute")
            holds("may lack frequent values" in counted.run("report").stderr, "daybook report says nothing")


def main():
    suite = Suite()
    for part in (bounds, extreme_times, many_values):
        part(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
