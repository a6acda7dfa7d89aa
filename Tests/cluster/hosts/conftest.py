"""Costly inputs of the tests of packages, made once."""

import subprocess
import tempfile
from pathlib import Path

import pytest
from support.harness import require
from support.machine import require_namespaces, run_in
from support.packaging import Packages


@pytest.fixture(scope="session")
def packages():
    with tempfile.TemporaryDirectory(prefix="daybook-package-") as directory:
        yield Packages(Path(directory, "packages"))


@pytest.fixture(scope="session")
def fresh_debian():
    """The directory of a new system. Tests leave it unchanged."""
    require_namespaces("--mount")
    command = [require("mmdebstrap"), "--quiet", "--variant=minbase", "--include=systemd-sysv", "bookworm"]
    with tempfile.TemporaryDirectory(prefix="daybook-debian-") as directory:
        place = f"{directory}/debian"
        # Its mounts must be gone before the directory is removed, also after a failure.
        subprocess.run(["unshare", "--mount", *command, place], check=True)
        run_in(place, "apt-get", "update")
        yield place
