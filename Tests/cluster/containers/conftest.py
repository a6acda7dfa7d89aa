"""A Docker engine for each test or class, with the image of tools/package."""

import pytest
from support.containers import Compose
from support.engine import Engine, require_engine
from support.packaging import Packages

running: list[Engine] = []


@pytest.fixture(scope="session")
def image(release_build, tmp_path_factory, worker_id):
    """The archive. The area `hosts` uses the same directory, so the packages are made once."""
    require_engine()
    own = tmp_path_factory.getbasetemp()
    return Packages((own if worker_id == "master" else own.parent) / "packages").image


@pytest.fixture(scope="class")
def empty_engine(scratch):
    with Engine(scratch / "engine") as engine:
        running.append(engine)
        yield engine
        running.remove(engine)


@pytest.fixture(scope="class")
def engine(image, empty_engine):
    empty_engine.load(image)
    return empty_engine


@pytest.fixture(scope="class")
def compose(engine, scratch):
    return Compose(engine, scratch / "source")


def pytest_runtest_makereport(call):
    """Runs before the logs are added to a failure's report."""
    if call.excinfo:
        for engine in running:
            engine.save_logs()
