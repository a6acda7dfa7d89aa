"""What the manual says a cluster holds: a list of revisions, and the positions of its readers."""

from dataclasses import dataclass, field
from typing import NamedTuple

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


class Credential(NamedTuple):
    name: str
    token: str
    # None for an administrator, who acts for the application that the request names.
    application: str | None
    reaches_all: bool

    @property
    def id(self):
        return self.token.split("_")[2]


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
    # "live", "compacted" or "erased".
    state: str = "live"

    @property
    def unique_id(self):
        return self.content and self.content["unique_id"]

    @property
    def start(self):
        return times.parse(self.content["start_time"])

    @property
    def duration(self):
        stop = self.content.get("stop_time")
        return times.parse(stop) - self.start if stop else None

    def visible_row(self):
        if self.state == "live":
            return self.row
        stub = {self.state: True} | {key: self.row[key] for key in ("sequence", "recorded_at", "leaf_hash")}
        if self.state == "compacted":
            stub |= {"unique_id": self.unique_id, "revision": self.row["revision"]}
        return stub

    def is_visible_to(self, reader):
        if self.content is None and self.state == "live":
            return reader.application is None
        return reader.reaches_all or (self.owner == reader.application and self.state != "erased")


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
    # The revisions of each unique_id, oldest first.
    events: dict[str, list[Entry]] = field(default_factory=dict)
    holds: set[str] = field(default_factory=set)
    # The policy of the cluster's retention setting, which a restore suspends.
    retention: str | None = None
    is_retention_suspended: bool = False
    # Erased ids, with the monotonic time at which the product confirmed that the bytes are gone, or None.
    erased: dict[str, float | None] = field(default_factory=dict)
    users: list[str] = field(default_factory=list)
    deleted_users: list[str] = field(default_factory=list)
    credentials: dict[str, Credential] = field(default_factory=dict)
    sinks: dict[str, Reader] = field(default_factory=dict)
    subscriptions: dict[str, Reader] = field(default_factory=dict)

    @property
    def end(self):
        return len(self.log)

    def revisions(self):
        return [entry for entry in self.log if entry.content]

    def newest(self, end=None):
        """The newest revision of each event as the log was at `end`, unless it was removed."""
        newest = {entry.unique_id: entry for entry in self.log[:end] if entry.content}
        live = (entry for entry in newest.values() if entry.state == "live")
        return sorted(live, key=lambda entry: entry.sequence)

    def outcome(self, writer, content, expected_revision):
        """What a post does: "erased", "denied", "duplicate", "conflict" or "appended"."""
        if content["unique_id"] in self.erased:
            return "erased"
        revisions = self.events.get(content["unique_id"], [])
        if revisions and not revisions[0].is_visible_to(writer):
            return "denied"
        is_current = expected_revision == len(revisions)
        if any(entry.content == content for entry in revisions):
            return "appended" if is_current and revisions[-1].content != content else "duplicate"
        return "appended" if is_current or expected_revision is None else "conflict"

    def add_revision(self, writer, application, content, receipt):
        """Returns the new entry. It joins `log` when the entries before it are known."""
        revisions = self.events.setdefault(content["unique_id"], [])
        row = content | {key: receipt[key] for key in ("sequence", "recorded_at", "leaf_hash")}
        row |= {"revision": len(revisions) + 1, "application": application, "written_by": writer.id}
        owner = revisions[0].owner if revisions else application
        entry = Entry(receipt["sequence"], times.parse(receipt["recorded_at"]), row, content, owner)
        row["start_time_utc"] = times.to_text(entry.start)
        if entry.duration is not None:
            row["stop_time_utc"] = times.to_text(entry.start + entry.duration)
            row["duration_seconds"] = entry.duration / times.SECOND
        revisions.append(entry)
        return entry

    def erase(self, unique_id):
        self.erased.setdefault(unique_id, None)
        for entry in self.events.get(unique_id, []):
            entry.state = "erased"

    def removable(self, policy, now):
        """Maps the sequences that a compaction at `now` removes to the entry that decides it."""
        found = {}
        for unique_id, revisions in self.events.items():
            for index, entry in enumerate(revisions):
                if entry.state != "live" or unique_id in self.holds:
                    continue
                if policy == "latest":
                    # The owner's newest revision stays, whoever else has revised the event since.
                    by_owner = entry.row["application"] == entry.owner
                    later = revisions[index + 1 :]
                    causes = [new for new in later if not by_owner or new.row["application"] == new.owner]
                    if causes and causes[0].recorded_at < now:
                        found[entry.sequence] = causes[0]
                elif entry.recorded_at < now - int(policy.split(":")[1]) * times.DAY:
                    found[entry.sequence] = entry
        return found

    def truncate(self, until):
        """`restore --until`: holds and erasures are still the newest."""
        for reader in (*self.sinks.values(), *self.subscriptions.values()):
            reader.position = min(reader.position, until)
        del self.log[until:]
        self.events = {}
        for entry in self.revisions():
            self.events.setdefault(entry.unique_id, []).append(entry)
