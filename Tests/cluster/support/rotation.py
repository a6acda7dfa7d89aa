"""The slow test files that take turns in CI, whose time is limited (docs/testing.md)."""

from pathlib import Path

from support.harness import ROOT

CLUSTER = Path(ROOT, "Tests", "cluster")
# Each rotating file runs once in this many rounds.
PERIOD = 3
# The areas storage, replication, retention, proofs, access and upgrades never rotate.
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
)


def resting_files(round_number: int) -> set[Path]:
    """The files that do not run in that round."""
    files = [file for pattern in PATTERNS for file in sorted(CLUSTER.glob(pattern))]
    return {file for number, file in enumerate(files) if (number + round_number) % PERIOD}
