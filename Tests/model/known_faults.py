"""The expected failures: faults of the product that are known and not fixed yet.

Each matches one problem, and only under the facts that explain it. Delete the entry with the fix.
"""

from collections.abc import Callable
from typing import NamedTuple


class KnownFault(NamedTuple):
    name: str
    description: str
    problems: tuple[str, ...]
    applies: Callable[[dict], bool]


KNOWN_FAULTS = (
    KnownFault(
        "recreated-reader-inherits-position",
        "A sink or subscription that is deleted and created again can get the old position and lease.",
        (
            "a sink passed an event without delivering it",
            "a subscription skips an event",
            "a reader loses its lease",
        ),
        lambda facts: facts["passed_by_predecessor"],
    ),
    KnownFault(
        "recreated-sink-joins-events",
        "A batch sink that is created again without `batch` can join several events into invalid JSON.",
        ("a sink sends invalid JSON",),
        lambda facts: facts["joined_after_recreation"],
    ),
    KnownFault(
        "leases-stall-after-clock-error",
        "While the log's time is ahead of the clocks, leases are neither renewed nor do they expire.",
        ("a sink does not deliver", "a subscription stays in use", "a reader loses its lease"),
        lambda facts: facts["log_ahead"],
    ),
    KnownFault(
        "only-last-skip-is-named",
        "Of several events that a receiver refused, the notification names only the last.",
        ("a skipped event is not reported",),
        lambda facts: facts["other_skip_reported"],
    ),
    KnownFault(
        "counts-ignore-unknown-attribute",
        "Counts accept an unknown name in `search.attributes`, which a search refuses.",
        ("counts accept an unknown attribute",),
        lambda facts: True,
    ),
)


def match(violation):
    """The known fault that explains the violation, or None."""
    for fault in KNOWN_FAULTS:
        if violation.problem in fault.problems and fault.applies(violation.facts):
            return fault
    return None
