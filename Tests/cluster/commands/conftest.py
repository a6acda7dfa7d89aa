import pytest
from support.sandbox import Sandbox


@pytest.fixture(scope="class")
def box():
    with Sandbox() as sandbox:
        yield sandbox
