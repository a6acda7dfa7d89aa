"""The simulator's seeds (docs/internals/simulation.md)."""

import pytest
from support.amounts import sample_begin
from support.simulating import passed_seeds
from support.tools import run_tool


@pytest.mark.parametrize(("mode", "count"), [("cluster", 20), ("delivery", 10)])
def test_seeds(simulator, mode, count):
    first = 10_000_000 + sample_begin(count)
    assert passed_seeds(simulator, mode, "--seeds", str(count), "--from", str(first)) == count


@pytest.mark.long_only
@pytest.mark.parametrize(("mode", "share"), [("cluster", 0.8), ("delivery", 0.2)])
def test_fresh_seeds(simulator, amounts, mode, share):
    hours = share * amounts.budget_seconds / 3600
    first = 20_000_000 + sample_begin(1_000_000)
    assert passed_seeds(simulator, mode, "--hours", str(hours), "--from", str(first)) > 0


@pytest.mark.parametrize("seed", [9_011_659, 9_014_618, 11_000_298])
def test_a_seed_that_found_a_fault_holds(simulator, seed):
    """What these seeds do changes with the simulator."""
    assert f"seed {seed} holds" in run_tool(simulator, str(seed))
