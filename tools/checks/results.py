"""What a row found: passed, failed and skipped checks, as read from the output of its commands."""

from __future__ import annotations

import re
from dataclasses import dataclass

CLOSING_LINE = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.MULTILINE)
SCRIPT_CHECK = re.compile(r"^(?:ok|FAILED|skipped) +[\d.]+ s  (.*)$", re.MULTILINE)
SWIFT_SUMMARY = re.compile(r"Test run with (\d+) tests? .*?(passed|failed) after")
SWIFT_FAILURE = re.compile(
    r"^✘ Test (?!case |run )(.*?)(?: with \d+ test cases?)? failed after", re.MULTILINE
)
SWIFT_SKIP = re.compile(r"^\S Test (.*) skipped(?:\.|: (.*))$", re.MULTILINE)


@dataclass(frozen=True)
class Skip:
    check: str
    reason: str


@dataclass(frozen=True)
class Result:
    passed: int = 0
    # One line for each failed check: its name, and why.
    failures: tuple[str, ...] = ()
    skips: tuple[Skip, ...] = ()

    def __add__(self, other: Result) -> Result:
        return Result(self.passed + other.passed, self.failures + other.failures, self.skips + other.skips)

    def __str__(self) -> str:
        return f"{self.passed} passed, {len(self.failures)} failed, {len(self.skips)} skipped"


PASSED = Result(passed=1)


def failed(reason: str) -> Result:
    return Result(failures=(reason,))


def skipped(check: str, reason: str) -> Result:
    return Result(skips=(Skip(check, reason),))


def last_line(output: str) -> str:
    return output.strip().rpartition("\n")[2][:300] or "no output"


def script_result(output: str, exit_code: int) -> Result:
    """Reads the lines `failed: NAME -- WHY` and `skipped: NAME -- WHY`, and the closing line."""
    closing = CLOSING_LINE.findall(output)
    if not closing:
        checks = SCRIPT_CHECK.findall(output)
        where = f'after "{checks[-1]}"' if checks else "before its first check"
        return failed(f"the script stopped {where} -- {last_line(output)}")
    passed, failure_count, skip_count = (int(count or 0) for count in closing[-1])
    failures = re.findall(r"^failed: (.*)$", output, re.MULTILINE)
    failures += ["a check without a name"] * (failure_count - len(failures))
    skips = [Skip(*found) for found in re.findall(r"^skipped: (.*?)(?: -- (.*))?$", output, re.MULTILINE)]
    skips += [Skip("a check without a name", "")] * (skip_count - len(skips))
    if not failures and exit_code:
        failures.append(f"the script ended with {exit_code}")
    if not (passed or failures or skips):
        failures.append("the script ran no check")
    return Result(passed, tuple(failures), tuple(skips))


def swift_result(output: str, exit_code: int) -> Result:
    """Reads the output of Swift Testing, which has colours when it goes through a pipe."""
    output = re.sub(r"\x1b\[[\d;]*m", "", output)
    failures = SWIFT_FAILURE.findall(output)
    skips = tuple(Skip(*found) for found in SWIFT_SKIP.findall(output))
    summary = SWIFT_SUMMARY.search(output)
    if not summary:
        trap = re.search(r"^.*(Fatal error|Precondition failed|Program crashed).*$", output, re.MULTILINE)
        return Result(0, (*failures, f"the tests crashed -- {trap[0] if trap else last_line(output)}"), skips)
    passed = int(summary[1]) - len(failures) - len(skips)
    if not failures and (exit_code or summary[2] != "passed" or not passed):
        failures.append(f"the run of {summary[1]} tests ended with {exit_code}")
    return Result(passed, tuple(failures), skips)


def unittest_result(output: str, exit_code: int) -> Result:
    """Reads the output of `python3 -m unittest --verbose`."""
    failures = re.findall(r"^(?:FAIL|ERROR): (.*)$", output, re.MULTILINE)
    skips = [Skip(*found) for found in re.findall(r"^(\S+) .* skipped '(.*)'$", output, re.MULTILINE)]
    passed = len(re.findall(r" \.\.\. ok$", output, re.MULTILINE))
    if not failures and (exit_code or not passed):
        failures.append(f"unittest ended with {exit_code} -- {last_line(output)}")
    return Result(passed, tuple(failures), tuple(skips))
