"""When tokens and users were last used, and what becomes of the tokens that a user made."""

from datetime import UTC, datetime, timedelta

import pytest
from support.harness import until
from support.wire import sensitive

PASSWORD = "correct horse battery"
ADA = "ada@example.com"


def log_in(server, email=ADA, **more):
    """Creates a user, and returns a session."""
    user = {"email": email, "password": PASSWORD}
    server.call("POST", "/api/v1/users/create", {**user, "records": ["employee"], **more})
    return sensitive(server.port, "sessions/create", {**user, "application": "planox2"}).json["data"]["token"]


def make_token(server, maker, name, **more):
    wanted = {"kind": "admin", "name": name, **more}
    return server.call("POST", "/api/v1/tokens/create", wanted, token=maker)["data"]


def rows(server, resource):
    return {row.get("name") or row.get("email"): row for row in server.run(resource, "list", "--json").rows}


@pytest.mark.cluster(fake_clock=True)
def test_tokens_and_users_show_the_day_of_their_last_use(server):
    def days():
        return rows(server, "token")["used"]["last_used_on"], rows(server, "user")[ADA]["last_used_on"]

    now = datetime.now(UTC)
    noon = now.replace(hour=12, minute=0) + timedelta(days=1)
    server.advance((noon - now) / timedelta(days=1))
    first, later = f"{noon:%F}", f"{noon + timedelta(days=2):%F}"
    token = make_token(server, None, "used")["token"]
    session = log_in(server, remember_me=True)
    until(lambda: days() == (None, first), 60, "the login counts as a use")
    server.call("GET", "/v1/self", token=token)
    until(lambda: days() == (first, first), 60, "the token has its day")
    server.advance(2)
    server.call("POST", "/api/v1/sessions/delete", {}, token=session)
    assert server.ask("GET", "/v1/self", token=token[:-43] + "A" * 43).status == 401
    until(lambda: days() == (first, later), 60, "the user has the later day")
    server.seal()
    server.restart()
    assert days() == (first, later)
    for resource, day in (("token", first), ("user", later)):
        table = server.run(resource, "list").stdout
        assert "LAST USED" in table
        assert f" {day} " in table.replace("\n", " ")


def test_further_uses_on_one_day_add_no_entries(server):
    token = make_token(server, None, "used")["token"]
    server.call("GET", "/v1/self", token=token)
    until(lambda: rows(server, "token")["used"]["last_used_on"], 60, "the token has its day")
    before = server.view()[1]["commit"]
    for _ in range(200):
        server.call("GET", "/v1/self", token=token)
    server.seal()
    assert server.view()[1]["commit"] < before + 20


class TestTokensOfAUser:
    def test_suspending_lists_those_that_still_work(self, server):
        session = log_in(server, cluster_administrator=True)
        make_token(server, session, "own")
        replaced = make_token(server, session, "replaced")
        make_token(server, replaced["token"], "successor", kind="app", application="planoorder")
        make_token(server, None, "unrelated")
        server.run("token", "revoke", replaced["id"])
        said = server.run("user", "update", ADA, "--record", "none").stdout
        for name, row in rows(server, "token").items():
            assert (f"daybook token revoke {row['id']}" in said) == (name == "successor"), name

    def test_only_those_who_may_list_tokens_are_told(self, server):
        token = make_token(server, None, "users", permissions=["users/*"])["token"]
        server.run("user", "create", "bob@example.com", "--record", "none")
        deleted = server.call("POST", "/api/v1/users/delete", {"id": "bob@example.com"}, token=token)
        assert set(deleted["data"]) == {"changed", "access_changes"}

    def test_the_flag_needs_a_suspension(self, server):
        server.run("user", "update", ADA, "--first-name", "Ada", "--revoke-tokens", code=2)

    def test_deleting_revokes_them_on_request(self, server):
        server.run("user", "delete", ADA, "--revoke-tokens")
        tokens = rows(server, "token")
        assert {name for name in tokens if "revoked_at" in tokens[name]} == {"own", "replaced", "successor"}
        assert {name for name in tokens if tokens[name].get("maker_deleted")} == {
            "own",
            "replaced",
            "successor",
        }
