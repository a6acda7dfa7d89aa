import resource

import pytest


@pytest.fixture(scope="class")
def many_files():
    """Lets the test, and what it starts meanwhile, open as many files as the system allows."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (before[1], before[1]))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, before)
