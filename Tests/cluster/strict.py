#!/usr/bin/env python3
"""Strict requests: unknown parameters on every route, and bulk posts whose status tells the truth."""

from __future__ import annotations

import base64
import json
import os
import re
import sys
import urllib.parse

from support.harness import Cluster, Daybook, Suite, is_ready, resident_bytes, until
from support.ports import allocate
from support.wire import JSON_TYPE, Answer, Connection, ask, bearer, equal, event, holds, json_lines, replay

PORT = allocate(10)
OTHER = PORT + 9
STRICT = [("Prefer", "handling=strict")]
LINES = [("Content-Type", "application/x-ndjson")]
CREATE = "/api/v1/audit_events_fmp/create"
IGNORED = "daybook-ignored-parameters"
ORIGIN = "https://page.example"
BODY_BYTES = 4 << 20


def unknown(answer: Answer) -> list[str]:
    equal(answer.status, 400, f"the status ({answer.body[:300]!r})")
    return [error["attr"] for error in answer.json["errors"] if "no such parameter" in error["detail"]]


def recorded(cluster: Cluster, prefix: str) -> list[str]:
    names = [row["unique_id"] for row in replay(PORT, cluster.token)]
    return [name for name in names if name.startswith(prefix)]


def bulk(cluster: Cluster, body: bytes, target: str = "/v1/events?strict=true", port: int = PORT) -> Answer:
    return ask(port, "POST", target, body, bearer(cluster.token) + LINES, timeout=300)


def counts(answer: Answer) -> dict[str, int]:
    pairs = (member.split("=") for member in answer.header("daybook-events").split(", "))
    return {name: int(value) for name, value in pairs}


def parameters(suite: Suite, cluster: Cluster) -> None:
    admin, token = bearer(cluster.admin_token), bearer(cluster.token)
    with suite.check("every route of /openapi.json refuses an unknown parameter, in query and body"):
        tried = 0
        for path, item in ask(PORT, "GET", "/openapi.json").json["paths"].items():
            for method in (name.upper() for name in item if name != "head"):
                operation = item[method.lower()]
                holds("strict" in [entry["name"] for entry in operation["parameters"]], path)
                kind = next(iter(operation.get("requestBody", {}).get("content", {})), None)
                body = {"application/json": b'{"stray":1}', "text/plain": base64.b64encode(b'{"stray":1}')}
                target, headers = re.sub(r"{\w+}", "x", path), [*admin, ("Content-Type", kind)]
                for query, switch in (("?typo=1&strict=true", []), ("?typo=1", STRICT)):
                    answer = ask(PORT, method, target + query, body.get(kind, b""), headers + switch)
                    equal(unknown(answer), ["stray", "typo"] if kind in body else ["typo"], path)
                    equal(answer.header("preference-applied"), "handling=strict", path)
                tried += 1
        holds(tried > 70, f"{tried} routes")
    with suite.check("a misspelt member is named, or refused with nothing recorded"):
        body = json.dumps(event("p-1", stoptime="2026-11-25")).encode()
        equal(unknown(ask(PORT, "POST", CREATE, body, token + JSON_TYPE + STRICT)), ["stoptime"], "errors")
        equal(recorded(cluster, "p-"), [], "events")
        answer = ask(PORT, "POST", CREATE, body, token + JSON_TYPE)
        equal((answer.status, answer.header(IGNORED)), (200, "stoptime"), "without the switch")
        equal(answer.header("preference-applied"), None, "Preference-Applied")
    with suite.check("a misspelt filter of an export is named in the head of its stream, or refused"):
        answer = ask(PORT, "GET", "/v1/export?hostname=c&filters=host_name:c", headers=token)
        equal((answer.status, answer.header(IGNORED)), (200, "hostname, filters"), "without the switch")
        equal(
            unknown(ask(PORT, "GET", "/v1/export?hostname=c&strict=true", headers=token)),
            ["hostname"],
            "errors",
        )
        answer = ask(PORT, "GET", "/v1/export?host_name=c&strict=true", headers=token)
        equal((answer.status, answer.header("preference-applied")), (200, "handling=strict"), "a good one")
        holds(b"p-1" not in answer.body, "the filter is not applied")
    with suite.check("names stay text in the header, which is short, and gone with its response"):
        names = ["a\r\nSet-Cookie: b", "ü, *", "ß" * 500, *(f"n{number}" for number in range(3000))]
        body = json.dumps(event("p-2") | dict.fromkeys(names, 1)).encode()
        with Connection(PORT) as connection:
            answer = connection.ask("POST", CREATE, body, token + JSON_TYPE)
            listed = [urllib.parse.unquote(name) for name in answer.header(IGNORED).split(", ")]
            equal(listed, [*names[:2], "ß" * 20 + "*", *names[3:10], "*"], "the names")
            equal((answer.status, answer.header("set-cookie")), (200, None), "the response")
            equal(connection.ask("GET", "/health/live", b"", STRICT).header(IGNORED), None, "the next one")
            equal(connection.ask("GET", "/none", b"", []).header("preference-applied"), None, "the third")


