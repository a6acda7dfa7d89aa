"""Edits a segment that an expiry has changed, and makes its checksums and the manifest right again."""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Callable
from pathlib import Path

from support import mutations
from support.mutations import ENTRY_HEADER
from support.stored_files import plain_bytes, write_plain

HEADER_BYTES: int = 128
EXPIRED, PRUNED = 5, 6
# Offsets: of the salt in a record, of the time and the first hash in a run, and of the COMPACT's index
# in a segment's header and after a descriptor's digest.
SALT, RUN_TIME, RUN_HASH, HEADER_COMPACTION, DESCRIPTOR_COMPACTION = 56, 20, 29, 72, 128

# Takes a stored record, its sequence and its time. Returns its replacement, or None to keep it.
Edit = Callable[[bytes, int, int], bytes | None]


def leaf_entry(stored: bytes, sequence: int, time: int) -> bytes:
    return struct.pack("<BQq", 1, sequence, time) + hashlib.sha256(stored[SALT:]).digest()


def as_run(unique_id: str) -> Edit:
    """Prunes the event, with its true hash."""

    def edit(stored: bytes, sequence: int, time: int) -> bytes | None:
        if unique_id.encode() not in stored or stored[4] != 1:
            return None
        leaf: bytes = hashlib.sha256(b"\0" + leaf_entry(stored, sequence, time)).digest()
        return struct.pack("<IIQIqB", RUN_HASH + 32, PRUNED, sequence, 1, time, 0) + leaf

    return edit


def as_stub(unique_id: str) -> Edit:
    def edit(stored: bytes, sequence: int, time: int) -> bytes | None:
        if unique_id.encode() not in stored or stored[4] != 1:
            return None
        return struct.pack("<II", 57, EXPIRED) + leaf_entry(stored, sequence, time)

    return edit


def in_run(offset: int, value: bytes) -> Edit:
    """Overwrites bytes of a run."""
    return lambda stored, _sequence, _time: (
        stored[:offset] + value + stored[offset + len(value) :] if stored[4] == PRUNED else None
    )


def _edited(data: bytes, edit: Edit) -> tuple[list[tuple[bytearray, bytes]], bool]:
    """Headers and bodies of the entries, with the first record that `edit` takes replaced."""
    entries: list[tuple[bytearray, bytes]] = []
    start, is_edited = HEADER_BYTES, False
    while start < len(data):
        size, first, count, time, body_bytes = struct.unpack_from("<4xI16xQI4xqI", data, start)
        body: bytes = data[start + ENTRY_HEADER : start + ENTRY_HEADER + body_bytes]
        offset = ordinal = 0
        while ordinal < count and not is_edited:
            stored: bytes = body[offset : offset + struct.unpack_from("<I", body, offset)[0]]
            if new := edit(stored, first + ordinal, time + ordinal):
                body, is_edited = body[:offset] + new + body[offset + len(stored) :], True
            ordinal += struct.unpack_from("<I", stored, 16)[0] if stored[4] == PRUNED else 1
            offset += len(stored)
        entries.append((bytearray(data[start : start + ENTRY_HEADER]), body))
        start += size
    return entries, is_edited


def _encoded(header: bytearray, entries: list[tuple[bytearray, bytes]]) -> bytes:
    header[-4:] = mutations.crc32c(header[:-4])
    data, previous = bytes(header), header[12:16]
    for head, body in entries:
        padded: bytes = body + bytes(-len(body) % 8)
        struct.pack_into("<I", head, 4, ENTRY_HEADER + len(padded))
        struct.pack_into("<I", head, 48, len(body))
        head[36:40] = previous
        head[52:] = previous = bytearray(mutations.crc32c(head[:52] + padded))
        data += head + padded
    return data


def forge(directory: Path, edit: Edit, compaction: int | None = None) -> str:
    """Edits one record in a backup or a stopped node, and returns its segment's name.

    With `compaction`, the segment claims that this entry ordered it.
    """
    for path in sorted(directory.glob("0*.segment")):
        old: bytes = plain_bytes(path)
        entries, is_edited = _edited(old, edit) if old[8] == 3 else ([], False)
        if not is_edited:
            continue
        header: bytearray = bytearray(old[:HEADER_BYTES])
        manifest: bytearray = bytearray((directory / "manifest.0").read_bytes())
        digest: int = manifest.rindex(mutations.file_digest(old))
        if compaction is not None:
            struct.pack_into("<Q", header, HEADER_COMPACTION, compaction)
            struct.pack_into("<Q", manifest, digest + DESCRIPTOR_COMPACTION, compaction)
        new: bytes = _encoded(header, entries)
        write_plain(path, new)
        path.with_suffix(".places").unlink(missing_ok=True)
        manifest[digest - 4 : digest + 32] = struct.pack("<I", len(new)) + mutations.file_digest(new)
        manifest[-32:] = hashlib.sha256(manifest[:-32]).digest()
        for name in ("manifest.0", "manifest.1"):
            (directory / name).write_bytes(manifest)
        return path.name
    raise AssertionError(f"no segment of {directory} has a record to edit")
