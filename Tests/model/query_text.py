"""Writes the tree of a query as text, in any of the spellings that the manual allows."""

import re
from datetime import datetime, timedelta, timezone
from random import Random

import times
from drawn_notes import PASTED
from expressions import (
    And,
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
    stars_of,
    terms,
)

SHORT_NAMES: dict[str, str] = {
    "unique_id": "id",
    "script_name": "script",
    "host_name": "host",
    "file_name": "file",
}
TIME_NAMES: dict[str, str] = {"started": "start_time", "recorded": "recorded_at"}
UNITS: dict[str, int] = {"ms": 1000, "s": times.SECOND, "m": times.MINUTE, "h": times.HOUR, "d": times.DAY}
SPACES: tuple[str, ...] = (*" " * 12, "  ", "\t", "\n", "\u00a0", "\u3000")
# With the words that begin a habit of another tool.
OPERATOR: re.Pattern[str] = re.compile(
    r'(AND|OR|NOT|failed|is|in|i?like|contains|between|select|where|search|limit|order|group|sort)($|")',
    re.IGNORECASE,
)
# These need no quotes, unless they are an operator.
BARE_VALUE: re.Pattern[str] = re.compile(r"[\w@#](\.?[\w@+#;/:-])*")
BARE_WORD: re.Pattern[str] = re.compile(r'[\w{#@][\w{}#@."/-]*')


class QueryText(str):
    """A value of `q`, which remembers its tree. That is None if the product has to refuse the text."""

    tree: Expression | None = None


def with_tree(text: str, tree: Expression | None) -> QueryText:
    result: QueryText = QueryText(text)
    result.tree = tree
    return result


def write(tree: Expression, random: Random) -> QueryText:
    return with_tree(Writer(random).expression(tree), tree)


def quoted(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def field_of(term: Term) -> tuple[str, ...] | None:
    """Its names, or for a member of notes "notes" and its path; None for a word."""
    match term:
        case Field(attribute=name) | Time(field=name):
            return (name,)
        case Member(path=path):
            return ("notes", *path)
        case Word() | PastedMember():
            return None
    return ({NotesText: "notes", Duration: "duration", Outcome: "outcome"}[type(term)],)


class Writer:
    def __init__(self, random: Random) -> None:
        self.random: Random = random

    def sometimes(self, rate: float) -> bool:
        return self.random.random() < rate

    def space(self) -> str:
        return self.random.choice(SPACES)

    def expression(self, tree: Expression, within: type | None = None, has_field: bool = False) -> str:
        """`within` is the operator around the tree. With `has_field`, a group has named the field."""
        fields: set[tuple[str, ...] | None] = set(map(field_of, terms(tree)))
        can_group: bool = not has_field and len(fields) == 1 and None not in fields
        if can_group and self.sometimes(0.05 if isinstance(tree, Term) else 0.6):
            return f"{self.field(terms(tree)[0])}:({self.expression(tree, None, True)})"
        text: str = self.without_parentheses(tree, has_field)
        # An AND within an OR needs none, but may get a hint without them.
        binds_less: bool = (type(tree), within) in ((Or, And), (Or, Not), (And, Not), (And, Or))
        if binds_less or self.sometimes(0.08):
            padding: str = self.space() * self.sometimes(0.2)
            return f"({padding}{text}{padding})"
        return text

    def without_parentheses(self, tree: Expression, has_field: bool) -> str:
        if isinstance(tree, Not):
            part: str = self.expression(tree.part, Not, has_field)
            if not part.startswith("-") and not isinstance(tree.part, Word) and self.sometimes(0.5):
                return f"-{part}"
            return f"NOT{part}" if part[0] in '("' and self.sometimes(0.5) else f"NOT{self.space()}{part}"
        if isinstance(tree, And | Or):
            first, *others = (self.expression(part, type(tree), has_field) for part in tree.parts)
            return first + "".join(self.joint(tree) + other for other in others)
        if isinstance(tree, Word):
            return self.word(tree.text)
        if isinstance(tree, PastedMember):
            return f"{tree.name}:{' ' * self.sometimes(0.5)}{tree.value}"
        return self.value(tree) if has_field else f"{self.field(tree)}:{self.value(tree)}"

    def joint(self, tree: And | Or) -> str:
        # A word after a name may be the rest of that name, and gets a hint.
        has_word: bool = any(isinstance(term, Word) for term in terms(tree))
        if (
            isinstance(tree, And)
            and (not has_word or len(set(map(type, terms(tree)))) == 1)
            and self.sometimes(0.7)
        ):
            return self.space()
        return f"{self.space()}{'AND' if isinstance(tree, And) else 'OR'}{self.space()}"

    def word(self, text: str) -> str:
        is_pasted: bool = text.lower() in map(str.lower, PASTED)
        is_bare: bool = bool(BARE_WORD.fullmatch(text)) and not OPERATOR.match(text) and not text.isupper()
        before, after = ("*" * has_star for has_star in stars_of(text))
        if is_pasted and not after and self.sometimes(0.8):
            return text
        return (
            f"{before}{text}{after}" if before or (is_bare and self.sometimes(0.7)) else quoted(text) + after
        )

    def field(self, term: Term) -> str:
        name, *path = field_of(term) or ()
        name = self.random.choice((name, (SHORT_NAMES | TIME_NAMES).get(name, name)))
        name = self.random.choice((name, name, name, name.title(), name.upper()))
        return ".".join((name, *(each if each.isalpha() else quoted(each) for each in path)))

    def value(self, term: Term) -> str:
        match term:
            case NotesText(text):
                return self.pattern((text,)) + "*" * stars_of(text)[1]
            case Member(_, (number,), comparison) if comparison:
                return comparison + number
            case Field(_, pattern) | Member(_, pattern):
                return self.pattern(pattern)
            case Duration(comparison, microseconds):
                return comparison + self.length(microseconds)
            case Time(_, comparison, form, microseconds):
                return comparison + self.time(form, microseconds)
            case Outcome(name):
                return self.random.choice((name, name, name.upper()))
        raise AssertionError(term)

    def pattern(self, pattern: Pattern) -> str:
        return "*".join(self.part(part) if part else "" for part in pattern) or '""'

    def part(self, text: str) -> str:
        is_bare: bool = bool(BARE_VALUE.fullmatch(text)) and not OPERATOR.match(text)
        return text if is_bare and self.sometimes(0.7) else quoted(text)

    def length(self, microseconds: int) -> str:
        """In a unit in which six decimals are exact."""
        unit: str = self.random.choice([name for name in UNITS if microseconds * 10**6 % UNITS[name] == 0])
        whole, fraction = divmod(microseconds * 10**6 // UNITS[unit], 10**6)
        if unit == "s" and self.sometimes(0.2):
            # Less than a microsecond is dropped.
            return f"{whole}.{fraction:06}9s"
        return f"{whole}.{fraction:06}".rstrip("0").rstrip(".") + unit

    def time(self, form: str, microseconds: int) -> str:
        if form == "ago":
            return "-" + self.length(microseconds)
        moment: datetime = times.to_datetime(microseconds)
        dotted: str = f"{moment.day}.{moment.month}.{moment.year}"
        if form == "date":
            return self.random.choice((moment.date().isoformat(), dotted))
        if form == "local":
            plain: str = moment.replace(tzinfo=None).isoformat()
            return self.random.choice((plain, quoted(f"{dotted} {moment.time().isoformat()}")))
        if microseconds in times.ORDINARY and self.sometimes(0.3):
            return moment.astimezone(timezone(timedelta(minutes=self.random.choice((330, -180))))).isoformat()
        return times.to_text(microseconds)
