"""Three tables of one application's events, kept from a followed stream, a subscription and a webhook.

They last for the whole run, and never look at the model. The subscription is read only when the tables are
compared, so it also meets revisions that came and went while it was away.
"""

import json
from typing import Any, NamedTuple

import deliveries
import reads
import retention
import saved_answers
import sinks
import writes
from model import APPLICATIONS, CONTENT, Credential
from subscriptions import LEASE
from support import wire
from violations import Violation, brief, expect, expect_status
from world import World, target

SUBSCRIPTION, SINK = "table", "table-hook"
COLUMNS = (*CONTENT, "sequence", "revision", "application", "outcome")


class Table:
    source: str

    def __init__(self, world: World, application: str) -> None:
        self.world, self.application = world, application
        self.rows: dict[str, Any] = {}
        self.position = 0
        # The logs from which it was filled: one more each time it is told to start again.
        self.logs = [world.log_names[-1]]

    @property
    def reader(self) -> Credential:
        return self.world.model.credentials[self.application]

    def count(self, event: str) -> None:
        self.world.record.tables[f"{self.source}: {event}"] += 1

    def apply(self, row: Any) -> None:
        if row["sequence"] < self.position:
            # A webhook may get a row twice.
            return
        self.position = row["sequence"] + 1
        if "removal" in row:
            for unique_id, kept in list(self.rows.items()):
                if any(first <= kept["sequence"] <= last for first, last in row["removal"]["sequences"]):
                    del self.rows[unique_id]
                    self.count(row["removal"]["reason"])
        elif row.get("current") is False:
            self.count("late start")
        elif not row.get("erased"):
            self.rows[row["unique_id"]] = row

    def clear(self) -> None:
        self.world.note(f"the table of the {self.source} starts again")
        self.rows, self.position = {}, 0
        self.logs.append(self.world.log_names[-1])
        self.count("restart")


class StreamTable(Table):
    source = "stream"

    def __init__(self, world: World, application: str) -> None:
        super().__init__(world, application)
        self.connection: wire.Connection | None = None
        self.text = b""
        world.resources.callback(self.close)

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection, self.text = None, b""

    def connect(self) -> None:
        path = target("/v1/events", {"from": self.position, "follow": True, "removals": True})
        headers = [*wire.bearer(self.reader.token), ("Daybook-Log", self.logs[-1])]
        self.connection = wire.Connection(self.world.port, self.world.timeout)
        self.connection.send(wire.request_bytes("GET", path, headers=headers))
        status = self.connection.head()[0]
        if status == 409:
            self.clear()
        if status in (409, 503):
            self.close()
        else:
            expect(status, 200, "a followed stream is refused")

    def read(self, last: Any) -> None:
        try:
            if not self.connection:
                self.connect()
            while self.connection and last["unique_id"] not in self.rows:
                self.read_chunk(self.connection.chunk())
        except TimeoutError:
            raise Violation("alive", "a followed stream stalls", f"at {self.position}") from None
        except (OSError, wire.Closed):
            self.close()

    def read_chunk(self, chunk: bytes) -> None:
        *lines, self.text = (self.text + chunk).split(b"\n")
        for row in map(json.loads, filter(None, lines)):
            if "restart" in row:
                self.clear()
                self.close()
                return
            self.apply(row)
        if not chunk:
            self.close()


class SubscriptionTable(Table):
    source = "subscription"
    name = SUBSCRIPTION
    path = f"/v1/subscriptions/{SUBSCRIPTION}"

    def __init__(self, world: World, application: str) -> None:
        super().__init__(world, application)
        body = {"name": SUBSCRIPTION, "from": 0, "removals": True}
        expect_status(self.world.change("POST", "/v1/subscriptions", body, self.reader), 200)

    def read(self, last: Any) -> None:
        world = self.world
        page = world.get(target(f"{self.path}/events", {"lease": LEASE, "limit": 1000}), self.reader).json
        for row in page["events"]:
            if "restart" in row:
                expect(row["sequence"], page["sequence"], "a restart row does not end its page", "copied")
                expect(len(page["events"]), 1, "a restart row shares its page", "copied")
                self.clear()
                # The second is what a reader sends whose response was lost.
                self.acknowledge(page, 200, 409)
                self.acknowledge(page, 409)
                return
            self.apply(row)
        if "sequence" in page:
            self.acknowledge(page, 200)

    def acknowledge(self, page: Any, *statuses: int) -> None:
        body = {"sequence": page["sequence"], "lease": LEASE, "generation": page["generation"]}
        expect_status(self.world.change("POST", f"{self.path}/acknowledge", body, self.reader), *statuses)


