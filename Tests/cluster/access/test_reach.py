"""Walks /openapi.json: no credential lists, changes or deletes an object beyond its reach.

Credentials of shop send each request of support/reach_cases.py, about the objects of payroll and about those
of all applications. Then the owner sends the same request, which proves that it was a valid one.
"""

import re

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.ports import allocate
from support.reach_cases import OF_THE_CLUSTER, UNOWNED, Case, Owner, cases
from support.receivers import Receiver
from support.two_applications import (
    api,
    create_applications,
    create_token,
    create_user,
    ended_run,
    log_in,
    new_session,
)

REFUSED = (400, 401, 403, 404)


class Site:
    def __init__(self, server, url):
        self.server, self.url = server, url
        create_applications(server)
        self.operator = self.session_with_every_permission("shop", "own")
        self.wide = self.session_with_every_permission("shop", "all")
        self.ordinary = {
            "shop's administrator": new_session(server, "boss", "shop/administrator"),
            "a token with *": create_token(server, "shop", permissions=["*"], reach="own"),
            "a ping key": create_token(server, "shop", kind="ping", name="cron"),
        }
        session = self.session_with_every_permission("payroll", "own")
        payroll = Owner("salaries", {"application": "payroll"}, session, "first", url)
        self.owners = [Owner("panorama", {}, self.wide, "second", url), payroll]
        for owner in self.owners:
            self.create_objects(owner)
        self.create_payroll(payroll)
        for owner in self.owners:
            owner.ids["notification"] = self.notification(owner)

    def session_with_every_permission(self, application, reach):
        names = [row["operation"] for row in self.server.call("GET", "/v1/permissions")["operations"]]
        resources = {name.partition("/")[0] for name in names if " " not in name} - {"administration"}
        role = {"slug": reach, "reach": reach, "permissions": ["*", *(f"{name}/*" for name in resources)]}
        api(self.server, "roles/create", application=application, **role)
        return new_session(self.server, f"{application}-{reach}", f"{application}/{reach}")

    def create_objects(self, owner):
        targets = [f"json:{owner.target}", f"json:{owner.target}-missing"]
        for path, body in [
            ("subscriptions", {"name": owner.name, "from": 0}),
            ("targets", {"name": owner.target, "kind": "json", "secret": self.url}),
            ("monitors", {"name": owner.name, "per": "script", "targets": targets} | owner.scope),
            (f"monitors/{owner.name}/mute", {"host_name": "fm1", "duration_seconds": 3600}),
        ]:
            made = self.server.call("POST", f"/v1/{path}", body, token=owner.session)
        owner.ids["quiet_time"] = made["quiet_times"][0]["id"]

    def create_payroll(self, owner):
        server, name = self.server, owner.name
        runs = [ended_run(name + ending, "payroll", name) for ending in ("", "-2", "-3")]
        owner.ids["run"] = server.append(runs)[-1]["sequence"]
        owner.ids["token"] = api(server, "tokens/create", name=name, **owner.scope)["id"]
        user = create_user(server, name, "payroll/application")
        api(server, "users/update", id=user, assigned_roles_only=True)
        owner.ids["session"] = log_in(server, name, "payroll").split("_")[2]

    def notification(self, owner):
        def find():
            rows = api(self.server, "notifications/index")["results"]
            return [row["id"] for row in rows if row["alert"] == f"monitor {owner.name}"]

        return until(find, TIMEOUT, "a message to the missing target fails")[0]

    def outsiders(self, case):
        named = {"a role with every permission": self.operator}
        if case.is_administration:
            named["such a role with the reach all"] = self.wide
        return self.ordinary | ({} if case.is_granted_by_name else named)

    def send(self, case, name, token):
        method, template = case.operation.split()
        target = re.sub(r"\{\w+\}", case.name or name, template) + f"?{case.query}".rstrip("?")
        return self.server.ask(method, target, case.body, token)

    def faults(self, case, owner):
        """Yields what is wrong with the responses to the outsiders, and then to the owner."""
        is_named = "{" in case.operation and not case.name or owner.name in f"{case.body}{case.query}"
        hidden = [text for text in (case.shows, None if is_named else owner.name) if text]
        for who, token in self.outsiders(case).items():
            response = self.send(case, owner.name, token)
            allowed = (200, *REFUSED) if case.shows else REFUSED
            # A bulk post has the status of its event in a line.
            status = response.lines[0]["code"] if response.status == 422 else response.status
            if status not in allowed or any(text.encode() in response.body for text in hidden):
                yield f"{who} got {response.status} {response.body[:200]!r}"
        response = self.send(case, owner.name, None if case.needs_administrator else owner.session)
        if not (case.shows.encode() in response.body if case.shows else response.status == 200):
            yield f"the owner got only {response.status} {response.body[:400]!r}"


