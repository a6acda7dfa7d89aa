"""How much of each kind of check runs: a sample by default, all of it with `tools/test --long`."""

from dataclasses import dataclass

# Raise it with each change. Half of the seeds, the crash scripts and the drills follow it, so every change
# is tried on others than the one before, and whoever made it has run what everybody else will run.
ROUND = 12


@dataclass(frozen=True)
class Amounts:
    # Seeds of the simulator: the first ones, and as many others.
    seeds: int
    # Whether each rare situation has to be reached.
    covers: bool
    # Crash scripts of each part that writes files.
    crash_scripts: int
    model_states: int
    # Scenarios with real processes; None for all.
    drills: int | None
    drill_seconds: int
    # Leaders killed or hung one after the other, and the fewest that have to be.
    failover_seconds: int
    failover_rounds: int
    fuzz_seconds: int
    # One followed stream while leaders are killed.
    stream_seconds: int
    # Requests made up from /openapi.json.
    openapi_seconds: int


SAMPLE = Amounts(
    seeds=100,
    covers=False,
    crash_scripts=15,
    model_states=400_000,
    drills=4,
    drill_seconds=20,
    failover_seconds=35,
    failover_rounds=8,
    fuzz_seconds=5,
    stream_seconds=15,
    openapi_seconds=15,
)
LONG = Amounts(
    seeds=1_000,
    covers=True,
    crash_scripts=150,
    model_states=2_600_000,
    drills=None,
    drill_seconds=30,
    failover_seconds=95,
    failover_rounds=30,
    fuzz_seconds=60,
    stream_seconds=1_800,
    openapi_seconds=60,
)


def sample_begin(count: int, total: int | None = None) -> int:
    """Where the sample of this round begins: among `total`, or beyond all earlier rounds."""
    begin = ROUND * count
    return begin % total if total else begin
