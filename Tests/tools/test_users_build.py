"""What a user's build must survive: a checkout on Windows, and a compiler that warns."""

import subprocess

from support.harness import ROOT
from support.tools import run_tool


def test_a_checkout_on_windows_has_the_bytes_of_the_commit():
    checkout = ["git", "-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:tools/build"]
    script = subprocess.run(checkout, cwd=ROOT, capture_output=True, check=True).stdout
    assert script.startswith(b"#!/usr/bin/env bash\n")


def test_warnings_are_errors_only_on_request(tmp_path):
    def is_strict(value):
        describe = ("swift", "package", "--scratch-path", str(tmp_path), "dump-package")
        return "treatAllWarnings" in run_tool(*describe, environment={"WARNINGS_AS_ERRORS": value})

    assert is_strict("true") and not is_strict(None)
