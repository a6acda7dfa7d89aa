"""Part of verify_export.py: what the lines add up to, and whether they are the period that was asked for."""

import json
import math
import re
from collections import Counter

from verify_leaf import as_time, exact_time, time_text
from verify_lines import LABELS, Line
from verify_proof import ProofError
from verify_removals import Removals

HOUR = 3_600_000_000
# No export waits this long for its events, so a later one is dated in the future.
LONGEST_EXPORT = HOUR // 6
# The ends of a period where they are unknown.
UNKNOWN_START, UNKNOWN_END = -(2**63), 2**63 - 1
STRING = r'"[^"\\]*(?:\\.[^"\\]*)*"'
MANIFEST = re.compile(
    rf'\{{"made_at":({STRING}),"made_by":({STRING}),"version":({STRING}),'
    rf'"request":\{{((?:{STRING}:{STRING}(?:,{STRING}:{STRING})*)?)\}}'
)


class Tally:
    """Counts the lines of a run. Its size does not depend on their number."""

    def __init__(self, run: range, removals: Removals) -> None:
        self.run = run
        self.removals = removals
        # The sequence of the next line.
        self.next = run.start
        self.events = self.unsigned_times = self.writer_names = 0
        self.left_out: Counter[str] = Counter()
        # Of those, the ones that a record confirms; and of these, the ones that the log only found removed.
        self.proven_left_out: Counter[str] = Counter()
        self.baseline = 0
        # When the first and the last line were recorded, with and without those that are `outside`.
        self.times: list[int] = []
        self.inside_times: list[int] = []
        # The `outside` lines before all others, without the run's last line, and when the last of them was
        # recorded. There are several if events came while a gateway began the export of a future period.
        self.leading = 0
        self.leading_time: int | None = None
        self.ends_outside = False
        # Whether a line is not `outside`. Those of subtrees have no time.
        self.has_inside: bool = False

    def add(self, line: Line) -> None:
        sequence, time = self.next, line.recorded_at
        if sequence >= self.run.stop:
            raise ProofError("it has more than its proof says")
        if line.sequence != sequence:
            raise ProofError(f"event {sequence} is missing")
        if line.subtree_count:
            self._add_subtree(line.subtree_count, line.label)
            return
        if self.times and time < self.times[1]:
            raise ProofError(f"event {sequence} was recorded before the event that precedes it")
        self.next += 1
        self.times = [self.times[0] if self.times else time, time]
        if line.label:
            self.left_out[line.label] += 1
        if line.label == "outside":
            if self.next == self.run.stop:
                self.ends_outside = True
            elif not self.has_inside:
                self.leading, self.leading_time = self.leading + 1, time
            else:
                raise ProofError(f"event {sequence} is called outside of the period, but is within it")
            return
        self.has_inside = True
        self.inside_times = [self.inside_times[0] if self.inside_times else time, time]
        if not line.label:
            self.events += 1
            self.unsigned_times += line.has_unsigned_times
            self.writer_names += "written_by_name" in line.members
        else:
            self._confirm(line.label, sequence)

    def _add_subtree(self, count: int, label: str) -> None:
        if self.next + count > self.run.stop:
            raise ProofError("it has more than its proof says")
        if label == "expired":
            for sequence in range(self.next, self.next + count):
                self._confirm(label, sequence)
        self.left_out[label] += count
        self.next += count
        self.has_inside = True

    def _confirm(self, label: str, sequence: int) -> None:
        if self.removals.confirm(label, sequence):
            self.proven_left_out[label] += 1
            self.baseline += sequence in self.removals.baseline


class Manifest:
    """Nobody signs it, so it proves nothing. It must not contradict the lines, and it says which ends the
    export should have."""

    def __init__(self, contents: bytes) -> None:
        try:
            text = contents.decode()
            found = MANIFEST.match(text)
            if not found:
                raise ValueError("other members")
            made_at, _, _ = map(_string, found.groups()[:3])
            self.made_at = as_time(made_at)
            pairs = [_string(literal) for literal in re.findall(STRING, found[4])]
            request: dict[str, str] = {}
            for name, value in zip(pairs[::2], pairs[1::2], strict=True):
                # Releases up to 0.6.0 wrote an empty query_time, and then their own.
                if name in request and (name, request[name]) != ("query_time", ""):
                    raise ValueError("a repeated parameter, which no gateway accepts")
                request[name] = value
            self.first, self.end = _sequence(request.get("from")), _sequence(request.get("until"))
            self.misdated = [_interval(part) for part in request.get("misdated", "").split(" ") if part]
        except ValueError:
            raise ProofError("manifest.json is damaged") from None
        self.since, self.until = (_moments(request.get(f"recorded_{end}")) for end in ("since", "until"))
        self.counts = text[found.end() :]

    def check_counts(self, tally: Tally, parts: int, is_complete: bool) -> None:
        listed: list[str] = [label for label in LABELS if label != "expired" or tally.left_out[label]]
        labels = ",".join(f'"{label}":{tally.left_out[label]}' for label in listed)
        last = ',"complete":true' if is_complete else ""
        if self.counts != f',"events":{tally.events},"left_out":{{{labels}}},"parts":{parts}{last}}}\n':
            raise ProofError("the counts in manifest.json are not those of its events")


def _string(literal: str) -> str:
    """ValueError also for half of a surrogate pair."""
    return str(json.loads(literal)).encode().decode()


