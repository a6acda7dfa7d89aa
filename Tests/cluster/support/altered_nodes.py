"""Edits of a node's archived events with valid checksums, and what the cluster records of them."""

import hashlib
import struct
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.cluster import Cluster
from support.harness import until
from support.mutations import edit_record
from support.stored_files import holding
from support.wire import event

Edit = Callable[[bytes, int], bytes]
Row = dict[str, Any]

# For the environment of nodes.
SCRUB_OFTEN = {"DAYBOOK_SCRUB_PERIOD_S": "1", "DAYBOOK_CHECKPOINT_EVERY_S": "1"}


def compacted_events(cluster: Cluster, nodes: tuple[int, ...]) -> list[Row]:
    """Receipts of events that share a compacted segment with an honest stub, on all `nodes`."""
    # One entry, so one segment; and more than a tile.
    events = [event(f"invoice-{number}", notes=["paid 200"]) for number in range(300)]
    receipts = cluster.append([*events, event("invoice-299", notes=["paid 201"])], token=cluster.token)
    cluster.run("compact", "--wait")
    for node in nodes:
        folder = cluster.data(node)

        def has_swapped(folder: Path = folder) -> bool:
            names = {path.name for path in folder.glob("0*.segment")}
            compacted = [name for name in names if name.count(".") == 2]
            return bool(compacted) and not any(name[:20] + ".segment" in names for name in compacted)

        until(has_swapped, 60, "only the compacted file is left")
    return receipts


def pay_more(record: bytes, _: int) -> bytes:
    return record.replace(b"paid 200", b"paid 999")


def hide(sequence: int) -> Edit:
    """An erased stub with the event's true leaf."""

    def stub(record: bytes, recorded_at: int) -> bytes:
        leaf = struct.pack("<BQq", 1, sequence, recorded_at) + hashlib.sha256(record[56:]).digest()
        return struct.pack("<II", 89, 4) + leaf + bytes(32)

    return stub


def forge(cluster: Cluster, nodes: tuple[int, ...], sequence: int, edit: Edit) -> Path:
    """Stops the nodes, edits the event on each, and starts them. Returns the last edited file."""
    for node in nodes:
        cluster.kill(node)
    for node in nodes:
        segment = edit_record(cluster.data(node), sequence, edit)
        cluster.restart(node)
    cluster.leader()
    return segment


def holds_in_use(cluster: Cluster, node: int, text: bytes) -> bool:
    """Whether a file of the node has the text, apart from the logs that repairs have set aside."""
    return any(not name.startswith("set-aside-") for name in holding(cluster.data(node), text))


def records(cluster: Cluster, action: str) -> list[Row]:
    """The details of the administrative events with this action."""
    cluster.leader()
    rows = cluster.run("replay", "--resource", "administration").rows
    return [row["details"] for row in rows if row["action"] == action]


def notifications(cluster: Cluster, state: str) -> list[Row]:
    return [row for row in cluster.run("notification", "list", "--json").rows if row["state"] == state]
