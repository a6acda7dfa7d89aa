"""What a release offered and a later one may not take back: commands and flags, output, and what
`/openapi.json` describes. Each function returns what is missing, one sentence for each."""

import re
from collections.abc import Callable, Iterator
from typing import Any

METHODS = ("get", "post", "put", "delete")
# Deeper schemas are recursive.
DEPTH = 8

Json = dict[str, Any]


def differences(recorded: Any, now: Any, path: str = "") -> Iterator[str]:
    """Compares two JSON values. Objects may have gained members; all else must be equal."""
    if isinstance(recorded, dict) and isinstance(now, dict):
        for name, value in recorded.items():
            if name in now:
                yield from differences(value, now[name], f"{path}.{name}")
            else:
                yield f"{path}.{name} is missing"
    elif isinstance(recorded, list) and isinstance(now, list):
        if len(recorded) != len(now):
            yield f"{path} has {len(now)} elements, and had {len(recorded)}"
        for index, (old, new) in enumerate(zip(recorded, now)):
            yield from differences(old, new, f"{path}[{index}]")
    elif recorded != now or isinstance(recorded, bool) != isinstance(now, bool):
        yield f"{path} is {now!r}, and was {recorded!r}"


def flags(text: str) -> set[str]:
    """The flags that a help text describes."""
    return set(re.findall(r"^  (--[a-z-]+)", text, re.MULTILINE))


def missing_flags(recorded: str, help_now: Callable[[str], str]) -> Iterator[str]:
    """`recorded` has the help text of each command behind a line `### COMMAND --help`."""
    for part in recorded.split("### ")[1:]:
        title, _, text = part.partition("\n")
        command = title.removesuffix(" --help")
        for flag in sorted(flags(text) - flags(help_now(command))):
            yield f"{command}: no {flag} any more"


def members(schema: Json, document: Json, path: str = "", depth: int = 0) -> set[str]:
    """The paths of all members that a schema describes."""
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]]
    if depth > DEPTH:
        return set()
    found = set()
    for name, inner in schema.get("properties", {}).items():
        found |= {f"{path}.{name}"} | members(inner, document, f"{path}.{name}", depth + 1)
    if isinstance(schema.get("items"), dict):
        found |= members(schema["items"], document, path + "[]", depth + 1)
    for inner in (part for group in ("allOf", "anyOf", "oneOf") for part in schema.get(group, [])):
        found |= members(inner, document, path, depth + 1)
    return found


def parameters(operation: Json, required: bool = False) -> set[tuple[str, str]]:
    return {
        (parameter["in"], parameter["name"])
        for parameter in operation.get("parameters", [])
        if parameter.get("required") or not required
    }


def missing_members(old: Json, old_document: Json, new: Json, document: Json) -> Iterator[str]:
    """Of the contents of a body or an answer, by media type."""
    for kind, content in old.get("content", {}).items():
        later = new.get("content", {}).get(kind)
        if later is None:
            yield f"no {kind}"
            continue
        gone = members(content.get("schema", {}), old_document) - members(later.get("schema", {}), document)
        yield from (f"no member {name}" for name in sorted(gone))


def missing_of_operation(old: Json, recorded: Json, new: Json, document: Json) -> Iterator[str]:
    yield from (f"no parameter {name}" for _, name in sorted(parameters(old) - parameters(new)))
    newly = parameters(new, required=True) - parameters(old, required=True)
    yield from (f"parameter {name} is required now" for _, name in sorted(newly))
    yield from (f"no answer {code}" for code in sorted(set(old["responses"]) - set(new["responses"])))
    body = missing_members(old.get("requestBody", {}), recorded, new.get("requestBody", {}), document)
    yield from (f"body: {what}" for what in body)
    for code in sorted(set(old["responses"]) & set(new["responses"])):
        answer = missing_members(old["responses"][code], recorded, new["responses"][code], document)
        yield from (f"answer {code}: {what}" for what in answer)


def missing_operations(recorded: Json, document: Json) -> Iterator[str]:
    """`recorded` and `document` are `/openapi.json` of the release and of today."""
    for path, item in recorded["paths"].items():
        for method in METHODS:
            if method not in item:
                continue
            name = f"{method.upper()} {path}"
            now = document["paths"].get(path, {}).get(method)
            if now is None:
                yield f"{name} is gone"
                continue
            for what in missing_of_operation(item[method], recorded, now, document):
                yield f"{name}: {what}"
