#!/usr/bin/env python3
"""Checks that an event is in a log, with nothing but a proof and the log's key.

    curl -H "Authorization: Bearer TOKEN" "http://gateway:7400/tlog/proof?sequence=7" > event.tlog-proof
    verify_proof.py event.tlog-proof "$(cat log.vkey)"

The first line has the event's sequence, when it was recorded, its leaf hash and the size of the signed log.
verify_leaf.py says whether an event has this leaf hash.
Exit codes: 0 proven, 1 not, 2 usage or a file that cannot be read.
The formats are C2SP tlog-proof, tlog-checkpoint, tlog-cosignature and signed-note. This file needs no
other, and shares no code with the server.
"""

import argparse
import base64
import contextlib
import hashlib
import io
import re
import struct
import sys
import unicodedata
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import BinaryIO

# Bytes of a proof and of a signed note, and signatures of one note. With more they are malformed.
PROOF_BYTES, NOTE_BYTES = 68 * 1024, 64 * 1024
SIGNATURE_LIMIT = 100
# The first byte of a key: it signs whole notes, or cosigns them.
LOG_KEY, WITNESS_KEY = 1, 4
NUMBER = rb"(0|[1-9][0-9]{0,19})"
# Hashes of 32 bytes in their only spelling, one a line.
HASHES = rb"((?:[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=\n){0,128})"


class ProofError(Exception):
    """Why a file proves nothing."""


# Ed25519 (RFC 8032, section 5.1). A point (x, y) is kept as (X, Y, Z, T): x = X/Z, y = Y/Z, xy = T/Z.

