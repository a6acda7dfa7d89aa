"""Operations that make events expire, and the search for their bytes."""

import json
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import cases
import erasure
import failures
import proofs
import retention
import times
import values
import writes
from model import APPLICATIONS, CaseHold, Entry, Model
from violations import Violation, expect, expect_status
from world import World

POLICY: str = "expire:1"


def age_events(world: World) -> None:
    """Posts events and lets a day pass. Some of the old ones are held, erased or revised by then."""
    writes.bulk_post(world)
    # The bulk post may have been refused, and the operations need an event that expires.
    for slug in APPLICATIONS:
        writes.post_one(world, world.admin, writes.new_event(world, world.admin) | {"application": slug})
    spared: list[str] = list(world.model.events)[-len(APPLICATIONS) :]
    for name, case in list(world.model.cases.items()):
        if any(case.covers(world.model.events[unique_id][0]) for unique_id in spared):
            cases.release(world, name)
    others: list[str] = [name for name in world.model.events if name not in spared]
    if unique_id := values.pick(world, others):
        retention.hold(world, unique_id)
    if entry := values.pick(world, (world.model.events[name][-1] for name in others if name != unique_id)):
        cases.hold_case(world, CaseHold(entry.owner, None, entry.recorded_at, entry.recorded_at + 1))
    retention.pass_day(world)
    await_log_time(world)
    for unique_id in world.random.sample(others, min(len(others), 2)):
        writes.post_one(
            world, world.admin, writes.addressed(world, world.admin, values.content(world, unique_id))
        )


def await_log_time(world: World) -> None:
    """A leader keeps to the old time until it has compared its clock with those of its peers."""

    def is_current() -> bool:
        (entry,) = writes.post_one(world, world.admin, writes.new_event(world, world.admin))
        return bool(entry.recorded_at > world.clock.now() - times.HOUR)

    world.wait(is_current, Violation("alive", "the log's time does not follow the clocks"))


def stop_scheduled_expiry(world: World) -> None:
    if retention.expires(retention.scheduled_policy(world)):
        retention.apply_setting(world, "latest", {})


def check_aftermath(world: World) -> None:
    """An expired event has no proof and can be posted again. Its neighbours keep their proofs."""
    model: Model = world.model
    entry: Entry | None = values.pick(world, (entry for entry in model.expired() if entry.content))
    assert entry, "age_events leaves an event that expires"
    proofs.check_proof(world, entry.sequence)
    survivors: list[Entry] = [other for other in model.log if other.state != "expired"]
    proofs.check_proof(world, min(survivors, key=lambda other: abs(other.sequence - entry.sequence)).sequence)
    cases.check_cases(world)
    await_files(world)
    writes.post_one(world, world.admin, writes.addressed(world, world.admin, entry.content))


def expire(world: World) -> None:
    stop_scheduled_expiry(world)
    age_events(world)
    retention.compact(world, POLICY)
    world.record.expiries["by command"] += 1
    check_aftermath(world)


def expire_application(world: World) -> None:
    """The schedule meets events that are past their application's period only."""
    slug: str = world.random.choice(APPLICATIONS)
    retention.apply_setting(world, "expire:3", {slug: 1})
    start: int = world.model.end
    age_events(world)
    retention.pass_day(world)
    owners: set[str | None] = {
        entry.owner for entry in world.model.expired() if entry.content and entry.sequence >= start
    }
    expect(owners, {slug}, "an application's period removes other events", "retained")
    world.record.expiries["by an application's period"] += 1
    check_aftermath(world)


def kill_during_expiry(world: World) -> None:
    """An erasure is pending when the run is ordered, and the leader dies before it ends."""
    world.start_processes()
    stop_scheduled_expiry(world)
    age_events(world)
    name: str = failures.leader(world)
    # It has a recent revision, so that the events for `check_aftermath` stay.
    unique_id: str = world.model.revisions()[-1].unique_id
    if not world.model.is_held(unique_id):
        expect_status(
            world.change("POST", "/v1/erasures", {"unique_id": unique_id, "reason": "request"}), 200
        )
        world.model.erase(unique_id)
    due: dict[int, str] = world.model.removable(POLICY, world.clock.latest() + 1)
    expect_status(world.change("POST", "/v1/compactions", {"policy": POLICY}), 200)
    # The pause only chooses the moment of the crash.
    time.sleep(world.random.choice((0, 0.01, 0.03, 0.1, 0.3)))
    failures.stop(world, name)
    world.start_processes()
    retention.await_erasures(world)
    retention.compare_log(world, POLICY)
    retention.check_removed(world, due, "an interrupted expiry keeps what its policy removes")
    world.record.expiries["across a crash"] += 1
    check_aftermath(world)


def texts(model: Model) -> list[str]:
    """The ids and notes that no file may have. Administrative events and readers keep what they quote."""
    ids: set[str] = {entry.unique_id for entry in model.expired() if entry.content} - set(model.events)
    rows: list[Any] = [entry.row for entry in model.log if entry.state == "live" and not entry.content]
    readers: list[Any] = [reader.query for reader in (*model.sinks.values(), *model.subscriptions.values())]
    # The release of a hold names the id until the cluster's bound has passed it.
    passed: int = max((entry.sequence for entry in model.expired() if not entry.may_have_leaf), default=-1)
    held: list[str] = [*model.holds, *(name for name, end in model.released.items() if end > passed)]
    quotations: str = json.dumps([rows, readers, held], ensure_ascii=False)
    return [text for text in (*sorted(ids), *map(values.secret, sorted(ids))) if text not in quotations]


def leftovers(world: World, directories: Sequence[Path]) -> list[Violation]:
    world.record.checked.add("expired")
    found: list[str] = erasure.find_texts(world, directories, texts(world.model))
    return [Violation("expired", "an expired event is still in a file", detail) for detail in found]


def await_files(world: World) -> None:
    """Nodes rewrite their index after the run has ended, and one that was away catches up first."""
    nodes: list[str] = world.cluster.running_nodes()
    state: tuple[Any, ...] = (world.cluster.directory, nodes, len(world.model.expired()))
    if not world.model.expired() or state == world.searched_for_expired:
        return
    violation: Violation = Violation("expired", "an expired event is still in a file")

    def are_clean() -> bool:
        found: list[Violation] = leftovers(world, [world.cluster.data(name) for name in nodes])
        violation.detail = "\n".join(each.detail for each in found[:5])
        return not found

    world.wait(are_clean, violation)
    world.searched_for_expired = state
