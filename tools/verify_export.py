#!/usr/bin/env python3
"""Checks that an export has every event of its period, as it was recorded, with nothing but the log's key.

    curl -H "Authorization: Bearer TOKEN" "http://gateway:7400/v1/export?format=tar&recorded_since=…" > export.tar
    tools/verify_export.py export.tar "$(cat log.vkey)"

Prints the sequences that it covers, when the first and the last were recorded, and how many are left out for which
reason. Exit codes: 0 proven, 1 not, 2 no export. It shares nothing with the server's code.
"""

import base64
import hashlib
import json
import struct
import sys
import tarfile
from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

from verify_leaf import canonical, raw_members
from verify_proof import opened, parent

# White space in notes is not told apart: a row is one line.
ONE_LINE = bytes.maketrans(b"\r\n", b"  ")


def entry(line: str) -> tuple[bytes, str]:
    """The leaf entry of a line, and why the event is left out; empty where it is there."""
    members = raw_members(line + "\n")
    if "left_out" in members:
        return base64.b64decode(json.loads(members["leaf"])), json.loads(members["left_out"])
    record = base64.b64decode(json.loads(members["record"]))
    sequence = int(members["sequence"])
    if canonical(members).translate(ONE_LINE) != record.translate(ONE_LINE):
        raise ValueError(f"event {sequence} is not what its record says")
    recorded_at = datetime.fromisoformat(json.loads(members["recorded_at"]))
    microseconds = (recorded_at - datetime(1970, 1, 1, tzinfo=UTC)) // timedelta(microseconds=1)
    salt = bytes.fromhex(json.loads(members["salt"]))
    return struct.pack("<BQq", 1, sequence, microseconds) + hashlib.sha256(salt + record).digest(), ""


def lines(archive: tarfile.TarFile) -> Iterator[str]:
    for member in archive:
        if member.name.endswith(".ndjson") and (file := archive.extractfile(member)):
            for line in file:
                yield line.decode().rstrip("\n")


def root(low: int, high: int, run: range, leaves: Iterator[bytes], outside: Iterator[bytes]) -> bytes:
    """The root of the leaves from `low` to `high`, of which those of `run` are here."""
    if high <= run.start or low >= run.stop:
        return next(outside)
    if high - low == 1:
        return next(leaves)
    split = low + (1 << ((high - low - 1).bit_length() - 1))
    left = root(low, split, run, leaves, outside)
    return parent(left, root(split, high, run, leaves, outside))


def check(archive: tarfile.TarFile, key: str) -> str:
    proof = archive.extractfile("proof.txt")
    head, note = (proof.read() if proof else b"").decode().split("\n\n", 1)
    name, first, count, *hashes = head.split("\n")
    if name != "daybook/run-proof@v1":
        raise ValueError("there is no proof")
    start = int(first.removeprefix("first "))
    run = range(start, start + int(count.removeprefix("count ")))
    size, expected = opened(note, key)
    reasons: Counter[str] = Counter()
    times: list[int] = []
    rest = lines(archive)

    def leaves() -> Iterator[bytes]:
        for sequence in run:
            leaf, reason = entry(next(rest))
            form, found, time = struct.unpack("<BQq", leaf[:17])
            if (form, found) != (1, sequence):
                raise ValueError(f"event {sequence} is missing")
            reasons[reason or "events"] += 1
            if reason != "outside":
                times[1:] = [time]
            yield hashlib.sha256(b"\x00" + leaf).digest()

    outside = iter([base64.b64decode(line) for line in hashes])
    if root(0, size, run, leaves(), outside) != expected or next(outside, None) or next(rest, None):
        raise ValueError("its events are not those that were signed")
    recorded = [str(datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=time)) for time in times]
    counts = ", ".join(f"{reason}: {number}" for reason, number in sorted(reasons.items()))
    return f"sequences {run.start} to {run.stop - 1}, recorded {' to '.join(recorded)}; {counts}"


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    try:
        archive = tarfile.open(sys.argv[1])  # noqa: SIM115
    except (OSError, tarfile.TarError) as error:
        print(f"no export: {error}", file=sys.stderr)
        return 2
    try:
        print(check(archive, sys.argv[2]))
    except (KeyError, ValueError, RuntimeError, StopIteration, struct.error) as error:
        print(f"not proven: {error}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
