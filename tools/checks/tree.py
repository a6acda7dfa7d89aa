"""Checks of the source tree: setup, formatters, linters, and the tests of the tools themselves."""

import shutil
import tempfile
from pathlib import Path

from checks.log import ROOT, Failed, Log
from checks.results import PASSED, Result, failed, skipped, unittest_result

CONSOLE = "Sources/Front/CConsole/files"


def is_installed(program: str) -> bool:
    return shutil.which(ROOT / program if "/" in program else program) is not None


def passes(log: Log, program: str, *arguments: str) -> Result:
    """One check by a program's exit code; skipped without the program."""
    name = " ".join([Path(program).name, *arguments[:1]])
    if not is_installed(program):
        return skipped(name, f"{program} is not installed")
    log.run(program, *arguments, expected=None)
    return failed(f"{name} ended with {log.exit_code}") if log.exit_code else PASSED


def setup(log: Log) -> Result:
    """The only step that installs. It names what it cannot install."""
    for line in log.run("tools/setup", "--checks").splitlines():
        if line.startswith("tools/setup: "):
            log.note(line)
    return Result()


def formatted(log: Log) -> Result:
    paths = ("Sources", "Tests", "tools", "Package.swift")
    if log.run("swift", "format", "lint", "--strict", "-r", *paths).strip():
        raise Failed("swift format has remarks")
    return PASSED


def tidy(log: Log) -> Result:
    return passes(log, "tools/tidy", "--self-test") + passes(log, "tools/tidy")


def python(log: Log) -> Result:
    return passes(log, ".venv/bin/ruff", "check") + passes(log, ".venv/bin/mypy")


def javascript(log: Log) -> Result:
    result = passes(log, ".venv/bin/oxlint", CONSOLE, "--deny", "correctness")
    result += passes(log, "tsc", "--project", "tools/checks/tsconfig.json")
    # ESLint runs on the node that was installed with it.
    prefix = ROOT / ".build" / "eslint"
    log.environment |= {"CONDA_PREFIX": str(prefix), "PATH": f"{prefix}/bin:{log.environment['PATH']}"}
    rules = "tools/checks/eslint.config.mjs"
    return result + passes(log, ".build/eslint/bin/eslint", CONSOLE, "--config", rules)


def units(log: Log) -> Result:
    """The systemd units are well-formed and confined."""
    if not is_installed("systemd-analyze"):
        return skipped("the systemd units", "systemd-analyze is not installed")
    files = sorted((ROOT / "cluster" / "systemd").glob("*.service"))
    with tempfile.TemporaryDirectory() as copies:
        for file in files:
            # The program need not be installed where the units are checked.
            copy = Path(copies, file.name)
            copy.write_text(file.read_text().replace("/usr/bin/daybook", "/bin/true"))
            if log.run("systemd-analyze", "verify", str(copy)).strip():
                raise Failed(f"systemd has remarks about {file.name}")
            log.run("systemd-analyze", "security", "--offline=true", "--threshold=20", str(copy))
    return Result(len(files))


def tools(log: Log) -> Result:
    output = log.run(
        *("python3", "-m", "unittest", "discover", "--verbose", "--buffer", "-s", "Tests/tools"),
        environment={"PYTHONPATH": "tools:tools/bench:Tests/cluster"},
        expected=None,
    )
    return unittest_result(output, log.exit_code)
