"""The Swift tests, one target at a time. `swift test --filter NAME` runs a single one."""

from pathlib import Path

import pytest
from support.harness import ROOT
from support.swift_testing import passed_tests
from support.tools import attempt, run_tool

TARGETS = sorted(path.name for path in Path(ROOT, "Tests").glob("*Tests"))


@pytest.mark.parametrize("target", TARGETS)
def test_swift(test_build, target, pytestconfig, record_property):
    program = str(test_build / "daybookPackageTests.xctest")
    done = attempt(
        *(program, "--testing-library", "swift-testing", "--filter", f"^{target}\\."),
        environment={"DAYBOOK_TEST_FULL_SAMPLES": "1" if pytestconfig.getoption("long") else None},
    )
    record_property("checks", passed_tests(done.stdout))
    assert done.returncode == 0


@pytest.mark.long_only
def test_targets_know_the_state_of_jobs_in_10000_histories(test_build):
    program = str(test_build / "daybookPackageTests.xctest")
    output = run_tool(
        *(program, "--testing-library", "swift-testing", "--filter", "SilenceTests"),
        environment={"DAYBOOK_TEST_HISTORIES": "10000"},
    )
    assert passed_tests(output) > 0
