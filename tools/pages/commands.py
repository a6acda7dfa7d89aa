"""docs/reference/commands.md: the help texts of the program."""

import itertools
import re
from pathlib import Path

from packages.helptexts import Command, Flag, read_program

HEAD: str = """# Commands

These are the texts of `daybook COMMAND --help`. [Command line](cli.md) has the rules that commands share.
"""


def escaped(text: str) -> str:
    """Plain text as Markdown. Code in backticks stays as it is, and flags become code."""
    parts = re.split(r"(`[^`]*`|(?<![\w-])--[a-z][a-z0-9-]*)", text)
    parts[::2] = [re.sub(r"[\\*<\[]|(?<![^\W_])_|_(?![^\W_])", r"\\\g<0>", part) for part in parts[::2]]
    parts[1::2] = [f"`{part.strip('`')}`" for part in parts[1::2]]
    return "".join(parts)


def fenced(lines: list[str], language: str) -> str:
    return "\n".join([f"```{language}", *lines, "```"])


def paragraphs(lines: list[str]) -> list[str]:
    """Prose is filled anew; lines that begin with two spaces stay as they are."""
    blocks: list[str] = []
    for (is_text, is_literal), group in itertools.groupby(lines, lambda line: (bool(line), line[:2] == "  ")):
        if is_literal:
            blocks.append(fenced([line[2:] for line in group], "text"))
        elif is_text:
            blocks.append(escaped(" ".join(group)))
    return blocks


def table(flags: list[Flag]) -> str:
    rows = ["| flag | meaning |", "|---|---|"]
    for flag in flags:
        title = f"`--{flag.name} {flag.value}".rstrip() + (f"`, `{flag.short}`" if flag.short else "`")
        cells = (cell.replace("|", "\\|") for cell in (title, escaped(flag.meaning)))
        rows.append(f"| {' | '.join(cells)} |")
    return "\n".join(rows)


def section(command: Command, connection: list[Flag]) -> list[str]:
    """`connection` are the flags that the page explains once."""
    connects = all(flag in command.flags for flag in connection)
    own = [flag for flag in command.flags if not (connects and flag in connection)]
    usage = ["daybook", command.name, *command.arguments]
    return [
        f"## daybook {command.name}",
        escaped(command.summary[0].upper() + command.summary[1:] + "."),
        fenced([" ".join(usage if "[FLAGS]" in usage else [*usage, "[FLAGS]"])], "text"),
        *paragraphs(command.description),
        *([table(own)] if own else []),
        *(["It also takes the [connection flags](#connection-flags)."] if connects else []),
        fenced(command.examples, "sh"),
    ]


def page(binary: Path) -> str:
    program = read_program(binary)
    status = next(command for command in program.commands if command.name == "status")
    connection = [flag for flag in status.flags if flag.is_for_connection]
    index = (
        f"[{group}](#daybook-{commands[0].name.replace(' ', '-')})"
        for group, commands in program.groups().items()
    )
    blocks = [", ".join(sorted(index)), "## Connection flags", table(connection)]
    blocks += [block for command in program.commands for block in section(command, connection)]
    return HEAD + "".join(f"\n{block}\n" for block in blocks)
