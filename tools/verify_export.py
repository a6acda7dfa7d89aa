#!/usr/bin/env python3
"""Checks an export or the receipt of an erasure, with nothing but the log's key.

    daybook export --complete --recorded-since 2026-11-01 --recorded-until 2026-12-01 -o november.tar
    verify_export.py november.tar "$(cat log.vkey)" --strict

Everything in the file is made again from signed bytes and compared, or listed as not proven. The verdict is
that of `daybook verify`. Exit codes: 0 nothing is false; 1 the file is false or malformed, or does not meet
a flag; 2 usage or a file that cannot be read.
It needs Python 3.10 and the other verify_*.py files beside it, and shares no code with the server.
"""

import sys

# An installed copy must leave no files behind, even when root runs it.
sys.dont_write_bytecode = True

import argparse
import base64
import hashlib
import itertools
import re
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import BinaryIO

from verify_leaf import ADMINISTRATION, AUDIT_EVENT, exact_time, time_text
from verify_lines import LABELS, DiffersError, Line, read_line
from verify_period import Manifest, Period, Tally, midnight
from verify_proof import (
    HASHES,
    NUMBER,
    Key,
    ProofError,
    argument_parser,
    counted,
    parent,
    printable,
    report,
    verify_note,
)
from verify_removals import Removals, erasure_text
from verify_tables import Table
from verify_tar import TarReader

# SHA-256 of every text that a release has put into README.txt.
DEFAULT_READMES = (
    "ff93e37b56651cd46ae98b193229972ca93711ff1223594bf92f26b765ce3ca3",
    "e3ae9ae5941d240f75e0ce889bcd28bd829c68f2777923340fb7cb1fb3303e5d",
    "fddcde02d1d039d0a4d2aac692db662a6661643a74f4be53f0fc7d8fec07c0af",
)
COMPLETE_READMES = (
    "b8e4fdb2ddc700c810cb2feb66267419861d71ba82bbb0c379ae229e9a55a5b7",
    "20cfa7d86b9105e6e2f096e9676f5166736f65542894a19590c12638cde3a6c6",
)
# Bytes of README.txt and proof.txt, and of manifest.json; a longer one is refused.
TEXT_BYTES, MANIFEST_BYTES = 128 * 1024, 1024 * 1024
# Lines about erasures wait for the verdict. Beyond this many bytes they wait in a temporary file.
SPOOL_BYTES = 1024 * 1024
RUN_PROOF = re.compile(rb"daybook/run-proof@v1\nfirst %s\ncount %s\n%s\n" % (NUMBER, NUMBER, HASHES))


class Leaves:
    """The hashes of a run's lines, each with its number of leaves."""

    def __init__(self, hashes: Iterator[tuple[bytes, int]]) -> None:
        self._hashes: Iterator[tuple[bytes, int]] = hashes
        self._next: tuple[bytes, int] | None = None

    def take(self, count: int) -> bytes | None:
        """The next hash if it stands for exactly that many leaves."""
        self._next = self._next or next(self._hashes)
        if self._next[1] != count:
            return None
        digest: bytes = self._next[0]
        self._next = None
        return digest


def root(subtree: range, run: range, leaves: Leaves, outside: Iterator[bytes]) -> bytes:
    """The root of a subtree, from the leaves of the run and the roots of the subtrees outside of it."""
    if subtree.stop <= run.start or subtree.start >= run.stop:
        if (digest := next(outside, None)) is None:
            raise ProofError("its events are not those that were signed")
        return digest
    # A line's subtree is aligned and within the run, so the walk never comes below its root.
    if subtree.start >= run.start and (given := leaves.take(subtree.stop - subtree.start)):
        return given
    split = 1 << (subtree.stop - subtree.start - 1).bit_length() - 1
    left = root(subtree[:split], run, leaves, outside)
    return parent(left, root(subtree[split:], run, leaves, outside))


