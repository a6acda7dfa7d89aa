"""Forgeries that a released verifier accepted, and the flags by which a checker demands more."""

import base64
import hashlib
import json
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.forged_export import Export, left_out, line_of, members_of, pack, run_proof, tar_entry
from support.forgery_trial import Trial
from support.harness import Suite
from support.honest_files import FAKE_VERDICT, Truth, microseconds, time_text
from support.made_up_log import MadeUpLog
from support.wire import equal, holds

# PKCS #8 encoding of an Ed25519 key, up to its 32 bytes (RFC 8410).
ED25519_KEY_PREFIX = bytes.fromhex("302e020100300506032b657004220420")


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
    yield "a: a middle event is called outside", with_line(paid, label)
    first_label = left_out("outside", int(plain["sequence"]), truth.entries[int(plain["sequence"])])
    yield "a: the period's first event is called outside", with_line(plain, members_of(first_label))
    yield (
        "b: a rewritten event has its leaf at the end",
        with_line(paid, paid | {"notes": '["paid 999"]'} | label),
    )
    yield "c: a second table follows the manifest", pack([*files, ("events-00001.csv", false_table)])
    yield "d: a table precedes the proof", pack([files[0], ("events-00002.csv", false_table), *files[1:]])
    added = {"stop_time": '"2026-11-24T04:00:00Z"', "notes": '["paid 999"]'}
    yield "e: an event gains a stop and notes", with_line(plain, plain | added)
    yield "f: only the table is changed", pack([*files[:3], ("events-00001.csv", false_table), files[4]])
    yield "f: only the duration is changed", with_line(paid, paid | {"duration_seconds": "999"})
    yield "g: the run lies beyond the tree", without_events(range(1000, 6000), root)
    part, first = Export.read(honest), int(plain["sequence"])
    part.lines, part.proof = part.lines[1:3], run_proof(truth.entries, range(first, first + 2), part.note)
    yield "h: a part has the manifest of the whole", pack([*part.files()[:-1], files[-1]])
    later = {"stop_time_utc": '"2026-11-24T04:11:25.000000Z"', "duration_seconds": "3600"}
    yield "i: a stop with a zone has another UTC time", with_line(paid, paid | later)
    yield "j: the last line feed is missing", pack([*files[:2], (files[2][0], files[2][1][:-1]), *files[3:]])
    yield "j: the run is empty", without_events(range(0), root)
    yield (
        "a member's name is a verdict",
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


def expect(trial: Trial, code: int, text: str, *flags: str, script: str = "verify_export") -> None:
    for verdict in trial.verdicts(*flags, script=script):
        holds(verdict.code == code and text in verdict.output, f"expected {code} and {text!r}, but {verdict}")


def check_signatures(suite: Suite, trial: Trial, truth: Truth) -> None:
    folder, export = trial.box.root, Export.read(truth.sample("period").archive)
    witness, absent = (Signer(folder, f"witness.example/w{n}", 4, bytes([n]) * 32) for n in (1, 2))
    _, _, name, _, secret = (folder / "data" / "genesis.tlog-key").read_text().strip().split("+", 4)
    log = Signer(folder, name, 1, base64.b64decode(secret)[1:])
    for script, honest in (("verify_export", export.proof), ("verify_proof", truth.proofs[0])):
        head, text, _ = honest.split(b"\n\n")

        def write(proof: bytes, script: str = script) -> None:
            export.proof = proof
            trial.path.write_bytes(pack(export.files()) if script == "verify_export" else proof)

        with suite.check(f"{script}: --witness demands a good cosignature of each witness"):
            message = b"cosignature/v1\ntime 1800000000\n" + text + b"\n"
            write(honest + witness.line(message, struct.pack(">Q", 1_800_000_000)))
            flags = ("--witness", witness.key)
            expect(trial, 0, f"\nwitness: {witness.name}\n", *flags, script=script)
            expect(trial, 0, "\nnot proven: 1 signature of other keys\n", script=script)
            expect(trial, 1, f"{absent.name} has not signed", *flags, "--witness", absent.key, script=script)
            expect(trial, 2, "", "--witness", truth.key, script=script)
            write(honest + witness.line(message, struct.pack(">Q", 1_700_000_000)))
            expect(trial, 1, f"{witness.name} is wrong", *flags, script=script)
        with suite.check(
            f"{script}: a checkpoint of another origin is refused, though the key has signed it"
        ):
            other = text.replace(name.encode(), b"audit.example/other") + b"\n"
            write(head + b"\n\n" + other + b"\n" + log.line(other))
            expect(trial, 1, "another log", script=script)


def check_early_exports(suite: Suite, trial: Trial, truth: Truth) -> None:
    """Released gateways export a period that has not begun, with the events that come meanwhile."""
    sample = truth.sample("period")
    first = int(members_of(Export.read(sample.archive).lines[0])["sequence"])
    since, far = time_text(truth.recorded_at(first + 2) + 1), "2999-01-01T00:00:00Z"

    def write(count: int, request: dict[str, str]) -> bytes:
        export = Export.read(sample.archive)
        export.lines[:3] = [left_out("outside", n, truth.entries[n]) for n in range(first, first + 3)]
        export.lines = export.lines[:count]
        export.proof = run_proof(truth.entries, range(first, first + count), export.note)
        export.manifest["request"] = json.dumps(request, separators=(",", ":"))
        trial.path.write_bytes(archive := pack(export.files()))
        return archive

    with suite.check("an export that ends before its period begins verifies, and covers nothing"):
        for count in (1, 2, 3):
            for end in ({}, {"recorded_until": far}):
                equal(trial.export(write(count, {"recorded_since": since} | end), sample), [], "mistakes")
                expect(trial, 0, "0 events, and it covers no sequence; the end is not proven\n")
        expect(trial, 0, "\ncovers: nothing\n")
        expect(trial, 1, "it covers nothing", "--recorded-since", since)
    with suite.check("an export covers nothing of its leading outside lines"):
        equal(trial.export(write(5, {"recorded_since": since}), sample), [], "mistakes")
        expect(trial, 0, f" from sequence {first + 3} to {first + 4};")
        expect(trial, 0, f"covers: what was recorded after {time_text(truth.recorded_at(first + 2))} and")
        expect(trial, 1, "does not cover", "--recorded-since", time_text(truth.recorded_at(first + 2)))
        for count in (3, 5):
            write(count, {})
            expect(trial, 1, "the period in manifest.json")


def check_empty_erasure(suite: Suite, trial: Trial) -> None:
    with suite.check("the record of an erasure that names no event says so"):
        log = MadeUpLog()
        log.add_administration("audit_events_fmp/erase", {"reason": "no match", "sequences": []})
        path = str(log.write(trial.path))
        own = trial.box.run("verify", path, "--key", log.key).expect(0, "\nerased: no named event at ")
        equal(trial.python("verify_export", path, log.key).output, own.output, "the Python verdict")


def check(suite: Suite, trial: Trial, truth: Truth) -> None:
    sample = truth.sample("period")
    for name, archive in false_exports(truth):
        with suite.check(f"refused: {name}"):
            equal(trial.export(archive, sample), [], "mistakes")
            expect(trial, 1, "proves nothing")
    with suite.check("a part with its own counts has no proven end"):
        part = Export.read(sample.archive)
        first = int(members_of(part.lines[1])["sequence"])
        part.lines, part.proof = part.lines[1:3], run_proof(truth.entries, range(first, first + 2), part.note)
        equal(trial.export(pack(part.files()), sample), [], "mistakes")
        expect(trial, 0, "the beginning is not proven; the end is not proven\n")
    for label in ("erased", "compacted", "administration", "other"):
        with suite.check(f"a live event that is called {label} is not proven"):
            export = Export.read(truth.sample("sequences").archive)
            sequence = int(members_of(export.lines[1])["sequence"])
            export.lines[1] = left_out(label, sequence, truth.entries[sequence])
            equal(trial.export(pack(export.files()), truth.sample("sequences")), [], "mistakes")
            expect(trial, 0, f"\nnot proven: left out ({label}): 1\n")
    with suite.check("an export that was packed again by name is refused with advice"):
        trial.path.write_bytes(pack(sorted(Export.read(sample.archive).files())))
        expect(trial, 1, "packed again")
    with suite.check("the checker's period must be covered to the microsecond"):
        trial.path.write_bytes(sample.archive)
        before = truth.recorded_at(int(members_of(Export.read(sample.archive).lines[0])["sequence"]))
        after = microseconds(sample.period[3])
        expect(
            trial,
            0,
            "covers: ",
            "--recorded-since",
            time_text(before + 1),
            "--recorded-until",
            time_text(after),
        )
        expect(trial, 1, "does not cover", "--recorded-since", time_text(before))
        expect(trial, 1, "does not cover", "--recorded-until", time_text(after + 1))
        expect(trial, 1, "does not cover", "--recorded-since", "2020-01-01")
        expect(trial, 2, "", "--recorded-since", "11/01/2026")
    with suite.check("an export of sequences says which it covers"):
        trial.path.write_bytes(truth.sample("sequences").archive)
        first = int(members_of(Export.read(truth.sample("sequences").archive).lines[0])["sequence"])
        expect(trial, 0, f"\ncovers: sequences {first} to {first + 2}, and so what was recorded after ")
    with suite.check("the Python verifiers end with 1 for a malformed key, as released"):
        for script, contents in (("verify_export", sample.archive), ("verify_proof", truth.proofs[0])):
            trial.path.write_bytes(contents)
            verdict = trial.python(script, str(trial.path), "no key")
            holds(verdict.code == 1 and "is not the public key of a log" in verdict.output, verdict)
    check_empty_erasure(suite, trial)
    check_early_exports(suite, trial, truth)
    check_signatures(suite, trial, truth)
