"""Holds for a case: adding, counting and releasing them. model.py says what they keep."""

from typing import Any

import retention
import times
import values
from model import APPLICATIONS, CaseHold, Model
from violations import expect, expect_status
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
    return CaseHold(*(condition if world.random.random() < 0.6 else None for condition in conditions))


def hold_case(world: World, case: CaseHold | None = None) -> None:
    """Adds a hold; one that has this name is released first."""
    model: Model = world.model
    name: str = world.random.choice(NAMES)
    if name in model.cases:
        release(world, name)
    case = case or draw(world)
    body: dict[str, Any] = {key: value for key, value in case._asdict().items() if value is not None}
    body |= {key: times.to_text(value) for key, value in body.items() if key.startswith("recorded")}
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
