"""Resets of subscriptions, by sequence and by time, and the acknowledgements that they make stale."""

from collections.abc import Callable
from typing import Any

import failures
import gaps
import retention
import subscriptions
import times
import values
import writes
from conditions import Query
from model import Credential, Entry, Model, Reader
from rows import compare_rows, select
from subscriptions import LEASE
from violations import Violation, expect, expect_status
from world import World, target

When = int | str
BEFORE_ALL = "1999-12-31"


def draw_time(world: World) -> str:
    """The time of a record, or a microsecond beside it. A wrong clock may have put some in the future."""
    past = [entry for entry in world.model.log if entry.recorded_at < world.clock.now()]
    if values.is_edge(world) or not past:
        return world.random.choice((BEFORE_ALL, "2001-02", times.to_text(world.clock.now())))
    return str(times.to_text(values.pick(world, past).recorded_at + world.random.choice((-1, 0, 1))))


def first_sequence(model: Model, when: When) -> int:
    if isinstance(when, int):
        return when
    moment = times.parse(when if len(when) > len("2001-02") else f"{when}-01")
    return sum(entry.recorded_at < moment for entry in model.log)


def check_start(model: Model, when: When, told: int) -> None:
    """A time may be resolved otherwise among expired events, which have no time any more."""
    expected = first_sequence(model, when)
    between = model.log[min(told, expected) : max(told, expected)]
    if told != expected and (isinstance(when, int) or any(entry.state != "expired" for entry in between)):
        raise Violation("equal", "a reader starts at a wrong sequence", f"{when}: {told}, not {expected}")


def replay_from_time(world: World) -> None:
    reader, when = world.any_credential(), draw_time(world)
    retention.compare_log(world)
    path = target("/v1/events", {"from": when, "until": world.model.end})
    world.note(f"{reader.name}: GET {path}")
    response = world.get(path, reader)
    if not retention.compare_log(world):
        entries = world.model.log[first_sequence(world.model, when) :]
        compare_rows(world.model, response.lines, *select(entries, reader, Query()))
        if any(entry.state == "expired" for entry in entries):
            is_told = response.header("daybook-expired-before") is not None
            expect(is_told, True, "a replay from a time does not say that events have expired")


def check_count(told: int, entries: list[Entry], reader: Credential, query: Query) -> None:
    required, optional = select([entry for entry in entries if entry.state == "live"], reader, query)
    if not len(required) <= told <= len(required) + len(optional):
        raise Violation("truthful", "a reset miscounts", f"found {told}, expected {required} and {optional}")


def check_figures(model: Model, subscription: Reader, answer: Any) -> None:
    reader, query = model.credentials[subscription.credential], subscription.query
    old, new = answer["previous_sequence"], answer["next_sequence"]
    # A subscription that begins at the end also begins after the record of its creation.
    passed = model.log[min(old, subscription.position) : max(old, subscription.position)]
    revisions = [entry.sequence for entry in passed if entry.content]
    expect(revisions, [], "a reset names a wrong previous position", "truthful")
    check_count(answer["read_again"], model.log[new:old], reader, query)
    check_count(answer["skipped"], model.log[old:new], reader, query)
    causes = {entry.state for entry in model.log[min(old, new) :] if reader.reaches(entry)}
    causes |= {"expired" for entry in model.expired() if entry.sequence >= min(old, new)}
    gaps.compare(answer["may_lack"], gaps.lost_states(model.log[new:old], reader, query, False), causes)


def send_reset(world: World, name: str, owner: Credential, body: dict[str, Any]) -> Any:
    """As the owner, or as an administrator who names the application."""
    path = f"/v1/subscriptions/{name}/reset"
    if world.random.random() < 0.5:
        return world.change("POST", path, body, owner)
    return world.change("POST", target(path, {"application": owner.application}), body)


