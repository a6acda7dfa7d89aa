"""The help texts of the program, read into values: what man pages and the reference are made of."""

import json
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from packages.failure import Failure

COMMAND_ROW = re.compile(r"^  ([a-z][a-z -]*?)  +(\S.*)$")
FLAG_ROW = re.compile(r"^  --([a-z0-9-]+)(?: (\S+?))?(?:, (-[a-z]))?  +(\S.*)$")
FLAG_HEADINGS = ("flags:", "connection flags:")


@dataclass(frozen=True)
class Flag:
    name: str
    value: str
    """What follows it, such as FILE; empty for a switch."""
    short: str
    """Such as -q; empty if it has none."""
    meaning: str
    is_for_connection: bool


@dataclass(frozen=True)
class Command:
    name: str
    """One word or two: `serve`, `token create`."""
    summary: str
    arguments: list[str] = field(default_factory=list)
    description: list[str] = field(default_factory=list)
    """Lines; those that are shown as they stand begin with two spaces."""
    flags: list[Flag] = field(default_factory=list)
    examples: list[str] = field(default_factory=list)

    @property
    def group(self) -> str:
        return self.name.split()[0]


@dataclass(frozen=True)
class Program:
    version: str
    commit: str | None
    """The full hash; None if the program does not know it."""
    is_dirty: bool
    summary: str
    commands: list[Command]
    notes: list[str]
    """What holds for all commands, a line each."""

    def groups(self) -> dict[str, list[Command]]:
        """The commands by their first word, in the order of the help text."""
        groups: dict[str, list[Command]] = {}
        for command in self.commands:
            groups.setdefault(command.group, []).append(command)
        return groups


def said(binary: Path, *arguments: str) -> str:
    """What the program prints; it has to be one that runs here, and daybook."""
    line = " ".join([str(binary), *arguments])
    try:
        done = subprocess.run(
            [binary, *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=20,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired, UnicodeDecodeError) as error:
        raise Failure(f"`{line}` does not run: {error}") from None
    if done.returncode != 0:
        raise Failure(f"`{line}` ended with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def read_program(binary: Path) -> Program:
    if not re.match(r"daybook \d", said(binary, "version")):
        raise Failure(f"{binary} is not daybook: `version` does not name it")
    version = json.loads(said(binary, "version", "--json"))
    lines = said(binary, "help", "all").splitlines()
    rows = [row for line in lines if (row := COMMAND_ROW.match(line))]
    if not rows:
        raise Failure(f"`{binary} help all` lists no commands")
    end = max(number for number, line in enumerate(lines) if COMMAND_ROW.match(line))
    return Program(
        version=version["version"],
        commit=version.get("commit"),
        is_dirty=version.get("dirty", False),
        summary=lines[0].removeprefix("daybook: "),
        commands=[read_command(row[1], said(binary, *row[1].split(), "--help")) for row in rows],
        notes=[line for line in lines[end + 1 :] if line],
    )


def read_command(name: str, text: str) -> Command:
    """Summary, usage, description, flags and `examples:`, in this order."""
    summary, *lines = text.splitlines()
    prefix = f"usage: daybook {name} "
    usage = next((number for number, line in enumerate(lines) if line.startswith(prefix)), None)
    if usage is None or "examples:" not in lines:
        raise Failure(f"the help of `daybook {name}` has another form than that of other commands")
    examples = lines.index("examples:")
    flags = next((number for number, line in enumerate(lines) if line in FLAG_HEADINGS), examples)
    rows = [FLAG_ROW.match(line) for line in lines[flags:examples] if line and line not in FLAG_HEADINGS]
    connection = text.partition(f"\n{FLAG_HEADINGS[1]}\n")[2].splitlines()
    if None in rows:
        raise Failure(f"the help of `daybook {name}` has a flag that cannot be read")
    return Command(
        name=name,
        summary=summary.removeprefix(f"daybook {name}: "),
        arguments=lines[usage].removeprefix(prefix).removesuffix("[FLAGS]").split(),
        description="\n".join(lines[usage + 1 : flags]).strip("\n").splitlines(),
        flags=[Flag(row[1], row[2] or "", row[3] or "", row[4], row[0] in connection) for row in rows if row],
        examples=[line.removeprefix("  ") for line in lines[examples + 1 :] if line],
    )
