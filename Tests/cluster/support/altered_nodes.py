"""Edits of a node's archived events with valid checksums, and what the cluster records of them."""

from __future__ import annotations

import hashlib
import json
import os
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.harness import BINARY, Cluster, until
from support.mutations import edit_record
from support.operations import append, daybook
from support.wire import event

Edit = Callable[[bytes, int], bytes]
Row = dict[str, Any]


def scrub_often() -> None:
    os.environ["DAYBOOK_SCRUB_PERIOD_S"] = "1"
    os.environ["DAYBOOK_CHECKPOINT_EVERY_S"] = "1"


def compacted_events(cluster: Cluster, nodes: tuple[int, ...]) -> list[Row]:
    """Receipts of events that share a compacted segment with an honest stub, on all `nodes`."""
    # One entry, so one segment; and more than a tile.
    events = [event(f"invoice-{number}", notes=["paid 200"]) for number in range(300)]
    receipts: list[Row] = append(cluster, [*events, event("invoice-299", notes=["paid 201"])])
    daybook(cluster, "compact", "--wait")
    for node in nodes:
        folder = Path(cluster.data(node))

        def has_swapped(folder: Path = folder) -> bool:
            names = {path.name for path in folder.glob("0*.segment")}
            compacted = [name for name in names if name.count(".") == 2]
            return bool(compacted) and not any(name[:20] + ".segment" in names for name in compacted)

        until(has_swapped, 60, "only the compacted file is left")
    return receipts


def pay_more(record: bytes, _: int) -> bytes:
    return record.replace(b"paid 200", b"paid 999")


def move_start(record: bytes, _: int) -> bytes:
    """The stored UTC time, which no leaf covers."""
    return record[:8] + struct.pack("<q", struct.unpack_from("<q", record, 8)[0] + 10**12) + record[16:]


def hide(sequence: int) -> Edit:
    """An erased stub with the event's true leaf."""

    def stub(record: bytes, recorded_at: int) -> bytes:
        leaf = struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(record[56:]).digest()
        return struct.pack("<II", 89, 4) + leaf + bytes(32)

    return stub


def forge(cluster: Cluster, nodes: tuple[int, ...], sequence: int, edit: Edit) -> None:
    """Stops the nodes, edits the event on each, and starts them."""
    for node in nodes:
        cluster.kill(node)
    for node in nodes:
        edit_record(Path(cluster.data(node)), sequence, edit)
        cluster.restart(node)
    cluster.leader()


def records(cluster: Cluster, action: str) -> list[Row]:
    """The details of the administrative events with this action."""
    cluster.leader()
    printed = daybook(cluster, "replay", "--resource", "administration")
    rows = [json.loads(line) for line in printed.splitlines()]
    return [row["details"] for row in rows if row["action"] == action]


def notifications(cluster: Cluster, state: str) -> list[Row]:
    rows = [json.loads(line) for line in daybook(cluster, "notification", "list", "--json").splitlines()]
    return [row for row in rows if row["state"] == state]


def doctor(cluster: Cluster) -> str:
    """The findings as JSON text."""
    to = ("--to", f"http://127.0.0.1:{cluster.base}", "--token-file", f"{cluster.directory}/admin-token")
    return subprocess.run(
        [BINARY, "doctor", "--json", *to], capture_output=True, text=True, check=False
    ).stdout
