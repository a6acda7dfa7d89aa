"""Holds the stubs in a node's files against its removal records, with the independent reader."""

import hashlib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from support.harness import until
from support.offline import read_segments

ACTION = "audit_events_fmp/remove"


def removal_records(rows: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """The details of the removal records among `rows`."""
    return [row["details"] for row in rows if row.get("action") == ACTION]


def digest(rows: list[dict[str, Any]], kind: str) -> str:
    bits = sum(1 << offset for offset, row in enumerate(rows) if row.get(kind))
    return hashlib.sha256(bits.to_bytes((len(rows) + 7) // 8, "little")).hexdigest()


def causes(directory: str | Path) -> list[str | None]:
    """For each segment with stubs, the cause of the newest record of exactly these; None without one."""

    def read() -> Any:
        # A running node may replace a file while it is read.
        log = read_segments.Log(str(directory))
        return not log.problems and log

    log = until(read, 60, f"{directory} can be read")
    rows = list(log.rows())
    records = removal_records(rows)
    found: list[str | None] = []
    for segment in log.segments:
        first = segment.header.start.sequence
        own = rows[first : segment.end.sequence]
        if not any(row.get("compacted") or row.get("erased") for row in own):
            continue
        digests = {kind: digest(own, kind) for kind in ("compacted", "erased")}
        wanted = {"first": first, "count": len(own), **digests}
        found.append(next((one["cause"] for one in reversed(records) if wanted in one["ranges"]), None))
    return found
