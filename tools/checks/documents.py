"""Checks of the documentation for tools/tidy: links, and what the reference says of the code.

Each function yields findings as (path, line, text). `self_test` runs every rule on an example.
"""

import os
import re
from collections.abc import Callable, Iterator

from checks import ROOT

Finding = tuple[str, int, str]
Read = Callable[[str], str | None]
# Of each target the module's name, its kind, and the names it may import.
Targets = dict[str, tuple[str, str, set[str]]]

METRICS = "docs/reference/metrics.md"
METRICS_FILES = (
    "Sources/Store/Gateway/API/Health/Metrics.swift",
    "Sources/Store/Gateway/API/Health/NodeMetrics.swift",
    "Sources/Store/Gateway/API/Health/ClusterFindings.swift",
    "Sources/Store/Gateway/API/Health/NodeCondition.swift",
    "Sources/Store/Gateway/API/Health/MonitorMetrics.swift",
    "Sources/Store/Gateway/API/Cluster/CertificateRows.swift",
    "Sources/Store/Gateway/API/Cluster/CopyStatus.swift",
    "Sources/Store/Gateway/API/Features/Alerts/MailMetrics.swift",
    "Sources/Store/Gateway/API/Features/Sinks/SinkMetrics.swift",
    "Sources/Store/Gateway/API/Features/Proofs/WitnessEncoder.swift",
    "Sources/Store/Gateway/API/Cluster/TopologyEncoder.swift",
    "Sources/Store/Gateway/API/Features/Scripts/ScriptMetrics.swift",
    "Sources/Store/Gateway/API/Subscriptions/UnreadSearch.swift",
)
# Files that list names without their prefix, each before its help text.
PREFIXED_METRICS = {
    "Sources/Operations/StoreCommands/Backup/BackupMetrics.swift": "daybook_backup_",
    "Sources/Store/Gateway/API/Features/Scripts/ScriptMetrics.swift": "daybook_script_",
}
MONITORING = "cluster/monitoring/"
FLAGS = ("docs/reference/cli.md", "docs/reference/configuration.md")
COMMANDS = (
    "Sources/Commands/ClientCommands/",
    "Sources/Commands/CommandLine/",
    "Sources/Operations/StoreCommands/",
    "Sources/Commands/daybook/",
)
ARCHITECTURE = "docs/ARCHITECTURE.md"


# One page


def blank_fences(text: str) -> str:
    """The text with its blocks of code blanked, lines kept."""
    return re.sub(r"(?ms)^(```|~~~).*?^\1[^\n]*$", lambda match: re.sub(r"[^\n]", " ", match.group(0)), text)


def anchors(text: str) -> set[str]:
    """What links may name behind `#`: headings, as GitHub writes them, and explicit ids."""
    code = blank_fences(text)
    found = set(re.findall(r'<a id="([^"]+)">', code))
    for title in re.findall(r"(?m)^#+ +(.+?) *$", code):
        words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", title)
        slug = re.sub(r"[^\w\- ]", "", words.lower()).replace(" ", "-")
        name, number = slug, 0
        while name in found:
            number += 1
            name = f"{slug}-{number}"
        found.add(name)
    return found


def check_page(path: str, text: str, read: Read) -> Iterator[tuple[int, str]]:
    """One title; links to files and headings that are there."""
    code = blank_fences(text)
    titles = [number for number, line in enumerate(code.splitlines(), 1) if re.match(r"# \S", line)]
    if len(titles) != 1:
        yield (titles[1] if titles else 1), f"{len(titles)} titles (`# …`) instead of one"
    prose = re.sub(r"`[^`\n]*`", lambda match: " " * len(match.group(0)), code)
    for match in re.finditer(r"\]\(\s*<?([^)\s>]+)>?[^)]*\)|^\[[^\]]+\]:\s*(\S+)", prose, re.MULTILINE):
        link = match.group(1) or match.group(2)
        if re.match(r"[a-z][a-z0-9+.-]*:", link):
            continue
        target, _, anchor = link.partition("#")
        line = prose.count("\n", 0, match.start()) + 1
        file = os.path.normpath(os.path.join(os.path.dirname(path), target))
        if target and not (ROOT / file).exists():
            yield line, f"the link {target} leads nowhere"
            continue
        page = text if not target else read(file) or "" if target.endswith(".md") else None
        if anchor and page is not None and anchor not in anchors(page):
            yield line, f"no heading for the link {link}"


# Code and words: metrics, flags, who may import whom


def written_metrics(read: Read) -> set[str]:
    """The names of the metrics that the program writes."""
    names = {name for path in METRICS_FILES for name in re.findall(r'"(daybook_\w+)"', read(path) or "")}
    for path, prefix in PREFIXED_METRICS.items():
        names |= {prefix + name for name in re.findall(r'"([a-z]\w+)",\s*"[A-Z]', read(path) or "")}
    return names


