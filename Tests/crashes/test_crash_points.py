"""Crashes inside every operation on files (tools/simulator/README.md)."""

from support.amounts import sample_begin
from support.tools import numbers, run_tool


def test_crash_points(simulator, amounts):
    scripts = amounts.crash_scripts
    output = run_tool(simulator, "--crash-points", str(scripts), "--from", str(1 + sample_begin(scripts)))
    pattern = r"crash points: (\d+) distinct states, (\d+) crashes during recovery, (\d+) violations"
    states, recoveries, violations = numbers(pattern, output)
    assert violations == 0
    assert states >= 200 * scripts
    assert recoveries >= 30 * scripts
