"""Fixtures of the tests of real servers. A test function gets its own; the tests of a class share theirs."""

import contextlib
import itertools
import os
import random
import shutil
import tempfile
from pathlib import Path

import pytest
from support import ports
from support.cluster import Cluster
from support.harness import SEED

SHOWN_LOG_LINES = 25
# The scratch directories of the running test.
directories: list[Path] = []


@pytest.fixture(scope="module", autouse=True)
def isolation(release_build):
    """Keeps a developer's own settings from the tests, and one file's variables and ports from the next."""
    before = dict(os.environ)
    for name in before:
        if name.startswith("DAYBOOK_") and not name.startswith("DAYBOOK_TEST_"):
            del os.environ[name]
    yield
    os.environ.clear()
    os.environ.update(before)
    ports.release()


@pytest.fixture(scope="class")
def scratch(request):
    """An empty directory. It stays if a test that used it fails."""
    directory = Path(tempfile.mkdtemp(prefix="daybook-"))
    directories.append(directory)
    failures = request.session.testsfailed
    yield directory
    directories.remove(directory)
    if request.session.testsfailed == failures:
        shutil.rmtree(directory)


@pytest.fixture(scope="class")
def start_cluster(scratch):
    """Starts a cluster in a new directory below `scratch`. `kind` is `Cluster` or a subclass."""
    numbers = itertools.count(1)
    with contextlib.ExitStack() as clusters:

        def start(kind=Cluster, **options):
            return clusters.enter_context(kind(scratch / f"cluster-{next(numbers)}", **options))

        yield start


@pytest.fixture(scope="class")
def cluster(request, start_cluster):
    """Three nodes and a gateway, or what the closest `@pytest.mark.cluster(OPTIONS)` asks for."""
    marker = request.node.get_closest_marker("cluster")
    return start_cluster(**marker.kwargs if marker else {})


@pytest.fixture(scope="class")
def server(request, start_cluster):
    """One `daybook serve`, with the options of `@pytest.mark.cluster`. It must be healthy at the end."""
    marker = request.node.get_closest_marker("cluster")
    started = start_cluster(**{**(marker.kwargs if marker else {}), "serve": True})
    yield started
    started.assert_healthy()


@pytest.fixture(scope="class")
def rng():
    return random.Random(SEED)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Adds the end of each server's log to a failure."""
    report = yield
    if report.failed:
        for log in (log for directory in directories for log in sorted(directory.glob("*/logs/*.log"))):
            lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
            report.sections.append((str(log), "\n".join(line[:300] for line in lines[-SHOWN_LOG_LINES:])))
    return report
