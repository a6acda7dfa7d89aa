"""A wall clock that a test moves, for all processes that get its environment."""

import contextlib
import os
import time
from pathlib import Path
from unittest import SkipTest

HOUR = 3_600
DAY = 24 * HOUR


def find_library() -> Path | None:
    patterns = ("lib/*/faketime", "lib/faketime", "lib64/faketime", "local/lib/faketime")
    found = (path for pattern in patterns for path in Path("/usr").glob(f"{pattern}/libfaketimeMT.so.1"))
    return next(found, None)


def faketime_library() -> str:
    if library := find_library():
        return str(library)
    raise SkipTest("libfaketime is not installed")


def remove_shared_memory(pid: int) -> None:
    """libfaketime leaves its shared memory behind, unless a process runs its exit handlers."""
    for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
        # Another user may have left it, under the same process id.
        with contextlib.suppress(FileNotFoundError, PermissionError):
            os.unlink(f"/dev/shm/{name}")


class FakeClock:
    def __init__(self, file: Path) -> None:
        self.file = file
        self.offset = 0
        self.environment = {
            "LD_PRELOAD": faketime_library(),
            "FAKETIME_TIMESTAMP_FILE": str(file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        self.move(0)

    def move(self, seconds: float) -> None:
        self.offset += round(seconds)
        draft = self.file.with_suffix(".new")
        draft.write_text(f"{self.offset:+}\n")
        draft.replace(self.file)

    def now(self) -> float:
        return time.time() + self.offset
