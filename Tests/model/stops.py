"""Compactions that are stopped at any moment, also around a change of leader."""

import time
from collections.abc import Callable
from typing import Any

import failures
import past_runs
import retention
import writes
from violations import brief, expect, expect_status
from world import World

# A stopped expiry may leave an event half expired, which the model cannot hold. The simulator covers that.
POLICIES = ("latest", "latest", "newer-than:1")
Disturbance = Callable[[World], Any] | None


def order_and_stop(
    world: World, policy: str, seconds: float, before: Disturbance = None, after: Disturbance = None
) -> bool:
    """Whether the stop came in time. `before` and `after` happen around it."""
    model = world.model
    world.clock.catch_up()
    retention.await_erasures(world)
    retention.compare_log(world)
    start, live = model.end, model.live()
    expect_status(world.change("POST", "/v1/compactions", {"policy": policy}), 200)
    # The pause only chooses the moment of the stop.
    time.sleep(seconds)
    if before:
        before(world)
    response = expect_status(world.change("POST", "/v1/compactions/stop"), 200, 409)
    if after:
        after(world)
    retention.compare_log(world, policy)
    lost = [entry for entry in live if entry.state != "live"]
    run = past_runs.check_counts(world, start, lost)[-1]
    if response.status == 409:
        expect(response.json["title"], "no-compaction", "a stop is refused for another reason")
        return False
    told = (response.json["state"], response.json["revisions_removed"])
    expect(told, ("cancelled", run["revisions_removed"]), f"a stop is wrong about {brief(run)}", "truthful")
    expect(run["result"], "cancelled", "a stopped run has another result", "truthful")
    world.record.readers["run stopped"] += 1
    return True


def stop_compaction(world: World) -> None:
    draw = world.random.choice
    for _ in range(3):
        writes.revise(world)
        retention.seal(world)
    before, after = draw(((None, None), (failures.replace_leader, None), (None, failures.replace_leader)))
    order_and_stop(world, draw(POLICIES), draw((0, 0, 0.01, 0.03, 0.1)), before, after)


def check_past_runs(world: World) -> None:
    retention.compare_log(world)
    end, runs = world.model.end, past_runs.listed(world)
    # A scheduled run may have come in between.
    if not retention.compare_log(world) and world.model.end == end:
        past_runs.check_list(world, runs)
