#!/usr/bin/env python3
"""Readers see only what the guide says, backups are on record, and caches keep no events."""

import base64
import json
import re
import sys

from support.harness import Suite, until
from support.restorable import restorable
from support.wire import JSON_TYPE, Connection, ask, bearer, equal, event, holds, request_bytes, sensitive

PASSWORD = "a long enough password"
INDEX = "/api/v1/audit_events_fmp/index"


def call(server, token, method, target, body=None):
    content = b"" if body is None else json.dumps(body).encode()
    response = ask(server.port, method, target, content, bearer(token) + JSON_TYPE, 120)
    equal(response.status, 200, f"the status of {target} ({response.body[:300]!r})")
    return response


def create_user(server, name, **more):
    user = {"email": f"{name}@example.com", "password": PASSWORD, "records": ["employee"], **more}
    return server.call("POST", "/api/v1/users/create", user)["data"]["id"]


def log_in(server, name, application):
    login = {"email": f"{name}@example.com", "password": PASSWORD, "application": application}
    return sensitive(server.port, "sessions/create", login).json["data"]["token"]


def administration(server, token):
    return call(server, token, "GET", "/v1/events?resource=administration").lines


def check_filing(suite, server):
    readers = {}
    for application in ("planox2", "planoorder"):
        create_user(server, application, roles=[f"{application}/administrator"])
        readers[application] = log_in(server, application, application)
    root = create_user(server, "root", cluster_administrator=True)
    session = log_in(server, "root", "planox2")
    server.append(
        [event(f"{name}-{kind}", application=name) for name in readers for kind in ("gone", "held")]
    )

    # The owner of an archived event has to be read from its segment.
    server.back_up()

    def seen(application, user):
        rows = administration(server, readers[application])
        return [
            (row["action"], row["details"].get("reason")) for row in rows if row["written_by"].endswith(user)
        ]

    with suite.check("a cluster administrator's doings are filed under the event's application, or none"):
        for name in readers:
            call(server, session, "POST", "/v1/erasures", {"unique_id": f"{name}-gone", "reason": name})
            call(server, session, "POST", "/v1/holds", {"unique_id": f"{name}-held", "reason": name})
        call(server, session, "GET", "/v1/export?format=csv&search.term=secret")
        call(server, session, "POST", "/api/v1/tokens/create", {"kind": "admin", "name": "secret"})
        call(server, session, "POST", "/api/v1/roles/create", {"slug": "auditor", "permissions": []})
        own = [("audit_events_fmp/erase", "planoorder"), ("holds/create", "planoorder")]
        equal(seen("planoorder", root), own, "what the events' application sees")
        own = [("sessions/create", None), ("audit_events_fmp/erase", "planox2"), ("holds/create", "planox2")]
        equal(seen("planox2", root), [*own, ("roles/create", None)], "what the login's application sees")
        (export,) = (row for row in administration(server, server.token) if row["action"] == "events/export")
        equal(export["application"], "", "the application of the export")
    with suite.check("erasures and holds by an administrator's token belong to no application"):
        server.append([event(name, application="planox2") for name in ("token-gone", "token-held")])
        server.call("POST", "/v1/erasures", {"unique_id": "token-gone", "reason": "by token"})
        server.call("POST", "/v1/holds", {"unique_id": "token-held", "reason": "by token"})
        for token, expected in ((server.token, ["", ""]), (readers["planox2"], [])):
            rows = [row for row in administration(server, token) if "by token" in row["details"].values()]
            equal([row["application"] for row in rows], expected, "the applications of the records")
    with suite.check("records that are stored under the login's application stay hidden"):
        # Earlier releases filed every session's records like those of a user who is promoted later.
        user = create_user(server, "promoted", roles=["planox2/administrator"])
        call(server, log_in(server, "promoted", "planox2"), "GET", "/v1/export?format=csv&search.term=secret")
        holds(("events/export", None) in seen("planox2", user), "an application's own export is hidden")
        server.call("POST", "/api/v1/users/update", {"id": user, "cluster_administrator": True})
        equal(seen("planox2", user), [("sessions/create", None)], "what the login's application sees")
        table = call(server, readers["planox2"], "GET", "/v1/export?format=csv&resource=administration")
        holds(b"secret" not in table.body, "an export shows the search term")


