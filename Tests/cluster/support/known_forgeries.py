"""Forgeries that a released verifier accepted, and a signer of checkpoints."""

import base64
import hashlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.forged_export import Export, left_out, line_of, members_of, pack, run_proof, tar_entry
from support.honest_files import FAKE_VERDICT, Truth

# PKCS #8 encoding of an Ed25519 key, up to its 32 bytes (RFC 8410).
ED25519_KEY_PREFIX = bytes.fromhex("302e020100300506032b657004220420")
# The names of what `false_exports` makes.
FALSE_EXPORTS = (
    "middle-event-called-outside",
    "first-event-called-outside",
    "rewritten-event-with-its-leaf",
    "second-table-after-the-manifest",
    "table-before-the-proof",
    "added-stop-and-notes",
    "changed-table",
    "changed-duration",
    "run-beyond-the-tree",
    "part-with-the-whole-manifest",
    "zoned-stop-with-another-utc-time",
    "missing-last-line-feed",
    "empty-run",
    "verdict-as-a-member-name",
)


def false_exports(truth: Truth) -> Iterator[tuple[str, bytes]]:
    honest = truth.sample("period").archive
    files = Export.read(honest).files()
    paid = next(members_of(line) for line in Export.read(honest).lines if b'"timed-0"' in line)
    plain = next(members_of(line) for line in Export.read(honest).lines if b'"plain"' in line)
    label = members_of(left_out("outside", int(paid["sequence"]), truth.entries[int(paid["sequence"])]))
    false_table = files[3][1].replace(b"paid 200", b"paid 999")

    def with_line(old: dict[str, str], new: dict[str, str]) -> bytes:
        export = Export.read(honest)
        export.lines[export.lines.index(line_of(old))] = line_of(new)
        return pack(export.files())

    def without_events(run: range, hashes: bytes) -> bytes:
        export = Export.read(honest)
        head = f"daybook/run-proof@v1\nfirst {run.start}\ncount {len(run)}\n".encode()
        export.lines, export.proof = [], head + hashes + b"\n\n" + export.note
        return pack(export.files())

    root = Export.read(honest).note.split(b"\n")[2]
    yield "middle-event-called-outside", with_line(paid, label)
    first_label = left_out("outside", int(plain["sequence"]), truth.entries[int(plain["sequence"])])
    yield "first-event-called-outside", with_line(plain, members_of(first_label))
    yield (
        "rewritten-event-with-its-leaf",
        with_line(paid, paid | {"notes": '["paid 999"]'} | label),
    )
    yield "second-table-after-the-manifest", pack([*files, ("events-00001.csv", false_table)])
    yield "table-before-the-proof", pack([files[0], ("events-00002.csv", false_table), *files[1:]])
    added = {"stop_time": '"2026-11-24T04:00:00Z"', "notes": '["paid 999"]'}
    yield "added-stop-and-notes", with_line(plain, plain | added)
    yield "changed-table", pack([*files[:3], ("events-00001.csv", false_table), files[4]])
    yield "changed-duration", with_line(paid, paid | {"duration_seconds": "999"})
    yield "run-beyond-the-tree", without_events(range(1000, 6000), root)
    part, first = Export.read(honest), int(plain["sequence"])
    part.lines, part.proof = part.lines[1:3], run_proof(truth.entries, range(first, first + 2), part.note)
    yield "part-with-the-whole-manifest", pack([*part.files()[:-1], files[-1]])
    later = {"stop_time_utc": '"2026-11-24T04:11:25.000000Z"', "duration_seconds": "3600"}
    yield "zoned-stop-with-another-utc-time", with_line(paid, paid | later)
    yield "missing-last-line-feed", pack([*files[:2], (files[2][0], files[2][1][:-1]), *files[3:]])
    yield "empty-run", without_events(range(0), root)
    yield (
        "verdict-as-a-member-name",
        tar_entry(FAKE_VERDICT.replace(" ", "\xa0"), b"", {124: b"10000000000"}),
    )


class Signer:
    """Signs with OpenSSL."""

    def __init__(self, folder: Path, name: str, kind: int, secret: bytes) -> None:
        self.name, self.file = name, folder / f"{secret.hex()}.der"
        self.file.write_bytes(ED25519_KEY_PREFIX + secret)
        command = ["openssl", "pkey", "-inform", "DER", "-in", str(self.file), "-pubout", "-outform", "DER"]
        public = bytes([kind]) + subprocess.check_output(command)[-32:]
        self.id = hashlib.sha256(f"{name}\n".encode() + public).digest()[:4]
        self.key = f"{name}+{self.id.hex()}+{base64.b64encode(public).decode()}"

    def line(self, message: bytes, time: bytes = b"") -> bytes:
        (text := self.file.with_suffix(".txt")).write_bytes(message)
        command = ["openssl", "pkeyutl", "-sign", "-rawin", "-keyform", "DER", "-inkey", str(self.file)]
        signature = subprocess.check_output([*command, "-in", str(text)])
        return f"\N{EM DASH} {self.name} ".encode() + base64.b64encode(self.id + time + signature) + b"\n"
