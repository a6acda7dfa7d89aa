"""Conditions, text search and `q` of one request, as docs/reference/http-api.md defines them."""

from typing import Any, NamedTuple

import times
from expressions import (
    And,
    Context,
    Expression,
    NotesText,
    Word,
    asks_for_other,
    conjuncts,
    required_times,
    terms,
)
from outcome_rules import OUTCOMES
from texts import contains
from violations import expect

EXACT = ("unique_id", "script_name", "host_name", "file_name", "updated_in", "application")
NEGATED = tuple(f"not_{name}" for name in EXACT[1:])
FLAGS = ("running", "finished", "alerts_suppressed")
TIMES = ("since", "until_time", "recorded_since", "recorded_until")
DURATIONS = ("longer_than", "shorter_than")
CONDITIONS = (*EXACT, *NEGATED, *FLAGS, *TIMES, *DURATIONS, "outcome")
SEARCHED = ("unique_id", "script_name", "host_name", "file_name", "notes", "updated_in")
# These can be decided for an entry whose content is gone.
WITHOUT_CONTENT = ("unique_id", "recorded_since", "recorded_until")
LONGEST_DURATION = 10**12
QUERY_TIME: str = "daybook-query-time"


def read_time(text: str, zone: str) -> int:
    """The only times without an offset that conditions get are dates."""
    return int(times.parse(text) if "T" in text else times.from_local(times.parse(text), zone))


def holds(name, value, entry, zone="UTC"):
    if name in (*EXACT, "outcome", "written_by"):
        return entry.row.get(name) == value
    if name in NEGATED:
        return entry.row.get(name.removeprefix("not_")) != value
    if name == "alerts_suppressed":
        return name in entry.row
    if name in FLAGS:
        return (entry.duration is None) == (name == "running")
    if name in TIMES:
        moment = entry.recorded_at if name.startswith("recorded") else entry.start
        return (moment >= read_time(value, zone)) == name.endswith("since")
    if entry.duration is None:
        return False
    limit = int(value) * times.SECOND
    return entry.duration > limit if name == "longer_than" else entry.duration < limit


def is_valid(name, value):
    if name == "outcome":
        return value in OUTCOMES
    if name in DURATIONS:
        return str(value).isdigit() and int(value) <= LONGEST_DURATION
    if name in TIMES:
        try:
            times.parse(value)
        except ValueError:
            return False
    return name in CONDITIONS and value != ""


def is_valid_query_time(text: str) -> bool:
    return "T" in text and times.parse(text) >= 0


def as_list(value):
    return [value] if isinstance(value, str) else value


class Query(NamedTuple):
    conditions: tuple = ()
    term: str = ""
    attributes: tuple = SEARCHED
    is_valid: bool = True
    # The value of `q`, which is a `QueryText` unless it is empty.
    text: str = ""
    context: Context = Context()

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
        text: Any = parameters.get("q", "")
        valid = (
            all(is_valid(*condition) for condition in conditions)
            and len(filters) <= 16
            and len(term.encode()) <= 1024
            and all(len(each.encode()) <= 1040 for each in filters)
            and set(attributes) <= set(SEARCHED)
            and (not text or text.tree is not None)
        )
        if "written_by" in parameters:
            conditions = [*conditions, ("written_by", parameters["written_by"])]
        zone: str = parameters.get("time_zone", "UTC") if parameters.get("filters_in_time_zone") else "UTC"
        context = Context(zone=zone, is_erasure="purpose" in parameters)
        query = cls(tuple(conditions), term, attributes, valid, text, context)
        return query._replace(is_valid=valid and not (context.is_erasure and query.has_blanks(parameters)))

    def has_blanks(self, parameters: dict[str, Any]) -> bool:
        """Whether a condition is blank, which an erasure refuses."""
        texts = [term.text for term in terms(self.tree or And()) if isinstance(term, Word | NotesText)]
        texts += [self.term.removeprefix("*").removesuffix("*")] * ("search.term" in parameters)
        texts += [self.text] * ("q" in parameters)
        return any(not text.strip() for text in texts) or any(value == "" for _, value in self.conditions)

    @property
    def tree(self) -> Expression:
        return self.text.tree if self.text else And()

    def is_beyond(self, reader: Any) -> bool:
        """Whether it names an application that the reader does not reach."""
        if reader.reaches_all:
            return False
        named: set[str] = {value for name, value in self.conditions if name == "application" and value}
        return bool(named - {reader.application}) or asks_for_other(self.tree or And(), reader.application)

    def at(self, header: str | None, given: dict[str, Any]) -> "Query":
        """With the moment of relative times that a response has in `Daybook-Query-Time`."""
        if not self.text.strip():
            return self
        expect(header is not None, True, "a response does not confirm its query")
        now: int = times.parse(header)
        expect(now, times.parse(given.get("query_time", header)), "a wrong `Daybook-Query-Time`")
        return self._replace(context=self.context._replace(now=now))

    @property
    def needs_content(self):
        return (
            bool(self.term)
            or any(name not in WITHOUT_CONTENT for name, _ in self.conditions)
            or len(required_times(self.tree, "recorded")) < len(conjuncts(self.tree))
        )

    def start_bounds(self) -> tuple[int | None, int | None]:
        """The period of start times to which the request limits itself; None where that is open."""
        bounds: list[Any] = [term.bounds(self.context) for term in required_times(self.tree, "started")]
        for name, value in self.conditions:
            if name in ("since", "until_time"):
                moment: int = read_time(value, self.context.zone)
                bounds.append((moment, None) if name == "since" else (None, moment))
        return (
            max((since for since, _ in bounds if since is not None), default=None),
            min((until for _, until in bounds if until is not None), default=None),
        )

    def meets(self, entry: Any, names: tuple[str, ...]) -> bool:
        """The conditions with these names, and the recording times that `q` requires."""
        named: list[Any] = [condition for condition in self.conditions if condition[0] in names]
        return all(holds(*condition, entry, self.context.zone) for condition in named) and all(
            term.holds(entry, self.context) for term in required_times(self.tree, "recorded")
        )

    def matches(self, entry):
        """True or False; None where the manual does not say."""
        if entry.content is None and self.needs_content:
            return None if self.meets(entry, WITHOUT_CONTENT) else False
        if entry.state != "live" and self.needs_content:
            return False
        if not self.meets(entry, (*CONDITIONS, "written_by")) or not self.tree.holds(entry, self.context):
            return False
        term = self.term.removeprefix("*").removesuffix("*") if self.context.is_erasure else self.term
        stars = self.context.stars((self.term.startswith("*"), self.term.endswith("*")))
        return not term or any(contains(entry, name, term, stars) for name in self.attributes)
