"""Complete exports of a made-up log, signed with a key of its own: also such that no server would write."""

import base64
import hashlib
import json
import struct
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

from support.forged_export import AUDIT_COLUMNS, LABELS, encoded, left_out, line_of, quoted, tables, tar_entry
from support.honest_files import time_text

NAME = "daybook/made-up"
# PKCS #8 encoding of an Ed25519 key whose 32 bytes are zeros (RFC 8410).
SECRET = bytes.fromhex("302e020100300506032b657004220420") + bytes(32)
START_MICROSECONDS = 1_793_491_200_000_000
PART_BYTES = 4 * 1024 * 1024


def _openssl(command: str, text: bytes = b"") -> bytes:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "key").write_bytes(SECRET)
        Path(directory, "text").write_bytes(text)
        return subprocess.check_output(["openssl", *command.split()], cwd=directory)


def _parts(pieces: Iterable[bytes]) -> Iterator[list[bytes]]:
    part: list[bytes] = []
    size = 0
    for piece in pieces:
        part.append(piece)
        size += len(piece)
        if size >= PART_BYTES:
            yield part
            part, size = [], 0
    if part:
        yield part


class MadeUpLog:
    def __init__(self) -> None:
        self.lines: list[bytes] = []
        self.leaves: list[bytes] = []
        self.erasures: list[int] = []
        # Added to the recording times of the events that follow, in microseconds.
        self.clock_offset = 0
        public = b"\1" + _openssl("pkey -inform DER -in key -pubout -outform DER")[-32:]
        self.key_id = hashlib.sha256(f"{NAME}\n".encode() + public).digest()[:4]
        self.key = f"{NAME}+{self.key_id.hex()}+{base64.b64encode(public).decode()}"

    def _add_leaf(self, digest: bytes) -> tuple[bytes, str]:
        recorded_at = START_MICROSECONDS + len(self.leaves) + self.clock_offset
        entry = struct.pack("<BQq", 1, len(self.leaves), recorded_at) + digest
        self.leaves.append(hashlib.sha256(b"\0" + entry).digest())
        return entry, time_text(recorded_at)

    def add_administration(self, action: str, details: dict[str, object]) -> None:
        text = json.dumps(details, separators=(",", ":"))
        fields = b"".join(struct.pack("<H", len(field)) + field.encode() for field in ("", "01", action, ""))
        record = struct.pack("<BBHI", 1, 2, 0, 1) + fields + struct.pack("<I", len(text)) + text.encode()
        _, recorded_at = self._add_leaf(hashlib.sha256(bytes(16) + record).digest())
        members = {"action": quoted(action), "subject": '""', "details": text}
        members |= {"sequence": str(len(self.lines)), "revision": "1", "recorded_at": quoted(recorded_at)}
        members |= {"leaf_hash": quoted(self.leaves[-1].hex()), "application": '""', "written_by": '"01"'}
        self.lines.append(line_of(members | {"salt": quoted("00" * 16), "record": encoded(record)}))

    def add_erased(self, reason: str) -> None:
        """An erased event, and the record of its erasure."""
        sequence = len(self.lines)
        self.lines.append(left_out("erased", sequence, self._add_leaf(bytes(32))[0]))
        self.add_administration("audit_events_fmp/erase", {"reason": reason, "sequences": [sequence]})
        self.erasures.append(sequence + 1)

    def _levels(self) -> list[list[bytes]]:
        levels = [self.leaves]
        while len(row := levels[-1]) > 1:
            pairs = [row[index : index + 2] for index in range(0, len(row), 2)]
            levels.append(
                [hashlib.sha256(b"\1" + b"".join(two)).digest() if two[1:] else two[0] for two in pairs]
            )
        return levels

    def _proof(self, root: bytes, origin: str) -> bytes:
        text = f"{origin}\n{len(self.leaves)}\n{base64.b64encode(root).decode()}\n"
        signature = self.key_id + _openssl(
            "pkeyutl -sign -rawin -keyform DER -inkey key -in text", text.encode()
        )
        note = f"{text}\n\N{EM DASH} {NAME} {base64.b64encode(signature).decode()}\n"
        return f"daybook/run-proof@v1\nfirst 0\ncount {len(self.leaves)}\n\n{note}".encode()

    def _included(self, sequence: int, levels: list[list[bytes]]) -> bytes:
        siblings = ((row, sequence >> height ^ 1) for height, row in enumerate(levels))
        path = ",".join(encoded(row[index]) for row, index in siblings if index < len(row))
        return self.lines[sequence] + line_of({"inclusion": f"[{path}]"})

    def members(self, origin: str = NAME) -> Iterator[tuple[str, bytes]]:
        """The members of an export of the whole log. No verifier knows its README."""
        levels = self._levels()
        yield "README.txt", b"Made up.\n"
        yield "proof.txt", self._proof(levels[-1][0], origin)
        for number, part in enumerate(_parts(self._included(each, levels) for each in self.erasures), 1):
            yield f"removals-{number:05}.ndjson", b"".join(part)
        number = 0
        for number, part in enumerate(_parts(self.lines), 1):
            yield f"events-{number:05}.ndjson", b"".join(part)
            for kind, table in tables(part, True, AUDIT_COLUMNS).items():
                yield f"{kind}-{number:05}.csv", table
        manifest = {
            "made_at": time_text(START_MICROSECONDS),
            "made_by": "01",
            "version": "1",
            "request": {},
            "events": len(self.lines) - len(self.erasures),
            "left_out": dict.fromkeys(LABELS, 0) | {"erased": len(self.erasures)},
            "parts": number,
            "complete": True,
        }
        yield "manifest.json", json.dumps(manifest, separators=(",", ":")).encode() + b"\n"

    def write(self, path: Path, origin: str = NAME) -> Path:
        with path.open("wb") as file:
            file.writelines(tar_entry(name, contents) for name, contents in self.members(origin))
            file.write(bytes(1024))
        return path
