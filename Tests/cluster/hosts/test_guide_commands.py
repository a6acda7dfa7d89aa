"""The program's own parser accepts every `daybook` command line in README.md and docs/.

Each line gets `--help`, so the program checks its command, flags and missing values, and runs nothing.
Operands, required flags and the values themselves are not checked.
"""

import functools
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.guides import BLOCK, commands
from support.harness import ROOT
from support.program import daybook

Words = tuple[str, ...]

# The program where a shell would run it. Elsewhere the word is a user, a package or a directory.
INVOCATION = re.compile(
    r"""(?m)(?:^|[|;(']|&&|\ --|\bdo|\buntil|\bexec\ daybook)\ *(?:\S*(?:bin|release)/)?daybook\ +
    (?![0-9:(]|daybook/)((?:"[^"\n]*"|'[^'\n]*'|[^\n|;&)'"\#])*)""",
    re.VERBOSE,
)
# Inline code that begins like a command line: certificates' names, a signed text, and what `daybook version` prints.
NOT_COMMANDS = re.compile(r"daybook (\d|node (\d|N|ID)|gateway (front|NAME)|invitation NODE|[A-Z])")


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
    done = daybook(*arguments, *help_flag, code=None)
    return "" if done.returncode == 0 else done.stderr.partition("\n")[0] or f"exit code {done.returncode}"


def errors(text: str) -> list[str]:
    lines = sorted(command_lines(text))
    return [f"daybook {shlex.join(words)}: {error}" for words in lines if (error := parser_error(words))]


def page_text(page):
    return Path(ROOT, page).read_text(encoding="utf-8")


PAGES = ["README.md", *sorted(str(path.relative_to(ROOT)) for path in Path(ROOT, "docs").rglob("*.md"))]
WRONG = {
    "command": "```sh\ndaybook stauts\n```",
    "missing-value": "```sh\ndaybook status \\\n  --to\n```",
    "flag-within-ssh": "```sh\nssh host 'true &&\n  runuser -u daybook -- daybook init node --follow'\n```",
    "verb-after-prompt": "```\n$ daybook token frobnicate\n```",
    "flag-in-prose": "Run `daybook status\n--follow`.",
}


@pytest.mark.parametrize("text", WRONG.values(), ids=WRONG)
def test_a_wrong_command_line_is_found(text):
    assert len(errors(text)) == 1


@pytest.mark.parametrize("page", [page for page in PAGES if "daybook " in page_text(page)])
def test_the_parser_accepts_the_command_lines_of(page):
    found = errors(page_text(page))
    assert not found, "\n".join(found)


def test_the_command_lines_of_the_manual_are_found():
    assert sum(len(command_lines(page_text(page))) for page in PAGES) > 200
