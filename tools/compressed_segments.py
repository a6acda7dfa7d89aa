"""Compressed segment files, as docs/reference/segment-format.md describes them. Uses the system's libzstd."""

import ctypes
import functools
import struct
from collections.abc import Callable, Iterator
from typing import NamedTuple

CHUNK_BYTES: int = 65_536
HEADER_BYTES: int = 64
ROW_BYTES: int = 8
MAGIC: bytes = b"DAYBKSEG" + struct.pack("<I", 256)
FRAME_MAGIC: bytes = b"\x28\xb5\x2f\xfd"

Checksum = Callable[[bytes], int]


class Header(NamedTuple):
    table_checksum: int
    segment_bytes: int
    file_bytes: int

    @property
    def table_bytes(self) -> int:
        return ROW_BYTES * -(-self.segment_bytes // CHUNK_BYTES)


@functools.cache
def library() -> ctypes.CDLL:
    """Loaded on first use, so that uncompressed directories need none. Raises OSError if it is missing."""
    zstd: ctypes.CDLL = ctypes.CDLL("libzstd.so.1")
    buffer: list[type[ctypes.c_char_p | ctypes.c_size_t]] = [ctypes.c_char_p, ctypes.c_size_t]
    zstd.ZSTD_decompress.argtypes = buffer * 2
    zstd.ZSTD_findFrameCompressedSize.argtypes = zstd.ZSTD_getFrameContentSize.argtypes = buffer
    zstd.ZSTD_getFrameContentSize.restype = ctypes.c_uint64
    # An error is a size far beyond any limit here.
    zstd.ZSTD_decompress.restype = zstd.ZSTD_findFrameCompressedSize.restype = ctypes.c_size_t
    return zstd


def decompress_frame(frame: bytes, limit: int) -> bytes | None:
    """None if the frame is invalid, or holds more than `limit` bytes."""
    # No more than the frame states: clearing a large buffer takes longer than a small frame.
    limit = min(limit, library().ZSTD_getFrameContentSize(frame, len(frame)))
    output = ctypes.create_string_buffer(limit)
    size: int = library().ZSTD_decompress(output, limit, frame, len(frame))
    return ctypes.string_at(output, size) if size <= limit else None


def scan_frames(data: bytes, limit: int = CHUNK_BYTES) -> Iterator[bytes]:
    """The content of every frame, found without a table: also in a tar, or in a half-written file.

    Frames that hold more than `limit` bytes are left out.
    """
    offset: int = 0
    while (offset := data.find(FRAME_MAGIC, offset)) >= 0:
        window: bytes = data[offset : offset + limit + limit // 64]
        size: int = library().ZSTD_findFrameCompressedSize(window, len(window))
        chunk: bytes | None = decompress_frame(window[:size], limit) if size <= len(window) else None
        offset += 1 if chunk is None else size
        if chunk is not None:
            yield chunk


def parse_header(data: bytes, crc32c: Checksum) -> Header | None:
    if len(data) != HEADER_BYTES or not data.startswith(MAGIC):
        return None
    if crc32c(data[:60]) != int.from_bytes(data[60:], "little"):
        return None
    return Header(*struct.unpack_from("<III", data, len(MAGIC)))


def decompress(data: bytes, crc32c: Checksum) -> tuple[bytes, list[str]]:
    """The segment in a file, compressed or not, and what is damaged. A damaged chunk becomes zeros."""
    header: Header | None = parse_header(data[:HEADER_BYTES], crc32c)
    if header is None:
        header = parse_header(data[-HEADER_BYTES:], crc32c)
        if header is None or header.file_bytes != len(data):
            return data, []
    start: int = HEADER_BYTES + header.table_bytes
    end: int = header.file_bytes - start
    tables: list[bytes] = [data[HEADER_BYTES:start], data[end : end + header.table_bytes]]
    problems: list[str] = []
    if data[end:] != tables[0] + data[:HEADER_BYTES]:
        problems.append("the two copies of header and chunk table differ")
    good: list[bytes] = [
        table
        for table in tables
        if len(table) == header.table_bytes and crc32c(table) == header.table_checksum
    ]
    if not good:
        return b"", ["both chunk tables are damaged"]
    chunks: list[bytes] = []
    for number, (length, checksum) in enumerate(struct.iter_unpack("<II", good[0])):
        size: int = min(CHUNK_BYTES, header.segment_bytes - number * CHUNK_BYTES)
        frame: bytes = data[start : start + length]
        start += length
        if len(frame) < length:
            problems.append(f"the file ends in chunk {number}")
            break
        chunk: bytes | None = decompress_frame(frame, size) if crc32c(frame) == checksum else None
        if chunk is None or len(chunk) != size:
            problems.append(f"compressed chunk {number} is damaged")
            chunk = bytes(size)
        chunks.append(chunk)
    return b"".join(chunks), problems
