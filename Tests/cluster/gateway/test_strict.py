"""Unknown parameters on every route, and bulk posts whose status tells the truth."""

import base64
import json
import re
import urllib.parse
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pytest
from support.cluster import GATEWAY, Cluster
from support.harness import resident_bytes, until
from support.two_applications import create_token
from support.wire import CREATE, JSON_TYPE, Answer, Connection, ask, bearer, event, json_lines

STRICT = [("Prefer", "handling=strict")]
LINES = [("Content-Type", "application/x-ndjson")]
IGNORED = "daybook-ignored-parameters"
ORIGIN = "https://page.example"
BODY_BYTES = 4 << 20
LENIENT = {
    *(CREATE, "/v1/events POST", "/ping/{ping}", "/metrics"),
    *("/api/v1/sessions/create", "/api/v1/sessions/delete", "/api/v1/users/client_register"),
    *("/health/live", "/health/ready", "/health/member", "/health/host"),
}


def unknown(response):
    assert response.status == 400, response.body[:300]
    return [error["attr"] for error in response.json["errors"] if "no such parameter" in error["detail"]]


def recorded(cluster, prefix):
    names = [row["unique_id"] for row in cluster.replay(token=cluster.token)]
    return [name for name in names if name.startswith(prefix)]


def bulk(cluster, body, target="/v1/events", headers=()):
    return ask(cluster.port, "POST", target, body, [*bearer(cluster.token), *LINES, *headers], timeout=300)


def counts(response):
    pairs = (member.split("=") for member in response.header("daybook-events").split(", "))
    return {name: int(value) for name, value in pairs}


class Operation(NamedTuple):
    method: str
    path: str
    target: str
    media_type: str | None
    query: list[str]
    # None if the body has no parameters.
    members: list[str] | None

    @property
    def is_lenient(self) -> bool:
        return bool({self.path, f"{self.path} {self.method}"} & LENIENT)

    def strays(self) -> Iterator[tuple[str, dict, str]]:
        """A query, a body and the name that is wrong in them. Each parameter is misspelt once."""
        known = {*self.query, *(self.members or ())}
        for name in {"stray", "dry_run", *(name + "x" for name in known)} - known:
            yield f"{name}=true", {}, name
            if self.members is not None:
                yield "", {name: True}, name
                group, dot, member = name.partition(".")
                if dot and self.members:
                    yield "", {group: {member: True}}, name

    def ask(self, server: Cluster, query: str, members: dict, headers: Sequence = ()) -> Answer:
        body = json.dumps(members | {"_": 1}).encode() if self.members is not None else b""
        body = base64.b64encode(body) if self.media_type == "text/plain" else body
        headers = [("Content-Type", self.media_type), *headers]
        return server.ask(self.method, f"{self.target}?_=1&{query}", body, headers=headers)


def operations(server: Cluster, ping_key: str) -> Iterator[Operation]:
    for path, item in server.call("GET", "/openapi.json")["paths"].items():
        for method, operation in item.items():
            query = [entry["name"] for entry in operation["parameters"] if entry["in"] == "query"]
            content = operation.get("requestBody", {}).get("content", {})
            kind = "application/x-ndjson" if "application/x-ndjson" in content else next(iter(content), None)
            schema = content[kind]["schema"] if kind else {"properties": {}}
            members = schema.get("contentSchema", schema).get("properties")
            if path == "/ping/{ping}":
                members = None
            target = re.sub(r"{\w+}", "x", path.replace("{ping}", f"{ping_key}/job"))
            yield Operation(method.upper(), path, target, kind, query, None if members is None else list(members))


@pytest.fixture(scope="class")
def described(server):
    return list(operations(server, create_token(server, "planox2", kind="ping", name="fm1")))


