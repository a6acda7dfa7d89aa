"""Gives a file to every verifier, and holds their verdicts against what the oracle reads in it."""

import hashlib
import importlib
import io
import json
import re
import sys
import traceback
import unicodedata
from dataclasses import dataclass
from datetime import datetime
from unittest import mock

from support.forged_export import Export, signed_size
from support.forgery_oracle import Oracle, Reading
from support.honest_files import Sample, Truth, microseconds, time_text
from support.sandbox import Sandbox

HEADLINE = re.compile(r"(\d+) events?(?:, and none is missing| proven|, and it covers no sequence)(.*)")
COVERS = re.compile(
    r"(?m)^covers: (?:nothing|sequences? (\d+)(?: to (\d+))?)?(?:, and so )?"
    r"(?:what was recorded (?:after (\S+)|since the log began) and before (\S+))?$"
)
# How the other lines of a verdict begin.
OPENINGS = (
    *("log: ", "recorded: ", "the event before them: ", "the event after them: ", "covers: ", "left out ("),
    *("the checkpoint ends here", "of these, ", "a receipt: ", "not proven: ", "erased: "),
)
# By which word a verdict lists each part.
WORDS = {
    "times": "UTC",
    "names": "names",
    "readme": "README",
    "origin": "who made",
    "signatures": "signature",
    "beginning": "the beginning",
    "end": "the end",
}


@dataclass
class Verdict:
    verifier: str
    code: int | None
    output: str

    @property
    def lines(self) -> list[str]:
        return self.output.removesuffix("\n").split("\n")

    @property
    def unproven(self) -> str:
        return "\n".join(line for line in self.lines if line.startswith("not proven: "))


