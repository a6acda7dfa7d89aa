#!/usr/bin/env python3
"""The directory near its limits: the work of a start and of a page, revoked tokens, and `doctor`."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from allocations import count, counter
from support.harness import BINARY, Daybook, Suite, is_ready, until
from support.single_server import TIMEOUT, Server, serving
from support.wire import JSON_TYPE, Connection, ask, bearer, equal, event, holds

TOKEN_LIMIT = 10_000
CLIENTS = 4
UNLIMITED = ("--requests-per-second-per-address", "off", "--requests-per-second-per-token", "off")


def create(server: Server, resource: str, bodies: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """The `data` of each new row, in any order."""
    with ThreadPoolExecutor(CLIENTS) as pool:
        parts = pool.map(
            lambda first: create_in_turn(server, resource, bodies[first::CLIENTS]), range(CLIENTS)
        )
        return [row for part in parts for row in part]


def create_in_turn(server: Server, resource: str, bodies: list[dict[str, Any]]) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = []
    headers = bearer(server.token) + JSON_TYPE
    with Connection(server.port, TIMEOUT) as connection:
        for body in bodies:
            response = connection.ask(
                "POST", f"/api/v1/{resource}/create", json.dumps(body).encode(), headers
            )
            equal(response.status, 200, f"the status of {body} ({response.body[:300]!r})")
            rows.append(response.json["data"])
    return rows


def doctor(server: Server, token: str | None = None) -> Any:
    done = subprocess.run(
        [BINARY, "doctor", "--json", "--to", f"http://127.0.0.1:{server.port}"],
        env={**os.environ, "DAYBOOK_TOKEN": token or server.token},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=10 * TIMEOUT,
        check=False,
    )
    holds(done.stdout, done.stderr)
    return json.loads(done.stdout)


def allocations_with(server: Server, environment: dict[str, str]) -> tuple[int, int]:
    """Restarts the server; the allocations of its start, and of a page of 50 users."""
    server.process.end()
    before = count(environment)
    server.process = Daybook(
        "serve", "--request-deadline-ms", "60000", *server.arguments, environment=environment
    )
    until(lambda: is_ready(server.port), 10 * TIMEOUT, "the server is ready", pause=0.2)
    start = count(environment) - before
    pages: list[int] = []
    for _ in range(5):
        before = count(environment)
        server.call("POST", "/api/v1/users/index", {"count": True})
        pages.append(count(environment) - before)
    # The least, because timers allocate too.
    return start, min(pages)


def users(suite: Suite) -> None:
    with tempfile.TemporaryDirectory() as directory, serving(*UNLIMITED) as server:
        environment = counter(directory)
        made = create(server, "users", [{"email": f"user{number}@example.com"} for number in range(150)])
        few = allocations_with(server, environment)
        made += create(server, "users", [{"email": f"more{number}@example.com"} for number in range(1_350)])
        many = allocations_with(server, environment)
        suite.note(f"allocations of a start and a page: {few} with 150 users, {many} with 1,500")
        with suite.check("a start with ten times the users allocates at most twelve times as much"):
            holds(many[0] <= 12 * few[0], f"{few[0]} and {many[0]} allocations")
        with suite.check("a page of 50 costs the same among ten times the users"):
            holds(many[1] <= 1.2 * few[1], f"{few[1]} and {many[1]} allocations")
        with suite.check("a list goes on although the last user of a page was deleted"):
            first = server.call("POST", "/api/v1/users/index", {"page.size": 1_000})["data"]
            server.call("POST", "/api/v1/users/delete", {"id": first["results"][-1]["id"]})
            rest = server.call(
                "POST", "/api/v1/users/index", {"page.size": 1_000, "page.after": first["next"]}
            )
            listed = [row["id"] for row in first["results"] + rest["data"]["results"]]
            holds(listed == sorted(row["id"] for row in made), f"{len(listed)} of {len(made)} users")


def cursors(suite: Suite) -> None:
    with serving(*UNLIMITED) as server:
        create(server, "users", [{"email": f"user{number}@example.com"} for number in range(8)])
        create(server, "tokens", [{"application": "planox2", "name": name} for name in "abcde"])

        def after_removal(resource: str, removal: str, body: dict[str, Any]) -> tuple[list[Any], Any]:
            """The rows after the second one, and the response to a cursor at it once it is removed."""
            route: str = f"/api/v1/{resource}/index"
            rows: list[Any] = server.call("POST", route, body)["data"]["results"]
            cursor: str = server.call("POST", route, body | {"page.size": 2})["data"]["next"]
            server.call("POST", f"/api/v1/{resource}/{removal}", {"id": rows[1]["id"]})
            return rows[2:], server.ask("POST", route, body | {"page.after": cursor}).json

        with suite.check("a filtered list goes on after a row that is deleted, or no longer matches"):
            cases: list[tuple[str, str, dict[str, Any]]] = [
                ("users", "delete", {"search.term": "user"}),
                ("users", "delete", {"search.term": "user", "sort.order": "desc"}),
                ("tokens", "revoke", {"filters": ["state:active", "application:planox2"], "sort.by": "name"}),
            ]
            for case in cases:
                rest, response = after_removal(*case)
                equal(response["data"]["results"], rest, f"the rows of {case}")
        with suite.check("a sorted list says that it cannot go on after a deleted row"):
            _, response = after_removal("users", "delete", {"sort.by": "email"})
            equal([error["attr"] for error in response.get("errors") or []], ["page.after"], "the errors")


def tokens(suite: Suite) -> None:
    body = {"application": "planox2", "name": "importer"}
    with serving(*UNLIMITED) as server:
        made = create(server, "tokens", [body] * (TOKEN_LIMIT * 8 // 10))
        with suite.check("doctor warns before the limit of tokens"):
            warnings = doctor(server)["warnings"]
            holds(
                any("8001 active tokens" in text and "close to" in text for text in warnings), f"{warnings}"
            )
        with suite.check("doctor says that an application's token sees no limits"):
            unseen = doctor(server, made[1]["token"])["not_seen"]
            holds(any(text.startswith("limits") for text in unseen), f"{unseen}")
        create(server, "tokens", [body] * (TOKEN_LIMIT - 1 - len(made)))
        with suite.check("the refusal names the limit, its number and what to do"):
            refusal = server.ask("POST", "/api/v1/tokens/create", body).json
            error = refusal["errors"][0]
            equal(
                (refusal["status"], error["attr"], error["message"]),
                ("invalid-param", "id", "not allowed"),
                "codes",
            )
            holds(
                "10000 active tokens" in error["detail"] and "daybook token delete" in error["detail"],
                f"{error}",
            )
        with suite.check("at the limit doctor does not advise creating a token"):
            commands = {row["finding"]: row["command"] for row in doctor(server)["findings"]}
            holds(commands["token-single"].startswith("daybook token list"), f"{commands}")
        with suite.check("a revoked token makes room for one, and still names its events after a restart"):
            headers = bearer(made[0]["token"]) + JSON_TYPE
            posted = ask(
                server.port, "POST", "/v1/events", json.dumps([event("old")]).encode(), headers, TIMEOUT
            )
            equal(posted.lines[0]["code"], 200, "the code of the post")
            server.call("POST", "/api/v1/tokens/revoke", {"id": made[0]["id"]})
            create(server, "tokens", [{"kind": "admin"}])
            server.process.end()
            server.start()
            equal(server.ask("POST", "/api/v1/tokens/create", body).status, 400, "the status of one more")
            rows = server.ask("GET", "/v1/events?unique_id=old").lines
            equal([row["written_by_name"] for row in rows], ["importer"], "the writers")


def main() -> int:
    suite = Suite()
    users(suite)
    cursors(suite)
    tokens(suite)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
