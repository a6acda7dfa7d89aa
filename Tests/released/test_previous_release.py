"""The previous release's own tests of commands and HTTP, taken from git, pass with the new program."""

import os
import shlex
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import pytest
from checks import WORKERS
from checks.sessions import started
from checks.totals import Totals
from support import releases
from support.harness import BINARY, ROOT

DIFFERENCES = tomllib.loads(Path(__file__).with_name("differences.toml").read_text()).get("difference", [])
KINDS = ("wording", "added member", "corrected fault", "announced break")
# Paths below the release's Tests/cluster. Without --long, only these run.
SAMPLE = ("gateway/test_strict.py", "commands/test_selecting.py")
# With --long, all others run. These test the release's own pages, packages and tools, or older releases.
LEFT_OUT = (
    *("benchmarks", "console", "smoke", "upgrades", "gateway/test_conformance.py"),
    *("hosts/test_cluster_guide.py", "hosts/test_fresh_debian.py", "hosts/test_invitations.py"),
    *("hosts/test_package.py", "hosts/test_package_tool.py", "hosts/test_packaged_backups.py"),
    *("hosts/test_host_recipes.py", "hosts/test_joined_upgrade.py", "hosts/test_other_systems.py"),
    *("hosts/test_rehearsal.py", "hosts/test_shared_name.py", "backup/test_recovery.py"),
    *("hosts/test_gateway_host.py", "hosts/test_returning_hosts.py", "containers/test_compose.py"),
)
# This test looks up a line of the new program in the release's sources.
READS_SOURCES = "test_a_trap_leaves_one_log_line_with_its_source_line"


def apply_difference(tree, *, file, old, new, kind, reason):
    assert kind in KINDS, f"{file}: any difference but {', '.join(KINDS)} is a break"
    assert reason.strip(), f"{file}: a difference needs a reason"
    text = (tree / file).read_text()
    assert text.count(old) == 1, f"{file} has {old!r} {text.count(old)} times, not once"
    (tree / file).write_text(text.replace(old, new))


@pytest.fixture(scope="module")
def tree(release_build):
    """The release's files, with this clone's installed tools. Without Package.swift, they cannot start a build."""
    with tempfile.TemporaryDirectory(prefix="daybook-release-") as directory:
        root = Path(directory)
        # Some tests run commands as other users.
        root.chmod(0o755)
        releases.unpack(releases.PREVIOUS, root, ":!Package.swift")
        for name in (".build", ".venv"):
            (root / name).symlink_to(Path(ROOT, name))
        for difference in DIFFERENCES:
            apply_difference(root, **difference)
        yield root


def run_tests(tree, program, *arguments):
    report = tree / "report.xml"
    report.unlink(missing_ok=True)
    command = [sys.executable, "-m", "pytest", "--quiet", "--no-build", f"--junit-xml={report}", *arguments]
    # With neither history nor cached builds, the tests that need a still older release skip themselves.
    environment = {**os.environ, "DAYBOOK_TEST_BINARY": str(program), "XDG_CACHE_HOME": str(tree / "cache")}
    totals = Totals(allows_skips=True)
    with started(command, env=environment, cwd=tree / "Tests/cluster", stderr=subprocess.STDOUT) as tests:
        totals.add_pytest_run(report, tests.wait())
    return totals


def test_the_releases_tests_pass(tree, pytestconfig, record_property):
    everything = (f"-n{WORKERS}", "-k", f"not {READS_SOURCES}", *(f"--ignore={path}" for path in LEFT_OUT))
    named = os.environ.get("DAYBOOK_TEST_RELEASED_FILES", "").split()
    totals = run_tests(tree, BINARY, *(named or (everything if pytestconfig.getoption("long") else SAMPLE)))
    if totals.failures:
        heading = f"tests of {releases.PREVIOUS.version} fail: fix the program, or see Tests/released/differences.toml"
        pytest.fail("\n".join([heading, *totals.failures]), pytrace=False)
    if skips := [skip for skip in totals.skips if releases.NO_HISTORY not in skip]:
        pytest.skip(f"{totals.passed} passed, but {len(skips)} could not run, such as {skips[0]}")
    record_property("checks", totals.passed)


def test_a_changed_exit_code_is_found(tree, tmp_path):
    broken = tmp_path / "daybook"
    broken.write_text(f'#!/bin/sh\n{shlex.quote(BINARY)} "$@"\nexit 0\n')
    broken.chmod(0o755)
    selection = ("commands/test_demo.py", "-k", "port_is_in_use")
    [failure] = run_tests(tree, broken, *selection).failures
    assert failure.endswith("assert 0 != 0")


@pytest.mark.parametrize(
    ("change", "complaint"),
    [({"kind": "exit code"}, "is a break"), ({"reason": ""}, "a reason"), ({"old": "c"}, "0 times"), ({"old": "b"}, "2 times")],
)
def test_a_difference_needs_a_kind_a_reason_and_one_place(tmp_path, change, complaint):
    (tmp_path / "test.py").write_text("a b b")
    difference = {"file": "test.py", "old": "a", "new": "z", "kind": "wording", "reason": "Clearer."}
    with pytest.raises(AssertionError, match=complaint):
        apply_difference(tmp_path, **difference | change)
    apply_difference(tmp_path, **difference)
    assert (tmp_path / "test.py").read_text() == "z b b"
