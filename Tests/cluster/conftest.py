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
# These areas test what reaches a disk. The others keep their files in memory, because the flushes of many
# servers on one disk wait for each other.
AREAS_ON_DISK = ("hosts", "replication", "smoke", "storage")
# A container reports a volume in memory as a problem, and this file expects none.
FILES_ON_DISK = ("test_bucket.py",)
MEMORY = Path("/dev/shm")
MEMORY_BYTES_NEEDED = 8 * 2**30
# The scratch directories of the running test, and those of them that no fixture needs any more.
directories: list[Path] = []
released: list[Path] = []
# The scratch directories of failed tests.
kept: set[Path] = set()


def can_use_memory():
    return (
        "TMPDIR" not in os.environ
        and os.access(MEMORY, os.W_OK)
        and not os.statvfs(MEMORY).f_flag & os.ST_NOEXEC
        and shutil.disk_usage(MEMORY).free >= MEMORY_BYTES_NEEDED
    )


@pytest.fixture(scope="module", autouse=True)
def isolation(request, release_build):
    """Keeps a developer's own settings from the tests, and one file's variables and ports from the next."""
    needs_disk = request.path.parent.name in AREAS_ON_DISK or request.path.name in FILES_ON_DISK
    needs_disk = needs_disk or request.config.getoption("long")
    if not needs_disk and can_use_memory():
        tempfile.tempdir = str(MEMORY)
    before = dict(os.environ)
    for name in before:
        if name.startswith(("DAYBOOK_", "AWS_")) and not name.startswith("DAYBOOK_TEST_"):
            del os.environ[name]
    yield
    os.environ.clear()
    os.environ.update(before)
    ports.release()
    tempfile.tempdir = None


@pytest.fixture(scope="class")
def scratch():
    """An empty directory. It stays if a test that used it fails."""
    directory = Path(tempfile.mkdtemp(prefix="daybook-"))
    directories.append(directory)
    yield directory
    # A failure during teardown is reported only after this fixture has ended.
    released.append(directory)


def remove_released_directories():
    while released:
        directory = released.pop()
        directories.remove(directory)
        if directory not in kept:
            shutil.rmtree(directory, ignore_errors=True)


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
        kept.update(directories)
        for log in (log for directory in directories for log in sorted(directory.glob("*/logs/*.log"))):
            lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
            report.sections.append((str(log), "\n".join(line[:300] for line in lines[-SHOWN_LOG_LINES:])))
    remove_released_directories()
    return report


def pytest_unconfigure():
    """After Ctrl-C, fixtures end without a report."""
    remove_released_directories()
