"""Compares the rows of a response with entries of the model."""

from dataclasses import replace

import outcome_rules
from model import CONTENT
from violations import Violation, brief

# A row has these exactly if the model has them. Other members may be added to responses.
CHECKED = (
    *(*CONTENT, "start_time_utc", "stop_time_utc", "duration_seconds", "erased", "compacted", "action"),
    *outcome_rules.MEMBERS,
    "alerts_suppressed",
    "current",
)
POSTED = (
    *("unique_id", "script_name", "host_name", "file_name", "start_time", "stop_time", "notes"),
    *("updated_in", "application"),
)
# The names that `fields` takes, beside `posted`.
FIELDS = (
    *(*POSTED, "start_time_utc", "stop_time_utc", "duration_seconds", *outcome_rules.MEMBERS),
    *("alerts_suppressed", "current", "sequence", "revision", "recorded_at", "leaf_hash"),
    *("written_by", "written_by_name"),
)


def compare_row(row, entry, members=None, ignored=()):
    """`members` are those of a view that does not have all."""
    expected = entry.visible_row()
    for name in members or {*expected, *CHECKED} - {"written_by_name", *ignored}:
        if row.get(name) != expected.get(name):
            detail = f"sequence {entry.sequence}: {brief(row.get(name))}, not {brief(expected.get(name))}"
            raise Violation("equal", f"a row has a wrong `{name}`", f"{detail}\n{brief(row)}")


def compare_fields(row: dict, entry, fields: str) -> None:
    """Compares the row of an audit event in a replay with `fields`."""
    names = {"sequence", "current", *fields.replace("posted", ",".join(POSTED)).split(",")}
    if "written_by_name" in names:
        names |= {"application", "written_by"}
    if extra := row.keys() - names:
        raise Violation("equal", "a row has members that were not asked for", brief(sorted(extra)))
    compare_row(row, entry, ignored=set(FIELDS) - names)


def compare_sequences(found, required, optional=()):
    """`found` has all required sequences in their order, and no others than optional ones."""
    optional = set(optional)
    if [sequence for sequence in found if sequence not in optional] == required:
        if optional and found != sorted(set(found)):
            raise Violation("equal", "rows are out of order", brief(found))
        return
    missing = [sequence for sequence in required if sequence not in found]
    extra = [sequence for sequence in found if sequence not in required and sequence not in optional]
    problem = "rows are missing" if missing else "rows are extra" if extra else "rows are out of order"
    detail = f"missing {brief(missing)}, extra {brief(extra)}, found {brief(found)}"
    raise Violation("equal", problem, detail)


def compare_rows(model, rows, required, optional=(), members=None, fields=None):
    compare_sequences([row["sequence"] for row in rows], required, optional)
    for row in rows:
        entry = model.log[row["sequence"]]
        if fields and entry.content and entry.state == "live":
            compare_fields(row, entry, fields)
        else:
            compare_row(row, entry, members)


def select(entries, reader, query, resource="audit_events_fmp"):
    """The sequences that a replay of these entries must have, and those that it may have."""
    required, optional = [], []
    for entry in entries:
        kind = "audit_events_fmp" if entry.content or entry.state == "erased" else "administration"
        if resource not in (kind, "all") or not entry.is_visible_to(reader):
            continue
        verdict = entry.state != "compacted" and query.matches(entry)
        if verdict is not False:
            (required if verdict else optional).append(entry.sequence)
    return required, optional


def removed_matches(entries, reader, query, resource="audit_events_fmp") -> list[int]:
    """The sequences of removed revisions that the reader would get if they were still there."""
    visible = (entry for entry in entries if entry.content and entry.is_visible_to(reader))
    revived = [replace(entry, state="live") for entry in visible if entry.state != "live"]
    return select(revived, reader, query, resource)[0]


def select_with_removed(entries, reader, query, resource) -> tuple[list[int], list[int]]:
    """As `select`, with `include_removed`. Nobody knows any more what a removed revision matched."""
    required, optional = select(entries, reader, query, resource)
    required = {*required, *removed_matches(entries, reader, query, resource)}
    removed = {entry.sequence for entry in entries if entry.state != "live" and entry.is_visible_to(reader)}
    return sorted(required), sorted({*optional, *removed} - required)
