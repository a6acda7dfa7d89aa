"""The trees of queries and their meaning, from docs/reference/query-language.md.

Nothing here parses a query: the test draws a tree, and query_text.py writes it down.
"""

import json
import operator
import re
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, NamedTuple

import times
from model import Entry, current_of
from texts import ANYWHERE, Stars, contains, fold

WORD_ATTRIBUTES: tuple[str, ...] = ("script_name", "host_name", "file_name", "updated_in", "notes")
NUMBER: re.Pattern[str] = re.compile(r"-?[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]+)?")
COMPARISONS: dict[str, Callable[[Any, Any], bool]] = {
    ">": operator.gt,
    ">=": operator.ge,
    "<": operator.lt,
    "<=": operator.le,
}
# A pattern is the texts between its wildcards.
Pattern = tuple[str, ...]
ANYTHING: Pattern = ("", "")


class Context(NamedTuple):
    """How the times and texts of a request are read."""

    now: int = 0
    zone: str = "UTC"
    is_erasure: bool = False
    is_negated: bool = False

    def stars(self, written: Stars) -> Stars:
        """Only the texts that an erasure selects by are whole words."""
        return written if self.is_erasure and not self.is_negated else ANYWHERE


def stars_of(text: str) -> Stars:
    """The stars with which a query writes this text. Only a bare word can have one in front."""
    number = zlib.crc32(text.encode()) % 4
    return (number == 0 and bool(re.fullmatch("[a-z0-9]+", text)), number < 2)


def fits(pattern: Pattern, text: str) -> bool:
    """Each part in the middle takes its first place, because backtracking would take exponential time."""
    first, *rest = (re.escape(fold(part)) for part in pattern)
    regex: str = (
        first + "".join(f"(?>.*?{part})" for part in rest[:-1]) + "".join(f".*{part}" for part in rest[-1:])
    )
    return re.fullmatch(regex, fold(text), re.DOTALL) is not None


@dataclass(frozen=True)
class Word:
    text: str

    def holds(self, entry: Entry, context: Context, written: Stars | None = None) -> bool:
        is_id: bool = fold(self.text) == fold(entry.unique_id)
        stars = context.stars(written or stars_of(self.text))
        return is_id or any(contains(entry, name, self.text, stars) for name in WORD_ATTRIBUTES)


@dataclass(frozen=True)
class PastedMember:
    # Both as JSON.
    name: str
    value: str

    def holds(self, entry: Entry, context: Context) -> bool:
        words = (Word(self.name + colon + self.value) for colon in (":", ": ", " : "))
        return any(word.holds(entry, context, (False, False)) for word in words)


@dataclass(frozen=True)
class NotesText:
    text: str

    def holds(self, entry: Entry, context: Context) -> bool:
        return contains(entry, "notes", self.text, context.stars((False, stars_of(self.text)[1])))


@dataclass(frozen=True)
class Field:
    attribute: str
    pattern: Pattern

    def holds(self, entry: Entry, context: Context) -> bool:
        return self.attribute in entry.row and fits(self.pattern, entry.row[self.attribute])