def rewrite(cursor, change):
    words = base64.urlsafe_b64decode(cursor + "==").decode().split("/")
    return base64.urlsafe_b64encode("/".join(change(words)).encode()).decode().rstrip("=")


def check_cursors(suite, server):
    request = {"application": "planoauth", "name": "index", "permissions": ["audit_events_fmp/index"]}
    token = server.call("POST", "/api/v1/tokens/create", request)["data"]["token"]

    def post(name, script):
        parameters = event(name, application="planoauth", script_name=script)
        return server.call("POST", "/api/v1/audit_events_fmp/create", parameters)["data"]["sequence"]

    def page(sort, cursor=None):
        request = {
            "sort": {"by": sort, "order": "asc"},
            "page": {"size": 1, **({"after": cursor} if cursor else {})},
        }
        found = call(server, token, "POST", INDEX, request).json["data"]
        return [row["script_name"] for row in found["results"]], found.get("next")

    def rest(sort, cursor):
        scripts = []
        while cursor:
            rows, cursor = page(sort, cursor)
            scripts += rows
        return scripts

    for name in "abc":
        post(name, f"old-{name}")
    end = str(post("c", "new-c"))
    post("d", "old-d")
    cursors = {sort: page(sort)[1] for sort in ("sequence", "start_time")}
    with suite.check("a cursor with an earlier end shows no replaced revision"):
        for sort, cursor in cursors.items():
            for length in (13, 14):
                forged = rewrite(
                    cursor, lambda w, n=length: [*w[:5], end, "0", "0", "-", "0", *"---", *w[13:n]]
                )
                equal(rest(sort, forged), ["old-a", "old-b"], f"the rows by {sort}")
    with suite.check(
        "a cursor in the released form goes on, and an honest one shows the first page's moment"
    ):
        for sort, cursor in cursors.items():
            equal(rest(sort, rewrite(cursor, lambda words: words[:13])), ["old-b", "new-c", "old-d"], sort)
        post("d", "new-d")
        for sort, cursor in cursors.items():
            equal(rest(sort, cursor), ["old-b", "new-c", "old-d"], sort)


def check_backups(suite, server):
    def count():
        return sum(row["action"] == "cluster/backup" for row in administration(server, server.token))

    with suite.check("with record_reads a backup leaves one record, and so does reading its files"):
        server.back_up()
        equal(count(), 0, "records without the setting")
        server.call("POST", "/v1/cluster/settings", {"record_reads": True})
        for _ in range(2):
            server.ask("GET", "/v1/cluster/files?piece=chunk&node=1&index=1&chunk=0")
        equal(count(), 1, "records after two chunks")
        for expected in (2, 3):
            server.back_up()
            equal(count(), expected, "records after a backup")
        server.call("POST", "/v1/cluster/settings", {"record_reads": False})


def check_caching(suite, server):
    def caching(method, target, body=None, headers=()):
        content = b"" if body is None else json.dumps(body).encode()
        with Connection(server.port, 120) as connection:
            connection.send(
                request_bytes(method, target, content, [*bearer(server.token), *JSON_TYPE, *headers])
            )
            status, fields = connection.head()[:2]
        return status, {name.lower(): value for name, value in dict(fields).items()}.get("cache-control")

    with suite.check("responses with events say no-store"):
        kept = event("kept", application="planox2", notes=["x" * 4000])
        subscription = {"name": "feed", "application": "planox2"}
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
            *(("GET", f"/v1/export?format={form}") for form in ("csv", "ndjson", "json", "tar&until=1")),
            ("POST", "/v1/subscriptions", subscription),
            ("GET", "/v1/subscriptions/feed/events?application=planox2"),
        ]:
            equal(caching(*request), (200, "no-store"), f"the response to {request[:2]}")
    with suite.check("no route but those of the tree may be cached"):
        for path, methods in server.call("GET", "/openapi.json")["paths"].items():
            for method in {"get", "post", "delete"} & set(methods):
                if not path.startswith("/tlog/"):
                    found = caching(
                        method.upper(), re.sub(r"{\w+}", "absent", path), {} if method == "post" else None
                    )
                    equal(found[1], "no-store", f"Cache-Control of {method} {path}")


def main():
    suite = Suite()
    with restorable("--checkpoint-every-s", "1") as server:
        for check in (check_filing, check_cursors, check_backups, check_caching):
            check(suite, server)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