@pytest.mark.cluster(token_flags=("--application", "planox2"))
class TestEveryOperation:
    def test_an_unknown_or_misspelt_parameter_is_refused_and_changes_nothing(self, server, described):
        assert server.post("kept").status == 200
        before, tried = server.replay("resource=all"), 0
        for operation in described:
            for query, members, name in operation.strays():
                response = operation.ask(server, query, members, STRICT if operation.is_lenient else ())
                assert response.status == 400, (operation, name, response.body[:300])
                assert operation.method == "HEAD" or unknown(response) == [name], operation
            tried += 1
        assert tried > 120
        assert server.replay("resource=all") == before

    def test_a_complete_request_with_a_stray_parameter_does_nothing(self, server):
        before, erasure = server.replay("resource=all"), {"unique_id": "kept", "reason": "a test"}
        for target, body, name in (
            ("/v1/erasures", erasure | {"dry_run": True}, "dry_run"),
            ("/v1/erasures?strict=false&dry_run=true", erasure, "dry_run"),
            ("/api/v1/audit_events_fmp/erase", erasure | {"dry_run": True}, "dry_run"),
            ("/v1/compactions?dry_run=true", {"policy": "latest"}, "dry_run"),
            ("/v1/compactions", {"policy": "latest", "dryRun": True}, "dryRun"),
            ("/api/v1/tokens/create", {"kind": "admin", "name": "a", "permission": "events/replay"}, "permission"),
        ):
            response = server.ask("POST", target, body)
            assert unknown(response) == [name], target
        assert response.json["errors"][0]["detail"].endswith("perhaps permissions")
        assert server.replay("resource=all") == before

    def test_only_the_listed_routes_are_lenient_and_they_name_what_they_ignore(self, server, described):
        ignoring = [one for one in described if one.ask(server, "stray=1", {}).header(IGNORED) == "stray"]
        assert ignoring == [one for one in described if one.is_lenient]
        assert len({one.path for one in ignoring}) == len(LENIENT)
        assert server.ask("GET", "/console/?stray=1").status == 200

    def test_the_explicit_form_and_names_with_an_underscore_are_accepted(self, server):
        body = {"_csrf": "a", "page": {"size": 1, "_x": 1}}
        response = server.ask("POST", CREATE.replace("create", "index?strict=true&_=17"), body)
        assert (response.status, response.header(IGNORED)) == (200, None)
        assert response.header("preference-applied") == "handling=strict"


class TestParameters:
    def test_a_misspelt_member_is_named_or_refused_with_nothing_recorded(self, cluster):
        body = event("p-1", stoptime="2026-11-25")
        assert unknown(cluster.ask("POST", CREATE, body, cluster.token, STRICT)) == ["stoptime"]
        assert recorded(cluster, "p-") == []
        response = cluster.ask("POST", CREATE, body, cluster.token)
        assert (response.status, response.header(IGNORED)) == (200, "stoptime")
        assert response.header("preference-applied") is None

    def test_a_misspelt_filter_of_an_export_is_refused(self, cluster):
        def export(query):
            return ask(cluster.port, "GET", f"/v1/export?{query}", headers=bearer(cluster.token))

        assert unknown(export("hostname=c&filters=host_name:c")) == ["hostname", "filters"]
        response = export("host_name=c&strict=true")
        assert (response.status, response.header("preference-applied")) == (200, "handling=strict")
        assert b"p-1" not in response.body

    def test_the_header_of_ignored_names_is_escaped_short_and_gone_with_its_response(self, cluster):
        names = ["a\r\nSet-Cookie: b", "ü, *", "ß" * 500, *(f"n{number}" for number in range(3000))]
        body = json.dumps(event("p-2") | dict.fromkeys(names, 1)).encode()
        with Connection(cluster.port) as connection:
            response = connection.ask("POST", CREATE, body, bearer(cluster.token) + JSON_TYPE)
            listed = [urllib.parse.unquote(name) for name in response.header(IGNORED).split(", ")]
            assert listed == [*names[:2], "ß" * 20 + "*", *names[3:10], "*"]
            assert (response.status, response.header("set-cookie")) == (200, None)
            assert connection.ask("GET", "/health/live", b"", STRICT).header(IGNORED) is None
            assert connection.ask("GET", "/none").header("preference-applied") is None


class TestBulkPosts:
    def test_a_bulk_post_is_200_and_shippers_may_add_members(self, cluster):
        body = json_lines([event(f"a-{n}", **{"@timestamp": 1, "tags": ["x"]}) for n in range(300)])
        response = bulk(cluster, body, "/v1/events?strict=true&date_order=dmy")
        assert (response.status, response.header("daybook-date-order")) == (200, "dmy")
        assert counts(response) == {"total": 300, "listed": 300, "refused": 0, "retry": 0}
        assert [line["data"]["unique_id"] for line in response.lines] == recorded(cluster, "a-")
        again = bulk(cluster, body, "/v1/events", STRICT)
        assert (again.status, again.header("preference-applied")) == (200, "handling=strict")
        assert again.body == bulk(cluster, body, "/v1/events").body

    def test_refused_events_make_it_422_and_the_others_are_recorded(self, cluster):
        events = [event("b-0"), event("b-1", start_time="soon"), event("b-2", application="x"), event("b-3")]
        for target in ("/v1/events/dry-run", "/v1/events"):
            assert recorded(cluster, "b-") == []
            response = bulk(cluster, json_lines(events), target)
            assert response.status == 422, target
            assert [line["code"] for line in response.lines] == [200, 400, 400, 200], target
            assert counts(response)["first-failed"] == 2, target
        assert recorded(cluster, "b-") == ["b-0", "b-3"]
        # The leader refuses this one.
        assert bulk(cluster, json_lines([event("b-0", notes=[1], expected_revision=0)])).status == 422

    def test_every_recorded_event_has_its_line(self, cluster):
        names = [f"{number:0255}" for number in range(8000)]
        response = bulk(cluster, json_lines(map(event, names)))
        assert response.status == 200 and len(response.body) > BODY_BYTES
        assert [line["data"]["unique_id"] for line in response.lines] == names

    def test_a_value_other_than_true_or_false_is_refused(self, cluster):
        for query in ("strict=1", "strict=", "strict"):
            response = bulk(cluster, json_lines([event("c-0")]), f"/v1/events?{query}")
            assert (response.status, recorded(cluster, "c-")) == (400, []), query


