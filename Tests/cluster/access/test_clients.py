"""The role `client` reads only the user's own events, and records give no role in a new application."""

import pytest
from support.wire import CREATE, event, sensitive

PASSWORD = "correct horse battery"


def log_in(server, name, application="planox2"):
    login = {"email": f"{name}@example.com", "password": PASSWORD, "application": application}
    return sensitive(server.port, "sessions/create", login).json["data"]["token"]


def add_user(server, name, **rights):
    server.call(
        "POST", "/api/v1/users/create", {"email": f"{name}@example.com", "password": PASSWORD, **rights}
    )


def read(server, token, unique_id, application="planox2"):
    """The notes that both routes show; None if both say that there is no such event."""
    header = [("Daybook-Application", application)]
    native = server.ask("GET", f"/v1/events/{unique_id}", token=token, headers=header)
    compatible = server.ask("POST", "/api/v1/audit_events_fmp/read", {"unique_id": unique_id}, token, header)
    if native.status == 200:
        assert compatible.json["data"]["notes"] == native.json["notes"]
        return native.json["notes"]
    assert (native.status, compatible.status) == (404, 400)
    return None


@pytest.fixture(scope="class")
def tokens(server):
    for name, record in (("ada", "client"), ("bob", "client"), ("staff", "employee")):
        add_user(server, name, records=[record])
    program = server.run("token", "create", "--application", "planox2").stdout.strip()
    return {name: log_in(server, name) for name in ("ada", "bob", "staff")} | {"program": program}


class TestOwnEvents:
    # The writers of each event's revisions. The first one owns it.
    WRITERS = (
        ("ada",),
        ("ada", "program"),
        ("ada", "staff", "ada"),
        ("ada", "staff"),
        ("bob",),
        ("program", "staff"),
    )

    def check(self, server, tokens):
        for writers in self.WRITERS:
            for reader in ("ada", "bob", "staff"):
                expected = [len(writers)] if reader in (writers[0], "staff") else None
                assert read(server, tokens[reader], "-".join(writers)) == expected, (writers, reader)

    def test_a_client_reads_its_events_whoever_revised_them(self, server, tokens):
        for writers in self.WRITERS:
            for number, writer in enumerate(writers, 1):
                server.call("POST", CREATE, event("-".join(writers), notes=[number]), token=tokens[writer])
        self.check(server, tokens)

    def test_a_compaction_and_a_restart_keep_the_owner(self, server, tokens):
        server.run("compact", "--policy", "latest", "--confirm", "--wait")
        server.restart()
        self.check(server, tokens)

    def test_no_other_request_shows_the_event_of_another(self, server, tokens):
        for target, status in (
            ("/v1/events/bob?revision=1", 404),
            ("/v1/events/bob?stale=true", 404),
            ("/v1/events/bob?history=true", 403),
            ("/v1/events?unique_id=bob", 403),
            ("/v1/export?format=csv", 403),
        ):
            assert server.ask("GET", target, token=tokens["ada"]).status == status, target
        for action, body in (("history", {"unique_id": "bob"}), ("index", {})):
            assert server.ask("POST", f"/api/v1/audit_events_fmp/{action}", body, tokens["ada"]).status == 403

    def test_the_reach_all_shows_neither_others_nor_erased_events(self, server, tokens):
        server.run("role", "update", "planox2/client", "--reach", "all")
        self.check(server, tokens)
        server.run("erase", "bob", "--reason", "a request")
        assert read(server, tokens["ada"], "bob") is None

    def test_a_portal_gives_the_role_the_permission_to_read(self, server, tokens):
        server.run("role", "update", "planox2/client", "--permission", "audit_events_fmp/read")
        assert read(server, tokens["ada"], "program-staff") == [2]


def test_a_new_application_gives_its_roles_only_to_those_who_are_assigned_them(server):
    for record in ("client", "liaison", "employee"):
        add_user(server, record, records=[record])
    assert server.run("application", "create", "hr").output == "created hr\n"
    server.run("application", "create", "open", "--roles", "liaison")
    server.append(event(slug, application=slug, notes=[slug]) for slug in ("hr", "open"))
    add_user(server, "viewer", access="hr/viewer")
    for _ in ("applied", "read from a state table"):
        for record in ("client", "liaison", "employee"):
            header = [("Daybook-Application", "hr")]
            assert (
                server.ask("GET", "/v1/events/hr", token=log_in(server, record), headers=header).status == 403
            )
        assert read(server, log_in(server, "viewer", "hr"), "hr", "hr") == ["hr"]
        assert read(server, log_in(server, "liaison"), "open", "open") == ["open"]
        server.seal()
        server.restart()
