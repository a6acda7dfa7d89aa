"""The slow test files and the recorded stores that take turns in CI, whose time is limited (docs/testing.md)."""

from pathlib import Path

import pytest

from support.amounts import ROUND
from support.harness import ROOT
from support.releases import PREVIOUS, RELEASES, Release

CLUSTER = Path(ROOT, "Tests", "cluster")
# Each rotating file runs once in this many rounds.
PERIOD = 3
# No file of the areas storage, replication, retention, proofs, access and upgrades rotates.
PATTERNS = (
    "console/test_console_*.py",
    "hosts/test_cluster_guide.py",
    "hosts/test_packaged_backups.py",
    "hosts/test_fresh_debian.py",
    "hosts/test_monitoring.py",
    "hosts/test_invitations.py",
    "reading/test_clickhouse.py",
    "gateway/test_request_sweep.py",
    "alerts/test_pagerduty.py",
    "commands/test_bad_arguments.py",
    "gateway/test_slow_uploads.py",
    "sources/test_collect_sftp.py",
    "gateway/test_conformance.py",
    "hosts/test_gateway_host.py",
    "hosts/test_returning_hosts.py",
    "containers/test_bucket.py",
)


def resting_files(round_number: int) -> set[Path]:
    """The files that do not run in that round."""
    files = [file for pattern in PATTERNS for file in sorted(CLUSTER.glob(pattern))]
    return {file for number, file in enumerate(files) if (number + round_number) % PERIOD}


def sample_marks(release: Release) -> list[pytest.MarkDecorator]:
    """Without --long, tests of recorded stores take the previous release's, and another one in each round."""
    older = RELEASES[ROUND % (len(RELEASES) - 1)]
    return [] if release in (older, PREVIOUS) else [pytest.mark.long_only]
