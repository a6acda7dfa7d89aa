"""JSON as the API takes and sends it."""

import json
import re
from collections.abc import Mapping
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

# A row's members, and its text as the server sent it.
ParsedRow = tuple[dict[str, Any], str]

_NEXT_OBJECT = re.compile(r"[\s,]*(?=\{)")
_decoder = json.JSONDecoder()
# Python refuses integers of thousands of digits, and one such note must not stop every reader.
_decoder_of_huge_numbers = json.JSONDecoder(
    parse_int=lambda text: int(text) if len(text) < 640 else Decimal(text)
)


def _convert(value: object) -> object:
    if isinstance(value, datetime):
        # Python takes a time without a zone as local, whereas the server would use the application's zone.
        return (value.astimezone() if value.utcoffset() is None else value).isoformat()
    if isinstance(value, (date, Decimal, UUID)):
        return str(value)
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"a value of type {type(value).__name__} cannot be written as JSON")


_encode = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_convert
).encode


def encode(value: object) -> bytes:
    try:
        text = _encode(value)
    except ValueError:
        # JSON has no infinities and no NaN, so those become the strings "inf", "-inf" and "nan".
        lenient = json.dumps(value, default=_convert)
        text = _encode(json.loads(lenient, parse_constant=lambda name: str(float(name))))
    # An unpaired surrogate becomes its JSON escape, which the server refuses by name.
    return text.encode("utf-8", "backslashreplace")


def _decode_at(text: str, start: int) -> tuple[Any, int]:
    try:
        return _decoder.raw_decode(text, start)
    except ValueError:
        return _decoder_of_huge_numbers.raw_decode(text, start)


def decode(text: str) -> Any:
    value, end = _decode_at(text, 0)
    if text[end:].strip():
        raise ValueError("there is text after the JSON value")
    return value


def decode_lines(data: bytes) -> list[ParsedRow]:
    """Parses NDJSON as one array, which is much faster than line by line."""
    lines = list(filter(None, data.decode().split("\n")))
    return list(zip(decode(f"[{','.join(lines)}]"), lines, strict=True))


def take_rows(data: bytes, marker: str) -> tuple[list[ParsedRow], str]:
    """Parses the objects that follow `marker` in a document. Also returns the document without them."""
    text = data.decode()
    first = start = text.index(marker) + len(marker)
    rows = []
    while found := _NEXT_OBJECT.match(text, start):
        row, start = _decode_at(text, found.end())
        rows.append((row, text[found.end() : start]))
    return rows, text[:first] + text[start:]
