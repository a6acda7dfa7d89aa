"""Fixtures of the tests of imports and of FileMaker's scripts."""

import pytest
from support.filemaker_site import prepare
from support.sandbox import Sandbox


@pytest.fixture(scope="class")
def box():
    """A sandbox with a running server."""
    with Sandbox() as sandbox, sandbox.serving(sandbox.root / "data"):
        yield sandbox


@pytest.fixture(scope="class")
def gateway(server):
    """`server` with the users and the token of a FileMaker file."""
    return prepare(server)


@pytest.fixture
def append(server, tmp_path):
    """Imports a text from a file called `backup`."""

    def append(text, *flags, code=0):
        path = tmp_path / "backup"
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        return server.run("append", path, "--application", "planox2", *flags, code=code)

    return append
