"""Events that are posted with `alerts=false`: who may post them, and what they do not set off."""

import time
from datetime import UTC, datetime

import pytest
from support.harness import until
from support.smtp_alerts import owed
from support.wire import event

PERMISSION = "events/suppress_alerts"
CREATE = "audit_events_fmp/create"
RULES = """from = audit@example.com
alert = notes contains "error" -> devs@example.com
alert = longer than 1 s -> devs@example.com
alert = no stop_time after 1 s -> devs@example.com
"""


def token(server, *permissions):
    parameters = {"application": "planox2", "permissions": permissions}
    return server.call("POST", "/api/v1/tokens/create", parameters)["data"]["token"]


def post(server, writer, events, target="/v1/events?alerts=false"):
    return server.ask("POST", target, events, writer)


def failed(name):
    now = datetime.now(UTC).isoformat()
    return event(name, script_name=name, start_time=now, stop_time=now, notes=[{"error": 301}])


def rows(server):
    return {(row["unique_id"], row["revision"]): row for row in server.replay()}


@pytest.fixture(scope="class")
def writer(server):
    return token(server, CREATE, PERMISSION)


def test_a_writer_needs_the_permission_by_its_name(server):
    for permissions in ([CREATE], [CREATE, "events/*"], ["*"]):
        writer = token(server, *permissions)
        for path in ("/v1/events", "/v1/events/dry-run"):
            response = post(server, writer, [failed("refused")], f"{path}?alerts=false")
            assert response.status == 403, f"{permissions} at {path}"
            assert PERMISSION.encode() in response.body
    assert post(server, server.admin_token, [], "/v1/events?alerts=no").status == 400
    assert rows(server) == {}


def test_the_response_confirms_the_parameter_also_without_events(server, writer):
    assert post(server, writer, []).header("daybook-alerts") == "false"
    assert post(server, writer, [], "/v1/events?alerts=true").header("daybook-alerts") is None


@pytest.fixture(scope="class")
def imported(server):
    """A run that has failed since the rules and a monitor were set."""
    server.call("POST", "/api/v1/alerts/update", {"rules": RULES})
    server.call("POST", "/v1/monitors", {"name": "all", "per": "script"})
    return failed("imported")


class TestImportedRuns:
    def test_they_set_off_no_rule_and_no_monitor_and_a_later_failure_does(self, server, writer, imported):
        long = event("long", start_time="2021-03-01T10:00:00Z", stop_time="2021-03-01T11:00:00Z")
        assert [line["code"] for line in post(server, writer, [imported, long, event("open")]).lines] == [
            200
        ] * 3
        # A watch of the open run would have ended by then.
        time.sleep(1.1)
        post(server, writer, [failed("live")], "/v1/events")
        assert owed(server) == 1
        found = until(lambda: server.call("GET", "/v1/incidents")["incidents"], 120, "an incident", 0.1)
        assert [incident["run"]["unique_id"] for incident in found] == ["live"]

    def test_the_mark_is_of_one_revision_and_outlasts_a_repeated_post_and_a_restart(
        self, server, writer, imported
    ):
        again = post(server, writer, [imported], "/v1/events").json
        assert (again["data"]["duplicate"], owed(server)) == (True, 1)
        corrected = failed("live") | {"application": "planoorder"}
        assert post(server, server.admin_token, [corrected]).json["data"]["revision"] == 2
        server.restart()
        marks = {key: row.get("alerts_suppressed") for key, row in rows(server).items()}
        expected = {(name, 1): True for name in ("imported", "long", "open")}
        assert marks == expected | {("live", 1): None, ("live", 2): True}
        assert owed(server) == 1

    def test_a_condition_finds_them(self, server, writer):
        post(server, writer, [failed("ordinary")], "/v1/events")
        marked = [("imported", 1), ("live", 2), ("long", 1), ("open", 1)]
        for command in (["search", "--json"], ["replay"]):
            found = server.run(*command, "--filter", "alerts_suppressed").rows
            assert sorted((row["unique_id"], row["revision"]) for row in found) == marked, command
        filters = {"filters": ["alerts_suppressed", "outcome:failed"], "by": ["script_name"]}
        assert server.call("POST", "/api/v1/audit_events_fmp/counts", filters)["data"]["count"] == 2


