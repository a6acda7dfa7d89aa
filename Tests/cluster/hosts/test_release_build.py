"""What `tools/build` makes."""

from support.harness import BINARY
from support.program import daybook
from support.tools import run_tool


def test_the_release_needs_no_swift_library():
    assert "libswift" not in run_tool("ldd", BINARY)
    assert daybook("version").stdout.strip()
