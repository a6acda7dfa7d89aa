"""Replays and followed streams."""

import contextlib
import json

import drawn_queries
import gaps
import horizon
import values
import writes
from conditions import CONDITIONS, QUERY_TIME, Query
from rows import compare_rows, select, select_with_removed
from support import wire
from violations import Violation, expect, expect_status
from world import target


class Stream:
    """A followed stream, which has no end to wait for."""

    def __init__(self, world, reader, path):
        self.world = world
        self.headers: dict[str, str] = {}
        self.connection = wire.Connection(world.port, world.timeout)
        self.connection.send(wire.request_bytes("GET", path, headers=wire.bearer(reader.token)))

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.connection.close()
        if kind is TimeoutError:
            self.world.cluster.check_alive()
            raise Violation("alive", "a followed stream stalls")

    def status(self):
        status, headers = self.connection.head()
        self.headers = dict(headers)
        return status

    def rows_through(self, last):
        text, rows = b"", []
        while not rows or rows[-1]["sequence"] < last:
            chunk = self.connection.chunk()
            if not chunk:
                break
            *lines, text = (text + chunk).split(b"\n")
            rows += [unwrap(json.loads(line)) for line in lines if line]
        return [row for row in rows if row["sequence"] <= last]


def unwrap(row):
    if "specversion" not in row:
        return row
    expect(row["id"], str(row["data"]["sequence"]), "a CloudEvent has a wrong id")
    return row["data"]


def consistency_is_invalid(world, given):
    return "after" in given and (given.get("stale", False) or given["after"] >= world.model.end)


def resource_is_denied(read):
    return read.given.get("resource") in ("administration", "all") and read.reader.application is not None


def members(read):
    """Those that the rows have; None for all. An administrator's search for an erasure lists only ids."""
    if "purpose" in read.given and read.reader.application is None:
        return ("unique_id", "erased", "sequence", "revision", "recorded_at", "leaf_hash")
    return None


def expected_rows(model, read, query: Query) -> tuple[list[int], list[int], tuple[set[int], set[int]]]:
    """The sequences that a replay must and may have, and the same for its expired ones."""
    given: dict = read.given
    entries: list = model.log[given.get("from", 0) : given.get("until")]
    selector = select_with_removed if given.get("include_removed") else select
    resource: str = given.get("resource", "audit_events_fmp")
    ranges = horizon.bounds(entries if given.get("include_removed") else [], read.reader, query, resource)
    return (*selector(entries, read.reader, query, resource), ranges)


def without_removals(model, read, rows: list[dict]) -> list[dict]:
    """Checks that the rows about removals name nothing readable, and returns the others."""
    if not read.given.get("removals"):
        return rows
    ranges = [span for row in rows if "removal" in row for span in row["removal"]["sequences"]]
    for first, last in ranges:
        named = [entry for entry in model.log[first : last + 1] if entry.content and read.reader.reaches(entry)]
        expect([entry.sequence for entry in named if entry.state == "live"], [], "a removal names a live row")
        expect(bool(named) or read.reader.reaches_all, True, "a removal is beyond the reader's reach")
    return [row for row in rows if not row.keys() & {"removal", "restart"}]


def refusals_of_removals(world, given: dict) -> list[int]:
    if not given.get("removals"):
        return []
    is_invalid = given.get("resource") in ("administration", "all") or "purpose" in given or given.get("stale")
    # On a restored log, a reader that continues has to name the log.
    last_start = 0 if len(world.log_names) > 1 else world.model.end
    return [400] * bool(is_invalid) + [409] * (given.get("from", 0) > last_start)


