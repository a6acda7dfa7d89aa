"""What is wrong with a file: what a person reads in it, held against the truth about its log.

It checks no hash and no signature, and shares no code with the verifiers.
"""

import base64
import contextlib
import io
import json
import re
import tarfile
from collections import Counter
from dataclasses import dataclass, field

from support.forged_export import (
    ADMINISTRATION_COLUMNS,
    AUDIT_COLUMNS,
    LABELS,
    MALFORMED,
    Export,
    counts,
    members_of,
    run_proof,
    signed_size,
    split_lines,
    tables,
    unpack,
)
from support.honest_files import Truth, microseconds

RFC_3339 = re.compile(r'"\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:\d\d)"')
# The members that are derived from the sender's times, and from which.
DERIVED = {
    "start_time_utc": ("start_time",),
    "stop_time_utc": ("stop_time",),
    "duration_seconds": ("start_time", "stop_time"),
}
ORIGIN = ("made_at", "made_by", "version", "request")


class FalsehoodError(Exception):
    """The file says something that signed bytes contradict, or has text that nothing accounts for."""


@dataclass
class Reading:
    """How a file differs from the truth."""

    # Why no verifier may accept it; empty if one may.
    falsehood: str = ""
    # Changed parts that nothing signed contradicts. A verifier has to list them.
    unproven: set[str] = field(default_factory=set)
    # The labels of left-out events that are untrue, or hide content.
    labels: Counter[str] = field(default_factory=Counter)
    run: range = range(0)
    # Sequences of the events that have content.
    shown: set[int] = field(default_factory=set)
    # Whether an event of the period that the manifest names has no content here.
    lacks_events: bool = False

    @property
    def misleads(self) -> bool:
        """Whether it hides or changes an event."""
        return self.lacks_events or bool(self.labels) or "times" in self.unproven


def require(condition: object, falsehood: str) -> None:
    if not condition:
        raise FalsehoodError(falsehood)


def has_hidden_text(archive: bytes) -> bool:
    """Whether the forger's words are anywhere but in a file, or in the name of its owner."""
    with tarfile.open(fileobj=io.BytesIO(archive), mode="r:") as opened:
        owners = "".join(member.uname + member.gname for member in opened)
    visible = b"".join(unpack(archive).values()).count(b"paid 999") + owners.count("paid 999")
    return archive.count(b"paid 999") > visible


