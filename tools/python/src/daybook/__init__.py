"""Post, replay and search the audit events of a Daybook cluster. Begin with `Client`."""

from ._client import Client
from ._errors import Error, MayLack, Refused, SpoolError, Unavailable
from ._rows import Event, Receipt, Removal, Restart, Row
from ._run import Run

__version__ = "0.8.0"

__all__ = [
    "Client",
    "Error",
    "Event",
    "MayLack",
    "Receipt",
    "Refused",
    "Removal",
    "Restart",
    "Row",
    "Run",
    "SpoolError",
    "Unavailable",
]
