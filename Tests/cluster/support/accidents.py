"""One accident to one stored file, and the events that it may cost. Uses none of the product's code."""

import os
import random
import re
import struct
from pathlib import Path

from support.bad_blocks import make_unreadable
from support.stored_files import is_compressed, plain_bytes

CHUNK_BYTES, ENTRY_HEADER_BYTES = 65_536, 56
FAULTS = ("deleted", "truncated", "overwritten", "unreadable", "owner")

SHARED_FILES = {
    "first segment": r"0+1(\.\d+)?\.segment",
    "compacted segment": r"\d+\.\d+\.segment",
    "sealed segment": r"\d+\.segment",
    "manifest": r"manifest\.\d",
    "state": r"\d+\.state",
    "tree head": r"tree",
    "tree": r"tree\..+",
    "lock": r"lock",
}
NODE_FILES = {
    **SHARED_FILES,
    "open segment": r"\d+\.segment",
    "unused space": r"\d+\.segment",
    "index": r".+\.index",
    "places": r".+\.places",
    "columns": r".+\.columns",
    "compression mark": r"compressed-.+",
    **{name: re.escape(name) for name in ("spare.segment", "identity", "vote", "persist", "tlog-key")},
}
SERVE_NAMES = ("genesis", "genesis.tlog-key", "genesis.target-key", "admin-token")
# The kinds of files in each kind of directory, as patterns of names.
FILES = {
    "serve": {**NODE_FILES, **{name: re.escape(name) for name in SERVE_NAMES}},
    "node": {**NODE_FILES, "committed": "committed"},
    "backup": {**SHARED_FILES, **{name: re.escape(name) for name in ("backup", "checkpoint", "log.vkey")}},
}


def choose(directory: Path, subject: str, kind: str, rng: random.Random) -> Path:
    paths = sorted(path for path in directory.rglob("*") if re.fullmatch(FILES[subject][kind], path.name))
    if kind in ("open segment", "unused space"):
        return paths[-1]
    return rng.choice(paths[:-1] if kind == "sealed segment" and subject != "backup" else paths)


def harm(path: Path, kind: str, fault: str, rng: random.Random) -> set[int]:
    """Applies the fault, and returns the sequences in the entries or chunks that it touched."""
    before = path.read_bytes()
    stored = entry_extents(path) if re.fullmatch(r"[\d.]+\.segment", path.name) else []
    used = len(before.rstrip(b"\0")) or len(before)
    if kind == "unused space":
        offset = rng.randrange(used + 4096, len(before))
    else:
        offset = rng.choice((0, max(0, used - 8), *(rng.randrange(used or 1) for _ in range(3))))
    if fault == "deleted":
        path.unlink()
    elif fault == "truncated":
        os.truncate(path, offset)
    elif fault == "owner":
        os.chown(path, 0, 0)
    elif fault == "unreadable" and before:
        make_unreadable(path, offset)
    else:
        wrong = bytes(byte ^ 0xA5 for byte in before[offset : offset + rng.choice((1, 512))]) or b"junk"
        path.write_bytes(before[:offset] + wrong + before[offset + len(wrong) :])
    after = path.read_bytes() if path.exists() else b""
    return {each for extent, sequences in stored if before[extent] != after[extent] for each in sequences}


def entry_extents(path: Path) -> list[tuple[slice, range]]:
    """For each entry of a segment, the stored bytes that it depends on, and its sequences."""
    plain = plain_bytes(path)
    frames = frame_offsets(path.read_bytes(), len(plain)) if is_compressed(path) else None
    offset, found = 64 if plain[8] == 1 else 128, []
    while offset + ENTRY_HEADER_BYTES <= len(plain) and plain[offset]:
        length, first, count = struct.unpack_from("<4xI16xQI", plain, offset)
        extent = slice(offset, offset + length)
        if frames:
            extent = slice(frames[offset // CHUNK_BYTES], frames[(extent.stop - 1) // CHUNK_BYTES + 1])
        found.append((extent, range(first, first + count)))
        offset += length
    return found


def frame_offsets(stored: bytes, plain_length: int) -> list[int]:
    """Where each compressed chunk begins, and where the last one ends."""
    count = -(-plain_length // CHUNK_BYTES)
    offsets = [64 + 8 * count]
    for row in range(count):
        offsets.append(offsets[-1] + struct.unpack_from("<I", stored, 64 + 8 * row)[0])
    return offsets
