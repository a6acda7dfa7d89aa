"""The manual's FileMaker scripts as lists of steps, for the interpreter and the clipboard XML.

A script is a line that begins with **Script `Name`**, and the next fenced block. A step is its name and the
parts between the semicolons of its brackets; a comment is the step `#` with its text.
"""

import re
from collections.abc import Iterator
from pathlib import Path

DOCS = Path(__file__).resolve().parents[3] / "docs"
# Daybook's table, its own scripts, and the examples that call them.
PAGES = (
    "reference/filemaker-scripts.txt",
    "guides/filemaker.md",
    "../CHANGELOG.md",
)
MANUAL = "".join((DOCS / page).read_text("utf-8") for page in PAGES)
STRING = r'"(?:\\.|[^"\\])*"'

Step = tuple[str, list[str]]


def parts(text: str) -> Iterator[str]:
    """What stands between the semicolons of a step's brackets."""
    depth, start = 0, 0
    for found in re.finditer(STRING + r"|[()\[\];]", text, re.DOTALL):
        depth += {"(": 1, "[": 1, ")": -1, "]": -1}.get(found[0], 0)
        if found[0] == ";" and not depth:
            yield text[start : found.start()].strip()
            start = found.end()
    yield text[start:].strip()


def steps(text: str) -> Iterator[Step]:
    """The steps of one block. A step goes on until its brackets are closed."""
    lines = ""
    for line in text.splitlines():
        if not lines.strip() and line.strip().startswith("#"):
            yield "#", [line.strip().removeprefix("#").strip()]
            continue
        lines += line + "\n"
        bare = re.sub(STRING, "", lines)
        if lines.strip() and bare.count("[") == bare.count("]"):
            name, bracket, rest = lines.strip().partition(" [")
            yield name, list(parts(rest.rstrip()[:-1])) if bracket else []
            lines = ""
    if lines.strip():
        raise SyntaxError(f"an unfinished step: {lines.strip()!r}")


def scripts(text: str | None = None) -> dict[str, list[Step]]:
    """The scripts of a page in its order; by default those of the manual."""
    page = MANUAL if text is None else text
    found = re.findall(r"^\*\*Script `([^`]+)`\*\*.*?^```\n(.*?)^```", page, re.DOTALL | re.MULTILINE)
    if len(dict(found)) != len(found):
        raise SyntaxError("two scripts have the same name")
    return {name: list(steps(block)) for name, block in found}
