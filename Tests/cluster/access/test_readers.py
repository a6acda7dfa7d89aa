"""Readers see only what the guide says, backups are on record, and caches keep no events."""

import base64
import json
import re
from types import SimpleNamespace

import pytest
from support.cluster import TIMEOUT
from support.harness import until
from support.wire import CREATE, JSON_TYPE, Connection, bearer, event, request_bytes, sensitive

pytestmark = pytest.mark.cluster(flags=("--checkpoint-every-s", "1"))

PASSWORD = "a long enough password"
INDEX = "/api/v1/audit_events_fmp/index"


def create_user(server, name, **more):
    user = {"email": f"{name}@example.com", "password": PASSWORD, "records": ["employee"], **more}
    return server.call("POST", "/api/v1/users/create", user)["data"]["id"]


def log_in(server, name, application):
    login = {"email": f"{name}@example.com", "password": PASSWORD, "application": application}
    return sensitive(server.port, "sessions/create", login).json["data"]["token"]


def administration(server, token=None):
    return server.replay("resource=administration", token)


def seen(server, reader, user):
    """What the reader sees of the user's doings."""
    rows = administration(server, reader)
    return [(row["action"], row["details"].get("reason")) for row in rows if row["written_by"].endswith(user)]


def export(server, token, query):
    response = server.ask("GET", f"/v1/export?format=csv&{query}", token=token)
    assert response.status == 200, response.body[:300]
    return response.body


@pytest.fixture(scope="class")
def readers(server):
    """The session of each application's administrator."""
    sessions = {}
    for application in ("planox2", "planoorder"):
        create_user(server, application, roles=[f"{application}/administrator"])
        sessions[application] = log_in(server, application, application)
    return sessions


class TestFiling:
    def test_what_a_cluster_administrator_does_is_filed_under_the_application_of_the_event(
        self, server, readers, scratch
    ):
        root = create_user(server, "root", cluster_administrator=True)
        session = log_in(server, "root", "planox2")
        server.append(
            [event(f"{name}-{kind}", application=name) for name in readers for kind in ("gone", "held")]
        )
        # The owner of an archived event has to be read from its segment.
        server.run("backup", scratch / "backup")

        for name in readers:
            server.call("POST", "/v1/erasures", {"unique_id": f"{name}-gone", "reason": name}, token=session)
            server.call("POST", "/v1/holds", {"unique_id": f"{name}-held", "reason": name}, token=session)
        export(server, session, "search.term=secret")
        server.call("POST", "/api/v1/tokens/create", {"kind": "admin", "name": "secret"}, token=session)
        server.call("POST", "/api/v1/roles/create", {"slug": "auditor", "permissions": []}, token=session)
        own = [("audit_events_fmp/erase", "planoorder"), ("holds/create", "planoorder")]
        assert seen(server, readers["planoorder"], root) == own
        own = [("sessions/create", None), ("audit_events_fmp/erase", "planox2"), ("holds/create", "planox2")]
        assert seen(server, readers["planox2"], root) == [*own, ("roles/create", None)]
        assert [row["application"] for row in administration(server) if row["action"] == "events/export"] == [
            ""
        ]

    def test_erasures_and_holds_by_an_admin_token_belong_to_the_events_application(self, server, readers):
        server.append([event(name, application="planox2") for name in ("token-gone", "token-held")])
        server.call("POST", "/v1/erasures", {"unique_id": "token-gone", "reason": "by token"})
        server.call("POST", "/v1/holds", {"unique_id": "token-held", "reason": "by token"})
        for token, expected in ((readers["planox2"], ["planox2"] * 2), (readers["planoorder"], [])):
            rows = [row for row in administration(server, token) if "by token" in row["details"].values()]
            assert [row["application"] for row in rows] == expected

    def test_records_that_are_stored_under_the_application_of_the_login_stay_hidden(self, server, readers):
        # Earlier releases filed every session's records like those of a user who is promoted later.
        user = create_user(server, "promoted", roles=["planox2/administrator"])
        export(server, log_in(server, "promoted", "planox2"), "search.term=secret")
        assert ("events/export", None) in seen(server, readers["planox2"], user)
        server.call("POST", "/api/v1/users/update", {"id": user, "cluster_administrator": True})
        assert seen(server, readers["planox2"], user) == [("sessions/create", None)]
        assert b"secret" not in export(server, readers["planox2"], "resource=administration")


def rewrite(cursor, change):
    words = base64.urlsafe_b64decode(cursor + "==").decode().split("/")
    return base64.urlsafe_b64encode("/".join(change(words)).encode()).decode().rstrip("=")


def post_script(server, unique_id, script):
    parameters = event(unique_id, application="planoauth", script_name=script)
    return server.call("POST", CREATE, parameters)["data"]["sequence"]


