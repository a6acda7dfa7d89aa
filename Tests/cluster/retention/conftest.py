"""Stores of release 0.2.0, and a gateway that delivers to a webhook."""

import contextlib
import shutil
import subprocess

import pytest
from support.receivers import SECRET, Receiver
from support.releases import BY_VERSION
from support.stores import RecordedStore

RULES_3 = BY_VERSION["0.2.0"].recording
# Of the cluster's block of ports, one that no member uses.
HOOK_OFFSET = 10


@pytest.fixture
def old_store(start_cluster):
    """The recorded store of release 0.2.0, served."""
    return start_cluster(RecordedStore, release=RULES_3)


@pytest.fixture
def aged_store(cluster):
    """Stops `cluster`, gives it the recorded store of release 0.2.0, and lets ten years pass."""
    cluster.kill()
    shutil.rmtree(cluster.data())
    archive = RULES_3 / "store.tar.xz"
    subprocess.run(["tar", "--no-same-owner", "-xf", archive, "-C", cluster.directory, "data"], check=True)
    (cluster.directory / "data").rename(cluster.data())
    cluster.admin_token = cluster.admin_token_file.read_text().strip()
    cluster.advance(3_650)


@pytest.fixture(scope="class")
def hook_url(cluster):
    """Nothing listens there until `start_hook`."""
    return f"http://127.0.0.1:{cluster.port + HOOK_OFFSET}"


@pytest.fixture(scope="class")
def start_hook(cluster, scratch):
    """Starts a receiver at `hook_url`, and gateway b, which alone has the secret of the sink `hook`."""
    with contextlib.ExitStack() as stack:

        def start(reading):
            secrets = scratch / "secrets"
            secrets.mkdir(mode=0o700)
            (secrets / "hook").write_text(f"127.0.0.1\n{SECRET}\n")
            hook = Receiver(cluster.port + HOOK_OFFSET, reading)
            hook.start()
            stack.callback(hook.stop)
            cluster.restart("b", "--sink-secrets", secrets, "--sink-allow", "127.0.0.1")
            return hook

        yield start
