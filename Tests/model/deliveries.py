"""What the receiver of a sink got, against what the sink owes and what the product reports as lost."""

import time
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import retention
from conditions import Query
from drawn_queries import count_use
from model import Entry, Reader
from rows import compare_row
from violations import Violation, brief, expect, expect_status

# The lease of a gateway that was killed, and the time that a new leader may add to it.
LEASE_SECONDS = 60


class Settings(NamedTuple):
    """What `sink update` can change."""

    members: dict
    # Only events before this sequence can have been sent under them.
    until: float = float("inf")

    @property
    def query(self) -> Query:
        return Query.of_search(self.members)

    def selects(self, entry: Entry) -> bool:
        """As the entry was when it was recorded. Conditions do not apply to administrative events."""
        if entry.content is None:
            return self.members.get("administration", False)
        return self.query.matches(replace(entry, state="live"))


@dataclass
class Sink(Reader):
    path: str = ""
    # The current ones last.
    settings: list[Settings] = field(default_factory=list)
    paused: bool = False
    created_at: float = field(default_factory=time.monotonic)
    # How many of the receiver's deliveries have been compared with the model.
    checked: int = 0
    # The first of the deliveries, and the first sequence, whose order the model knows.
    ordered_from: tuple[int, int] = (0, 0)
    # Each `resume --from`: its sequence, and how many deliveries had arrived before.
    rewinds: list[tuple[int, int]] = field(default_factory=list)
    # Sequences before `position` that are still owed, because they were skipped.
    skipped: set[int] = field(default_factory=set)
    # Sequences that were dismissed, or compacted before the sink was to send them.
    excused: set[int] = field(default_factory=set)
    # The sequences of the last resend, and how many deliveries had arrived before.
    resend: tuple[frozenset[int], int] = (frozenset(), 0)

    def settings_for(self, entry: Entry) -> list[Settings]:
        return [settings for settings in self.settings if entry.sequence < settings.until]

    def note_restore(self, end: int, delivery_count: int) -> None:
        self.checked = delivery_count
        self.ordered_from = (delivery_count, self.ordered_from[1])
        kept = set(range(end))
        self.skipped &= kept
        self.excused &= kept
        self.resend = (self.resend[0] & kept, self.resend[1])


def listing(world, sink: Sink) -> dict:
    """What `sink list` says about the sink."""

    def listed():
        rows = world.get("/v1/sinks").json["sinks"]
        return next((row for row in rows if row["address"] == sink.settings[-1].members["address"]), None)

    return world.wait(listed, Violation("truthful", "a sink is not listed", sink.name))


def skipped_ranges(world, sink: Sink) -> list[dict]:
    return world.get(f"/v1/sinks/{sink.name}/skipped").json["skipped"]


def sequences_of(ranges: list[dict]) -> set[int]:
    return {sequence for row in ranges for sequence in range(row["first_sequence"], row["last_sequence"] + 1)}


def check_well_formed(world, sink: Sink) -> None:
    if (body := world.receiver.malformed.get(sink.path)) is not None:
        raise Violation("delivered", "a sink sends invalid JSON", brief(body, 3000))


def check_received(world) -> None:
    """What has arrived is in the log, was asked for, and was not erased before."""
    model = world.model
    for sink in model.sinks.values():
        check_well_formed(world, sink)
        deliveries = world.receiver.deliveries(sink.path)
        world.sync()
        for delivery in deliveries[sink.checked :]:
            row = delivery.row
            entry = model.log[row["sequence"]] if row["sequence"] < model.end else None
            if entry is None or entry.row["leaf_hash"] != row["leaf_hash"]:
                raise Violation("delivered", "a sink sent an event that is not in the log", brief(row))
            confirmed = model.erased.get(entry.unique_id)
            if "unique_id" in row and confirmed and delivery.arrived > confirmed:
                world.report(Violation("erased", "a sink sent an event after its erasure", brief(row)))
            if entry.state == "live":
                check_settings(sink, entry, delivery)
                count_use(world, "sink", sink.settings_for(entry)[0].query, bool(entry.content))
        sink.checked = len(deliveries)


def check_settings(sink: Sink, entry: Entry, delivery) -> None:
    """One of the settings that the event may have met explains the delivery."""
    has_notes = "notes" in delivery.row

    def explains(settings: Settings) -> bool:
        members = settings.members
        return (
            settings.selects(entry)
            and members["address"].endswith(f"?{delivery.query}")
            and (delivery.batch_size == 1 or members.get("batch", False))
            and has_notes == ("notes" in entry.row and not members.get("without_notes"))
        )

    if not any(map(explains, sink.settings_for(entry))):
        detail = f"{brief(delivery)}\n{sink.settings_for(entry)}"
        raise Violation("delivered", "a sink sent an event against its settings", detail)
    compare_row(delivery.row, entry, ignored=() if has_notes else ("notes",))