def reset(world: World, subscription: Reader, when: When, is_dry_run: bool = False) -> None:
    model, owner = world.model, world.model.credentials[subscription.credential]
    retention.await_erasures(world)
    retention.compare_log(world)
    end, epoch = model.end, world.epoch()
    response = send_reset(world, subscription.name, owner, {"from": when, "dry_run": is_dry_run})
    answer = expect_status(response, 200).json
    is_undisturbed = not retention.compare_log(world) and world.epoch() == epoch
    check_start(model, when, answer["next_sequence"])
    records = [entry for entry in model.log[end:] if entry.row.get("action") == "subscriptions/reset"]
    if is_undisturbed:
        check_figures(model, subscription, answer)
        expect(len(records), int(not is_dry_run), "a reset has a wrong number of records", "truthful")
    if not is_dry_run:
        is_back = answer["next_sequence"] < subscription.position
        world.record.readers["reset back" if is_back else "reset forward"] += 1
        world.record.readers["reset by time"] += isinstance(when, str)
        subscription.position = answer["next_sequence"]


def draw_when(world: World, subscription: Reader) -> When:
    if world.random.random() < 0.4:
        return draw_time(world)
    back, forward = (0, subscription.position), (subscription.position, world.model.end)
    return world.random.choice((0, world.random.randint(*back), world.random.randint(*forward)))


def any_subscription(world: World) -> Reader:
    while not world.model.subscriptions:
        subscriptions.create_subscription(world)
    subscription: Reader = values.pick(world, world.model.subscriptions.values())
    return subscription


def preview_reset(world: World) -> None:
    """A dry run and a refused reset move nothing, which the next page shows."""
    subscription = any_subscription(world)
    reset(world, subscription, draw_when(world, subscription), is_dry_run=True)
    owner = world.model.credentials[subscription.credential]
    refused = world.random.choice((10**12, -1, "soon", times.to_text(world.clock.latest() + times.DAY)))
    expect_status(send_reset(world, subscription.name, owner, {"from": refused}), 400)
    subscriptions.read_page(world, subscription, 1000)


def acknowledge_stale(world: World, subscription: Reader, page: Any, has_generation: bool) -> None:
    body = {"sequence": page["sequence"], "lease": LEASE}
    body |= {"generation": page["generation"]} if has_generation else {}
    owner = world.model.credentials[subscription.credential]
    response = world.change("POST", f"/v1/subscriptions/{subscription.name}/acknowledge", body, owner)
    expected = (409, "subscription-reset" if has_generation else "subscription-in-use")
    found = (response.status, response.json.get("title"))
    expect(found, expected, "an acknowledgement from before a reset is not refused", "delivered")
    world.record.readers["stale generation" if has_generation else "acknowledged before the next page"] += 1


def reset_while_reading(
    world: World, subscription: Reader, when: When, disturb: Callable[[World], Any] | None = None
) -> None:
    """The reader has a page when the reset comes, and acknowledges it before and after its next one."""
    if not (page := subscriptions.read_page(world, subscription, 1000)):
        return
    reset(world, subscription, when)
    if disturb:
        disturb(world)
    for has_generation in world.random.sample((False, True), 2) if "sequence" in page else ():
        acknowledge_stale(world, subscription, page, has_generation)
    if not (following := subscriptions.read_page(world, subscription, 1000)):
        return
    is_same = following["generation"] == page["generation"]
    expect(is_same, False, "a reset keeps the generation", "delivered")
    if "sequence" in page:
        acknowledge_stale(world, subscription, page, has_generation=True)
        subscriptions.read_page(world, subscription, 1000)


def reset_subscription(world: World) -> None:
    subscription = any_subscription(world)
    writes.post(world)
    disturb = world.random.choice((None, None, failures.replace_leader))
    reset_while_reading(world, subscription, draw_when(world, subscription), disturb)


def reset_table(world: World, when: When | None = None) -> None:
    """Moves the table's subscription back. The table stays, and takes the rows again."""
    table, model = world.tables.subscription, world.model

    def send(start: When, is_dry_run: bool = False) -> Any:
        return send_reset(world, table.name, table.reader, {"from": start, "dry_run": is_dry_run})

    retention.compare_log(world)
    position = expect_status(send(0, is_dry_run=True), 200).json["previous_sequence"]
    if position < model.end:
        expect_status(send(world.random.randint(position + 1, model.end)), 400)
    if when is None:
        # A time passes the expired records with which a log begins, and that could be a move forward.
        earliest = BEFORE_ALL if model.live()[0].sequence <= position else 0
        when = world.random.choice((0, earliest, world.random.randint(0, position)))
    answer = expect_status(send(when), 200).json
    world.sync()
    check_start(model, when, answer["next_sequence"])
    table.position = min(table.position, answer["next_sequence"])
    table.count("reset")
