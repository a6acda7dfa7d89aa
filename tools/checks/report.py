"""What tools/test prints: a line for each row as it ends, and a summary that names each failure and skip."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from checks.results import Result, Skip


def allowed_skips(text: str) -> frozenset[str]:
    """The entries of allowed-skips.txt."""
    entries = [line.strip() for line in text.splitlines() if line.strip() and not line.startswith("#")]
    for entry in entries:
        if not entry.partition(": ")[2].partition(" -- ")[2]:
            raise ValueError(f"an allowed skip is not of the form ROW: CHECK -- REASON: {entry}")
    return frozenset(entries)


def describe(row: str, skip: Skip) -> str:
    return f"{row}: {skip.check} -- {skip.reason}"


@dataclass
class Report:
    # The only skips that are not failures; None allows all.
    allowed: frozenset[str] | None = None
    results: dict[str, Result] = field(default_factory=dict)
    cached: list[str] = field(default_factory=list)

    @property
    def total(self) -> Result:
        return sum(self.results.values(), Result())

    def add(self, row: str, result: Result, seconds: float | None, lines: Iterable[str] = ()) -> str:
        """Counts a row, and returns its text. `seconds` is None for a result from the cache."""
        if self.allowed is not None:
            kept = tuple(skip for skip in result.skips if describe(row, skip) in self.allowed)
            refused = tuple(
                f"{skip.check} -- {skip.reason} (CI does not allow this skip)"
                for skip in result.skips
                if skip not in kept
            )
            result = Result(result.passed, result.failures + refused, kept)
        self.results[row] = result
        if seconds is None:
            self.cached.append(row)
        time = "cached" if seconds is None else f"{seconds:.1f} s"
        verdict = "FAILED" if result.failures else "ok" if result.passed or not result.skips else "skipped"
        return "\n".join([f"{row:<26}{time:>10}  {verdict:<8}{result}", *(f"    | {line}" for line in lines)])

    def summary(self, seconds: float) -> str:
        rows = self.results.items()
        lines = [f"skipped: {describe(row, skip)}" for row, result in rows for skip in result.skips]
        lines += [f"failed: {row}: {failure}" for row, result in rows for failure in result.failures]
        if self.cached:
            checks = sum(self.results[row].passed for row in self.cached)
            lines.append(
                f"cached: {checks} checks in {len(self.cached)} rows passed earlier with the same inputs"
            )
        return "\n".join([*lines, f"{seconds:.1f} s in all", str(self.total)])
