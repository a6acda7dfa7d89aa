"""What tools/test counts as passed, failed and skipped, and which tests pytest runs."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from checks.costs import Cost, record_costs, recorded_costs
from checks.sessions import started
from checks.totals import Totals
from support import rotation
from support.amounts import long_amounts
from support.harness import HERE, ROOT, is_running, until
from support.swift_testing import passed_tests
from support.tools import attempt

OUTCOMES = """
import pytest
from support.harness import require

@pytest.fixture
def unhealthy():
    yield
    raise OSError("the disk is gone")

def test_good(): pass
def test_many(record_property): record_property("checks", 10)
def test_bad(): assert 1 == 2
def test_bad_at_the_end(unhealthy): pass
def test_absent(): require("no-such-program")
"""
STEPS = """
import pytest

def test_alone(): pass

class TestStory:
    def test_first(self): pass
    @pytest.mark.parametrize("turn", [1, 2])
    def test_second(self, turn): pass
    def test_third(self): pass

@pytest.mark.long_only
def test_hours(): pass
"""
EVIDENCE = """
import os, pytest, signal

@pytest.fixture
def logged(scratch):
    (scratch / "cluster" / "logs").mkdir(parents=True)
    (scratch / "cluster" / "logs" / "node.log").write_text("last " + "words")

@pytest.fixture
def unhealthy(logged):
    yield
    raise OSError

def test_good(logged): pass
def test_bad_at_the_end(unhealthy): pass
def test_killed(logged): os.kill(os.getpid(), signal.SIGTERM)
"""
INTERRUPTED = """
import os, pathlib, signal, time

def test_waiting(request):
    request.addfinalizer(pathlib.Path("cleaned").touch)
    assert os.getsid(0) == os.getpid()
    os.kill(os.getppid(), signal.SIGINT)
    time.sleep(600)
"""
BUSY_SERVER = """
import pytest, subprocess, sys

@pytest.fixture(scope="module")
def server():
    with subprocess.Popen([sys.executable, "-c", "import time\\nwhile time.process_time() < 0.3: pass"]):
        yield

