"""Posting events, directly or through the spool.

1. An event is encoded once, so every attempt has the same content, and a repeated one is a duplicate.
2. With a spool, an event goes directly only if nothing waits. If the request fails, it is spooled.
3. After a failure, posts go to the spool at once for a growing pause.
4. A poster looks for the sender's lock after it has added a file, and the sender looks for files after it
   has released the lock. So one of them sends the file.
5. A sender leaves the files of a token that is known to be another application's. It sends all others, so
   that a token can be corrected or replaced.
"""

import socket
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any, TypeVar

from urllib3 import BaseHTTPResponse as Response

from . import _json
from ._errors import Error, Refused, SpoolError, Unavailable
from ._rows import Receipt
from ._spool import Spool, size_of, writer_of
from ._transport import SILENCE_SECONDS, Transport

T = TypeVar("T")

# A request is split at either limit. Proxies often take no more than 1 MiB, and no valid event is as large.
REQUEST_BYTES = 1 << 20
REQUEST_EVENTS = 5000
# A post that can be spooled gives a silent host this long.
HURRIED_SECONDS = 2.0
LONGEST_PAUSE_SECONDS = 5.0
# A post waits this long for another sender. Otherwise steady posts would never let that one finish.
SENDER_WAIT_SECONDS = 0.1

_NDJSON = {"Content-Type": "application/x-ndjson"}
_TOO_LARGE = {"code": 413, "status": "payload-too-large", "message": "The event is too large for a proxy."}


def complete(event: Mapping[str, Any]) -> Mapping[str, Any]:
    """The event with a `unique_id`, `host_name` and `start_time`."""
    get = event.get
    if get("unique_id") is not None and get("host_name") is not None and get("start_time") is not None:
        return event
    defaults = {
        "unique_id": str(uuid.uuid4()),
        "host_name": socket.gethostname(),
        "start_time": datetime.now(timezone.utc),
    }
    return defaults | {name: value for name, value in event.items() if value is not None}


def _requests(events: Iterable[Mapping[str, Any]]) -> Iterator[tuple[list[str], list[bytes]]]:
    """Yields the ids and lines of each request. An event that is too large for one comes alone."""
    ids: list[str] = []
    lines: list[bytes] = []
    size = 0
    for event in map(complete, events):
        line = _json.encode(event)
        size += len(line) + 1
        if lines and (size > REQUEST_BYTES or len(lines) == REQUEST_EVENTS):
            yield ids, lines
            ids, lines, size = [], [], len(line) + 1
        ids.append(event["unique_id"])
        lines.append(line)
    if lines:
        yield ids, lines


def _is_recorded(result: dict[str, Any]) -> bool:
    return result["status"] in ("action-successful", "mandrill-email-failed")


def _receipt(result: dict[str, Any]) -> Receipt | Refused:
    if not _is_recorded(result):
        return Refused._from_response(result["code"], result)
    data = result["data"]
    get = data.get
    return Receipt(
        data["unique_id"], False, get("sequence"), get("revision"), get("duplicate"), get("erased", False)
    )


