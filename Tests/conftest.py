"""What all Python tests share: options, and which tests run in which order (docs/testing.md)."""

import collections
import contextlib
import math
import os
import signal
import subprocess
import zlib
from pathlib import Path

import pytest

pytest.register_assert_rewrite("support")

from checks import BUDGET_MINUTES
from checks.costs import recorded_costs
from support.amounts import ROUND, SAMPLE, Run, long_amounts
from support.harness import ROOT
from support.rotation import resting_files

CPU_AT_SETUP = pytest.StashKey[float]()
worker_pids: list[int] = []


def pytest_addoption(parser):
    parser.addoption("--long", action="store_true", help="run every check, at full size")
    parser.addoption("--minutes", type=int, default=BUDGET_MINUTES, help="the budget for the timers of --long")
    parser.addoption("--rotate", action="store_true", help="run only this round's quarter of the slow files")
    parser.addoption("--no-build", action="store_true", help="take what is built")
    parser.addoption("--pictures", type=Path, metavar="DIR", help="save pictures of the console's screens")


def pytest_configure():
    """Treats `kill` and a closed terminal like Ctrl-C, so that fixtures stop their servers."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    # nohup ignores this signal.
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.default_int_handler)


def pytest_sessionstart(session):
    Run.is_sample = not session.config.getoption("long")


def cpu_seconds():
    """The CPU time of this worker, and of the processes that it has waited for."""
    return sum(os.times()[:4])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    item.stash[CPU_AT_SETUP] = cpu_seconds()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item):
    """A server's CPU time counts for the test at whose end it stops."""
    try:
        return (yield)
    finally:
        item.user_properties.append(("cpu", round(cpu_seconds() - item.stash[CPU_AT_SETUP], 2)))


def pytest_xdist_newgateway(gateway):
    """Gives each worker a session, as each server has. Otherwise all workers together would get as much
    processor time as one server."""
    worker_pids.append(gateway.remote_exec("import os; os.setsid(); channel.send(os.getpid())").receive())


def pytest_keyboard_interrupt():
    """The terminal's Ctrl-C does not reach other sessions."""
    for pid in worker_pids:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGINT)


def build(config, *arguments):
    """Runs tools/build, with its progress and errors on the terminal."""
    if config.getoption("no_build"):
        return
    with config.pluginmanager.getplugin("capturemanager").global_and_fixture_disabled():
        subprocess.run([Path(ROOT, "tools", "build"), *arguments], check=True)


@pytest.fixture(scope="session")
def test_build(pytestconfig):
    """The folder of the quick build with its tests, built from the tree as it is."""
    build(pytestconfig, "--tests")
    return Path(ROOT, ".build", "quick", "debug")


@pytest.fixture(scope="session")
def release_build(pytestconfig):
    """Builds the program from the tree as it is, unless DAYBOOK_TEST_BINARY names another."""
    if "DAYBOOK_TEST_BINARY" not in os.environ:
        build(pytestconfig, "daybook", "bench", "parse-requests")


@pytest.fixture(scope="session")
def simulator(pytestconfig):
    """The optimized simulator, which has no planted bugs."""
    build(pytestconfig, "simulate")
    return f"{ROOT}/.build/release/simulate"


@pytest.fixture(scope="session")
def planted_simulator(pytestconfig, request):
    """The simulator with the planted bugs. It is optimized only for the long checks."""
    if not pytestconfig.getoption("long"):
        return str(request.getfixturevalue("test_build") / "simulate")
    build(pytestconfig, "--planted")
    return f"{ROOT}/.build/planted/release/simulate"


@pytest.fixture(scope="session")
def amounts(pytestconfig):
    return long_amounts(pytestconfig.getoption("minutes")) if pytestconfig.getoption("long") else SAMPLE


def with_earlier_steps(session, items):
    """The tests of a class are steps that build on each other, so each needs all those before it."""
    chosen = {}
    steps = {}
    for item in items:
        scenario = item.getparent(pytest.Class)
        if scenario and scenario not in steps:
            steps[scenario] = (step for step in session.genitems(scenario))
        while scenario and item.nodeid not in chosen:
            step = next(steps[scenario])
            chosen[step.nodeid] = step
        chosen[item.nodeid] = item
    return list(chosen.values())


def mark_samples(items):
    """Leaves the cases of `one_in` tests to the long checks, except those whose turn it is in this round."""
    counts = collections.Counter()
    for item in items:
        if marker := item.get_closest_marker("one_in"):
            counts[item.function] += 1
            # The offset spreads tests with a single case over the rounds.
            offset = zlib.crc32(item.originalname.encode())
            if (counts[item.function] + offset + ROUND) % marker.args[0]:
                item.add_marker("long_only")


def deselect(config, items, is_left_out):
    config.hook.pytest_deselected(items=[item for item in items if is_left_out(item)])
    items[:] = [item for item in items if not is_left_out(item)]


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(session, config, items):
    mark_samples(items)
    if not config.getoption("long"):
        deselect(config, items, lambda item: item.get_closest_marker("long_only"))
    if config.getoption("rotate"):
        resting = resting_files(ROUND)
        deselect(config, items, lambda item: item.path in resting)
    result = yield
    # The slowest files, and those without a record, start first, so that none of them runs alone at the end.
    seconds = {Path(ROOT, file): cost.elapsed_seconds for file, cost in recorded_costs().items()}
    items[:] = sorted(with_earlier_steps(session, items), key=lambda item: -seconds.get(item.path, math.inf))
    return result
