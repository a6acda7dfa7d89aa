"""Part of verify_export.py: the log's signed records of what it removed."""

import base64
import contextlib
import hashlib
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from verify_leaf import ADMINISTRATION, time_text
from verify_lines import Line, base64_text, parse_object, read_line
from verify_proof import Checkpoint, ProofError, is_included

REMOVAL, ERASURE = "audit_events_fmp/remove", "audit_events_fmp/erase"
# With these causes the log recorded stubs that it found, instead of a removal that it ordered.
BASELINE_CAUSES = ("before-upgrade", "restored", "outputs-lost")
BITMAPS = re.compile(
    rb'\{"first":(0|[1-9][0-9]{0,19}),"compacted":("[^"]*"),"erased":("[^"]*")(?:,"expired":("[^"]*"))?\}'
)


class SequenceSet:
    """Takes one bit for each sequence near its members."""

    PAGE_BITS = 1024

    def __init__(self) -> None:
        self.pages: defaultdict[int, int] = defaultdict(int)

    def add(self, sequence: int) -> None:
        self.pages[sequence // self.PAGE_BITS] |= 1 << sequence % self.PAGE_BITS

    def __contains__(self, sequence: int) -> bool:
        return bool(self.pages.get(sequence // self.PAGE_BITS, 0) >> sequence % self.PAGE_BITS & 1)


class Removals:
    """The events of a run that a record in the signed tree calls compacted, erased or expired."""

    def __init__(self, run: range, checkpoint: Checkpoint) -> None:
        self.run = run
        self.checkpoint = checkpoint
        self.labels = {"compacted": SequenceSet(), "erased": SequenceSet(), "expired": SequenceSet()}
        self.baseline = SequenceSet()
        self.last_record = -1

    def confirm(self, label: str, sequence: int) -> bool:
        return label in self.labels and sequence in self.labels[label]

    def add(self, lines: Iterator[bytes], name: str) -> None:
        """Verifies the lines of a member `removals-N.ndjson`, and adds what they prove."""
        text = next(lines, None)
        while text is not None:
            record = self._included_record(text, next(lines, b""), name)
            text = next(lines, None)
            if (erased := erased_sequences(record)) is not None:
                for sequence in filter(self.run.__contains__, erased):
                    self.labels["erased"].add(sequence)
                continue
            if (removal := _removal(record)) is None:
                raise ProofError(f"record {record.sequence} in {name} is no removal and no erasure")
            previous = -1
            while text is not None and text.startswith(b'{"first":'):
                first = self._add_bitmaps(text, removal)
                if first is None or first <= previous:
                    raise ProofError(f"a bitmap in {name} is not that of record {record.sequence}")
                previous, text = first, next(lines, None)

    def _included_record(self, text: bytes, inclusion: bytes, name: str) -> Line:
        try:
            line = read_line(text)
            path = [base64.b64decode(digest) for digest in re.findall(rb'"([^"]{44})"', inclusion[: 64 * 64])]
            expected = f'{{"inclusion":[{",".join(map(base64_text, path))}]}}'.encode()
            if inclusion != expected or any(len(digest) != 32 for digest in path):
                raise ValueError("no path")
            if not line.record or "written_by_name" in line.members or line.sequence <= self.last_record:
                raise ValueError("no record")
        except ValueError:
            raise ProofError(f"{name} is damaged") from None
        if not is_included(line.leaf_hash, line.sequence, path, self.checkpoint):
            raise ProofError(f"record {line.sequence} in {name} is not in the log")
        self.last_record = line.sequence
        return line

    def _add_bitmaps(self, text: bytes, removal: dict[str, Any]) -> int | None:
        """Returns the first sequence of their range; None if they are not the record's."""
        found = BITMAPS.fullmatch(text)
        signed = next((span for span in removal["ranges"] if found and span["first"] == int(found[1])), None)
        if not found or not signed:
            return None
        first, count = int(signed["first"]), signed["count"]
        if (found[4] is None) != ("expired" not in signed):
            return None
        for label, spelled in (("compacted", found[2]), ("erased", found[3]), ("expired", found[4])):
            if spelled is None:
                continue
            try:
                bitmap = base64.b64decode(spelled)
            except ValueError:
                return None
            if base64_text(bitmap).encode() != spelled or len(bitmap) != (count + 7) // 8:
                return None
            if hashlib.sha256(bitmap).hexdigest() != signed[label]:
                return None
            for sequence in range(max(first, self.run.start), min(first + count, self.run.stop)):
                if bitmap[(sequence - first) // 8] >> (sequence - first) % 8 & 1:
                    self.labels[label].add(sequence)
                    if removal["cause"] in BASELINE_CAUSES:
                        self.baseline.add(sequence)
        return first


def _details(line: Line, action: str) -> dict[str, Any] | None:
    """Only the signed resource tells the log's own records from a client's event with the same text."""
    if line.record and line.record.resource == ADMINISTRATION and line.record.fields["action"] == action:
        with contextlib.suppress(ValueError):
            return parse_object(line.record.fields["details"].encode())
    return None


def _is_count(value: object) -> bool:
    return type(value) is int and 0 <= value < 2**62


def _removal(line: Line) -> dict[str, Any] | None:
    """The details of a well-formed removal record. It excuses only sequences below its own."""

    def is_range(span: Any) -> bool:
        return (
            isinstance(span, dict)
            and all(_is_count(span.get(name)) for name in ("first", "count"))
            and all(isinstance(span.get(name), str) for name in ("compacted", "erased"))
            and span["first"] + span["count"] <= line.sequence
        )

    details = _details(line, REMOVAL) or {}
    if not isinstance(details.get("cause"), str) or not isinstance(details.get("ranges"), list):
        return None
    return details if _is_count(details.get("cut")) and all(map(is_range, details["ranges"])) else None


def erased_sequences(line: Line) -> list[int] | None:
    """The earlier events that the record of an erasure names; None for any other line."""
    details = _details(line, ERASURE)
    if details is None:
        return None
    named = details["sequences"] if isinstance(details.get("sequences"), list) else []
    return [sequence for sequence in named if _is_count(sequence) and sequence < line.sequence]


def erasure_text(line: Line) -> str | None:
    """How a verdict tells of the record of an erasure; None for any other line."""
    erased = erased_sequences(line)
    if erased is None:
        return None
    reason = (_details(line, ERASURE) or {}).get("reason")
    events = ("event" if len(erased) == 1 else "events") + ",".join(f" {sequence}" for sequence in erased)
    events = events if erased else "no named event"
    writer = line.record.fields["written_by"] if line.record else ""
    return f"erased: {events} at {time_text(line.recorded_at)} by {writer}: {reason if isinstance(reason, str) else '-'}"
