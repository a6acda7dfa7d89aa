"""An Auditor reads, follows, exports and verifies one application, sees its changes, and changes nothing."""

import re

import pytest
from support.harness import until
from support.mock_provider import MockProvider, sign_in
from support.reach_cases import operations
from support.releases import BY_VERSION
from support.stores import RecordedStore
from support.two_applications import PASSWORD, api, create_applications, create_user, log_in, new_session
from support.wire import event, sensitive

ROLE = "built-in-auditor"
# These are posted, and only read.
READING = (
    operations("POST /api/v1/audit_events_fmp/", "read history index counts")
    | operations("POST /api/v1/", "users/read")
)
# These need no permission: they have a credential of their own, or concern the caller's login.
SELF_SERVICE = (
    operations("POST /api/v1/sessions/", "create create_sso begin_sso read index delete")
    | operations("POST /api/v1/users/", "change_password client_register")
    | operations("POST /", "ping/{ping} v1/cluster/join v1/cluster/join/status")
)


@pytest.fixture(scope="class")
def auditor(server, scratch):
    """A session. The application has a role of its own with the level's name, which allows everything."""
    create_applications(server)
    api(server, "roles/create", application="shop", slug="auditor", permissions=["*"])
    server.append([event("sold", application="shop"), event("paid", application="payroll")])
    (scratch / "password").write_text(PASSWORD)
    flags = ("--access", "auditor", "--application", "shop", "--password-file", scratch / "password")
    server.run("user", "create", "audit@example.com", *flags)
    return log_in(server, "audit", "shop")


@pytest.fixture(scope="class")
def boss(server, auditor):
    return new_session(server, "boss", "shop/administrator")


