"""Recording a job as an event with a start and a stop."""

from collections.abc import Callable, Mapping
from datetime import datetime, timezone
from types import TracebackType
from typing import TYPE_CHECKING, Any

from . import _json
from ._errors import Error, ErrorHandler, Refused, Unavailable
from ._posting import complete

if TYPE_CHECKING:
    from typing_extensions import Self

# An exception's text is cut here, so that it leaves room for the job's notes.
MESSAGE_CHARACTERS = 2000
# The server's limit is checked here, because a spooled stop would be refused too late.
NOTES_BYTES = 65_536


class Run:
    """A context manager that posts a job's start, and then its stop with the outcome. See `Client.run`."""

    def __init__(
        self,
        event: Mapping[str, Any],
        post: Callable[[dict[str, Any]], object],
        report: ErrorHandler,
        required: bool,
    ) -> None:
        self._event, self._post, self._report, self._required = event, post, report, required
        self._notes: list[Any] = []
        self.unique_id: str = complete(event)["unique_id"]

    def note(self, note: object) -> None:
        """Adds a JSON value, as it is now, to the notes of the stop."""
        try:
            self._notes.append(_json.decode(_json.encode(note).decode()))
        except (TypeError, ValueError) as error:
            self._failed("A note", error, self._required)

    def __enter__(self) -> "Self":
        self._start = {**complete(self._event), "unique_id": self.unique_id}
        try:
            self._post(self._start)
        except (Error, TypeError, ValueError) as error:
            self._failed("The start", error, self._required)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        stated = [str(note.get("outcome")).lower() for note in self._notes if isinstance(note, dict)]
        outcome = {"outcome": next((word for word in reversed(stated) if word in ("ok", "failed")), "ok")}
        if error is not None and not (isinstance(error, SystemExit) and error.code in (0, None)):
            outcome = {"outcome": "failed", "error": type(error).__name__}
        stop_time = max(datetime.now(timezone.utc), self._start["start_time"])
        stop = self._start | {"stop_time": stop_time}
        try:
            if "error" in outcome:
                outcome["message"] = str(error)[:MESSAGE_CHARACTERS].encode(errors="replace").decode()
            try:
                notes = [*self._notes, outcome]
                if len(_json.encode(notes)) > NOTES_BYTES:
                    raise Refused("The notes are larger than 64 KiB")
                self._post(stop | {"notes": notes})
            except Refused as refusal:
                if not self._notes:
                    raise
                # Without a stop, the job would seem to run for ever.
                self._post(stop | {"notes": [{"notes_refused": str(refusal)}, outcome]})
                raise
        except Exception as failure:  # noqa: BLE001, because nothing may replace the job's own error
            self._failed("The stop or a note", failure, self._required and error is None)

    def _failed(self, part: str, cause: Exception, raises: bool) -> None:
        if raises:
            raise cause
        error = cause if isinstance(cause, Error) else Error()
        fate = "may be lost" if isinstance(cause, Unavailable) else "is lost"
        error.args = (f"{part} of the run {self.unique_id} {fate}: {cause}",)
        self._report(error)
