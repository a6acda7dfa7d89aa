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
