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


# Whether the start and the end of a text may lie inside a word.
Stars = tuple[bool, bool]
ANYWHERE: Stars = (True, True)


def has_text(text: str, value: str, stars: Stars) -> bool:
    text, value = fold(text), fold(value)
    if stars == ANYWHERE:
        return text in value

    def continues(characters: str) -> bool:
        """Whether the first character is in a word that goes on."""
        classes = ["w" if each.isalnum() or unicodedata.combining(each) else each for each in characters[:3]]
        return bool(re.match(r"w[._@+'-]?w", "".join(classes)))

    return any(
        (stars[0] or not continues(value[match.start() :: -1]))
        and (stars[1] or not continues(value[match.start() + len(text) - 1 :]))
        for match in re.finditer(f"(?={re.escape(text)})", value)
    )


def contains(entry: Entry, attribute: str, text: str, stars: Stars = ANYWHERE) -> bool:
    value: Any = entry.row.get(attribute)
    if value is None:
        return False
    if attribute != "notes":
        return has_text(text, value, stars)
    if "\\" in text and has_text(text, notes_as_sent(entry), stars):
        return True
    notes: str = notes_as_sent(entry, may_escape=False)
    return has_text(text, ESCAPE.sub(lambda escape: json.loads(f'"{escape[0]}"'), notes), stars)
