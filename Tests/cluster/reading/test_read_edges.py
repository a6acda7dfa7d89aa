"""Reads at their edges: bounds that exclude each other in a sealed segment, and counts of extreme events."""

import pytest
from support.wire import CREATE, event, post

VALUE_LIMIT = 100_000


def append(server, events):
    for start in range(0, len(events), 20_000):
        server.append(events[start : start + 20_000])


def call(server, action, **parameters):
    return server.call("POST", f"/api/v1/audit_events_fmp/{action}", parameters)["data"]


@pytest.fixture
def sealed(server, scratch):
    """The rows of ten events in a sealed segment."""
    for number in range(10):
        assert post(server.port, CREATE, event(f"e-{number}", token=server.admin_token)).status == 200
    server.run("backup", scratch / "backup")
    return server.replay()


def test_until_before_recorded_since_finds_nothing(server, sealed):
    query = f"until={sealed[3]['sequence']}&recorded_since={sealed[8]['recorded_at']}"
    assert server.replay(query) == []
    export = server.ask("GET", f"/v1/export?format=ndjson&{query}")
    assert (export.status, [line["export"]["rows"] for line in export.lines]) == (200, [0])


@pytest.mark.usefixtures("sealed")
def test_a_search_for_a_unique_id_since_a_time_of_recording_ends_with_the_newest_first(server):
    for names in ("abc", "d", "e"):
        server.append([event(name) for name in names])
    since = server.replay()[-1]["recorded_at"]
    found = call(
        server, "index", filters=["unique_id:e", f"recorded_since:{since}"], **{"sort.order": "desc"}
    )
    assert (found["complete"], found.get("next")) == (True, None)
    rows = server.replay(f"unique_id=e&recorded_since={since}&newest=5")
    assert [row["unique_id"] for row in rows] == ["e"]


class TestExtremeTimes:
    def test_the_longest_of_runs_that_took_no_time_is_one_of_them(self, server):
        server.append([event("other"), event("zero", script_name="Zero", stop_time="2026-11-24T03:11:25Z")])
        found = call(server, "counts", filters=["script_name:Zero"])
        assert found["longest_sequence"] == server.replay()[-1]["sequence"]

    def test_seconds_of_runs_from_year_1_to_9999_are_summed_exactly(self, server):
        times = {"start_time": "0001-01-01T00:00:00Z", "stop_time": "9999-12-31T23:59:59Z"}
        server.append([event(f"long-{number}", script_name="Long", **times) for number in range(200)])
        found = call(server, "counts", by=["script_name"], **{"sort.by": "seconds"})
        expected = 200 * 315_537_897_599
        assert (found["count"], found["seconds"]) == (202, expected)
        assert found["values"]["script_name"][0]["seconds"] == expected

    def test_buckets_stay_within_the_years_1_to_9999_in_every_time_zone(self, server):
        server.append([event("last", start_time="9999-12-31T23:59:59Z")])
        for zone in ("Asia/Tokyo", "America/Chicago"):
            buckets = call(server, "counts", every="day", time_zone=zone)["buckets"]
            assert (buckets[0]["time"], buckets[-1]["time"]) == ("0001-01-01", "9999-12-31"), zone


def distinct(numbers):
    return [event(f"e-{number}", script_name=f"Script {number}") for number in numbers]


class TestManyValues:
    def test_a_frequent_value_is_found_after_10000_rare_ones(self, server):
        append(server, distinct(range(10_100)) + [event(f"f-{number}") for number in range(30)])
        found = call(server, "counts", by=["script_name"])
        first = found["values"]["script_name"][0]
        assert (first["value"], first["count"], found["complete"]) == ("Nightly", 30, True)

    @pytest.mark.long_only
    def test_counts_say_that_they_are_incomplete_one_value_beyond_the_limit(self, server):
        append(server, distinct(range(10_100, VALUE_LIMIT - 1)))
        assert call(server, "counts", by=["script_name"])["complete"] is True
        append(server, distinct([VALUE_LIMIT]))
        found = call(server, "counts", by=["host_name", "script_name"])
        assert (found["complete"], found["too_many_values"]) == (False, ["script_name"])
        assert found["count"] == VALUE_LIMIT + 30
        assert call(server, "counts", by=["host_name"])["complete"] is True
        assert "may lack frequent values" in server.run("report", code=1).stderr
