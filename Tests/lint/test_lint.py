"""Formatters, linters and type checkers, and the manual against the code."""

import graphlib
import os
import re
from pathlib import Path

import pytest
from support.harness import ROOT, require
from support.tools import run_tool

CONSOLE = "Sources/Features/CConsole/files"
# swift format opens all its files at once, and a user's shell often allows only 1,024.
FILES_PER_RUN = 400
# What Safari 16.2, Firefox 121 or Chrome 111 lacks, by MDN's browser-compat-data. tsc refuses newer parts of the
# language's library, such as `Object.groupBy`.
TOO_NEW = {
    "*.css": {
        r"light-dark\(": "use a variable that prefers-color-scheme replaces",
        r"(?<!-webkit-user-select: none; )(?<!-)user-select": "put -webkit-user-select before it",
        r"text-decoration: [\w-]+ [^}]": "use the longhand properties",
        r'(?<!"; )content: "[^"]*" /': "put a content without alternative text before it",
        r"&": "do not nest rules",
        r"@media [^{]*[<>]": "use min-width or max-width",
    },
    "*.js": {
        r"\(\?<[=!]": "do without lookbehind",
        r"datetime-local": "use timeField, because Safari and Firefox take no day without a time",
        r"\bstatic \{": "do without a static block",
        r"AbortSignal\.any|URL\.(parse|canParse)\b|Intl\.(Segmenter|DurationFormat)": "do without this function",
        r"for await \(.* of .*(\.body|Stream\(\)\))\)": "read the stream with getReader",
    },
}


def test_swift_format():
    files = ["Package.swift"]
    for folder in ("Sources", "Tests", "tools", "docs"):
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


def test_the_verifiers_need_only_python_3_10():
    run_tool(".venv/bin/mypy", "--python-version", "3.10", *map(str, Path(ROOT, "tools").glob("verify_*.py")))


def test_the_python_library_is_strictly_typed_for_python_3_10():
    library = ("--python-version", "3.10", "--package", "daybook")
    run_tool(
        ".venv/bin/mypy", "--config-file=", "--strict", *library, environment={"MYPYPATH": "tools/python/src"}
    )


def test_the_console_needs_no_newer_browser_than_its_guide_names():
    found = [
        f"{file.name}:{number}: {advice}"
        for files, rules in TOO_NEW.items()
        for file in sorted(Path(ROOT, CONSOLE).glob(files))
        for number, line in enumerate(file.read_text().splitlines(), 1)
        for pattern, advice in rules.items()
        if re.search(pattern, line)
    ]
    assert found == []


def test_the_console_has_no_circle_of_imports():
    imports = {
        file.name: re.findall(r'^import [^;]*"\./(.+\.js)";', file.read_text(), re.MULTILINE)
        for file in Path(ROOT, CONSOLE).glob("*.js")
    }
    assert "lists.js" in imports["readers.js"]
    graphlib.TopologicalSorter(imports).prepare()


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
