"""Users who sign in at a provider: their roles, links, sessions, records and what stays of them."""

import json
from datetime import datetime, timedelta

import pytest
from support.expiry import expire, expiring, record_singly
from support.harness import until
from support.mock_provider import ADA, MockProvider, sign_in
from support.stored_files import holding
from support.wire import sensitive

PASSWORD = "a-long-password"
MAPPING = [
    {"value": "staff", "application": "planox2", "role": "liaison"},
    {"value": "it", "application": "planoauth", "role": "administrator"},
]


class Site:
    """One server with a fake clock, and its provider."""

    def __init__(self, cluster, provider):
        self.cluster, self.provider = cluster, provider
        self.set(**provider.settings(mapping=MAPPING))

    def set(self, **settings):
        self.cluster.call("PUT", "/v1/sso", settings)

    def sign_in(self, groups=("staff",), person=ADA, **more):
        self.provider.person = person | {"groups": list(groups)}
        return sign_in(self.cluster, self.provider, **more).json

    def log_in(self, email=ADA["email"], password=PASSWORD):
        login = {"email": email, "password": password, "application": "planox2"}
        return sensitive(self.cluster.port, "sessions/create", login).json

    def users(self, action, **parameters):
        return self.cluster.call("POST", f"/api/v1/users/{action}", parameters)["data"]

    def add(self, email=ADA["email"], **more):
        return self.users("create", email=email, password=PASSWORD, records=["employee"], **more)["id"]

    def standing(self, session):
        response = self.cluster.ask("POST", "/api/v1/sessions/read", {}, session["token"])
        return "usable" if response.status == 200 else response.json["status"]

    def advance(self, hours):
        self.cluster.advance(hours / 24)
        self.provider.skew += hours * 3600

    def trail(self, *actions):
        rows = self.cluster.replay("resource=administration")
        return [row for row in rows if not actions or row["action"] in actions]

    def role_changes(self):
        changes = [(row["application"], row["details"].get("changes", {})) for row in self.trail()]
        return [(slug, *one["mapped_roles"].values()) for slug, one in changes if "mapped_roles" in one]


@pytest.fixture
def site(start_cluster, scratch):
    with MockProvider(scratch / "provider") as provider:
        cluster = start_cluster(**expiring(1, *provider.flags))
        yield Site(cluster, provider)
        cluster.assert_healthy()


def test_each_sign_in_replaces_mapped_roles_and_is_recorded(site):
    first = site.sign_in(["staff", "it"], view="full")["data"]
    assert (first["records"], first["roles"]) == (["employee"], ["liaison"])
    user = first["user_id"]
    site.users("update", id=user, roles=["planoorder/client"])
    assert site.sign_in()["status"] == "action-successful"
    shown = site.users("read", id=user)
    assert (shown["roles"], shown["mapped_roles"]) == (["planoorder/client"], ["planox2/liaison"])
    assert site.standing(first) == "usable"
    assert site.sign_in([])["status"] == "user-requires-role"
    assert site.standing(first) == "invalid-token"
    expected = [
        ("planoauth", None, ["planoauth/administrator"]),
        ("planox2", None, ["planox2/liaison"]),
        ("planoauth", ["planoauth/administrator"], None),
        ("planox2", ["planox2/liaison"], None),
    ]
    assert site.role_changes() == expected
    rows = site.trail("users/create", "sessions/create_sso", "sessions/refuse_sso")
    assert {(row["subject"], row["client_address"]) for row in rows} == {(user, "127.0.0.1")}
    actions = ["users/create"] * 3 + ["sessions/create_sso"] * 2 + ["sessions/refuse_sso"]
    assert ([row["action"] for row in rows], rows[-1]["details"]["reason"]) == (actions, "no-role")
    stored = json.dumps([row | {"written_by_name": None} for row in site.trail()])
    assert [text for text in ADA.values() if text in stored] == []
    site.advance(24 * 40)
    record_singly(site.cluster, "new")
    expire(site.cluster, 30)
    assert (site.trail("sessions/create_sso"), site.role_changes()) == ([], expected)
    site.cluster.restart()
    assert site.users("read", id=user)["linked"]