class WebhookTable(Table):
    """Only administrators create sinks, so a filter limits this one to the application."""

    source = "webhook"

    def __init__(self, world: World, application: str) -> None:
        super().__init__(world, application)
        self.delivery_count = 0
        self.resumed_in = world.log_names[-1]
        (world.cluster.secrets / SINK).write_text(f"127.0.0.1\n{sinks.SECRET}\n")
        body = {"name": SINK, "kind": "webhook", "address": world.receiver.address(f"/{SINK}"), "from": 0}
        body |= {"removals": True, "filters": [f"application:{application}"]}
        expect_status(world.change("POST", "/v1/sinks", body | {"batch": world.random.random() < 0.5}), 200)

    def read(self, last: Any) -> None:
        world = self.world
        is_paused = (SINK, "paused") in [(row["name"], row["state"]) for row in world.get("/v1/sinks").json["sinks"]]
        is_restored = self.resumed_in != world.log_names[-1]
        expect(is_paused, is_restored, "a copy is paused by each restore, and by nothing else", "copied")
        if is_paused:
            expect_status(world.change("POST", f"/v1/sinks/{SINK}/resume"), 200)
            self.resumed_in = world.log_names[-1]
        for delivery in world.receiver.deliveries(f"/{SINK}")[self.delivery_count :]:
            self.delivery_count += 1
            if "restart" not in delivery.row:
                self.apply(delivery.row)
            elif self.position or self.logs[-1] != self.resumed_in:
                self.clear()


class Tables(NamedTuple):
    application: str
    stream: StreamTable
    subscription: SubscriptionTable
    webhook: WebhookTable


def create_tables(world: World) -> None:
    slug = world.random.choice(APPLICATIONS)
    world.tables = Tables(slug, *(kind(world, slug) for kind in (StreamTable, SubscriptionTable, WebhookTable)))
    world.sync()


def compare_table(world: World, table: Any, last: Any, searched: list[Any]) -> None:
    def has_last_row() -> bool:
        table.read(last)
        return last["unique_id"] in table.rows

    stalled = Violation("copied", f"the {table.source} does not bring a new event")
    world.wait(has_last_row, stalled, seconds=deliveries.LEASE_SECONDS + world.timeout)
    expect(table.logs[-1], world.log_names[-1], f"the {table.source} hides a restore", "copied")
    expect(len(set(table.logs)), len(table.logs), f"the {table.source} starts again needlessly", "copied")
    found, expected = (
        {row["sequence"]: [row.get(name) for name in COLUMNS] for row in rows}
        for rows in (table.rows.values(), searched)
    )
    if found != expected:
        differing = sorted(each for each in {*found, *expected} if found.get(each) != expected.get(each))
        detail = f"sequences {brief(differing)}, of which it has {brief([each for each in differing if each in found])}"
        raise Violation("copied", f"the table of the {table.source} differs from the search", detail)
    table.count("equal")


def compare_tables(world: World, awaits_lease: bool = False) -> None:
    """Lets removals settle, and posts an event that shows when a table has had all rows."""
    slug, *kept = world.tables
    reader = world.model.credentials[slug]
    retention.await_erasures(world)
    retention.compare_log(world)
    event = wire.event(f"run-{world.next_number('event'):05}-mark")
    writes.post_one(world, reader, event)
    search = reads.Read(world.routes[saved_answers.SEARCH], reader, {"view": "full", "page.size": 1000})
    searched, _ = saved_answers.ask(world, search)
    current = [entry.sequence for entry in world.model.newest() if entry.owner == slug]
    expect([row["sequence"] for row in searched], current, "a search has other rows than the model")
    world.record.checked.add("copied")
    for table in kept:
        if awaits_lease or table is not world.tables.webhook or not sinks.may_have_lost_lease(world):
            compare_table(world, table, event, searched)
    world.sync()


def compare_all_tables(world: World) -> None:
    compare_tables(world, awaits_lease=True)
