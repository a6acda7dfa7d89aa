"""Reads, searches and edits stored files whether or not they are compressed.

Never search a segment's raw bytes: in a compressed one the search finds nothing, erased or not.
"""

import contextlib
import os
import sys
import unicodedata
from pathlib import Path

from support.harness import ROOT

sys.path.insert(0, os.path.join(ROOT, "tools"))
import compressed_segments
import read_segments

# In a node's directory that has compressed segments.
COMPRESSION_MARK: str = "compressed-needs-newer-daybook.segment"
# For the environment of nodes whose test is about uncompressed files.
NO_COMPRESSION: dict[str, str] = {"DAYBOOK_UNCOMPRESSED_SEGMENTS": "all"}
# The most that a frame of a column file holds.
SECTION_BYTES: int = 16 << 20


def is_compressed(path: str | Path) -> bool:
    with open(path, "rb") as file:
        return file.read(len(compressed_segments.MAGIC)) == compressed_segments.MAGIC


def is_columns(path: str | Path) -> bool:
    return ".columns" in Path(path).name


def plain_bytes(path: str | Path) -> bytes:
    """The file's bytes; of a segment, those that offsets and digests refer to."""
    return compressed_segments.decompress(Path(path).read_bytes(), read_segments.crc32c)[0]


def write_plain(path: str | Path, data: bytes | bytearray) -> None:
    """Stores an uncompressed segment in the same inode, so that hard links stay. Its node must be stopped."""
    Path(path).write_bytes(data)


def searchable_bytes(path: str | Path) -> bytes:
    """Everything that can be recovered from any file: its raw bytes, then those of all zstd frames in it."""
    data: bytes = Path(path).read_bytes()
    limit: int = SECTION_BYTES if is_columns(path) else compressed_segments.CHUNK_BYTES
    return data.rstrip(b"\0") + bytes(64) + b"".join(compressed_segments.scan_frames(data, limit))


def spellings(path: str | Path, text: bytes) -> set[bytes]:
    """How the file would store the text: column files have notes in lower case, with decomposed accents."""
    if not is_columns(path):
        return {text}
    decomposed: str = unicodedata.normalize("NFD", text.decode(errors="surrogateescape"))
    return {text, unicodedata.normalize("NFD", decomposed.casefold()).encode(errors="surrogateescape")}


def holding(directory: str | Path, *texts: bytes) -> list[str]:
    """The files in and below the directory that hold any of the texts, by relative path.

    A running node may replace files meanwhile, so the search goes on until no new name has appeared.
    """
    found: list[str] = []
    searched: set[Path] = set()
    for _ in range(10):
        paths: list[Path] = sorted(set(Path(directory).rglob("*")) - searched)
        if not paths:
            break
        searched.update(paths)
        for path in paths:
            with contextlib.suppress(FileNotFoundError):
                content: bytes = searchable_bytes(path) if path.is_file() else b""
                if any(form in content for text in texts for form in spellings(path, text)):
                    found.append(str(path.relative_to(directory)))
    return found


def flip_stored(path: str | Path, offset: int) -> None:
    """Flips one bit of the file as it is stored."""
    with open(path, "r+b") as file:
        file.seek(offset)
        byte: int = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0x10]))


def contents(directory: Path) -> dict[str, bytes]:
    """All files but the note about a failed backup run."""
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.name != ".last-failure"}
