"""The slow test files and the recorded stores that take turns in CI, whose time is limited (docs/testing.md)."""

import math
import zlib
from pathlib import Path

import pytest
from checks.costs import recorded_costs

from support.amounts import ROUND
from support.harness import ROOT
from support.releases import PREVIOUS, RELEASES, Release

CLUSTER = Path(ROOT, "Tests", "cluster")
# Each rotating file runs once in this many rounds.
PERIOD = 4
# All files of these areas run in every round.
CORE_AREAS = ("access", "proofs", "replication", "retention", "smoke", "storage", "upgrades")
# So does a file of another area, if Tests/costs.txt records fewer CPU seconds for it.
CHEAP_SECONDS = 5


def rotating_files() -> list[Path]:
    seconds = {Path(ROOT, file): cost.cpu_seconds for file, cost in recorded_costs().items()}
    files = (file for file in CLUSTER.glob("*/test_*.py") if file.parent.name not in CORE_AREAS)
    return [file for file in files if seconds.get(file, math.inf) >= CHEAP_SECONDS]


def resting_files(round_number: int) -> set[Path]:
    """The files that do not run in that round. A file's turn depends only on its name."""
    return {file for file in rotating_files() if (zlib.crc32(file.name.encode()) + round_number) % PERIOD}


def sample_marks(release: Release) -> list[pytest.MarkDecorator]:
    """Without --long, tests of recorded stores take the previous release's, and another one in each round."""
    older = RELEASES[ROUND % (len(RELEASES) - 1)]
    return [] if release in (older, PREVIOUS) else [pytest.mark.long_only]
