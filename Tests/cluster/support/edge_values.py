"""Requests with one edge value each, for every parameter and body member of an OpenAPI document."""

from __future__ import annotations

import base64
import itertools
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

Values = dict[str, Any]

NUMBERS = [0, 1, -1, 2**31, 2**32 - 1, 2**32, 2**62 - 2, 2**62 - 1, 2**62, 2**63 - 1, 2**63, 2**64 - 1, 2**64]
TIMES = [
    "0001-01-01T00:00:00Z",
    "0001-01-01T00:00:00+23:59",
    "0001-01-02 00:00:00",
    "1969-12-31T23:59:59.999999Z",
    "9999-12-31T23:59:59.999999Z",
    "9999-12-31T23:59:59-23:59",
    "9999-12-31 23:59:59",
]
TEXTS = ["", "0", "\0", "\u0301", "/", "\U0010ffff"]
WRONG_TYPES: list[Any] = [None, True, 1.5, [], {}, "x"]
# For text without a stated limit: around the limit of a unique_id, and most of a request line.
LENGTHS = [255, 256, 7_000]
FILTERS = [
    *(f"{name}:{time}" for name in ("since", "until", "recorded_since", "recorded_until") for time in TIMES),
    *(f"{name}:{number}" for name in ("longer_than", "shorter_than") for number in (0, 10**12, 2**64 - 1)),
    *("unique_id:" + "a" * length for length in (0, 245, 246)),
    ":",
]
QUERIES = [
    *(f'{name}:{sign}"{time}"' for name in ("started", "recorded") for sign in ("", ">", "<=") for time in TIMES),
    *(f"{name}{number}d" for name in ("started:>-", "duration:>", "duration:<") for number in (0, 10**6, 2**64)),
    *("(" * depth + "a" + ")" * depth for depth in (16, 17, 2_000)),
    *(" OR ".join(f"a{number}" for number in range(count)) for count in (256, 257)),
    *(" ", '"', "-" * 2_000 + "a", "script:" + "*a" * 2_000, "notes" + ".a" * 2_000 + ":*", "notes.a:>1e999999"),
]


@dataclass
class Request:
    method: str
    target: str
    # What is unusual about it, for a report.
    label: str
    body: bytes = b""
    headers: list[tuple[str, str]] = field(default_factory=list)


def edge_values(name: str, schema: Values) -> list[Any]:
    """The values to try for one parameter."""
    if name in ("from", "as_of") and schema["type"] == "string":
        return [*WRONG_TYPES, *NUMBERS, *TEXTS, *TIMES, "2199-12", f"{10**6}d", f"{2**64}d", "9" * 65]
    if schema.get("type") == "array":
        items = [*TEXTS, "a" * 255, "a" * 256, *(FILTERS if name == "filters" else [])]
        lists = [["not_host_name:" + "\x01" * 241] * count for count in (16, 17, 64, 65, 256)]
        return [*WRONG_TYPES, *([item] for item in items), *lists, [[]], ["\x01" * 255] * 64]
    if schema.get("type") == "integer":
        limit = schema.get("maximum", 0)
        return [*WRONG_TYPES, "", *dict.fromkeys([*NUMBERS, limit, limit + 1])]
    if schema.get("type") == "boolean":
        return [*WRONG_TYPES, "", False]
    limit = schema.get("maxLength", 2**20)
    lengths = [limit, limit + 1] if limit < 2**20 else LENGTHS
    values = [*WRONG_TYPES, *TEXTS, *schema.get("enum", []), *("a" * length for length in lengths)]
    values.append("\x01" * min(lengths[0], 2_000))
    # Other members get no time: as an address, it would name a host to look up.
    is_time = name.endswith(("_time", "since", "_until"))
    return values + (TIMES if is_time else []) + (QUERIES if name == "q" else [])


class Operation:
    """One method of one path."""

    def __init__(self, method: str, path: str, description: Values) -> None:
        self.method = method.upper()
        self.path = path
        self.name = f"{self.method} {path}"
        # Headers have a sweep of their own.
        parameters = [each for each in description.get("parameters", []) if each["in"] != "header"]
        self.places = {each["name"]: each["in"] for each in parameters}
        self.schemas = {each["name"]: each["schema"] for each in parameters}
        self.required = [name for name, place in self.places.items() if place == "path"]
        content = description.get("requestBody", {}).get("content", {})
        self.is_base64 = "text/plain" in content
        self.is_bulk = "application/x-ndjson" in content
        self.has_body = bool(content)
        if content:
            schema = content["text/plain" if self.is_base64 else "application/json"]["schema"]
            self.add_members(schema.get("contentSchema", schema))

    def add_members(self, schema: Values) -> None:
        self.schemas |= schema.get("properties", {})
        # A name that the path has too goes there.
        in_path = {name: place for name, place in self.places.items() if place == "path"}
        self.places |= dict.fromkeys(schema.get("properties", {}), "body") | in_path
        self.required += [name for name in schema.get("required", []) if name != "token"]

    def request(self, values: Values, label: str) -> Request:
        path, query, members = self.path, [], {}
        for name, value in values.items():
            text = value if isinstance(value, str) else json.dumps(value)
            if self.places[name] == "path":
                # An empty segment, or one more, would be another route.
                path = path.replace(f"{{{name}}}", quote(text or " ", safe="/" if name == "tile" else ""))
            elif self.places[name] == "query":
                query.append(f"{name}={quote(text, safe='')}")
            else:
                members[name] = value
        request = Request(self.method, path + ("?" if query else "") + "&".join(query), label)
        if self.has_body:
            body = json.dumps([members] if self.is_bulk else members or {"_": 1}).encode()
            request.body = base64.b64encode(body) if self.is_base64 else body
            request.headers = [("Content-Type", "text/plain" if self.is_base64 else "application/json")]
        return request

    def requests(self, valid: Callable[[], Values]) -> Iterator[Request]:
        """Each parameter in turn takes its edge values, while the others are `valid`."""
        # These come last: failed logins throttle later ones, and another reader takes the lease.
        for name in sorted(self.schemas, key=lambda name: name in ("email", "password", "lease")):
            for value in edge_values(name, self.schemas[name]):
                yield self.request(valid() | {name: value}, f"{name}={shortened(value)}")

    def combinations(self, valid: Values, choices: dict[str, list[Any]]) -> Iterator[Request]:
        """Every combination of the choices; None leaves a parameter out."""
        for chosen in itertools.product(*choices.values()):
            values = {name: value for name, value in zip(choices, chosen, strict=True) if value is not None}
            yield self.request(valid | values, shortened(values))


def operations(document: Values) -> dict[str, Operation]:
    found = [
        Operation(method, path, description)
        for path, methods in document["paths"].items()
        for method, description in methods.items()
    ]
    # The document describes the members of a bulk request's events at the route for one event.
    event = document["paths"]["/api/v1/audit_events_fmp/create"]["post"]["requestBody"]["content"]
    for operation in found:
        if operation.is_bulk:
            operation.add_members(event["application/json"]["schema"])
    return {operation.name: operation for operation in found}


def shortened(value: Any) -> str:
    text = json.dumps(value)
    return text if len(text) <= 160 else f"{text[:40]}… ({len(text)} characters)"
