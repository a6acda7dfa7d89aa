"""Part of verify_export.py: the lines of an export. Each is made again from its record or leaf entry, and
accepted only if every byte is the same."""

import base64
import contextlib
import json
import struct
from dataclasses import dataclass, field
from typing import Any

from verify_leaf import (
    ADMINISTRATION,
    JSON_FIELDS,
    LINE_BYTES,
    Members,
    Record,
    as_count,
    as_text,
    as_time,
    leaf_entry,
    leaf_hash,
    quoted,
    time_members,
    time_text,
)

LABELS = ("other", "administration", "compacted", "erased", "outside", "expired")
# Leaves of the largest subtree of expired events.
SUBTREE_LEAVES: int = 256
AUDIT_MEMBERS = (
    *("unique_id", "script_name", "host_name", "file_name"),
    *("start_time", "stop_time", "notes", "updated_in"),
)
ADMINISTRATION_MEMBERS = ("action", "subject", "details")
# Numbers in notes may have more digits than Python converts, and their values do not matter.
_DECODER = json.JSONDecoder(parse_int=lambda digits: int(digits) if len(digits) < 21 else None)


class DiffersError(ValueError):
    """A line is well-formed, but does not say what its record says."""


@dataclass
class Line:
    sequence: int
    recorded_at: int
    leaf_hash: bytes
    members: Members = field(default_factory=dict)
    # Why the event is left out; empty where it has a record.
    label: str = ""
    record: Record | None = None
    # Whether it has a UTC time that its record does not determine.
    has_unsigned_times: bool = False
    # The number of left-out events if the line has their subtree's root as `leaf_hash`, and no time.
    subtree_count: int = 0


def parse_object(text: bytes) -> dict[str, Any]:
    """ValueError for anything but a JSON object."""
    with contextlib.suppress(RecursionError):
        if isinstance(value := _DECODER.decode(text.decode()), dict):
            return value
    raise ValueError("no JSON object")


def object_text(members: Members) -> str:
    return "{" + ",".join([f'"{name}":{value}' for name, value in members.items()]) + "}"


def base64_text(data: bytes) -> str:
    return f'"{base64.b64encode(data).decode()}"'


def read_line(text: bytes) -> Line:
    """Reads a line without its line feed. ValueError if it is malformed."""
    if len(text) > LINE_BYTES:
        raise ValueError("too long")
    claimed = parse_object(text)
    sequence = as_count(claimed.get("sequence"))
    line = _left_out(sequence, claimed) if "left_out" in claimed else _event(sequence, claimed)
    if object_text(line.members).encode() != text:
        raise DiffersError
    return line


def _subtree(first: int, claimed: dict[str, Any]) -> Line:
    count: int = as_count(claimed.get("count"))
    root: bytes = base64.b64decode(as_text(claimed["subtree"]))
    label: str = "other" if claimed["left_out"] == "other" else "expired"
    is_too_large: bool = count > (SUBTREE_LEAVES if label == "expired" else 2**62)
    if count.bit_count() != 1 or is_too_large or first % count or len(root) != 32:
        raise ValueError("no subtree")
    members: Members = {
        "left_out": quoted(label),
        "sequence": str(first),
        "count": str(count),
        "subtree": base64_text(root),
    }
    return Line(first, 0, root, members, label, subtree_count=count)


def _left_out(sequence: int, claimed: dict[str, Any]) -> Line:
    if isinstance(claimed["left_out"], str) and isinstance(claimed.get("subtree"), str):
        return _subtree(sequence, claimed)
    label, entry = as_text(claimed["left_out"]), base64.b64decode(as_text(claimed.get("leaf")))
    if label not in LABELS or len(entry) != 49 or entry[:9] != struct.pack("<BQ", 1, sequence):
        raise ValueError("no leaf entry")
    members = {"left_out": quoted(label), "sequence": str(sequence), "leaf": base64_text(entry)}
    return Line(sequence, struct.unpack_from("<q", entry, 9)[0], leaf_hash(entry), members, label)


def _event(sequence: int, claimed: dict[str, Any]) -> Line:
    salt = bytes.fromhex(as_text(claimed.get("salt")))
    if len(salt) != 16:
        raise ValueError("no salt")
    canonical = base64.b64decode(as_text(claimed.get("record")))
    record, recorded_at = Record.decode(canonical), as_time(claimed.get("recorded_at"))
    line = Line(sequence, recorded_at, leaf_hash(leaf_entry(sequence, recorded_at, salt, canonical)))
    line.record = record
    start, stop = signed = record.exact_times()
    if start is None and "start_time" in record.fields and "start_time_utc" in claimed:
        start = as_time(claimed["start_time_utc"])
    if stop is None and "stop_time" in record.fields and "stop_time_utc" in claimed:
        stop = as_time(claimed["stop_time_utc"])
    line.has_unsigned_times = (start, stop) != signed
    line.members = _parameters(record) | time_members(start, stop)
    line.members |= {
        "sequence": str(sequence),
        "revision": str(record.revision),
        "recorded_at": f'"{time_text(recorded_at)}"',
        "leaf_hash": f'"{line.leaf_hash.hex()}"',
        "application": quoted(record.fields["application"]),
        "written_by": quoted(record.fields["written_by"]),
    }
    if name := as_text(claimed.get("written_by_name", "")):
        line.members["written_by_name"] = quoted(name)
    line.members |= {"salt": f'"{salt.hex()}"', "record": base64_text(canonical)}
    return line


def _parameters(record: Record) -> Members:
    """What the writer sent. Line breaks in its JSON become spaces, so that a row is one line."""
    return {
        name: text.replace("\r", " ").replace("\n", " ") if name in JSON_FIELDS else quoted(text)
        for name in (ADMINISTRATION_MEMBERS if record.resource == ADMINISTRATION else AUDIT_MEMBERS)
        if (text := record.fields.get(name)) is not None
    }