class Export:
    """A verified export. One part of it is in memory at a time."""

    def __init__(
        self, file: BinaryIO, log: Key, witnesses: list[Key], erased: Callable[[str], object]
    ) -> None:
        """Reads the whole file. `erased` gets a line for each erasure, which is proven only on return."""
        self._tar, self._erased, self._parts = TarReader(file), erased, 0
        # Whether each part has both tables; otherwise, of which resource its only one is.
        self._is_complete, self._resource = False, 0
        # Erasures among the run's first and last line.
        self._outer_erasures: int = 0
        readme = hashlib.sha256(self._tar.take("README.txt", TEXT_BYTES)).hexdigest()
        proof = RUN_PROOF.match(self._tar.take("proof.txt", TEXT_BYTES))
        if not proof or (run := range(int(proof[1]), int(proof[1]) + int(proof[2]))).stop >= 2**64:
            raise ProofError("proof.txt is damaged")
        self.checkpoint = verify_note(proof.string[proof.end() :], log, witnesses)
        if not run:
            raise ProofError("its proof covers no event")
        if run.stop > self.checkpoint.size:
            raise ProofError("its proof covers more events than its checkpoint")
        self.tally = Tally(run, self._read_removals(run))
        outside = map(base64.b64decode, proof[3].split())
        if root(
            range(self.checkpoint.size), run, Leaves(self._leaves()), outside
        ) != self.checkpoint.root or any(outside):
            raise ProofError("its events are not those that were signed")
        manifest = Manifest(self._tar.take("manifest.json", MANIFEST_BYTES))
        manifest.check_counts(self.tally, self._parts, self._is_complete)
        self._tar.finish()
        self.period = Period(self.tally, manifest, self.checkpoint.size)
        self.is_readme_known = readme in (COMPLETE_READMES if self._is_complete else DEFAULT_READMES)
        self.is_receipt: bool = self._resource == ADMINISTRATION and self._outer_erasures == 2

    def _read_removals(self, run: range) -> Removals:
        removals, number = Removals(run, self.checkpoint), 1
        while self._tar.next_name == (name := f"removals-{number:05}.ndjson"):
            removals.add(self._tar.take_lines(name), name)
            self._is_complete, number = True, number + 1
        return removals

    def _leaves(self) -> Iterator[tuple[bytes, int]]:
        """The hashes of each part, once its lines and tables are checked."""
        while self._tar.next_name != "manifest.json":
            self._parts += 1
            hashes, tables = [], {resource: Table(resource) for resource in (AUDIT_EVENT, ADMINISTRATION)}
            for line in map(self._read_line, self._tar.take_lines(f"events-{self._parts:05}.ndjson")):
                self.tally.add(line)
                hashes.append((line.leaf_hash, line.subtree_count or 1))
                if line.record:
                    tables[line.record.resource].append(line.members)
                if erasure := erasure_text(line):
                    self._erased(erasure)
                    self._outer_erasures += self.tally.next in (self.tally.run.start + 1, self.tally.run.stop)
            self._check_tables(tables)
            yield from hashes
        raise ProofError(f"event {self.tally.next} is missing")

    def _read_line(self, text: bytes) -> Line:
        try:
            return read_line(text)
        except DiffersError:
            raise ProofError(f"event {self.tally.next} is not what its record says") from None
        except ValueError:
            raise ProofError(f"its line for event {self.tally.next} is damaged") from None

    def _check_tables(self, tables: dict[int, Table]) -> None:
        name, second_name = (f"{stem}-{self._parts:05}.csv" for stem in ("events", "administration"))
        found = hashlib.sha256(self._tar.take(name)).digest()
        if self._parts == 1:
            self._is_complete |= self._tar.next_name == second_name
            is_administration = not self._is_complete and found == tables[ADMINISTRATION].digest()
            self._resource = ADMINISTRATION if is_administration else AUDIT_EVENT
        table, other = tables.pop(self._resource), tables.popitem()[1]
        if found != table.digest() or (other.rows and not self._is_complete):
            raise ProofError(f"{name} is not the table of its events")
        if not self._is_complete:
            return
        if hashlib.sha256(self._tar.take(second_name)).digest() != other.digest():
            raise ProofError(f"{second_name} is not the table of its events")
        tally = self.tally
        if (
            tally.left_out["other"]
            or tally.left_out["administration"]
            or tally.unsigned_times
            or tally.writer_names
        ):
            raise ProofError("it has a line that no complete export has")


# The verdict, in the words of docs/guides/proofs.md


def unproven_labels(tally: Tally) -> dict[str, int]:
    counts = tally.left_out - tally.proven_left_out
    return {label: counts[label] for label in LABELS if counts[label] and label != "outside"}


