#!/usr/bin/env python3
"""Checks that an event is in a log, with nothing but a proof and the log's key.

    curl -H "Authorization: Bearer TOKEN" "http://gateway:7400/tlog/proof?sequence=7" > event.tlog-proof
    tools/verify_proof.py event.tlog-proof "$(cat log.vkey)"

Prints the event's sequence, when it was recorded, its leaf hash and the size of the log that the proof is of.
tools/verify_leaf.py says whether an event has this leaf hash. Exit codes: 0 proven, 1 not, 2 no proof.
The formats are C2SP tlog-proof, tlog-checkpoint and signed-note; nothing is shared with the server's code.
"""

import base64
import hashlib
import struct
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

# Ed25519 (RFC 8032, section 5.1): points of a curve over the field of P elements, as (x, y).
P = 2**255 - 19
ORDER = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, P - 2, P) % P
ROOT_OF_MINUS_ONE = pow(2, (P - 1) // 4, P)
Point = tuple[int, int]


def add(one: Point, other: Point) -> Point:
    (a, b), (c, d) = one, other
    product = D * a * b * c * d % P
    return (
        (a * d + b * c) * pow(1 + product, P - 2, P) % P,
        (b * d + a * c) * pow(1 - product, P - 2, P) % P,
    )


def multiply(point: Point, factor: int) -> Point:
    result = (0, 1)
    while factor:
        if factor & 1:
            result = add(result, point)
        point, factor = add(point, point), factor >> 1
    return result


def decode(encoded: bytes) -> Point:
    number = int.from_bytes(encoded, "little")
    y, odd = number & (2**255 - 1), number >> 255
    square = (y * y - 1) * pow(D * y * y + 1, P - 2, P) % P
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * ROOT_OF_MINUS_ONE % P
    if y >= P or (x * x - square) % P:
        raise ValueError("no point of the curve")
    return (P - x if x & 1 != odd else x), y


BASE = decode((4 * pow(5, P - 2, P) % P).to_bytes(32, "little"))


def is_signature(signature: bytes, message: bytes, key: bytes) -> bool:
    factor = int.from_bytes(signature[32:], "little")
    digest = hashlib.sha512(signature[:32] + key + message).digest()
    challenge = int.from_bytes(digest, "little") % ORDER
    expected = add(decode(signature[:32]), multiply(decode(key), challenge))
    return len(signature) == 64 and factor < ORDER and multiply(BASE, factor) == expected


# The log


def parent(left: bytes, right: bytes) -> bytes:
    return hashlib.sha256(b"\x01" + left + right).digest()


def root(leaf: bytes, index: int, size: int, path: list[bytes]) -> bytes:
    """What the hashes beside the way from a leaf lead to (RFC 9162, section 2.1.3.2)."""
    last, node = size - 1, leaf
    for sibling in path:
        if last == 0:
            raise ValueError("the path is too long")
        if index & 1 or index == last:
            node = parent(sibling, node)
            while index and not index & 1:
                index, last = index >> 1, last >> 1
        else:
            node = parent(node, sibling)
        index, last = index >> 1, last >> 1
    if last:
        raise ValueError("the path is too short")
    return node


def opened(note: str, verifier: str) -> tuple[int, bytes]:
    """Size and root of a checkpoint that the key signed."""
    name, identity, encoded = verifier.strip().split("+", 2)
    key = base64.b64decode(encoded)
    text, _, signatures = note.rpartition("\n\n")
    for line in signatures.splitlines():
        dash, signer, value = line.split(" ")
        signature = base64.b64decode(value)
        if dash == "\u2014" and signer == name and signature[:4].hex() == identity:
            if key[0] != 1 or not is_signature(signature[4:], f"{text}\n".encode(), key[1:]):
                raise ValueError("the signature is wrong")
            _, size, digest = text.split("\n")[:3]
            return int(size), base64.b64decode(digest)
    raise ValueError("this key did not sign the checkpoint")


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    try:
        head, note = Path(sys.argv[1]).read_text(encoding="utf-8").split("\n\n", 1)
        first, extra, index_line, *path = head.split("\n")
        entry = base64.b64decode(extra.removeprefix("extra "))
        index = int(index_line.removeprefix("index "))
        if first != "c2sp.org/tlog-proof@v1":
            raise ValueError("not a proof")
    except (OSError, ValueError) as error:
        print(f"no proof: {error}", file=sys.stderr)
        return 2
    try:
        size, expected = opened(note, sys.argv[2])
        leaf = hashlib.sha256(b"\x00" + entry).digest()
        form, sequence, microseconds = struct.unpack("<BQq", entry[:17])
        found = root(leaf, index, size, [base64.b64decode(line) for line in path])
        if found != expected or (form, sequence) != (1, index):
            raise ValueError("the event is not in the checkpoint's tree")
    except (ValueError, struct.error) as error:
        print(f"not proven: {error}")
        return 1
    recorded = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(microseconds=microseconds)
    print(f"event {sequence} recorded {recorded.isoformat()} leaf {leaf.hex()} in a log of {size}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
