"""The model test (README.md). Each seed has a process of its own: what Hypothesis draws depends on the
modules that are loaded."""

import collections
import functools
import json
import os
import sys

import pytest
from support.fake_clock import faketime_library
from support.tools import run_tool

# Eight consecutive seeds try every operation.
SEEDS = range(1, 9)
RUN = (sys.executable, "Tests/model/run.py")


@pytest.fixture(scope="module")
def run_seed(release_build, tmp_path_factory, pytestconfig):
    faketime_library()
    steps = () if pytestconfig.getoption("long") else ("--steps", "28")

    @functools.cache
    def run(seed, *options):
        report = tmp_path_factory.mktemp("model") / "report.json"
        run_tool(*RUN, "--seed", str(seed), "--report", str(report), *steps, *options)
        return json.loads(report.read_text())

    return run


def test_tables_and_past_answers_stay_right_through_every_kind_of_removal(run_seed):
    report = run_seed(1, "--tour")
    counts = report["tables"] | report["past answers"] | report["readers and runs"]
    assert [name for name, count in counts.items() if not count] == []


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.one_in(4)
def test_the_cluster_agrees_with_the_model(run_seed, seed, record_property):
    invariants = run_seed(seed)["invariants"]
    assert invariants >= 2
    record_property("checks", invariants)


@pytest.mark.parametrize("kind", ["expiries", "queries"])
@pytest.mark.long_only
def test_the_seeds_reach_every_kind(run_seed, kind):
    assert run_seed(SEEDS[0])["fixed seeds"] == list(SEEDS)
    counts = collections.Counter()
    for seed in SEEDS:
        counts.update(run_seed(seed)[kind])
    assert [name for name, count in counts.items() if not count] == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount file systems")
@pytest.mark.parametrize("seed", [11, 12])
@pytest.mark.one_in(5)
def test_the_cluster_agrees_with_the_model_on_small_disks(release_build, seed):
    faketime_library()
    run_tool(*RUN, "--seed", str(seed), "--disks", "--steps", "20")