class Poster:
    def __init__(self, transport: Transport, spool: Spool | None) -> None:
        self._transport, self._spool = transport, spool
        self._pause = self._paused_until = 0.0
        self._has_posted = False
        self._own_application: str | None = None

    def post(self, events: Iterable[Mapping[str, Any]]) -> list[Receipt | Refused]:
        results: list[Receipt | Refused] = []
        try:
            for ids, lines in _requests(events):
                if len(lines[0]) >= REQUEST_BYTES:
                    # The caller learns this at once, even during an outage.
                    results.append(Refused(f"The event {ids[0]} is larger than 1 MiB"))
                    continue
                sent = self._send_or_spool(self._spool, lines) if self._spool else self._send(lines)
                results += map(_receipt, sent) if sent else (Receipt(id, spooled=True) for id in ids)
        except Error as error:
            error.results = results
            raise
        return results

    def flush(self) -> None:
        if self._spool and not self._drain(self._spool, hurried=False):
            raise Unavailable(f"Events still wait in {self._spool.folder}, which another client is sending")

    def _request(self, path: str, read: Callable[[Response], T], body: bytes | None, hurried: bool) -> T:
        """A `hurried` request tries each host once."""
        seconds = 0 if hurried else self._transport.timeout
        silence = min(SILENCE_SECONDS, max(seconds, HURRIED_SECONDS))
        headers = _NDJSON if body else {}
        return self._transport.request(path, read, body, headers, self._transport.attempts(seconds), silence)

    def _send(self, lines: list[bytes], hurried: bool = False) -> list[dict[str, Any]]:
        """Returns the result for each line. A 413 halves the request, and refuses a single event."""

        def read(response: Response) -> list[dict[str, Any]]:
            results = [result for result, _ in _json.decode_lines(response.data)]
            if len(results) != len(lines):
                raise ValueError(f"the response lists {len(results)} of {len(lines)} events")
            return results

        try:
            results = self._request("/v1/events", read, b"\n".join(lines), hurried)
        except Error as error:
            if error.code != 413:
                raise
            if len(lines) == 1:
                return [_TOO_LARGE]
            half = len(lines) // 2
            return self._send(lines[:half], hurried) + self._send(lines[half:], hurried)
        self._pause = self._paused_until = 0
        if self._spool and (not self._has_posted or self._own_application is None):
            self._has_posted = True
            # The events are recorded, so a failure to note that in the spool must not hide their receipts.
            with suppress(Error):
                self._spool.bind()
                self._application(self._spool, hurried=True)
        return results

    def _application(self, spool: Spool, hurried: bool) -> str:
        """The token's application, which the cluster is asked for unless the spool has it."""
        own = spool.applications().get(spool.token_id)
        if own is None:
            about = self._request(
                "/v1/self", lambda response: _json.decode(response.data.decode()), None, hurried
            )
            own = about.get("application") or ""
            spool.applications(own)
        self._own_application = own
        return own

    def _sendable(self, spool: Spool, hurried: bool) -> list[str]:
        """The waiting files, without those of other applications, which are reported once."""
        names, applications = spool.waiting(), spool.applications()
        for writer in (set(map(writer_of, names)) - {spool.token_id}) & applications.keys():
            if applications[writer] != self._application(spool, hurried):
                spool.foreign.add(writer)
                self._transport.report(
                    SpoolError(
                        f'Events in {spool.folder} wait for a token of the application "{applications[writer]}". '
                        "If they are this program's, delete spool.json there"
                    )
                )
        return [name for name in names if writer_of(name) not in spool.foreign]

    def _send_or_spool(self, spool: Spool, lines: list[bytes]) -> list[dict[str, Any]] | None:
        """Returns None if the events were spooled."""
        if self._try_to_drain(spool):
            began = time.monotonic()
            try:
                return self._send(lines, hurried=True)
            except Error as error:
                self._back_off(spool, error, began)
        spool.add(lines, self._has_posted, self._own_application)
        self._try_to_drain(spool)
        return None

    def _try_to_drain(self, spool: Spool) -> bool:
        """Returns whether a new event may go directly."""
        began = time.monotonic()
        if began < self._paused_until:
            return False
        try:
            return self._drain(spool, hurried=True)
        except Error as error:
            self._back_off(spool, error, began)
            return False

    def _back_off(self, spool: Spool, error: Error, began: float) -> None:
        now = time.monotonic()
        self._pause = min(max(0.5, 2 * self._pause, now - began), LONGEST_PAUSE_SECONDS)
        self._paused_until = now + self._pause
        error.args = (f"Events wait in {spool.folder}: {error}",)
        self._transport.report(error)

    def _drain(self, spool: Spool, hurried: bool) -> bool:
        """Sends the waiting files. Returns False if some are left to another sender."""
        while not spool.is_empty():
            with spool.lock(
                "send.lock", SENDER_WAIT_SECONDS if hurried else self._transport.timeout
            ) as is_held:
                if not is_held:
                    return spool.is_empty()
                files: dict[str, list[bytes]] = {}
                size = count = 0
                for name in self._sendable(spool, hurried):
                    lines = spool.read(name)
                    if files and (
                        size + size_of(name) > REQUEST_BYTES or count + len(lines) > REQUEST_EVENTS
                    ):
                        self._send_files(spool, files, hurried)
                        files, size, count = {}, 0, 0
                    files[name], size, count = lines, size + size_of(name), count + len(lines)
                self._send_files(spool, files, hurried)
        return True

    def _send_files(self, spool: Spool, files: dict[str, list[bytes]], hurried: bool) -> None:
        joined = [line for lines in files.values() for line in lines]
        try:
            results = iter(self._send(joined, hurried) if joined else ())
        except Error as failure:
            failure.args = (f"The first waiting file is {next(iter(files))}: {failure}",)
            raise
        for name, lines in files.items():
            refused = [(line, result) for line, result in zip(lines, results) if not _is_recorded(result)]
            spool.remove(name, [(line, _json.encode(result)) for line, result in refused])
            for _, result in refused:
                error = Refused._from_response(result["code"], result)
                error.args = (f"A waiting event is kept in {spool.folder / 'refused' / name}: {error}",)
                self._transport.report(error)
