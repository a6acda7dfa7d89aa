"""The manual's code blocks, so that tests run the text that readers copy."""

import re
import textwrap
from pathlib import Path

from support.harness import ROOT

BLOCK = re.compile(r"(?ms)^ *```\w*\n(.*?)^ *```$")

# A guide's name or a path, with `#heading` for one section. A tuple names several of those.
Pages = str | tuple[str, ...]
BY_HAND: Pages = ("docs/reference/manual-clusters.md", "tls#in-a-manual-setup", "restore#in-a-manual-setup")
PACKAGED_BACKUPS: Pages = ("backup", "restore#with-the-package")


def text_of(page: str) -> str:
    """A page, or the section of it that a heading of the second level begins."""
    name, _, heading = page.partition("#")
    text = Path(ROOT, name if name.endswith(".md") else f"docs/guides/{name}.md").read_text(encoding="utf-8")
    if not heading:
        return text
    sections = {each.partition("\n")[0].lower().replace(" ", "-"): each for each in text.split("\n## ")}
    return sections[heading]


def guide(words: str, page: Pages = BY_HAND) -> str:
    """The only code block of these pages that contains these words."""
    pages: tuple[str, ...] = (page,) if isinstance(page, str) else page
    blocks: list[str] = [block for each in pages for block in BLOCK.findall(text_of(each)) if words in block]
    assert len(blocks) == 1, f"blocks with {words!r} in {page}"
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
