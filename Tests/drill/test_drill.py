"""Real processes in network namespaces, under the faults of cluster/scenarios (cluster/drill/README.md)."""

import re
from pathlib import Path

import pytest
from support.amounts import sample_begin
from support.harness import ROOT
from support.tools import attempt, numbers, run_tool

# Part of every sample: no other scenario has distant lines.
CONSTANT = "three-sites"
OTHERS = sorted({path.stem for path in Path(ROOT, "cluster", "scenarios").glob("*.txt")} - {CONSTANT})
SAMPLED = [CONSTANT, OTHERS[sample_begin(1, len(OTHERS))]]
COUNTS = (
    r"\d+ scenarios, \d+ seconds, (\d+) events acknowledged, (\d+) lost, (\d+) duplicated, "
    r"(\d+) reordered, (\d+) altered(?:; \d+ skipped)?"
)
OBSTACLE = re.compile(r"^tools/drill: (missing .*|no network namespaces .*)$", re.MULTILINE)

pytestmark = [pytest.mark.alone, pytest.mark.usefixtures("release_build")]


def drill(name, seconds, is_timed):
    flags = [] if is_timed else ["--untimed"]
    done = attempt("tools/drill", "--scenario", name, "--seconds", str(seconds), *flags)
    if obstacle := OBSTACLE.search(done.stdout):
        pytest.skip(obstacle[1])
    acknowledged, *broken = numbers(COUNTS, done.stdout)
    assert broken == [0, 0, 0, 0], "events lost, duplicated, reordered, altered"
    assert acknowledged > 0
    assert done.returncode == 0
    return done.stdout


def test_the_drill_notices_broken_promises():
    run_tool("tools/drill", "--self-test")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=() if name in SAMPLED else pytest.mark.long_only)
        for name in (CONSTANT, *OTHERS)
    ],
)
def test_drill(name, amounts):
    drill(name, amounts.drill_seconds, amounts.is_timed)


@pytest.mark.long_only
def test_time_without_service_in_thirty_failovers():
    [rounds] = numbers(r" *without service in (\d+) rounds: .*", drill("failover", 95, is_timed=True))
    assert rounds >= 30
