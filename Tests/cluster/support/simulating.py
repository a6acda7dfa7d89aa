"""Runs seeds of the simulator (tools/simulator/README.md)."""

from support.tools import numbers, run_tool

MODES = {"cluster": (), "delivery": ("--delivery",)}


def passed_seeds(simulator: str, mode: str, *flags: str) -> int:
    """The number of seeds that ran. All must hold."""
    output = run_tool(simulator, *MODES[mode], *flags)
    seeds, violations = numbers(r"(\d+) seeds, .* disk faults, (\d+) violations", output)
    assert violations == 0
    assert "never reached" not in output
    return seeds
