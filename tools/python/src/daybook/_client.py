"""The library's entry point."""

import logging
import os
import sys
from collections.abc import Generator, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from ._errors import Error, ErrorHandler, Refused
from ._posting import Poster
from ._reading import Leases, Reading
from ._rows import Cursor, Event, Receipt, Row
from ._run import Run
from ._settings import FilePath, read_token, read_urls
from ._spool import Spool
from ._transport import Transport

if TYPE_CHECKING:
    from typing_extensions import Self

_logger = logging.getLogger("daybook")


class Client:
    """A client of one Daybook cluster. Threads may share it.

    Args:
        urls: The hosts' addresses, as a list or with commas. The default is DAYBOOK_TO, or else
            http://127.0.0.1:7400.
        token: The default is the content of DAYBOOK_TOKEN_FILE, or else DAYBOOK_TOKEN.
        ca: A PEM file with the certificate authorities to trust. The default is DAYBOOK_CA, or else the system's.
        spool: A folder in which events wait while the cluster is unavailable. Not on Windows.
        spool_bytes: Posts fail while this much is waiting.
        timeout: The seconds for which a request is repeated after its first failure.
        on_error: Gets the errors that are not raised. By default they are warnings of the logger `daybook`.
    """

    def __init__(
        self,
        urls: str | Iterable[str] | None = None,
        token: str | None = None,
        *,
        ca: FilePath | None = None,
        spool: FilePath | None = None,
        spool_bytes: int = 1 << 30,
        timeout: float = 30,
        on_error: ErrorHandler | None = None,
    ) -> None:
        if not timeout > 0:
            raise ValueError(f"timeout must be more than 0 seconds, not {timeout}")

        def report(error: Error) -> None:
            try:
                on_error(error) if on_error else _logger.warning("daybook: %s", error)
            except Exception:
                _logger.exception("daybook: on_error failed for: %s", error)

        urls, token = read_urls(urls), read_token(token)
        self._transport = Transport(urls, token, ca, timeout, report)
        self._poster = Poster(
            self._transport, None if spool is None else Spool(spool, urls, spool_bytes, token)
        )
        self._leases: Leases = {}

    def post(self, event: Mapping[str, Any]) -> Receipt:
        """Records an event, and returns once it is in the cluster or in the spool.

        The event has the fields of the HTTP API, and needs `script_name` and `file_name`. A missing
        `unique_id`, `host_name` or `start_time` is filled in. Times may be datetimes. The server drops
        unknown fields, so put your own data into the list `notes`.

        Raises:
            Refused: The event is not valid, or there is no spool and the token is refused.
            Unavailable: There is no spool, and no host accepted the event in time.
            SpoolError: The event had to wait, and the spool could not take it.
        """
        (result,) = self._poster.post((event,))
        if isinstance(result, Refused):
            raise result
        return result

    def post_many(self, events: Iterable[Mapping[str, Any]]) -> list[Receipt]:
        """Records events in order, with many in each request.

        A refused event does not stop the others, and `Refused` is raised at the end. Any `Error` has the
        `results` so far. Events beyond them may be recorded too; posting them again is safe if they have
        their own `unique_id` and `start_time`.
        """
        results = self._poster.post(events)
        receipts = [result for result in results if isinstance(result, Receipt)]
        if len(receipts) == len(results):
            return receipts
        index, first = next(pair for pair in enumerate(results) if isinstance(pair[1], Refused))
        count = len(results) - len(receipts)
        error = Refused(f"{count} of {len(results)} events were refused, first at index {index}: {first}")
        vars(error).update(vars(first), results=results)
        raise error

    def flush(self) -> None:
        """Sends the events that wait in the spool, and raises if some of this application still wait."""
        self._poster.flush()

    def run(
        self,
        script: str,
        *,
        file: str | None = None,
        unique_id: str | None = None,
        application: str | None = None,
        required: bool = False,
    ) -> Run:
        """Records the block of a `with` statement as a job: its start, and its stop with the outcome.

        An exception makes the outcome `failed`, and passes on. The note `{"outcome": "failed"}` does so too.
        A failure to record goes to the error handler. With `required` it is raised instead, unless the job
        has an exception of its own.
        `file` is by default the name of this program, and `application` that of the token.
        """
        file = file or os.path.basename(sys.argv[0]) or "python"
        event = {"unique_id": unique_id, "script_name": script, "file_name": file, "application": application}
        return Run(event, self.post, self._transport.report, required)

    def replay(
        self,
        after: str | None = None,
        *,
        follow: bool = False,
        query: str | None = None,
        fields: list[str] | None = None,
    ) -> Generator[Row, None, None]:
        """Yields every revision in order, with the removals and restarts that keep a copy right.

        `after` is the `cursor` of the last row that was processed. With `follow`, the replay waits for new
        rows and outlasts any outage. `fields` limits events to these fields and `unique_id`.
        """
        names = None if fields is None else ",".join(dict.fromkeys(["unique_id", *fields]))
        return Reading(self._transport).replay(Cursor.parse(after), follow, query, names)

    def subscribe(
        self,
        name: str,
        *,
        query: str | None = None,
        limit: int | None = None,
    ) -> Generator[list[Row], None, None]:
        """Yields pages of up to `limit` rows for ever, while the cluster remembers the position.

        A page is acknowledged when the loop asks for the next, so it comes again after `break`, an exception
        or a crash. A missing subscription yields a `Restart`, and is then created at the log's beginning.
        While another reader has the subscription, this one waits.
        """
        return Reading(self._transport).subscribe(name, query, limit, self._leases)

    def event(self, unique_id: str) -> Event | None:
        """The current revision of an event, or None if it is unknown or erased."""
        return next(iter(Reading(self._transport).revisions(unique_id, history=False)), None)

    def history(self, unique_id: str) -> list[Event]:
        """The revisions of an event, oldest first. The list is empty if it is unknown or erased."""
        return Reading(self._transport).revisions(unique_id, history=True)

    def search(self, query: str | None = None) -> Generator[Event, None, None]:
        """Yields the current revision of each event that matches, such as `outcome:failed since:24h`."""
        return Reading(self._transport).search(query)

    def close(self) -> None:
        """Closes the idle connections. Events in the spool wait for the next post or `flush`."""
        self._transport.close()

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"Client({self._transport.urls!r})"
