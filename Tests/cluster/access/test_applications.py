"""Requests that name another application, what widens access, and what an application leaves behind."""

from urllib.parse import quote

import pytest
from support import expiry
from support.two_applications import api, create_applications, create_token, create_user, log_in, new_session
from support.wire import CREATE, event

INDEX = "/api/v1/audit_events_fmp/index"


def reads(slug):
    """Each way to ask for an application's rows."""
    query = quote(f"host:fms-01 application:{slug}")
    return [
        ("GET", f"/v1/events?application={slug}", None),
        ("GET", f"/v1/events?q={query}", None),
        ("GET", f"/v1/events?q=application:{slug[:3]}*", None),
        ("GET", f"/v1/export?format=csv&application={slug}", None),
        ("GET", f"/v1/export?format=csv&q={query}", None),
        ("GET", f"/v1/scripts?application={slug}", None),
        ("GET", f"/v1/scripts/detail?application={slug}&file_name=PlanoX2.fmp12&script_name=Nightly", None),
        ("POST", INDEX, {"application": slug}),
        ("POST", INDEX, {"filters": [f"application:{slug}"]}),
        ("POST", INDEX, {"q": f"application={slug} OR application:shop"}),
        ("POST", "/api/v1/audit_events_fmp/counts", {"filters": [f"application:{slug}"]}),
        ("POST", "/v1/subscriptions", {"name": f"of-{slug}", "q": f"application:{slug}"}),
    ]


def administration(slug):
    return [
        ("GET", f"/v1/events?resource=administration&application={slug}", None),
        ("GET", f"/v1/erasures/matches?q=application:{slug}", None),
        ("POST", "/v1/erasures/preview", {"q": f"application:{slug}"}),
        ("POST", "/api/v1/tokens/index", {"filters": [f"application:{slug}"]}),
        ("POST", "/api/v1/roles/index", {"filters": [f"application:{slug}"]}),
    ]


def details(server, action):
    return [row for row in server.replay("resource=administration") if row["action"] == action][-1]["details"]


class TestNamedApplication:
    def test_two_applications_have_a_failed_run(self, server):
        create_applications(server)
        failed = {"stop_time": "2026-11-24T03:11:26Z", "notes": [{"error": 301}]}
        server.append([event(slug, application=slug, **failed) for slug in ("shop", "payroll")])

    def test_who_names_an_application_beyond_the_reach_is_refused(self, server):
        session, token = new_session(server, "ada", "shop/administrator"), create_token(server, "shop")
        for reader, requests in ((token, reads), (session, reads), (session, administration)):
            for request in requests("shop"):
                assert server.ask(*request, token=reader).status == 200, request
            for request in requests("payroll"):
                assert server.ask(*request, token=reader).status == 403, request
        assert len(server.replay("not_application=payroll&q=-application:payroll", token)) == 1

    def test_a_session_acts_for_the_application_that_a_native_request_names(self, server):
        session = new_session(server, "both", "shop/administrator", "payroll/administrator")
        (row,) = server.replay("application=payroll", session)
        assert row["unique_id"] == "payroll"
        assert (
            b"payroll" in server.ask("GET", "/v1/export?format=csv&application=payroll", token=session).body
        )
        assert "Nightly" in server.run("scripts", "--application", "payroll", token=session).stdout
        script = {name: row[name] for name in ("application", "file_name", "script_name", "sequence")}
        server.call("POST", "/v1/scripts/dismiss", script | {"problem": "failing"}, token=session)

    def test_a_session_that_reaches_all_needs_no_role_there(self, server):
        api(
            server,
            "roles/create",
            application="shop",
            slug="auditor",
            permissions=["events/replay"],
            reach="all",
        )
        assert len(server.replay("application=payroll", new_session(server, "auditor", "shop/auditor"))) == 1

    def test_only_those_who_may_list_applications_are_told_their_slugs(self, server):
        body = event("lost", application="unknown")
        refused = server.ask("POST", CREATE, body, token=create_token(server, "shop", permissions=["*"]))
        assert refused.status == 400 and b"payroll" not in refused.body
        assert b"payroll" in server.ask("POST", CREATE, body).body


class TestGains:
    def test_a_new_application_says_who_gains_what(self, server):
        for name, records in (("a", ["employee"]), ("b", ["employee", "client"]), ("suspended", [])):
            create_user(server, name, records=records)
        create_user(server, "root", cluster_administrator=True)
        roles = ["client", "employee", "liaison"]
        shown = server.run("application", "create", "hr", "--roles", ",".join(roles)).stdout
        assert "2 users gain by the role employee" in shown and "audit_events_fmp/revise" in shown
        assert "1 user gains by the role client" in shown and "liaison" not in shown
        gains = details(server, "applications/create")["gains"]
        assert [(gain["role"], gain["users"]) for gain in gains] == [("client", 1), ("employee", 2)]
        assert api(server, "applications/create", slug="sales", roles=roles)["gains"] == gains
        assert "gains" not in api(server, "applications/create", slug="private")
        assert (
            server.run("application", "create", "closed", "--roles", "application").stdout
            == "created closed\n"
        )

    def test_a_role_says_only_what_its_users_lacked(self, server):
        role = {"application": "hr", "slug": "client"}
        wider = api(server, "roles/update", **role, permissions=["events/replay", "events/export"])
        gain = {"role": "client", "users": 1, "permissions": ["events/export"], "reach": "own"}
        assert wider["gains"] == details(server, "roles/update")["gains"] == [gain]
        shown = server.run("role", "update", "hr/client", "--reach", "all").stdout
        assert "1 user gains by the role client, for all applications: events/replay, events/export" in shown
        assert "gains" not in api(server, "roles/update", **role, reach="own")
        created = api(server, "roles/create", application="closed", slug="employee", permissions=["*"])
        assert created["gains"] == [{"role": "employee", "users": 2, "permissions": ["*"], "reach": "own"}]


