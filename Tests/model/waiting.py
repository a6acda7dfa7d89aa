"""Runs of `latest` among readers that catch up, or that begin, pause or move back while one is under way."""

import time
from collections.abc import Callable

import deliveries
import losses
import resets
import retention
import sinks
import subscriptions
import tables
import writes
from conditions import Query
from model import REMOVAL_ACTION, Entry
from violations import expect, expect_status
from world import World

POLICIES = ("latest", "latest", "latest:1")
# The records of the commands after which a reader may need earlier revisions.
STARTS = ("subscriptions/create", "subscriptions/reset", "sinks/resume")


def catch_up(world: World) -> None:
    """Lets the readers get all that they can without a long wait."""
    tables.compare_tables(world)
    for subscription in list(world.model.subscriptions.values()):
        page = subscriptions.read_page(world, subscription, 1000)
        if page and "sequence" in page:
            subscriptions.acknowledge(world, subscription, page["sequence"])
    sinks.drain_sinks(world)


def compact_after_reading(world: World, policy: str | None = None) -> None:
    """What a run has spared goes in the next one, once it is read."""
    policy = policy or world.random.choice(POLICIES)
    writes.revise(world)
    retention.compact(world, policy)
    live = world.model.live()
    catch_up(world)
    retention.compact(world, policy)
    world.record.readers["removed once read"] += any(entry.state != "live" for entry in live)


def subscribe(world: World) -> Callable[[], None]:
    subscription = resets.any_subscription(world)
    owner = world.model.credentials[subscription.credential]
    subscriptions.delete(world, subscription)

    def change() -> None:
        body = {"name": subscription.name, "from": 0}
        expect_status(world.change("POST", "/v1/subscriptions", body, owner), 200)
        subscription.query, subscription.position = Query(), 0
        world.model.subscriptions[subscription.name] = subscription

    return change


def reset(world: World) -> Callable[[], None]:
    subscription = resets.any_subscription(world)
    owner = world.model.credentials[subscription.credential]

    def change() -> None:
        start = world.random.randint(0, subscription.position)
        expect_status(resets.send_reset(world, subscription.name, owner, {"from": start}), 200)
        subscription.position = start

    return change


def rewind_and_pause(world: World) -> Callable[[], None]:
    sink = sinks.any_sink(world)

    def change() -> None:
        start = world.random.randint(0, deliveries.listing(world, sink)["next_sequence"])
        sinks.rewind(world, sink, start)
        sinks.change(world, sink, "pause")
        sink.paused = True
        retention.compare_log(world, "latest")
        sinks.excuse_compacted(world, sink, start)

    return change


def removed_after_start(log: list[Entry], lost: list[Entry]) -> list[Entry]:
    """Those of `lost` whose segment has no removal record before the first command that starts a reader."""
    actions = [entry.row.get("action") for entry in log]
    start = next(offset for offset, action in enumerate(actions) if action in STARTS)
    spans = [
        range(span["first"], span["first"] + span["count"])
        for entry in log[:start]
        if entry.row.get("action") == REMOVAL_ACTION
        for span in entry.row["details"]["ranges"]
    ]
    return [entry for entry in lost if not any(entry.sequence in span for span in spans)]


def move_reader_during_run(world: World, prepare: Callable[[World], Callable[[], None]] | None = None) -> None:
    model = world.model
    change = (prepare or world.random.choice((subscribe, reset, rewind_and_pause)))(world)
    for _ in range(3):
        writes.revise(world)
        retention.seal(world)
    catch_up(world)
    retention.await_erasures(world)
    retention.compare_log(world)
    start, live, notified = model.end, model.live(), losses.notifications(world)
    expect_status(world.change("POST", "/v1/compactions", {"policy": "latest"}), 200)
    # The pause only chooses the moment of the change.
    time.sleep(world.random.choice((0, 0, 0.01, 0.03)))
    change()
    retention.compare_log(world, "latest")
    lost = [entry for entry in live if entry.state != "live"]
    losses.check_spared(removed_after_start(model.log[start:], lost), losses.unread(world))
    expect(losses.notifications(world), notified, "latest notifies of a loss", "truthful")
    subscriptions.check_subscriptions(world)
    actions = [entry.row.get("action") for entry in model.log[start:]]
    before_end = actions[: actions.index("compactions/end")] if "compactions/end" in actions else actions
    world.record.readers["moved during a run"] += any(action in STARTS for action in before_end)
