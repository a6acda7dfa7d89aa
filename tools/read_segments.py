#!/usr/bin/env python3
"""Reads a log's directory without Daybook, and prints its events: tools/read_segments.py DIR.

Written from docs/reference/segment-format.md and record-format.md alone; nothing is shared with the
server's code. It needs checksums.py, compressed_segments.py and pruned_runs.py beside it, and libzstd.
Prints one JSON object an event, in sequence order, with the members that
`daybook replay --resource all` gives it, except the outcome and the writer's name, which are
not stored. What compaction left of an event has "compacted": true,
what an erasure left "erased": true, what an expiry left "expired": true, and no more than was left.
A pruned run is one object with "count" and "subtrees". What an erasure hides and no
compaction has taken away yet is printed: it is in the files.

Verified on the way: every CRC-32C, the chain of entries within and between segments, the numbering
of entries and sequences, and the SHA-256 trees of archived segments against the manifest; after an expiry
also its removal records, and the root of a backup's checkpoint. What does
not hold is said on standard error, and ends the program with 1. Exit code 2: no directory of a log.
Beside a running node a compaction may take a segment away while it is read, which looks the same.

    --summary   print one JSON object about the directory instead of the events
"""

import argparse
import hashlib
import json
import os
import re
import struct
import sys
from datetime import datetime, timedelta

import compressed_segments
import pruned_runs
from checksums import crc32c

CHUNK = 64 * 1024
KINDS = {1: "genesis", 2: "events", 3: "no-operation", 4: "SEAL", 5: "MEMBERSHIP", 6: "directory",
         7: "COMPACT", 8: "COMPACT_DONE", 9: "COMPACT_ABANDONED", 10: "GC", 11: "ERASE",
         12: "CHECKPOINT", 13: "UPGRADE", 14: "pruned"}
EVENTS, SEAL, COMPACT_DONE, PRUNED = 2, 4, 8, 14
NAME = re.compile(r"^([0-9]{20})(?:\.([1-9][0-9]*))?\.segment$")
SHORT_STUB = 8
NO_TIME = -1 << 63
EPOCH = datetime(1970, 1, 1)


class Defect(Exception):
    """Bytes that are not what the format says."""


# Reading


class Cursor:
    """Bytes that are read from the front."""

    def __init__(self, data):
        self.data = data
        self.offset = 0

    def take(self, count):
        piece = self.data[self.offset:self.offset + count]
        if count < 0 or len(piece) != count:
            raise Defect(f"{count} bytes wanted at {self.offset}, {len(piece)} are there")
        self.offset += count
        return piece

    def number(self, form):
        return struct.unpack("<" + form, self.take(struct.calcsize("<" + form)))[0]

    def short(self):
        return self.take(self.number("H"))

    def counted(self):
        return self.take(self.number("I"))

    def finish(self):
        if self.offset != len(self.data):
            raise Defect(f"{len(self.data) - self.offset} bytes are left over")


class Manifest:
    """The archive's segments, in order."""

    def __init__(self, data):
        if data[:8] != b"DAYBKMAN":
            raise Defect("not a whole manifest")
        cursor = Cursor(data)
        cursor.take(8)
        if (form := cursor.number("I")) not in (1, 2):
            raise Defect("a manifest of another format")
        # The log behind it is one that a takeover replaces.
        self.voids_tail = cursor.number("I") & 1 == 1
        self.cluster = cursor.take(16)
        self.segments, self.terms = [], []
        hashed = 0
        while not hashed or cursor.offset < len(data):
            self.version = cursor.number("Q")
            self.compacted_through = cursor.number("Q")
            start, count = (cursor.number("I"), cursor.number("I")) if hashed else (0, 0)
            self.segments[start : start + count] = [
                Descriptor(cursor, 2 if hashed else form) for _ in range(cursor.number("I"))
            ]
            self.terms += [(cursor.number("Q"), cursor.number("Q")) for _ in range(cursor.number("I"))]
            digest = hashlib.sha256(data[hashed : cursor.offset]).digest()
            hashed = cursor.offset
            if cursor.take(32) != digest:
                raise Defect("not a whole manifest")