def bulks(suite: Suite, cluster: Cluster) -> None:
    with suite.check("a strict bulk post is 200 with the usual lines; shippers may add members"):
        body = json_lines([event(f"a-{n}", **{"@timestamp": 1, "tags": ["x"]}) for n in range(300)])
        answer = bulk(cluster, body, "/v1/events?strict=true&date_order=dmy")
        equal((answer.status, answer.header("daybook-date-order")), (200, "dmy"), "the head")
        equal(counts(answer), {"total": 300, "listed": 300, "refused": 0, "retry": 0}, "the counts")
        equal([line["data"]["unique_id"] for line in answer.lines], recorded(cluster, "a-"), "the lines")
        again = ask(PORT, "POST", "/v1/events", body, bearer(cluster.token) + LINES + STRICT)
        equal((again.status, again.header("preference-applied")), (200, "handling=strict"), "by header")
        equal(again.body, bulk(cluster, body, "/v1/events").body, "the lines of duplicates")
    with suite.check("refused events make it 422, also in a dry run; the others are recorded"):
        events = [event("b-0"), event("b-1", start_time="soon"), event("b-2", application="x"), event("b-3")]
        for target in ("/v1/events/dry-run?strict=true", "/v1/events?strict=true"):
            equal(recorded(cluster, "b-"), [], "events")
            answer = bulk(cluster, json_lines(events), target)
            equal(
                (answer.status, [line["code"] for line in answer.lines]), (422, [200, 400, 400, 200]), target
            )
            equal(counts(answer)["first-failed"], 2, "the first failure")
        equal(recorded(cluster, "b-"), ["b-0", "b-3"], "events")
        equal(bulk(cluster, json_lines(events), "/v1/events").status, 200, "without the switch")
        conflict = bulk(cluster, json_lines([event("b-0", notes=[1], expected_revision=0)]))
        equal(conflict.status, 422, "what the leader refuses")
    with suite.check("a value other than true or false is refused, not taken for false"):
        for query in ("strict=1", "strict=", "strict"):
            answer = bulk(cluster, json_lines([event("c-0")]), f"/v1/events?{query}")
            equal((answer.status, recorded(cluster, "c-")), (400, []), f"the status and events of {query}")


def other_gateway(suite: Suite, cluster: Cluster) -> None:
    genesis = os.path.join(cluster.directory, "genesis")
    flags = ("--genesis", genesis, "--listen", f"127.0.0.1:{OTHER}", "--allowed-origin", ORIGIN)
    with Daybook("gateway", *flags) as gateway:
        until(lambda: is_ready(OTHER), 60, "the gateway is ready")
        with suite.check("a page of an allowed origin may send the preference and read the headers"):
            asked = [("Origin", ORIGIN), ("Access-Control-Request-Method", "POST")]
            answer = ask(OTHER, "OPTIONS", "/v1/events?strict=true", headers=asked)
            holds("Prefer" in answer.header("access-control-allow-headers"), "the preflight")
            headers = [("Origin", ORIGIN), *bearer(cluster.token), *LINES, *STRICT]
            answer = ask(OTHER, "POST", "/v1/events", b"0\n", headers)
            equal((answer.status, answer.header("access-control-expose-headers")), (422, "*"), "the post")
        with suite.check("the held response is bounded, and its status covers the lines left out"):
            before = resident_bytes(gateway.pid)
            answer = bulk(cluster, b"{}\n" * 400_000 + json_lines([event("d-0")]), port=OTHER)
            found = counts(answer)
            equal((answer.status, found["total"], found["refused"]), (422, 400_001, 400_000), "the counts")
            equal(len(answer.lines), found["listed"], "the lines")
            holds(BODY_BYTES - 1000 < len(answer.body) <= BODY_BYTES, f"{len(answer.body)} bytes")
            equal(recorded(cluster, "d-"), ["d-0"], "events")
            # All the lines would be 36 MiB.
            growth = resident_bytes(gateway.pid) - before
            holds(growth < 30 << 20, f"the gateway grew by {growth >> 20} MiB")


def outage(suite: Suite, cluster: Cluster) -> None:
    with suite.check("without a majority it is 503 despite a refused event, and the repeat completes it"):
        names = [f"e-{number}" for number in range(6000)]
        body = b"{}\n" + json_lines([event(name) for name in names])
        leader = cluster.leader()
        lost = [node for node in (1, 2, 3) if node != leader]
        for node in lost:
            cluster.kill(node)
        answer = bulk(cluster, body)
        equal((answer.status, answer.header("retry-after")), (503, "1"), "the head")
        # A gateway that has heard no leader for 10 s refuses the request as a whole.
        if answer.header("daybook-events"):
            equal((counts(answer)["retry"], counts(answer)["refused"]), (len(names), 1), "the counts")
            holds("Send all of it again" in answer.lines[-1]["message"], "later windows were submitted")
        for node in lost:
            cluster.restart(node)
        until(lambda: bulk(cluster, body).status == 422, 120, "the repeat is decided", pause=0.5)
        equal(recorded(cluster, "e-"), names, "events")


def main() -> int:
    suite = Suite()
    with Cluster(PORT, suite=suite) as cluster:
        for part in (parameters, bulks, other_gateway, outage):
            part(suite, cluster)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