class Trial:
    """The methods `export`, `proof` and `row` return the verifiers' mistakes."""

    def __init__(self, box: Sandbox, truth: Truth, oracle: Oracle) -> None:
        self.box, self.truth, self.oracle = box, truth, oracle
        self.path = box.root / "file"
        # Files that some verifier has let pass.
        self.accepted = 0

    @staticmethod
    def python(name: str, *arguments: str, standard_input: bytes = b"") -> Verdict:
        """Runs a Python verifier in this process: a start would take longer than its work."""
        output, code = io.StringIO(), None
        streams = {"stdin": io.TextIOWrapper(io.BytesIO(standard_input)), "stdout": output, "stderr": output}
        with mock.patch.multiple(sys, argv=[name, *arguments], **streams):
            try:
                code = importlib.import_module(name).main()
            except SystemExit as ending:
                code = int(ending.code or 0)
            except Exception:  # noqa: BLE001
                output.write(traceback.format_exc(limit=-2))
        return Verdict(name, code, output.getvalue())

    def verdicts(self, *flags: str, script: str = "verify_export") -> list[Verdict]:
        """Of both verifiers, about the last file."""
        result = self.box.run("verify", self.path, "--key", self.truth.key, *flags)
        own = Verdict("daybook", result.code, result.output)
        return [own, self.python(script, str(self.path), self.truth.key, *flags)]

    def export(self, archive: bytes, sample: Sample) -> list[str]:
        self.path.write_bytes(archive)
        reading, verdicts = self.oracle.export(archive, sample.archive), self.verdicts()
        mistakes = self._common(verdicts, reading)
        passed = [verdict for verdict in verdicts if verdict.code == 0 and not reading.falsehood]
        if not passed:
            return mistakes
        mistakes += [f"{one.verifier}: {mistake}" for one in passed for mistake in self._claims(one, reading)]
        if len(passed) == 2 and passed[0].output != passed[1].output:
            mistakes.append(f"the verdicts differ: {set(passed[0].lines) ^ set(passed[1].lines)!a}")
        # The manifest is unsigned, so only a checker who names the period can tell a shorter one from it.
        asked = json.loads(Export.read(sample.archive).manifest["request"])
        is_short = bool(sample.period) and not self.oracle.live_events(asked, 0) <= reading.shown
        must_fail = reading.misleads or reading.unproven & {"names", "readme"}
        for flags in [()] if must_fail else [sample.period] if is_short else []:
            strict = self.verdicts("--strict", *flags)
            mistakes += [f"{one.verifier}: --strict ends with {one.code}" for one in strict if one.code != 1]
        return mistakes

    def _common(self, verdicts: list[Verdict], reading: Reading) -> list[str]:
        """What holds for exports and for proofs."""
        self.accepted += any(verdict.code == 0 for verdict in verdicts)
        mistakes = [mistake for verdict in verdicts for mistake in form_mistakes(verdict, str(self.path))]
        if verdicts[0].code != verdicts[1].code:
            mistakes.append(f"the verifiers disagree: {[verdict.lines[0][-100:] for verdict in verdicts]!a}")
        for verdict in (verdict for verdict in verdicts if verdict.code == 0):
            if reading.falsehood:
                mistakes.append(f"{verdict.verifier}: accepts what is false: {reading.falsehood}")
                continue
            unlisted = [part for part in sorted(reading.unproven) if WORDS[part] not in verdict.unproven]
            mistakes += [f"{verdict.verifier}: does not list the {part}" for part in unlisted]
        return mistakes

    def _claims(self, verdict: Verdict, reading: Reading) -> list[str]:
        """The statements of a verdict about an export that are untrue."""
        head, text = HEADLINE.fullmatch(verdict.lines[0]), verdict.output
        if not head or not all(line.startswith(OPENINGS) for line in verdict.lines[1:]):
            return [f"no verdict: {text[:200]!a}"]
        span = re.match(r" from sequence (\d+) to (\d+)", head[2])
        covered = set(range(int(span[1]), int(span[2]) + 1) if span else ())
        live = {sequence for sequence in covered if isinstance(self.truth.events[sequence], dict)}
        listed = dict(re.findall(r"left out \((\w+)\): (\d+)", verdict.unproven))
        missing = re.search(r"(\d+) left out without proof", head[2])
        is_whole = "none is missing" in head[0]
        claims = {
            "the number of events": int(head[1]) == len(reading.shown),
            "the sequences": reading.shown <= covered <= set(reading.run),
            "none is missing": not is_whole or (live == reading.shown and not reading.lacks_events),
            "the first line's count": int(missing[1] if missing else 0) >= reading.labels.total(),
            "the labels": all(int(listed.get(label, 0)) >= count for label, count in reading.labels.items()),
            "the covered time": self._covered_events(text) <= covered,
            "an erasure": all(
                self.truth.events[int(sequence)] == "erased"
                for events in re.findall(r"(?m)^erased: events?(.*?) at ", text)
                for sequence in re.findall(r"\d+", events)
            ),
        }
        return [f"untrue: {claim}" for claim, is_true in claims.items() if not is_true]

    def _covered_events(self, verdict: str) -> set[int]:
        """Those that a verdict says it covers, by their sequences or their time."""
        found = COVERS.search(verdict)
        if not found:
            return set(range(len(self.truth.events)))
        first, last, after, before = found.groups()
        named = set(range(int(first), int(last or first) + 1) if first else ())
        lower, upper = (microseconds(time) if time else 0 for time in (after, before))
        return named | {
            number
            for number in range(len(self.truth.events))
            if lower < self.truth.recorded_at(number) < upper
        }

    def proof(self, text: bytes, honest: bytes) -> list[str]:
        self.path.write_bytes(text)
        verdicts = self.verdicts(script="verify_proof")
        mistakes = self._common(verdicts, self.oracle.proof(text, honest))
        sequence = int(honest.split(b"\n")[2].removeprefix(b"index "))
        expected = [
            f"event {sequence} is in the log {self.truth.key.split('+')[0]}",
            f"recorded: {time_text(self.truth.recorded_at(sequence))}",
        ]
        if all(verdict.code == 0 for verdict in verdicts):
            own, python = (verdict.lines for verdict in verdicts)
            time = datetime.fromisoformat(expected[1].removeprefix("recorded: ")).isoformat()
            leaf = hashlib.sha256(b"\0" + self.truth.entries[sequence]).hexdigest()
            size = signed_size(honest.partition(b"\n\n")[2])
            first = f"event {sequence} recorded {time} leaf {leaf} in a log of {size}"
            if own[:2] != expected or python != [first, *own[4:]]:
                mistakes.append(f"verdicts: {own!a}, {python!a}")
        return mistakes

    def row(self, text: bytes, honest: bytes, salt: str) -> list[str]:
        self.path.write_bytes(text)
        verdict = self.python("verify_leaf", salt, standard_input=text)
        mistakes = form_mistakes(verdict, "the row")
        if verdict.code != 0:
            return mistakes
        self.accepted += 1
        changed = self.oracle.row(text, honest)
        if changed is None or verdict.lines[0] != f"ok {json.loads(honest)['leaf_hash']}":
            return [*mistakes, "verify_leaf: accepts what is false"]
        mistakes += [
            f"verify_leaf: does not list {name!a}"
            for name in changed
            if ascii(name[:64]) not in verdict.unproven
        ]
        if changed and self.python("verify_leaf", salt, "--strict", standard_input=text).code != 1:
            mistakes.append("verify_leaf: passes --strict")
        return mistakes


def form_mistakes(verdict: Verdict, name: str) -> list[str]:
    """A crash, or output by which the file could forge a verdict on a terminal."""
    mistakes = []
    if verdict.code not in (0, 1):
        mistakes.append(f"ends with {verdict.code}: {verdict.output[-200:]!a}")
    if any(unicodedata.category(letter) in ("Cc", "Cf", "Zl", "Zp") for letter in "".join(verdict.lines)):
        mistakes.append("prints a control character")
    is_refusal = len(verdict.lines) == 1 and verdict.output.startswith(f"{name} proves nothing: ")
    if verdict.code == 1 and (not is_refusal or "none is missing" in verdict.output):
        mistakes.append(f"fails with other words: {verdict.output[:200]!a}")
    return [f"{verdict.verifier}: {mistake}" for mistake in mistakes]
