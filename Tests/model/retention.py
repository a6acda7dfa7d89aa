"""Seals, compactions by command and by schedule, holds, and the passing of days."""

import json

import horizon
import losses
import past_runs
import times
import values
from conditions import Query
from model import APPLICATIONS, REMOVAL_ACTION, Entry
from rows import compare_rows, select
from violations import Violation, brief, expect, expect_status
from world import quote

POLICIES = ("latest", "latest:1", "newer-than:1", "newer-than:2", "expire:1", "expire:3")
PERIOD = times.DAY
FINISHED = ("completed", "no-majority", "stopped", "cancelled")


def named_policy(world):
    """The setting overrides the flags."""
    return world.model.retention or world.cluster.settings.schedule


def scheduled_policy(world):
    return None if world.model.is_retention_suspended else named_policy(world)


def expires(policy: str | None) -> bool:
    return policy is not None and policy.startswith("expire:")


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
    """Compares the whole log with the model. Returns the entries that a compaction has newly changed.

    A scheduled compaction comes when it likes, so the model learns of it by reading.
    """
    model, schedule = world.model, scheduled_policy(world)
    settle(world)
    world.sync()
    path = f"/v1/events?resource=all&until={model.end}"
    rows = world.get(path).lines
    present = {row["sequence"] for row in rows}
    states = {entry.sequence: "compacted" for entry in model.revisions() if entry.sequence not in present}
    if expires(policy) or expires(schedule):
        states |= dict.fromkeys(horizon.covered(world.get(f"{path}&include_removed=true").lines), "expired")
    changes = {sequence: state for sequence, state in states.items() if model.log[sequence].state != state}
    if changes:
        accept_changes(world, changes, policy)
    compare_rows(model, rows, *select(model.log, world.admin, Query(), "all"))
    return [model.log[sequence] for sequence in changes]


def allowed_changes(world, policy: str | None) -> set[tuple[int, str]]:
    """What a run under `policy` or the schedule can have done, also if its bound was held back."""
    model, now = world.model, world.clock.latest() + 1
    allowed: set[tuple[int, str]] = set()
    for name, periods in ((policy, {}), (scheduled_policy(world), model.periods)):
        for sequence, state in model.removable(name, now, periods).items() if name else ():
            allowed |= {(sequence, state), (sequence, "compacted")}
        if name and expires(name):
            records: list[int] = model.old_records((REMOVAL_ACTION,), int(name.partition(":")[2]), now)
            allowed |= {(sequence, "expired") for sequence in records}
    return allowed


def accept_changes(world, changes: dict[int, str], policy: str | None) -> None:
    """Takes the new states into the model, if a policy explains them."""
    model = world.model
    allowed: set[tuple[int, str]] = allowed_changes(world, policy)
    held: list[str] = [name for name in model.events if model.is_held(name)]
    for sequence, state in changes.items():
        entry = model.log[sequence]
        if (sequence, state) not in allowed:
            problem: str = "a held revision is gone" if entry.unique_id in held else "a revision is lost"
            raise Violation("retained", problem, f"{entry.state} became {state}: {brief(entry.row)}")
        entry.state, entry.may_have_leaf = state, state == "expired" and entry.owner in model.periods
        entry.was_removed_by_age = any(name and not losses.waits(name) for name in (policy, scheduled_policy(world)))
    for state in sorted(set(changes.values())):
        world.note(f"{state}: {[sequence for sequence, new in changes.items() if new == state]}")
    kinds = {name: {entry.state == "expired" for entry in model.events[name]} for name in model.events}
    expect([name for name in kinds if len(kinds[name]) > 1], [], "an event expires in part", "retained")
    if expired := [entry for name in kinds if True in kinds[name] for entry in model.events[name]]:
        model.index_events()
        passed: set[str] = {name for name in held if model.events[name][0].sequence < expired[-1].sequence}
        world.record.expiries["around a hold"] += bool(passed & model.holds)
        world.record.expiries["around a case hold"] += bool(passed - model.holds)
        world.record.expiries["by schedule"] += not expires(policy)


def check_removed(world, due: dict[int, str], problem: str) -> None:
    world.record.checked.add("retained")
    kept: list[int] = [
        sequence for sequence, state in due.items() if world.model.log[sequence].state != state
    ]
    expect(kept, [], problem, "retained")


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