def unproven_parts(export: Export) -> list[str]:
    """What the file only claims about events."""
    tally, period = export.tally, export.period
    parts = [f"left out ({label}): {count}" for label, count in unproven_labels(tally).items()]
    if not period.is_beginning_proven:
        parts.append(f"the beginning: events before sequence {tally.run.start} may be missing")
    if not period.is_end_proven:
        parts.append(f"the end: events after sequence {tally.run.stop - 1} may be missing")
    if tally.unsigned_times:
        events = counted(tally.unsigned_times, "event")
        parts.append(f"UTC times and durations of {events} (the sender's time is not RFC 3339 with a zone)")
    if tally.writer_names:
        parts.append(f"the writers' names of {counted(tally.writer_names, 'event')}")
    if not export.is_readme_known:
        parts.append("README.txt, whose text this verifier does not know")
    return parts


def headline(tally: Tally, period: Period) -> str:
    events, missing = counted(tally.events, "event"), sum(unproven_labels(tally).values())
    limits = [f"{missing} left out without proof"] if missing else []
    limits += [] if period.is_beginning_proven else ["the beginning is not proven"]
    limits += [] if period.is_end_proven else ["the end is not proven"]
    if not period.sequences:
        return "; ".join([f"{events}, and it covers no sequence", *limits])
    span = f"from sequence {period.sequences.start} to {period.sequences.stop - 1}"
    return (
        "; ".join([f"{events} proven {span}", *limits]) if limits else f"{events}, and none is missing {span}"
    )


def verdict(export: Export) -> Iterator[str]:
    tally, period, checkpoint = export.tally, export.period, export.checkpoint
    yield headline(tally, period)
    yield f"log: {checkpoint.origin}, signed with {counted(checkpoint.size, 'event')}"
    yield from checkpoint.witness_lines()
    if tally.inside_times:
        yield f"recorded: {' to '.join(map(time_text, tally.inside_times))}"
    if period.before is not None:
        yield f"the event before them: {time_text(period.before)}"
    if period.after is not None:
        yield f"the event after them: {time_text(period.after)}"
    yield f"covers: {period}"
    if period.is_misdated:
        yield "a wrong clock has misdated events at its edge, so it covers less time"
    if period.ends_with_checkpoint:
        yield "the checkpoint ends here: later events are not covered"
    yield from (f"left out ({label}): {count}" for label in LABELS if (count := tally.proven_left_out[label]))
    if tally.baseline:
        yield f"of these, recorded only at an upgrade, restore or repair: {tally.baseline}"
    if export.is_receipt and unproven_labels(tally):
        yield "a receipt: it proves the erasures below, and not that it has all"
    yield from (f"not proven: {part}" for part in unproven_parts(export))
    yield from checkpoint.unchecked_lines()
    yield "not proven: who made the file, when, and with which request"


def time_argument(text: str) -> int:
    for time in (exact_time(text), midnight(text)):
        if time is not None:
            return time
    raise argparse.ArgumentTypeError("give a time such as 2026-11-01T00:00:00+01:00, or a date in UTC")


def main() -> int:
    parser = argument_parser(__doc__)
    for end, period in (("since", "from here on"), ("until", "before this")):
        summary = f"fail unless the export covers the time {period}"
        parser.add_argument(f"--recorded-{end}", metavar="TIME", type=time_argument, help=summary)
    arguments = parser.parse_args()

    def verify(file: BinaryIO, key: Key) -> tuple[Iterable[str], int]:
        export = Export(file, key, arguments.witness, lambda line: print(printable(line), file=spool))
        if not export.period.covers(arguments.recorded_since, arguments.recorded_until):
            return [f"{arguments.file} does not cover that period: it covers {export.period}"], 1
        spool.seek(0)
        lines = itertools.chain(verdict(export), (line[:-1] for line in spool))
        if arguments.strict and unproven_parts(export):
            return itertools.chain(lines, [f"{arguments.file} fails --strict: not all of it is proven"]), 1
        return lines, 0

    with tempfile.SpooledTemporaryFile(SPOOL_BYTES, "w+", encoding="utf-8") as spool:
        return report(arguments.file, arguments.key, verify)


if __name__ == "__main__":
    sys.exit(main())
