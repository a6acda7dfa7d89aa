"""The reach of a role on the routes of monitors, incidents, notifications, dismissals and holds."""

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.two_applications import api, create_applications, ended_run, new_session

PERMISSIONS = ["monitors/*", "holds/*", "notifications/*", "scripts/dismiss", "audit_events_fmp/index"]
OWNERS = {"shop": {"application": "shop"}, "payroll": {"application": "payroll"}, "all": {}}
MONITOR_CHANGES = [
    ("POST", "/update", {"failures": 5}),
    ("POST", "/mute", {"duration_seconds": 3600}),
    ("POST", "/mute", {"host_name": "fm1", "duration_seconds": 3600}),
    ("POST", "/unmute", None),
    ("POST", "/test", None),
    ("DELETE", "", None),
]


def session_with(server, name, permissions, reach):
    api(server, "roles/create", slug=name, application="shop", permissions=permissions, reach=reach)
    return new_session(server, name, f"shop/{name}")


def listed(server, token, path, member):
    rows = server.call("GET", f"/v1/{path}", token=token)[path.replace("-", "_").rpartition("/")[2]]
    return sorted(row[member] for row in rows)


def job(application, script="Import", **more):
    run = ended_run("any", application, script, **more)
    return {name: run[name] for name in ("application", "file_name", "script_name", "host_name")}


@pytest.fixture(scope="class")
def oncall(server):
    """A session of shop. Each application has a failed run, and it and the cluster a monitor."""
    create_applications(server)
    for name, owner in OWNERS.items():
        server.call("POST", "/v1/targets", {"name": name, "kind": "slack", "secret": f"{server.url}/{name}"})
        definition = {"name": name, "per": "script", "targets": [f"slack:{name}"]}
        server.call("POST", "/v1/monitors", definition | owner)
    server.append([ended_run(f"{slug}-1", slug, "Import") for slug in ("shop", "payroll")])
    until(lambda: server.call("GET", "/v1/incidents")["open"] == 4, TIMEOUT, "the incidents open")
    return session_with(server, "oncall", PERMISSIONS, "own")


