"""The parameter `as_of`: its drawn values, and where each of them ends the log."""

from typing import Any

import times
import values
from model import Model
from violations import Violation
from world import World

INVALID = ("x", 10**12, "9" * 30, "9000-01-01")


def draw(world: World) -> int | str:
    """Leaves out the last entry's time: a wrong clock may have put it in the future."""
    if values.is_edge(world) or world.model.end < 2:
        return world.random.choice((*INVALID, "", 0, "1999-12-31"))
    entry = values.pick(world, world.model.log[:-1])
    just_before = times.to_text(entry.recorded_at - 1)
    return world.random.choice((entry.sequence + 1, str(entry.sequence), entry.row["recorded_at"], just_before))


def end_of(model: Model, given: dict[str, Any]) -> int | None:
    """The first sequence that the read does not see; None for a read of the present."""
    if "as_of" not in given:
        return None
    if str(given["as_of"]).isdigit():
        return int(given["as_of"]) + 1
    moment = times.parse(given["as_of"])
    return sum(entry.recorded_at <= moment for entry in model.log)


def confirmed_end(model: Model, given: dict[str, Any], response: Any) -> int | None:
    """The end that the response names. It may differ by expired events, which have no time any more."""
    if (end := end_of(model, given)) is None:
        return None
    header = response.header("daybook-as-of")
    told = 0 if header == "none" else int(header) + 1
    if any(entry.state != "expired" for entry in model.log[min(told, end) : max(told, end)]):
        raise Violation("equal", "a wrong `Daybook-As-Of`", f"found {header}, expected {end - 1}")
    return told
