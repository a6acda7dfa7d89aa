"""Keeps rules 1 to 7 inside the code for stored data, for tools/tidy.

A log is raised to rules 8 before it is served. Only code that applies old entries or reads old files
meets earlier rules. All other code asks a named property of Versions.swift.
"""

import re
from collections.abc import Iterator

Finding = tuple[str, int, str]

# Folders and files, by name, that may name any rules.
STORED_DATA = {
    *("Versions.swift", "OlderFormats", "Ledger", "Restoration"),
    *("AlertText.swift", "MailRules.swift"),
    *("Applying.swift", "ReplicatedLog.swift", "Replicating.swift", "StepRules.swift"),
}

VERSION = re.compile(r"\.v[1-7]\b|(?:[<>]=?|[=!]=)\s*(?:LogRules|PeerVersion)?\.v\d+\b")
ADVICE = "only code for stored data names rules below 8 or compares with a version: see Versions.swift"


def check(code: dict[str, str]) -> Iterator[Finding]:
    """`code` has the Swift files of Sources, without comments and strings."""
    for path, text in code.items():
        if STORED_DATA.isdisjoint(path.split("/")):
            for match in VERSION.finditer(text):
                yield path, text.count("\n", 0, match.start()) + 1, ADVICE


def self_test() -> list[str]:
    text = "var rules: LogRules = .v1\nlet known = rules >= .v9\nvar spoken: PeerVersion = .v10\n"
    found = [
        finding[:2] for finding in check({"Sources/A.swift": text, "Sources/OlderFormats/B.swift": text})
    ]
    if found != [("Sources/A.swift", 1), ("Sources/A.swift", 2)]:
        return [f"the check of old rules finds {found}"]
    return []
