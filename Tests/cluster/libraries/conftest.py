"""Fixtures of the tests of both client libraries."""

import contextlib
import itertools

import pytest
from support.cluster import USUAL_TOKEN
from support.faulty_proxy import FaultyProxy
from support.library_drivers import LANGUAGES, Driver


@pytest.fixture(params=LANGUAGES)
def language(request):
    return request.param


@pytest.fixture
def host(start_cluster):
    """One `daybook serve` with an application's token."""
    return start_cluster(serve=True, token_flags=USUAL_TOKEN)


@pytest.fixture
def proxy(host):
    with FaultyProxy(host.port) as started:
        yield started


@pytest.fixture
def start_driver(host, proxy):
    """Starts a driver whose client reaches `host` through `proxy`. `settings` are the client's arguments."""
    numbers = itertools.count(1)
    variables = {"DAYBOOK_TO": proxy.url, "DAYBOOK_TOKEN": host.token}
    with contextlib.ExitStack() as drivers:

        def start(language, **settings):
            log = host.directory / "logs" / f"{language}-{next(numbers)}.log"
            driver = drivers.enter_context(Driver(language, variables, log))
            driver.call("open", **settings)
            return driver

        yield start
