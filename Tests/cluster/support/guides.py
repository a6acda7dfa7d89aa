"""The manual's code blocks, so that tests run the text that readers copy."""

import re
import textwrap
from pathlib import Path

from support.harness import ROOT

BLOCK = re.compile(r"(?ms)^ *```\w*\n(.*?)^ *```$")
BY_HAND = "docs/reference/manual-clusters.md"


def guide(words: str, page: str = BY_HAND) -> str:
    """The only code block of a page that contains these words. `page` is a guide's name, or a path."""
    path = Path(ROOT, page if page.endswith(".md") else f"docs/guides/{page}.md")
    blocks: list[str] = [block for block in BLOCK.findall(path.read_text(encoding="utf-8")) if words in block]
    assert len(blocks) == 1, f"blocks with {words!r} in {path.name}"
    return textwrap.dedent(blocks[0])


def program_of(page: str, language: str) -> str:
    """The blocks of that language on a page, in order, except a package's manifest. `page` is a path."""
    text = Path(ROOT, page).read_text(encoding="utf-8")
    blocks: list[str] = re.findall(rf"(?ms)^```{language}\n(.*?)^```$", text)
    assert blocks, f"{page} has no block of {language}"
    return "\n".join(block for block in blocks if "swift-tools-version" not in block)


def replaced(text: str, replacements: dict[str, str]) -> str:
    """Puts a test's paths and addresses into a block. Fails if the block lacks one of the originals."""
    for old, new in replacements.items():
        assert old in text, f"the guide no longer has {old}"
        text = text.replace(old, new)
    return text


def commands(block: str) -> str:
    """A block without its sample output: if any lines have the prompt `$`, only those."""
    prompted: list[str] = re.findall(r"(?m)^ *\$ (.*\n)", block)
    return "".join(prompted) or block
