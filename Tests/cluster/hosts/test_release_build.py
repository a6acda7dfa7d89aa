"""What `tools/build` makes."""

from pathlib import Path

from support.harness import BINARY, ROOT
from support.packaging import output
from support.program import daybook
from support.tools import run_tool


def test_the_release_needs_no_swift_library():
    assert "libswift" not in run_tool("ldd", BINARY)
    assert daybook("version").stdout.strip()


def test_the_release_links_no_foundation():
    symbols = output("nm", BINARY)
    assert "7Replica" in symbols, "the program has no symbols to search"
    assert "FoundationEssentials" not in symbols and "libFoundation" not in run_tool("ldd", BINARY)


def test_the_release_has_no_planted_bugs():
    assert "plantedInProcess" in Path(ROOT, "Sources/Base/BugZoo/PlantedBugs.swift").read_text()
    symbols = output("nm", BINARY).splitlines()
    assert any("7Replica" in symbol for symbol in symbols), "the program has no symbols to search"
    assert [symbol for symbol in symbols if "plantedInProcess" in symbol] == []
