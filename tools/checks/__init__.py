"""Parts of tools/test and tools/tidy."""

import os
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parents[2]
# Most cluster tests wait for more of their time than they work.
WORKERS: int = min(2 * len(os.sched_getaffinity(0)) + 2, 16)
# All timers of one area of the long checks together take at most this long, by default.
BUDGET_MINUTES: int = 24
