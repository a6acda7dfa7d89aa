"""Part of verify_export.py: a strict tar reader. It accepts only what every `tar` program unpacks alike:
plain files, and zeros between and after them."""

import io
import re
from collections.abc import Iterator
from typing import BinaryIO

from verify_proof import ProofError

BLOCK_BYTES = 512
# Bytes of one member; a longer one is refused. A gateway writes about 4 MiB of lines into one.
MEMBER_BYTES = 64 * 1024 * 1024
# Zeros after the last member, with which `tar` fills its last record; more are refused.
TRAILER_BYTES = 1024 * 1024
ADVICE = "If it was unpacked and packed again, verify the original file"
# The numbers of a header: mode, owner, group, size, time, checksum and device.
NUMBER_FIELDS = (
    (100, 108),
    (108, 116),
    (116, 124),
    (124, 136),
    (136, 148),
    (148, 156),
    (329, 337),
    (337, 345),
)


class TarReader:
    """Reads the members in an order that the caller dictates."""

    def __init__(self, file: BinaryIO) -> None:
        self.file = file
        # Of the next member; None at the end of the archive.
        self.next_name: str | None = None
        self.next_size = 0
        block = file.read(BLOCK_BYTES)
        if not block:
            raise ProofError("it is empty")
        if not _header(block):
            raise ProofError("it is no export. If it is compressed or encrypted, undo that first")
        self._advance(block)

    def take(self, name: str, limit: int = MEMBER_BYTES) -> bytes:
        """The contents of the next member, which must have this name."""
        if self.next_name is None:
            raise ProofError(f"it has no {name}")
        if self.next_name != name:
            raise ProofError(f"it has {_quoted(self.next_name)} where an export has {name}. {ADVICE}")
        if self.next_size > limit:
            raise ProofError(f"{name} is too long")
        contents = self._read(self.next_size)
        if any(self._read(-self.next_size % BLOCK_BYTES)):
            raise ProofError(f"it has hidden bytes after {name}")
        self._advance(self._read(BLOCK_BYTES))
        return contents

    def take_lines(self, name: str) -> Iterator[bytes]:
        """The lines of the next member, without their line feeds."""
        contents = self.take(name)
        if not contents:
            raise ProofError(f"{name} is empty")
        if not contents.endswith(b"\n"):
            raise ProofError(f"the last line of {name} is cut off")
        return (line[:-1] for line in io.BytesIO(contents))

    def finish(self) -> None:
        """Checks that nothing follows the members that were taken."""
        if self.next_name is not None:
            raise ProofError(f"it has {_quoted(self.next_name)} after the end of the export")
        rest = self.file.read(TRAILER_BYTES + 1)
        if len(rest) > TRAILER_BYTES or any(rest):
            raise ProofError("it has hidden bytes after its end")
        if len(rest) < BLOCK_BYTES:
            raise ProofError("it ends too early")

    def _advance(self, block: bytes) -> None:
        self.next_name = None
        if not any(block):
            return
        header = _header(block)
        if not header:
            raise ProofError("it has a damaged tar header")
        if not _is_plain_file(block):
            raise ProofError(f"its member {_quoted(header[0])} is not a plain file. {ADVICE}")
        self.next_name, self.next_size = header

    def _read(self, count: int) -> bytes:
        contents = self.file.read(count)
        if len(contents) != count:
            raise ProofError("it ends too early")
        return contents


def _header(block: bytes) -> tuple[str, int] | None:
    """Name and size of a member (POSIX.1-2017, pax, "ustar Interchange Format")."""
    name, size, checksum = (
        re.split(rb"[\0 ]", field)[0] for field in (block[:100], block[124:136], block[148:156])
    )
    if len(block) != BLOCK_BYTES or block[257:262] != b"ustar":
        return None
    if not re.fullmatch(rb"[0-7]+ [0-7]+", size + b" " + checksum):
        return None
    if int(checksum, 8) != sum(block[:148] + b" " * 8 + block[156:]):
        return None
    return name.decode("latin-1"), int(size, 8)


def _is_plain_file(block: bytes) -> bool:
    """No link, extension or prefix, and nothing after the name or a number."""
    return (
        block[257:265] in (b"ustar\x0000", b"ustar  \0")
        and block[156] in b"\x000"
        and bool(re.fullmatch(rb"[^\0- ]*\0*", block[:100]))
        and not any(block[157:257] + block[345:])
        and all(re.fullmatch(rb"[0-7]*[\0 ]*", block[start:end]) for start, end in NUMBER_FIELDS)
    )


def _quoted(name: str) -> str:
    """A name from the file, so that it cannot pass for a sentence or control a terminal."""
    return '"' + re.sub(r"[^A-Za-z0-9./@-]", "?", name[:40]) + '"'
