"""Builds, the Swift tests, and the simulator."""

import re
from collections.abc import Callable

from checks.amounts import Amounts, sample_begin
from checks.log import Failed, Log, matched
from checks.results import PASSED, Result, swift_result

TESTS = ".build/tests/release/daybookPackageTests.xctest"
SIMULATOR = ".build/tests/release/simulate"
# Builds wait while clusters have the processors.
BUILD_SECONDS = 7200
SEED_COUNTS = re.compile(
    r"^(\d+) seeds, ([\d.]+) cluster-hours, (\d+) crashes, (\d+) disk faults, (\d+) violations$",
    re.MULTILINE,
)
CRASH_COUNTS = re.compile(
    r"^crash points: (\d+) distinct states, (\d+) crashes during recovery, (\d+) violations$",
    re.MULTILINE,
)
MODEL_COUNTS = re.compile(r"^(\d+) states, depth (\d+), 0 violations$", re.MULTILINE)
ZOO_COUNTS = re.compile(r"^(\d+) planted bugs, (\d+) found$", re.MULTILINE)
# Nobody steps through builds with sanitizers, or changes them file by file: without what that needs they
# take a quarter less.
PLAIN = (
    *("-debug-info-format", "none", "-Xswiftc", "-whole-module-optimization"),
    *("-Xswiftc", "-num-threads", "-Xswiftc", "2"),
    *("-Xswiftc", "-no-emit-module-separately-wmo", "-Xswiftc", "-index-ignore-system-modules"),
)


def release(log: Log) -> Result:
    log.run("tools/build", "daybook", "bench", "parse-requests", seconds=BUILD_SECONDS)
    if "libswift" in log.run("ldd", ".build/release/daybook"):
        raise Failed("the release depends on a Swift library")
    if not log.run(".build/release/daybook", "version").strip():
        raise Failed("daybook version says nothing")
    return PASSED


def test_build(log: Log) -> Result:
    log.run("tools/build", "--tests", seconds=BUILD_SECONDS)
    return PASSED


def previous(log: Log) -> Result:
    """Builds the previous release once, for the check of upgrades. It is no check itself."""
    environment = {"PYTHONPATH": "Tests/cluster"}
    log.run("python3", "-m", "support.releases", environment=environment, seconds=BUILD_SECONDS)
    return Result()


def tests(log: Log) -> Result:
    return swift_result(log.run(TESTS, "--testing-library", "swift-testing", expected=None), log.exit_code)


def sanitized(sanitizer: str, targets: str) -> Callable[[Log], Result]:
    """Runs tests with a sanitizer; nothing but what they need is built with it."""

    def check(log: Log) -> Result:
        output = log.run(
            *("swift", "test", "--sanitize", sanitizer, "--scratch-path", f".build/{sanitizer}", *PLAIN),
            environment={"DAYBOOK_TESTS": targets, "ASAN_OPTIONS": "detect_leaks=0"},
            seconds=BUILD_SECONDS,
            expected=None,
        )
        return swift_result(output, log.exit_code)

    return check


def seeds(count: int, covers: bool, *mode: str) -> Callable[[Log], Result]:
    """Two checks: the first seeds, and those of this round."""

    def check(log: Log) -> Result:
        coverage = ["--coverage"] if covers else []
        for first in (1, 10_000_000 + sample_begin(count)):
            output = log.run(
                *(SIMULATOR, "--seeds", str(count), "--from", str(first), *coverage, *mode),
                seconds=14_400,
                expected=None,
            )
            counts = matched(SEED_COUNTS, output, f"how many seeds ran from {first}")
            log.note(f"from {first}: {counts[0]}")
            if int(counts[1]) != count or int(counts[5]) or log.exit_code:
                raise Failed(f"seeds from {first} -- {counts[0]}")
            if "never reached" in output:
                raise Failed(f"seeds from {first} -- a rare situation was never reached")
        return Result(2)

    return check


def crash_points(amounts: Amounts) -> Callable[[Log], Result]:
    def check(log: Log) -> Result:
        scripts = amounts.crash_scripts
        output = log.run(
            *(SIMULATOR, "--crash-points", str(scripts), "--from", str(1 + sample_begin(scripts))),
            seconds=7200,
            expected=None,
        )
        counts = matched(CRASH_COUNTS, output, "its counts")
        states, recoveries, violations = map(int, counts.groups())
        if states < 300 * scripts or recoveries < 30 * scripts or violations or log.exit_code:
            raise Failed(counts[0])
        log.note(counts[0])
        return PASSED

    return check


def model_check(amounts: Amounts) -> Callable[[Log], Result]:
    def check(log: Log) -> Result:
        output = log.run(SIMULATOR, "--model-check", "--states", str(amounts.model_states), seconds=7200)
        counts = matched(MODEL_COUNTS, output, "how many states it saw")
        if int(counts[1]) < amounts.model_states * 0.9:
            raise Failed(f"only {counts[1]} states")
        return PASSED

    return check


def bug_zoo(log: Log) -> Result:
    output = log.run("tools/bug_zoo.py", SIMULATOR, seconds=7200, expected=None)
    planted, found = map(int, matched(ZOO_COUNTS, output, "how many bugs are found").groups())
    missed = re.findall(r"^(\S+?) *NOT FOUND", output, re.MULTILINE)
    if planted < 40 or found + len(missed) != planted:
        raise Failed(f"{found} of {planted} planted bugs are found")
    return Result(found, tuple(f"{name} -- the planted bug is not found" for name in missed))
