"""Lost access ends for good, and links move to new accounts only for the same person."""

import re
import shlex

import pytest
from support.mock_provider import CLIENT_SECRET, MockProvider, sign_in
from support.wire import Connection, bearer, request_bytes, sensitive

pytestmark = pytest.mark.cluster(fake_clock=True)

PASSWORD = "a-long-password"
MAPPING = [{"value": value, "application": "planox2", "role": "administrator"} for value in ("it", "temps")]
TAKEN = "email-already-registered"


class Site:
    def __init__(self, server, provider):
        self.server, self.provider = server, provider

    def set(self, **settings):
        return self.server.call("PUT", "/v1/sso", settings)

    def users(self, action, name, **more):
        key = "id" if action == "update" else "email"
        return self.server.call("POST", f"/api/v1/users/{action}", {key: f"{name}@example.test", **more})["data"]

    def sign_in(self, name, password=None, **claims):
        self.provider.person = {"sub": name, "email": f"{name}@example.test", "groups": ["it"]} | claims
        return sign_in(self.server, self.provider, password=password).json

    def user_of(self, name, **claims):
        """The id of the user who is signed in, or the refusal's status."""
        response = self.sign_in(name, **claims)
        return response["data"]["user_id"] if response["status"] == "action-successful" else response["status"]

    def log_in(self, name):
        login = {"email": f"{name}@example.test", "password": PASSWORD, "application": "planox2"}
        return sensitive(self.server.port, "sessions/create", login).json

    def replay_status(self, login):
        return self.server.ask("GET", "/v1/events", token=login["data"]["token"]).status

    def follow(self, connection, login):
        connection.send(request_bytes("GET", "/v1/events?follow=true", headers=bearer(login["data"]["token"])))
        assert connection.head()[0] == 200

    def move(self, path, *flags):
        self.provider.issuer = self.provider.origin + path
        return self.server.run("sso", "set", "--issuer", self.provider.issuer, *flags, input=CLIENT_SECRET).stdout

    def advance(self, days):
        self.server.advance(days)
        self.provider.skew += days * 86400


@pytest.fixture(scope="class")
def provider(server, tmp_path_factory):
    with MockProvider(tmp_path_factory.mktemp("provider")) as made:
        server.gateway_flags += made.flags
        server.restart(1)
        yield made


@pytest.fixture
def site(server, provider):
    made = Site(server, provider)
    made.set(**provider.settings(mapping=MAPPING, carry_links=False, accept_unverified_addresses=True))
    return made


LOSSES = {
    "suspension": lambda site: site.users("update", "tim", access="none"),
    "mapping": lambda site: site.set(mapping=MAPPING[:1]),
    "claim": lambda site: site.set(claim="roles"),
    "groups": lambda site: site.sign_in("tim", groups=[]),
    "provider": lambda site: site.server.call("DELETE", "/v1/sso"),
}


