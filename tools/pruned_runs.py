"""What an expiry leaves in a segment, for read_segments.py: pruned runs, their tree and their bitmap."""

import base64
import hashlib
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

HEAD: struct.Struct = struct.Struct("<IIQIq")
SUBTREE: struct.Struct = struct.Struct("<B32s")
RESOURCE: int = 6
HEIGHT_LIMIT: int = 8
SUBTREE_LIMIT: int = 2048
REMOVAL: str = "audit_events_fmp/remove"

Row = dict[str, Any]


@dataclass(frozen=True)
class Subtree:
    """The hash over 2 ** height leaves. A leaf has height 0."""

    height: int
    hash: bytes


@dataclass(frozen=True)
class Run:
    first: int
    count: int
    last_recorded_at: int
    subtrees: list[Subtree]


def decode(stored: bytes, sequence: int) -> Run:
    """The run that must begin at `sequence`. Raises ValueError for anything else."""
    subtree_count, rest = divmod(len(stored) - HEAD.size, SUBTREE.size)
    if rest or not 1 <= subtree_count <= SUBTREE_LIMIT:
        raise ValueError(f"a pruned run of {len(stored)} bytes")
    _, resource, first, count, last_recorded_at = HEAD.unpack_from(stored)
    if (resource, first) != (RESOURCE, sequence):
        raise ValueError(f"the pruned run at sequence {sequence} says that it begins at {first}")
    subtrees: list[Subtree] = [Subtree(*fields) for fields in SUBTREE.iter_unpack(stored[HEAD.size :])]
    end: int = first
    for subtree in subtrees:
        if subtree.height > HEIGHT_LIMIT or end % (1 << subtree.height):
            raise ValueError(f"a subtree of height {subtree.height} at sequence {end}")
        end += 1 << subtree.height
    if end != first + count:
        raise ValueError(f"the subtrees at sequence {first} cover {end - first} events, not {count}")
    return Run(first, count, last_recorded_at, subtrees)


def parent(left: bytes, right: bytes) -> bytes:
    return hashlib.sha256(b"\x01" + left + right).digest()


def root(subtrees: Iterable[Subtree], size: int) -> bytes | None:
    """The root of the first `size` leaves (RFC 6962); None unless a subtree ends exactly there."""
    stack: list[Subtree] = []
    end: int = 0
    for subtree in subtrees:
        if end >= size:
            break
        end += 1 << subtree.height
        stack.append(subtree)
        while len(stack) > 1 and stack[-2].height == stack[-1].height:
            stack[-2:] = [Subtree(stack[-1].height + 1, parent(stack[-2].hash, stack[-1].hash))]
    if end != size or not stack:
        return None
    result: bytes = stack.pop().hash
    while stack:
        result = parent(stack.pop().hash, result)
    return result


def bitmap_digest(segment: range, expired: Iterable[range]) -> str:
    """The member `expired` of a removal record for the segment with these sequences."""
    bitmap: bytearray = bytearray(-(-len(segment) // 8))
    for sequences in expired:
        start, shift = divmod(sequences.start - segment.start, 8)
        end: int = start + -(-(shift + len(sequences)) // 8)
        bits: int = int.from_bytes(bitmap[start:end], "little") | ((1 << len(sequences)) - 1) << shift
        bitmap[start:end] = bits.to_bytes(end - start, "little")
    return hashlib.sha256(bitmap).hexdigest()


def unrecorded(rows: list[Row], segments: dict[str, range]) -> Iterator[str]:
    """A problem for each of these segments whose expired events no removal record has."""
    recorded: set[tuple[Any, Any, Any]] = {
        (one.get("first"), one.get("count"), one.get("expired"))
        for row in rows
        if row.get("action") == REMOVAL
        for one in row["details"]["ranges"]
    }
    expired: list[range] = [
        range(row["sequence"], row["sequence"] + row.get("count", 1)) for row in rows if row.get("expired")
    ]
    for name, segment in segments.items():
        own: list[range] = [sequences for sequences in expired if sequences.start in segment]
        if own and (segment.start, len(segment), bitmap_digest(segment, own)) not in recorded:
            yield f"{name}: no removal record has its expired events"


def contradicted(rows: list[Row], checkpoint: bytes) -> Iterator[str]:
    """A problem if the rows lead to another root than the checkpoint's. Its signature is not checked."""
    subtrees: Iterator[Subtree] = (
        Subtree(height, bytes.fromhex(text))
        for row in rows
        for height, text in row.get("subtrees") or [(0, row["leaf_hash"])]
    )
    try:
        _, size, text = checkpoint.split(b"\n")[:3]
        expected: bytes = base64.b64decode(text)
        found: bytes | None = root(subtrees, int(size))
    except ValueError:
        yield "checkpoint: not readable"
        return
    if found not in (None, expected):
        yield "checkpoint: the events and pruned runs lead to another root"
