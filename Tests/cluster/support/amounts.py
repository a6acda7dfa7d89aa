"""How much of each kind of check runs: a sample by default, all of it with `tools/test --long`."""

from dataclasses import dataclass

# Raise it with each change. The seeds, the crash scripts, the drills and the attacks follow it, so
# every change is tried on others than the one before, and whoever made it has run what everybody else will.
ROUND = 32


@dataclass(frozen=True)
class Amounts:
    # Seeds of the simulator in this round. --long also runs as many from 1 on.
    seeds: int
    # The same for runs with sinks.
    delivery_seeds: int
    # Whether each rare situation has to be reached.
    covers: bool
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
    seeds=20,
    delivery_seeds=10,
    covers=False,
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
LONG = Amounts(
    seeds=1_000,
    delivery_seeds=1_000,
    covers=True,
    crash_scripts=150,
    model_states=2_600_000,
    drill_seconds=30,
    is_timed=True,
    stream_seconds=1_800,
    openapi_seconds=60,
    forgeries=10_000,
    store_mutants=2_000,
    erasures=10,
)


def sample_begin(count: int, total: int | None = None) -> int:
    """Where the sample of this round begins: among `total`, or beyond all earlier rounds."""
    begin = ROUND * count
    return begin % total if total else begin