class TestReach:
    def test_lists_have_only_the_own_monitors_and_incidents(self, server, oncall):
        assert listed(server, oncall, "monitors", "name") == ["shop"]
        assert listed(server, oncall, "incidents", "monitor") == ["shop"]
        assert server.call("GET", "/v1/incidents", token=oncall)["open"] == 1

    @pytest.mark.parametrize("name", ["payroll", "all"])
    def test_other_monitors_are_refused(self, server, oncall, name):
        for method, action, body in [("GET", "", None), *MONITOR_CHANGES]:
            response = server.ask(method, f"/v1/monitors/{name}{action}", body, oncall)
            assert (response.status, b"watches payroll" in response.body) == (403, False), action
        assert server.ask("GET", f"/v1/incidents?monitor={name}", token=oncall).status == 403

    def test_a_role_with_the_reach_all_needs_no_search(self, server):
        wide = session_with(server, "wide", ["monitors/index", "monitors/mute"], "all")
        assert listed(server, wide, "monitors", "name") == sorted(OWNERS)
        server.call("POST", "/v1/monitors/payroll/unmute", token=wide)

    def test_can_shows_the_reach(self, server):
        def operations(name):
            query = f"who={name}@example.com&application=shop"
            return {
                row["operation"]: row for row in server.call("GET", f"/v1/permissions?{query}")["operations"]
            }

        own = operations("oncall")
        names = [
            name for name in own if name.startswith(("monitors/", "holds/", "notifications/", "scripts/"))
        ]
        assert {own[name]["reach"] for name in names} == {"own"}
        assert operations("wide")["monitors/mute"]["reach"] == "all"
        session_with(server, "blind", ["monitors/*"], "all")
        assert not operations("blind")["monitors/update"]["may"]

    def test_notifications_of_other_monitors_are_hidden(self, server, oncall):
        def notifications(token=None):
            return {row["alert"]: row["id"] for row in api(server, "notifications/index", token)["results"]}

        until(lambda: len(notifications()) == 3, TIMEOUT, "no message can be delivered")
        assert list(notifications(oncall)) == ["monitor shop"]
        theirs = {"id": notifications()["monitor payroll"]}
        assert server.ask("POST", "/api/v1/notifications/read", theirs, oncall).status == 400

    def test_dismissals_are_listed_with_their_names_within_the_reach(self, server, oncall):
        for verb in ("retire", "unretire"):
            assert server.ask("POST", f"/v1/scripts/{verb}", job("payroll"), oncall).status == 403
        server.run("scripts", "dismiss", "Import", "--application", "shop", token=oncall)
        server.call("POST", "/v1/scripts/retire", job("payroll"))
        (own,) = server.call("GET", "/v1/scripts/dismissals", token=oncall)["dismissals"]
        assert own.items() >= (job("shop") | {"scope": "host", "problem": "failing"}).items()
        (record,) = [
            row for row in server.replay("resource=administration") if row["action"] == "scripts/dismiss"
        ]
        assert (own["subject"], own["job"]) == (record["subject"], record["details"]["job"])
        page = server.call("GET", "/v1/scripts/dismissals?limit=1")
        assert (page["total"], page["next_offset"], page["dismissals"][0]["scope"]) == (2, 1, "retirement")

    def test_a_dismissal_outlasts_a_restart_and_ends_with_a_later_run(self, server):
        server.seal()
        server.restart()
        assert listed(server, None, "scripts/dismissals", "application") == ["payroll", "shop"]
        server.append([ended_run("payroll-2", "payroll", "Import")])
        assert listed(server, None, "scripts/dismissals", "application") == ["shop"]

    def test_dismissing_a_misspelled_script_says_that_it_has_no_runs(self, server):
        for script, has_runs in (("Imprt", False), ("Import", True)):
            body = job("shop", script) | {"problem": "hung", "sequence": 0}
            result = server.call("POST", "/v1/scripts/dismiss", body)
            assert (result["has_runs"], "warning" in result) == (has_runs, not has_runs)

    def test_holds_are_of_the_own_events(self, server, oncall):
        server.call("POST", "/v1/holds", {"unique_id": "payroll-1", "reason": "theirs"})
        server.call("POST", "/v1/holds", {"unique_id": "shop-1", "reason": "ours"}, token=oncall)
        for name in ("payroll-1", "payroll-2", "not-yet"):
            assert server.ask("POST", "/v1/holds", {"unique_id": name, "reason": "x"}, oncall).status == 403
            assert server.ask("DELETE", f"/v1/holds/{name}", token=oncall).status == 403
        assert listed(server, oncall, "holds", "unique_id") == ["shop-1"]
        foreign = ["payroll-1", "payroll-2", "not-yet"]
        found = server.call("POST", "/v1/held-events", {"unique_ids": ["shop-1", *foreign]}, token=oncall)
        assert found == {"held": [{"unique_id": "shop-1"}], "unchecked": foreign}
        server.call("DELETE", "/v1/holds/shop-1", token=oncall)
        assert listed(server, None, "holds", "unique_id") == ["payroll-1"]

    def test_case_holds_are_of_the_own_application(self, server, oncall):
        for name, owner in OWNERS.items():
            hold, status = {"name": name, "reason": "a case"} | owner, 200 if name == "shop" else 403
            assert server.ask("POST", "/v1/case-holds", hold, oncall).status == status
            server.call("POST", "/v1/case-holds", hold)
            assert listed(server, oncall, "case-holds", "name") == (["shop"] if name == "shop" else [])
            for method in ("GET", "DELETE"):
                assert server.ask(method, f"/v1/case-holds/{name}", token=oncall).status == status

    def test_the_own_monitor_can_be_changed(self, server, oncall):
        for method, action, body in MONITOR_CHANGES:
            server.call(method, f"/v1/monitors/shop{action}", body, token=oncall)


def test_a_session_manages_the_monitors_and_holds_of_each_of_its_applications(server):
    create_applications(server)
    for slug in ("shop", "payroll"):
        api(server, "roles/create", slug="oncall", application=slug, permissions=PERMISSIONS, reach="own")
    both = new_session(server, "both", "shop/oncall", "payroll/oncall")
    definition = {"name": "pay", "application": "payroll"}
    assert server.ask("POST", "/v1/monitors", definition | {"query": "application:shop"}, both).status == 400
    server.call("POST", "/v1/monitors", definition, token=both)
    server.call("POST", "/v1/case-holds", definition | {"reason": "audit"}, token=both)
    for path in ("monitors", "case-holds"):
        assert listed(server, both, path, "name") == ["pay"]
        server.call("DELETE", f"/v1/{path}/pay", token=both)


def test_the_longest_names_can_be_dismissed_and_held(server):
    name = "é" * 512
    server.append([ended_run("long", "planox2", name, file_name=name)])
    server.run("scripts", "dismiss", name)
    assert listed(server, None, "scripts/dismissals", "file_name") == [name]
    server.call("POST", "/v1/case-holds", {"name": "long", "reason": "a case", "script_name": name})
    server.seal()
    server.restart()
    assert server.call("GET", "/v1/case-holds/long")["events"] == 1
    assert server.ask("POST", "/v1/erasures", {"unique_id": "long", "reason": "x"}).status == 409
