"""The simulator's seeds (docs/internals/simulation.md)."""

import pytest
from support.amounts import sample_begin
from support.tools import numbers, run_tool


@pytest.mark.parametrize("sample", [pytest.param("first", marks=pytest.mark.long_only), "round"])
@pytest.mark.parametrize("mode", ["cluster", "delivery"])
def test_seeds(simulator, amounts, mode, sample):
    count = amounts.delivery_seeds if mode == "delivery" else amounts.seeds
    first = 1 if sample == "first" else 10_000_000 + sample_begin(count)
    flags = ["--coverage"] * amounts.covers + ["--delivery"] * (mode == "delivery")
    output = run_tool(simulator, "--seeds", str(count), "--from", str(first), *flags)
    assert numbers(r"(\d+) seeds, .* disk faults, (\d+) violations", output) == [count, 0]
    assert "never reached" not in output