def test_first(server): pass
def test_second(server): pass
"""
SWIFT = """
✔ Test "adds" passed after 0.001 seconds.
✘ Test "splits" recorded an issue at A.swift:3:5: Expectation failed
\x1b[91m✘\x1b[0m Test "splits" with 3 test cases failed after 0.002 seconds with 1 issue.
✘ Test run with 2 tests in 1 suite failed after 0.003 seconds with 1 issue.
"""


@pytest.fixture
def run_pytest(tmp_path):
    """Runs a file of tests under the tree's own settings."""
    shutil.copy(Path(ROOT, "pytest.ini"), tmp_path)
    (tmp_path / "Tests").mkdir()
    shutil.copy(Path(ROOT, "Tests", "conftest.py"), tmp_path / "Tests")

    def run(source, *arguments):
        (tmp_path / "Tests" / "test_sample.py").write_text(source)
        command = [sys.executable, "-m", "pytest", "-v", f"--override-ini=pythonpath={HERE} {ROOT}/tools", *arguments]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    return run


@pytest.fixture
def summary(run_pytest, tmp_path):
    def run(source, allows_skips=True):
        totals = Totals(allows_skips)
        totals.add_pytest_run(
            tmp_path / "report.xml", run_pytest(source, "--junit-xml=report.xml").returncode
        )
        return str(totals).splitlines()

    return run


def test_failures_and_skips_are_named_and_counted(summary):
    assert summary(OUTCOMES) == [
        "skipped: Tests/test_sample.py: test_absent -- no-such-program is not installed",
        "failed: Tests/test_sample.py: test_bad -- assert 1 == 2",
        'failed: Tests/test_sample.py: test_bad_at_the_end -- failed on teardown with "OSError: the disk is gone"',
        "11 passed, 2 failed, 1 skipped",
    ]


def test_an_interrupted_test_has_not_passed(summary):
    source = "def test_good(): pass\ndef test_hanging(): raise KeyboardInterrupt"
    assert summary(source) == ["failed: pytest exited with 2", "1 passed, 1 failed, 0 skipped"]


def test_ci_allows_no_skip(summary):
    assert summary(OUTCOMES, allows_skips=False)[-1] == "11 passed, 3 failed, 0 skipped"


@pytest.mark.parametrize(
    "source",
    ["", "import no_such_module", "import os\ndef test_exit(): os._exit(3)"],
    ids=["empty", "import", "exit"],
)
def test_a_run_that_stops_or_has_no_test_fails(summary, source):
    assert summary(source)[-2].startswith("failed: pytest exited with")


@pytest.mark.parametrize(
    ("selection", "expected"),
    [
        (("-k", "test_alone"), "alone"),
        (("-k", "second and 1"), "first second[1]"),
        (("Tests/test_sample.py::TestStory::test_third",), "first second[1] second[2] third"),
        (("-k", "test_first or test_hours"), "first"),
        (("--long", "-k", "test_hours"), "hours"),
        (("--long",), "alone first second[1] second[2] third hours"),
    ],
)
def test_a_step_runs_after_the_earlier_steps_of_its_class(run_pytest, selection, expected):
    lines = run_pytest(STEPS, *selection).stdout.splitlines()
    assert [
        line.split()[0].rpartition("::test_")[2] for line in lines if " PASSED" in line
    ] == expected.split()


def test_only_a_failed_test_leaves_its_files_and_shows_its_logs(run_pytest, tmp_path, monkeypatch):
    shutil.copy(Path(HERE, "conftest.py"), tmp_path / "conftest.py")
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    output = run_pytest(EVIDENCE, "--no-build").stdout
    [log] = tmp_path.glob("daybook-*/cluster/logs/node.log")
    assert str(log) in output
    assert "last words" in output


def test_ctrl_c_lets_a_worker_clean_up(run_pytest, tmp_path):
    assert run_pytest(INTERRUPTED, "-n1").returncode == pytest.ExitCode.INTERRUPTED
    assert (tmp_path / "cleaned").exists()


def test_long_tests_are_not_counted_as_selected(run_pytest):
    assert "/ 1 selected" in run_pytest(STEPS, "-k", "test_alone").stdout


def test_each_rotating_file_runs_once_in_a_period():
    rounds = [rotation.resting_files(number) for number in range(rotation.PERIOD)]
    assert {sum(file not in resting for resting in rounds) for file in rotation.rotating_files()} == {1}


@pytest.mark.parametrize("area", rotation.CORE_AREAS)
def test_no_file_of_a_core_area_rotates(area):
    files = set(rotation.CLUSTER.glob(f"{area}/test_*.py"))
    assert files
    assert files.isdisjoint(rotation.rotating_files())


def test_a_files_cost_includes_its_servers(run_pytest, tmp_path):
    totals = Totals(allows_skips=False)
    totals.add_pytest_run(tmp_path / "report.xml", run_pytest(BUSY_SERVER, "-n1", "--junit-xml=report.xml").returncode)
    assert list(totals.costs) == ["Tests/test_sample.py"]
    assert totals.costs["Tests/test_sample.py"].cpu_seconds >= 0.25


def test_the_record_keeps_files_that_did_not_run_and_drops_deleted_ones(tmp_path):
    record = tmp_path / "costs.txt"
    record.write_text("heading\n1 2 README.md\n3 4 deleted.py\n5 6 pytest.ini\n")
    record_costs({"pytest.ini": Cost(7, 8)}, record)
    assert recorded_costs(record) == {"README.md": Cost(1, 2), "pytest.ini": Cost(7, 8)}


def test_long_timers_follow_the_budget_and_counts_do_not():
    usual, doubled = vars(long_amounts(24)), vars(long_amounts(48))
    assert doubled == {name: value * 2 if name.endswith("_seconds") else value for name, value in usual.items()}


def test_only_long_checks_build_older_releases(run_pytest):
    source = "from support import releases\ndef test_old(): releases.program(releases.RELEASES[-2])"
    assert "mark tests that build older releases long_only" in run_pytest(source).stdout


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ("--long sink", "no area sink; there are access,"),
        ("fuzzing", "needs --long"),
        ("sinks --minutes 5", "needs --long"),
        ("--long --minutes 0", "a number from 1"),
        ("--long --rotate", "not allowed"),
        ("--long --record-costs", "cannot be combined"),
    ],
)
def test_a_wrong_command_line_runs_nothing(arguments, complaint):
    done = attempt(sys.executable, "tools/test", *arguments.split())
    assert done.returncode == 2 and complaint in done.stdout


@pytest.mark.parametrize("word", ["--optimised", "--prot", "start"])
def test_the_demo_refuses_an_unknown_argument_before_it_builds(word):
    done = attempt("tools/demo", "--port", "1", word, environment={"DAYBOOK_TEST_BINARY": "/bin/true"})
    assert done.returncode == 2 and f"unknown argument {word}" in done.stdout


def test_swift_tests_are_counted():
    assert passed_tests("✔ Test run with 12 tests in 2 suites passed after 0.1 seconds.") == 12


@pytest.mark.parametrize(
    ("output", "reason"),
    [
        (SWIFT, '^"splits"$'),
        ("A.swift:9: Fatal error: no\nmore", "A.swift:9"),
        ("✔ Test run with 0 tests passed after 0.1 seconds.", "0 tests"),
    ],
    ids=["failure", "trap", "none"],
)
def test_a_failure_of_swift_tests_is_named(output, reason):
    with pytest.raises(pytest.fail.Exception, match=reason):
        passed_tests(output)


def test_a_skipped_swift_test_is_a_skip():
    with pytest.raises(pytest.skip.Exception, match="no root"):
        passed_tests('➜ Test "mounts" skipped: "no root"\n✔ Test run with 2 tests passed after 0.1 seconds.')


@pytest.mark.parametrize(
    "prefix", ["env -i", "setsid", """setsid sh -c 'env -i "$@" & exec sleep 600 >&-' sh"""]
)
def test_what_a_command_leaves_running_is_ended(prefix):
    script = f"{prefix} sh -c 'echo $$; exec >/dev/null; while sleep 1; do :; done' &"
    with started(["sh", "-c", script], env=os.environ, stdout=subprocess.PIPE) as shell:
        orphan = int(shell.communicate()[0])
        assert is_running(orphan)
    until(lambda: not is_running(orphan), 60, "the orphan is gone")