def compact(world, policy=None):
    model, policy = world.model, policy or world.random.choice(("latest", *POLICIES))
    if policy != "latest":
        # Nodes refuse to compact by age while the log's time is ahead of their clocks.
        world.clock.catch_up()
    await_erasures(world)
    compare_log(world)
    epoch = world.epoch()
    start, live = model.end, model.live()
    readers = losses.Readers(world, policy, model.removable(policy, world.clock.latest() + 1))
    preview = json.loads(world.command("compact", "--policy", policy, "--dry-run", "--json").stdout)
    done = world.command("compact", "--policy", policy, "--wait", "--json", codes=(0, 1))
    if done.returncode == 1:
        # The command was sent again, and met its own run.
        expect(world.epoch() != epoch, True, f"a compaction fails: {brief(done.stdout + done.stderr)}")
        settle(world)
    gone = compare_log(world, policy)
    world.record.checked.add("previews")
    check_removed(world, readers.due, "a compaction keeps what its policy removes")
    if world.epoch() == epoch:
        for state in ("compacted", "expired"):
            count = sum(entry.state == state for entry in gone)
            expect(json.loads(done.stdout)[f"events_{state}"], count, "a compaction miscounts", "truthful")
    lost = [entry for entry in live if entry.state != "live"]
    waited_for = json.loads(done.stdout).get("waited_for", []) if world.epoch() == epoch else None
    if readers.check(preview, waited_for, lost):
        check_preview(preview["events_gone"], gone, "a compaction differs from its dry run")
    past_runs.check_counts(world, start, lost)
    check_status(world)


def check_preview(count: int, changed: list[Entry], problem: str) -> None:
    """A dry run does not foresee which removal records a merge replaces."""
    least: int = sum(entry.row.get("action") != REMOVAL_ACTION for entry in changed)
    if not least <= count <= len(changed):
        raise Violation("previews", problem, f"found {count}, expected {least} to {len(changed)}")


def change_setting(world):
    policy = world.random.choice((None, *POLICIES))
    slugs = world.random.sample(APPLICATIONS, world.random.randint(0, 2)) if policy == "expire:3" else []
    apply_setting(world, policy, {slug: world.random.randint(1, 2) for slug in slugs})


def apply_setting(world, policy: str | None, periods: dict[str, int]) -> None:
    """Sets retention after a preview, or clears it."""
    model = world.model
    world.clock.catch_up()
    await_erasures(world)
    compare_log(world)
    if policy:
        readers = losses.Readers(world, policy, model.removable(policy, world.clock.latest() + 1, periods))
        command: list[str] = ["retention", "set", "--policy", policy]
        for slug in {**model.periods, **periods}:
            command += ["--period", f"{slug}:{periods.get(slug, 'none')}"]
        start, live = model.end, model.live()
        preview = json.loads(world.command(*command, "--json").stdout)
        expect(compare_log(world), [], "the preview of a setting removes revisions", "previews")
        states: list[str] = [entry.state for entry in model.log]
        previous = world.status()["compaction"]["run"]
        world.command(*command, "--confirm")
        # The first run rests for as long as the previous one took.
        world.wait(
            lambda: world.status()["compaction"]["run"] != previous,
            Violation("retained", "a new setting begins no run"),
        )
    else:
        world.command("retention", "clear", "--confirm")
    model.retention, model.periods, model.is_retention_suspended = policy, periods, False
    world.sync()
    compare_log(world)
    if policy:
        check_removed(world, readers.due, "the first run of a setting keeps what its policy removes")
        changed: list[Entry] = [entry for entry, state in zip(model.log, states) if entry.state != state]
        lost = [entry for entry in live if entry.state != "live"]
        if readers.check(preview, None, lost):
            check_preview(preview["events_gone"], changed, "the preview of a setting miscounts")
        past_runs.check_counts(world, start, lost)
    check_status(world)


def hold(world, unique_id=None):
    model, unique_id = world.model, unique_id or values.unique_id(world)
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
    world.sync()
    world.model.released[unique_id] = world.model.end
    return True


def pass_days(world):
    """Moves all clocks, a day at a time, as the schedule would meet them."""
    for _ in range(world.random.randint(1, 3)):
        pass_day(world)


def pass_day(world) -> None:
    schedule: str | None = scheduled_policy(world)
    if expires(schedule):
        # The removal record of an erasure could expire before the model has read it.
        await_erasures(world)
    compare_log(world)
    previous_bound: str | None = settle(world)["retention"]["time_bound"] if schedule else None
    readers = losses.unread(world)
    world.note("25 hours pass")
    world.clock.catch_up()
    world.clock.advance(PERIOD + times.HOUR)
    if schedule:
        check_schedule(world, schedule, previous_bound, readers)


def check_schedule(world, schedule, previous_bound, readers: list[losses.Unread]):
    """`readers` are as they were before the run."""
    world.record.checked.add("retained")
    lost = compare_log(world)
    if losses.waits(schedule):
        losses.check_spared(lost, losses.unread(world))
    moment = world.clock.now() - PERIOD
    if previous_bound and len(world.cluster.nodes) == 1:
        # A single node advances two periods at most, as after the restore of an old backup.
        limit = times.parse(previous_bound) + 2 * PERIOD
        bound = times.parse(settle(world)["retention"]["time_bound"])
        expect(bound <= limit, True, "a scheduled run advances more than two periods", "retained")
        moment = min(moment, limit + int(schedule.split(":")[1]) * times.DAY)
    removable = world.model.removable(schedule, moment, world.model.periods)
    overdue = list(losses.without_spared(schedule, removable, readers))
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
