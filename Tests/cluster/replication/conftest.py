import pytest
from support.load import Load


@pytest.fixture(scope="class")
def load(cluster):
    """Clients that post from the first test that asks for them until `load.stop()`."""
    with Load(cluster.port, cluster.token, "load") as clients:
        yield clients
