"""Reads `/openapi.json`. It is published in a form that later releases still fit; tests need this release's."""

from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]


def nodes(value: Any) -> Iterator[Json]:
    """Every object in a JSON value, at any depth."""
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    if isinstance(value, list):
        for element in value:
            yield from nodes(element)


def resolved(schema: Json, document: Json) -> Json:
    return document["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]] if "$ref" in schema else schema


def exact(value: Any) -> Any:
    """A copy of the description in which responses have only the members, words and constants that it lists."""
    if isinstance(value, list):
        return [exact(element) for element in value]
    if not isinstance(value, dict):
        return value
    if "x-variants" in value:
        return {"anyOf": exact(value["x-variants"])}
    schema = {name: exact(member) for name, member in value.items()}
    if schema.get("additionalProperties") is True:
        schema["additionalProperties"] = schema.pop("x-partial", False)
    if "x-const" in schema:
        schema["const"] = schema.pop("x-const")
    if "x-extensible-enum" in schema:
        schema["enum"] = schema.pop("x-extensible-enum") + ([None] if "null" in schema["type"] else [])
    return schema
