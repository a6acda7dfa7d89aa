"""Reads the output of Swift Testing."""

import re

import pytest

SUMMARY = re.compile(r"Test run with (\d+) tests? .*?(passed|failed) after")
FAILURE = re.compile(r"^✘ Test (?!case |run )(.*?)(?: with \d+ test cases?)? failed after", re.MULTILINE)
SKIP = re.compile(r"^\S Test (.*) skipped(?:\.|: (.*))$", re.MULTILINE)
TRAP = re.compile(r"^.*(?:Fatal error|Precondition failed|Program crashed).*$", re.MULTILINE)


def passed_tests(output: str) -> int:
    """How many tests passed. Fails or skips the caller if one of them did."""
    __tracebackhide__ = True
    # It has colours even in a pipe.
    output = re.sub(r"\x1b\[[\d;]*m", "", output)
    summary = SUMMARY.search(output)
    if not summary:
        pytest.fail(f"the tests crashed: {(TRAP.findall(output) or [output[-300:]])[0]}", pytrace=False)
    if summary[2] != "passed" or summary[1] == "0":
        pytest.fail(", ".join(FAILURE.findall(output)) or summary[0], pytrace=False)
    if skips := SKIP.findall(output):
        pytest.skip("; ".join(f"{name}: {reason}" for name, reason in skips))
    return int(summary[1])
