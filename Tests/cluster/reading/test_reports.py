"""Reports: events counted by value and time, and what was recorded over time, against a replay."""

from collections import Counter
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from support.wire import event, post

COUNTS = "/api/v1/audit_events_fmp/counts"


def ask_counts(cluster, **parameters):
    return post(cluster.port, COUNTS, {"token": cluster.token, **parameters})


def counts(cluster, **parameters):
    answer = ask_counts(cluster, **parameters)
    assert answer.status == 200, answer.body[:300]
    return answer.json["data"]


class TestReports:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def newest(cls, cluster):
        """The newest rows of three hundred events of two days, some of which stop later on."""
        events = []
        for number in range(300):
            start = datetime(2026, 10, 24, 20, tzinfo=UTC) + timedelta(minutes=7 * number)
            names = {"script_name": f"Script {number % 7}", "host_name": f"fms-{number % 3}"}
            events.append(event(f"e-{number}", start_time=start.isoformat(), **names))
            if number % 4:
                events.append(events[-1] | {"stop_time": (start + timedelta(seconds=number)).isoformat()})
        for first in range(0, len(events), 100):
            cluster.append(events[first : first + 100], token=cluster.token)
        return list({row["unique_id"]: row for row in cluster.replay(token=cluster.token)}.values())

    def test_values_are_counted_once_for_each_event_with_how_long_they_ran(self, cluster, newest):
        data = counts(cluster, by=["script_name", "host_name"])
        assert data["count"] == 300
        assert data["running"] == sum("stop_time" not in row for row in newest)
        for name in ("script_name", "host_name"):
            found = {value["value"]: value["count"] for value in data["values"][name]}
            assert found == Counter(row[name] for row in newest)
        first = data["values"]["script_name"][0]
        own = [row for row in newest if row["script_name"] == first["value"] and "stop_time" in row]
        assert first["longest_sequence"] == max(own, key=lambda row: row["duration_seconds"])["sequence"]
        assert first["seconds"] == sum(row["duration_seconds"] for row in own)

    def test_hours_and_days_are_those_of_a_time_zone_also_when_its_clocks_go_back(self, cluster, newest):
        zone = ZoneInfo("Europe/Vienna")
        times = [datetime.fromisoformat(row["start_time_utc"]).astimezone(zone) for row in newest]
        for every, form in (
            ("day", lambda time: time.date().isoformat()),
            ("hour", lambda time: time.replace(minute=0, second=0).isoformat()),
        ):
            data = counts(cluster, every=every, time_zone="Europe/Vienna")
            found = {bucket["time"]: bucket["count"] for bucket in data["buckets"]}
            assert found == Counter(form(time) for time in times), every

    def test_filters_apply_and_unknown_values_are_refused(self, cluster):
        assert counts(cluster, filters=["host_name:fms-1", "running"])["count"] == 25
        for wrong in ({"by": ["color"]}, {"every": "year"}, {"time_zone": "Europe/Wien"}, {"sort.by": "x"}):
            assert [fault["attr"] for fault in ask_counts(cluster, **wrong).json["errors"]] == list(wrong)

    def test_counts_refuse_an_unknown_attribute_as_a_search_does(self, cluster):
        response = ask_counts(cluster, search={"term": "fms-1", "attributes": ["hostname"]})
        assert [fault["attr"] for fault in response.json["errors"]] == ["search.attributes"]

    def test_the_volume_is_where_the_log_was_at_each_time(self, cluster):
        rows = cluster.replay("resource=all")
        volume = cluster.call("GET", "/v1/volume?buckets=17")
        assert (len(volume["buckets"]), volume["buckets"][0]["sequence"]) == (17, 0)
        for bucket in volume["buckets"]:
            later = [row["sequence"] for row in rows if row["recorded_at"] >= bucket["time"]]
            assert bucket["sequence"] == min(later, default=volume["until"]), bucket["time"]
        assert volume["until"] >= rows[-1]["sequence"] + 1

    def test_a_replay_of_a_period_has_what_was_recorded_in_it(self, cluster):
        rows = cluster.replay("resource=all")
        since, until = rows[150]["recorded_at"], rows[400]["recorded_at"]
        found = cluster.replay(f"resource=all&recorded_since={since}&recorded_until={until}")
        assert [row["sequence"] for row in found] == [row["sequence"] for row in rows[150:400]]

    def test_the_volume_counts_all_events_so_the_reader_must_reach_them(self, cluster):
        assert cluster.ask("GET", "/v1/volume", token=cluster.token).status == 403

    def test_the_command_draws_each_report(self, cluster):
        for what in ("scripts", "hosts", "slowest", "longest", "running", "hours", "days", "recorded"):
            assert "###" in cluster.run("report", what).stdout, what


def test_limit_keeps_the_last_rows_of_a_report_by_time_also_as_json(server):
    server.append([event(f"run-{day}", start_time=f"2026-03-0{day}T10:00:00Z") for day in (1, 2, 3)])
    for limit, days in (("1", [3]), ("2", [2, 3]), ("3", [1, 2, 3]), ("9", [1, 2, 3])):
        done = server.run("report", "days", "--limit", limit, "--json")
        assert [row["time"] for row in done.json["data"]["buckets"]] == [f"2026-03-0{day}" for day in days]
        assert done.json["data"]["count"] == 3
        assert ("of 3 rows" in done.stderr) == (len(days) < 3)
