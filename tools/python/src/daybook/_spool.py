"""The folder in which events wait for the cluster. The Swift library shares its format.

1. `spool.json` has the version, the addresses that the waiting events are for, and whether Daybook has
   answered there. It also has the application of each token that has posted, by the token's public id.
2. A waiting file, `STAMP-BYTES-ID.ndjson`, is one request of that token. Names sort in the order of posting.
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

_WAITING = re.compile(r"[0-9]{20}-[0-9]+(?:-[0-9a-f]{16})?\.ndjson")
_TOKEN_ID = re.compile(r"dbk_[a-z]+_([0-9a-f]{16})_")
_OWN_NAMES = {"write.lock", "send.lock", "writing.tmp", "refused", "lost+found"}


def size_of(name: str) -> int:
    return int(name[21:-7].partition("-")[0])


def writer_of(name: str) -> str:
    """The id of the token whose client wrote the file. It is empty if the token was malformed."""
    return name[21:-7].partition("-")[2]


class Spool:
    def __init__(self, folder: FilePath, urls: list[str], most_bytes: int, token: str = "") -> None:
        if sys.platform == "win32":
            raise SpoolError("A spool needs flock, which Windows lacks")
        self.folder, self._urls, self._most_bytes = Path(folder).expanduser().absolute(), urls, most_bytes
        self.token_id = found[1] if (found := _TOKEN_ID.match(token)) else ""
        # The files of these tokens are another application's, and count only towards the limits.
        self.foreign: set[str] = set()
        with self._as_spool_error():
            self.folder.mkdir(0o700, parents=True, exist_ok=True)
            names = {name for name in os.listdir(self.folder) if not _WAITING.fullmatch(name)}
            if "spool.json" not in names and names - _OWN_NAMES:
                raise SpoolError(f"{self.folder} has other files: give the spool a folder of its own")
            if self.folder.stat().st_uid != os.geteuid():
                raise SpoolError(f"{self.folder} belongs to another user: give each user a spool")
            self.folder.chmod(0o700)
            _sync(self.folder.parent)
        self.applications()

    def is_empty(self) -> bool:
        with self._as_spool_error(), os.scandir(self.folder) as entries:
            names = filter(_WAITING.fullmatch, (entry.name for entry in entries))
            return all(writer_of(name) in self.foreign for name in names)

    def waiting(self) -> list[str]:
        """The names of the waiting files, oldest first."""
        with self.lock("write.lock"):
            names, _ = self._claim()
        return sorted(name for name in names if writer_of(name) not in self.foreign)

    def applications(self, own: str | None = None) -> dict[str, str]:
        """The known application of each token id. `own` is first stored as that of this client's token."""
        with self.lock("write.lock"):
            return self._claim(own)[1]

    def bind(self) -> None:
        """Notes that Daybook has answered. Until then, other addresses may replace this client's."""
        with self.lock("write.lock"):
            self._claim(answered=True)

    def add(self, lines: list[bytes], answered: bool = False, own: str | None = None) -> None:
        """Returns when the events are on disk.

        It first notes what this client knows, because another may have claimed the folder while it was empty.
        """
        data = b"\n".join(lines) + b"\n"
        with self.lock("write.lock"):
            names, _ = self._claim(own, answered)
            held = sum(map(size_of, names))
            if len(names) >= MOST_FILES or held + len(data) > self._most_bytes:
                raise SpoolError(f"The spool {self.folder} is full: {held} bytes wait in {len(names)} files")
            stamp = max(time.time_ns(), int(max(names)[:20]) + 1 if names else 0)
            stem = f"{stamp:020}-{len(data)}-{self.token_id}".rstrip("-")
            _write(self.folder / f"{stem}.ndjson", data)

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

    def _claim(self, own: str | None = None, answered: bool = False) -> tuple[list[str], dict[str, str]]:
        """Makes the spool this cluster's, and lists its files and applications. The caller holds `write.lock`."""
        names = list(filter(_WAITING.fullmatch, os.listdir(self.folder)))
        path = self.folder / "spool.json"
        applications = {} if own is None else {self.token_id: own}
        stored = None
        if path.exists():
            try:
                stored = json.loads(path.read_bytes())
                if stored["version"] != VERSION:
                    raise SpoolError(f"{path} has version {stored['version']}: use the library that wrote it")
                is_other = set(stored["urls"]).isdisjoint(self._urls)
                applications = stored.get("applications", {}) | applications
            except (ValueError, LookupError, TypeError) as error:
                raise SpoolError(f"{path} is damaged: delete it if the spool is for this cluster") from error
            if stored.get("answered") and not is_other:
                answered = True
            elif stored.get("answered") and names:
                raise SpoolError(
                    f"Events in {self.folder} wait for {', '.join(stored['urls'])}. To send them, use that "
                    "address, or delete spool.json there if the cluster has moved. Another cluster needs "
                    "another folder"
                )
        label = {"version": VERSION, "urls": self._urls, "answered": answered, "applications": applications}
        if label != stored:
            _write(path, json.dumps(label).encode())
        return names, applications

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
