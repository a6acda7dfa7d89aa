#!/usr/bin/env python3
"""The program's own parser accepts every `daybook` command line in README.md and docs/.

Each line gets `--help`, so the program checks its command, flags and missing values, and runs nothing.
Operands, required flags and the values themselves are not checked.
"""

import functools
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from support.guides import BLOCK, commands
from support.harness import BINARY, ROOT, Suite
from support.wire import equal, holds

Words = tuple[str, ...]

# The program where a shell would run it. Elsewhere the word is a user, a package or a directory.
INVOCATION = re.compile(
    r"""(?m)(?:^|[|;(']|&&|\ --|\bdo|\buntil|\bexec\ daybook)\ *(?:\S*(?:bin|release)/)?daybook\ +
    (?![0-9:(]|daybook/)((?:"[^"\n]*"|'[^'\n]*'|[^\n|;&)'"\#])*)""",
    re.VERBOSE,
)
# Inline code that begins like a command line: certificates' names, and what `daybook version` prints.
NOT_COMMANDS = re.compile(r"daybook (\d|node (\d|N|ID)|gateway (front|NAME)|[A-Z])")


def in_block(block: str) -> Iterator[Words]:
    for match in INVOCATION.finditer(commands(block).replace("\\\n", " ")):
        yield tuple(shlex.split(match[1]))


def in_prose(text: str) -> Iterator[Words]:
    """Prose names flags without their values, so each gets one that switches accept too."""
    for span in re.findall(r"`([^`]+)`", text):
        code = " ".join(span.split())
        if code.startswith("daybook ") and not NOT_COMMANDS.match(code):
            for words in in_block(code):
                yield tuple(
                    f"{word}=1" if re.fullmatch(r"--(?!help)[\w-]+", word) else word for word in words
                )


def command_lines(text: str) -> set[Words]:
    lines = {words for block in BLOCK.findall(text) for words in in_block(block)}
    return lines | set(in_prose(BLOCK.sub("", text)))


@functools.cache
def parser_error(words: Words) -> str:
    """Why the program rejects the line; empty if it accepts it."""
    # After `--`, `--help` would be an operand, and the command would run.
    arguments = words[: words.index("--")] if "--" in words else words
    help_flag = () if arguments[:1] == ("help",) or "--help" in arguments else ("--help",)
    done = subprocess.run(
        [BINARY, *arguments, *help_flag],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return "" if done.returncode == 0 else done.stderr.partition("\n")[0] or f"exit code {done.returncode}"


def errors(text: str) -> list[str]:
    lines = sorted(command_lines(text))
    return [f"daybook {shlex.join(words)}: {error}" for words in lines if (error := parser_error(words))]


def main() -> int:
    suite = Suite()
    with suite.check("wrong commands, wrong flags and missing values are found"):
        for wrong in (
            "```sh\ndaybook stauts\n```",
            "```sh\ndaybook status \\\n  --to\n```",
            "```sh\nssh host 'true &&\n  runuser -u daybook -- daybook init node --follow'\n```",
            "```\n$ daybook token frobnicate\n```",
            "Run `daybook status\n--follow`.",
        ):
            equal(len(errors(wrong)), 1, f"errors in {wrong!r}")
    total = 0
    for page in (Path(ROOT, "README.md"), *sorted(Path(ROOT, "docs").rglob("*.md"))):
        text = page.read_text(encoding="utf-8")
        if count := len(command_lines(text)):
            total += count
            with suite.check(f"{page.relative_to(ROOT)}: {count} command lines"):
                found = errors(text)
                holds(not found, "\n".join(found))
    with suite.check("the manual's command lines were found"):
        holds(total > 200, f"only {total}")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
