"""The main function of scripts whose checks are plain functions."""

import sys
from collections.abc import Callable, Iterable

from support.harness import Suite


def run_checks(checks: Iterable[Callable[[], None]]) -> int:
    """Runs the checks that the command line names, or all, each under its docstring. Returns the exit code."""
    suite: Suite = Suite()
    for check in checks:
        if check.__name__ in sys.argv[1:] or not sys.argv[1:]:
            with suite.check(check.__doc__):
                check()
    return int(suite.finish())