P = 2**255 - 19
ORDER = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, -1, P) % P
ROOT_OF_MINUS_ONE = pow(2, (P - 1) // 4, P)
Point = tuple[int, int, int, int]


def add(one: Point, other: Point) -> Point:
    a = (one[1] - one[0]) * (other[1] - other[0]) % P
    b = (one[1] + one[0]) * (other[1] + other[0]) % P
    c, d = 2 * D * one[3] * other[3] % P, 2 * one[2] * other[2] % P
    e, f, g, h = b - a, d - c, d + c, b + a
    return e * f % P, g * h % P, f * g % P, e * h % P


def multiply(point: Point, factor: int) -> Point:
    result = (0, 1, 1, 0)
    while factor:
        if factor & 1:
            result = add(result, point)
        point, factor = add(point, point), factor >> 1
    return result


def decode(encoded: bytes) -> Point:
    number = int.from_bytes(encoded, "little")
    y, odd = number & (2**255 - 1), number >> 255
    square = (y * y - 1) * pow(D * y * y + 1, -1, P) % P
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * ROOT_OF_MINUS_ONE % P
    if y >= P or (x * x - square) % P or (odd and not x):
        raise ValueError("no point of the curve")
    x = P - x if x & 1 != odd else x
    return x, y, 1, x * y % P


BASE = decode((4 * pow(5, -1, P) % P).to_bytes(32, "little"))


def is_signature(signature: bytes, message: bytes, key: bytes) -> bool:
    factor = int.from_bytes(signature[32:], "little")
    if len(signature) != 64 or factor >= ORDER:
        return False
    challenge = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little") % ORDER
    try:
        expected = add(decode(signature[:32]), multiply(decode(key), challenge))
    except ValueError:
        return False
    found = multiply(BASE, factor)
    return all((found[axis] * expected[2] - expected[axis] * found[2]) % P == 0 for axis in (0, 1))


# Signed checkpoints


@dataclass(frozen=True)
class Key:
    name: str
    id: bytes
    public: bytes

    @staticmethod
    def parse(text: str, kind: int) -> "Key":
        with contextlib.suppress(ValueError):
            name, identity, encoded = text.strip().split("+", 2)
            key = base64.b64decode(encoded, validate=True)
            expected = hashlib.sha256(f"{name}\n".encode() + key).digest()[:4]
            if name and len(key) == 33 and key[0] == kind and bytes.fromhex(identity) == expected:
                return Key(name, expected, key[1:])
        owner = "a log" if kind == LOG_KEY else "a witness"
        # Only the flag is a matter of usage: a malformed key of the log fails like a wrong one.
        error = ProofError if kind == LOG_KEY else argparse.ArgumentTypeError
        raise error(f'"{printable(text)}" is not the public key of {owner}')


@dataclass(frozen=True)
class Checkpoint:
    """One that the log and all demanded witnesses have signed."""

    origin: str
    size: int
    root: bytes
    witnesses: list[str]
    # Signatures of other keys, which nobody has checked.
    other_signatures: int

    def witness_lines(self) -> list[str]:
        return [f"witness: {name}" for name in self.witnesses]

    def unchecked_lines(self) -> list[str]:
        """These say nothing about events, so they do not fail --strict."""
        count = self.other_signatures
        return [f"not proven: {counted(count, 'signature')} of other keys"] if count else []


def _signatures(lines: bytes) -> list[tuple[tuple[str, bytes], bytes]]:
    """Name and id of each key, with its signature. ValueError unless all are in their only spelling."""
    signatures = []
    for line in lines.decode().removesuffix("\n").split("\n") if lines else []:
        dash, name, encoded = line.split(" ")
        value = base64.b64decode(encoded)
        if dash != "\u2014" or not name or "+" in name or base64.b64encode(value).decode() != encoded:
            raise ValueError("no signature")
        signatures.append(((name, value[:4]), value[4:]))
    if len(signatures) > SIGNATURE_LIMIT or not all(signature for _, signature in signatures):
        raise ValueError("no signatures")
    return signatures


def verify_note(note: bytes, log: Key, witnesses: list[Key]) -> Checkpoint:
    gap = note.rfind(b"\n\n") + 1
    text = note[:gap]
    head = re.match(rb"([^\n]+)\n" + NUMBER + rb"\n([A-Za-z0-9+/]{43}=)\n", text)
    try:
        if not head or len(note) > NOTE_BYTES or not re.fullmatch(r"[^\x00-\x09\x0b-\x1f]*\n", note.decode()):
            raise ValueError("no note")
        signatures = _signatures(note[gap + 1 :])
    except ValueError:
        raise ProofError("its checkpoint is damaged") from None

    def signatures_of(key: Key) -> list[bytes]:
        return [signature for signer, signature in signatures if signer == (key.name, key.id)]

    if not signatures_of(log):
        raise ProofError("its checkpoint is not signed with this key")
    if not all(is_signature(signature, text, log.public) for signature in signatures_of(log)):
        raise ProofError("the signature of its checkpoint is wrong")
    if head[1] != log.name.encode():
        raise ProofError("its checkpoint is of another log than the key")
    witnesses = list(dict.fromkeys(witnesses))
    for witness in witnesses:
        if not signatures_of(witness):
            raise ProofError(f"the witness {witness.name} has not signed its checkpoint")
        for signature in signatures_of(witness):
            message = b"cosignature/v1\ntime %d\n" % int.from_bytes(signature[:8], "big") + text
            if not is_signature(signature[8:], message, witness.public):
                raise ProofError(f"the signature of the witness {witness.name} is wrong")
    others = len(signatures) - sum(len(signatures_of(key)) for key in (log, *witnesses))
    return Checkpoint(
        log.name, int(head[2]), base64.b64decode(head[3]), [key.name for key in witnesses], others
    )


# The tree


def parent(left: bytes, right: bytes) -> bytes:
    return hashlib.sha256(b"\x01" + left + right).digest()


def is_included(leaf: bytes, index: int, path: list[bytes], checkpoint: Checkpoint) -> bool:
    """Whether the hashes beside the way from a leaf lead to the root (RFC 9162, section 2.1.3.2)."""
    if index >= checkpoint.size:
        return False
    last, node = checkpoint.size - 1, leaf
    for sibling in path:
        if last == 0:
            return False
        if index & 1 or index == last:
            node = parent(sibling, node)
            while index and not index & 1:
                index, last = index >> 1, last >> 1
        else:
            node = parent(node, sibling)
        index, last = index >> 1, last >> 1
    return last == 0 and node == checkpoint.root


# Verdicts


def printable(text: str) -> str:
    """The text without control characters, line breaks, and characters that turn the direction of writing."""
    if text.isprintable():
        return text
    harmful = ("Cc", "Cf", "Zl", "Zp", "Cs")
    return "".join("\ufffd" if unicodedata.category(letter) in harmful else letter for letter in text)


def counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def argument_parser(description: str | None) -> argparse.ArgumentParser:
    """The arguments that proofs and exports share."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("file")
    parser.add_argument("key", help="the log's public key")
    parser.add_argument("--strict", action="store_true", help="fail if anything about events is not proven")
    parser.add_argument(
        "--witness",
        metavar="KEY",
        type=lambda text: Key.parse(text, WITNESS_KEY),
        action="append",
        default=[],
        help="fail unless this witness has signed the checkpoint; may be repeated",
    )
    return parser


def report(path: str, key: str, verify: Callable[[BinaryIO, Key], tuple[Iterable[str], int]]) -> int:
    """Prints the lines that `verify` returns for file and key, or why it failed. Returns the exit code."""
    try:
        with open(path, "rb") as file:
            lines, code = verify(file, Key.parse(key, LOG_KEY))
    except ProofError as error:
        lines, code = [f"{path} proves nothing: {error}"], 1
    except OSError as error:
        print(printable(f"cannot read {path}: {error.strerror}"), file=sys.stderr)
        return 2
    encoding = sys.stdout.encoding or "utf-8"
    try:
        for line in lines:
            print(printable(line).encode(encoding, "replace").decode(encoding), flush=True)
    except OSError as error:
        # Nothing is left to write when Python exits.
        sys.stdout = io.StringIO()
        print(f"cannot write the verdict: {error.strerror}", file=sys.stderr)
        return code or 2
    return code


def verify_proof(file: BinaryIO, log: Key, witnesses: list[Key]) -> list[str]:
    text = file.read(PROOF_BYTES + 1)
    if not text.endswith(b"\n") or text.endswith(b"\n\n") or b"\r" in text or b" \n" in text:
        raise ProofError(
            "it is cut off, or its line ends or spaces were changed. Verify the file as the gateway sent it"
        )
    head = rb"c2sp\.org/tlog-proof@v1\nextra ([A-Za-z0-9+/]{65}[AQgw]==)\nindex " + NUMBER + rb"\n"
    proof = re.match(head + HASHES + rb"\n", text)
    if not proof or len(text) > PROOF_BYTES:
        raise ProofError("it is damaged")
    entry, index = base64.b64decode(proof[1]), int(proof[2])
    checkpoint = verify_note(text[proof.end() :], log, witnesses)
    leaf = hashlib.sha256(b"\x00" + entry).digest()
    if not is_included(leaf, index, [base64.b64decode(line) for line in proof[3].split()], checkpoint):
        raise ProofError("its hashes do not lead from the event to the checkpoint")
    form, sequence, microseconds = struct.unpack_from("<BQq", entry)
    try:
        recorded = datetime(1970, 1, 1, tzinfo=timezone.utc) + timedelta(microseconds=microseconds)
    except OverflowError:
        raise ProofError("its time of recording is no date") from None
    if (form, sequence) != (1, index):
        raise ProofError(f"its leaf is not that of event {index}")
    return [
        f"event {index} recorded {recorded.isoformat()} leaf {leaf.hex()} in a log of {checkpoint.size}",
        *checkpoint.witness_lines(),
        *checkpoint.unchecked_lines(),
    ]


def main() -> int:
    arguments = argument_parser(__doc__).parse_args()
    return report(
        arguments.file, arguments.key, lambda file, key: (verify_proof(file, key, arguments.witness), 0)
    )


if __name__ == "__main__":
    sys.exit(main())
