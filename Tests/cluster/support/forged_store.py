"""Edits the events of a backup or a stopped node, and makes every checksum and digest right again."""

from __future__ import annotations

import functools
import hashlib
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from support import mutations
from support.mutations import DESCRIPTOR, DESCRIPTORS, ENTRY_HEADER
from support.stored_files import plain_bytes

AUDIT, ADMINISTRATION, COMPACTED, ERASED = 1, 2, 3, 4
START_TIME, SALT, CANONICAL = 8, 56, 72
crc32c = functools.cache(mutations.crc32c)


def sha256(data: bytes | bytearray) -> bytes:
    return hashlib.sha256(data).digest()


def merkle_root(hashes: list[bytes]) -> bytes:
    if len(hashes) == 1:
        return hashes[0]
    half = 1 << (len(hashes) - 1).bit_length() - 1
    return sha256(b"\1" + merkle_root(hashes[:half]) + merkle_root(hashes[half:]))


@dataclass
class Entry:
    header: bytearray
    records: list[bytes]
    payload: bytes


@dataclass
class Segment:
    path: Path
    header: bytearray
    entries: list[Entry]

    @property
    def is_compacted(self) -> bool:
        return len(self.header) == 128


@dataclass
class Event:
    """A record or stub, and where it is."""

    sequence: int
    segment: Segment
    entry: Entry
    index: int

    @property
    def stored(self) -> bytes:
        return self.entry.records[self.index]

    @property
    def kind(self) -> int:
        return self.stored[4]

    @property
    def leaf(self) -> bytes:
        if self.kind in (COMPACTED, ERASED):
            return self.stored[8:57]
        time = struct.unpack_from("<q", self.entry.header, 40)[0] + self.index
        return struct.pack("<BQq", 1, self.sequence, time) + sha256(self.stored[SALT:])

    def replace(self, stored: bytes) -> None:
        self.entry.records[self.index] = struct.pack("<I", len(stored)) + stored[4:]

    def overwrite(self, offset: int, value: bytes) -> None:
        self.replace(self.stored[:offset] + value + self.stored[offset + len(value) :])

    def stub(self, kind: int) -> None:
        """Leaves only the leaf, as a compaction or an erasure would."""
        rest = bytes(32) if kind == ERASED else bytes(48) + struct.pack("<IH", 1, 1) + b"x"
        self.replace(struct.pack("<II", 0, kind) + self.leaf + rest)


def read_segment(path: Path) -> Segment:
    data = plain_bytes(path)
    entries = []
    for start in mutations.entry_offsets(data):
        offset, records = start + ENTRY_HEADER, []
        end = offset + struct.unpack_from("<I", data, start + 48)[0]
        for _ in range(struct.unpack_from("<I", data, start + 32)[0]):
            records.append(data[offset : offset + struct.unpack_from("<I", data, offset)[0]])
            offset += len(records[-1])
        entries.append(Entry(bytearray(data[start : start + ENTRY_HEADER]), records, data[offset:end]))
    return Segment(path, bytearray(data[: 128 if data[8] == 2 else 64]), entries)


class ForgedStore:
    """Change `segments` and their events, then call `write`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        # `daybook serve` keeps its node's files in a subdirectory.
        self.directory = directory = root / "node" if (root / "node").exists() else root
        self.manifest = bytearray((directory / "manifest.0").read_bytes())
        self.archived = struct.unpack_from("<I", self.manifest, DESCRIPTORS - 4)[0]
        paths, last = [], 0
        for start in range(DESCRIPTORS, DESCRIPTORS + self.archived * DESCRIPTOR, DESCRIPTOR):
            first, last, generation = struct.unpack_from("<16xQ84xQ32xI", self.manifest, start)
            paths.append(directory / f"{first:020}{f'.{generation}' * (generation > 0)}.segment")
        paths += [path for path in sorted(directory.glob("0*.segment")) if int(path.name[:20]) > last]
        self.segments = [read_segment(path) for path in paths if path.read_bytes()[:1] == b"D"]

    def events(self, *kinds: int) -> list[Event]:
        """The events of these kinds; all by default."""

        def places() -> Iterator[tuple[Segment, Entry, int]]:
            for segment in self.segments:
                for entry in segment.entries:
                    yield from ((segment, entry, index) for index in range(len(entry.records)))

        events = [Event(sequence, *place) for sequence, place in enumerate(places())]
        return [event for event in events if not kinds or event.kind in kinds]

    def write(self) -> None:
        checksum, sequence, replaced = bytes(4), 0, {}
        for number, segment in enumerate(self.segments):
            header = segment.header
            header[12:16], header[48:56] = checksum, struct.pack("<Q", sequence)
            header[-4:] = crc32c(bytes(header[:-4]))
            data = bytearray(header)
            for entry in segment.entries:
                old = bytes(entry.header[52:])
                data += self._encode(entry, sequence, checksum)
                checksum = replaced[old] = bytes(entry.header[52:])
                sequence += len(entry.records)
            if number < self.archived:
                self._describe(number, segment, data)
            if segment.is_compacted:
                checksum = bytes(header[60:64])
            segment.path.write_bytes(data)
            segment.path.with_suffix(".places").unlink(missing_ok=True)
        self.write_manifest()
        mutations.replace_persisted_checksums(self.directory, replaced)

    def write_manifest(self) -> None:
        self.manifest[-32:] = sha256(self.manifest[:-32])
        for name in ("manifest.0", "manifest.1"):
            (self.directory / name).write_bytes(self.manifest)

    def write_tree(self, levels: int = 2) -> None:
        """Makes the lowest `levels` of the tree, and with all of them its head, fit the events."""
        head = bytearray((self.directory / "tree").read_bytes())
        size = struct.unpack_from("<Q", head, 24)[0]
        leaves = [sha256(b"\0" + event.leaf) for event in self.events()][:size]
        (self.directory / "tree.0").write_bytes(b"".join(leaves))
        if levels > 1:
            tiles = (merkle_root(leaves[start : start + 256]) for start in range(0, len(leaves) - 255, 256))
            (self.directory / "tree.1").write_bytes(b"".join(tiles))
            head[24:64] = struct.pack("<Q", len(leaves)) + merkle_root(leaves)
            (self.directory / "tree").write_bytes(head[:64] + crc32c(bytes(head[:64])))

    @staticmethod
    def _encode(entry: Entry, sequence: int, previous: bytes) -> bytes:
        body = b"".join(entry.records) + entry.payload
        padded = body + bytes(-len(body) % 8)
        header = entry.header
        struct.pack_into("<I", header, 4, ENTRY_HEADER + len(padded))
        struct.pack_into("<QI4s", header, 24, sequence, len(entry.records), previous)
        struct.pack_into("<I", header, 48, len(body))
        header[52:] = crc32c(bytes(header[:52]) + padded)
        return bytes(header) + padded

    def _describe(self, number: int, segment: Segment, data: bytearray) -> None:
        start, seal = DESCRIPTORS + number * DESCRIPTOR, segment.entries[-1].header
        fields = {24: segment.header[48:56], 32: struct.pack("<I", len(data)) + mutations.file_digest(data)}
        fields[116] = seal[24:32]
        if segment.is_compacted:
            fields[164] = segment.header[72:80]
        else:
            fields[140] = seal[36:40] + seal[52:56]
        for offset, value in fields.items():
            self.manifest[start + offset : start + offset + len(value)] = value
