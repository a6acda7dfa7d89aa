"""Coverage-guided fuzzing of everything that reads bytes from others (tools/fuzz)."""

import math
import runpy
from pathlib import Path

import pytest
from support.harness import ROOT
from support.tools import run_tool

TARGETS = runpy.run_path(str(Path(ROOT, "tools", "fuzz")))["TARGETS"]


@pytest.mark.long_only
def test_fuzzers_find_nothing(amounts):
    run_tool("tools/fuzz", "--seconds", str(math.ceil(amounts.budget_seconds / len(TARGETS))))
