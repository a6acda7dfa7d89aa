"""Keeps comparisons with a version number out of new code, for tools/tidy.

`rules >= .v7` does not say what rules 7 allow. New code uses a named property of Versions.swift.
"""

import re
from collections.abc import Iterator

Finding = tuple[str, int, str]

HOME = "Sources/Formats/Records/Versions.swift"
# The comparisons of older code. Lower it when some are replaced.
ALLOWED = 245

COMPARISON = re.compile(r"(?:[<>]=?|[=!]=|hasRules\()\s*(?:LogRules|PeerVersion)?\.v(\d+)\b")
# No older code knows a higher protocol.
HIGHEST = 9


def check(code: dict[str, str], allowed: int = ALLOWED) -> Iterator[Finding]:
    """`code` has the Swift files of Sources, without comments and strings."""
    count = 0
    for path, text in code.items():
        for match in COMPARISON.finditer(text) if path != HOME else ():
            count += 1
            if int(match[1]) > HIGHEST:
                yield path, text.count("\n", 0, match.start()) + 1, f"name this comparison in {HOME}"
    if count > allowed:
        yield HOME, 1, f"{count} comparisons with a version are elsewhere, not {allowed}: name new ones here"


def self_test() -> list[str]:
    files = {
        HOME: "var isNew: Bool { self >= .v10 }\n",
        "Sources/A.swift": "if rules\n    >= .v7, view.hasRules(.v4), rules.isNew {}\ncase .v5: version < .v10\n",
    }
    found = [[(path, line) for path, line, _ in check(files, allowed)] for allowed in (3, 2)]
    if found != [[("Sources/A.swift", 3)], [("Sources/A.swift", 3), (HOME, 1)]]:
        return [f"the check of version comparisons finds {found}"]
    return []
