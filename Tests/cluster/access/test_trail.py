"""Every change leaves one administrative record: who, from where, old and new values, and whose it is."""

import ipaddress
import json
from datetime import date, timedelta

import pytest
from support.expiry import expire, expiring, record_singly
from support.harness import until
from support.members import members
from support.mock_provider import CLIENT_SECRET, MockProvider, visit
from support.stored_files import holding
from support.wire import event, sensitive

PASSWORD = "first-password"
EMAIL = "ada@example.com"
JOB = {"application": "shop", "file_name": "Orders", "script_name": "Import", "host_name": "fm1"}
SECRET = {"changed": True}


def trail(cluster, query="", token=None):
    return cluster.replay(f"resource=administration{query}", token)


class Walk:
    """Makes changes, and remembers which operations have made them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.seen = set()

    def __call__(self, operation, body, application, name=None, token=None, query="", **expected):
        """Returns the response. `expected` has (old, new) by field, or SECRET."""
        method, template = operation.split()
        self.seen.add(operation)
        before = trail(self.cluster)
        if template.endswith(("sessions/create", "create_sso", "client_register", "change_password")):
            response = sensitive(self.cluster.port, template.removeprefix("/api/v1/"), body)
        else:
            target = template.replace("{name}", name or "").replace("{unique_id}", name or "")
            response = self.cluster.ask(method, target + query, body, token)
        # A user without a record gets a session only to register.
        is_done = response.status == 200 or response.json.get("status") == "client-required"
        assert is_done, f"{operation}: {response.body!r}"
        (self.record,) = [row for row in trail(self.cluster)[len(before) :] if "client_address" in row]
        author = token or (body or {}).get("token") or self.cluster.admin_token
        if "sessions/create" in template:
            author = (response.json.get("session") or response.json["data"])["token"]
        assert self.record["written_by"][:16] == author.split("_")[2], operation
        assert (self.record["client_address"], self.record["application"]) == ("127.0.0.1", application)
        for field, values in expected.items():
            wanted = values if values is SECRET else dict(zip(("old", "new"), values, strict=True))
            assert self.record["details"]["changes"].get(field) == wanted, self.record
        return response.json

    def update(self, path, body, application, field, values, **options):
        """With both methods: there, and back."""
        for method, (old, new) in (("POST", values), ("PUT", values[::-1])):
            self(f"{method} {path}", body | {field: new}, application, **options, **{field: (old, new)})


@pytest.fixture(scope="class")
def walk(cluster):
    return Walk(cluster)


class TestEveryChange:
    def test_applications_roles_and_tokens(self, walk):
        for slug in ("shop", "payroll", "unused"):
            walk(
                "POST /api/v1/applications/create",
                {"slug": slug, "name": "App", "roles": ["administrator", "application", "client", "employee", "liaison"]},
                slug,
                time_zone=(None, "UTC"),
            )
        walk.update(
            "/api/v1/applications/update", {"slug": "shop"}, "shop", "time_zone", ("UTC", "Europe/Vienna")
        )
        walk("POST /api/v1/applications/delete", {"slug": "unused"}, "unused", time_zone=("UTC", None))
        role, read = {"application": "shop", "slug": "reader"}, ["audit_events_fmp/read"]
        walk("POST /api/v1/roles/create", role | {"permissions": read}, "shop", permissions=(None, read))
        walk.update("/api/v1/roles/update", role, "shop", "reach", ("own", "all"))
        assert "permissions" not in walk.record["details"]
        walk("POST /api/v1/roles/delete", role, "shop", permissions=(read, None))
        made = walk("POST /api/v1/tokens/create", {"application": "shop"}, "shop", reach=(None, "own"))
        walk("POST /api/v1/tokens/revoke", {"id": made["data"]["id"]}, "shop", revoked=(False, True))

    def test_users_and_sessions(self, walk, cluster):
        user = walk("POST /api/v1/users/create", {"email": EMAIL, "password": PASSWORD}, "", email=SECRET)
        user = {"id": user["data"]["id"]}
        login = {"email": EMAIL, "password": PASSWORD, "application": "shop"}
        token = walk("POST /api/v1/sessions/create", login, "shop", user=(None, user["id"]))["session"][
            "token"
        ]
        names = {"token": token, "first_name": "Adelheid", "last_name": "Lovelace", "phone": "5550100"}
        walk("POST /api/v1/users/client_register", names, "shop", records=(None, ["client"]), phone=SECRET)
        walk("POST /api/v1/sessions/delete", {}, "shop", token=token, user=(user["id"], None))
        token = sensitive(cluster.port, "sessions/create", login).json["data"]["token"]
        passwords = {"token": token, "password": PASSWORD, "new_password": "second-password"}
        walk("POST /api/v1/users/change_password", passwords, "shop", password=SECRET)
        roles = ["payroll/administrator"]
        walk("POST /api/v1/users/update", user | {"roles": roles}, "payroll", roles=(None, roles))
        walk("PUT /api/v1/users/update", user | {"records": []}, "", records=(["client"], None))
        walk("POST /api/v1/users/delete", user, "payroll", roles=(roles, None))
        text = json.dumps(trail(cluster))
        assert [
            word for word in (EMAIL, "Adelheid", "5550100", "-password", token[-43:]) if word in text
        ] == []

    def test_settings_of_the_cluster(self, walk):
        for path, body in (("services", {"service": "notifications"}), ("routes", {"route": "users/index"})):
            walk(f"POST /api/v1/{path}/withdraw", body, "", deployed=(True, False))
            walk(f"POST /api/v1/{path}/deploy", body, "", deployed=(False, True))
        first, second = (f'alert = notes contains "{word}" -> json:ops' for word in ("error", "never"))
        walk("POST /api/v1/alerts/update", {"rules": first}, "", rules=(None, [first]))
        walk("PUT /api/v1/alerts/update", {"rules": second}, "", rules=([first], [second]))
        walk("POST /v1/cluster/settings", {"record_reads": False}, "")
        assert walk.record["details"] == {"record_reads": False, "changes": {}}
        walk("POST /v1/cluster/settings", {"watch_backups": False}, "", watch_backups=(True, False))
        walk("POST /v1/cluster/backups", {"destination": "db1:/backup", "sequence": 1}, "")
        walk("POST /v1/cluster/backups/retire", {"destination": "db1:/backup"}, "")
        walk("POST /v1/cluster/recoveries", {"from": 0, "until": 0, "recorded_until": "2026-11-02T06:00:00.000000Z"}, "")
        setting = {"policy": "latest", "every_seconds": 86400, "confirm": True}
        walk("POST /v1/retention", setting, "", policy=(None, "latest"))
        walk("DELETE /v1/retention", None, "", interval_seconds=(86400, None))

    def test_subscriptions_and_sinks(self, walk, cluster):
        token = cluster.call("POST", "/api/v1/tokens/create", {"application": "shop"})["data"]["token"]
        walk("POST /v1/subscriptions", {"name": "feed", "q": token}, "shop", token=token, reach=(None, "own"))
        assert token not in json.dumps(walk.record)
        walk("POST /v1/subscriptions/{name}/reset", {"from": 0}, "shop", "feed", token)
        walk("DELETE /v1/subscriptions/{name}", None, "shop", "feed", token, reach=("own", None))
        address = f"http://127.0.0.1:{cluster.port}/nothing"
        sink = {"name": "siem", "kind": "webhook", "address": f"{address}?key=hidden"}
        walk("POST /v1/sinks", sink, "", address=(None, f"{address}?[redacted]"))
        walk("POST /v1/sinks/{name}/pause", {}, "", "siem", paused=(False, True))
        walk("POST /v1/sinks/{name}/update", {"q": "host:fm1"}, "", "siem", q=(None, "host:fm1"))
        end = cluster.append([event("missed", **JOB)])[0]["sequence"]
        walk("POST /v1/sinks/{name}/resume", {}, "", "siem", query=f"?from={end + 1}", paused=(True, False))
        cluster.call("POST", "/v1/sinks/siem/pause", {})
        skipped = walk.record["details"]["changes"]["skipped"]["new"]
        walk("POST /v1/sinks/{name}/resend", {}, "", "siem", resending=(0, skipped))
        walk("DELETE /v1/sinks/{name}/skipped", None, "", "siem", skipped=(skipped, 0))
        walk("DELETE /v1/sinks/{name}", None, "", "siem", q=("host:fm1", None))
        assert "hidden" not in json.dumps(trail(cluster))

    def test_targets(self, walk, cluster):
        cluster.offline("target", "create-key", "--genesis", cluster.genesis)
        cluster.restart("a")
        body = {"secret": f"http://127.0.0.1:{cluster.port}/hidden"}
        walk("POST /v1/targets", body | {"name": "phone", "kind": "json"}, "", kind=(None, "json"))
        walk("PUT /v1/targets/{name}", body, "", "phone", secret=SECRET)
        walk("POST /v1/targets/{name}/test", {}, "", "phone")
        walk("DELETE /v1/targets/{name}", None, "", "phone", kind=("json", None))
        assert "hidden" not in json.dumps(trail(cluster))

    def test_sign_in(self, walk, cluster, scratch):
        with MockProvider(scratch / "provider") as provider:
            cluster.restart("a", *provider.flags)
            mapping = [{"value": "staff", "application": "shop", "role": "administrator"}]
            walk("PUT /v1/sso", provider.settings(mapping=mapping), "", client_secret=SECRET)
            walk("PUT /v1/sso", {"session_hours": 8}, "", session_hours=(12, 8))
            # The first sign-in also has the record of the new user.
            user = sensitive(cluster.port, "sessions/create_sso", visit(cluster, provider)).json["data"]
            walk(
                "POST /api/v1/sessions/create_sso",
                visit(cluster, provider),
                "shop",
                user=(None, user["user_id"]),
            )
            walk("DELETE /v1/sso", None, "", issuer=(provider.issuer, None))
            text = json.dumps(trail(cluster))
            assert [word for word in (CLIENT_SECRET, *provider.issued) if word in text] == []
        cluster.restart("a")

    def test_the_mail_server(self, walk, cluster):
        server = f"smtp://127.0.0.1:{cluster.port}"
        settings = {"server": server, "from": "a@example.com", "user": "pat", "password": "mail-secret"}
        walk("PUT /v1/mail", settings, "", server=(None, server), password=SECRET)
        walk("DELETE /v1/mail", None, "", server=(server, None))
        assert "mail-secret" not in json.dumps(trail(cluster))

    def test_monitors_and_dismissals(self, walk, cluster):
        monitor = {
            "name": "imports",
            "application": "shop",
            "query": "script:Import",
            "targets": ["json:ops"],
        }
        walk("POST /v1/monitors", monitor, "shop", failures=(None, 1))
        walk("POST /v1/monitors/{name}/update", {"failures": 5}, "shop", "imports", failures=(1, 5))
        until_time = f"{date.today() + timedelta(9)}T00:00:00.000000Z"
        walk(
            "POST /v1/monitors/{name}/mute",
            {"until": until_time},
            "shop",
            "imports",
            muted_until=(None, until_time),
        )
        walk("POST /v1/monitors/{name}/unmute", {}, "shop", "imports", muted_until=(until_time, None))
        planned = {"host_name": "fm1", "duration_seconds": 3600}
        muted = walk("POST /v1/monitors/{name}/mute", planned, "shop", "imports", host_name=(None, "fm1"))
        assert "duration_seconds" not in walk.record["details"]["changes"]
        quiet = {"id": muted["quiet_times"][0]["id"]}
        walk(
            "POST /v1/monitors/{name}/remove-quiet-time",
            quiet,
            "shop",
            "imports",
            quiet_time=(quiet["id"], None),
        )
        walk("POST /v1/monitors/{name}/test", {}, "shop", "imports")
        walk("DELETE /v1/monitors/{name}", None, "shop", "imports", failures=(5, None))
        (receipt,) = cluster.append([event("run-1", **JOB, notes=[{"outcome": "failed"}])])
        problem = JOB | {"problem": "failing"}
        walk(
            "POST /v1/scripts/dismiss",
            problem | {"sequence": receipt["sequence"]},
            "shop",
            dismissed=(False, True),
        )
        walk("POST /v1/scripts/undismiss", problem, "shop", dismissed=(True, False))
        walk("POST /v1/scripts/retire", JOB, "shop", dismissed=(False, True))
        walk("POST /v1/scripts/unretire", JOB, "shop", dismissed=(True, False))

    def test_members(self, walk, cluster):
        first, second = "127.0.0.1:1", cluster.address(4)
        walk("POST /v1/cluster/members", {"node": 4, "address": first}, "", address=(None, first))
        walk("POST /v1/cluster/members/move", {"node": 4, "address": second}, "", address=(first, second))
        cluster.init_node(4, "--join")
        cluster.start(4)
        cluster.until_equal()
        until(lambda: (node := members(cluster)[4])["reachable"] and node["lag_entries"] == 0, 60, "the leader knows that node 4 has caught up")
        walk("POST /v1/cluster/members/promote", {"node": 4}, "", role=("learner", "voter"))
        leader = cluster.leader()
        other = leader % 3 + 1
        walk("POST /v1/cluster/transfer", {"node": other}, "", leader=(leader, other))
        walk("POST /v1/cluster/members/remove", {"node": 4}, "", address=(second, None))
        cluster.stop(4)

    def test_holds_and_erasures(self, walk, cluster):
        cluster.append([event(name, application="shop") for name in "abcd"])
        walk("POST /v1/holds", {"unique_id": "a", "reason": "case 7"}, "shop", held=(False, True))
        walk("DELETE /v1/holds/{unique_id}", None, "shop", "a", reason=("case 7", None))
        case = {"name": "audit", "reason": "tax", "application": "payroll"}
        walk("POST /v1/case-holds", case, "payroll", held=(False, True))
        walk("DELETE /v1/case-holds/{name}", None, "payroll", "audit", held=(True, False))
        cluster.until_settled()
        walk("POST /v1/compactions", {"policy": "latest"}, "")
        assert walk.record["details"]["policy"] == "latest"
        for path, body in (
            ("/api/v1/audit_events_fmp/erase", {"unique_id": "a"}),
            ("/v1/erasures", {"unique_id": "b"}),
            ("/v1/erasures/batch", {"unique_ids": ["c"]}),
        ):
            walk(f"POST {path}", body | {"reason": "asked"}, "shop")
            assert len(walk.record["details"]["sequences"]) == 1

    def test_a_text_that_only_an_earlier_value_had_can_be_erased(self, walk, cluster):
        cluster.call("POST", "/api/v1/alerts/update", {"rules": "# none"})
        walk.seen.add("POST /v1/erasures/records")
        cluster.run("erase", "--search", "never", "--at-most", "1", "--reason", "asked")
        assert [row for row in trail(cluster) if "never" in json.dumps(row)] == []
        erasure = [row for row in trail(cluster) if "records" in row["details"]][-1]
        assert erasure["client_address"] == "127.0.0.1"

    def test_no_recorded_operation_was_left_out(self, walk, cluster):
        recorded = {
            f"{method.upper()} {path}"
            for path, methods in cluster.call("GET", "/openapi.json")["paths"].items()
            for method, operation in methods.items()
            if "x-recorded" in operation
        }
        # The tests of upgrades, invitations, stopped compactions and recoveries see the records of these.
        elsewhere = ("cluster/upgrade", "cluster/invitations", "cluster/join", "compactions/stop", "erasures/marks")
        assert recorded - {f"POST /v1/{path}" for path in elsewhere} == walk.seen


def test_roles_in_two_applications_give_each_its_own_record(server):
    for slug in ("shop", "payroll"):
        server.run("application", "create", slug)
    roles = ["payroll/administrator", "shop/administrator"]
    server.call("POST", "/api/v1/users/create", {"email": EMAIL, "roles": roles})
    told = {row["application"]: row["details"]["changes"]["roles"]["new"] for row in trail(server)[-3:]}
    assert told == {"payroll": roles[:1], "shop": roles[1:], "": roles}


def test_a_deleted_users_address_leaves_the_files_and_the_records_stay(start_cluster):
    server = start_cluster(serve=True, flags=["--trusted-proxy", "127.0.0.1"])
    addresses = {EMAIL: "2001:db8::ada:1", "bob@example.com": "2001:db8::b0b:2"}
    for email, address in addresses.items():
        user = {"email": email, "password": PASSWORD, "records": ["client"], "cluster_administrator": True}
        server.call("POST", "/api/v1/users/create", user)
        login = {"email": email, "password": PASSWORD, "application": "planox2"}
        token = sensitive(server.port, "sessions/create", login).json["data"]["token"]
        proxy = [("X-Forwarded-For", address)]
        made = server.call("POST", "/api/v1/tokens/create", {"kind": "admin"}, token=token, headers=proxy)
        body = {"record_reads": False}
        server.call("POST", "/v1/cluster/settings", body, token=made["data"]["token"], headers=proxy)
    before = trail(server, f"&search.term={addresses[EMAIL]}")
    assert [row["action"] for row in before] == ["tokens/create", "cluster/settings"]
    server.run("user", "delete", EMAIL, "--wait")
    kept = {row["sequence"]: row for row in trail(server)}
    for row in before:
        personal = ("client_address", "written_by_name")
        assert kept[row["sequence"]] == {name: value for name, value in row.items() if name not in personal}
    for email, address in addresses.items():
        stored = ipaddress.ip_address(address).packed[:7:-1]
        assert bool(holding(server.data(), stored)) == (email != EMAIL)


@pytest.mark.cluster(**expiring())
def test_the_records_of_members_do_not_expire(cluster):
    cluster.run("member", "add", "2", "--address", cluster.address(2))
    cluster.run("member", "delete", "2")
    record_singly(cluster, "old")
    cluster.advance(40)
    record_singly(cluster, "new")
    expire(cluster, 30)
    assert [row["unique_id"] for row in cluster.replay() if "unique_id" in row] == ["new"]
    assert {"members/create", "members/delete"} <= {row.get("action") for row in trail(cluster)}


def test_a_new_signing_key_is_recorded_once(server):
    def changes():
        return [row["details"]["changes"] for row in trail(server) if row["action"] == "cluster/signing_key"]

    server.restart()
    old = until(lambda: server.view()[1].get("log_key_id"), 60, "the node names its key")
    assert changes() == []
    server.stop()
    server.offline("tlog", "rotate-key", server.files() / "tlog-key")
    for _ in range(2):
        server.restart()
        new = until(lambda: server.view()[1].get("log_key_id"), 60, "the node names its key")
        assert changes() == [{"log_key_id": {"old": old, "new": new}}]
