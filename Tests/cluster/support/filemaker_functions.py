"""The FileMaker functions that the guide's scripts use. Each takes the file's region first.

A text that is read as a date is an error here, because the result depends on the region.
"""

import base64
import json
import re
from collections.abc import Callable
from datetime import date
from decimal import Decimal
from typing import Any

from support.filemaker_values import Region, Value

# What the JSON functions return for a text that is not JSON. It has digits, so it is true and a number.
NOT_JSON = "? * Line 1, Column 1\r  Syntax error: value, object or array expected."
JSON_TYPES = {"JSONString": 1, "JSONNumber": 2, "JSONObject": 3, "JSONArray": 4}


def written(document: Any) -> str:
    """FileMaker sorts the members of objects."""
    return json.dumps(document, ensure_ascii=False, separators=(",", ":"), sort_keys=True, default=float)


def parsed(region: Region, text: Value) -> Any:
    return json.loads(region.text(text) or "null", parse_float=Decimal)


def keys(path: Value) -> list[str | int]:
    if isinstance(path, int):
        return [path]
    return [int(index) if index else name for index, name in re.findall(r"\[(\d+)\]|([^.\[\]]+)", str(path))]


def with_element(document: Any, path: list[str | int], value: Any) -> Any:
    """Makes what is missing on the way. A key that does not fit its container is a ValueError."""
    if not path:
        return value
    key, *rest = path
    if isinstance(key, int) and isinstance(document, list | None):
        items = list(document or [])
        items += [None] * (key + 1 - len(items))
        items[key] = with_element(items[key], rest, value)
        return items
    if isinstance(key, str) and isinstance(document, dict | None):
        members = document or {}
        return {**members, key: with_element(members.get(key), rest, value)}
    raise ValueError(f"{key!r} does not fit {document!r}")


def json_set(region: Region, text: Value, *elements: Any) -> str:
    try:
        document = parsed(region, text)
        for path, value, kind in elements if isinstance(elements[0], list) else [elements]:
            convert = {1: region.text, 2: region.number}.get(kind, lambda raw: parsed(region, raw))
            document = with_element(document, keys(path), convert(value))
    except ValueError:
        return NOT_JSON
    return written(document)


def json_get(region: Region, text: Value, path: Value) -> Value:
    try:
        found = parsed(region, text)
        for key in keys(path):
            found = found[key] if isinstance(found, list | dict) else None
    except ValueError:
        return NOT_JSON
    except (LookupError, TypeError):
        return ""
    if isinstance(found, list | dict):
        return written(found)
    return "" if found is None else int(found) if isinstance(found, bool) else found


def json_delete(region: Region, text: Value, name: str) -> str:
    try:
        document = parsed(region, text)
    except ValueError:
        return NOT_JSON
    if isinstance(document, dict):
        document.pop(name, None)
    return written(document)


def json_list_keys(region: Region, text: Value, path: Value) -> str:
    return "\r".join(parsed(region, json_get(region, text, path)))


def json_list_values(region: Region, text: Value, path: Value) -> str:
    """Supports only an object whose members are objects or arrays."""
    return "\r".join(map(written, parsed(region, json_get(region, text, path)).values()))


def json_format(region: Region, text: Value) -> str:
    try:
        return json.dumps(json.loads(region.text(text)), ensure_ascii=False, indent="\t", sort_keys=True)
    except ValueError:
        return NOT_JSON


def get_as_date(_: Region, value: Value) -> date:
    if not isinstance(value, int):
        raise TypeError(f"{value!r} is a date in some files only")
    return date.fromordinal(value)


def position(region: Region, text: Value, sought: str, start: int, occurrence: int) -> int:
    """From 1, and 0 for none. The occurrence is 1, or -1 to search backwards."""
    content, sought, offset = region.text(text).lower(), sought.lower(), max(start - 1, 0)
    found = {1: content.find(sought, offset), -1: content.rfind(sought, 0, offset + len(sought))}
    return found[occurrence] + 1


def substitute(region: Region, text: Value, *pairs: Any) -> str:
    content = region.text(text)
    for old, new in pairs if isinstance(pairs[0], list) else [pairs]:
        content = content.replace(old, new)
    return content


FUNCTIONS: dict[str, Callable[..., Any]] = {
    "Abs": lambda region, value: abs(region.number(value)),
    "Base64EncodeRFC": lambda region, _, value: base64.b64encode(region.text(value).encode()).decode(),
    "Char": lambda _, code: chr(code),
    "Day": lambda _, value: value.day,
    "Div": lambda _, one, other: int(one // other),
    "Filter": lambda region, value, kept: "".join(each for each in region.text(value) if each in kept),
    "GetAsDate": get_as_date,
    "GetAsNumber": lambda region, value: "" if value == "" else region.number(value),
    "IsEmpty": lambda region, value: int(not region.text(value)),
    "JSONDeleteElement": json_delete,
    "JSONFormatElements": json_format,
    "JSONGetElement": json_get,
    "JSONListKeys": json_list_keys,
    "JSONListValues": json_list_values,
    "JSONSetElement": json_set,
    "Left": lambda region, value, count: region.text(value)[:count],
    "Length": lambda region, value: len(region.text(value)),
    "Middle": lambda region, value, start, count: region.text(value)[max(start - 1, 0) :][:count],
    "Mod": lambda _, one, other: one % other,
    "Month": lambda _, value: value.month,
    "Position": position,
    "Right": lambda region, value, count: region.text(value)[-count:],
    "Substitute": substitute,
    "Trim": lambda region, value: region.text(value).strip(" "),
    "Year": lambda _, value: value.year,
}