@pytest.mark.cluster(gateway_flags=("--allowed-origin", ORIGIN))
def test_a_page_of_an_allowed_origin_may_send_the_preference_and_read_the_headers(cluster):
    asked = [("Origin", ORIGIN), ("Access-Control-Request-Method", "POST")]
    preflight = ask(cluster.port, "OPTIONS", "/v1/events?strict=true", headers=asked)
    assert "Prefer" in preflight.header("access-control-allow-headers")
    response = bulk(cluster, b"0\n", "/v1/events", [("Origin", ORIGIN), *STRICT])
    assert (response.status, response.header("access-control-expose-headers")) == (422, "*")


def test_the_preflight_of_another_origin_names_the_flag_in_the_response_and_the_log(server):
    for origin, named in ((ORIGIN, ORIGIN), ("https://a.example; true", "ORIGIN")):
        asked = [("Origin", origin), ("Access-Control-Request-Method", "POST")]
        for target in ("/v1/events", "/api/v1/audit_events_fmp/create"):
            response = ask(server.port, "OPTIONS", target, headers=asked)
            assert (response.status, response.header("access-control-allow-origin")) == (403, None)
            assert f'--allowed-origin {named}"'.encode() in response.body
    until(lambda: f"--allowed-origin {ORIGIN}" in server.log(), 60, "the refusal is logged")


def test_a_request_without_a_preflight_is_logged_unless_the_origin_is_the_gateways(start_cluster):
    server = start_cluster(serve=True)
    for origin in ("http://own.example", ORIGIN):
        site = "cross-site" if origin == ORIGIN else "same-origin"
        headers = [("Origin", origin), ("Sec-Fetch-Site", site), ("Content-Type", "text/plain")]
        assert ask(server.port, "POST", "/api/v1/sessions/create", b"e30=", headers).status == 400
    until(lambda: f"--allowed-origin {ORIGIN}" in server.log(), 60, "the origin is logged")
    assert "own.example" not in server.log()


def test_the_held_response_is_bounded_and_its_status_covers_the_lines_left_out(cluster):
    before = resident_bytes(cluster.pid(GATEWAY))
    response = bulk(cluster, b"{}\n" * 400_000 + json_lines([event("d-0")]))
    found = counts(response)
    assert (response.status, found["total"], found["refused"]) == (422, 400_001, 400_000)
    assert len(response.lines) == found["listed"]
    assert BODY_BYTES - 1000 < len(response.body) <= BODY_BYTES
    # All the lines would be 36 MiB.
    assert resident_bytes(cluster.pid(GATEWAY)) - before < 30 << 20
    assert recorded(cluster, "d-") == ["d-0"]


def test_without_a_majority_it_is_503_despite_a_refused_event_and_a_repeat_completes_it(cluster):
    names = [f"e-{number}" for number in range(6000)]
    body = b"{}\n" + json_lines([event(name) for name in names])
    lost = {1, 2, 3} - {cluster.leader()}
    for node in lost:
        cluster.kill(node)
    response = bulk(cluster, body)
    assert (response.status, response.header("retry-after")) == (503, "1")
    # A gateway that has heard no leader for 10 s refuses the request as a whole.
    if response.header("daybook-events"):
        assert (counts(response)["retry"], counts(response)["refused"]) == (len(names), 1)
        assert "Send all of it again" in response.lines[-1]["message"], "later windows were submitted"
    for node in lost:
        cluster.restart(node)
    until(lambda: bulk(cluster, body).status == 422, 120, "the repeat is decided", pause=0.5)
    assert recorded(cluster, "e-") == names