def members(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Each value in the notes with the names that lead to it. An array stands for its elements."""
    if isinstance(value, list):
        for element in value:
            yield from members(element, path)
        return
    if path:
        yield path, value
    for name, inner in value.items() if isinstance(value, dict) else ():
        yield from members(inner, (*path, name))


@dataclass(frozen=True)
class Member:
    path: tuple[str, ...]
    # With a comparison, its only part is a number.
    pattern: Pattern
    comparison: str = ""

    def holds(self, entry: Entry, context: Context) -> bool:
        wanted: list[str] = list(map(fold, self.path))
        found: Iterator[Any] = members(entry.row.get("notes", []))
        return any(list(map(fold, path)) == wanted and self.accepts(value) for path, value in found)

    def accepts(self, value: Any) -> bool:
        text: str = value if isinstance(value, str) else json.dumps(value)
        if self.comparison:
            compare: Callable[[Any, Any], bool] = COMPARISONS[self.comparison]
            return bool(NUMBER.fullmatch(text)) and compare(Decimal(text), Decimal(self.pattern[0]))
        if value is None:
            return tuple(map(fold, self.pattern)) == ("null",)
        if isinstance(value, dict):
            return self.pattern == ANYTHING
        if type(value) in (int, float) and NUMBER.fullmatch("*".join(self.pattern)):
            return Decimal(text) == Decimal(self.pattern[0])
        return fits(self.pattern, text)


@dataclass(frozen=True)
class Duration:
    comparison: str
    microseconds: int

    def holds(self, entry: Entry, context: Context) -> bool:
        return entry.duration is not None and COMPARISONS[self.comparison](entry.duration, self.microseconds)


@dataclass(frozen=True)
class Time:
    # "started" or "recorded".
    field: str
    # Only a date can do without.
    comparison: str
    # "instant"; "local" or "date" for what the zone's clocks show; or "ago".
    form: str
    microseconds: int

    def bounds(self, context: Context) -> tuple[int | None, int | None]:
        """The first moment that matches, and the first after it that does not."""
        start: int = context.now - self.microseconds if self.form == "ago" else self.microseconds
        if self.form in ("local", "date"):
            start = times.from_local(start, context.zone)
        end: int = start + 1
        if self.form == "date":
            end = times.from_local(self.microseconds + times.DAY, context.zone)
        by_comparison: dict[str, tuple[int | None, int | None]] = {
            "": (start, end),
            ">": (end, None),
            ">=": (start, None),
            "<": (None, start),
            "<=": (None, end),
        }
        return by_comparison[self.comparison]

    def holds(self, entry: Entry, context: Context) -> bool:
        moment: int = entry.start if self.field == "started" else entry.recorded_at
        since, until = self.bounds(context)
        return (since is None or since <= moment) and (until is None or moment < until)


@dataclass(frozen=True)
class Outcome:
    name: str

    def holds(self, entry: Entry, context: Context) -> bool:
        return bool(entry.row["outcome"] == self.name)


@dataclass(frozen=True)
class Not:
    part: "Expression"

    def holds(self, entry: Entry, context: Context) -> bool:
        return not self.part.holds(entry, context._replace(is_negated=not context.is_negated))


@dataclass(frozen=True)
class And:
    parts: tuple["Expression", ...] = ()

    def holds(self, entry: Entry, context: Context) -> bool:
        return all(part.holds(entry, context) for part in self.parts)


@dataclass(frozen=True)
class Or:
    parts: tuple["Expression", ...]

    def holds(self, entry: Entry, context: Context) -> bool:
        return any(part.holds(entry, context) for part in self.parts)


Term = Word | PastedMember | NotesText | Field | Member | Duration | Time | Outcome
Expression = Term | Not | And | Or


def children(tree: Expression) -> tuple[Expression, ...]:
    return (tree.part,) if isinstance(tree, Not) else tree.parts if isinstance(tree, And | Or) else ()


def terms(tree: Expression) -> list[Term]:
    return [tree] if isinstance(tree, Term) else [term for part in children(tree) for term in terms(part)]


def asks_for_other(tree: Expression, application: str, is_negated: bool = False) -> bool:
    """Whether a term that is not negated wants another application."""
    if isinstance(tree, Field) and tree.attribute == "application":
        return not is_negated and not fits(tree.pattern, application)
    return any(
        asks_for_other(part, application, is_negated != isinstance(tree, Not)) for part in children(tree)
    )


def cancel_negations(tree: Expression) -> Expression:
    while isinstance(tree, Not) and isinstance(tree.part, Not):
        tree = tree.part.part
    return tree


def conjuncts(tree: Expression) -> list[Expression]:
    tree = cancel_negations(tree)
    return [each for part in tree.parts for each in conjuncts(part)] if isinstance(tree, And) else [tree]


def required_times(tree: Expression, field: str) -> tuple[Time, ...]:
    """The terms of this field that every match has to meet."""
    return tuple(part for part in conjuncts(tree) if isinstance(part, Time) and part.field == field)


def holds_for_erasure(tree: Expression, revisions: list[Entry], context: Context) -> bool:
    """What `erase --query` makes of the revisions of one event, oldest first."""
    tree = cancel_negations(tree)
    if isinstance(tree, And | Or):
        combine: Callable[[Any], bool] = all if isinstance(tree, And) else any
        return combine(holds_for_erasure(part, revisions, context) for part in tree.parts)
    is_of_run = isinstance(tree, Not | Outcome | Duration) or (
        isinstance(tree, Time) and tree.field == "started"
    )
    tested: list[Entry] = [current_of(revisions)] if is_of_run else revisions
    context = context._replace(is_erasure=True)
    return any(entry.state == "live" and tree.holds(entry, context) for entry in tested)
