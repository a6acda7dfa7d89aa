"""Checks with real processes: the test scripts and the drills."""

import re
from collections.abc import Callable

from checks.amounts import Amounts, sample_begin
from checks.log import ROOT, Failed, Log, matched
from checks.results import PASSED, Result, script_result, skipped

# Part of every sample: no other scenario has distant lines.
CONSTANT_DRILL = "three-sites"
DRILL_COUNTS = re.compile(
    r"^(\d+) scenarios, \d+ seconds, (\d+) events acknowledged, (\d+) lost, (\d+) duplicated, "
    r"(\d+) reordered, (\d+) altered(?:; (\d+) skipped)?$",
    re.MULTILINE,
)
DRILL_OBSTACLE = re.compile(r"^tools/drill: (missing .*|no network namespaces .*)$", re.MULTILINE)
FAILOVER_LINE = re.compile(r"^ *without service in (\d+) rounds: .*$", re.MULTILINE)
MISSING_MODULE = re.compile(r"^ModuleNotFoundError: .*|: no \S+; run it as .*", re.MULTILINE)


def script(path: str, *arguments: str, seconds: int = 1800) -> Callable[[Log], Result]:
    """A Python program that counts its own checks."""

    def check(log: Log) -> Result:
        has_packages = (ROOT / ".venv" / "requirements.txt").exists()
        python = ".venv/bin/python" if has_packages else "python3"
        output = log.run(python, path, *arguments, seconds=seconds, expected=None)
        if not has_packages and log.exit_code and MISSING_MODULE.search(output):
            return skipped(path, "the packages of tools/requirements.txt are not installed")
        return script_result(output, log.exit_code)

    return check


def run_drills(log: Log, names: list[str], seconds: int, is_timed: bool) -> Result:
    """Runs scenarios in network namespaces, each as one check."""
    result = Result()
    for name in names:
        flags = [] if is_timed else ["--untimed"]
        output = log.run("tools/drill", "--scenario", name, "--seconds", str(seconds), *flags, expected=None)
        if obstacle := DRILL_OBSTACLE.search(output):
            result += skipped(name, obstacle[1])
            continue
        counts = matched(DRILL_COUNTS, output, f"what became of the events of {name}")
        log.note(f"{name}: {counts[0]}")
        _, events, *broken, _ = (int(count or 0) for count in counts.groups())
        if any(broken) or not events or log.exit_code:
            result += Result(failures=(f"{name} -- a promise was broken",))
        else:
            result += PASSED
    return result


def drill(amounts: Amounts) -> Callable[[Log], Result]:
    def check(log: Log) -> Result:
        log.run("tools/drill", "--self-test")
        names = sorted(path.stem for path in (ROOT / "cluster" / "scenarios").glob("*.txt"))
        if amounts.drills:
            names.remove(CONSTANT_DRILL)
            begin = sample_begin(amounts.drills - 1, len(names))
            names = [CONSTANT_DRILL, *(names + names)[begin : begin + amounts.drills - 1]]
        return PASSED + run_drills(log, names, amounts.drill_seconds, amounts.is_timed)

    return check


def drill_failover(log: Log) -> Result:
    """Thirty leaders killed or their disks hung, one after the other, and the time without service."""
    result = run_drills(log, ["failover"], 95, is_timed=True)
    if result.passed:
        rounds = matched(FAILOVER_LINE, log.text(), "how long nobody led")
        log.note(rounds[0].strip())
        if int(rounds[1]) < 30:
            raise Failed("fewer than 30 rounds")
    return result
