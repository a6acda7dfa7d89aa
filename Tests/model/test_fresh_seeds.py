"""The model test with random seeds. In a file of their own, they run beside the fixed ones."""

import os
import sys

import pytest
from support.fake_clock import faketime_library
from support.tools import run_tool

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount file systems")
MODES = [pytest.param((), id="large_disks"), pytest.param(("--disks",), id="small_disks", marks=needs_root)]


@pytest.mark.long_only
@pytest.mark.parametrize("flags", MODES)
def test_fresh_seeds(release_build, amounts, flags):
    faketime_library()
    seconds = amounts.budget_seconds // len(MODES)
    run_tool(sys.executable, "Tests/model/run.py", "--fresh", "--seconds", str(seconds), *flags)
