"""The folder in which events wait for the cluster. The Swift library shares its format.

1. `spool.json` has the version, and the addresses that the waiting events are for.
2. A waiting file, `STAMP-BYTES.ndjson`, is one request. Names sort in the order of posting.
3. A writer holds `write.lock` while it chooses a name, and writes, syncs and renames the file.
4. The sender holds `send.lock`, and deletes a file once the cluster has decided all its events.
5. Refused events are kept in `refused/`, with the server's response.
"""

import json
import os
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ._errors import SpoolError
from ._settings import FilePath

if sys.platform != "win32":
    import fcntl

VERSION = 1
# A post fails if the spool has this many files.
MOST_FILES = 100_000

_WAITING = re.compile(r"[0-9]{20}-[0-9]+\.ndjson")
_OWN_NAMES = {"write.lock", "send.lock", "writing.tmp", "refused", "lost+found"}


def size_of(name: str) -> int:
    return int(name[21:-7])


class Spool:
    def __init__(self, folder: FilePath, urls: list[str], most_bytes: int) -> None:
        if sys.platform == "win32":
            raise SpoolError("A spool needs flock, which Windows lacks")
        self.folder, self._urls, self._most_bytes = Path(folder).expanduser().absolute(), urls, most_bytes
        with self._as_spool_error():
            self.folder.mkdir(0o700, parents=True, exist_ok=True)
            names = {name for name in os.listdir(self.folder) if not _WAITING.fullmatch(name)}
            if "spool.json" not in names and names - _OWN_NAMES:
                raise SpoolError(f"{self.folder} has other files: give the spool a folder of its own")
            if self.folder.stat().st_uid != os.geteuid():
                raise SpoolError(f"{self.folder} belongs to another user: give each user a spool")
            self.folder.chmod(0o700)
            _sync(self.folder.parent)
        self.waiting()

    def is_empty(self) -> bool:
        with self._as_spool_error(), os.scandir(self.folder) as entries:
            return not any(_WAITING.fullmatch(entry.name) for entry in entries)

    def waiting(self) -> list[str]:
        """The names of the waiting files, oldest first."""
        with self.lock("write.lock"):
            return self._claim()

    def add(self, lines: list[bytes]) -> None:
        """Returns when the events are on disk."""
        data = b"\n".join(lines) + b"\n"
        with self.lock("write.lock"):
            names = self._claim()
            held = sum(map(size_of, names))
            if len(names) >= MOST_FILES or held + len(data) > self._most_bytes:
                raise SpoolError(f"The spool {self.folder} is full: {held} bytes wait in {len(names)} files")
            stamp = max(time.time_ns(), int(names[-1][:20]) + 1 if names else 0)
            _write(self.folder / f"{stamp:020}-{len(data)}.ndjson", data)

    def read(self, name: str) -> list[bytes]:
        return [line for line in (self.folder / name).read_bytes().split(b"\n") if line.strip()]

    def remove(self, name: str, refused: list[tuple[bytes, bytes]]) -> None:
        """Deletes a file that was sent, and keeps each `refused` event with the server's response."""
        if refused:
            kept = self.folder / "refused" / name
            kept.parent.mkdir(0o700, exist_ok=True)
            _sync(self.folder)
            _write(kept.with_suffix(".errors"), b"".join(response + b"\n" for _, response in refused))
            _write(kept, b"".join(event + b"\n" for event, _ in refused))
        (self.folder / name).unlink()

    @contextmanager
    def lock(self, name: str, seconds: float | None = None) -> Iterator[bool]:
        """Holds a lock against other threads and processes. Yields False if `seconds` pass without it."""
        with self._as_spool_error(), open(self.folder / name, "ab", opener=_open_private) as file:
            deadline = time.monotonic() + (seconds or 0)
            while not (is_held := _flock(file.fileno(), seconds is None)) and time.monotonic() < deadline:
                time.sleep(0.005)
            try:
                yield is_held
            finally:
                # Closing would not release the lock while a forked process has the file open.
                fcntl.flock(file, fcntl.LOCK_UN)

    def _claim(self) -> list[str]:
        """Makes the spool this cluster's, and lists its files. The caller holds `write.lock`."""
        names = sorted(filter(_WAITING.fullmatch, os.listdir(self.folder)))
        path = self.folder / "spool.json"
        if path.exists():
            try:
                stored = json.loads(path.read_bytes())
                if stored["version"] != VERSION:
                    raise SpoolError(f"{path} has version {stored['version']}: use the library that wrote it")
                urls = set(stored["urls"])
            except (ValueError, LookupError, TypeError) as error:
                raise SpoolError(f"{path} is damaged: delete it if the spool is for this cluster") from error
            if urls == set(self._urls):
                return names
            if names and urls.isdisjoint(self._urls):
                raise SpoolError(
                    f"Events in {self.folder} wait for {', '.join(stored['urls'])}. Use another folder, or "
                    "delete its spool.json if that cluster has moved"
                )
        _write(path, json.dumps({"version": VERSION, "urls": self._urls}).encode())
        return names

    @contextmanager
    def _as_spool_error(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise SpoolError(f"The spool {self.folder} cannot be used: {error}") from error


def _flock(descriptor: int, blocks: bool) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | (0 if blocks else fcntl.LOCK_NB))
    except BlockingIOError:
        return False
    return True


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


def _write(path: Path, data: bytes) -> None:
    """Puts a whole file into place durably, or none."""
    temporary = path.with_name("writing.tmp")
    with open(temporary, "wb", opener=_open_private) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)
    _sync(path.parent)


def _sync(folder: Path) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