@pytest.fixture(scope="class")
def search(server):
    """The first cursors of a token that may only search, after event c was revised at sequence `end`."""
    request = {"application": "planoauth", "name": "index", "permissions": ["audit_events_fmp/index"]}
    token = server.call("POST", "/api/v1/tokens/create", request)["data"]["token"]

    def page(sort, cursor=None):
        request = {
            "sort": {"by": sort, "order": "asc"},
            "page": {"size": 1, **({"after": cursor} if cursor else {})},
        }
        found = server.call("POST", INDEX, request, token=token)["data"]
        return [row["script_name"] for row in found["results"]], found.get("next")

    def rest(sort, cursor):
        scripts = []
        while cursor:
            rows, cursor = page(sort, cursor)
            scripts += rows
        return scripts

    for name in "abc":
        post_script(server, name, f"old-{name}")
    end = str(post_script(server, "c", "new-c"))
    post_script(server, "d", "old-d")
    return SimpleNamespace(
        end=end, rest=rest, cursors={sort: page(sort)[1] for sort in ("sequence", "start_time")}
    )


class TestCursors:
    def test_a_cursor_with_an_earlier_end_shows_no_replaced_revision(self, search):
        for sort, cursor in search.cursors.items():
            for length in (13, 14):
                forged = rewrite(
                    cursor, lambda w, n=length: [*w[:5], search.end, "0", "0", "-", "0", *"---", *w[13:n]]
                )
                assert search.rest(sort, forged) == ["old-a", "old-b"], sort

    def test_a_released_cursor_goes_on_and_an_honest_one_shows_the_moment_of_the_first_page(
        self, server, search
    ):
        for sort, cursor in search.cursors.items():
            assert search.rest(sort, rewrite(cursor, lambda words: words[:13])) == [
                "old-b",
                "new-c",
                "old-d",
            ], sort
        post_script(server, "d", "new-d")
        for sort, cursor in search.cursors.items():
            assert search.rest(sort, cursor) == ["old-b", "new-c", "old-d"], sort


def test_with_record_reads_a_backup_leaves_one_record_and_so_does_reading_its_files(server, scratch):
    def records():
        return sum(row["action"] == "cluster/backup" for row in administration(server))

    server.append([event("saved", application="planox2")])
    server.run("backup", scratch / "backup")
    assert records() == 0
    server.call("POST", "/v1/cluster/settings", {"record_reads": True})
    for _ in range(2):
        server.ask("GET", "/v1/cluster/files?piece=chunk&node=1&index=1&chunk=0")
    assert records() == 1
    for expected in (2, 3):
        server.run("backup", scratch / "backup")
        assert records() == expected
    server.call("POST", "/v1/cluster/settings", {"record_reads": False})


def caching(server, method, target, body=None, headers=()):
    """The status and Cache-Control, also of a response without end."""
    content = b"" if body is None else json.dumps(body).encode()
    with Connection(server.port, TIMEOUT) as connection:
        connection.send(
            request_bytes(method, target, content, [*bearer(server.admin_token), *JSON_TYPE, *headers])
        )
        status, fields = connection.head()
    return status, dict(fields).get("cache-control")


class TestCaching:
    def test_responses_with_events_say_no_store(self, server):
        server.append([event("signed", application="planox2")])
        kept = event("kept", application="planox2", notes=["x" * 4000])
        subscription = {"name": "feed"}
        until(lambda: server.ask("GET", "/tlog/checkpoint").status == 200, 120, "a checkpoint")
        for request in [
            ("POST", "/api/v1/audit_events_fmp/create", kept),
            ("POST", "/v1/events", [kept]),
            *(
                ("POST", f"/api/v1/audit_events_fmp/{verb}", {"unique_id": "kept"})
                for verb in ("read", "history")
            ),
            ("POST", INDEX, {"count": True}),
            ("POST", "/api/v1/audit_events_fmp/counts", {"filters": []}),
            *((method, path) for method in ("GET", "HEAD") for path in ("/v1/events", "/v1/events/kept")),
            ("GET", "/v1/events/kept?history=true", None, [("Accept-Encoding", "gzip")]),
            ("GET", "/v1/events?follow=true", None, [("Accept", "text/event-stream")]),
            *(
                ("GET", f"/v1/export?format={form}")
                for form in ("csv", "ndjson", "json", "parquet", "tar&until=1")
            ),
            ("POST", "/v1/subscriptions", subscription),
            ("GET", "/v1/subscriptions/feed/events"),
        ]:
            assert caching(server, *request) == (200, "no-store"), request[:2]

    def test_no_route_but_those_of_the_tree_may_be_cached(self, server):
        for path, methods in server.call("GET", "/openapi.json")["paths"].items():
            for method in ("get", "post", "delete"):
                if method in methods and not path.startswith("/tlog/"):
                    target, body = re.sub(r"{\w+}", "absent", path), {} if method == "post" else None
                    assert caching(server, method.upper(), target, body)[1] == "no-store", f"{method} {path}"
