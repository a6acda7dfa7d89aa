"""Conditions and text search, as docs/reference/http-api.md defines them."""

import json
import unicodedata
from typing import NamedTuple

import times

EXACT = ("unique_id", "script_name", "host_name", "file_name", "updated_in", "application")
NEGATED = tuple(f"not_{name}" for name in EXACT[1:])
FLAGS = ("running", "finished")
TIMES = ("since", "until_time", "recorded_since", "recorded_until")
DURATIONS = ("longer_than", "shorter_than")
CONDITIONS = (*EXACT, *NEGATED, *FLAGS, *TIMES, *DURATIONS)
SEARCHED = ("unique_id", "script_name", "host_name", "file_name", "notes", "updated_in")
# These can be decided for an entry whose content is gone.
WITHOUT_CONTENT = ("unique_id", "recorded_since", "recorded_until")
LONGEST_DURATION = 10**12


def fold(text):
    return unicodedata.normalize("NFC", unicodedata.normalize("NFD", text).casefold())


def searched_text(value):
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def holds(name, value, entry):
    if name in EXACT:
        return entry.row.get(name) == value
    if name in NEGATED:
        return entry.row.get(name.removeprefix("not_")) != value
    if name in FLAGS:
        return (entry.duration is None) == (name == "running")
    if name in TIMES:
        moment = entry.recorded_at if name.startswith("recorded") else entry.start
        return (moment >= times.parse(value)) == name.endswith("since")
    if entry.duration is None:
        return False
    limit = int(value) * times.SECOND
    return entry.duration > limit if name == "longer_than" else entry.duration < limit


def is_valid(name, value):
    if name in DURATIONS:
        return str(value).isdigit() and int(value) <= LONGEST_DURATION
    if name in TIMES:
        try:
            times.parse(value)
        except ValueError:
            return False
    return name in CONDITIONS and value != ""


def as_list(value):
    return [value] if isinstance(value, str) else value


class Query(NamedTuple):
    conditions: tuple = ()
    term: str = ""
    attributes: tuple = SEARCHED
    is_valid: bool = True

    @classmethod
    def of_replay(cls, parameters):
        named = [(name, value) for name, value in parameters.items() if name in CONDITIONS]
        return cls.build([(name, value) for name, value in named if value is not False], [], parameters)

    @classmethod
    def of_search(cls, parameters):
        filters = as_list(parameters.get("filters", []))
        conditions = []
        for text in filters:
            name, _, value = text.partition(":")
            conditions.append(("until_time" if name == "until" else name, text in FLAGS or value))
        return cls.build(conditions, filters, parameters)

    @classmethod
    def build(cls, conditions, filters, parameters):
        term = parameters.get("search.term", "")
        attributes = tuple(as_list(parameters.get("search.attributes", []))) or SEARCHED
        valid = (
            all(is_valid(*condition) for condition in conditions)
            and len(filters) <= 16
            and len(term.encode()) <= 1024
            and all(len(text.encode()) <= 1040 for text in filters)
            and set(attributes) <= set(SEARCHED)
        )
        return cls(tuple(conditions), term, attributes, valid)

    @property
    def needs_content(self):
        return bool(self.term) or any(name not in WITHOUT_CONTENT for name, _ in self.conditions)

    def matches(self, entry):
        """True or False; None where the manual does not say."""
        if entry.content is None and self.needs_content:
            decidable = [condition for condition in self.conditions if condition[0] in WITHOUT_CONTENT]
            return None if all(holds(*condition, entry) for condition in decidable) else False
        if entry.state != "live" and self.needs_content:
            return False
        if not all(holds(name, value, entry) for name, value in self.conditions):
            return False
        texts = (searched_text(entry.row[name]) for name in self.attributes if name in entry.row)
        return not self.term or any(fold(self.term) in fold(text) for text in texts)