def _sequence(text: str | None) -> int | None:
    if not text:
        return None
    if not re.fullmatch(r"[0-9]+", text) or (sequence := int(text.lstrip("0")[:21] or "0")) >= 2**64:
        raise ValueError("no sequence")
    return sequence


def _interval(text: str) -> tuple[int, int]:
    """`FROM/UNTIL`, with `..` for an unknown end."""
    first, last = filter(None, text.split("/"))
    start = UNKNOWN_START if first == ".." else exact_time(first)
    end = UNKNOWN_END if last == ".." else exact_time(last)
    if start is None or end is None or start > end:
        raise ValueError("no period")
    return start, end


def midnight(date: str) -> int | None:
    """In UTC, of a date that is written `YYYY-MM-DD`."""
    return exact_time(f"{date}T00:00:00Z")


def _moments(text: str | None) -> tuple[float, float] | None:
    """The earliest and the latest moment that a time of the request can mean.

    The gateway read a time without a zone in that of the reader's application, which the file does not name.
    Its date still narrows it down: no zone is more than 26 hours from UTC.
    """
    if not text:
        return None
    if (exact := exact_time(text)) is not None:
        return exact, exact
    if (day := midnight(text[:10])) is not None:
        return day - 26 * HOUR, day + 50 * HOUR
    return -math.inf, math.inf


def _precedes_period(run: range, last: int, manifest: Manifest) -> bool:
    """Whether a run of nothing but `outside` lines ends before the period, and not after it."""
    if manifest.since is None:
        return False
    if manifest.until is None or last < manifest.until[0]:
        return True
    # `recorded_until` leads to the line after the period, unless `until` cuts that off.
    return run.stop - run.start == 1 and manifest.end == run.stop


def _misdated(tally: Tally, manifest: Manifest) -> list[tuple[int, int]]:
    """The manifest's periods. An older gateway names none, but its last line may lie in the future."""
    if manifest.misdated or tally.times[1] - manifest.made_at <= LONGEST_EXPORT:
        return manifest.misdated
    known = [time for time in (tally.times[0], *tally.inside_times[1:]) if time <= manifest.made_at]
    return [(max(known, default=UNKNOWN_START), UNKNOWN_END)]


def _arrival(time: int, misdated: list[tuple[int, int]]) -> tuple[int, int]:
    """The earliest and the latest moment at which an event with this time may have arrived."""
    ends = [end for period in misdated if period[0] <= time <= period[1] for end in period]
    return min(ends, default=time), max(ends, default=time)


class Period:
    """Where an export begins and ends, and whether these are the ends that its request names."""

    def __init__(self, tally: Tally, manifest: Manifest, tree_size: int) -> None:
        if not tally.times:
            raise ProofError("its proof covers no event")
        run, (earliest, latest) = tally.run, tally.times
        ends_before = not tally.has_inside and _precedes_period(run, latest, manifest)
        has_after = tally.ends_outside and not ends_before
        # The run without its `outside` lines, and when those next to it were recorded.
        self.sequences = range(run.stop if ends_before else run.start + tally.leading, run.stop - has_after)
        self.before = latest if ends_before else tally.leading_time
        self.after = latest if has_after else None
        # Every event recorded between these is among `sequences`. `lower` is None if they begin with the log.
        first = (earliest if self.before is None else self.before) if self.sequences.start else None
        misdated = _misdated(tally, manifest)
        self.lower = None if first is None else _arrival(first, misdated)[1]
        self.upper = _arrival(latest, misdated)[0]
        self.is_misdated = (self.lower, self.upper) != (first, latest)
        self.ends_with_checkpoint = self.sequences.stop == tree_size
        reaches_start = manifest.since is None or self.lower is None or self.lower <= manifest.since[1]
        reaches_end = manifest.until is None or self.upper >= manifest.until[0]
        has_before = self.before is not None
        self.is_beginning_proven = (has_before and reaches_start) or run.start == (manifest.first or 0)
        # An older checkpoint must not pass for the end of a longer period.
        names_end = manifest.end is not None or manifest.until is not None
        self.is_end_proven = (
            (has_after and reaches_end)
            or run.stop == manifest.end
            or (self.ends_with_checkpoint and not names_end)
        )
        if not self._fits(manifest, run, tally.inside_times):
            raise ProofError("the period in manifest.json is not that of its events")

    def _fits(self, manifest: Manifest, run: range, inside: list[int]) -> bool:
        since, until = manifest.since, manifest.until
        return (
            run.start >= (manifest.first or 0)
            and (manifest.end is None or run.stop <= manifest.end)
            and (self.before is None or (since is not None and self.before < since[1]))
            and (self.after is None or (until is not None and self.after >= until[0]))
            and (not inside or since is None or inside[0] >= since[0])
            and (not inside or until is None or inside[1] < until[1])
        )

    def covers(self, since: int | None, until: int | None) -> bool:
        """Whether it has all that was recorded at or after `since` and before `until`."""
        lower = -math.inf if self.lower is None else self.lower
        return (since is None or lower < since < self.upper) and (
            until is None or lower < until <= self.upper
        )

    def __str__(self) -> str:
        first, last = self.sequences.start, self.sequences.stop - 1
        sequences = f"sequence {first}" if first == last else f"sequences {first} to {last}"
        if (UNKNOWN_START if self.lower is None else self.lower) >= self.upper:
            return sequences if self.sequences else "nothing"
        start = "since the log began" if self.lower is None else f"after {time_text(self.lower)}"
        times = f"what was recorded {start} and before {time_text(self.upper)}"
        return f"{sequences}, and so {times}" if self.before is None and self.after is None else times
