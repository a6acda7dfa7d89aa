"""The text rules of docs/reference/http-api.md, and the JSON in which the test sends an event."""

import functools
import json
import re
import unicodedata
from typing import Any

from model import Entry

ESCAPE: re.Pattern[str] = re.compile(r"\\(u....|.)")


@functools.lru_cache(maxsize=4096)
def fold(text: str) -> str:
    return unicodedata.normalize("NFC", unicodedata.normalize("NFD", text).casefold())


def to_json(value: Any, unique_id: str, *, may_escape: bool = True) -> str:
    """The id decides about spaces and escapes, so that the model knows how notes were sent."""
    style: int = sum(unique_id.encode()) % 4
    separators: tuple[str, str] = (",", ":") if style == 1 else (", ", ": ")
    return json.dumps(value, ensure_ascii=may_escape and style == 0, separators=separators)


def notes_as_sent(entry: Entry, *, may_escape: bool = True) -> str:
    if entry.is_from_command:
        return json.dumps(entry.row["notes"], ensure_ascii=False, separators=(",", ":"))
    return to_json(entry.row["notes"], entry.unique_id, may_escape=may_escape)


def contains(entry: Entry, attribute: str, text: str) -> bool:
    value: Any = entry.row.get(attribute)
    if value is None:
        return False
    if attribute != "notes":
        return fold(text) in fold(value)
    if "\\" in text and fold(text) in fold(notes_as_sent(entry)):
        return True
    notes: str = notes_as_sent(entry, may_escape=False)
    return fold(text) in fold(ESCAPE.sub(lambda escape: json.loads(f'"{escape[0]}"'), notes))