@pytest.mark.cluster(**expiry.expiring())
class TestDeletion:
    def test_an_application_with_events_is_in_use(self, cluster):
        create_applications(cluster)
        for slug in ("shop", "payroll"):
            expiry.record(cluster, slug, application=slug)
        # What it wrote of another's event is not its own.
        expiry.record(cluster, "shop", application="payroll", host_name="other")
        cluster.seal()
        cluster.restart()
        for slug in ("shop", "payroll"):
            refused = cluster.ask("POST", "/api/v1/applications/delete", {"slug": slug})
            assert refused.status == 400 and b"it has events" in refused.body

    def test_erased_events_do_not_count_and_the_next_one_says_what_it_inherits(self, cluster):
        api(cluster, "tokens/revoke", id=api(cluster, "tokens/create", application="payroll")["id"])
        cluster.call("POST", "/v1/erasures", {"unique_id": "payroll", "reason": "test"})
        cluster.run("application", "delete", "payroll")
        shown = cluster.run("application", "create", "payroll").stdout
        assert (
            "inherits from a deleted application of this name: administrative events, revoked tokens" in shown
        )
        assert details(cluster, "applications/create")["inherits"] == [
            "administrative_events",
            "revoked_tokens",
        ]
        assert "inherits" not in api(cluster, "applications/create", slug="new")

    def test_expired_events_do_not_count(self, cluster):
        cluster.advance(40)
        cluster.seal()
        expiry.expire(cluster, 30)
        cluster.run("application", "delete", "shop")


class TestUsers:
    def test_an_update_is_no_way_to_read_a_user(self, server):
        create_applications(server)
        session = new_session(server, "ada", "shop/administrator")
        create_user(server, "other", phone="555 0100")
        create_user(server, "root", cluster_administrator=True)
        for name in ("other", "root", "nobody"):
            body = {"id": f"{name}@example.com", "roles": []}
            refused = server.ask("POST", "/api/v1/users/update", body, token=session)
            assert refused.status == 400 and b"no such user" in refused.body

    def test_an_update_shows_a_user_only_while_the_author_may_read_the_user(self, server):
        session, user = log_in(server, "ada", "shop"), {"id": "other@example.com"}
        assert api(server, "users/update", session, **user, roles=["shop/application"])["phone"] == "555 0100"
        assert list(api(server, "users/update", session, **user, roles=[])) == ["id", "access_changes"]
        blind = api(server, "tokens/create", kind="admin", permissions=["users/update"])["token"]
        assert list(api(server, "users/update", blind, **user, roles=[])) == ["id"]

    def test_an_applications_administrator_cannot_create_the_role_of_a_record(self, server):
        session = log_in(server, "ada", "shop")
        assert server.ask("POST", "/api/v1/roles/create", {"slug": "employee"}, token=session).status == 403
        api(server, "roles/create", session, slug="staff")


def test_an_erased_event_stays_its_applications(server):
    create_applications(server)
    shop, payroll = create_token(server, "shop"), create_token(server, "payroll")
    erasers = {slug: new_session(server, slug, f"{slug}/administrator") for slug in ("shop", "payroll")}
    ids = ("1001", "1002")
    server.append([event(unique_id) for unique_id in ids], shop)

    def refusals():
        found = []
        for unique_id in ids:
            erasure = {"unique_id": unique_id, "reason": "test"}
            for response in (
                server.ask("POST", CREATE, event(unique_id), token=payroll),
                server.ask("POST", "/v1/erasures", erasure, token=erasers["payroll"]),
            ):
                assert response.status == 403
                found.append(response.json.get("message") or response.json["detail"])
        return found

    before = refusals()
    assert "may not erase the events of that event's application" in before[1]
    server.call("POST", "/v1/erasures", {"unique_id": "1001", "reason": "test"}, token=erasers["shop"])
    server.call("POST", "/v1/erasures/batch", {"unique_ids": ["1002"], "reason": "test"})
    assert refusals() == before
    # From a state table, and not from the entries.
    server.seal()
    server.seal()
    server.restart()
    assert refusals() == before
    assert server.call("POST", CREATE, event("1001"), token=shop)["data"]["erased"]


def test_a_misspelled_application_does_not_look_healthy(server):
    assert "found no run of planx2" in server.run("scripts", "--application", "planx2").stderr
