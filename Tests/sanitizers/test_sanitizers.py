"""The Swift tests of threads and of unsafe code, under sanitizers."""

import pytest
from support.swift_testing import passed_tests
from support.tools import run_tool

# Nobody steps through builds with sanitizers, or changes them file by file: without what that needs they
# take a quarter less.
PLAIN = (
    *("-debug-info-format", "none", "-Xswiftc", "-whole-module-optimization"),
    *("-Xswiftc", "-num-threads", "-Xswiftc", "2"),
    *("-Xswiftc", "-no-emit-module-separately-wmo", "-Xswiftc", "-index-ignore-system-modules"),
)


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
