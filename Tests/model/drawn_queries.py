"""Draws queries from the events of the model, so that most select some of them and not all."""

import json
import unicodedata
from collections.abc import Callable
from decimal import Decimal
from random import Random
from typing import Any

import drawn_notes
import query_text
import times
import values
from conditions import Query
from expressions import (
    ANYTHING,
    COMPARISONS,
    NUMBER,
    And,
    Context,
    Duration,
    Expression,
    Field,
    Member,
    Not,
    NotesText,
    Or,
    Outcome,
    PastedMember,
    Pattern,
    Term,
    Time,
    Word,
    members,
    terms,
)
from model import Entry
from query_text import QueryText, with_tree
from world import World

# The limits of the language, from both sides, and other texts that no tree is written as.
EDGES: tuple[QueryText, ...] = (
    *(with_tree(text, And()) for text in ("", " \t")),
    *(with_tree(text, None) for text in ("hots:fm1", "host: fm1", "status:failed", "(a", "a OR", '"open')),
    *(with_tree(text, None) for text in ("outcome:maybe", "duration:>5", "started:>x", "x" * 4097)),
    *(with_tree(text, None) for text in ("fms01 " * 257, "(" * 17 + "fms01" + ")" * 17)),
    *(with_tree(text, Word("fms01")) for text in ("fms01 " * 256, "(" * 16 + "fms01" + ")" * 16)),
    with_tree("x" * 4096, Word("x" * 4096)),
    with_tree("script:" + "*x" * 30 + "*y", Field("script_name", ("", *"x" * 30, "y"))),
)
SAMPLE_SIZE: int = 16
ATTEMPTS: int = 4


class Drawer:
    """Each term is made from a revision, which it mostly matches."""

    def __init__(self, world: World, may_be_relative: bool) -> None:
        self.world: World = world
        self.random: Random = world.random
        self.may_be_relative: bool = may_be_relative
        self.context: Context = Context(base_time(world))
        # Removed revisions have texts that must not be found any more.
        self.revisions: list[Entry] = [entry for entry in world.model.log if entry.content]

    def tree(self, entry: Entry, depth: int, kind: Callable[[Entry], Term] | None = None) -> Expression:
        shape: float = self.random.random()
        if shape < 0.15:
            return Not(self.tree(self.random.choice(self.revisions), depth, kind))
        if depth == 0 or shape < 0.4:
            return (kind or self.any_kind())(entry)
        # Terms of one kind often have one field, and can be written as a group.
        kind = kind or (self.any_kind() if self.random.random() < 0.25 else None)
        count: int = self.random.choice((2, 2, 3))
        if shape < 0.7:
            # Another revision of the event tells `erase --query` from a search.
            related: list[Entry] = [entry, *self.world.model.events.get(entry.unique_id, [])]
            return And(
                tuple(self.tree(each, depth - 1, kind) for each in self.random.choices(related, k=count))
            )
        entries: list[Entry] = [entry, *self.random.choices(self.revisions, k=count - 1)]
        return Or(tuple(self.tree(each, depth - 1, kind) for each in entries))

    def any_kind(self) -> Callable[[Entry], Term]:
        kinds = (self.word, self.notes_text, self.field, self.member, self.duration, self.time, self.outcome)
        return self.random.choices(kinds, (3, 1, 3, 4, 1, 3, 1.5))[0]

    def respell(self, text: str) -> str:
        others: tuple[str, ...] = (text.upper(), text.lower(), unicodedata.normalize("NFD", text))
        return self.random.choice(others) if self.random.random() < 0.4 else text

    def piece(self, text: str) -> str:
        whole: str = unicodedata.normalize("NFC", text[:40])
        start: int = self.random.randint(0, len(whole) // 2)
        part: str = whole[start : start + self.random.randint(2, 12)]
        return self.respell(self.random.choice((whole, part, self.random.choice(whole.split(" ")))) or "ok")

    def text_of(self, entry: Entry, attributes: tuple[str, ...]) -> str:
        value: Any = entry.row.get(self.random.choice(attributes), "client")
        if isinstance(value, list):
            # The first note is a secret, and files may keep one that a recorded query has.
            value = self.random.choice(value[1:] if value[1:] and self.random.random() < 0.9 else value)
        return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)

    def word(self, entry: Entry) -> Term:
        scalars: list[Any] = [
            (path[-1], value)
            for path, value in members(entry.row.get("notes", []))
            if not isinstance(value, dict) and value != "a*b"
        ]
        if scalars and self.random.random() < 0.25:
            name, value = self.random.choice(scalars)
            return PastedMember(f'"{name}"', json.dumps(value, ensure_ascii=False))
        return Word(self.piece(self.text_of(entry, (*values.LIMITS, *["notes"] * 5))))

    def notes_text(self, entry: Entry) -> Term:
        return NotesText(self.piece(self.text_of(entry, ("notes", "notes", "notes", "host_name"))))

    def pattern(self, text: str) -> Pattern:
        whole: str = unicodedata.normalize("NFC", text)
        if len(whole) <= 40 and self.random.random() < 0.45:
            return (self.respell(whole),)
        first, second, third = sorted(self.random.randint(0, min(len(whole), 20)) for _ in range(3))
        head, middle, tail = whole[:first], whole[second:third], whole[third:][-20:]
        shapes: list[Pattern] = [(head, ""), ("", tail), (head, tail), ANYTHING]
        if middle:
            # The last two miss, unless the text is short or repeats itself.
            shapes += [("", middle, ""), (head, middle, tail), (middle,), (whole[:third], whole[second:40])]
        return tuple(map(self.respell, self.random.choice(shapes)))

    def field(self, entry: Entry) -> Term:
        attribute: str = self.random.choice(list(values.LIMITS))
        return Field(attribute, self.pattern(entry.row.get(attribute, "")))

    def member(self, entry: Entry) -> Term:
        found: list[Any] = list(members(entry.row.get("notes", [])))
        path, value = self.random.choice(found or list(members(drawn_notes.data_object(self.random, 0))))
        path = tuple(map(self.respell, path if self.random.random() < 0.9 else path[-1:]))
        if self.random.random() < 0.15:
            value = self.random.choice(drawn_notes.SCALARS)
        text: str = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        if not NUMBER.fullmatch(text) or self.random.random() < 0.15:
            return Member(path, self.pattern(text))
        number: str = self.random.choice((text, f"{Decimal(text):f}", f"{Decimal(text):E}"))
        return Member(path, (number,), self.random.choice(("", "", "", *COMPARISONS)))

    def near(self, microseconds: int) -> int:
        return microseconds + self.random.choice((-1, 0, 0, 0, 1))

    def duration(self, entry: Entry) -> Term:
        return Duration(self.random.choice(list(COMPARISONS)), max(self.near(entry.duration or 0), 0))

    def time(self, entry: Entry) -> Term:
        field: str = self.random.choice(("started", "recorded"))
        comparison: str = self.random.choice(list(COMPARISONS))
        moment: int = self.near(entry.start if field == "started" else entry.recorded_at)
        form: str = self.random.choice(("instant", "instant", "local", "date", "ago", "ago"))
        if form == "ago" and self.may_be_relative and 0 <= moment <= self.context.now:
            return Time(field, comparison, form, self.context.now - moment)
        if form in ("instant", "ago") or moment not in times.ORDINARY:
            return Time(field, comparison, "instant", min(max(moment, times.FIRST), times.LAST))
        if form == "date":
            return Time(field, self.random.choice(("", comparison)), form, moment - moment % times.DAY)
        return Time(field, comparison, form, moment)

    def outcome(self, entry: Entry) -> Term:
        return Outcome(entry.row["outcome"])


