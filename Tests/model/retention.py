"""Seals, compactions by command and by schedule, holds, and the passing of days."""

import json

import times
import values
from conditions import Query
from rows import compare_rows, select
from violations import Violation, brief, expect, expect_status
from world import quote

POLICIES = ("latest", "newer-than:1", "newer-than:2")
PERIOD = times.DAY
FINISHED = ("completed", "no-majority", "stopped")


def named_policy(world):
    """The setting overrides the flags."""
    return world.model.retention or world.cluster.settings.schedule


def scheduled_policy(world):
    return None if world.model.is_retention_suspended else named_policy(world)


def settle(world):
    """Waits until no compaction is under way or due, and every running node has its result.

    Returns the status of that moment.
    """

    def is_settled():
        status = world.status()
        compaction = status["compaction"]
        violation.detail = brief(status, 3000)
        nodes = [node for node in status["nodes"] if node["reachable"]]
        if len(nodes) != len(world.cluster.running_nodes()):
            return False
        if any(node["compaction"]["swapped_through"] < compaction["done_through"] for node in nodes):
            return False
        if compaction["run"] and compaction["run"]["state"] not in FINISHED:
            return False
        if status.get("retention", {}).get("segments_to_record"):
            return False
        if not scheduled_policy(world):
            return status
        next_run = status.get("retention", {}).get("next_run_at")
        return next_run and times.parse(next_run) > world.clock.now() and status

    violation = Violation("retained", "a compaction does not begin, end or reach every node")
    return world.wait(is_settled, violation)


def compare_log(world, policy=None):
    """Compares the whole log with the model. Returns the revisions that a compaction has newly removed.

    A scheduled compaction comes when it likes, so the model learns of it by reading.
    """
    model, schedule = world.model, scheduled_policy(world)
    settle(world)
    world.sync()
    rows = world.get(f"/v1/events?resource=all&until={model.end}").lines
    present = {row["sequence"] for row in rows}
    gone = [entry for entry in model.revisions() if entry.state == "live" and entry.sequence not in present]
    if gone:
        policies = [name for name in (policy, schedule) if name]
        allowed = {
            sequence for name in policies for sequence in model.removable(name, world.clock.latest() + 1)
        }
        for entry in gone:
            if entry.sequence not in allowed:
                problem = (
                    "a held revision is gone" if entry.unique_id in model.holds else "a revision is lost"
                )
                raise Violation("retained", problem, brief(entry.row))
            entry.state = "compacted"
        world.note(f"compacted: {[entry.sequence for entry in gone]}")
    compare_rows(model, rows, *select(model.log, world.admin, Query(), "all"))
    return gone


def seal(world):
    before = world.model.end
    sealed = expect_status(world.change("POST", "/v1/cluster/seal"), 200).json
    # The removal record of a pending erasure may have come in between.
    world.sync()
    expect(before <= sealed["next_sequence"] <= world.model.end, True, "a seal reports a wrong end")


def await_erasures(world):
    def is_done():
        return world.status()["compaction"]["pending_erasures"] == 0

    world.wait(is_done, Violation("erased", "an erasure stays pending"))


def compact(world):
    model, policy = world.model, world.random.choice(("latest", *POLICIES))
    if policy != "latest":
        # Nodes refuse to compact by age while the log's time is ahead of their clocks.
        world.clock.catch_up()
    await_erasures(world)
    compare_log(world)
    epoch = world.epoch()
    due = model.removable(policy, world.clock.latest() + 1)
    preview = json.loads(world.command("compact", "--policy", policy, "--dry-run", "--json").stdout)
    done = world.command("compact", "--policy", policy, "--wait", "--json", codes=(0, 1))
    if done.returncode == 1:
        # The command was sent again, and met its own run.
        expect(world.epoch() != epoch, True, f"a compaction fails: {brief(done.stdout + done.stderr)}")
        settle(world)
    gone = compare_log(world, policy)
    world.record.checked |= {"previews", "retained"}
    kept = [sequence for sequence in due if model.log[sequence].state == "live"]
    expect(kept, [], "a compaction keeps what its policy removes", "retained")
    if world.epoch() == epoch:
        expect(json.loads(done.stdout)["events_compacted"], len(gone), "a compaction miscounts", "truthful")
    expect(preview["events_gone"], len(gone), "a compaction differs from its dry run", "previews")
    check_status(world)


