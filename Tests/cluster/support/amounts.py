"""How much of each kind of check runs: a sample by default, all of it with `tools/test --long`."""

from dataclasses import dataclass

# Raise it with each change. The seeds, the crash scripts, the drills and the attacks follow it, so
# every change is tried on others than the one before, and whoever made it has run what everybody else will.
ROUND = 50


class Run:
    # pytest sets this before it imports the test files, unless it runs with --long.
    is_sample = False


def scaled(full: int) -> int:
    """The size of a test's data: an eighth of `full`, and all of it with --long."""
    return (full + 7) // 8 if Run.is_sample else full


@dataclass(frozen=True)
class Amounts:
    # The time for all timers of an area. Tests that run only with --long take their share of it.
    budget_seconds: int
    # Crash scripts of each part that writes files.
    crash_scripts: int
    model_states: int
    drill_seconds: int
    # Whether drills and attacks are held to their limits on time, which needs a quiet machine.
    is_timed: bool
    # One followed stream while leaders are killed.
    stream_seconds: int
    # Requests made up from /openapi.json.
    openapi_seconds: int
    # Forged exports, receipts, proofs and rows.
    forgeries: int
    # Forged backups and nodes' directories.
    store_mutants: int
    # Erasures in a row, beside compactions.
    erasures: int


SAMPLE = Amounts(
    budget_seconds=0,
    crash_scripts=6,
    model_states=400_000,
    drill_seconds=20,
    is_timed=False,
    stream_seconds=15,
    openapi_seconds=15,
    forgeries=600,
    store_mutants=150,
    erasures=3,
)


def long_amounts(minutes: int) -> Amounts:
    """The full sizes. Each timer is a share of the area's budget, but no shorter than in the sample."""
    budget = 60 * minutes
    return Amounts(
        budget_seconds=budget,
        crash_scripts=150,
        model_states=2_600_000,
        drill_seconds=max(budget // 48, SAMPLE.drill_seconds),
        is_timed=True,
        stream_seconds=max(budget, SAMPLE.stream_seconds),
        openapi_seconds=max(budget // 24, SAMPLE.openapi_seconds),
        forgeries=10_000,
        store_mutants=2_000,
        erasures=10,
    )


def sample_begin(count: int, total: int | None = None) -> int:
    """Where the sample of this round begins: among `total`, or beyond all earlier rounds."""
    begin = ROUND * count
    return begin % total if total else begin
