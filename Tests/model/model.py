"""What the manual says a cluster holds: a list of revisions, and the positions of its readers."""

import itertools
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import outcome_rules
import times

APPLICATIONS = ("shop", "depot")
CONTENT = (
    "unique_id",
    "script_name",
    "host_name",
    "file_name",
    "start_time",
    "stop_time",
    "notes",
    "updated_in",
)
# Administrative events that expire, of those that the test causes.
EXPIRING_ACTIONS: tuple[str, ...] = (
    "compactions/create",
    "compactions/end",
    "compactions/stop",
    "events/export",
    "sessions/create",
    "sessions/create_sso",
    "sessions/refuse",
    "sessions/refuse_sso",
    "targets/test",
    "tokens/refuse",
)
# Such a record expires only when a newer one has replaced it.
REMOVAL_ACTION: str = "audit_events_fmp/remove"


class Credential(NamedTuple):
    name: str
    token: str
    # None for an administrator, who acts for the application that the request names.
    application: str | None
    reaches_all: bool

    @property
    def id(self):
        return self.token.split("_")[2]

    def reaches(self, entry: "Entry") -> bool:
        return self.reaches_all or entry.owner == self.application


@dataclass
class Entry:
    """One sequence of the log: a revision, or an administrative event, which has no content."""

    sequence: int
    recorded_at: int
    # As a reader gets it while it is live.
    row: dict
    content: dict | None = None
    # The application that recorded the event's first revision.
    owner: str | None = None
    # "live", "compacted", "erased" or "expired".
    state: str = "live"
    # It expired under its application's period, so a stub with its hashes may be left.
    may_have_leaf: bool = False
    # A command of Daybook wrote the JSON, not the test.
    is_from_command: bool = False
    # Its writer acted for another application than the owner.
    is_foreign: bool = False
    # It was removed while a policy other than `latest` applied.
    was_removed_by_age: bool = False

    @property
    def is_late_start(self) -> bool:
        return self.row.get("current") is False

    @property
    def unique_id(self):
        return self.content and self.content["unique_id"]

    @property
    def start(self):
        return times.parse(self.content["start_time"])

    @property
    def duration(self):
        stop = self.content.get("stop_time")
        return max(times.parse(stop) - self.start, 0) if stop else None

    def is_stop_of(self, other: "Entry") -> bool:
        return self.duration is not None and other.duration is None and self.start == other.start

    def visible_row(self):
        if self.state == "live":
            return self.row
        stub = {self.state: True} | {key: self.row[key] for key in ("sequence", "recorded_at", "leaf_hash")}
        if self.state == "compacted":
            stub |= {"unique_id": self.unique_id, "revision": self.row["revision"]}
            stub |= {"current": False} if self.is_late_start else {}
        return stub

    def is_visible_to(self, reader):
        if self.state == "expired":
            return False
        if self.content is None and self.state == "live":
            return reader.application is None
        return reader.reaches_all or (self.owner == reader.application and self.state != "erased")


def current_of(revisions: list[Entry]) -> Entry:
    return next(entry for entry in reversed(revisions) if not entry.is_late_start)


def superseded(revisions: list[Entry], now: int) -> list[Entry]:
    """The revisions of one event that `latest` removes."""
    gone: list[Entry] = []
    kept: list[Entry] = []
    for entry in reversed([entry for entry in revisions if entry.recorded_at < now]):
        # The owner's newest revision stays, whoever else has revised the event since.
        if not entry.is_late_start and not any(entry.is_foreign or not new.is_foreign for new in kept):
            kept.append(entry)
        elif not any(new.state == "live" and entry.is_stop_of(new) for new in kept):
            gone.append(entry)
    return gone


def older_than(revisions: list[Entry], bound: int) -> list[Entry]:
    """The revisions of one event that a policy by age removes. A stop stays as long as its late starts."""
    old = []
    for index, entry in enumerate(revisions):
        later = [] if entry.is_late_start else revisions[index + 1 :]
        late_starts = itertools.takewhile(lambda new: new.is_late_start, later)
        if all(each.recorded_at < bound for each in (entry, *late_starts)):
            old.append(entry)
    return old


