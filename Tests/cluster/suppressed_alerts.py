#!/usr/bin/env python3
"""Events that are posted with `alerts=false`: who may post them, and what they do not set off."""

from __future__ import annotations

import json
import sys
import tempfile
import time
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from support.harness import ROOT, Suite, until
from support.single_server import Server, serving
from support.stores import ADMIN_TOKEN, Store
from support.wire import JSON_TYPE, Answer, ask, bearer, equal, event, holds

PERMISSION = "events/suppress_alerts"
CREATE = "audit_events_fmp/create"
RULES = """from = audit@example.com
alert = notes contains "error" -> devs@example.com
alert = longer than 1 s -> devs@example.com
alert = no stop_time after 1 s -> devs@example.com
"""


def token(server: Server, *permissions: str) -> str:
    parameters = {"application": "planox2", "permissions": permissions}
    return str(server.call("POST", "/api/v1/tokens/create", parameters)["data"]["token"])


def post(server: Server, writer: str, events: list[Any], target: str = "/v1/events?alerts=false") -> Answer:
    return ask(server.port, "POST", target, json.dumps(events).encode(), bearer(writer) + JSON_TYPE)


def failed(name: str) -> dict[str, Any]:
    now = datetime.now(UTC).isoformat()
    return event(name, script_name=name, start_time=now, stop_time=now, notes=[{"error": 301}])


def rows(server: Server) -> dict[tuple[str, int], dict[str, Any]]:
    return {(row["unique_id"], row["revision"]): row for row in server.ask("GET", "/v1/events").lines}


def owed(server: Server) -> int:
    return int(server.call("GET", "/v1/cluster")["mail"]["owed"])


def check_permission(suite: Suite, server: Server) -> None:
    with suite.check("a writer needs the permission by its name, and nothing is recorded without it"):
        for permissions in ([CREATE], [CREATE, "events/*"], ["*"]):
            writer = token(server, *permissions)
            for path in ("/v1/events", "/v1/events/dry-run"):
                response = post(server, writer, [failed("refused")], f"{path}?alerts=false")
                equal(response.status, 403, f"{permissions} at {path}")
                holds(PERMISSION.encode() in response.body, response.body)
        equal(post(server, server.token, [], "/v1/events?alerts=no").status, 400, "another value")
        equal(rows(server), {}, "the events")

    with suite.check("the response confirms the parameter, also without events"):
        writer = token(server, CREATE, PERMISSION)
        equal(post(server, writer, []).header("daybook-alerts"), "false", "the header")
        equal(post(server, writer, [], "/v1/events?alerts=true").header("daybook-alerts"), None, "no header")


def check_alerts(suite: Suite, server: Server) -> None:
    writer = token(server, CREATE, PERMISSION)
    server.call("POST", "/api/v1/alerts/update", {"rules": RULES})
    server.call("POST", "/v1/monitors", {"name": "all", "per": "script"})

    with suite.check("imported runs set off no rule and no monitor, and a later failure does"):
        long = event("long", start_time="2021-03-01T10:00:00Z", stop_time="2021-03-01T11:00:00Z")
        events = [failed("imported"), long, event("open")]
        equal([line["code"] for line in post(server, writer, events).lines], [200] * 3, "the codes")
        # A watch of the open run would have ended by then.
        end = time.time() + 1.1
        until(lambda: time.time() > end, 60, "the rule's second")
        post(server, writer, [failed("live")], "/v1/events")
        equal(owed(server), 1, "the mail")
        found = until(lambda: server.call("GET", "/v1/incidents")["incidents"], 120, "an incident", 0.1)
        equal([incident["run"]["unique_id"] for incident in found], ["live"], "the incidents")

    with suite.check("the mark is of one revision, stays with a repeated post, and outlasts a restart"):
        again = post(server, writer, events[:1], "/v1/events").json
        equal((again["data"]["duplicate"], owed(server)), (True, 1), "a repeated post")
        corrected = failed("live") | {"application": "planoorder"}
        equal(post(server, server.token, [corrected]).json["data"]["revision"], 2, "another's revision")
        server.process.end()
        server.start()
        marks = {key: row.get("alerts_suppressed") for key, row in rows(server).items()}
        expected = {(name, 1): True for name in ("imported", "long", "open")}
        equal(marks, expected | {("live", 1): None, ("live", 2): True}, "the marks")
        equal(owed(server), 1, "the mail")


def check_older_rules(suite: Suite) -> None:
    with suite.check("a log of release 0.2.0 needs its upgrade first"), tempfile.TemporaryDirectory() as path:
        store = Store(Path(path))
        store.unpack(Path(ROOT) / "Tests/Recorded/released/eb5b249")

        def attempt() -> Answer:
            headers = bearer(store.read(ADMIN_TOKEN)) + JSON_TYPE
            return ask(store.port, "POST", "/v1/events?alerts=false", b"[]", headers)

        with store.served():
            holds(b"daybook upgrade finish" in attempt().body, attempt().body)
            store.run("upgrade", "finish")
            until(lambda: attempt().status == 200, 60, "rules 4")


def main() -> int:
    suite = Suite()
    with serving() as server:
        check_permission(suite, server)
        check_alerts(suite, server)
    check_older_rules(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
