"""`/openapi.json` as a reference: it describes everything, and a live gateway follows its examples."""

import json
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlencode

import pytest
from support.description import exact, nodes
from support.harness import BINARY, ROOT
from support.wire import ask, bearer

pytestmark = pytest.mark.cluster(nodes=1)

FILLERS = {"a", "an", "the", "of", "its", "it", "is", "this", "that", "s", "whether", "for", "in", "to"}
# The operations with an example. Each needs what those before it have done.
EXAMPLES = [
    *("create_event", "post_events", "get_event", "replay_events", "search_events", "count_events"),
    *("create_subscription", "get_subscription_events", "acknowledge_subscription"),
    *("post_compactions", "get_cluster"),
]


@pytest.fixture(scope="class")
def document(cluster):
    return ask(cluster.port, "GET", "/openapi.json").json


def operations(document):
    for path, item in document["paths"].items():
        for method, operation in item.items():
            yield method.upper(), path, operation


def described(document):
    """Each operation, parameter, header and member, as its name and its description."""
    for _, _, operation in operations(document):
        text = re.sub(r"^Needs `[^`]*`\.", "", operation.get("description", ""))
        yield f"{operation['operationId']}: {operation['summary']}", text
        yield from ((one["name"], one.get("description", "")) for one in operation["parameters"])
        for response in operation["responses"].values():
            yield from ((name, one.get("description", "")) for name, one in response["headers"].items())
    for node in nodes(document):
        yield from ((name, one.get("description", "")) for name, one in node.get("properties", {}).items())


def says_more(text, name):
    """Whether the text has two words that are neither in the name nor fillers."""

    def words(text):
        return {word.removesuffix("s") for word in set(re.findall("[a-z0-9]+", text.lower())) - FILLERS}

    return len(words(text) - words(name)) >= 2


def example(part):
    """The media type and the example of a request's or a response's body."""
    found = [(kind, one["example"]) for kind, one in part.get("content", {}).items() if "example" in one]
    return found[0] if found else (None, None)


def lacking(shown, got, path=""):
    """The members of an example that a response lacks, or has with another type."""
    if isinstance(shown, dict) and isinstance(got, dict):
        for name, value in shown.items():
            yield from lacking(value, got[name], f"{path}.{name}") if name in got else [f"{path}.{name}"]
    elif isinstance(shown, list) and isinstance(got, list) and len(shown) <= len(got):
        for one, other in zip(shown, got):
            yield from lacking(one, other, path + "[]")
    elif type(shown) is not type(got) or isinstance(shown, list):
        yield path


def test_a_description_that_repeats_its_name_says_nothing():
    assert not any(says_more(text, "unique_id") for text in ("", "The unique id.", "The event's unique ids."))
    assert says_more("Names the run.", "unique_id")


def test_the_generated_pages_are_current():
    command = [sys.executable, Path(ROOT, "tools", "reference"), "--check", BINARY]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


class TestReference:
    def test_everything_has_a_description_that_says_more_than_its_name(self, document):
        """They are in Sources/Store/Gateway/OpenAPI/Descriptions, or for a parameter at its route."""
        found = list(described(document))
        assert len(found) > 4_000
        assert sorted({(name, text) for name, text in found if not says_more(text, name)}) == []

    def test_no_description_can_end_a_comment_or_a_string_in_generated_code(self, document):
        assert {text for _, text in described(document) if re.search(r'/\*|\*/|["\\\n]', text)} == set()

    def test_a_gateway_responds_to_each_example_as_it_shows(self, cluster, document):
        # Not at the top: it would slow down every collection.
        from jsonschema import Draft202012Validator

        shown = {
            one[2]["operationId"]: one
            for one in operations(document)
            if example(one[2]["responses"]["200"])[0]
        }
        assert sorted(shown) == sorted(EXAMPLES)
        components, page = exact(document["components"]), {}
        for name in EXAMPLES:
            method, path, operation = shown[name]
            values = {
                place: {
                    one["name"]: one["example"]
                    for one in operation["parameters"]
                    if one["in"] == place and "example" in one
                }
                for place in ("path", "query")
            }
            target = path.format(**values["path"]) + (
                "?" + urlencode(values["query"]) if values["query"] else ""
            )
            kind, body = example(operation.get("requestBody", {}))
            if name == "acknowledge_subscription":
                body = {member: page[member] for member in body}
            text = json.dumps(body) if kind == "application/json" else body or ""
            headers = [*bearer(cluster.admin_token), ("Content-Type", kind)]

            response = ask(cluster.port, method, target, text.encode(), headers)

            assert response.status == 200, (name, response.body)
            kind, expected = example(operation["responses"]["200"])
            if kind == "application/json":
                schema = operation["responses"]["200"]["content"][kind]["schema"] | {"components": components}
                Draft202012Validator(schema).validate(expected)
                got = page = response.json
            else:
                expected, got = (
                    [json.loads(line) for line in rows.splitlines()] for rows in (expected, response.body)
                )
            assert list(lacking(expected, got)) == [], name
