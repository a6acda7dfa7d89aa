"""Damages stored files, and recomputes their checksums so that the damage gets past them."""

import hashlib
import random
import struct
from collections.abc import Callable
from pathlib import Path

from support.stored_files import plain_bytes

EDGES = (0, 1, 2**31, 2**32 - 1, 2**32, 2**40, 2**62 - 1, 2**62, 2**63 - 1, 2**63, 2**64 - 1, 2**64 - 2**57)
PAGE = 4096
COLUMN_FOOTER: int = 16
ENTRY_HEADER = 56
# Where a manifest's segment descriptors begin, their size, and offsets within one.
DESCRIPTORS, DESCRIPTOR = 52, 172
DIGEST, STATE_DIGEST, SEAL_CHECKSUMS = 36, 68, 140


def _crc_of_byte(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


_CRC_TABLE = [_crc_of_byte(byte) for byte in range(256)]


def crc32c(data: bytes | bytearray) -> bytes:
    value = 0xFFFFFFFF
    for byte in data:
        value = _CRC_TABLE[(value ^ byte) & 0xFF] ^ value >> 8
    return struct.pack("<I", value ^ 0xFFFFFFFF)


def mutate(data: bytes, source: random.Random) -> bytes:
    """One kind of accident: a cut, lost or repeated bytes, or other bytes."""
    start = source.randrange(len(data) + 1)
    end = min(len(data), start + source.choice((1, 1, 2, 8, 64)))
    insert = source.choice((b"\0", b"\xff", b"\xc3", b'"', b"\\", b"\n", b"\r", b"{", b"[", b"-", b"9" * 20))
    return source.choice(
        (
            data[:start],
            data[start:],
            data[:start] + data[end:],
            data[:end] + data[start:],
            data[:start] + insert + data[start:],
            data[:start] + insert * (end - start) + data[end:],
            data[:start] + source.randbytes(end - start) + data[end:],
        )
    )


def entry_offsets(segment: bytes) -> list[int]:
    offsets = []
    offset = 128 if segment[8] in (2, 3) else 64
    while offset < len(segment) and segment[offset]:
        offsets.append(offset)
        offset += struct.unpack_from("<I", segment, offset + 4)[0]
    return offsets


def field_offset(path: Path, source: random.Random) -> int:
    """An offset that holds content, and not padding."""
    data = plain_bytes(path)
    if path.suffix == ".segment":
        entry = source.choice([0, *entry_offsets(data)])
        return entry + 4 * source.randrange(source.choice((14, 14, 50)))
    if path.suffix == ".index":
        return source.choice((0, len(data) - PAGE)) + 4 * source.randrange(26)
    if path.suffix == ".columns":
        return source.randrange(_column_directory(data), len(data) - COLUMN_FOOTER)
    if path.name == "identity":
        # Not its flags: a node that is marked as joining rightly waits for a cluster to add it.
        return 4 * source.randrange(11)
    if path.name == "vote":
        # Not its awaited term: a node rightly waits for a leader of that term.
        return source.choice([*range(0, 36, 4), *range(48, 60, 4)])
    return 4 * source.randrange(15 if path.name == "persist" else len(data) // 4)


def set_field(path: Path, offset: int, value: bytes) -> None:
    """Overwrites bytes of a stored file, and recomputes their checksums. A segment ends up uncompressed."""
    original = plain_bytes(path)
    data = bytearray(original)
    data[offset : offset + len(value)] = value
    del data[len(original) :]
    if path.name.startswith("manifest."):
        _write_manifests(path.parent, data)
        return
    if path.suffix == ".segment":
        _seal_segment(path, data, entry_offsets(original))
    elif path.suffix == ".state":
        _set_descriptor(path.parent, 108, int(path.stem), {STATE_DIGEST: hashlib.sha256(data).digest()})
    elif path.suffix == ".index":
        for page in (0, len(data) - PAGE):
            data[page + PAGE - 4 : page + PAGE] = crc32c(data[page : page + PAGE - 4])
    elif path.suffix == ".columns":
        data[-12:-8] = crc32c(data[_column_directory(original) : -COLUMN_FOOTER])
    elif path.name in ("vote", "persist"):
        for page in range(0, len(data), PAGE):
            data[page + offset : page + offset + len(value)] = value
        _seal_pages(data)
    else:
        data[-4:] = crc32c(data[:-4])
    path.write_bytes(data)


def append_entries(path: Path, count: int, records: int) -> None:
    """Continues an open segment with entries that each claim `records` events, and have no body."""
    data = plain_bytes(path)
    last = entry_offsets(data)[-1]
    size, term, index, sequence, held, _, time = struct.unpack_from("<IQQQIIq", data, last + 4)
    parts, checksum = [data[: last + size]], data[last + 52 : last + ENTRY_HEADER]
    for number in range(count):
        position = (term, index + 1 + number, sequence + held + number * records)
        head = struct.pack("<BBHIQQQI4sqI", 1, 2, 0, ENTRY_HEADER, *position, records, checksum, time, 0)
        checksum = crc32c(head)
        parts.append(head + checksum)
    path.write_bytes(b"".join(parts))


def _column_directory(data: bytes) -> int:
    """Where the directory of a column file begins."""
    return len(data) - COLUMN_FOOTER - int.from_bytes(data[-COLUMN_FOOTER:-12], "little")


def _seal_pages(data: bytearray) -> None:
    for page in range(0, len(data), PAGE):
        voters = data[page + 64 : page + 512] if data[page + 8] == 2 else b""
        data[page + 60 : page + 64] = crc32c(data[page : page + 60] + voters)


def _seal_segment(path: Path, data: bytearray, offsets: list[int]) -> None:
    data[offsets[0] - 4 : offsets[0]] = crc32c(data[: offsets[0] - 4])
    previous = checksum = bytes(data[12:16])
    replaced = {}
    for start in offsets:
        end = start + struct.unpack_from("<I", data, start + 4)[0]
        data[start + 36 : start + 40] = previous = checksum
        checksum = crc32c(data[start : start + 52] + data[start + ENTRY_HEADER : end])
        replaced[bytes(data[start + 52 : start + 56])] = checksum
        data[start + 52 : start + 56] = checksum
    _set_descriptor(
        path.parent, 16, int(path.name[:20]), {DIGEST: file_digest(data), SEAL_CHECKSUMS: previous + checksum}
    )
    replace_persisted_checksums(path.parent, replaced)


def file_digest(data: bytes | bytearray) -> bytes:
    chunks = (hashlib.sha256(b"\0" + data[at : at + 65536]).digest() for at in range(0, len(data), 65536))
    return hashlib.sha256(b"\1" + struct.pack("<Q", len(data)) + b"".join(chunks)).digest()


def replace_persisted_checksums(directory: Path, replaced: dict[bytes, bytes]) -> None:
    persist = directory / "persist"
    if persist.exists():
        pages = bytearray(persist.read_bytes())
        for at in range(56, len(pages), PAGE):
            pages[at : at + 4] = replaced.get(bytes(pages[at : at + 4]), pages[at : at + 4])
        _seal_pages(pages)
        persist.write_bytes(pages)


def _set_descriptor(directory: Path, key_offset: int, key: int, fields: dict[int, bytes]) -> None:
    """Changes the manifest's descriptor that has the index `key` at `key_offset`, if there is one."""
    data = bytearray((directory / "manifest.0").read_bytes())
    for number in range(struct.unpack_from("<I", data, DESCRIPTORS - 4)[0]):
        # After an expiry each descriptor ends with its number of SEALs.
        start = DESCRIPTORS + number * (DESCRIPTOR + 4 * (data[8] == 2))
        if struct.unpack_from("<Q", data, start + key_offset)[0] == key:
            for offset, value in fields.items():
                data[start + offset : start + offset + len(value)] = value
    _write_manifests(directory, data)


def _write_manifests(directory: Path, data: bytearray) -> None:
    data[-32:] = hashlib.sha256(data[:-32]).digest()
    for name in ("manifest.0", "manifest.1"):
        (directory / name).write_bytes(data)


def edge_value(old: bytes, source: random.Random) -> bytes:
    """A value of 4 or 8 bytes: an extreme one, or one close to the old one."""
    size = source.choice((4, 8))
    near = int.from_bytes(old[:size], "little") + source.choice((-8, -1, 1, 8))
    return (source.choice((near, source.choice(EDGES))) % (1 << 8 * size)).to_bytes(size, "little")


def edit_record(directory: Path, sequence: int, edit: Callable[[bytes, int], bytes]) -> Path:
    """Replaces an event of a compacted segment by `edit(stored record, recorded_at)`; returns the file.

    Checksums and the manifest agree with the result.
    """
    for path in sorted(directory.glob("0*.*.segment"), key=lambda path: -int(path.name.split(".")[1])):
        data = plain_bytes(path)
        offsets = entry_offsets(data)
        entries = [data[start:end] for start, end in zip(offsets, [*offsets[1:], len(data)], strict=True)]
        edited = [_edited_entry(entry, sequence, edit) for entry in entries]
        if edited == entries:
            continue
        data, checksum = data[: offsets[0]], data[12:16]
        for entry in edited:
            head = entry[:36] + checksum + entry[40:52]
            checksum = crc32c(head + entry[ENTRY_HEADER:])
            data += head + checksum + entry[ENTRY_HEADER:]
        path.write_bytes(data)
        size = struct.pack("<I", len(data))
        _set_descriptor(directory, 16, int(path.name[:20]), {DIGEST - 4: size + file_digest(data)})
        return path
    raise AssertionError(f"no compacted segment of {directory} has event {sequence}")


def _edited_entry(entry: bytes, sequence: int, edit: Callable[[bytes, int], bytes]) -> bytes:
    first, count, _, time, length = struct.unpack_from("<QIIqI", entry, 24)
    if not first <= sequence < first + count:
        return entry
    body, start = entry[ENTRY_HEADER : ENTRY_HEADER + length], 0
    current = first
    while current < sequence:
        is_run = body[start + 4] == 6
        current += struct.unpack_from("<I", body, start + 16)[0] if is_run else 1
        start += struct.unpack_from("<I", body, start)[0]
    end = start + struct.unpack_from("<I", body, start)[0]
    body = body[:start] + edit(body[start:end], time + sequence - first) + body[end:]
    padded = body + bytes(-len(body) % 8)
    size = struct.pack("<I", ENTRY_HEADER + len(padded))
    return entry[:4] + size + entry[8:48] + struct.pack("<I", len(body)) + entry[52:ENTRY_HEADER] + padded