def undelivered(world, sink: Sink, state: str = "live") -> set[int]:
    """The sequences in this state that the receiver is owed and has not accepted."""
    accepted = {
        delivery.row["leaf_hash"]
        for index, delivery in enumerate(world.receiver.deliveries(sink.path))
        if delivery.status == 200
        and all(index >= count or delivery.row["sequence"] < start for start, count in sink.rewinds)
    }
    sequences = {*sink.skipped, *range(sink.position, world.model.end)} - sink.excused
    return {
        entry.sequence
        for entry in (world.model.log[sequence] for sequence in sequences)
        if entry.state == state
        and entry.row["leaf_hash"] not in accepted
        and all(settings.selects(entry) for settings in sink.settings_for(entry))
    }


def await_deliveries(world, sink: Sink, resume) -> None:
    """Waits until each event that the sink owes is accepted or listed as skipped."""

    def has_everything():
        check_well_formed(world, sink)
        # In this order: an event is accepted or listed before the position passes it, and is accepted
        # before it leaves the list.
        listed = listing(world, sink)
        skipped = sequences_of(skipped_ranges(world, sink))
        missing = sorted(undelivered(world, sink) - skipped)
        passed = [sequence for sequence in missing if sequence < listed["next_sequence"]]
        if passed and not retention.compare_log(world):
            detail = f"{brief(passed)} never came; {listed}"
            raise Violation("delivered", "a sink passed an event without delivering or listing it", detail)
        stalled.detail = f"{brief(missing)} do not come; {listed}"
        if listed["state"] == "paused":
            resume(world, sink)
        return not missing and not listed["resending"]

    stalled = Violation("delivered", "a sink does not deliver")
    world.wait(has_everything, stalled, seconds=LEASE_SECONDS + world.timeout)


def check_skips(world, sink: Sink) -> None:
    """Each listed range has a true cause, and a resend has left none of its events without one."""
    ranges, deliveries = skipped_ranges(world, sink), world.receiver.deliveries(sink.path)
    refused = {item.row["leaf_hash"] for item in deliveries if item.status == 400 and item.batch_size == 1}
    passed_until = max((start for start, _ in sink.rewinds), default=0)
    world.sync()
    for row in ranges:
        first, last = row["first_sequence"], row["last_sequence"]
        if row["cause"] == "refused":
            is_true = first == last < world.model.end and world.model.log[first].row["leaf_hash"] in refused
        else:
            is_true = row["cause"] == "passed" and last < min(passed_until, world.model.end)
        if not is_true:
            raise Violation("truthful", "a sink lists a skip that did not happen", f"{sink.name}: {row}")
    resent, count = sink.resend
    if not any(delivery.status == 400 for delivery in deliveries[count:]):
        left = sorted(resent & undelivered(world, sink))
        expect(left, [], "a resend leaves out an event", "delivered")


def check_compactions_reported(world, sink: Sink) -> None:
    removed = undelivered(world, sink, "compacted") | undelivered(world, sink, "expired")
    revisions = {sequence for sequence in removed if world.model.log[sequence].content}
    entries = (world.model.log[sequence] for sequence in sorted(revisions))
    outdated = [entry.sequence for entry in entries if not entry.was_removed_by_age]
    expect(outdated, [], "latest removes a revision that a sink has yet to get", "delivered")
    lost = revisions - sequences_of(skipped_ranges(world, sink))
    if not lost:
        return
    response = world.request(world.admin, "POST", "/api/v1/notifications/index", {"page.size": 1000})
    rows = [
        row for row in expect_status(response, 200).json["data"]["results"] if row.get("sink") == sink.name
    ]
    if not any(row["state"] == "sink-compacted" and row["sequence"] <= min(lost) for row in rows):
        detail = f"{sorted(lost)} of {sink.name}; notifications: {brief(rows)}"
        raise Violation("delivered", "a compaction overtakes a sink unreported", detail)


def check_order(world, sink: Sink) -> None:
    """Events may come twice, but none comes for the first time after a later one."""
    deliveries = world.receiver.deliveries(sink.path)
    count, start = sink.ordered_from
    earlier = {delivery.row["leaf_hash"] for delivery in deliveries[:count]}
    rows = [delivery.row for delivery in deliveries if delivery.row["leaf_hash"] not in earlier]
    first_arrivals = list(dict.fromkeys(row["sequence"] for row in rows if row["sequence"] >= start))
    expect(first_arrivals, sorted(first_arrivals), "a sink delivers out of order", "delivered")