def check_replay(world, read):
    given, model = read.given, world.model
    query = Query.of_replay(given)
    invalid = not query.is_valid or consistency_is_invalid(world, given)
    invalid |= "purpose" in given and given.get("resource") in ("administration", "all")
    # Any other replay ignores an empty condition.
    invalid |= "purpose" in given and "" in map(read.drawn.get, (*CONDITIONS, "q", "search.term"))
    denied = resource_is_denied(read) or query.is_beyond(read.reader)
    if refusals := read.refusals(invalid=invalid, denied=denied) + refusals_of_removals(world, given):
        if given.get("follow"):
            # A removal record that the model lacks can make `after` valid, and that stream never ends.
            with contextlib.suppress(OSError, wire.Closed), Stream(world, read.reader, read.message()[1]) as stream:
                if (status := stream.status()) != 503:
                    expect(status in refusals, True, "an invalid stream is not refused")
                    return
        expect_status(read.send(world), *refusals)
        return
    if given.get("follow") and given.get("until", model.end + 1) > model.end:
        check_followed(world, read, query)
        return
    response = expect_status(read.send(world), 200)
    query = query.at(response.header(QUERY_TIME), given)
    required, optional, ranges = expected_rows(model, read, query)
    newest = given.get("newest")
    rows, start = [unwrap(row) for row in response.lines], given.get("from", 0)
    # `newest` counts the rows about removals only together with `include_removed`.
    events = without_removals(model, read, rows)
    rows = rows if given.get("include_removed") else events
    if newest is not None and len(rows) >= newest:
        expect(len(rows), newest, "a replay has more rows than `newest`")
        start = rows[0]["sequence"] if rows else model.end
        required = [sequence for sequence in required if sequence >= start]
    gaps.check_replay(model, read, query, response, start)
    rows = horizon.check_ranges(events, {sequence for sequence in ranges[0] if sequence >= start}, ranges[1])
    compare_rows(model, rows, required, optional, members(read), read.given.get("fields"))
    drawn_queries.count_use(world, "replay", query, len(required))
    told = horizon.from_headers(response)
    horizon.check(model, told, query, given.get("from", 0) if told else start, given.get("until"))


def check_followed(world, read, query):
    def attempt():
        try:
            with Stream(world, read.reader, read.message()[1]) as stream:
                status = stream.status()
                if status == 503:
                    return False
                expect(status, 200, "a followed stream is refused")
                fixed: Query = query.at(stream.headers.get(QUERY_TIME), read.given)
                required, optional, ranges = expected_rows(world.model, read, fixed)
                if (newest := read.given.get("newest")) is not None:
                    counts_removals = read.given.get("removals") and read.given.get("include_removed")
                    has_other_rows = optional or ranges[1] or counts_removals
                    required = required[-newest:] if newest and not has_other_rows else []
                rows = stream.rows_through(required[-1]) if required else []
        except (OSError, wire.Closed):
            return False
        passed = {sequence for sequence in ranges[0] if required and sequence < required[-1]}
        rows = horizon.check_ranges(without_removals(world.model, read, rows), passed, ranges[1])
        compare_rows(world.model, rows, required, optional, members(read), read.given.get("fields"))
        return True

    world.wait(attempt, Violation("alive", "a request keeps failing"))


def follow(world):
    """Posts events while a stream is open."""
    reader, start = world.any_credential(), world.model.end
    drawn = {"from": start, "follow": True, "host_name": values.choice(world, ("", "fms01"))}
    if world.random.random() < 0.6:
        drawn["q"] = drawn_queries.draw(world, may_be_relative=True)
    path = target("/v1/events", drawn)
    world.note(f"{reader.name}: GET {path}")
    epoch = world.epoch()
    try:
        with Stream(world, reader, path) as stream:
            status = stream.status()
            writes.bulk_post(world)
            if status == 503:
                return
            expect(status, 200, "a followed stream is refused")
            query = Query.of_replay({name: value for name, value in drawn.items() if value})
            query = query.at(stream.headers.get(QUERY_TIME), drawn)
            required, _ = select(world.model.log[start:], reader, query)
            if required:
                compare_rows(world.model, stream.rows_through(required[-1]), required)
                drawn_queries.count_use(world, "followed stream", query, len(required))
    except (ConnectionError, wire.Closed) as error:
        if world.epoch() == epoch:
            raise Violation("alive", "a followed stream breaks", repr(error)) from None
