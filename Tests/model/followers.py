"""Several followed streams at once, with a revocation, an erasure and a new leader while they are open."""

import json
from collections.abc import Callable
from typing import Any

import drawn_queries
import erasure
import failures
import query_text
import values
import writes
from conditions import Query
from expressions import Field, Or, asks_for_other
from model import APPLICATIONS, Credential
from replays import unwrap
from rows import compare_rows, select
from support import wire
from violations import Violation, brief, expect, expect_status
from world import World, target

# Every drawn filter accepts this event, so that it shows where a stream has nothing more.
MARK = {"host_name": "fms01", "script_name": "Müller Straße", "start_time": "2026-10-24T21:00:00Z"}
# Only those events have this file.
MARK_FILE: str = "f"
FILTERS: tuple[dict[str, Any], ...] = (
    {},
    {},
    {"host_name": "fms01"},
    {"not_host_name": "fms02"},
    {"search.term": "STRASSE"},
    {"running": True},
    {"outcome": "running"},
)


class Follower:
    """A client that continues after its last row whenever its stream breaks."""

    def __init__(self, world: World, reader: Credential, start: int) -> None:
        self.world, self.reader = world, reader
        self.parameters = world.random.choice(FILTERS) | world.random.choice(
            ({}, {}, {"format": "cloudevents"}, {"stale": True})
        )
        if world.random.random() < 0.5:
            tree: Or = Or((drawn_queries.draw_tree(world), Field("file_name", (MARK_FILE,))))
            if reader.reaches_all or not asks_for_other(tree, reader.application):
                self.parameters["q"] = query_text.write(tree, world.random)
        self.is_sse = world.random.random() < 0.4
        self.position = start
        self.connection: wire.Connection | None = None
        self.text = b""
        world.note(f"{reader.name} follows from {start}: {self.parameters}{' as SSE' * self.is_sse}")

    def connect(self) -> bool:
        path = target("/v1/events", self.parameters | {"from": self.position, "follow": True})
        headers = [*wire.bearer(self.reader.token), ("Accept", "text/event-stream" if self.is_sse else None)]
        self.connection, self.text = wire.Connection(self.world.port, self.world.timeout), b""
        self.connection.send(wire.request_bytes("GET", path, headers=headers))
        status = self.connection.head()[0]
        if status == 503:
            self.close()
        else:
            expect(status, 200, "a followed stream is refused")
        return bool(status == 200)

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def next_row(self) -> Any:
        assert self.connection
        while True:
            while b"\n" not in self.text:
                chunk = self.connection.chunk()
                expect(bool(chunk), True, "a followed stream ends")
                self.text += chunk
            line, self.text = self.text.split(b"\n", 1)
            if (line := line.removeprefix(b"data: ")).startswith(b"{"):
                return unwrap(json.loads(line))

    def check(self, may_break: Callable[[], bool]) -> None:
        """Reads as far as the model's log goes, and compares."""
        model, rows = self.world.model, []
        query: Query = Query.of_replay(self.parameters)
        required, optional = select(model.log[self.position :], self.reader, query)

        def attempt() -> bool:
            try:
                if not self.connection and not self.connect():
                    return False
                while self.position <= required[-1]:
                    rows.append(self.next_row())
                    self.position = max(self.position, rows[-1]["sequence"] + 1)
            except TimeoutError:
                raise Violation("alive", "a followed stream stalls", brief(self.parameters)) from None
            except (OSError, wire.Closed) as error:
                self.close()
                if not may_break():
                    raise Violation("alive", "a followed stream breaks", repr(error)) from None
                return False
            return True

        self.world.wait(attempt, Violation("alive", "a request keeps failing"))
        compare_rows(model, rows, required, optional)
        marks: int = sum(row.get("file_name") == MARK_FILE for row in rows)
        drawn_queries.count_use(self.world, "followed stream", query, len(required) - marks)

    def check_ended(self) -> None:
        """Its token is revoked, and it has had all rows from before that."""
        try:
            row = self.connection and self.next_row()
        except TimeoutError:
            raise Violation("alive", "a revoked token's stream stays open") from None
        except (OSError, wire.Closed):
            return
        expect(row, None, "a revoked token gets a row")


def create_reader(world: World) -> Credential:
    token, application = None, world.random.choice(APPLICATIONS)
    while not token:
        # A repeated response leaves out the secret.
        response = world.request(world.admin, "POST", "/api/v1/tokens/create", {"application": application})
        token = expect_status(response, 200).json["data"].get("token")
    world.sync()
    return Credential("short-lived", token, application, False)


def post_marks(world: World) -> None:
    events = [
        MARK | {"unique_id": values.new_id(world), "file_name": MARK_FILE, "application": slug}
        for slug in APPLICATIONS
    ]
    writes.post_many(world, world.admin, events)


def erase_some(world: World) -> None:
    erasure.erase(world)
    world.sync()


def change_leader(world: World) -> None:
    world.start_processes()
    failures.stop(world, failures.leader(world))
    world.start_processes()


def follow_together(world: World) -> None:
    """Each disturbance comes while all streams are open and have had every row."""
    world.start_processes()
    start = world.model.end
    revoked = Follower(world, create_reader(world), start)
    followers = [revoked, *(Follower(world, world.any_credential(), start) for _ in range(5))]

    def revoke(world: World) -> None:
        expect_status(world.change("POST", "/api/v1/tokens/revoke", {"id": revoked.reader.id}), 200)
        followers.remove(revoked)
        post_marks(world)
        revoked.check_ended()

    try:
        for disturb in (post_marks, *world.random.sample((revoke, erase_some, change_leader), 3)):
            epoch = world.epoch()
            disturb(world)
            if disturb is erase_some:
                # It catches up alone, past what was erased, and then waits with the others.
                followers.append(Follower(world, world.any_credential(), start))
            writes.bulk_post(world)
            post_marks(world)
            for follower in followers:
                follower.check(lambda: disturb is change_leader or world.epoch() != epoch)  # noqa: B023
    finally:
        for follower in (revoked, *followers):
            follower.close()
