"""The readers that previews, results and notifications name, against what a run spares or takes from them."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from conditions import Query
from model import REMOVAL_ACTION, Credential, Entry
from violations import Violation, expect, expect_status
from world import World


class Unread(NamedTuple):
    """What a reader has yet to get. The position is the listed one: the model only bounds that of a sink."""

    kind: str
    name: str
    credential: Credential
    query: Query
    position: int
    skipped: tuple[range, ...] = ()
    has_administration: bool = False

    def lacks(self, sequence: int) -> bool:
        return sequence >= self.position or any(sequence in span for span in self.skipped)

    def wants(self, entry: Entry) -> bool | None:
        """None if the model cannot tell. A dry run does not foresee the merges of removal records."""
        if not self.lacks(entry.sequence):
            return False
        if not entry.content:
            return self.has_administration and (entry.row.get("action") != REMOVAL_ACTION or None)
        return self.credential.reaches(entry) and self.query.matches(replace(entry, state="live"))


def unread_of_subscriptions(world: World) -> Iterator[Unread]:
    model = world.model
    for row in world.get("/v1/cluster/subscriptions").json["subscriptions"]:
        known = model.subscriptions.get(row["name"])
        credential = model.credentials[known.credential] if known else world.tables.subscription.reader
        query = known.query if known else Query()
        yield Unread("subscription", row["name"], credential, query, row["next_sequence"])


def unread_of_sinks(world: World) -> Iterator[Unread]:
    of_table = {"filters": [f"application:{world.tables.application}"]}
    for row in world.get("/v1/sinks").json["sinks"]:
        name, known = row["name"], world.model.sinks.get(row["name"])
        members = known.settings[-1].members if known else of_table
        ranges = world.get(f"/v1/sinks/{name}/skipped").json["skipped"]
        skipped = tuple(range(span["first_sequence"], span["last_sequence"] + 1) for span in ranges)
        unread = Unread("sink", name, world.admin, Query.of_search(members), row["next_sequence"], skipped)
        yield unread._replace(has_administration=members.get("administration", False))


def unread(world: World) -> list[Unread]:
    return [*unread_of_subscriptions(world), *unread_of_sinks(world)]


def waits(policy: str | None) -> bool:
    return policy is not None and policy.partition(":")[0] == "latest"


def without_spared(policy: str, removable: dict[int, str], readers: list[Unread]) -> dict[int, str]:
    """What a run has to remove, if these were the readers before it."""
    return {
        sequence: state
        for sequence, state in removable.items()
        if not (waits(policy) and any(reader.lacks(sequence) for reader in readers))
    }


def check_spared(lost: Iterable[Entry], readers: list[Unread]) -> None:
    """`readers` are as they were after a run of `latest`, and none was moved back since it began."""
    taken = [(reader.name, entry.sequence) for entry in lost for reader in readers if reader.lacks(entry.sequence)]
    expect(taken, [], "latest removes an unread revision", "delivered")


def check_waits(world: World, named: list[Any], steady: list[Unread], removable: Iterable[int]) -> None:
    """A preview or result of `latest` has exactly the readers that it spares something for."""
    told = {(row["kind"], row["name"]): row["revisions"] for row in named}
    for reader in steady:
        count = sum(map(reader.lacks, removable))
        problem = f"latest is wrong about waiting for {reader.kind} {reader.name}"
        expect(told.get((reader.kind, reader.name), 0), count, problem, "previews")
        world.record.readers[f"{reader.kind} waited for"] += bool(count)


def notifications(world: World) -> dict[tuple[str, str], int]:
    """How often each reader has been reported to have lost something."""
    response = world.request(world.admin, "POST", "/api/v1/notifications/index", {"page.size": 1000})
    counts: dict[tuple[str, str], int] = {}
    for row in expect_status(response, 200).json["data"]["results"]:
        kind, _, problem = row["state"].partition("-")
        if problem == "compacted":
            key = (kind, row[kind].rpartition("/")[2])
            counts[key] = counts.get(key, 0) + row["attempts"]
    return counts


def check_readers(
    world: World, named: list[Any], steady: list[Unread], lost: list[Entry], earlier: dict[tuple[str, str], int]
) -> None:
    """`steady` are the readers that have not moved since before the preview, when there were `earlier` notifications."""
    told = {(row["kind"], row["name"]): row for row in named}
    notified = {key for key, count in notifications(world).items() if count > earlier.get(key, 0)}
    for reader in steady:
        verdicts = {entry.sequence: reader.wants(entry) for entry in lost}
        certain = [sequence for sequence, verdict in verdicts.items() if verdict]
        possible = [sequence for sequence, verdict in verdicts.items() if verdict is not False]
        row, is_notified = told.get((reader.kind, reader.name)), (reader.kind, reader.name) in notified
        detail = f"{reader.kind} {reader.name} at {reader.position} loses {certain}; the preview has {row}"
        if not (max(len(certain), 1) <= row["revisions"] <= len(possible) if row else not certain):
            raise Violation("previews", "a preview is wrong about a reader", detail)
        if not (possible if is_notified else not certain):
            raise Violation("previews", "notifications are wrong about a reader", detail)
        if row:
            world.record.readers[f"{reader.kind} named"] += 1
        elif lost and reader.position < world.model.end:
            world.record.readers["reader not named"] += 1


class Readers:
    """The readers and their notifications before a preview, for the checks after its run."""

    def __init__(self, world: World, policy: str, removable: dict[int, str]) -> None:
        self.world, self.policy, self.removable = world, policy, removable
        self.before, self.notified = unread(world), notifications(world)
        self.due = without_spared(policy, removable, self.before)

    def check(self, preview: Any, waited_for: list[Any] | None, lost: list[Entry]) -> bool:
        """Returns whether the run had to equal its preview: a sink that moves lets `latest` remove more."""
        after = unread(self.world)
        steady = [reader for reader in self.before if reader in after]
        known = {(reader.kind, reader.name) for reader in self.before}
        named = {(row["kind"], row["name"]) for row in preview["readers"] + preview.get("waits_for", [])}
        expect(named - known, set(), "a preview names an unknown reader", "previews")
        check_readers(self.world, preview["readers"], steady, lost, self.notified)
        if not waits(self.policy):
            expect(preview.get("waits_for") or waited_for or [], [], "a policy by age waits", "previews")
            return True
        check_spared(lost, after)
        check_waits(self.world, preview.get("waits_for", []), steady, self.removable)
        if waited_for is not None:
            check_waits(self.world, waited_for, steady, self.removable)
        return self.due == without_spared(self.policy, self.removable, after)
