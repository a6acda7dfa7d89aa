"""The errors that the library raises or passes to the error handler."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ._rows import Receipt

if TYPE_CHECKING:
    from typing_extensions import Self


class Error(Exception):
    """The base of the library's errors. Its attributes are set if a server has responded."""

    code: int | None = None
    """The HTTP status code."""
    status: str | None = None
    """The API's status, such as `invalid-token`."""
    reason: str | None = None
    """The cause, where a status has several, such as `disks-full`."""
    errors: Sequence[Mapping[str, Any]] = ()
    """The faulty parameters, each with `attr`, `message` and `detail`."""
    log: str | None = None
    """The name of the cluster's log, which a restore changes."""
    results: "Sequence[Receipt | Refused]" = ()
    """After `post_many`: the result of each event, in order. Events beyond its end were not confirmed."""
    _retry_after: float = 0

    @classmethod
    def _from_response(cls, code: int, body: Mapping[str, Any]) -> "Self":
        """Reads both forms of the API: a problem of RFC 9457, and the envelope with `message`."""
        status = body.get("title", body.get("status"))
        errors = [fault for fault in body.get("errors") or () if isinstance(fault, dict)]
        parts = [body.get("detail") or body.get("message") or "The request failed."]
        parts += [f"{fault.get('attr')}: {fault.get('detail') or fault.get('message')}." for fault in errors]
        error = cls(f"{' '.join(map(str, parts))} ({status or f'HTTP {code}'})")
        error.code, error.status, error.reason, error.errors = code, status, body.get("reason"), errors
        return error


class Refused(Error):
    """The server refused a request or an event, and would refuse it again."""


class Unavailable(Error):
    """No host served the request in time. A post may have been recorded all the same."""


class SpoolError(Error):
    """The spool is full, or cannot be used."""


class MayLack(Error):
    """A read may lack events. This is only passed to the error handler, and the read continues."""

    reasons: Sequence[str] = ()
    """Any of `compacted`, `expired`, `erased` and `damaged`."""


ErrorHandler = Callable[[Error], object]
