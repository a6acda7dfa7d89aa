"""The logic of tools/test: what counts as passed, failed and skipped, and what may come from the cache."""

import contextlib
import io
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from checks import inputs
from checks.cache import Cache, matches
from checks.report import Report, allowed_skips
from checks.results import PASSED, Result, Skip, failed, script_result, skipped, swift_result
from checks.rows import default_rows, long_rows
from checks.schedule import Lane, Row, Schedule, select

SCRIPT = """
import sys
from support.harness import Suite, require
suite = Suite()
with suite.check("good"):
    pass
with suite.check("bad"):
    raise AssertionError("one is not two\\nand a long page")
with suite.check("broken"):
    {}["key"]
with suite.check("absent"):
    require("no-such-program")
if sys.argv[1:]:
    raise OSError("the disk is gone")
sys.exit(suite.finish())
"""
SWIFT = """
➜ Test "needs root" skipped: "no root"
✔ Test "adds" passed after 0.001 seconds.
✘ Test "splits" recorded an issue at A.swift:3:5: Expectation failed
\x1b[91m✘\x1b[0m Test "splits" with 3 test cases failed after 0.002 seconds with 1 issue.
✘ Test run with 3 tests in 1 suite failed after 0.003 seconds with 1 issue.
"""


def run_script(*arguments):
    command = [sys.executable, "-c", SCRIPT, *arguments]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return script_result(done.stdout, done.returncode)


class ResultTests(unittest.TestCase):
    def test_a_script_names_its_failures_and_skips(self):
        failures = ("bad -- one is not two", "broken -- KeyError: 'key'")
        skips = (Skip("absent", "no-such-program is not installed"),)
        self.assertEqual(run_script(), Result(1, failures, skips))

    def test_a_script_that_stops_is_named_by_its_last_check(self):
        self.assertEqual(
            run_script("stop"), failed('the script stopped after "absent" -- OSError: the disk is gone')
        )

    def test_counts_alone_do_not_make_a_pass(self):
        self.assertTrue(script_result("0 passed, 0 failed, 0 skipped", 0).failures)
        self.assertTrue(script_result("3 passed, 0 failed, 0 skipped", 1).failures)
        self.assertEqual(str(script_result("1 passed, 2 failed, 3 skipped", 1)), "1 passed, 2 failed, 3 skipped")
        self.assertEqual(len(script_result("skipped: no Go\n1 passed, 0 failed", 0).skips), 1)

    def test_swift_tests_are_named(self):
        self.assertEqual(swift_result(SWIFT, 1), Result(1, ('"splits"',), (Skip('"needs root"', '"no root"'),)))
        self.assertIn("A.swift:9", swift_result("A.swift:9: Fatal error: no\nmore", -4).failures[0])
        self.assertTrue(swift_result("✔ Test run with 0 tests passed after 0.1 seconds.", 0).failures)


class ReportTests(unittest.TestCase):
    def summary(self, allowed):
        report = Report(allowed)
        report.add("a", PASSED + skipped("mounts", "no root"), 1.0)
        report.add("b", Result(2), None)
        return report.summary(1.0).splitlines()

    def test_skips_and_cached_rows_are_told(self):
        lines = self.summary(None)
        self.assertEqual(lines[0], "skipped: a: mounts -- no root")
        self.assertIn("cached: 2 checks in 1 rows", lines[1])
        self.assertEqual(lines[-1], "3 passed, 0 failed, 1 skipped")

    def test_ci_allows_only_a_listed_skip_with_its_reason(self):
        for text, last in (
            ("# none\n", "3 passed, 1 failed, 0 skipped"),
            ("a: mounts -- another reason\n", "3 passed, 1 failed, 0 skipped"),
            ("b: mounts -- no root\n", "3 passed, 1 failed, 0 skipped"),
            ("a: mounts -- no root\n", "3 passed, 0 failed, 1 skipped"),
        ):
            self.assertEqual(self.summary(allowed_skips(text))[-1], last, text)
        self.assertRaises(ValueError, allowed_skips, "a: mounts\n")


class ScheduleTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "--quiet", self.root], check=True)
        (self.root / ".gitignore").write_text(".build\n")
        (self.root / "input").write_text("one")
        self.enterContext(mock.patch("checks.log.LOGS", self.root / ".build"))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def run_rows(self, *rows, context="", reuses=True):
        report = Report()
        Schedule(list(rows), report, Cache(self.root, context), reuses).run()
        return report

    def is_cached(self, check=lambda _: PASSED, **options):
        return bool(self.run_rows(Row("row", check, inputs=("in*",)), **options).cached)

    def test_a_failure_stops_only_the_rows_that_need_it(self):
        report = self.run_rows(
            Row("build", lambda _: 1 / 0),
            Row("user", lambda _: PASSED, ("build",), Lane.WAITING),
            Row("other", lambda log: log.run("true") or PASSED),
        )
        self.assertEqual(str(report.total), "1 passed, 2 failed, 0 skipped")
        self.assertIn("failed: user: not run, because build failed", report.summary(0))

    def test_a_timed_row_runs_alone(self):
        before, threads = threading.active_count(), []
        report = self.run_rows(
            Row("timed", lambda _: threads.append(threading.active_count()) or PASSED, lane=Lane.ALONE),
            Row("other", lambda _: PASSED, lane=Lane.BACKGROUND),
        )
        self.assertEqual((list(report.results), threads), (["other", "timed"], [before]))

    def test_a_row_is_repeated_when_its_inputs_change(self):
        self.assertEqual([self.is_cached(), self.is_cached()], [False, True])
        (self.root / "unrelated").write_text("")
        self.assertTrue(self.is_cached())
        for name in ("input", "input-new"):
            (self.root / name).write_text("two")
            self.assertFalse(self.is_cached())
        self.assertFalse(self.is_cached(context="another user"))

    def test_only_a_whole_pass_is_kept(self):
        for result in (failed("no"), PASSED + skipped("a", "b")):
            self.is_cached()
            self.is_cached(lambda _, result=result: result, reuses=False)
            self.assertFalse(self.is_cached())

    def test_a_pass_is_not_kept_if_its_inputs_changed_meanwhile(self):
        self.is_cached(lambda _: (self.root / "input").write_text("other") and PASSED)
        (self.root / "input").write_text("one")
        self.assertFalse(self.is_cached())


class RowTests(unittest.TestCase):
    def test_a_pattern_selects_each_cluster_script_and_what_it_needs(self):
        names = [row.name for row in select(default_rows(), ["cluster-*"])]
        scripts = [name for name in names if name.startswith("cluster-")]
        self.assertEqual(len(scripts), len(list(inputs.CLUSTER_TESTS.glob("*.py"))))
        self.assertIn("previous", names)
        self.assertNotIn("test-build", names)
        self.assertRaises(ValueError, select, long_rows(), ["nothing"])

    def test_a_script_depends_on_the_program_and_on_what_it_imports(self):
        patterns = inputs.script_inputs(inputs.CLUSTER_TESTS / "storage.py")
        for path in ("Sources/A/B.swift", "Tests/cluster/support/wire.py", "cluster/state.py", "new/file"):
            self.assertTrue(matches(path, patterns), path)
        for path in ("Tests/cluster/tls.py", "Tests/JSONTests/A.swift"):
            self.assertFalse(matches(path, patterns), path)
        guide = "docs/guides/filemaker.md"
        self.assertTrue(matches(guide, inputs.script_inputs(inputs.CLUSTER_TESTS / "filemaker.py")))
