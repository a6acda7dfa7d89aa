"""Changes of users, roles and sign-in say who gains, loses and keeps access, and stop before a lockout."""

import json
import os
import pty
import re

import pytest
from support.mock_provider import ADA, CLIENT_SECRET, MockProvider, sign_in
from support.program import Daybook
from support.wire import sensitive

EMAIL = ADA["email"]
BOB = "bob@example.test"
PASSWORD = "a-long-password"
MAPPING = [{"value": "staff", "application": "planox2", "role": "administrator"}]


def api(server, route, **body):
    return server.call("POST", f"/api/v1/{route}", body)["data"]


def follow(server, told, words):
    """Runs the command of the line that has these words."""
    return server.run(*re.search(rf"{words}.*: daybook (.*)", told)[1].replace("EMAIL", EMAIL).split())


def lists_tokens(server, token):
    return server.ask("POST", "/api/v1/tokens/index", {"application": "planox2"}, token).status == 200


def logs_in(server):
    login = {"email": BOB, "password": PASSWORD, "application": "*"}
    return sensitive(server.port, "sessions/create", login).status == 200


def at_terminal(server, typed, *words):
    master, slave = pty.openpty()
    with open(master, "r+b", buffering=0) as screen, open(slave, "rb"):
        screen.write(typed)
        flags = ("--to", server.url, "--token-file", server.admin_token_file)
        with Daybook(*words, *flags, stdin=slave, stdout=slave, stderr=slave) as command:
            code = command.wait()
        os.write(slave, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += screen.read(65_536)
    return code, shown.decode()


@pytest.fixture(scope="class")
def provider(server, scratch):
    with MockProvider(scratch) as made:
        server.gateway_flags += made.flags
        server.restart(1)
        server.call("PUT", "/v1/sso", made.settings(mapping=MAPPING))
        yield made


class TestReports:
    def test_a_demotion_names_the_role_that_a_group_still_gives(self, server, provider):
        session = sign_in(server, provider).json["data"]["token"]
        done = server.run("user", "update", EMAIL, "--access", "viewer", "--application", "planox2")
        assert re.fullmatch(rf"user \w+: {EMAIL}\n", done.stdout)
        assert lists_tokens(server, session)
        told = follow(server, done.stderr, "still has the role planox2/administrator through a group").stderr
        assert "can no longer log in" in told and "is logged out" in told
        assert not lists_tokens(server, session)

    def test_a_deletion_says_how_to_keep_the_user_from_coming_back(self, server, provider):
        server.run("user", "delete", EMAIL)
        assert sign_in(server, provider).status == 200
        follow(server, server.run("user", "delete", EMAIL).stderr, "is created again")
        assert sign_in(server, provider).status != 200
        report = json.loads(server.run("user", "delete", EMAIL, "--json").stdout)["access_changes"]
        assert (report["users"][0]["login"], report["locked_out"]) == ("deleted", 0)

    def test_a_narrowed_role_names_the_record_that_gives_the_same(self, server):
        api(server, "roles/create", application="planox2", slug="reader", permissions=["events/replay", "events/export"])
        api(server, "users/create", email=BOB, password=PASSWORD, records=["employee"], roles=["planox2/reader"])
        told = server.run("role", "update", "planox2/reader", "--permission", "roles/index").stderr
        assert "loses events/export in planox2" in told and "gains roles/index in planox2" in told
        server.run("can", BOB, "events/replay", "--application", "planox2")
        follow(server, told, "still has the role employee")
        server.run("can", BOB, "events/replay", "--application", "planox2", code=1)

    def test_a_new_reach_is_reported_as_it_acts_on_each_permission(self, server):
        permissions = ["events/export", "sinks/index", "cluster/backup", "tokens/index"]
        api(server, "roles/create", application="planox2", slug="mixed", permissions=permissions, reach="all")
        api(server, "users/create", email="cy@example.test", records=["liaison"], roles=["planox2/mixed"])
        told = server.run("role", "update", "planox2/mixed", "--reach", "own").stderr
        assert "loses events/export for other applications" in told and "cannot use sinks/index" in told
        assert "keeps cluster/backup for the whole cluster" in told and "keeps tokens/index in planox2" in told
        told = server.run("role", "update", "planox2/mixed", "--reach", "all").stderr
        assert "gains events/export, sinks/index for all applications" in told

    def test_one_command_removes_all_assigned_roles_that_stay(self, server):
        roles = ["planox2/liaison", "planoorder/liaison"]
        user = api(server, "users/create", email="di@example.test", records=["liaison"], roles=roles, password=PASSWORD)
        follow(server, server.run("user", "update", user["id"], "--assigned-roles-only").stderr, "still has the assigned")
        assert api(server, "users/read", id=user["id"])["roles"] == []

    def test_a_revocation_names_what_the_token_made(self, server):
        made = [api(server, "tokens/create", kind="admin")]
        for _ in range(2):
            made.append(server.call("POST", "/api/v1/tokens/create", {"kind": "admin"}, token=made[-1]["token"])["data"])
        api(server, "tokens/revoke", id=made[1]["id"])
        told = server.run("token", "revoke", made[0]["id"]).stderr
        assert made[2]["id"] in told and made[1]["id"] not in told
        assert made[1]["id"] in follow(server, told, "check them").stdout

    def test_users_whom_the_caller_may_not_read_are_only_counted(self, server):
        token = api(server, "tokens/create", kind="admin", permissions=["roles/*", "users/update"])["token"]
        change = {"application": "planox2", "slug": "reader", "permissions": ["roles/*"]}
        report = server.call("POST", "/api/v1/roles/update", change, token=token)["data"]["access_changes"]
        assert (report["count"], report["users"]) == (1, []) and BOB not in json.dumps(report)
        change = {"id": BOB, "roles": ["planox2/reader"]}
        assert list(server.call("POST", "/api/v1/users/update", change, token=token)["data"]) == ["id"]

    def test_a_terminal_is_asked_before_a_lockout_and_a_script_is_told(self, server):
        words = ("user", "update", BOB, "--role", "none")
        for typed, expected in ((b"n\n", 1), (b"y\n", 0)):
            assert logs_in(server)
            code, shown = at_terminal(server, typed, *words)
            assert code == expected and shown.index("can no longer log in") < shown.index("[y/n]"), shown
        assert not logs_in(server)
        assert "can log in with a password" in server.run("user", "update", BOB, "--role", "planox2/reader").stderr
        assert "can no longer log in" in server.run(*words).stderr

    def test_an_unmapped_group_leaves_the_next_sign_in_open_and_names_tokens(self, server, provider):
        session = sign_in(server, provider).json["data"]["token"]
        made = server.call("POST", "/api/v1/tokens/create", {"application": "planox2", "name": "nightly"}, token=session)
        told = server.run("sso", "set", "--map", "it=planox2/liaison").stderr
        assert "unless the next sign-in" in told and "loses access as administrator in planox2" in told
        assert "planox2/liaison (group it)" in told
        follow(server, told, "nightly")
        assert server.ask("GET", "/v1/self", token=made["data"]["token"]).status == 401
        provider.person = ADA | {"groups": ["it"]}
        assert sign_in(server, provider).status == 200

    def test_a_new_issuer_names_who_is_locked_out(self, server, provider):
        issuer = f"{provider.issuer}/moved"
        metadata = {"issuer": issuer, "authorization_endpoint": f"{issuer}/a", "token_endpoint": f"{issuer}/t"}
        provider.answers["/moved/.well-known/openid-configuration"] = (200, {}, json.dumps(metadata).encode())
        stopped = server.call("PUT", "/v1/sso?stop_at_lockout=true", {"issuer": issuer, "client_secret": CLIENT_SECRET})
        assert (stopped["changed"], stopped["access_changes"]["locked_out"]) == (False, 1)
        assert sign_in(server, provider).status == 200
        told = server.run("sso", "set", "--issuer", issuer, input=CLIENT_SECRET).stderr
        assert f"{EMAIL}:\n  can no longer log in" in told and BOB not in told
        assert "--sso-subject SUB" in told
        assert "1 user cannot sign in" in server.run("doctor", code=None).stdout

    @pytest.mark.long_only
    def test_many_users_are_counted_and_share_a_paragraph(self, server):
        for number in range(1_001):
            api(server, "users/create", email=f"{number}@example.test", records=["client"])
        report = api(server, "roles/delete", application="planox2", slug="client")["access_changes"]
        assert (report["count"], len(report["users"])) == (1_001, 1_000)
        named, rest = report["summary"]
        assert named["who"].endswith("and 980 more") and rest["lines"] == [{"text": "1 user is affected"}]
