"""Times of posts with default settings: the order of dates, the server's zone, and what corrects a stored moment."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from support.harness import until
from support.wire import event

APPLICATION = ("--application", "planox2")
ORDERS = {"dmy": "%d/%m/%Y %H:%M:%S", "mdy": "%m/%d/%Y %I:%M:%S %p"}


def utc(moment):
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.000000Z")


def starts(server):
    return {row["unique_id"]: row["start_time_utc"] for row in server.run("search", "--json").rows}


def settings(server, slug="planox2"):
    data = server.call("POST", "/api/v1/applications/read", {"slug": slug})["data"]
    return data["time_zone"], data["date_order"]


def move_to(server, moment):
    server.clock.move(moment.timestamp() - server.clock.now())


def live_server(start_cluster, zone="UTC"):
    return start_cluster(serve=True, fake_clock=True, token_flags=APPLICATION, environment={"TZ": zone})


def next_year(month, day, hour=12):
    return datetime(datetime.now(UTC).year + 1, month, day, hour, tzinfo=UTC)


@pytest.mark.parametrize("name", ["Europe/London", "America/Chicago", "Asia/Kolkata"])
def test_live_runs_are_stored_at_their_true_moments(start_cluster, name):
    server, zone = live_server(start_cluster, name), ZoneInfo(name)
    half_hours = [next_year(10, 20, 0) + timedelta(minutes=30 * step + 10) for step in range(48 * 20)]
    repeated = [moment for moment in half_hours if moment.astimezone(zone).fold]
    moments = [next_year(1, 5), next_year(5, 4, 23), next_year(7, 24), next_year(12, 1)]
    expected = {}
    for moment in sorted(moments + repeated + [moment - timedelta(hours=1) for moment in repeated]):
        move_to(server, moment)
        for order, form in ORDERS.items():
            text, unique_id = moment.astimezone(zone).strftime(form), f"{order}-{len(expected)}"
            assert server.post(unique_id, start_time=text).status == 200
            # In bulk, and without an application.
            server.append([event(f"bulk-{unique_id}", start_time=text, stop_time=text)])
            expected |= {unique_id: utc(moment), f"bulk-{unique_id}": utc(moment)}
    assert {row["unique_id"]: row["start_time_utc"] for row in server.replay()} == expected
    assert server.status()["doubted_settings"] == []


def test_the_store_keeps_the_zone_in_which_it_was_founded(start_cluster):
    server = start_cluster(
        serve=True, token_flags=APPLICATION, environment={"TZ": ":/usr/share/zoneinfo/Asia/Tokyo"}
    )
    server.post("one")
    server.seal()
    server.restart(environment={"TZ": "Europe/Vienna"})
    server.run("application", "create", "shop")
    assert settings(server) == settings(server, "shop") == ("Asia/Tokyo", None)
    assert "date_order" not in server.call("GET", "/v1/self", token=server.token)
    server.run("application", "update", "planox2", "--date-order", "mdy")
    assert server.call("GET", "/v1/self", token=server.token)["date_order"] == "mdy"


def test_a_guess_is_a_finding_and_its_repetition_a_duplicate(start_cluster):
    server = start_cluster(serve=True, token_flags=APPLICATION)
    assert server.post("old", start_time="05/01/2020 10:00").status == 200
    assert starts(server) == {"old": "2020-05-01T10:00:00.000000Z"}
    until(lambda: server.status()["doubted_settings"], 60, "the guess is reported")
    assert "application update planox2 --date-order ORDER" in server.run("status").stdout
    server.run("application", "update", "planox2", "--date-order", "dmy")
    assert server.status()["doubted_settings"] == []
    assert server.post("old", start_time="05/01/2020 10:00").json["data"]["duplicate"]
    assert starts(server) == {"old": "2020-05-01T10:00:00.000000Z"}


def test_only_what_an_import_states_corrects_a_moment(start_cluster):
    server = start_cluster(serve=True, token_flags=APPLICATION)
    path = server.directory / "log.csv"
    path.write_text("unique_id,script_name,host_name,file_name,start_time\na,s,h,f,05/01/2020 10:00\n")

    def append(*flags):
        totals = server.run("append", path, "--json", *flags, token=server.token).json
        return totals["recorded"], starts(server)["a"][:16]

    assert append("--date-order", "mdy") == (1, "2020-05-01T10:00")
    server.run("application", "update", "planox2", "--date-order", "dmy", "--time-zone", "Asia/Tokyo")
    assert append() == (0, "2020-05-01T10:00")
    assert append("--date-order", "mdy") == (0, "2020-05-01T10:00")
    assert append("--time-zone", "UTC") == (0, "2020-05-01T10:00")
    assert append("--date-order", "dmy") == (1, "2020-01-05T01:00")
    server.seal()
    assert append("--time-zone", "Etc/GMT+6") == (1, "2020-01-05T16:00")
    assert append("--time-zone", "Etc/GMT+6", "--date-order", "dmy") == (0, "2020-01-05T16:00")
    assert append("--time-zone", "UTC", "--date-order", "mdy") == (1, "2020-05-01T10:00")
    assert "Europe/Vienna" in server.run("append", path, "--time-zone", "Europe/Viena", code=1).stderr
    server.stop()
    server.offline("verify", server.data())


@pytest.fixture(scope="class")
def source(start_cluster):
    server = live_server(start_cluster, "Europe/Vienna")
    move_to(server, next_year(1, 5))
    year = next_year(1, 5).year
    corrected = event("corrected", start_time="03/02/2020 10:00")
    server.append([corrected], server.token)
    server.run("backup", server.directory / "backup")
    server.call("POST", "/v1/events?date_order=dmy&correct=date_order", [corrected], token=server.token)
    server.post("live", start_time=f"05/01/{year} 13:00")
    server.post("words", start_time="Mon Jan 04 2027 03:00:00 GMT-0700 (Mountain Standard Time)")
    server.post("local-words", start_time="Jan 4, 2027 at 10:00 AM")
    server.post("early-stop", start_time="2027-01-04T10:00:00.250Z", stop_time="2027-01-04T10:00:00Z")
    move_to(server, next_year(1, 20))
    return server


class TestStoredMoments:
    """Moments that the arrival or a correction decided survive a copy and a recovery."""

    MOMENTS = (
        ("corrected", "2020-02-03T09:00:00.000000Z"),
        ("live", utc(next_year(1, 5))),
        ("words", "2027-01-04T10:00:00.000000Z"),
        ("local-words", "2027-01-04T09:00:00.000000Z"),
        ("early-stop", "2027-01-04T10:00:00.250000Z"),
    )

    def test_each_is_recorded(self, source):
        assert starts(source) == dict(self.MOMENTS)
        assert source.replay("unique_id=early-stop")[0]["duration_seconds"] == 0

    @pytest.mark.parametrize("name", ["all.ndjson", "all.csv"])
    def test_a_copy_in_another_zone_has_them(self, source, start_cluster, name):
        path = source.directory / name
        source.run("export", "-o", path)
        copy = start_cluster(serve=True)
        copy.run("append", path, "--copy")
        assert starts(copy) == dict(self.MOMENTS)
        assert copy.replay("unique_id=words")[0]["start_time"].startswith("Mon Jan")

    def test_a_recovery_has_them(self, source):
        source.stop()
        source.offline("verify", source.data())
        source.offline(
            "restore", source.directory / "backup", "--data", source.data(), "--replace", "--keep-tokens"
        )
        source.start_all()
        source.run("recover", source.data())
        assert starts(source) == dict(self.MOMENTS)
        assert source.post("live", start_time=f"05/01/{next_year(1, 5).year} 13:00").json["data"]["duplicate"]
