"""Small file systems for the nodes, on which another program leaves little more than the documented room."""

import contextlib
import os
import shutil
from pathlib import Path

from support.small_disks import MIB, mount_small_disk, unmount

SEGMENT_BYTES = 65_536
DISK_BYTES = 32 * MIB
WATERMARK = 10 * SEGMENT_BYTES
# For what one operation posts, until it is compressed.
POSTED_BYTES = 600_000


def allocated_bytes(directory: Path) -> int:
    """Like `du`."""
    total = 0
    for path in (directory, *directory.rglob("*")):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


class Disk:
    """`fullness` is the share of it that is in use, unless that leaves less than the documented room."""

    def __init__(self, path: Path, fullness: float) -> None:
        self.path, self.fullness = path, fullness
        self.ballast = path / "ballast"
        path.mkdir()
        if not mount_small_disk(path.with_suffix(".img"), path, DISK_BYTES, "-O", "^has_journal"):
            raise SystemExit("--disks needs the right to mount file systems")
        self.ballast.touch()
        self.empty_bytes = shutil.disk_usage(path).used - allocated_bytes(path)

    def close(self) -> None:
        unmount(self.path)

    def documented_room(self) -> int:
        """The watermark, a segment and the largest index table (installing.md)."""
        return WATERMARK + self.largest("*.segment") + self.largest("*.index")

    def largest(self, pattern: str) -> int:
        sizes = [0]
        for file in self.path.rglob(pattern):
            with contextlib.suppress(FileNotFoundError):
                sizes.append(file.stat().st_size)
        return max(sizes)

    def leave_free(self, byte_count: int) -> None:
        size = max(self.ballast.stat().st_size + shutil.disk_usage(self.path).free - byte_count, 0)
        with self.ballast.open("r+b") as file, contextlib.suppress(OSError):
            if size <= self.ballast.stat().st_size:
                file.truncate(size)
            else:
                os.posix_fallocate(file.fileno(), 0, size)

    def adjust(self) -> None:
        share = int(shutil.disk_usage(self.path).total * (1 - self.fullness))
        self.leave_free(max(share, self.documented_room() + POSTED_BYTES))

    def hidden_bytes(self) -> int:
        """What is in use and in no file, such as deleted files that are open."""
        return shutil.disk_usage(self.path).used - self.empty_bytes - allocated_bytes(self.path)
