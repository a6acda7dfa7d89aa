"""tools/bench/run works in each mode. Nothing is asserted about its speed."""

from pathlib import Path

from support.harness import ROOT
from support.ports import allocate
from support.program import daybook

MODES = ["single", "bulk", "replay"]


def test_the_benchmark_moves_events_in_each_mode_and_finds_them_all():
    options = ("--clients", "8", "--seconds", "2", "--modes", ",".join(MODES), "--json", "--no-build")
    tool = Path(ROOT, "tools", "bench", "run")
    runs = daybook(*options, "--ports", str(allocate(10)), binary=tool, timeout=900).json["runs"]
    assert {run["mode"] for run in runs} == set(MODES)
    assert [run for run in runs if not run["events_per_second"] > 0] == []