@pytest.fixture(scope="class")
def site(start_cluster):
    with Receiver(allocate(1), lambda *_: []) as receiver:
        # Only a cluster accepts a monitor whose target does not exist.
        server = start_cluster(gateway_flags=["--sink-allow", "127.0.0.1"])
        server.offline("target", "create-key", "--genesis", server.genesis)
        until(lambda: server.call("GET", "/v1/targets")["has_key"], TIMEOUT, "the gateway reads the key")
        yield Site(server, f"http://127.0.0.1:{receiver.port}/")


class TestReach:
    def test_every_operation_has_a_case_or_a_reason_to_have_none(self, site):
        paths = site.server.call("GET", "/openapi.json")["paths"]
        served = {f"{method.upper()} {path}" for path in paths for method in paths[path] if method != "head"}
        tried = {case.operation for owner in site.owners for case in cases(owner)}
        assert served == tried | UNOWNED | OF_THE_CLUSTER, "see support/reach_cases.py"

    def test_the_clusters_operations_are_refused_unless_a_role_names_them(self, site):
        for operation in sorted(OF_THE_CLUSTER):
            for who, token in site.ordinary.items():
                response = site.send(Case(operation, {"_": 1}), "", token)
                assert response.status in (401, 403), (operation, who, response.body)

    def test_other_reads_name_no_object(self, site):
        # Metrics need no credential, and so have no reach. The entries are a backup of the whole log.
        without_reach = {"GET /metrics", "GET /v1/cluster/entries"}
        for operation in sorted((UNOWNED | OF_THE_CLUSTER | {"GET /v1/cluster"}) - without_reach):
            if operation.startswith("GET"):
                body = site.send(Case(operation), "0", site.operator).body
                assert [owner.name for owner in site.owners if owner.name.encode() in body] == [], operation

    def test_only_the_owner_lists_changes_and_deletes(self, site):
        start = site.server.replay("resource=administration")[-1]["sequence"] + 1
        faults = [
            f"{case.operation} of {owner.name}: {fault}"
            for owner in site.owners
            for case in cases(owner)
            for fault in site.faults(case, owner)
        ]
        assert not faults, "\n".join(faults)
        # Every change leaves a record, so this finds one that was made despite its refusal.
        outsiders = {token.split("_")[2] for token in (site.operator, *site.ordinary.values())}
        records = site.server.replay(f"resource=administration&from={start}")
        assert {row["action"] for row in records if row["written_by"][:16] in outsiders} == {"events/export"}

    def test_a_target_is_the_applications_until_another_uses_it(self, site):
        server, token, secret = site.server, site.operator, {"secret": site.url}
        monitor = {"name": "orders", "targets": ["json:phone"], "query": "script:Orders"}
        server.call("POST", "/v1/targets", secret | {"name": "phone", "kind": "json"}, token=token)
        server.call("POST", "/v1/monitors", monitor, token=token)
        server.call("PUT", "/v1/targets/phone", secret, token=token)
        server.call("POST", "/v1/targets/phone/test", {}, token=token)
        records = server.replay("resource=administration", token)
        actions = [row["action"] for row in records if row["subject"] == "phone"]
        assert actions == ["targets/update", "targets/test"]
        server.call("POST", "/v1/monitors", monitor | {"name": "theirs", "application": "payroll"})
        assert server.ask("PUT", "/v1/targets/phone", secret, token).status == 403
        uses = {row["name"]: row["used_by"] for row in server.call("GET", "/v1/targets", token=token)["details"]}
        assert uses["phone"] == ["monitor orders", "others beyond your scope"]
        for name in ("orders", "theirs"):
            server.call("DELETE", f"/v1/monitors/{name}")
        server.call("DELETE", "/v1/targets/phone", token=token)

    def test_can_agrees(self, site):
        rows = site.server.call("GET", "/v1/permissions", token=site.operator)["operations"]
        reach = {row["operation"]: row["may"] and row.get("reach") for row in rows}
        expected = {"targets/update": "own", "cluster/subscriptions": "own", "cluster/backup": "all"}
        assert reach.items() >= (expected | {"sinks/index": False, "alerts/update": False}).items()
