"""What the checks of nodes' files share: filling, finding and damaging them, small disks."""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile

from support.amounts import scaled
from support.harness import until
from support.stored_files import flip_stored, holding, is_compressed, plain_bytes, write_plain
from support.wire import ask, bearer, event, json_lines

DISK_BYTES = 40 * 1024 * 1024
# The default size of segments, scaled like the data of `fill`.
SCALED_SEGMENTS = ("--segment-bytes", str(scaled(16 * 1024 * 1024)))


def segments(directory):
    """Paths of the segments that hold entries, in order."""
    return [os.path.join(directory, name) for name in sorted(os.listdir(directory))
            if re.fullmatch(r"[0-9]{20}\.segment", name)]


def until_same_segments(directories):
    """Waits until running nodes have the same segments, but for the zeros behind the last entry; returns
    how many. One look is not enough: a leader appends checkpoints while nobody posts."""
    def contents(directory):
        return {os.path.basename(path): plain_bytes(path).rstrip(b"\0") for path in segments(directory)}

    differing = []

    def count():
        first = contents(directories[0])
        differing.clear()
        for directory in directories[1:]:
            other = contents(directory)
            differing.extend(f"{directory}/{name}" for name in sorted({*first, *other})
                             if first.get(name) != other.get(name))
        return 0 if differing else len(first)

    try:
        return until(count, 60, "the same segments")
    except AssertionError:
        raise AssertionError(f"segments that are not as in {directories[0]}: {differing}") from None


def fill(cluster, megabytes, name="fill"):
    """Appends events until the log has that much more, scaled; returns how many were recorded."""
    notes = ["x" * scaled(60000)]
    recorded = 0
    for part in range(megabytes // 8 + 1):
        lines = json_lines(event(f"{name}-{part}-{number}", notes=notes) for number in range(140))
        answer = ask(cluster.port, "POST", "/v1/events", lines, bearer(cluster.token)
                     + [("Content-Type", "application/x-ndjson")], timeout=60)
        assert {line["code"] for line in answer.lines} == {200}, answer.body[:300]
        recorded += len(answer.lines)
    return recorded


def holds_text(directory: str, text: str) -> bool:
    """Whether a file of the directory has the text. A running node may remove files meanwhile."""
    return bool(holding(directory, text.encode()))


def flip(path, offset):
    """Turns one bit of the byte at the offset. A compressed segment is decompressed first."""
    if is_compressed(path):
        write_plain(path, plain_bytes(path))
    flip_stored(path, offset)


@contextlib.contextmanager
def small_disk():
    """A file system of DISK_BYTES in memory; None where this user may not mount."""
    path = tempfile.mkdtemp(prefix="daybook-disk-")
    mounted = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", path],
        capture_output=True, check=False).returncode == 0
    try:
        yield path if mounted else None
    finally:
        if mounted:
            subprocess.run(["umount", path], check=True)
        os.rmdir(path)


def leave_free(disk, count):
    """Fills a small disk but for `count` bytes."""
    (disk / "filler").unlink(missing_ok=True)
    with open(disk / "filler", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - count)