def base_time(world: World) -> int:
    """Relative times aim at an event from here, and hit it exactly if this is the `query_time`."""
    return int(world.model.log[-1].recorded_at)


def draw_tree(world: World, *, may_be_relative: bool = False) -> Expression:
    drawer: Drawer = Drawer(world, may_be_relative)
    newest: list[Entry] = world.model.newest()
    if not newest:
        return Field("host_name", ("fms01",))
    sample: list[Entry] = world.random.sample(newest, min(len(newest), SAMPLE_SIZE))
    for _ in range(ATTEMPTS):
        entry: Entry = world.random.choice(sample if world.random.random() < 0.7 else drawer.revisions)
        tree: Expression = drawer.tree(entry, world.random.choice((0, 1, 1, 2, 2, 3)))
        if len({tree.holds(each, drawer.context) for each in (entry, *sample)}) == 2:
            break
    return draw_tree(world, may_be_relative=may_be_relative) if may_get_hint(tree) else tree


def conjuncts(tree: Expression) -> list[Expression]:
    while isinstance(tree, Not) and isinstance(tree.part, Not):
        tree = tree.part.part
    return [each for part in tree.parts for each in conjuncts(part)] if isinstance(tree, And) else [tree]


def may_get_hint(tree: Expression) -> bool:
    """Whether it may require, or exclude either of, two values of one field. An erasure refuses that."""
    parts: list[Expression] = conjuncts(tree)
    fields: list[str] = ["outcome" for part in parts if isinstance(part, Outcome)]
    fields += [part.attribute for part in parts if isinstance(part, Field) and len(part.pattern) == 1]
    inner: list[Expression] = [part.part for part in parts if isinstance(part, Not)]
    inner += [each for part in parts if isinstance(part, Or) for each in part.parts]
    for either in (part for part in parts if isinstance(part, Or)):
        if sum(isinstance(each, Not) and isinstance(each.part, Field | Outcome) for each in either.parts) > 1:
            return True
    return len(set(fields)) < len(fields) or any(map(may_get_hint, inner))


def draw(world: World, *, may_be_relative: bool = False) -> QueryText:
    return query_text.write(draw_tree(world, may_be_relative=may_be_relative), world.random)


def for_read(world: World) -> QueryText:
    return world.random.choice(EDGES) if world.random.random() < 0.06 else draw(world, may_be_relative=True)


def query_time(world: World) -> str:
    if values.is_edge(world):
        return world.random.choice(("", "x", "2026-10-25", *map(times.to_text, values.EDGE_TIMES)))
    return str(times.to_text(base_time(world) + world.random.choice((0, 0, 0, -times.DAY))))


def selection(world: World) -> dict[str, Any]:
    """Valid `filters`, `search.term` and `q` for a sink or a subscription; often none."""
    while True:
        drawn: dict[str, Any] = {}
        if world.random.random() < 0.25:
            drawn["filters"] = values.filters(world)[:2]
        if world.random.random() < 0.1:
            drawn["search.term"] = values.term(world)
        if world.random.random() < 0.45:
            drawn["q"] = draw(world)
        query: Query = Query.of_search(drawn)
        # They outlive single events, and so cannot select one.
        if query.is_valid and "unique_id" not in dict(query.conditions):
            return drawn


def count_use(world: World, place: str, query: Query, selected: int) -> None:
    """For the report: a check has compared what a query selected, and that was neither nothing nor all."""
    if not query.text.strip() or not selected:
        return
    if not all(query.tree.holds(entry, query.context) for entry in world.model.revisions()):
        world.record.queries.update({place, *(type(term).__name__ for term in terms(query.tree))})
