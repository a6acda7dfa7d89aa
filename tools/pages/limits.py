"""docs/reference/all-limits.md: the constants that limits.txt names, with their values and comments."""

import math
import re
from collections.abc import Iterator
from pathlib import Path

from checks import ROOT

LIST: Path = Path(__file__).with_suffix(".txt")
HEAD: str = """# All limits

Sizes are bytes of UTF-8. [Limits](limits.md) has the everyday ones, the memory of a gateway, and a few limits
that are not listed here.
"""
SECOND: int = 10**9
TIME_UNITS: dict[str, int] = {"days": 86_400 * SECOND, "h": 3_600 * SECOND, "min": 60 * SECOND, "s": SECOND}
BYTE_UNITS: dict[str, int] = {"GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10}
# Nanoseconds by the word that a name ends with, or a comment begins with.
TIME_WORDS: dict[str, int] = {
    "Nanoseconds": 1,
    "Microseconds": 10**3,
    "Milliseconds": 10**6,
    "Seconds": SECOND,
    "Hours": TIME_UNITS["h"],
}


def number(expression: str) -> int:
    """The value of `8 * 1_024` or `8 << 20`."""
    product, _, shift = expression.partition("<<")
    return math.prod(int(factor) for factor in product.split("*")) << int(shift or 0)


def in_units(value: int, units: dict[str, int]) -> str | None:
    """The value in the largest unit that it is a multiple of."""
    return next((f"{value // size:,} {unit}" for unit, size in units.items() if value % size == 0), None)


def amount(value: int, name: str, comment: str) -> str:
    """The value with its unit. Constants named like `idleTime` count nanoseconds."""
    name = re.sub("Time$", "Nanoseconds", name)
    for word, factor in TIME_WORDS.items():
        if name.endswith(word) or comment.startswith(f"{word} "):
            text = in_units(value * factor, TIME_UNITS) or f"{value * factor / SECOND:g} s"
            return "24 h" if text == "1 days" else text
    if "byte" in name.lower() or comment.startswith("Bytes "):
        return in_units(value, BYTE_UNITS) or f"{value:,} bytes"
    return str(value) if name == "years" else f"{value:,}"


def row(name: str, files: list[Path]) -> str:
    """The row of the one constant `name` in these files, which must have a comment."""
    pattern = re.compile(rf"((?:^ */// .*\n)+).*\bstatic let {name}\b[^=\n]*= ([\d_ *<.]+)$", re.MULTILINE)
    found = [(file, match) for file in files for match in pattern.finditer(file.read_text(encoding="utf-8"))]
    if len(found) != 1:
        where = ", ".join(str(file.relative_to(ROOT)) for file in files) or "a file that is gone"
        raise LookupError(f"{LIST.name}: {len(found)} constants `{name}` with a comment in {where}")
    file, match = found[0]
    comment = " ".join(line.strip().removeprefix("/// ") for line in match[1].splitlines())
    value = " to ".join(amount(number(end), name, comment) for end in match[2].split("..."))
    comment = re.sub("^(Nano|Micro|Milli)seconds ", "Time ", comment)  # the value has its own unit
    return f"| {comment} | {value} | [`{name}`](../../{file.relative_to(ROOT)}) |"


def lines() -> Iterator[str]:
    files: dict[str, list[Path]] = {}
    for file in sorted((ROOT / "Sources").rglob("*.swift")):
        files.setdefault(file.stem, []).append(file)
    for line in LIST.read_text(encoding="utf-8").splitlines():
        if line.startswith("["):
            yield f"\n## {line.strip('[]')}\n\n| what | limit | constant |\n|---|---|---|"
        elif line and not line.startswith("#"):
            stem, *names = line.split()
            yield from (row(name, files.get(stem, [])) for name in names)


def page(_: Path) -> str:
    return HEAD + "".join(f"{line}\n" for line in lines())
