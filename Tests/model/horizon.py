"""What readers are told about expired events: the horizon, rows for ranges, and counts."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from conditions import Query
from model import Entry, Model
from rows import select
from violations import Violation, brief, expect

RECORDING_TIMES: tuple[str, ...] = ("recorded_since", "recorded_until")


def from_headers(response: Any) -> dict[str, Any] | None:
    """The horizon of a replay or an export, in the form of the member `expired`."""
    if (before := response.header("daybook-expired-before")) is None:
        return None
    told = {"before_sequence": int(before), "recorded_through": response.header("daybook-expired-through")}
    return told | ({"in_period": False} if response.header("daybook-expired-in-period") else {})


def check(model: Model, told: Any, query: Query, start: int = 0, until: int | None = None) -> None:
    """The horizon is true, and is there if the requested sequences and times have an expired event."""
    expired: list[Entry] = model.expired()
    if told is None:
        missed: list[int] = [
            entry.sequence
            for entry in model.log[start:until]
            if entry.state == "expired" and query.meets(entry, RECORDING_TIMES)
        ]
        expect(missed, [], "a response does not say that events have expired")
    elif not expired or expired[-1].sequence < start:
        raise Violation("equal", "a response has a horizon without cause", brief(told))
    else:
        newest: Entry = expired[-1]
        found: tuple[int, str] = (told["before_sequence"], told["recorded_through"])
        expect(found, (newest.sequence + 1, newest.row["recorded_at"]), "a wrong horizon")


def is_told_details(reader: Any, query: Query) -> bool:
    """Whether the reader gets rows and counts for expired events."""
    return bool(reader.reaches_all) and "unique_id" not in dict(query.conditions)


def expired_sequences(entries: Sequence[Entry]) -> set[int]:
    return {entry.sequence for entry in entries if entry.state == "expired"}


def bounds(entries: Sequence[Entry], reader: Any, query: Query, resource: str) -> tuple[set[int], set[int]]:
    """The expired sequences that a response has to account for, and those that it may."""
    if not is_told_details(reader, query):
        # Administrative events are in no index, so nothing shows that an expired one had another id.
        may_count: bool = bool(reader.reaches_all) and resource != "audit_events_fmp"
        return set(), expired_sequences(entries) if may_count else set()
    revived: list[Entry] = [replace(entry, state="live") for entry in entries if entry.state == "expired"]
    return set(select(revived, reader, query, resource)[0]), expired_sequences(entries)


def covered(rows: Sequence[Any]) -> list[int]:
    """The sequences of the rows that stand for expired events."""
    ranges: list[Any] = [row for row in rows if row.get("expired")]
    return [sequence for row in ranges for sequence in range(row["first_sequence"], row["sequence"] + 1)]


def check_ranges(rows: Sequence[Any], required: set[int], allowed: set[int]) -> list[Any]:
    """Checks the rows for expired events, and returns the others."""
    told: list[int] = covered(rows)
    expect(sorted(required - set(told)), [], "no row stands for an expired event")
    expect(sorted(set(told) - allowed), [], "a row calls other events expired")
    if told:
        sequences: list[int] = [each for row in rows for each in covered([row]) or [row["sequence"]]]
        expect(sequences, sorted(set(sequences)), "rows for expired events overlap or are out of order")
    return [row for row in rows if not row.get("expired")]


def is_refused_edge(model: Model, body: bytes, start: int | None, until: int | None) -> bool:
    """Whether a tar was refused for a good reason: it would begin or end with a pruned event."""
    edges: list[int] = [
        edge for edge in (start, until and until - 1) if edge is not None and edge < model.end
    ]
    return b"expired" in body and any(model.log[edge].state == "expired" for edge in edges)