class CaseHold(NamedTuple):
    """The conditions of a hold for a case; None where it has none."""

    application: str | None
    script_name: str | None
    recorded_since: int | None
    recorded_until: int | None
    since: int | None = None
    before: int | None = None

    def covers(self, entry: Entry) -> bool:
        """A stub has no script and no start."""
        return (
            entry.state in ("live", "compacted")
            and self.application in (None, entry.owner)
            and self.script_name in (None, entry.visible_row().get("script_name"))
            and (self.recorded_since is None or self.recorded_since <= entry.recorded_at)
            and (self.recorded_until is None or entry.recorded_at < self.recorded_until)
            and (self.since is None or (entry.state == "live" and self.since <= entry.start))
            and (self.before is None or (entry.state == "live" and entry.start < self.before))
        )


@dataclass
class Reader:
    """A sink or a subscription."""

    name: str
    credential: str
    query: object
    # The first sequence that it is still owed.
    position: int


@dataclass
class Model:
    log: list[Entry] = field(default_factory=list)
    # The revisions of each unique_id, oldest first, without expired ones.
    events: dict[str, list[Entry]] = field(default_factory=dict)
    holds: set[str] = field(default_factory=set)
    # The ids whose hold was released, with the end of the log after that.
    released: dict[str, int] = field(default_factory=dict)
    cases: dict[str, CaseHold] = field(default_factory=dict)
    # The policy of the cluster's retention setting, which a restore suspends.
    retention: str | None = None
    is_retention_suspended: bool = False
    # The setting's shorter periods of applications, in days.
    periods: dict[str, int] = field(default_factory=dict)
    # Erased ids, with the monotonic time at which the product confirmed that the bytes are gone, or None.
    erased: dict[str, float | None] = field(default_factory=dict)
    # The application that owned each of them.
    erased_owners: dict[str, str] = field(default_factory=dict)
    users: list[str] = field(default_factory=list)
    deleted_users: list[str] = field(default_factory=list)
    credentials: dict[str, Credential] = field(default_factory=dict)
    sinks: dict[str, Reader] = field(default_factory=dict)
    subscriptions: dict[str, Reader] = field(default_factory=dict)
    # The receiver's path of each stored target.
    targets: dict[str, str] = field(default_factory=dict)
    # That of sign-in; None without a provider.
    mapping: list[dict[str, str]] | None = None
    # Each is a `watching.Monitor`.
    monitors: dict[str, Any] = field(default_factory=dict)
    # What was seen of each incident, by its id, with sequences in place of runs.
    incidents: dict[int, dict[str, Any]] = field(default_factory=dict)
    # The sequence through which `failing` is dismissed, by application, file and script.
    dismissals: dict[tuple[str, ...], int] = field(default_factory=dict)
    # Whether the user exists who reads incidents with the reach of one application.
    has_watcher: bool = False
    # Each is a `sources.Source`: a table or a folder of logs that was imported.
    sources: list[Any] = field(default_factory=list)
    # Each is a `saved_answers.Saved`.
    saved: list[Any] = field(default_factory=list)
    # What `compaction list` has said of each run that has ended, by its sequence.
    runs: dict[int, dict[str, Any]] = field(default_factory=dict)

    @property
    def end(self):
        return len(self.log)

    def revisions(self):
        return [entry for entry in self.log if entry.content and entry.state != "expired"]

    def live(self) -> list[Entry]:
        return [entry for entry in self.log if entry.state == "live"]

    def expired(self) -> list[Entry]:
        return [entry for entry in self.log if entry.state == "expired"]

    def is_held(self, unique_id: str) -> bool:
        """By a hold of its own, or because a case covers one of its revisions."""
        revisions: list[Entry] = self.events.get(unique_id, [])
        return unique_id in self.holds or any(
            any(map(case.covers, revisions)) for case in self.cases.values()
        )

    def current(self, end: int | None = None) -> list[Entry]:
        """The current revision of each event as the log was at `end`, also if it was removed."""
        found = {entry.unique_id: entry for entry in self.log[:end] if entry.content and not entry.is_late_start}
        return sorted(found.values(), key=lambda entry: entry.sequence)

    def newest(self, end: int | None = None) -> list[Entry]:
        return [entry for entry in self.current(end) if entry.state == "live"]

    def outcome(self, writer, content, expected_revision):
        """What a post does: "erased", "denied", "duplicate", "conflict" or "appended"."""
        revisions = self.events.get(content["unique_id"], [])
        if content["unique_id"] in self.erased:
            owner = self.erased_owners.get(content["unique_id"], writer.application)
            return "erased" if writer.reaches_all or owner == writer.application else "denied"
        if revisions and not revisions[0].is_visible_to(writer):
            return "denied"
        shown = current_of(revisions).row["revision"] if revisions else 0
        is_current = expected_revision in (shown, len(revisions))
        if any(entry.content == content for entry in revisions):
            return "appended" if is_current and current_of(revisions).content != content else "duplicate"
        return "appended" if is_current or expected_revision is None else "conflict"

    def add_revision(self, writer, application, content, receipt, is_deliberate: bool = False):
        """Returns the new entry. It joins `log` when the entries before it are known."""
        revisions = self.events.setdefault(content["unique_id"], [])
        row = content | {key: receipt[key] for key in ("sequence", "recorded_at", "leaf_hash")}
        owner = revisions[0].owner if revisions else application
        row |= {"revision": len(revisions) + 1, "application": owner, "written_by": writer.id}
        row |= outcome_rules.row_members(content)
        entry = Entry(receipt["sequence"], times.parse(receipt["recorded_at"]), row, content, owner)
        row["start_time_utc"] = times.to_text(entry.start)
        if entry.duration is not None:
            row["stop_time_utc"] = times.to_text(times.parse(entry.content["stop_time"]))
            row["duration_seconds"] = entry.duration / times.SECOND
        entry.is_foreign = application != owner
        if revisions and not is_deliberate:
            current = current_of(revisions)
            if current.state == "live" and current.is_stop_of(entry):
                row["current"] = False
        revisions.append(entry)
        return entry

    def erase(self, unique_id):
        self.erased.setdefault(unique_id, None)
        for entry in self.events.get(unique_id, []):
            entry.state = "erased"
            self.erased_owners.setdefault(unique_id, entry.owner)

    def removable(self, policy, now, periods=None):
        """Maps the sequences that a compaction at `now` changes to their new state, if all readers have them."""
        kind, _, days = policy.partition(":")
        if kind == "expire":
            return self.expirable(int(days), now, periods or {})
        found, bound = {}, now - int(days or 0) * times.DAY
        for unique_id, revisions in self.events.items():
            if not self.is_held(unique_id):
                gone = superseded(revisions, bound) if kind == "latest" else older_than(revisions, bound)
                found |= {entry.sequence: "compacted" for entry in gone if entry.state == "live"}
        return found

    def expirable(self, days: int, now: int, periods: dict[str, int]) -> dict[int, str]:
        """An event expires as a whole. Until then its old revisions become stubs."""
        found: dict[int, str] = dict.fromkeys(self.old_records(EXPIRING_ACTIONS, days, now), "expired")
        for unique_id, revisions in self.events.items():
            if self.is_held(unique_id) or unique_id in self.erased:
                continue
            bound: int = now - periods.get(revisions[0].owner or "", days) * times.DAY
            state: str = "expired" if revisions[-1].recorded_at < bound else "compacted"
            found |= {entry.sequence: state for entry in older_than(revisions, bound) if entry.state != state}
        return found

    def old_records(self, actions: tuple[str, ...], days: int, now: int) -> list[int]:
        old: list[Entry] = [entry for entry in self.log if entry.recorded_at < now - days * times.DAY]
        return [
            entry.sequence for entry in old if entry.state == "live" and entry.row.get("action") in actions
        ]

    def truncate(self, until):
        """`restore --until`: holds, erasures and monitors are still the newest."""
        for reader in (*self.sinks.values(), *self.subscriptions.values()):
            reader.position = min(reader.position, until)
        for monitor in self.monitors.values():
            monitor.undisturbed_from = until
        for incident in self.incidents.values():
            incident |= {name: None for name in ("run", "closing_run") if (incident.get(name) or 0) >= until}
        self.dismissals = {script: through for script, through in self.dismissals.items() if through < until}
        self.saved = [saved for saved in self.saved if saved.end <= until]
        # The record of a run's end may be cut off.
        self.runs = {}
        del self.log[until:]
        self.index_events()

    def move_future_incidents(self, restored_at: int) -> None:
        """A clock may have been ahead. No incident of a restored log opened after the seal that follows its record."""
        for incident in self.incidents.values():
            incident["opened_at"] = times.to_text(min(times.parse(incident["opened_at"]), restored_at + 1))

    def index_events(self) -> None:
        self.events = {}
        for entry in self.revisions():
            self.events.setdefault(entry.unique_id, []).append(entry)