def change_setting(world):
    """Sets retention after a preview, or clears it."""
    model, policy = world.model, world.random.choice((None, *POLICIES))
    world.clock.catch_up()
    await_erasures(world)
    compare_log(world)
    due = []
    if policy:
        due = model.removable(policy, world.clock.latest() + 1)
        preview = json.loads(world.command("retention", "set", "--policy", policy, "--json").stdout)
        expect(compare_log(world), [], "the preview of a setting removes revisions", "previews")
        expect(preview["events_gone"], len(due), "the preview of a setting miscounts", "previews")
        world.command("retention", "set", "--policy", policy, "--confirm")
    else:
        world.command("retention", "clear", "--confirm")
    model.retention, model.is_retention_suspended = policy, False
    world.sync()
    compare_log(world)
    kept = [sequence for sequence in due if model.log[sequence].state == "live"]
    expect(kept, [], "the first run of a setting keeps what its policy removes", "retained")
    check_status(world)


def hold(world):
    model, unique_id = world.model, values.unique_id(world)
    response = world.change("POST", "/v1/holds", {"unique_id": unique_id, "reason": "case"})
    if unique_id in model.erased:
        expect_status(response, 409)
    else:
        # A hold may come before its event.
        expect_status(response, 200)
        # A scheduled compaction may have removed revisions before it.
        compare_log(world)
        model.holds.add(unique_id)


def release_hold(world):
    unique_id = values.pick(world, sorted(world.model.holds))
    if unique_id is None:
        return False
    world.model.holds.remove(unique_id)
    expect_status(world.change("DELETE", f"/v1/holds/{quote(unique_id)}"), 200)
    return True


def pass_days(world):
    """Moves all clocks, a day at a time, as the schedule would meet them."""
    schedule = scheduled_policy(world)
    for _ in range(world.random.randint(1, 3)):
        compare_log(world)
        previous_bound = settle(world)["retention"]["time_bound"] if schedule else None
        world.note("25 hours pass")
        world.clock.catch_up()
        world.clock.advance(PERIOD + times.HOUR)
        if schedule:
            check_schedule(world, schedule, previous_bound)


def check_schedule(world, schedule, previous_bound):
    world.record.checked.add("retained")
    compare_log(world)
    horizon = world.clock.now() - PERIOD
    if previous_bound and len(world.cluster.nodes) == 1:
        # A single node advances two periods at most, as after the restore of an old backup.
        limit = times.parse(previous_bound) + 2 * PERIOD
        bound = times.parse(settle(world)["retention"]["time_bound"])
        expect(bound <= limit, True, "a scheduled run advances more than two periods", "retained")
        horizon = min(horizon, limit + int(schedule.split(":")[1]) * times.DAY)
    overdue = list(world.model.removable(schedule, horizon))
    expect(overdue, [], "revisions outlive the scheduled policy", "retained")
    check_status(world)


def check_status(world):
    """The status names the policy and the oldest event. The model must know of all compactions."""
    world.record.checked.add("truthful")
    live = [entry.sequence for entry in world.model.revisions() if entry.state == "live"]
    expected = (named_policy(world), min(live, default=None))
    violation = Violation("truthful", "`status` is wrong about the policy or the oldest event")

    def agrees():
        retention = world.status().get("retention", {})
        violation.detail = f"{retention}, expected {expected}"
        if "oldest_event" not in retention:
            return False
        return (retention["policy"], (retention["oldest_event"] or {}).get("sequence")) == expected

    world.wait(agrees, violation)
