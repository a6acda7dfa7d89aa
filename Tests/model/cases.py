"""Holds for a case: adding, counting and releasing them. model.py says what they keep."""

from typing import Any

import retention
import times
import values
from model import APPLICATIONS, CaseHold, Model
from violations import Violation, expect, expect_status
from world import World

NAMES: tuple[str, ...] = ("audit", "lawsuit")


def draw(world: World) -> CaseHold:
    """Each condition is there or not. The ends of a period lie at or next to an event."""
    recorded: list[int] = [entry.recorded_at for entry in world.model.log]
    since, until = sorted(world.random.choice(recorded) + world.random.randint(0, 1) for _ in range(2))
    conditions: tuple[Any, ...] = (
        world.random.choice(APPLICATIONS),
        world.random.choice(values.WORDS["script_name"]),
        since,
        max(until, since + 1),
    )
    case = CaseHold(*(condition if world.random.random() < 0.6 else None for condition in conditions))
    starts = [entry.start for entry in world.model.revisions() if entry.start in times.ORDINARY]
    if not starts or world.random.random() < 0.5:
        return case
    first, last = sorted(world.random.choice(starts) + world.random.randint(0, 1) for _ in range(2))
    period = world.random.choice(((first, max(last, first + 1)), (first, None), (None, last)))
    return CaseHold(case.application, case.script_name, None, case.recorded_until, *period)


def hold_case(world: World, case: CaseHold | None = None) -> None:
    """Adds a hold; one that has this name is released first."""
    model: Model = world.model
    name: str = world.random.choice(NAMES)
    if name in model.cases:
        release(world, name)
    case = case or draw(world)
    body: dict[str, Any] = {key: value for key, value in case._asdict().items() if value is not None}
    body |= {key: times.to_text(value) for key, value in body.items() if isinstance(value, int)}
    expect_status(world.change("POST", "/v1/case-holds", body | {"name": name, "reason": "case"}), 200)
    # A scheduled compaction may have removed revisions before it.
    retention.compare_log(world)
    model.cases[name] = case
    check_cases(world)


def release(world: World, name: str) -> None:
    del world.model.cases[name]
    expect_status(world.change("DELETE", f"/v1/case-holds/{name}"), 200)
    world.sync()


def release_case(world: World) -> bool:
    if not (name := values.pick(world, sorted(world.model.cases))):
        return False
    release(world, name)
    return True


def count_covered(world: World, name: str) -> int:
    count: int = 0
    start: int | None = 0
    while start is not None:
        page: Any = world.get(f"/v1/case-holds/{name}?from={start}").json
        count, start = count + page["events"], page["next"]
    return count


def check_cases(world: World) -> None:
    model: Model = world.model
    listed: list[str] = [row["name"] for row in world.get("/v1/case-holds").json["case_holds"]]
    expect(sorted(listed), sorted(model.cases), "a wrong list of case holds")
    for name, case in model.cases.items():
        expected: int = sum(entry.state == "live" and case.covers(entry) for entry in model.revisions())
        expect(count_covered(world, name), expected, "a case hold miscounts what it covers", "truthful")
    check_held_events(world)


def check_held_events(world: World) -> None:
    ids = [name for name in world.model.events if name not in world.model.erased][-200:] or ["unknown"]

    def checked() -> Any:
        response = world.request(world.admin, "POST", "/v1/held-events", {"unique_ids": ids})
        return not expect_status(response, 200).json["unchecked"] and response.json

    held = world.wait(checked, Violation("alive", "the holds of events stay unchecked"))["held"]
    expected = sorted(filter(world.model.is_held, ids))
    expect(sorted(row["unique_id"] for row in held), expected, "a wrong list of held events", "truthful")
