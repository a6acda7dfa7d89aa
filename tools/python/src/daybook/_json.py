"""JSON as the API takes and sends it."""

import json
from collections.abc import Mapping
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID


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
    # An unpaired surrogate becomes its JSON escape, which the server refuses by name.
    return _encode(value).encode("utf-8", "backslashreplace")


def decode(text: bytes) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        # Python refuses integers of thousands of digits, and one such note must not stop every reader.
        return json.loads(
            text, parse_int=lambda digits: int(digits) if len(digits) < 640 else Decimal(digits)
        )


def decode_lines(text: bytes) -> list[dict[str, Any]]:
    """Parses NDJSON as one array, which is much faster than line by line."""
    rows: list[dict[str, Any]] = decode(b"[%b]" % b",".join(filter(None, text.split(b"\n"))))
    return rows