class Oracle:
    def __init__(self, truth: Truth) -> None:
        self.truth = truth
        honest = [Export.read(sample.archive) for sample in truth.samples]
        self.readmes = {export.readme for export in honest}
        self.notes = {export.note for export in honest}
        self.removal_lines = {line for export in honest for line in export.removals}

    def live_events(self, request: dict[str, str], size: int) -> set[int]:
        """Those with content in the period of a request. One without an end stops at `size`."""
        since, until = (request.get(f"recorded_{end}") for end in ("since", "until"))
        end = int(request.get("until", len(self.truth.events) if until else size))
        return {
            sequence
            for sequence in range(len(self.truth.events))[int(request.get("from", 0)) : end]
            if isinstance(self.truth.events[sequence], dict)
            and (not since or self.truth.recorded_at(sequence) >= microseconds(since))
            and (not until or self.truth.recorded_at(sequence) < microseconds(until))
        }

    def export(self, archive: bytes, honest: bytes) -> Reading:
        reading = Reading()
        try:
            self._read(unpack(archive), unpack(honest), reading)
            require(not has_hidden_text(archive), "text outside of the files")
        except FalsehoodError as falsehood:
            reading.falsehood = str(falsehood)
        except (*MALFORMED, tarfile.TarError) as error:
            reading.falsehood = f"unreadable: {error!a}"[:200]
        return reading

    def _read(self, files: dict[str, bytes], honest: dict[str, bytes], reading: Reading) -> None:
        if files.pop("README.txt") not in self.readmes:
            reading.unproven.add("readme")
        proof, manifest = files.pop("proof.txt"), members_of(files.pop("manifest.json"))
        is_complete = "complete" in manifest
        for line in split_lines(files.pop("removals-00001.ndjson", b"")):
            if line not in self.removal_lines:
                # Another true record, and the path to it, mislead nobody.
                members = members_of(line)
                require(list(members) == ["inclusion"] or self._event(members, reading), "a removal")
        parts = self._parts(files, is_complete)
        require(not files, f"more files: {list(files)!a}")
        lines = [line for part in parts for line in part]
        self._lines([members_of(line) for line in lines], reading)
        note = self._note(proof.partition(b"\n\n")[2], reading)
        require(proof.startswith(run_proof(self.truth.entries, reading.run, note)[: -len(note)]), "the proof")
        expected = counts(lines, len(parts)) | ({"complete": "true"} if is_complete else {})
        found = {name: json.loads(value) for name, value in manifest.items() if name not in ORIGIN}
        require(found == {name: json.loads(value) for name, value in expected.items()}, "the manifest")
        if any(manifest.get(name) != members_of(honest["manifest.json"])[name] for name in ORIGIN):
            reading.unproven.add("origin")
        # A request that names no period claims none.
        with contextlib.suppress(*MALFORMED):
            request = json.loads(manifest["request"])
            claimed = self.live_events(request, signed_size(note))
            reading.lacks_events = not claimed <= reading.shown
            reading.unproven |= {
                "beginning" if sequence < reading.run.start else "end"
                for sequence in claimed
                if sequence not in reading.run
            }

    @staticmethod
    def _parts(files: dict[str, bytes], is_complete: bool) -> list[list[bytes]]:
        """Takes the lines and their tables out of `files`."""
        parts: list[list[bytes]] = []
        while (name := f"events-{len(parts) + 1:05}.ndjson") in files:
            parts.append(lines := split_lines(files.pop(name)))
            kinds = {"action" in members_of(line) for line in lines if "record" in members_of(line)}
            expected = [
                tables(lines, is_complete, ADMINISTRATION_COLUMNS if kind else AUDIT_COLUMNS)
                for kind in kinds or (False, True)
            ]
            found = {kind: files.pop(f"{kind}-{len(parts):05}.csv") for kind in expected[0]}
            require(found in expected and (is_complete or len(kinds) < 2), "a table")
        return parts

    def _lines(self, lines: list[dict[str, str]], reading: Reading) -> None:
        sequences = [int(members["sequence"]) for members in lines]
        reading.run = range(sequences[0], sequences[0] + len(lines))
        require(sequences == list(reading.run), "the sequences")
        for sequence, members in zip(sequences, lines, strict=True):
            if "left_out" not in members:
                reading.shown.add(sequence)
                require(self._event(members, reading), f"event {sequence}")
                continue
            label = json.loads(members["left_out"])
            require(label in LABELS and members.keys() == {"left_out", "sequence", "leaf"}, "a left-out line")
            require(base64.b64decode(members["leaf"]) == self.truth.entries[sequence], "a leaf")
            if label == "outside":
                earlier = {each.get("left_out") for each in lines[: sequence - sequences[0]]}
                require(sequence == sequences[-1] or earlier <= {'"outside"'}, "`outside` in the middle")
            elif label != self.truth.events[sequence]:
                reading.labels[label] += 1

    def _event(self, members: dict[str, str], reading: Reading) -> bool:
        """Whether all that is signed of the event is true."""
        true = self.truth.events[int(members["sequence"])]
        if isinstance(true, str):
            return False
        for name in members.keys() | true.keys():
            if members.get(name) == true.get(name):
                continue
            if name == "written_by_name":
                reading.unproven |= {"names"} if name in members else set()
            elif name not in DERIVED:
                return False
            elif name in members:
                if name not in true or all(RFC_3339.fullmatch(true[text]) for text in DERIVED[name]):
                    return False
                reading.unproven.add("times")
        return True

    def _note(self, note: bytes, reading: Reading) -> bytes:
        """The genuine note that this one is, but for further signatures."""
        lines = set(split_lines(note))
        for genuine in self.notes:
            text = genuine.partition(b"\n\n")[0] + b"\n\n"
            if note.startswith(text) and lines >= set(split_lines(genuine)):
                added = [line for line in split_lines(note[len(text) :]) if line not in split_lines(genuine)]
                require(all(line.startswith("\N{EM DASH} ".encode()) for line in added), "a signature")
                reading.unproven |= {"signatures"} if added else set()
                return genuine
        raise FalsehoodError("the checkpoint")

    def proof(self, text: bytes, honest: bytes) -> Reading:
        reading = Reading()
        (head, _, note), (honest_head, _, honest_note) = text.partition(b"\n\n"), honest.partition(b"\n\n")
        self.notes.add(honest_note)
        try:
            require(head == honest_head and self._note(note, reading) == honest_note, "the proof")
        except FalsehoodError as falsehood:
            reading.falsehood = str(falsehood)
        return reading

    @staticmethod
    def row(text: bytes, honest: bytes) -> set[str] | None:
        """The members of a row that say something else than those of the honest one; None if it is no row."""
        true = members_of(honest)
        try:
            members = members_of(text)
        except (ValueError, RecursionError):
            return None
        return {name for name, value in members.items() if value != true.get(name)}
