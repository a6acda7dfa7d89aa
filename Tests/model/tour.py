"""A fixed series of operations that takes the tables and the saved answers through every kind of removal."""

from collections.abc import Callable
from typing import Any

import backups
import cases
import expiry
import failures
import resets
import retention
import saved_answers
import sinks
import stops
import subscriptions
import tables
import times
import values
import waiting
import writes
from model import APPLICATIONS, CaseHold, Entry
from violations import Violation, expect, expect_status
from world import World

# No drawn run starts on this day.
HELD_START = times.parse("2025-03-10T08:00:00Z")


def post_run(world: World, start: int = values.USUAL_START, slug: str | None = None) -> Entry:
    """Posts a finished run, by default for the application of the tables."""
    span = {"start_time": times.to_text(start), "stop_time": times.to_text(start + times.MINUTE)}
    writer = world.model.credentials[slug or world.tables.application]
    return writes.post_one(world, writer, values.content(world, values.new_id(world)) | span)[0]


def post_known_runs(world: World, *starts: int) -> list[Entry]:
    """Posts runs between those of the other application, and lets tables and saved answers see them."""
    runs = []
    for start in starts:
        runs.append(post_run(world, start))
        post_run(world, slug=other_application(world))
    tables.compare_all_tables(world)
    saved_answers.save_answers(world)
    return runs


def other_application(world: World) -> str:
    return next(slug for slug in APPLICATIONS if slug != world.tables.application)


def revise(world: World, run: Entry, slug: str | None = None) -> None:
    event = run.content | {"updated_in": "correction", "application": slug or run.owner}
    writes.post_one(world, world.admin, event)


def erase(world: World, run: Entry) -> None:
    expect_status(world.change("POST", "/v1/erasures", {"unique_id": run.unique_id, "reason": "request"}), 200)
    world.model.erase(run.unique_id)


def expect_states(runs: list[Entry], *states: str) -> None:
    expect(tuple(run.state for run in runs), states, "the tour's runs are in other states", "retained")


def start_late_and_revise(world: World) -> None:
    archived, recent, revised, foreign, reopened = post_known_runs(world, *[values.USUAL_START] * 5)
    writes.start_late(world, recent)
    revise(world, revised)
    retention.seal(world)
    saved_answers.save_answers(world)
    writes.start_late(world, archived)
    revise(world, foreign, other_application(world))
    writes.start_late(world, reopened, expected_revision=1)


def compact_superseded(world: World) -> None:
    """A subscription and a paused sink have read nothing, then catch up, and then move during runs."""
    subscriptions.create_subscription(world, {"from": 0})
    sinks.create_sink(world, {"from": world.model.end})
    sinks.pause_or_resume_sink(world)
    revise(world, post_run(world, slug=other_application(world)))
    revise(world, post_run(world))
    waiting.compact_after_reading(world, "latest")
    for prepare in (waiting.subscribe, waiting.reset, waiting.rewind_and_pause):
        waiting.move_reader_during_run(world, prepare)


def reset_and_stop(world: World) -> None:
    """The leader dies after a reset, and after a stop."""
    subscription = resets.any_subscription(world)
    resets.reset_while_reading(world, subscription, world.model.end)
    for slug in APPLICATIONS:
        revise(world, post_run(world, slug=slug))
    halfway = world.model.log[world.model.end // 2].row["recorded_at"]
    resets.reset_while_reading(world, subscription, halfway, failures.replace_leader)
    world.wait(
        lambda: stops.order_and_stop(world, "latest", 0, after=failures.replace_leader),
        Violation("alive", "no stop comes in time"),
    )
    resets.reset_table(world)


def erase_unseen_revision(world: World) -> None:
    """The subscription has a first revision, and the event is erased before it gets the second."""
    plain, revised = post_known_runs(world, *[values.USUAL_START] * 2)
    revise(world, revised)
    retention.compact(world, "latest")
    erase(world, plain)
    erase(world, revised)


def fail_over(world: World) -> None:
    """The leader dies right after an erasure, and its successor meets a late start."""
    erased, stopped = post_known_runs(world, *[values.USUAL_START] * 2)
    leader = failures.leader(world)
    erase(world, erased)
    failures.stop(world, leader)
    if not world.cluster.running_nodes():
        world.start_processes()
    writes.start_late(world, stopped)
    world.start_processes()


def remove_around_holds(world: World, remove: Callable[[], Any], state: str) -> None:
    """Of five old runs, two are held and one gets a late start. Another has a revision that is old too."""
    runs = post_known_runs(world, HELD_START - 1, HELD_START, HELD_START + 1, *[values.USUAL_START] * 2)
    cases.hold_case(world, CaseHold(None, None, None, None, HELD_START, HELD_START + 1))
    retention.hold(world, runs[3].unique_id)
    revise(world, runs[2])
    retention.pass_day(world)
    expiry.await_log_time(world)
    writes.start_late(world, runs[4])
    remove()
    expect_states(runs, state, "live", state, "live", "live")
    # The next removal takes these events from between those that are gone.
    retention.release_hold(world)
    cases.release_case(world)


def compact_by_age(world: World) -> None:
    remove_around_holds(world, lambda: retention.compact(world, "newer-than:1"), "compacted")


def expire_application(world: World) -> None:
    def run_once() -> None:
        retention.apply_setting(world, "expire:3", {world.tables.application: 1})
        retention.apply_setting(world, None, {})

    remove_around_holds(world, run_once, "expired")


def expire_all(world: World) -> None:
    remove_around_holds(world, lambda: retention.compact(world, expiry.POLICY), "expired")
    resets.reset_table(world)


def restore_earlier_state(world: World) -> None:
    source = backups.back_up(world, "plain")
    post_known_runs(world, values.USUAL_START)
    backups.restore_from_backup(world, False, source)
    # The table has yet to read that it must start again.
    resets.reset_table(world, 0)
    stops.check_past_runs(world)


# Each operation, and how the saved answers are asked for after it. The tables are compared after each.
STEPS = {
    start_late_and_revise: saved_answers.ask_by_columns_and_scan,
    compact_superseded: saved_answers.ask_again,
    erase_unseen_revision: saved_answers.ask_again,
    fail_over: saved_answers.ask_by_columns_and_scan,
    reset_and_stop: saved_answers.ask_again,
    compact_by_age: saved_answers.ask_again,
    expire_application: saved_answers.ask_again,
    expire_all: saved_answers.ask_by_columns_and_scan,
    restore_earlier_state: saved_answers.ask_again,
}
