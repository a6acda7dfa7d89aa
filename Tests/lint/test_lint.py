"""Formatters, linters and type checkers, and the manual against the code."""

import os
from pathlib import Path

import pytest
from support.harness import ROOT, require
from support.tools import run_tool

CONSOLE = "Sources/Front/CConsole/files"
# swift format opens all its files at once, and a user's shell often allows only 1,024.
FILES_PER_RUN = 400


def test_swift_format():
    files = ["Package.swift"]
    for folder in ("Sources", "Tests", "tools"):
        files += sorted(str(file.relative_to(ROOT)) for file in Path(ROOT, folder).rglob("*.swift"))
    for start in range(0, len(files), FILES_PER_RUN):
        batch = files[start : start + FILES_PER_RUN]
        assert run_tool("swift", "format", "lint", "--strict", "--parallel", *batch).strip() == ""


def test_tidy_finds_its_examples():
    run_tool("tools/tidy", "--self-test")


def test_tidy():
    run_tool("tools/tidy")


def test_ruff():
    run_tool(".venv/bin/ruff", "check")


def test_mypy():
    run_tool(".venv/bin/mypy")


def test_oxlint():
    run_tool(".venv/bin/oxlint", CONSOLE, "--deny", "correctness")


def test_tsc():
    run_tool(require("tsc"), "--project", "tools/checks/tsconfig.json")


def test_eslint():
    prefix = Path(ROOT, ".build", "eslint")
    if not (prefix / "bin" / "eslint").exists():
        pytest.skip("ESLint is not installed: tools/setup --quick needs micromamba for it")
    # ESLint runs on the node that was installed with it.
    environment = {"CONDA_PREFIX": str(prefix), "PATH": f"{prefix}/bin:{os.environ['PATH']}"}
    run_tool(
        f"{prefix}/bin/eslint", CONSOLE, "--config", "tools/checks/eslint.config.mjs", environment=environment
    )
