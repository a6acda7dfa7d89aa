"""Routes and commands that are declared but never listed, for tools/tidy. The compiler accepts them."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

Finding = tuple[str, int, str]

TYPE = re.compile(r"^(?:\w+ )*(?:enum|struct|class|extension) (\w+)", re.MULTILINE)


@dataclass(frozen=True)
class Registry:
    """Values of the type `kind` belong into their type's `list_name`, and that list into the file `table`.

    `table` is in the first of `folders`.
    """

    kind: str
    folders: tuple[str, ...]
    list_name: str
    table: str


REGISTRIES = (
    Registry("Route", ("Sources/Store/Gateway/API/",), "all", "API.swift"),
    Registry(
        "Command",
        (
            "Sources/Commands/daybook/",
            "Sources/Commands/ClientCommands/",
            "Sources/Operations/StoreCommands/",
        ),
        "commands",
        "CommandLine/CommandTable.swift",
    ),
)


def owner(code: str, offset: int) -> str:
    """The top-level type whose declaration or extension has this offset."""
    names: list[str] = TYPE.findall(code, 0, offset)
    return names[-1] if names else ""


def initializer(code: str, start: int) -> str:
    """The code from `start` to the first line break outside of brackets that no operator continues."""
    depth = 0
    for offset in range(start, len(code)):
        depth += (code[offset] in "([{") - (code[offset] in ")]}")
        if depth == 0 and code[offset] == "\n" and not code[offset:].lstrip().startswith(("+", ".")):
            return code[start:offset]
    return code[start:]


def check_registry(registry: Registry, files: dict[str, str]) -> Iterator[Finding]:
    kind, table = registry.kind, registry.folders[0] + registry.table
    sources = {
        path: code for path, code in files.items() if path.startswith(registry.folders) and path != table
    }
    lists = re.compile(rf"\bstatic (?:let|var) {registry.list_name}\s*:\s*\[{kind}\]\s*=?\s*")
    values = re.compile(rf"\bstatic (?:let|var) (\w+)\s*(?::\s*{kind}\s*[={{]|=\s*{kind}\()")
    listed: set[tuple[str, str]] = set()
    for path, code in sources.items():
        for match in lists.finditer(code):
            name = owner(code, match.start())
            for qualifier, word in re.findall(r"(?:\b([A-Z]\w*)\.)?(\w+)", initializer(code, match.end())):
                listed.add((name if qualifier in ("", "Self") else qualifier, word))
            if not re.search(rf"\b{name}\.{registry.list_name}\b", files.get(table, "")):
                line = code.count("\n", 0, match.start()) + 1
                yield path, line, f"{name}.{registry.list_name} is missing from {table}"
    for path, code in sources.items():
        for match in values.finditer(code):
            name = owner(code, match.start())
            if (name, match[1]) not in listed:
                line = code.count("\n", 0, match.start()) + 1
                yield path, line, f"the {kind} {match[1]} is missing from {name}.{registry.list_name}"


def check(files: dict[str, str]) -> Iterator[Finding]:
    """`files` maps paths to Swift code without comments and strings."""
    for registry in REGISTRIES:
        yield from check_registry(registry, files)


def self_test() -> list[str]:
    wrong: list[str] = []
    for registry in REGISTRIES:
        kind, name = registry.kind, registry.list_name
        files = {
            registry.folders[0] + registry.table: f"let table = [A.{name}, AB.{name}]\n",
            f"{registry.folders[-1]}A.swift": (
                f"enum A {{\n    static let {name}: [{kind}] = [\n        one,\n    ]\n        + [Self.two]\n"
                f"    static let one: {kind} = make()\n    static let forgotten: {kind} = make(one)\n}}\n"
            ),
            f"{registry.folders[-1]}B.swift": (
                f"extension A {{\n    static let two = {kind}()\n}}\n"
                f"enum B {{\n    static let {name}: [{kind}] = []\n    static let one = {kind}()\n}}\n"
            ),
        }
        found = [(line, text.split(" is missing")[0]) for _, line, text in check(files)]
        if found != [(5, f"B.{name}"), (7, f"the {kind} forgotten"), (6, f"the {kind} one")]:
            wrong.append(f"the check of unlisted values of {kind} finds {found}")
    return wrong