class TestSessions:
    @pytest.mark.parametrize("loss", LOSSES)
    def test_streams_end_and_the_session_does_not_return(self, site, loss):
        tim = site.sign_in("tim", groups=["temps"])
        with Connection(site.server.port) as connection:
            site.follow(connection, tim)
            LOSSES[loss](site)
            assert site.replay_status(tim) == 401
            assert not connection.rest().endswith(b"0\r\n\r\n")
        site.set(**site.provider.settings(mapping=MAPPING))
        site.users("update", "tim", records=["employee"])
        assert (site.replay_status(site.sign_in("tim", groups=["temps"])), site.replay_status(tim)) == (200, 401)

    def test_another_group_keeps_the_role_across_restarts(self, site):
        ada, tim = site.sign_in("ada", groups=["it", "temps"]), site.sign_in("tim", groups=["temps"])
        site.server.seal()
        site.server.restart()
        site.set(mapping=MAPPING[:1])
        site.server.restart()
        assert (site.replay_status(ada), site.replay_status(tim)) == (200, 401)

    def test_a_smaller_role_ends_the_stream_and_no_role_ends_the_session(self, site):
        site.users("create", "bob", password=PASSWORD, access="planox2/editor")
        bob = site.log_in("bob")
        with Connection(site.server.port) as connection:
            site.follow(connection, bob)
            site.users("update", "bob", access="planox2/viewer")
            assert not connection.rest().endswith(b"0\r\n\r\n")
        assert site.replay_status(bob) == 403
        site.users("update", "bob", roles=[])
        site.users("update", "bob", access="planox2/editor")
        assert site.replay_status(bob) == 401

    def test_a_linked_user_has_a_password_only_while_administering_the_cluster(self, site):
        site.users("create", "root", password=PASSWORD, records=["employee"], cluster_administrator=True)
        linked, direct = site.sign_in("root", password=PASSWORD), site.log_in("root")
        site.server.call("POST", "/v1/cluster/seal", token=direct["data"]["token"])
        change = {"id": "root@example.test", "cluster_administrator": False, "session_view": "full"}
        demoted = site.server.call("POST", "/api/v1/users/update", change, token=direct["data"]["token"])
        assert "loses the password" in str(demoted["data"]["access_changes"]["summary"])
        assert (site.replay_status(linked), site.replay_status(direct)) == (200, 401)
        assert site.log_in("root")["status"] == "user-has-no-password"


class TestLinks:
    def test_links_move_once_on_order_and_to_nobody_else(self, site):
        site.sign_in("absent")
        site.advance(31)
        ids = {name: site.user_of(name) for name in ("ada", "bob", "late", "boss", "owner", "left")}
        site.sign_in("doubtful", email_verified=False)
        site.users("update", "boss", cluster_administrator=True)
        site.users("update", "owner", access="planox2/administrator")
        site.users("update", "left", access="none")
        assert "sso set --carry-links" in site.move("/b")
        assert site.user_of("ada", email_verified=True) == TAKEN
        links = site.server.run("sso", "set", "--carry-links", "--json").json["links"]
        assert links["carried"]["first"] == [f"{name}@example.test" for name in ("ada", "bob", "late")]
        site.server.seal()
        site.server.restart()
        for name in ("absent", "boss", "owner", "left", "doubtful"):
            assert site.user_of(name, email_verified=True) == TAKEN, name
        assert site.user_of("ada", email_verified=False) == TAKEN
        assert site.user_of("ada", sub="new") == TAKEN
        assert site.sign_in("eve", sub="ada", email_verified=True)["data"]["user_id"] not in ids.values()
        assert site.user_of("ada", sub="new", email_verified=True) == ids["ada"]
        assert site.user_of("ada", sub="newer", email_verified=True) == TAKEN
        assert site.user_of("bob") == ids["bob"]
        assert site.server.call("GET", "/v1/sso")["links"]["carried"]["first"] == ["late@example.test"]
        site.advance(14.1)
        assert site.user_of("late", email_verified=True) == TAKEN

    def test_an_order_is_for_one_issuer(self, site):
        site.sign_in("cy")
        assert "takes over the user" in site.move("/c", "--carry-links")
        site.move("/d")
        assert site.user_of("cy", email_verified=True) == TAKEN

    def test_the_refusals_command_links_an_account_that_was_created_again(self, site):
        old = site.sign_in("dee")
        assert "=SUB`" in site.sign_in("dee", sub="it's")["message"]
        (command,) = re.findall("`daybook (.*?)`", site.sign_in("dee", sub="-auth0|2")["message"])
        site.server.run(*shlex.split(command))
        assert site.replay_status(old) == 401
        assert (site.user_of("dee", sub="-auth0|2"), site.user_of("dee")) == (old["data"]["user_id"], TAKEN)

    def test_only_a_cluster_administrator_moves_a_link_to_a_free_account(self, site):
        token = site.sign_in("fay")["data"]["token"]
        site.sign_in("gus")
        for subject, author, status in (("free", token, 403), ("fay", None, 400), ("x" * 256, None, 400)):
            change = {"id": "gus@example.test", "sso_subject": subject}
            assert site.server.ask("POST", "/api/v1/users/update", change, author).status == status