class Descriptor:
    """What the manifest says of one segment."""

    def __init__(self, cursor, form):
        self.cluster = cursor.take(16)
        self.first_index = cursor.number("Q")
        self.first_sequence = cursor.number("Q")
        self.bytes = cursor.number("I")
        self.digest = cursor.take(32)
        self.state = cursor.take(32)
        self.term = cursor.number("Q")
        self.last_index = cursor.number("Q")
        self.next_sequence = cursor.number("Q")
        self.time = cursor.number("q")
        self.seal_bytes = cursor.number("I")
        self.seal_body = cursor.number("I")
        self.seal_previous = cursor.number("I")
        self.seal_checksum = cursor.number("I")
        self.generation = cursor.number("I")
        self.original_seal = cursor.number("I")
        self.cut = cursor.number("Q")
        self.compaction = cursor.number("Q")
        self.merged = cursor.number("I") if form == 2 else 0

    @property
    def file(self):
        generation = f".{self.generation}" if self.generation else ""
        return f"{self.first_index:020}{generation}.segment"


def read(path):
    with open(path, "rb") as file:
        return file.read()


def load_manifest(directory):
    """The newest whole copy, or None."""
    found = []
    for name in ("manifest.0", "manifest.1"):
        path = os.path.join(directory, name)
        if os.path.exists(path):
            try:
                found.append(Manifest(read(path)))
            except Defect as defect:
                print(f"{name}: {defect}", file=sys.stderr)
    return max(found, key=lambda manifest: manifest.version, default=None)


def tree_digest(data):
    """The root over the chunks of 64 KiB."""
    root = hashlib.sha256(b"\x01" + struct.pack("<Q", len(data)))
    for start in range(0, len(data), CHUNK):
        root.update(hashlib.sha256(b"\x00" + data[start:start + CHUNK]).digest())
    return root.digest()


# Segments and entries


class End:
    """What the next entry has to continue."""

    def __init__(self, index=0, term=0, sequence=0, checksum=0):
        self.index = index
        self.term = term
        self.sequence = sequence
        self.checksum = checksum


class Header:
    """The first 64 or 128 bytes of a segment."""

    def __init__(self, data):
        if data[:8] != b"DAYBKSEG":
            raise Defect("no segment begins like this")
        cursor = Cursor(data[8:])
        form = cursor.number("I")
        self.bytes = {1: 64, 2: 128, 3: 128}.get(form)
        if self.bytes is None or len(data) < self.bytes:
            raise Defect(f"a segment header of format {form}")
        if crc32c(data[:self.bytes - 4]) != struct.unpack_from("<I", data, self.bytes - 4)[0]:
            raise Defect("the checksum of the segment header is wrong")
        checksum = cursor.number("I")
        self.cluster = cursor.take(16)
        index, term, sequence = (cursor.number("Q") for _ in range(3))
        self.start = End(index - 1, term, sequence, checksum)
        self.generation, self.seal_checksum, self.cut, self.compaction = 0, None, None, None
        if form >= 2:
            self.generation = cursor.number("I")
            self.seal_checksum = cursor.number("I")
            self.cut = cursor.number("Q")
            self.compaction = cursor.number("Q")
        self.merged = cursor.number("I") if form == 3 else 0


