"""What happened in the run of one seed."""

import collections
import time
from typing import NamedTuple

from violations import Violation

# The fixed seeds have to reach each of these.
EXPIRIES: tuple[str, ...] = (
    "by command",
    "by schedule",
    "by an application's period",
    "across a crash",
    "around a hold",
    "around a case hold",
    "posted again",
    "backed up",
    "restored",
    "exported",
)
# And these: where a query has selected some events but not all, with which terms, and the rules of outcomes.
QUERIES: tuple[str, ...] = (
    *("search", "counts", "replay", "followed stream", "export", "subscription", "sink", "erasure"),
    *("Word", "PastedMember", "NotesText", "Field", "Member", "Duration", "Time", "Outcome"),
    *(f"outcome by {rule}" for rule in ("stated", "member", "text", "stop_time")),
)
# The tour has to reach these: the rows that each table has acted on, and the answers about the past.
TABLES = tuple(
    f"{source}: {event}"
    for source in ("stream", "subscription", "webhook")
    for event in ("equal", "late start", "compacted", "erased", "expired", "restart")
) + ("subscription: reset",)
ANSWERS = (
    *(f"equal {kind} by {way}" for kind in ("search", "count") for way in ("columns", "scan")),
    *(f"lacks {state}" for state in ("compacted", "erased", "expired")),
)

# And these: what operators do to readers and compactions, and what they are told.
READERS = (
    *("reset back", "reset forward", "reset by time", "stale generation", "acknowledged before the next page"),
    *("subscription named", "sink named", "reader not named", "run stopped", "removals listed"),
    *("subscription waited for", "sink waited for", "removed once read", "moved during a run"),
)


class Finding(NamedTuple):
    violation: Violation
    steps: list[str]
    met_at: float


class Record:
    def __init__(self, seed, options, deadline, fatal_reads):
        self.seed = seed
        self.topology = "three" if seed % 2 else "serve"
        self.options = options
        self.deadline = deadline
        # Routes and parameters that have crashed or hung. --keep-going spends no more time on them.
        self.fatal_reads = fatal_reads
        self.operations = collections.Counter()
        self.reads = collections.Counter()
        # How often each of the situations in `EXPIRIES` was checked.
        self.expiries = collections.Counter()
        self.queries: collections.Counter[str] = collections.Counter()
        self.tables: collections.Counter[str] = collections.Counter()
        self.answers: collections.Counter[str] = collections.Counter()
        self.readers: collections.Counter[str] = collections.Counter()
        # The streaks of failures whose incidents were compared, each with its monitor.
        self.streaks: set[tuple[int, int]] = set()
        self.failures = []
        self.begin()

    def begin(self):
        """Shrinking begins again and again; the last failure is the shortest."""
        self.steps = ["start"]
        self.checked = {"alive", "equal"}
        self.has_ended = False

    @property
    def is_over(self):
        return self.has_ended or (self.deadline is not None and time.monotonic() > self.deadline)

    def add(self, violation):
        finding = Finding(violation, list(self.steps), time.monotonic())
        if self.options.shrink:
            self.failures = [finding]
        else:
            self.failures.append(finding)

    def tolerate(self, violation):
        """Whether the run goes on after a violation that leaves the model usable."""
        if not self.options.keep_going:
            return False
        self.add(violation)
        self.steps.append(f"    ! {violation.title}")
        return True

    def end_with(self, violation):
        self.add(violation)
        self.has_ended = True

    def passed(self):
        """The invariants that were checked and held."""
        if self.has_ended:
            return set()
        return self.checked - {finding.violation.invariant for finding in self.failures}
