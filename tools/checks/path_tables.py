"""Checks for tools/tidy that the path tables of ARCHITECTURE.md name code that exists.

A row names one file for all its functions, or one file for each. A file is given by the end of its
path, which must match exactly one file under Sources. A route counts as a function.
"""

import re
from collections.abc import Iterator

from checks.documents import ARCHITECTURE, Finding, Read

HEADER = "| step | file | function |"


def rows(page: str) -> Iterator[tuple[int, list[str]]]:
    """The line number and cells of each row of the tables that begin with `HEADER`."""
    is_in_table = False
    for number, line in enumerate(page.splitlines(), 1):
        if line == HEADER or not line.startswith("|"):
            is_in_table = line == HEADER
        elif is_in_table and not line.startswith("|---"):
            yield number, line.strip("| ").split("|")


def check_row(cells: list[str], sources: list[str], read: Read) -> Iterator[str]:
    names = [re.findall(r"`([^`]+)`", cell) for cell in cells[1:]]
    if len(names) != 2 or not all(names) or len(names[0]) not in (1, len(names[1])):
        yield "a step needs functions, and one file for all or for each"
        return
    files, functions = names
    for file, function in zip(files * (len(functions) // len(files)), functions, strict=True):
        found = [path for path in sources if path.endswith(f"/{file}")]
        declaration = rf"\bfunc {re.escape(function)}[(<]|\bstatic let {re.escape(function)}: Route\b"
        if len(found) != 1:
            yield f"{file} matches {len(found)} files under Sources instead of one"
        elif not re.search(declaration, read(found[0]) or ""):
            yield f"{found[0]} declares no {function}"


def check(page: str, paths: list[str], read: Read) -> Iterator[Finding]:
    """`paths` are the files of the tree; `read` returns Swift code without comments and strings."""
    sources = [path for path in paths if path.startswith("Sources/")]
    steps = list(rows(page))
    if not steps:
        yield ARCHITECTURE, 1, f"has no table that begins with {HEADER}"
    for number, cells in steps:
        for finding in check_row(cells, sources, read):
            yield ARCHITECTURE, number, finding


def self_test() -> list[str]:
    files = {
        "Sources/X/A.swift": "func one() { two() }\nstatic let route: Route = .init()\n",
        "Sources/X/B.swift": "func two<T>() {}\n",
        "Sources/Y/B.swift": "",
        "Tests/A.swift": "",
    }
    cases = [
        ("| s | `A.swift` | `one`, `route` |\n\n| other | table |", ""),
        ("| s | `A.swift`, `X/B.swift` | `one`, `two` |", ""),
        ("| s | `A.swift`, `Y/B.swift` | `one`, `one` |", "Y/B.swift declares no one"),
        ("| s | `A.swift` | `two` |", "declares no two"),
        ("| s | `A.swift` | `on` |", "declares no on"),
        ("| s | `B.swift` | `two` |", "matches 2 files"),
        ("| s | `C.swift` | `one` |", "matches 0 files"),
        ("| s | `A.swift`, `X/B.swift` | `one` |", "a step needs"),
        ("| s | `A.swift` |", "a step needs"),
        ("", "has no table"),
    ]
    wrong = []
    for row, expected in cases:
        found = [text for _, _, text in check(f"{HEADER}\n|---|---|---|\n{row}\n", list(files), files.get)]
        if len(found) != bool(expected) or not all(expected in text for text in found):
            wrong.append(f"expected {expected!r} for {row!r}, found {found}")
    return wrong
