"""The files that each kind of row depends on, as patterns for the cache.

Each list begins with everything and takes away what is known not to matter, so that a new kind of file
repeats a row rather than being overlooked.
"""

import ast
from pathlib import Path

from checks.log import ROOT

EVERYTHING = ("*",)
# It changes with every commit, and matters only to rows that run a sample.
AMOUNTS = "tools/checks/amounts.py"
CODE = ("*", "!*.md", "!docs/*", f"!{AMOUNTS}", "!Tests/tools/*", "!tools/fuzz*")
SWIFT_TESTS = (*CODE, "!Tests/cluster/*.py", "!Tests/model/*", "!cluster/*")
SIMULATIONS = (
    *(*CODE, "!Tests/*", "!cluster/*", "!tools/bench/*", "!tools/package*"),
    *(f"!Sources/{name}/*" for name in ("Front/CConsole", "Formats/EventFiles", "Server", "daybook")),
    *(AMOUNTS, "docs/internals/bug-zoo.md"),
)
PROGRAM = (*CODE, "!Tests/*Tests/*", "!Tests/Corpus/*", "!Tests/model/*", "!tools/simulator/*")
CLUSTER_TESTS = ROOT / "Tests" / "cluster"


def imported_files(script: Path) -> set[Path]:
    """The script, and all that it imports from Tests/cluster, directly or not."""
    found: set[Path] = set()
    waiting = [script]
    while waiting:
        path = waiting.pop()
        if path in found or not path.exists():
            continue
        found.add(path)
        modules: list[str] = []
        try:
            nodes = list(ast.walk(ast.parse(path.read_bytes())))
        except SyntaxError:
            # The row will fail, and say where.
            continue
        for node in nodes:
            if isinstance(node, ast.Import):
                modules += [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                package = "support." * node.level + (node.module or "")
                modules += [package, *(f"{package}.{alias.name}" for alias in node.names)]
        waiting += [CLUSTER_TESTS / f"{module.replace('.', '/')}.py" for module in modules]
    return found


def script_inputs(script: Path) -> tuple[str, ...]:
    """The program, the script's own modules, and the manual if one of them mentions it."""
    files = imported_files(script) | {CLUSTER_TESTS / "support" / "__init__.py"}
    texts = "".join(path.read_text() for path in files)
    manual = ("*.md", "docs/*") if ".md" in texts or "docs" in texts else ()
    return (*PROGRAM, "!Tests/cluster/*.py", *manual, *sorted(str(path.relative_to(ROOT)) for path in files))
