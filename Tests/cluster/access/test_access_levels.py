"""Viewer, editor and administrator of one application, on the command line and in the API."""

import pytest
from support.wire import event, sensitive

PASSWORD = "a good password"


@pytest.fixture(scope="class")
def password(server, scratch):
    server.run("application", "create", "shop")
    server.append([event("sold", application="shop"), event("paid", application="planox2")])
    (scratch / "password").write_text(PASSWORD)
    return scratch / "password"


def create(server, password, email, level, application="shop", **options):
    flags = ("--access", level, "--application", application, "--password-file", password)
    return server.run("user", "create", email, *flags, **options)


def log_in(server, email, application="*", password=PASSWORD):
    body = {"email": email, "password": password, "application": application, "view": "full"}
    return sensitive(server.port, "sessions/create", body).json


def abilities(server, token):
    """The events that the session finds, and whether it may post and list tokens."""
    found = server.call("POST", "/api/v1/audit_events_fmp/index", {}, token=token)["data"]["results"]
    requests = {"audit_events_fmp/create": event("sold"), "tokens/index": {"page.size": 1}}
    allowed = [server.ask("POST", f"/api/v1/{to}", body, token).status != 403 for to, body in requests.items()]
    return [row["unique_id"] for row in found], *allowed


class TestLevels:
    @pytest.mark.parametrize(
        ("level", "posts", "manages"),
        [("viewer", False, False), ("editor", True, False), ("administrator", True, True)],
    )
    def test_a_level_is_for_one_application_which_the_login_finds(self, server, password, level, posts, manages):
        email = f"{level}@example.com"
        create(server, password, email, level)
        session = log_in(server, email)["data"]
        assert (session["application"], session["user"]["assigned_roles_only"]) == ("shop", True)
        assert abilities(server, session["token"]) == (["sold"], posts, manages)
        assert log_in(server, email, "planox2")["status"] == "user-requires-role"

    def test_a_level_replaces_all_that_the_user_had(self, server, password):
        flags = ("--record", "employee", "--role", "planox2/administrator", "--cluster-administrator")
        server.run("user", "create", "ada@example.com", *flags, "--password-file", password)
        assert log_in(server, "ada@example.com")["data"]["application"] == "planox2"
        server.run("user", "update", "ada@example.com", "--access", "viewer", "--application", "shop")
        token = log_in(server, "ada@example.com")["data"]["token"]
        assert abilities(server, token) == (["sold"], False, False)

    def test_reports_say_that_a_user_without_access_may_still_register(self, server, password):
        created = server.run("user", "create", "new@example.com", "--password-file", password)
        assert "may still register" in created.stderr
        assert "may still register" in server.run("can", "new@example.com").stdout
        server.run("user", "update", "new@example.com", "--access", "none")
        assert "register" not in server.run("can", "new@example.com").stdout

    def test_a_refusal_names_the_application_in_which_a_role_is_missing(self, server):
        token = log_in(server, "ada@example.com")["data"]["token"]
        refused = server.ask("POST", "/api/v1/audit_events_fmp/index", {"application": "planox2"}, token)
        assert "no role in planox2" in refused.json["message"]

    def test_only_the_right_password_shows_a_suspension(self, server):
        server.run("user", "update", "ada@example.com", "--access", "none", "--revoke-tokens")
        assert "has no access" in log_in(server, "ada@example.com")["message"]
        assert log_in(server, "ada@example.com", password="wrong")["status"] == "invalid-password"
        server.run("user", "update", "ada@example.com", "--access", "editor", "--application", "shop")
        assert log_in(server, "ada@example.com")["data"]["roles"] == ["employee"]

    def test_the_administrator_of_the_application_changes_a_level(self, server):
        token = log_in(server, "administrator@example.com")["data"]["token"]
        change = {"id": "editor@example.com", "access": "shop/viewer"}
        assert server.call("POST", "/api/v1/users/update", change, token=token)["data"]["roles"] == ["shop/liaison"]
        change["access"] = "planox2/viewer"
        assert server.ask("POST", "/api/v1/users/update", change, token).status == 403

    def test_a_refused_level_creates_no_user(self, server, password):
        server.run("application", "create", "bare", "--roles", "administrator")
        server.run("role", "update", "planoauth/liaison", "--reach", "all")
        server.run("role", "update", "planoorder/liaison", "--permission", "audit_events_fmp/*")
        reasons = {
            "nope": "no application nope",
            "bare": "does not exist",
            "planoauth": "reaches all applications",
            "planoorder": "changed to allow more",
        }
        for application, reason in reasons.items():
            assert reason in create(server, password, "eve@example.com", "viewer", application, code=1).stderr
        for flags, reason in {
            ("--access", "viewer"): "--application is missing",
            ("--access", "boss"): "must be viewer",
            ("--access", "viewer", "--application", "shop"): "--password-file is missing",
            ("--access", "viewer", "--record", "employee"): "cannot be combined",
            ("--record", "employee", "--application", "shop"): "needs --access",
        }.items():
            assert reason in server.run("user", "create", "eve@example.com", *flags, code=2).stderr
        for more in ({"access": "viewer"}, {"access": "shop/viewer", "cluster_administrator": True}):
            assert server.ask("POST", "/api/v1/users/create", {"email": "eve@example.com", **more}).status == 400
        assert "eve@" not in server.run("user", "list").stdout