class Entry:
    """One entry, verified against the one before it."""

    def __init__(self, data, offset, before):
        head = data[offset:offset + 56]
        if len(head) < 56:
            raise Defect("no room for an entry")
        (form, self.kind, _, self.bytes, self.term, self.index, self.sequence, self.records,
         previous, self.time, body, self.checksum) = struct.unpack("<BBHIQQQIIqII", head)
        if form != 1 or self.kind not in KINDS:
            raise Defect(f"an entry of format {form} and kind {self.kind}")
        if self.bytes != -(-(56 + body) // 8) * 8 or offset + self.bytes > len(data):
            raise Defect(f"an entry of {self.bytes} bytes")
        rest = data[offset + 56:offset + self.bytes]
        if crc32c(head[:52], rest) != self.checksum:
            raise Defect("the checksum of the entry is wrong")
        # A pruned entry has the index of the last entry that it stands for.
        first = min(self.index, before.index + 1) if self.kind == PRUNED else self.index
        if (first, self.sequence, previous) != (
                before.index + 1, before.sequence, before.checksum) or self.term < before.term:
            raise Defect(f"entry {self.index} does not continue entry {before.index}")
        self.body = rest[:body]

    @property
    def end(self):
        return End(self.index, self.term, self.sequence + self.records, self.checksum)


class Segment:
    """A segment's file: its header, and its entries up to the end or the first bad place."""

    def __init__(self, name, data, before, is_last):
        self.name = name
        self.entries = []
        self.header = Header(data)
        start = self.header.start
        if vars(start) != vars(before):
            raise Defect("the header does not continue the segment before")
        offset, end = self.header.bytes, start
        while offset < len(data) and (not self.entries or self.entries[-1].kind != SEAL):
            if is_last and not any(data[offset:]):
                break
            entry = Entry(data, offset, end)
            if entry.kind == PRUNED and not self.header.merged:
                raise Defect(f"entry {entry.index} is pruned, but no expiry changed the segment")
            self.entries.append(entry)
            offset, end = offset + entry.bytes, entry.end
        self.used = offset
        sealed = bool(self.entries) and self.entries[-1].kind == SEAL
        if not is_last and not (sealed and offset == len(data)):
            raise Defect("the segment does not end with a SEAL")
        # The next segment continues the SEAL as it was before any compaction.
        if self.header.seal_checksum is not None:
            end.checksum = self.header.seal_checksum
        self.end = end


class Log:
    """All segments of a directory."""

    def __init__(self, directory):
        self.manifest = load_manifest(directory)
        self.problems = []
        self.segments = []
        archive = self.manifest.segments if self.manifest else []
        archived = archive[-1].last_index if archive else 0
        names = [descriptor.file for descriptor in archive] + sorted(
            name for name in os.listdir(directory)
            if (match := NAME.match(name)) and not match[2] and int(match[1]) > archived
            and not (self.manifest and self.manifest.voids_tail))
        before = End()
        for place, name in enumerate(names):
            try:
                data, damage = compressed_segments.decompress(read(os.path.join(directory, name)), crc32c)
                self.problems += [f"{name}: {problem}" for problem in damage]
                descriptor = archive[place] if place < len(archive) else None
                if descriptor and tree_digest(data) != descriptor.digest:
                    self.problems.append(f"{name}: not the bytes that the manifest names")
                is_last = not descriptor and place == len(names) - 1
                segment = Segment(name, data, before, is_last)
                if descriptor:
                    self.compare(segment, descriptor)
            except (Defect, OSError) as problem:
                self.problems.append(f"{name}: {problem}")
                break
            self.segments.append(segment)
            before = segment.end

    def compare(self, segment, descriptor):
        header = segment.header
        said = (descriptor.cluster, descriptor.generation, descriptor.first_sequence,
                descriptor.next_sequence, descriptor.last_index, descriptor.seal_checksum)
        found = (header.cluster, header.generation, header.start.sequence, segment.end.sequence,
                 segment.end.index, segment.end.checksum)
        if said != found or descriptor.merged != header.merged:
            self.problems.append(f"{segment.name}: another one than the manifest describes")

    def rows(self):
        """The events in sequence order."""
        for segment in self.segments:
            for entry in segment.entries:
                yield from rows(entry)

    def check_expiry(self, directory):
        """Adds the problems of expired events, which only the whole log shows."""
        if self.problems or not any(segment.header.merged for segment in self.segments):
            return
        # A copy can end before the record of a step, and a restored log lacks it for a while.
        done = max((entry.index for segment in self.segments for entry in segment.entries
                    if entry.kind == COMPACT_DONE), default=0)
        due = {one.name: range(one.header.start.sequence, one.end.sequence) for one in self.segments
               if (one.header.compaction or 0) < done and one.header.cluster == self.manifest.cluster}
        events = list(self.rows())
        self.problems += pruned_runs.unrecorded(events, due)
        if os.path.exists(path := os.path.join(directory, "checkpoint")):
            self.problems += pruned_runs.contradicted(events, read(path))

    def summary(self):
        kinds = {}
        for segment in self.segments:
            for entry in segment.entries:
                kinds[KINDS[entry.kind]] = kinds.get(KINDS[entry.kind], 0) + 1
        return {
            "manifest_version": self.manifest.version if self.manifest else None,
            "archived": len(self.manifest.segments) if self.manifest else 0,
            "segments": [{"file": segment.name, "generation": segment.header.generation,
                          "bytes": segment.used, "entries": len(segment.entries)}
                         for segment in self.segments],
            "entries": kinds,
            "next_sequence": self.segments[-1].end.sequence if self.segments else 0,
            "problems": self.problems,
        }


# Events


def time_text(microseconds):
    return (EPOCH + timedelta(microseconds=microseconds)).isoformat(timespec="microseconds") + "Z"


def times(start, stop):
    """When an event ran, as it was read when it came."""
    row = {"start_time_utc": time_text(start)}
    if stop != NO_TIME:
        row["stop_time_utc"] = time_text(stop)
        row["duration_seconds"] = (stop - start) / 1_000_000
    return row


def leaf_hash(leaf):
    return hashlib.sha256(b"\x00" + leaf).hexdigest()


def rows(entry):
    """The events of an entry, each as a dictionary."""
    offset = ordinal = 0
    while ordinal < entry.records:
        length, resource = struct.unpack("<IB", Cursor(entry.body[offset:offset + 5]).take(5))
        stored = entry.body[offset:offset + length]
        if len(stored) != length or (length != 57 if resource == 5 else length < 80 and resource != 6):
            raise Defect(f"a record of {length} bytes in entry {entry.index}")
        sequence, recorded = entry.sequence + ordinal, entry.time + ordinal
        decode = {1: record_row, 2: record_row, 3: stub_row, 4: stub_row, 5: stub_row, 6: run_row}
        if resource not in decode or entry.kind == PRUNED and resource != 6:
            raise Defect(f"resource {resource} in entry {entry.index}")
        yield (row := decode[resource](stored, resource, sequence, recorded))
        offset, ordinal = offset + length, ordinal + row.get("count", 1)
    if ordinal != entry.records or entry.kind in (EVENTS, PRUNED) and offset != len(entry.body):
        raise Defect(f"bytes behind the records of entry {entry.index}")


def record_row(stored, resource, sequence, recorded):
    salt, canonical = stored[56:72], stored[72:]
    cursor = Cursor(canonical)
    form, same, presence, _, revision = struct.unpack("<BBBBI", cursor.take(8))
    if form != 1 or same != resource:
        raise Defect(f"a canonical record of format {form} and resource {same}")
    text = lambda: cursor.short().decode()
    application, written_by = text(), text()
    row = {}
    if resource == 2:
        row["action"], row["subject"] = text(), text()
        row["details"] = json.loads(cursor.counted())
    else:
        for name in ("unique_id", "script_name", "host_name", "file_name", "start_time"):
            row[name] = text()
        if presence & 1:
            row["stop_time"] = text()
        updated_in = text() if presence & 4 else None
        if presence & 2:
            row["notes"] = json.loads(cursor.counted())
        if updated_in is not None:
            row["updated_in"] = updated_in
        row.update(times(*struct.unpack_from("<qq", stored, 8)))
    cursor.finish()
    leaf = struct.pack("<BQq", 1, sequence, recorded) + hashlib.sha256(salt + canonical).digest()
    return {**row, "sequence": sequence, "revision": revision, "recorded_at": time_text(recorded),
            "leaf_hash": leaf_hash(leaf), "application": application, "written_by": written_by}


def stub_row(stored, resource, sequence, recorded):
    leaf = stored[8:57]
    if struct.unpack_from("<BQq", leaf) != (1, sequence, recorded):
        raise Defect(f"the stub of sequence {sequence} holds the leaf of another event")
    row = {"sequence": sequence, "recorded_at": time_text(recorded), "leaf_hash": leaf_hash(leaf)}
    if resource in (4, 5):
        return {"erased" if resource == 4 else "expired": True, **row}
    cursor = Cursor(stored[89 if stored[5] & SHORT_STUB else 105:])
    revision = cursor.number("I")
    unique_id = cursor.short().decode()
    if cursor.offset < len(cursor.data):
        cursor.short(), cursor.short()  # who wrote it: from rules 3 on
    cursor.finish()
    return {"unique_id": unique_id, "compacted": True, "revision": revision, **row}


def run_row(stored, _resource, sequence, _recorded):
    try:
        run = pruned_runs.decode(stored, sequence)
        last = time_text(run.last_recorded_at)
    except (ValueError, OverflowError) as error:
        raise Defect(str(error)) from error
    return {"expired": True, "sequence": sequence, "count": run.count, "last_recorded_at": last,
            "subtrees": [(subtree.height, subtree.hash.hex()) for subtree in run.subtrees]}


def main():
    parser = argparse.ArgumentParser(prog="tools/read_segments.py",
                                     description=__doc__.splitlines()[0])
    parser.add_argument("directory", metavar="DIR")
    parser.add_argument("--summary", action="store_true", help="about the directory, no events")
    options = parser.parse_args()
    if not os.path.isdir(options.directory):
        print(f"{options.directory} is no directory", file=sys.stderr)
        return 2
    log = Log(options.directory)
    if not log.segments and not log.problems:
        print(f"{options.directory} holds no segments", file=sys.stderr)
        return 2
    try:
        log.check_expiry(options.directory)
        if options.summary:
            print(json.dumps(log.summary()))
        else:
            for row in log.rows():
                print(json.dumps(row, ensure_ascii=False))
    except Defect as defect:
        log.problems.append(str(defect))
    for problem in log.problems:
        print(problem, file=sys.stderr)
    return 1 if log.problems else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except BrokenPipeError:
        os._exit(1)
