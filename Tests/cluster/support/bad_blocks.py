"""Blocks that fail with EIO, for processes that run with `environment()`.

The file itself holds the mark of a bad block. So the fault follows renames, links and a test's own copies,
needs no privilege, and ends when the block is overwritten whole or the file is replaced.
"""

import atexit
import functools
import shutil
import tempfile
from pathlib import Path

from support.preload import build_library

BLOCK = 4096
MARK = b"\xfebad block of a test\xfe"


@functools.cache
def environment() -> dict[str, str]:
    """The variables that load bad_blocks.c, from a place that every user can read."""
    folder = Path(tempfile.mkdtemp(prefix="daybook-bad-blocks-", dir="/tmp"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    variables = build_library(folder, "bad_blocks")
    for path in (folder, *folder.iterdir()):
        path.chmod(0o755)
    return variables


def make_unreadable(path: Path, offset: int = 0, count: int = 1) -> range:
    """Destroys the blocks that these stored bytes touch, and returns the offsets that are lost.

    A last block of fewer than four bytes is only overwritten.
    """
    size = path.stat().st_size
    assert 0 <= offset < size, f"{path} has no byte {offset}"
    lost = range(offset - offset % BLOCK, min(size, -(-(offset + count) // BLOCK) * BLOCK))
    with path.open("r+b") as file:
        file.seek(lost.start)
        for start in lost[::BLOCK]:
            file.write(MARK.ljust(BLOCK, b"\xfe")[: size - start])
    return lost


def has_bad_block(path: Path) -> bool:
    return MARK in path.read_bytes()
