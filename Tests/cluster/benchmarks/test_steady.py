"""Three years under `expire:90` (docs/performance.md)."""

import sys

import pytest
from support.fake_clock import faketime_library
from support.tools import run_tool


@pytest.mark.long_only
def test_a_steady_load_keeps_disk_and_memory_level():
    faketime_library()
    run_tool(sys.executable, "tools/bench/steady")
