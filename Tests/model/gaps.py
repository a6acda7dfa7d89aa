"""The member `may_lack`: it names each removal that has cost a read a row, and none without a cause."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import times
from conditions import Query
from model import Credential, Entry, Model
from violations import expect


def period_start(query: Query, is_past: bool) -> int:
    """A read of the present assumes that no run was recorded more than a day before its start."""
    since, _ = query.start_bounds()
    return times.FIRST if is_past or since is None else since - times.DAY


def lost_states(entries: Sequence[Entry], reader: Credential, query: Query, is_past: bool) -> set[str]:
    """The states of the compacted and expired revisions that the read would have found."""
    earliest = period_start(query, is_past)
    return {
        entry.state
        for entry in entries
        if entry.content and entry.state in ("compacted", "expired") and entry.recorded_at > earliest
        if reader.reaches(entry) and query.matches(replace(entry, state="live"))
    }


def compare(told: Sequence[str], required: set[str], allowed: set[str]) -> None:
    expect(sorted(required - set(told)), [], "a response does not say that it may lack events")
    expect(sorted(set(told) - allowed), [], "a response says without cause that it may lack events")


def check_search(model: Model, read: Any, query: Query, data: dict[str, Any], end: int | None) -> None:
    """Checks a first page or counts. saved_answers.py finds an erasure that goes unmentioned."""
    reached = [entry for entry in model.log[:end] if entry.content and read.reader.reaches(entry)]
    searched = reached if read.given.get("revisions") == "any" else model.current(end)
    stubs = [entry for entry in searched if read.reader.reaches(entry)]
    # A node may not see yet that such a stub has been superseded.
    stubs += [entry for entry in reached if entry.was_removed_by_age]
    causes = {
        "compacted": any(entry.state == "compacted" for entry in stubs),
        "expired": bool(model.expired()),
        "erased": end is not None and any(entry.state == "erased" for entry in reached),
    }
    required = lost_states(searched, read.reader, query, end is not None)
    compare(data.get("may_lack", []), required, {state for state, applies in causes.items() if applies})
    check_period(data, query, end is not None)


def check_period(data: dict[str, Any], query: Query, is_past: bool) -> None:
    """The horizon, the reasons and the counts agree on whether an expiry touches the period."""
    if (told := data.get("expired")) is None:
        return
    is_touched = "expired" in data.get("may_lack", [])
    expect(told.get("in_period", True), is_touched, "the horizon and may_lack disagree")
    expect(is_touched or "expired" not in data.get("left_out", {}), True, "an export counts outside its period")
    if times.parse(told["recorded_through"]) >= period_start(query, is_past):
        expect(is_touched, True, "an expiry within the period goes unmentioned")
    elif "since" in dict(query.conditions):
        expect(is_touched, False, "an expiry before the period is a warning")


def check_replay(model: Model, read: Any, query: Query, response: Any, start: int) -> None:
    given = read.given
    told = (response.header("daybook-may-lack") or "").replace(",", " ").split()
    is_exempt = given.get("resource") == "administration" or given.get("include_removed")
    entries = [] if is_exempt else model.log[start : given.get("until")]
    allowed = {entry.state for entry in model.log if entry.state == "expired" or read.reader.reaches(entry)}
    compare(told, lost_states(entries, read.reader, query, False), allowed - {"erased"})
