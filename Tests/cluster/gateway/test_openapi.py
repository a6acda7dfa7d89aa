"""GET /openapi.json: valid OpenAPI 3.1, every route in it, and a live gateway does what it says."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.description import exact, nodes, resolved
from support.harness import SEED
from support.routes import distinct_routes, known_routes
from support.wire import ask, bearer

pytestmark = pytest.mark.cluster(nodes=1)

CHECKS = [
    "status_code_conformance",
    "content_type_conformance",
    "response_schema_conformance",
    "response_headers_conformance",
    "ignored_auth",
]
# Undeclared methods are 405 on the native surface and, as clients depend on it, 500 under /api/.
CONFIGURATION = "[phases.coverage]\nunexpected-methods = []\n"
# By surface: which paths and which checks. Under /api/ a token that is missing is `missing-param`, 400,
# where ignored_auth wants 401: TestDocument looks at it for every route.
SURFACES = {
    "compatible": (["--include-path-regex", "^/api/"], CHECKS[:-1]),
    "native": (["--exclude-path-regex", "^/api/"], CHECKS),
}
EXAMPLES = 8


@pytest.fixture(scope="class")
def document(cluster):
    return ask(cluster.port, "GET", "/openapi.json").json


@pytest.fixture(scope="class")
def operations(document):
    """Each operation by `METHOD PATH`."""
    paths = document["paths"].items()
    return {
        f"{method.upper()} {path}": operation for path, item in paths for method, operation in item.items()
    }


def try_route(cluster, route, operation, headers):
    method, path = route.split()
    content = operation.get("requestBody", {}).get("content", {})
    kind = next(iter(content), None)
    body = (
        {"text/plain": b"eyJfIjoxfQ==", "application/json": b'{"_":1}'}.get(kind, b"{}") if content else b""
    )
    return ask(
        cluster.port, method, path.replace("{unique_id}", "none"), body, [*headers, ("Content-Type", kind)]
    )


class TestDocument:
    def test_the_document_needs_no_token_and_head_works(self, cluster):
        response = ask(cluster.port, "GET", "/openapi.json")
        assert response.status == 200
        assert response.header("content-type") == "application/json; charset=utf-8"
        assert ask(cluster.port, "HEAD", "/openapi.json").status == 200

    def test_it_is_valid_openapi_3_1(self, document):
        # Not at the top: it would slow down every collection.
        import openapi_spec_validator

        assert document["openapi"] == "3.1.0"
        openapi_spec_validator.validate(document)

    def test_it_has_the_known_routes_and_no_others(self, operations):
        found = distinct_routes(operations)
        assert found == set(known_routes())
        assert len(found) > 50

    def test_each_operation_has_its_own_id_a_summary_one_tag_and_responses(self, operations):
        ids = [operation["operationId"] for operation in operations.values()]
        assert sorted(set(ids)) == sorted(ids)
        for route, operation in operations.items():
            assert operation["summary"] and len(operation["tags"]) == 1, route
            assert "200" in operation["responses"], route

    def test_no_response_is_an_open_object_that_anything_matches(self, document, operations):
        unchecked = []
        for route, operation in operations.items():
            content = operation["responses"]["200"].get("content", {})
            schema = resolved(content.get("application/json", {}).get("schema", {}), document)
            if {"type": "object"} in (schema, schema.get("properties", {}).get("data")):
                unchecked.append(route)
        assert unchecked == ["GET /openapi.json"]

    def test_types_have_their_plainest_form(self, document):
        for node in nodes(document):
            assert not {"anyOf", "oneOf", "allOf", "const"} & node.keys(), node
            assert "enum" not in node or node["type"] == "string", node

    def test_responses_may_gain_members_and_words(self, document, operations):
        responses = [operation["responses"] for operation in operations.values()]
        for node in nodes([document["components"]["schemas"], responses]):
            assert "enum" not in node, node
            assert "properties" not in node or node["additionalProperties"] is True, node

    def test_an_object_of_variants_fits_each_of_them(self, document):
        def plain(schema):
            return schema.get("type"), schema.get("$ref"), schema.get("items"), schema.get("properties")

        merged = [node for node in nodes(document) if "x-variants" in node]
        assert merged
        for node in merged:
            for variant in (resolved(variant, document) for variant in node["x-variants"]):
                assert set(node.get("required", [])) <= set(variant["required"])
                for name, member in variant["properties"].items():
                    assert plain(member) == plain(node["properties"][name]), name

    def test_only_the_exact_form_refuses_what_this_release_does_not_send(self, cluster, document):
        # Not at the top: it would slow down every collection.
        from jsonschema import Draft202012Validator

        def fits(row, description):
            schema = {"$ref": "#/components/schemas/FoundEvent", "components": description["components"]}
            return Draft202012Validator(schema).is_valid(row)

        assert cluster.post("found").status == 200
        [row] = cluster.call("POST", "/api/v1/audit_events_fmp/index", {"q": "id:found"})["data"]["results"]
        closed = exact(document)
        assert fits(row, document) and fits(row, closed)
        changed = [row | {"added": 1}, row | {"outcome": "added"}, row | {"erased": False}, {"sequence": 1}]
        assert [(fits(one, document), fits(one, closed)) for one in changed] == [(True, False)] * 4

    def test_every_operation_takes_the_name_of_the_log(self, operations):
        for route, operation in operations.items():
            assert [one["name"] for one in operation["parameters"] if one["in"] == "header"] == ["Daybook-Log"], route

    def test_the_objects_of_common_operations_have_short_names(self, document, operations):
        def unnamed(schema):
            # The envelope's `session` leads to the objects of administration.
            members = [one for name, one in schema.get("properties", {}).items() if name != "session"]
            for one in [*members, *([schema["items"]] if "items" in schema else [])]:
                yield from [one] if "properties" in one else unnamed(resolved(one, document))

        common = {"create_event", "read_event", "read_event_history", "search_events", "get_event"}
        common |= {"create_subscription", "get_subscription_events", "acknowledge_subscription"}
        by_name = {operation["operationId"]: operation for operation in operations.values()}
        for name in common:
            schema = by_name[name]["responses"]["200"]["content"]["application/json"]["schema"]
            assert "$ref" in schema and list(unnamed(resolved(schema, document))) == [], name
        assert [name for name in [*by_name, *document["components"]["schemas"]] if len(name) > 36] == []

    def test_a_request_without_a_token_gets_what_the_document_says(self, cluster, operations):
        missing = [{"attr": "token", "message": "missing", "detail": "it is required"}]
        for route, operation in operations.items():
            response = try_route(cluster, route, operation, [])
            if not operation["security"]:
                is_unconfigured = b"No provider is set up" in response.body
                assert is_unconfigured or response.status not in (401, 403), route
            elif " /api/" in route:
                assert (response.status, response.json["errors"]) == (400, missing), route
            else:
                assert response.status == 401, route

    def test_a_bearer_token_is_enough_where_the_document_requires_no_parameter(self, cluster):
        def post(route, body, token=cluster.admin_token):
            headers = [*(bearer(token) if token else []), ("Content-Type", "application/json")]
            return ask(cluster.port, "POST", f"/api/v1/{route}", body, headers).json["status"]

        for route in ("audit_events_fmp/index", "audit_events_fmp/counts", "tokens/index"):
            assert post(route, b"{}") == post(route, b"") == "action-successful", route
            assert post(route, b"[]") == post(route, b"{}", token=None) == "no-params-decoded", route
        assert post("audit_events_fmp/read", b"{}") == "no-params-decoded"

    def test_a_request_with_a_wrong_token_gets_401(self, cluster, operations):
        for route, operation in operations.items():
            if operation["security"]:
                response = try_route(cluster, route, operation, bearer("dbk_app_0123456789abcdef_wrong"))
                assert response.status == 401, route


@pytest.mark.one_in(2)
@pytest.mark.parametrize("who", ["application", "administrator"])
@pytest.mark.parametrize("surface", SURFACES)
def test_schemathesis_finds_nothing(cluster, scratch, amounts, surface, who):
    """Operations with `x-streaming` or `x-destructive` are left out, and so are bulk posts."""
    # A few events and an erasure, so that reads find something.
    for number in range(5):
        assert cluster.post(f"event-{number}", notes=[number]).status == 200
    cluster.call("POST", "/v1/erasures", {"unique_id": "event-4", "reason": "a test"})
    token = cluster.token if who == "application" else cluster.admin_token
    paths, checks = SURFACES[surface]
    (configuration := scratch / "schemathesis.toml").write_text(CONFIGURATION)
    description = exact(ask(cluster.port, "GET", "/openapi.json").json)
    left_out = []
    for operation in (operation for item in description["paths"].values() for operation in item.values()):
        # With a made-up Daybook-Log, a request would not reach its route.
        operation["parameters"] = [one for one in operation["parameters"] if one["in"] != "header"]
        if operation.get("x-streaming") or operation.get("x-destructive") or "422" in operation["responses"]:
            left_out.append(operation["operationId"])
    assert {"get_export", "post_erasures"} <= set(left_out)
    (scratch / "openapi.json").write_text(json.dumps(description))
    command = [
        *(Path(sys.executable).with_name("schemathesis"), "--config-file", configuration),
        *("run", "openapi.json", "--url", cluster.url, "--checks", ",".join(checks), *paths),
        *("--phases", "examples,coverage,fuzzing"),
        *(word for name in left_out for word in ("--exclude-operation-id", name)),
        *("-H", f"Authorization: Bearer {token}", "--seed", str(SEED), "--max-examples", str(EXAMPLES)),
        *(
            "--continue-on-failure",
            "--generation-database",
            "none",
        ),
        *("--request-timeout", "20", "--warnings", "off", "--no-color"),
    ]
    # The limit is wall time. On a busy machine it can pass before the first request.
    for seconds in (amounts.openapi_seconds * times for times in (1, 3, 9)):
        done = subprocess.run(
            [*command, "--max-time", str(seconds)],
            cwd=scratch,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=300 + 4 * seconds,
            check=False,
        )
        report = done.stdout.replace(token, "TOKEN") + done.stderr
        if done.returncode != 0 or "No test cases were generated" not in report:
            break
    for line in report.splitlines():
        if re.search(r"Operations:|Test cases:|Selected|Tested|generated|passed", line):
            print(line.strip())
    assert done.returncode == 0, f"schemathesis found faults:\n{report[-12000:]}"
    assert "No issues found" in report or "passed" in report, f"schemathesis tried nothing:\n{report[-2000:]}"
