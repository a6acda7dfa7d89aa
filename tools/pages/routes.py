"""docs/reference/routes.md, from the `/openapi.json` of a server that runs for a moment."""

import http.client
import json
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

Json = dict[str, Any]

INTRODUCTION: str = """# Routes

Every route of the HTTP API, as `GET /openapi.json` describes it. [HTTP API](http-api.md) has the rules that routes share, and
[errors](errors.md) the refusals. A field in **bold** is required in a request, or always present in a response. Lengths count bytes."""
# They are listed once, because every route or every compatible route has them.
COMMON_PARAMETERS: tuple[str, ...] = ("strict", "Daybook-Log")
COMMON_FIELDS: tuple[str, ...] = ("token", "application_view", "application", "session_view")
# A server that takes longer to respond is taken to hang.
TIMEOUT_SECONDS: int = 60


def page(program: Path) -> str:
    return render(fetch(program))


def fetch(program: Path) -> Json:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("DAYBOOK_")}
    with tempfile.TemporaryDirectory() as folder:
        command = [str(program), "serve", "--data", f"{folder}/data", "--listen", "127.0.0.1:0"]
        with subprocess.Popen(
            command,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as server:
            try:
                connection = http.client.HTTPConnection("127.0.0.1", port(server), timeout=TIMEOUT_SECONDS)
                connection.request("GET", "/openapi.json")
                document: Json = json.load(connection.getresponse())
                connection.close()
                return document
            finally:
                server.kill()


def port(server: subprocess.Popen[str]) -> int:
    output = ""
    for line in server.stdout or ():
        if found := re.search(r"serves http://127\.0\.0\.1:(\d+)", line):
            return int(found[1])
        output += line
    raise SystemExit(f"the server did not start:\n{output}")


def render(document: Json) -> str:
    schemas: Json = document["components"]["schemas"]
    routes = list(distinct_routes(document))
    parts = [
        INTRODUCTION,
        table(
            ("route", "purpose"),
            [(f"[`{title}`](#{anchor(title)})", one["summary"]) for title, _, one in routes],
        ),
    ]
    parts += common_parts(document)
    parts.append("## Operations")
    for title, others, operation in routes:
        parts += [f"### `{title}`", *operation_parts(title, others, operation, schemas)]
    parts.append("## Schemas")
    for name, schema in sorted(schemas.items()):
        if not is_own_response(name) and not re.fullmatch(r"Refusal\d+", name):
            parts += [f"### {name}", fields_table(schema)]
    return "\n\n".join(part for part in parts if part) + "\n"


def distinct_routes(document: Json) -> Iterator[tuple[str, list[str], Json]]:
    """Each route's title, its further methods, and its operation."""
    for path, item in document["paths"].items():
        methods: dict[str, list[str]] = {}
        for method, operation in item.items():
            methods.setdefault(operation["summary"], []).append(method.upper())
        for first, *others in methods.values():
            yield f"{first} {path}", others, item[first.lower()]


def common_parts(document: Json) -> list[str]:
    post = document["paths"]["/api/v1/audit_events_fmp/create"]["post"]
    body = post["requestBody"]["content"]["application/json"]["schema"]["properties"]
    headers = {
        name: header["description"]
        for _, _, operation in distinct_routes(document)
        for response in operation["responses"].values()
        for name, header in response["headers"].items()
    }
    refusal = document["components"]["schemas"]["Refusal503"]
    general = {name: plain(refusal["properties"][name]) for name in ("status", "data")}
    return [
        "## Common to all routes",
        parameters_table([one for one in post["parameters"] if one["name"] in COMMON_PARAMETERS]),
        "Routes under `/api/` that need a token also take these fields:",
        fields_table({"properties": {name: body[name] for name in COMMON_FIELDS}}),
        "They respond with this envelope. Other routes report errors as a [Problem](#problem).",
        fields_table(refusal | {"properties": refusal["properties"] | general}),
        table(
            ("response header", "meaning"), [(f"`{name}`", text) for name, text in sorted(headers.items())]
        ),
    ]


def plain(schema: Json) -> Json:
    """Without the words and fields that only one status has."""
    return {"type": schema["type"], "description": schema["description"]}


def operation_parts(title: str, others: list[str], operation: Json, schemas: Json) -> Iterator[str]:
    also = "".join(f" `{method}` works too." for method in others)
    yield f"{operation['summary']}. {operation['description']}{also}"
    yield parameters_table([one for one in operation["parameters"] if one["name"] not in COMMON_PARAMETERS])
    for media in operation.get("requestBody", {}).get("content", {}).values():
        body = media["schema"].get("contentSchema", media["schema"])
        common = COMMON_FIELDS if "token" in body.get("properties", {}) else ()
        own = {name: one for name, one in body.get("properties", {}).items() if name not in common}
        yield fields_table(body | {"properties": own}, "body field")
    yield from response_parts(operation["responses"]["200"].get("content", {}), " /api/" in title, schemas)
    yield from example_parts(title, operation)


def response_parts(content: Json, has_envelope: bool, schemas: Json) -> Iterator[str]:
    schema = content.get("application/json", {}).get("schema", {})
    if is_own_response(target(schema)):
        schema = schemas[target(schema)]
    if has_envelope:
        schema = schema["properties"]["data"]
    if len(content) > 1 or not {"$ref", "properties"} & schema.keys():
        yield "Responds with " + " or ".join(f"`{kind}`" for kind in content) + "."
    if "$ref" in schema:
        yield f"{'`data`' if has_envelope else 'The response'} is {kind_of(schema)}."
    else:
        yield fields_table(schema, "field of `data`" if has_envelope else "response field")


def example_parts(title: str, operation: Json) -> Iterator[str]:
    def bodies(part: Json) -> list[Any]:
        return [media["example"] for media in part.get("content", {}).values() if "example" in media]

    def text(body: Any) -> str:
        return body.rstrip() if isinstance(body, str) else json.dumps(body, indent=2, ensure_ascii=False)

    shown = [one for one in operation["parameters"] if "example" in one]
    query = urlencode({one["name"]: one["example"] for one in shown if one["in"] == "query"}, safe=",")
    for response in bodies(operation["responses"]["200"]):
        line = title.format(**{one["name"]: one["example"] for one in shown}) + (query and f"?{query}")
        request = "\n\n".join([line, *map(text, bodies(operation.get("requestBody", {})))])
        yield f"For example:\n\n```text\n{request}\n```\n\n```json\n{text(response)}\n```"


def is_own_response(name: str) -> bool:
    """Whether the schema belongs to one operation, and is shown there."""
    return name.endswith("Response")


def target(schema: Json) -> str:
    return str(schema.get("$ref", "")).rpartition("/")[2]


def kind_of(schema: Json) -> str:
    if name := target(schema):
        return f"[{name}](#{anchor(name)})"
    kind, *others = (
        schema["type"] if isinstance(schema.get("type"), list) else [schema.get("type", "any value")]
    )
    if words := schema.get("enum") or schema.get("x-extensible-enum"):
        kind = ", ".join(f"`{word}`" for word in words)
    elif kind == "array":
        kind = f"list of {kind_of(schema['items'])}"
    elif schema.get("format") == "date-time":
        kind = "time"
    elif (limit := schema.get("maxLength") or schema.get("maximum")) and schema.get("format") != "int64":
        kind += f" ≤ {limit:,}"
    return " or ".join([kind, *others])


def fields(schema: Json, prefix: str = "") -> Iterator[tuple[str, ...]]:
    """A row for each field, followed by those of the unnamed objects in it."""
    for name, field in schema.get("properties", {}).items():
        yield label(prefix + name, name in schema.get("required", ())), kind_of(field), field["description"]
        yield from fields(field, f"{prefix}{name}.")
        yield from fields(field.get("items", {}), f"{prefix}{name}[].")


def fields_table(schema: Json, heading: str = "field") -> str:
    return table((heading, "type", "meaning"), list(fields(schema)))


def parameters_table(parameters: list[Json]) -> str:
    rows = [
        (
            label(one["name"], one.get("required", False)),
            one["in"],
            kind_of(one["schema"]),
            one["description"],
        )
        for one in parameters
    ]
    return table(("parameter", "in", "type", "meaning"), rows)


def label(name: str, is_required: bool) -> str:
    return f"**`{name}`**" if is_required else f"`{name}`"


def table(heading: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> str:
    """Empty without rows."""
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in (heading, *rows)]
    return "\n".join([lines[0], "|---" * len(heading) + "|", *lines[1:]]) if rows else ""


def anchor(title: str) -> str:
    return re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