class TestAuditor:
    def test_the_commands_read_export_and_verify_one_application(self, server, auditor, scratch):
        for words in (("search",), ("replay",), ("export", "--format", "csv")):
            shown = server.run(*words, token=auditor).stdout
            assert "sold" in shown and "paid" not in shown, words
        server.run("export", "--format", "tar", "--out", scratch / "events.tar", token=auditor)
        key = server.ask("GET", "/tlog/vkey", token=auditor).body.decode().strip()
        server.offline("verify", scratch / "events.tar", "--key", key)
        changes = server.replay("resource=administration", auditor)
        assert {row["application"] for row in changes} == {"shop"}
        assert {"roles/create", "events/export"} <= {row["action"] for row in changes}

    def test_every_route_that_changes_something_refuses(self, server, auditor):
        paths = server.call("GET", "/openapi.json")["paths"]
        served = {f"{method.upper()} {path}" for path in paths for method in paths[path]}
        changing = {name for name in served if not name.startswith(("GET", "HEAD"))} - READING - SELF_SERVICE
        admitted = {}
        # Reading a subscription takes its lease from its reader.
        for operation in sorted(changing | {"GET /v1/subscriptions/{name}/events"}):
            method, target = re.sub(r"\{\w+\}", "1", operation).split()
            response = server.ask(method, target, {"_": 1} if method in ("POST", "PUT") else None, auditor)
            if response.status != 403:
                admitted[operation] = response.body[:200]
        assert admitted == {}

    def test_self_service_gives_no_record_and_ends_no_other_session(self, server, auditor, boss):
        registration = {"token": auditor, "first_name": "A", "last_name": "B"}
        assert sensitive(server.port, "users/client_register", registration).status == 403
        assert server.ask("POST", "/api/v1/sessions/delete", {"id": boss.split("_")[2]}, auditor).status != 200
        assert server.ask("GET", "/v1/self", token=boss).status == 200

    def test_an_auditor_of_several_applications_logs_in_and_has_no_other_role(self, server, auditor):
        roles = [f"shop/{ROLE}", f"payroll/{ROLE}"]
        made = api(server, "users/create", email="both@example.com", password=PASSWORD, roles=roles)
        assert [row["application"] for row in made["access_changes"]["users"][0]["applications"]] == ["payroll", "shop"]
        registration = {"token": log_in(server, "both", "payroll"), "first_name": "A", "last_name": "B"}
        assert sensitive(server.port, "users/client_register", registration).status == 403

    def test_the_role_cannot_be_changed(self, server, auditor):
        for action in ("create", "update", "delete"):
            body = {"application": "shop", "slug": ROLE} | ({} if action == "delete" else {"permissions": ["*"]})
            assert b"built-in role" in server.ask("POST", f"/api/v1/roles/{action}", body).body

    def test_the_applications_administrator_lists_auditors_and_gives_the_level(self, server, boss):
        assert "audit@example.com" in server.run("user", "list", token=boss).stdout
        user = api(server, "users/create", email="new@example.com", access="shop/administrator")["id"]
        assert api(server, "users/update", boss, id=user, access="shop/auditor")["roles"] == [f"shop/{ROLE}"]
        assert server.ask("POST", "/api/v1/users/update", {"id": user, "access": "payroll/auditor"}, boss).status == 403

    def test_a_leavers_address_stays_in_the_applications_in_which_it_could_be_seen(self, server, auditor, boss):
        bob = new_session(server, "bob", "shop/administrator", "payroll/administrator")
        for slug in ("shop", "payroll"):
            api(server, "audit_events_fmp/create", bob, **event(f"bob-{slug}", application=slug))
        api(server, "tokens/create", bob, name="by bob")
        reading = ["events/replay", "audit_events_fmp/history"]
        api(server, "roles/create", application="shop", slug="wide", reach="all", permissions=reading)
        wide = new_session(server, "wide", "shop/wide", f"shop/{ROLE}")

        def names(query, reader):
            rows = [row for row in server.replay(query, reader) if row["written_by"].startswith(bob.split("_")[2])]
            return [row.get("written_by_name") for row in rows]

        for access in ("payroll/administrator", "none"):
            api(server, "users/update", id="bob@example.com", access=access)
            for reader in (boss, auditor):
                for query in ("", "resource=administration"):
                    assert set(names(query, reader)) == {"bob@example.com"}
            assert names("", wide) == ["bob@example.com", None]
        api(server, "users/delete", id="bob@example.com")
        assert names("", boss) == [None]

    def test_a_cluster_auditor_sees_every_change(self, server, auditor, scratch):
        flags = ("--access", "cluster-auditor", "--password-file", scratch / "password")
        created = server.run("user", "create", "all@example.com", *flags)
        assert "gains access as cluster-auditor" in created.stderr
        session = log_in(server, "all", "*")
        everything = {row["sequence"] for row in server.replay("resource=administration")}
        seen, own = ({row["sequence"] for row in server.replay("resource=administration", one)} for one in (session, auditor))
        assert everything <= seen and not everything <= own
        assert {"sold", "paid"} <= {row.get("unique_id") for row in server.replay("", session)}
        assert server.call("GET", "/v1/self", token=session)["may_export_complete"]
        assert "scope all" in server.run("can", "all@example.com", "administration/replay").stdout

    def test_a_cluster_auditor_sees_who_acted_in_every_application(self, server, auditor):
        session = log_in(server, "all", "*")
        authors = {f"{slug}-boss": new_session(server, f"{slug}-boss", f"{slug}/administrator") for slug in ("shop", "payroll")}
        create_user(server, "root", cluster_administrator=True)
        authors["root"] = log_in(server, "root", "shop")
        for name, author in authors.items():
            api(server, "tokens/create", author, application=name.split("-")[0].replace("root", "shop"))
        api(server, "users/update", id="payroll-boss@example.com", access="none")
        rows = server.replay("resource=administration", session)
        for name, author in authors.items():
            (row,) = (row for row in rows if row["written_by"].startswith(author.split("_")[2]) and row["action"] == "tokens/create")
            user = api(server, "users/read", session, id=row["written_by"].split("/")[1])
            assert row["written_by_name"] == user["email"] == f"{name}@example.com"
        assert "scope all" in server.run("can", "all@example.com", "users/read").stdout
        for route, body in (("users/index", {}), ("tokens/index", {}), ("users/update", {"id": user["id"], "phone": "1"})):
            assert server.ask("POST", f"/api/v1/{route}", body, session).status == 403
        assert server.ask("POST", "/api/v1/users/read", {"email": "payroll-boss@example.com"}, auditor).status == 400

    def test_only_a_cluster_administrator_gives_the_cluster_level(self, server, auditor):
        api(server, "roles/create", application="shop", slug="almighty", permissions=["*"], reach="all")
        wide = new_session(server, "almighty", "shop/almighty")
        change = {"id": "audit@example.com", "access": "shop/cluster-auditor"}
        assert server.ask("POST", "/api/v1/users/update", change, wide).status == 403

    def test_a_mapping_gives_the_level_unless_a_role_has_its_name(self, server, auditor, scratch):
        with MockProvider(scratch) as provider:
            server.gateway_flags += provider.flags
            server.restart(1)
            server.call("PUT", "/v1/sso", provider.settings())
            done = server.run("sso", "set", "--map", "staff=planox2/auditor", "--map", "old=shop/auditor")
            assert f"For the Auditor level, map shop/{ROLE}" in done.stderr
            assert [row["role"] for row in server.call("GET", "/v1/sso")["mapping"]] == [ROLE, "auditor"]
            session = sign_in(server, provider).json["data"]["token"]
        mapped, assigned = (server.call("GET", "/v1/self", token=one)["permissions"] for one in (session, auditor))
        assert mapped == assigned and "events/export" in mapped


def test_an_upgraded_store_gets_the_level_and_keeps_its_roles(start_cluster):
    store = start_cluster(RecordedStore, release=BY_VERSION["0.4.0"].recording)
    api(store, "roles/create", application="planoorder", slug="auditor", permissions=["audit_events_fmp/read"])
    roles = api(store, "roles/index")["results"]
    user = create_user(store, "audit")

    def give(**members):
        return store.ask("POST", "/api/v1/users/update", {"id": user, **members})

    store.run("upgrade", "finish")
    until(lambda: give(access="planoorder/auditor").status == 200, 60, "the gateway knows the rules")
    assert store.replay("resource=administration", log_in(store, "audit", "planoorder"))
    narrowed = {"permissions": ["audit_events_fmp/create", "audit_events_fmp/read_own"]}
    expected = [role | narrowed if role["slug"] == "client" else role for role in roles]
    assert api(store, "roles/index")["results"] == expected
