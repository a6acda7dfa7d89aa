"""The smoke set runs on the quick build, so that a contributor needs only one build."""

import functools
import os

import pytest


@pytest.fixture(scope="session")
def release_build():
    """Overrides the fixture that builds the release."""


@pytest.fixture(scope="class")
def start_cluster(request, start_cluster):
    if "DAYBOOK_TEST_BINARY" in os.environ:
        return start_cluster
    return functools.partial(start_cluster, binary=str(request.getfixturevalue("test_build") / "daybook"))