def check_monitoring(path: str, text: str, written: set[str], read: Read) -> Iterator[Finding]:
    """Alerts lead to headings that are there, and the program writes every metric that is named."""
    for number, line in enumerate(text.splitlines(), 1):
        found = re.search(r"runbook_url: ([^#]+)#(\S+)", line)
        if found and found[2] not in anchors(read(found[1]) or ""):
            yield path, number, f"{found[1]} has no heading #{found[2]}"
        for name in re.findall(r"(?<![\w:])daybook_\w+\b(?!\*`)", line):
            if name.removesuffix("_bucket") not in written:
                yield path, number, f"the program writes no {name}"


FLAG = re.compile(r"(?<![\w-])--([a-z][a-z0-9-]*)")


def flags(code: str) -> set[str]:
    """The flags that commands take."""
    return set(re.findall(r'\.(?:value|toggle|repeated|credential)\(\s*"([a-z][a-z0-9-]*)",', code)) | {
        "help"
    }


def check_examples(path: str, text: str, taken: set[str]) -> Iterator[Finding]:
    """Lines of `daybook` in blocks of code have flags that it takes."""
    for match in re.finditer(r"(?m)^ *(?:\$ )?daybook (?:[^|#\\\n]|\\\n)*", text):
        for name in FLAG.findall(match.group(0).partition(" -- ")[0]):
            if name not in taken:
                yield path, text.count("\n", 0, match.start()) + 1, f"no command takes --{name}"


def check_flags(code: str, words: str) -> Iterator[Finding]:
    """Each flag that the reference names is taken by a command."""
    taken = flags(code) - {"help"}
    named = set(FLAG.findall(words)) - {"help", "flag", "some-flag"}
    for name in sorted(named - taken):
        yield FLAGS[0], 1, f"it or {FLAGS[1]} names --{name}, which no command takes"


def check_architecture(targets: Targets, words: str) -> Iterator[Finding]:
    """Each target of Package.swift is named in a table."""
    rows = "".join(line for line in words.splitlines() if line.startswith("|"))
    for name, kind, _ in targets.values():
        if kind != "tests" and f"`{name}`" not in rows:
            yield ARCHITECTURE, 1, f"has no row for {name}"


def check_words(paths: list[str], targets: Targets, read: Read) -> Iterator[Finding]:
    """All pages that are held against the code; `paths` are the files of the tree."""

    def texts(names: tuple[str, ...]) -> str:
        return "".join(read(name) or "" for name in names)

    written = written_metrics(read)
    commands = tuple(path for path in paths if path.startswith(COMMANDS) and path.endswith(".swift"))
    yield from check_flags(texts(commands), texts(FLAGS))
    taken = flags(texts(commands))
    for path in paths:
        if path.startswith(MONITORING) or path == METRICS:
            yield from check_monitoring(path, read(path) or "", written, read)
        if path.endswith(".md"):
            yield from check_examples(path, read(path) or "", taken)
    yield from check_architecture(targets, read(ARCHITECTURE) or "")


# Self-test: every rule finds its example, and the good example passes


def self_test() -> list[str]:
    row = "| `A` | what |\n"
    written = written_metrics(lambda _: '"daybook_a" ("runs", "Runs.") "b", "gauge"')

    def page(_: str) -> str:
        return "# B c\n"

    targets = {"Sources/A": ("A", "module", {"Bytes"}), "Tests/ATests": ("A", "tests", {"A"})}
    cases: list[tuple[Iterator[Finding], str]] = [
        (check_architecture(targets, row), ""),
        (check_architecture(targets, ""), "no row for A"),
        (check_monitoring("a.yml", "runbook_url: a.md#b-c\nsum(daybook_a_bucket)\n", written, page), ""),
        (check_monitoring("a.yml", "runbook_url: a.md#c\n", written, page), "no heading #c"),
        (check_monitoring("a.yml", "x:daybook_b:max > daybook_c\n", written, page), "no daybook_c"),
        (check_monitoring("a.md", "`daybook_backup_runs`, `daybook_node_*`\n", written, page), ""),
        (check_monitoring("a.md", "`daybook_backup_b`\n", written, page), "no daybook_backup_b"),
        (check_flags('.value(\n "to", "URL")', "`--to URL`, `--help`"), ""),
        (check_flags('.toggle("json", "x")', "no flag"), ""),
        (check_flags('arguments.value("to")', "`--to URL`"), "names --to, which no command takes"),
        (check_examples("a.md", "daybook x \\\n  --to URL | curl --ca\n", {"to"}), ""),
        (check_examples("a.md", "daybook x -- --an-id\n", set()), ""),
        (check_examples("a.md", "daybook x \\\n  --too URL\n", {"to"}), "no command takes --too"),
    ]
    wrong = []
    for findings, expected in cases:
        found = [text for _, _, text in findings]
        if bool(found) != bool(expected) or not all(expected in text for text in found[:1]):
            wrong.append(f"expected {expected!r}, found {found}")
    return wrong
