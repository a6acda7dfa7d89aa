"""Receipts, the rows that readers get, and their cursors."""

import re
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Generic, NamedTuple, TypeVar

T = TypeVar("T")


@dataclass(slots=True)
class Receipt:
    """The result of a post. The numbers are None if the event is `spooled` or `erased`."""

    unique_id: str
    spooled: bool = False
    """The event is on the local disk, and is not known to be in the cluster."""
    sequence: int | None = None
    revision: int | None = None
    duplicate: bool | None = None
    """The cluster had this content already, perhaps from an attempt whose response was lost."""
    erased: bool = False
    """The event of this id was erased, so nothing was recorded."""


class Cursor(NamedTuple):
    """A position in a log. Its text, `LOG:NEXT:SEEN`, is the same in the Swift library."""

    log: str = ""
    next: int = 0
    seen: int = 0
    """Restart rows with a lower sequence were delivered already."""

    @classmethod
    def parse(cls, text: str | None) -> "Cursor":
        if text is None or text == "":
            return cls()
        parts = re.fullmatch(r"([0-9a-f]+):([0-9]{1,19}):([0-9]{1,19})", text)
        if not parts:
            raise ValueError(f"{text!r} is not the cursor of a row")
        return cls(parts[1], int(parts[2]), int(parts[3]))

    def __str__(self) -> str:
        return f"{self.log}:{self.next}:{self.seen}"


class _Member(Generic[T]):
    """An attribute that reads the field of the same name from an event's `data`."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, event: "Event", owner: type | None = None) -> T:
        try:
            value: T = event.data[self._name]
        except KeyError:
            raise AttributeError(f"{self._name} is not among the fields that were read") from None
        return value


class Event:
    """One revision of an event.

    `data` has all fields of the row, as the HTTP API describes them. `json` is the row as the server sent it.
    """

    __slots__ = ("_origin", "data", "json")
    __match_args__ = ("unique_id",)

    unique_id = _Member[str]()
    sequence = _Member[int]()
    revision = _Member[int]()
    script_name = _Member[str]()
    host_name = _Member[str]()
    file_name = _Member[str]()
    outcome = _Member[str]()

    def __init__(self, data: dict[str, Any], json: str, origin: Cursor) -> None:
        self.data = data
        self.json = json
        self._origin = origin

    @property
    def cursor(self) -> str:
        """The value for `replay(after=…)` that continues behind this row."""
        return f"{self._origin.log}:{self.data['sequence'] + 1}:{self._origin.seen}"

    @property
    def current(self) -> bool:
        """False if this revision did not replace the one before it, such as a start after its stop."""
        return self.data.get("current") is not False

    @property
    def notes(self) -> list[Any]:
        return self.data.get("notes") or []

    @property
    def start_time(self) -> datetime | None:
        """The start in UTC. The text that was posted is in `data`."""
        return self._time("start_time_utc")

    @property
    def stop_time(self) -> datetime | None:
        """The stop in UTC. The text that was posted is in `data`."""
        return self._time("stop_time_utc")

    @property
    def recorded_at(self) -> datetime | None:
        return self._time("recorded_at")

    def _time(self, name: str) -> datetime | None:
        text = self.data.get(name)
        return datetime.fromisoformat(text.replace("Z", "+00:00")) if text else None

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Event) and self.data == other.data

    def __repr__(self) -> str:
        return f"Event({self.data!r})"


@dataclass(frozen=True, slots=True)
class Removal:
    """Revisions are gone. A copy deletes those whose sequence lies in one of the inclusive `ranges`."""

    ranges: list[tuple[int, int]]
    reason: str
    cursor: str


@dataclass(frozen=True, slots=True)
class Restart:
    """A copy must be emptied, as after a restore. The rows that follow fill it again."""

    reason: str
    cursor: str


Row = Event | Removal | Restart


def read_row(data: dict[str, Any], text: str, origin: Cursor) -> Row | None:
    """The row of a read that began at `origin`, or None if readers ignore it."""
    if "unique_id" in data:
        return None if data.get("erased") or data.get("compacted") else Event(data, text, origin)
    if "removal" in data:
        ranges = [(first, last) for first, last in data["removal"]["sequences"]]
        return Removal(ranges, data["removal"]["reason"], str(origin._replace(next=data["sequence"] + 1)))
    if "restart" in data and data["sequence"] >= origin.seen:
        return Restart(data["restart"]["reason"], str(Cursor(origin.log, 0, data["sequence"] + 1)))
    return None
