"""The simulator's seeds (tools/simulator/README.md)."""

import pytest
from support.amounts import sample_begin
from support.simulating import passed_seeds
from support.tools import run_tool


@pytest.mark.parametrize(("mode", "count", "budget_share"), [("cluster", 20, 0.8), ("delivery", 10, 0.2)])
def test_seeds(simulator, amounts, mode, count, budget_share):
    if hours := budget_share * amounts.budget_seconds / 3600:
        first = 20_000_000 + sample_begin(1_000_000)
        assert passed_seeds(simulator, mode, "--hours", str(hours), "--from", str(first)) > 0
    else:
        first = 10_000_000 + sample_begin(count)
        assert passed_seeds(simulator, mode, "--seeds", str(count), "--from", str(first)) == count


@pytest.mark.parametrize("seed", [9_011_659, 9_014_618, 11_000_298])
def test_a_seed_that_found_a_fault_holds(simulator, seed):
    """What these seeds do changes with the simulator."""
    assert f"seed {seed} holds" in run_tool(simulator, str(seed))
