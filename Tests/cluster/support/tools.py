"""Runs linters, builds and other programs of the tree for a test."""

import re
import subprocess

from support.harness import ROOT
from support.program import Environment, with_variables


def attempt(*words: str, environment: Environment | None = None) -> subprocess.CompletedProcess[str]:
    """`stdout` has both output streams. They are printed too, so that a failure shows them whole."""
    done = subprocess.run(
        words,
        cwd=ROOT,
        env=with_variables(environment),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    print(done.stdout)
    return done


def run_tool(*words: str, environment: Environment | None = None) -> str:
    """The output of a command that must succeed."""
    __tracebackhide__ = True
    done = attempt(*words, environment=environment)
    if done.returncode != 0:
        last = done.stdout.strip().rpartition("\n")[2]
        raise AssertionError(f"{' '.join(words[:2])} exited with {done.returncode}: {last}")
    return done.stdout


def numbers(pattern: str, output: str) -> list[int]:
    """The groups of the last line that matches."""
    found = list(re.finditer(f"^{pattern}$", output, re.MULTILINE))
    assert found, f"no line of the output matches {pattern}"
    return [int(group) for group in found[-1].groups()]
