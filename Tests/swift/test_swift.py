"""The Swift tests, one target at a time. `swift test --filter NAME` runs a single one."""

from pathlib import Path

import pytest
from support.harness import ROOT
from support.swift_testing import passed_tests
from support.tools import attempt, run_tool

TARGETS = sorted(path.name for path in Path(ROOT, "Tests").glob("*Tests"))
# Nobody steps through builds with sanitizers, or changes them file by file: without what that needs they
# take a quarter less.
PLAIN = (
    *("-debug-info-format", "none", "-Xswiftc", "-whole-module-optimization"),
    *("-Xswiftc", "-num-threads", "-Xswiftc", "2"),
    *("-Xswiftc", "-no-emit-module-separately-wmo", "-Xswiftc", "-index-ignore-system-modules"),
)


@pytest.mark.parametrize("target", TARGETS)
def test_swift(test_build, target, record_property):
    program = str(test_build / "daybookPackageTests.xctest")
    done = attempt(program, "--testing-library", "swift-testing", "--filter", f"^{target}\\.")
    record_property("checks", passed_tests(done.stdout))
    assert done.returncode == 0


@pytest.mark.long
@pytest.mark.long_only
def test_targets_know_the_state_of_jobs_in_10000_histories(test_build):
    program = str(test_build / "daybookPackageTests.xctest")
    output = run_tool(
        *(program, "--testing-library", "swift-testing", "--filter", "SilenceTests"),
        environment={"DAYBOOK_TEST_HISTORIES": "10000"},
    )
    assert passed_tests(output) > 0


@pytest.mark.long
@pytest.mark.long_only
def test_files_are_read_in_full_samples(test_build):
    program = str(test_build / "daybookPackageTests.xctest")
    output = run_tool(
        *(program, "--testing-library", "swift-testing", "--filter", "^EventFilesTests\\."),
        environment={"DAYBOOK_TEST_FULL_SAMPLES": "1"},
    )
    assert passed_tests(output) > 0


@pytest.mark.long
@pytest.mark.long_only
@pytest.mark.parametrize(
    ("sanitizer", "targets"),
    # The address sanitizer goes where the unsafe code is; the fuzzers' build has it too.
    [("thread", "LinuxTests|ServerTests"), ("address", "LinuxTests|CryptoTests|CompressionTests")],
    ids=["races", "addresses"],
)
def test_under_a_sanitizer(sanitizer, targets, record_property):
    output = run_tool(
        *("swift", "test", "--sanitize", sanitizer, "--scratch-path", f".build/{sanitizer}", *PLAIN),
        environment={"DAYBOOK_TESTS": targets, "ASAN_OPTIONS": "detect_leaks=0"},
    )
    record_property("checks", passed_tests(output))


@pytest.mark.long
@pytest.mark.long_only
def test_fuzzers_find_nothing():
    run_tool("tools/fuzz", "--seconds", "60")
