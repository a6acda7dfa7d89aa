"""The readers that a preview names, against those that the run then deprives of unread revisions."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from conditions import Query
from model import REMOVAL_ACTION, Credential, Entry
from violations import Violation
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

    def wants(self, entry: Entry) -> bool | None:
        """None if the model cannot tell. A dry run does not foresee the merges of removal records."""
        if entry.sequence < self.position and not any(entry.sequence in span for span in self.skipped):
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


def check_readers(
    world: World, named: list[Any], before: list[Unread], after: list[Unread], lost: list[Entry]
) -> None:
    """`before` and `after` enclose the preview. A sink that has moved in between is left out."""
    told = {(row["kind"], row["name"]): row for row in named}
    if unknown := told.keys() - {(reader.kind, reader.name) for reader in before}:
        raise Violation("previews", "a preview names an unknown reader", str(unknown))
    for reader in (reader for reader in before if reader in after):
        verdicts = {entry.sequence: reader.wants(entry) for entry in lost}
        certain = [sequence for sequence, verdict in verdicts.items() if verdict]
        possible = [sequence for sequence, verdict in verdicts.items() if verdict is not False]
        row = told.get((reader.kind, reader.name))
        if not (max(len(certain), 1) <= row["revisions"] <= len(possible) if row else not certain):
            detail = (
                f"{reader.kind} {reader.name} at {reader.position} loses {certain}; the preview has {row}"
            )
            raise Violation("previews", "a preview is wrong about a reader", detail)
        if row:
            world.record.readers[f"{reader.kind} named"] += 1
        elif lost and reader.position < world.model.end:
            world.record.readers["reader not named"] += 1
