"""Commands read a time in the machine's zone, with every token, and whoever reads one says which moment it is."""

import shutil
from datetime import datetime, timedelta
from urllib.parse import quote
from zoneinfo import ZoneInfo

import pytest
from support.wire import event

CHICAGO = {"TZ": "America/Chicago"}
# In Chicago, the first started on 31 December and the second on 1 January. In UTC and Tokyo, both did on 1 January.
STARTS = {"old-year": "2026-01-01T01:00:00Z", "new-year": "2026-01-01T07:00:00Z"}
MIDNIGHT = "2026-01-01T00:00:00-06:00"


@pytest.mark.cluster(serve=True, token_flags=("--application", "planoorder"))
class TestApplicationInAnotherZone:
    @pytest.fixture(params=["application", "administrator"])
    def token(self, request, cluster):
        return cluster.token if request.param == "application" else cluster.admin_token

    def test_events_are_posted(self, cluster):
        cluster.run("application", "update", "planoorder", "--time-zone", "Asia/Tokyo")
        cluster.append([event(name, start_time=start) for name, start in STARTS.items()], cluster.token)

    @pytest.mark.parametrize("zone", ["America/Chicago", ":/usr/share/zoneinfo/America/Chicago", "CST6"])
    @pytest.mark.parametrize(
        "words",
        [
            ("search", "--json", "--before", "2026-01-01"),
            ("search", "--json", "--filter", "until_time:2026-01"),
            ("search", "--json", "--query", "started:<2026-01-01"),
            ("search", "--json", "--query", "-started:2026-01-01"),
            ("replay", "--before", "2026-01-01 00:00"),
            ("export", "--format", "ndjson", "--no-closing-row", "--before", "2026-01-01"),
        ],
    )
    def test_a_period_ends_at_the_machines_midnight(self, cluster, token, zone, words):
        done = cluster.run(*words, token=token, environment={"TZ": zone})
        assert [row["unique_id"] for row in done.rows] == ["old-year"]
        assert MIDNIGHT in done.stderr

    def test_a_report_counts_the_machines_days(self, cluster, token):
        done = cluster.run("report", "days", "--since", "2025-12-31", token=token, environment=CHICAGO)
        assert [line.split()[0][:10] for line in done.stdout.splitlines()[1:]] == ["2025-12-31", "2026-01-01"]

    def test_a_hold_covers_the_machines_year(self, cluster):
        flags = ("--application", "planoorder", "--before", "2026-01-01", "--reason", "audit")
        cluster.run("hold", "add", "--case", "2025", *flags, environment=CHICAGO)
        assert cluster.run("hold", "count", "2025", "--json").json == {"events": 1}

    def test_a_reset_begins_where_a_replay_does(self, cluster, token):
        cluster.run("subscription", "create", "copy", "--from", "0", token=cluster.token)
        second = cluster.run("replay").rows[1]
        there = datetime.fromisoformat(second["recorded_at"]).astimezone(ZoneInfo(CHICAGO["TZ"]))
        options = {"token": token, "environment": CHICAGO}
        typed = ("--from", there.strftime("%Y-%m-%d %H:%M:%S.%f"))
        assert cluster.run("replay", *typed, **options).rows[0]["sequence"] == second["sequence"]
        reset = cluster.run("subscription", "reset", "copy", *typed, "--dry-run", "--json", **options)
        assert reset.json["next_sequence"] == second["sequence"]
        assert there.isoformat() in reset.stderr

    def test_a_past_moment_is_the_machines(self, cluster, token):
        first = datetime.fromisoformat(cluster.run("replay").rows[0]["recorded_at"])
        for moment, count in ((first, "1"), (first - timedelta(microseconds=1), "0")):
            typed = moment.astimezone(ZoneInfo(CHICAGO["TZ"])).strftime("%Y-%m-%d %H:%M:%S.%f")
            done = cluster.run("search", "--count", "--as-of", typed, token=token, environment=CHICAGO)
            assert done.stdout.strip() == count

    def test_a_schedule_is_the_machines(self, cluster):
        flags = ("--cron", "30 2 * * *", "--json")
        assert cluster.run("monitor", "create", "a", *flags, environment=CHICAGO).json["time_zone"] == CHICAGO["TZ"]
        # A monitor keeps its zone, wherever it is changed.
        changed = cluster.run("monitor", "update", "a", *flags, environment={"TZ": "Europe/Vienna"})
        assert changed.json["time_zone"] == CHICAGO["TZ"]
        assert cluster.run("monitor", "due", "30 2 * * *", environment=CHICAGO).stdout[10:19] == " 02:30:00"

    def test_a_date_with_two_readings_is_refused(self, cluster):
        for words in (("--since", "01/02/2026"), ("--query", "started:>01/02/2026"), ("--as-of", "01/02/2026")):
            assert "YYYY-MM-DD" in cluster.run("search", *words, code=2).stderr

    def test_a_scheduled_command_prints_no_note(self, cluster):
        for since in ("yesterday", "24h", MIDNIGHT):
            assert cluster.run("search", "--count", "--since", since, environment=CHICAGO).stderr == ""

    def test_the_gateway_says_how_it_read_a_time(self, cluster):
        def read(method, target, body=None):
            response = cluster.ask(method, target, body, cluster.token)
            assert response.status == 200, response.body
            return response.header("daybook-times-read")

        tokyo = "2026-01-01T00:00:00+09:00"
        for parameter in ("from=", "since=", "q=" + quote("started:>=")):
            assert read("GET", f"/v1/events?{parameter}2026-01-01") == tokyo
            assert read("GET", f"/v1/events?{parameter}2026-01-01T00:00:00Z") is None
        for body in ({"filters": ["since:2026-01-01"]}, {"as_of": "2026-01-01"}):
            assert read("POST", "/api/v1/audit_events_fmp/index", body) == tokyo
        assert read("POST", "/v1/subscriptions/copy/reset", {"from": "2026-01-01", "dry_run": True}) == tokyo

    def test_a_stored_filter_takes_no_relative_time(self, cluster):
        cluster.run("subscription", "create", "recent", "--filter", "since:7d", code=1)

    def test_days_need_a_zone_with_a_name(self, cluster):
        assert "add --time-zone" in cluster.run("report", "days", environment={"TZ": "ABC-3:17"}, code=2).stderr


def test_a_copy_of_a_zones_file_is_that_zone(start_cluster, scratch):
    zone = {"TZ": str(shutil.copy("/usr/share/zoneinfo/Europe/Vienna", scratch / "localtime"))}
    server = start_cluster(serve=True, environment=zone)
    assert {row["time_zone"] for row in server.run("application", "list", "--json").rows} == {"Europe/Vienna"}
    monitor = server.run("monitor", "create", "a", "--cron", "@daily", "--json", environment=zone).json
    assert monitor["time_zone"] == "Europe/Vienna"
