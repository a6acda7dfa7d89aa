"""The figures that counts give for the total, for a value and for a bucket."""

from collections.abc import Callable
from typing import Any

import times
from model import Entry
from violations import Violation, brief, expect

PERCENTILES: dict[str, int] = {"median": 50, "p95": 95}
# The error that the manual states for them.
PERCENTILE_ERROR: float = 0.01


def durations(entries: list[Entry]) -> list[int]:
    return [entry.duration for entry in entries if entry.duration is not None]


def percentile(entries: list[Entry], name: str) -> int:
    """By the nearest rank; 0 if no run has finished."""
    ordered: list[int] = sorted(durations(entries)) or [0]
    return ordered[(len(ordered) * PERCENTILES[name] + 99) // 100 - 1]


RANKS: dict[str, Callable[[list[Entry]], int]] = {
    "count": len,
    "running": lambda entries: len(entries) - len(durations(entries)),
    "failed": lambda entries: sum(entry.row["outcome"] == "failed" for entry in entries),
    "seconds": lambda entries: sum(durations(entries)),
    "longest": lambda entries: max(durations(entries), default=0),
    "average": lambda entries: sum(durations(entries)) // max(len(durations(entries)), 1),
    "median": lambda entries: percentile(entries, "median"),
    "p95": lambda entries: percentile(entries, "p95"),
    "last": lambda entries: max(entry.start for entry in entries),
}


def expect_seconds(sums: dict[str, Any], name: str, microseconds: int, error: float = 1e-14) -> None:
    """Responses have three decimals, and a float of 10^12 seconds has hardly more."""
    expected: float = microseconds / times.SECOND
    if name not in sums or abs(sums[name] - expected) > 0.002 + expected * error:
        raise Violation("equal", f"a wrong `{name}`", f"expected {expected}: {brief(sums)}")


def compare_sums(sums: dict[str, Any], entries: list[Entry], has_percentiles: bool) -> None:
    for name in ("count", "running", "failed"):
        expect(sums[name], RANKS[name](entries), f"a wrong `{name}`")
    expect_seconds(sums, "seconds", RANKS["seconds"](entries))
    starts: list[int] = [entry.start for entry in entries]
    for name, extreme in (("first_start_time", min), ("last_start_time", max)):
        found: int | None = times.parse(sums[name]) if name in sums else None
        expect(found, extreme(starts, default=None), f"a wrong `{name}`")
    if not durations(entries):
        expect([name for name in PERCENTILES if f"{name}_seconds" in sums], [], "a percentile of no runs")
        return
    is_exact: bool = all(each % times.SECOND == 0 and each <= 2 * times.MINUTE for each in durations(entries))
    for name in PERCENTILES:
        if not has_percentiles:
            expect(sums.get(f"{name}_seconds"), None, "a percentile that was not asked for")
            continue
        expect_seconds(
            sums, f"{name}_seconds", percentile(entries, name), 0 if is_exact else PERCENTILE_ERROR
        )
    longest: int = RANKS["longest"](entries)
    expect_seconds(sums, "longest_seconds", longest)
    sequence: int = min(entry.sequence for entry in entries if entry.duration == longest)
    expect(sums.get("longest_sequence"), sequence, "a wrong `longest_sequence`")
