"""Costly inputs of the tests of packages, made once for all workers."""

from pathlib import Path

import pytest
from support.harness import ROOT, require
from support.machine import require_namespaces
from support.packaging import Packages, output
from support.releases import PREVIOUS


@pytest.fixture(scope="session")
def packages(release_build, tmp_path_factory, worker_id):
    own = tmp_path_factory.getbasetemp()
    return Packages((own if worker_id == "master" else own.parent) / "packages")


@pytest.fixture(scope="session")
def base_system():
    """The directory of a new Debian. Tests leave it unchanged."""
    require_namespaces("--mount", "--net")
    for program in ("mmdebstrap", "systemd-nspawn", "ip", "pgrep"):
        require(program)
    return Path(output(Path(ROOT, "tools", "base-system")))


@pytest.fixture(scope="session")
def upgraded_release(pytestconfig):
    """The release that hosts are upgraded from. 0.4.0 is the last one without invitations and default backups."""
    return "0.4.0" if pytestconfig.getoption("long") else PREVIOUS.version
