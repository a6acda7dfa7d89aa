"""How applications write times: set by one gateway, followed by all, kept; and wrong settings told of."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from support.harness import until
from support.wire import CREATE, event, post

pytestmark = pytest.mark.usefixtures("second_gateway")


@pytest.fixture(scope="class")
def second_gateway(cluster):
    cluster.restart("b")
    return cluster.running["b"]


def settings(cluster, gateway, slug="planox2"):
    """Name, zone and order of dates, as a gateway has them."""
    data = cluster.call("POST", "/api/v1/applications/read", {"slug": slug}, to=gateway)["data"]
    return data["name"], data["time_zone"], data["date_order"]


def doubts(cluster, gateway):
    rows = cluster.status(gateway)["doubted_settings"]
    return [(row["application"], row["host_name"], row["setting"]) for row in rows]


def until_both_have(cluster, read, expected):
    until(lambda: all(read(cluster, name) == expected for name in "ab"), 60, f"both gateways have {expected}")


def update(cluster, *words, **options):
    return cluster.run("application", "update", *words, **options)


def send(cluster, unique_id, to="a", **fields):
    return post(cluster.gateway_port(to), CREATE, event(unique_id, token=cluster.admin_token, **fields))


@pytest.fixture(scope="class")
def first_name(cluster):
    return settings(cluster, "a")[0]


class TestChanges:
    def test_an_application_begins_with_utc_and_no_order(self, cluster):
        assert settings(cluster, "b")[1:] == ("UTC", None)

    def test_both_gateways_see_a_change_that_leaves_the_rest(self, cluster, first_name):
        update(cluster, "planox2", "--time-zone", "Europe/Vienna")
        until_both_have(cluster, settings, (first_name, "Europe/Vienna", None))
        update(cluster, "planox2", "--date-order", "dmy", to="b")
        until_both_have(cluster, settings, (first_name, "Europe/Vienna", "dmy"))
        update(cluster, "planox2", "--name", "Plano")
        until_both_have(cluster, settings, ("Plano", "Europe/Vienna", "dmy"))

    def test_application_index_shows_the_settings(self, cluster):
        assert re.search(r"planox2 +Plano +Europe/Vienna +dmy", cluster.run("application", "index").stdout)

    def test_an_unknown_zone_or_order_is_refused_with_suggestions(self, cluster):
        assert "Europe/Vienna" in update(cluster, "planox2", "--time-zone", "Europe/Viena", code=1).stderr
        assert "mdy, dmy, ymd" in update(cluster, "planox2", "--date-order", "dym", code=1).stderr

    def test_the_administrative_event_has_the_old_and_the_new_value(self, cluster, first_name):
        rows = cluster.replay("resource=administration")
        details = [row["details"] for row in rows if row["action"] == "applications/update"]
        assert details[0]["changes"] == {"time_zone": {"old": "UTC", "new": "Europe/Vienna"}}
        assert [{name: row[name] for name in row.keys() - {"changes"}} for row in details] == [
            {"time_zone": {"from": "UTC", "to": "Europe/Vienna"}},
            {"date_order": {"to": "dmy"}},
            {"name": {"from": first_name, "to": "Plano"}},
        ]

    def test_a_stop_that_fits_only_the_earlier_zone_is_a_duplicate_or_refused(self, cluster):
        fields = {
            "application": "planoauth",
            "start_time": "2026-06-01T09:00:00Z",
            "stop_time": "2026-06-01 10:00",
        }
        assert send(cluster, "repeated", **fields).status == 200
        update(cluster, "planoauth", "--time-zone", "Europe/Vienna")
        until(lambda: settings(cluster, "a", "planoauth")[1] == "Europe/Vienna", 60, "the zone has changed")
        response = send(cluster, "repeated", **fields)
        assert (response.status, response.json["data"]["duplicate"]) == (200, True)
        response = send(cluster, "new", **fields)
        assert (response.status, response.json["errors"][0]["message"]) == (400, "before start_time")
        update(cluster, "planoauth", "--time-zone", "UTC")

    def test_the_settings_outlast_a_compaction_and_a_restart_of_everything(self, cluster, second_gateway):
        """Through a state table, for a compaction seals the segment first."""
        cluster.post("one")
        assert cluster.run("compact", "--wait", "--json").json["state"] == "completed"
        cluster.until_equal()
        for member in (1, 2, 3, "a"):
            cluster.kill(member)
        cluster.start_all()
        cluster.until_ready("b")
        until_both_have(cluster, settings, ("Plano", "Europe/Vienna", "dmy"))
        assert not second_gateway.has_exited()


class TestWrongDateOrder:
    def test_a_date_that_cannot_be_month_first_is_reported_once(self, cluster, second_gateway):
        update(cluster, "planoorder", "--date-order", "mdy", to="b")
        fields = {"host_name": "fms-wien", "application": "planoorder", "start_time": "24/11/2026 15:11:25"}
        for number in range(3):
            response = send(cluster, f"order-{number}", to="b", **fields)
            assert response.status == 200, response.body
        until_both_have(cluster, doubts, [("planoorder", "fms-wien", "date_order")])
        remedy = "update planoorder --date-order dmy"
        status = cluster.run("status").stdout
        assert "fms-wien" in status
        assert remedy in status
        assert cluster.run("notification", "list", "--unread").stdout.count("fms-wien") == 1
        until(lambda: remedy in second_gateway.said(), 60, "gateway b logs the remedy")
        assert second_gateway.said().count("a setting is probably wrong") == 1

    def test_the_doubt_goes_when_the_order_is_set(self, cluster):
        update(cluster, "planoorder", "--date-order", "dmy")
        until_both_have(cluster, doubts, [])
        assert "fms-wien" not in cluster.run("status").stdout


class TestWrongTimeZone:
    @staticmethod
    def send_ahead(cluster, numbers, hours, form="%m/%d/%Y %I:%M:%S %p"):
        for number in numbers:
            start = (datetime.now(UTC) + timedelta(hours=hours)).strftime(form)
            response = send(
                cluster, f"zone-{number}", host_name="fms-linz", application="planoauth", start_time=start
            )
            assert response.status == 200, response.body

    def test_four_posts_an_hour_ahead_and_times_with_an_offset_raise_no_doubt(self, cluster):
        self.send_ahead(cluster, range(4), 1)
        self.send_ahead(cluster, [9], 0)
        self.send_ahead(cluster, range(10, 22), 1, "%Y-%m-%dT%H:%M:%SZ")
        assert doubts(cluster, "a") == []

    def test_five_in_a_row_say_that_the_zone_is_not_set(self, cluster):
        self.send_ahead(cluster, range(30, 35), 1)
        until_both_have(cluster, doubts, [("planoauth", "fms-linz", "time_zone")])
        status = cluster.run("status", to="b").stdout
        assert "time zone is probably not set" in status
        assert "daybook application update planoauth --time-zone" in status

    def test_the_doubt_goes_when_the_zone_is_set(self, cluster):
        update(cluster, "planoauth", "--time-zone", "Europe/Vienna")
        until_both_have(cluster, doubts, [])