def test_sessions_end_on_time_and_password_sessions_last(site):
    session = site.sign_in(remember_me=True)["data"]
    start, end = (datetime.fromisoformat(session[name]) for name in ("created_at", "expires_at"))
    assert end - start == timedelta(hours=12)
    site.users("update", id=session["user_id"], remember_me=True)
    site.add("bob@example.test")
    bob = site.log_in("bob@example.test")["data"]
    site.cluster.seal()
    site.cluster.restart()
    site.advance(11.9)
    assert site.standing(session) == "usable"
    site.advance(0.2)
    assert site.standing(session) == "session-expired"
    site.set(session_hours=168)
    assert site.standing(session) == "session-expired"
    session = site.sign_in()["data"]
    site.advance(13)
    assert site.standing(session) == "usable"
    site.cluster.call("DELETE", "/v1/sso")
    assert (site.standing(session), site.standing(bob)) == ("invalid-token", "usable")


def test_only_the_password_links_and_a_reset_unlinks(site):
    user = site.add()
    before = site.log_in()["data"]
    assert site.sign_in()["status"] == "email-already-registered"
    assert site.sign_in(password="not-the-password")["status"] == "invalid-password"
    assert site.sign_in([])["status"] == "user-requires-role"
    session = site.sign_in(password=PASSWORD)["data"]
    assert (session["user_id"], site.standing(before)) == (user, "invalid-token")
    assert site.log_in()["status"] == "user-has-no-password"
    passwords = {"token": session["token"], "password": PASSWORD, "new_password": PASSWORD * 2}
    changed = sensitive(site.cluster.port, "users/change_password", passwords)
    assert changed.json["status"] == "user-has-no-password"
    assert site.sign_in(person=ADA | {"sub": "impostor"})["status"] == "email-already-registered"
    reset = site.users("update", id=user, password=PASSWORD)
    assert (reset["linked"], reset["mapped_roles"], site.standing(session)) == (False, [], "invalid-token")
    assert site.log_in()["status"] == "action-successful"
    assert site.role_changes()[-1] == ("planox2", ["planox2/liaison"], None)
    reasons = {"email-registered", "wrong-password", "no-role", "no-password"}
    site.cluster.restart()
    until(
        lambda: reasons <= {row["details"]["reason"] for row in site.trail("sessions/refuse")}, 60, "counts"
    )


def test_a_suspension_wins_and_a_deleted_user_leaves_no_identity(site):
    user = site.sign_in()["data"]["user_id"]
    site.add("bob@example.test")
    assert site.sign_in(person=ADA | {"email": "bob@example.test"})["data"]["user_id"] == user
    assert site.users("update", id=user, records=[])["email"] == ADA["email"]
    assert site.sign_in()["status"] == "permission-denied"
    assert site.trail("sessions/refuse_sso")[-1]["details"]["reason"] == "suspended"
    traces = [text.encode() for text in (ADA["sub"], ADA["email"], ADA["family_name"])]
    assert holding(site.cluster.files(), *traces)
    site.users("delete", id=user)
    until(lambda: not holding(site.cluster.files(), *traces), 60, "the identity leaves the files")
    assert site.sign_in()["data"]["user_id"] != user


def test_passwords_off_spare_only_cluster_administrators(site):
    site.add()
    site.add("root@example.test", cluster_administrator=True)
    ada, root = site.log_in()["data"], site.log_in("root@example.test")["data"]
    site.set(passwords=False)
    assert (site.standing(ada), site.standing(root)) == ("invalid-token", "usable")
    assert site.log_in()["status"] == "user-has-no-password"
    assert site.log_in(password="not-the-password")["status"] == "invalid-password"
    assert site.log_in("root@example.test")["status"] == "action-successful"
    assert site.sign_in(password=PASSWORD)["data"]["user_id"] == ada["user_id"]
    first = {"id": site.cluster.admin_token.split("_")[2]}
    site.cluster.call("POST", "/api/v1/tokens/revoke", first, token=root["token"])
    linked = site.sign_in(person={"sub": "root", "email": "root@example.test"}, password=PASSWORD)["data"]
    root = site.log_in("root@example.test")["data"]
    site.cluster.admin_token = linked["token"]
    site.cluster.call("DELETE", "/v1/sso")
    assert (site.standing(linked), site.standing(root)) == ("invalid-token", "usable")
    site.cluster.admin_token = root["token"]
