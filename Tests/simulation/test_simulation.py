"""The simulator's seeds, crash points, model check and planted bugs (docs/internals/simulation.md)."""

import bug_zoo
import pytest
from support.amounts import sample_begin
from support.tools import numbers, run_tool

ZOO_PARTS = 7


@pytest.fixture
def simulator(test_build):
    return str(test_build / "simulate")


@pytest.mark.long
@pytest.mark.parametrize("sample", [pytest.param("first", marks=pytest.mark.long_only), "round"])
@pytest.mark.parametrize("mode", ["cluster", "delivery"])
def test_seeds(simulator, amounts, mode, sample):
    count = amounts.delivery_seeds if mode == "delivery" else amounts.seeds
    first = 1 if sample == "first" else 10_000_000 + sample_begin(count)
    flags = ["--coverage"] * amounts.covers + ["--delivery"] * (mode == "delivery")
    output = run_tool(simulator, "--seeds", str(count), "--from", str(first), *flags)
    assert numbers(r"(\d+) seeds, .* disk faults, (\d+) violations", output) == [count, 0]
    assert "never reached" not in output


@pytest.mark.long
def test_crash_points(simulator, amounts):
    scripts = amounts.crash_scripts
    output = run_tool(simulator, "--crash-points", str(scripts), "--from", str(1 + sample_begin(scripts)))
    pattern = r"crash points: (\d+) distinct states, (\d+) crashes during recovery, (\d+) violations"
    states, recoveries, violations = numbers(pattern, output)
    assert violations == 0
    assert states >= 200 * scripts
    assert recoveries >= 30 * scripts


@pytest.mark.long
def test_model_check(simulator, amounts):
    output = run_tool(simulator, "--model-check", "--states", str(amounts.model_states))
    [states] = numbers(r"(\d+) states, depth \d+, 0 violations", output)
    assert states >= amounts.model_states * 0.9


@pytest.mark.parametrize("part", range(ZOO_PARTS))
@pytest.mark.one_in(ZOO_PARTS)
def test_every_planted_bug_is_found(simulator, part, record_property):
    names = [bug.name for bug in bug_zoo.planted_bugs() if bug.name not in bug_zoo.found_elsewhere()]
    flags = [f"--only={name}" for name in names[part::ZOO_PARTS]]
    output = run_tool("tools/bug_zoo.py", simulator, *flags)
    planted, found = numbers(r"(\d+) planted bugs, (\d+) found", output)
    assert found == planted == len(flags) >= 10
    record_property("checks", found)
