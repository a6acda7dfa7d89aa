"""Draws values: mostly from the model and their neighbours, sometimes from the edges."""

import conditions
import drawn_notes
import times
from model import APPLICATIONS
from outcome_rules import OUTCOMES

EDGE_RATE = 0.12
COMPOSED, DECOMPOSED = "\u00fc", "u\u0308"
WORDS = {
    "script_name": ("Import", "import", "Nightly export", "Müller Straße"),
    "host_name": ("fms01", "fms02", "FMS01.example"),
    "file_name": ("Orders.fmp12", "Zürich, old.fmp12", "=Sums; -old.fmp12"),
    "updated_in": ("client", "server"),
    "application": APPLICATIONS,
}
LIMITS = {
    "unique_id": 255,
    "script_name": 1024,
    "host_name": 255,
    "file_name": 1024,
    "updated_in": 255,
    "application": 64,
}
# Hours before European clocks go back.
USUAL_START = times.parse("2026-10-24T21:00:00Z")
# Hours before other changes: Europe's in spring, Lord Howe's by half an hour in both directions, Santiago's
# at midnight, and that of New York and Havana, on the last day of a week and the first of a month.
OTHER_STARTS: tuple[int, ...] = tuple(
    times.parse(f"2026-{hour}:00:00Z")
    for hour in ("03-28T21", "04-04T11", "10-03T11", "09-06T00", "10-31T22")
)
EDGE_TIMES = (times.FIRST, times.LAST, 0, -1)


def is_edge(world):
    return world.random.random() < EDGE_RATE


def pick(world, items):
    """Any item, and recent ones more often; None if there is none."""
    items = list(items)
    if world.random.random() < 0.4:
        items = items[-3:]
    return world.random.choice(items) if items else None


def secret(unique_id):
    """A text that is in the notes of this event and in nothing else."""
    return ("hidden" if unique_id.endswith(DECOMPOSED) else "secret") + unique_id[:10].replace("-", "")


def new_id(world):
    """Now and then the id of an existing event in another Unicode spelling, which is another id."""
    known = {**dict.fromkeys(world.model.erased), **world.model.events}
    twins = [name.replace(COMPOSED, DECOMPOSED) for name in known if name.endswith(COMPOSED)]
    twins = [name for name in twins if name not in known]
    if twins and world.random.random() < 0.1:
        return world.random.choice(twins)
    name = f"run-{world.next_number('event'):05}-"
    if is_edge(world):
        return name + world.random.choice(("x" * (255 - len(name)), "ü/ +%?#", "a:b"))
    return name + (COMPOSED if world.random.random() < 0.1 else "a")


def content(world, unique_id):
    random = world.random
    event = {"unique_id": unique_id}
    for name in ("script_name", "host_name", "file_name", "updated_in"):
        if name != "updated_in" or random.random() < 0.5:
            event[name] = "x" * LIMITS[name] if random.random() < 0.02 else random.choice(WORDS[name])
    start = random.choice(OTHER_STARTS) if random.random() < 0.35 else USUAL_START
    start += random.randrange(20) * 30 * times.MINUTE + random.choice((0, 0, 0, -1, 90 * times.SECOND))
    if random.random() < 0.05:
        start = random.choice(EDGE_TIMES)
    event["start_time"] = times.to_text(start)
    if random.random() < 0.6:
        seconds = random.choice((0, 0, 0.25, 1, 1.5, 60, 3600, 10**12 if is_edge(world) else 2))
        if random.random() < 0.3:
            seconds = 10 ** random.uniform(-3, 6)
        elif start in times.ORDINARY and random.random() < 0.05:
            seconds = -0.25
        event["stop_time"] = times.to_text(min(start + int(seconds * times.SECOND), times.LAST))
    if random.random() < 0.85:
        event["notes"] = [secret(unique_id), *drawn_notes.draw(random)]
        if random.random() < 0.1:
            # A few of these fill a small segment.
            event["notes"].append("." * random.choice((3_000, 20_000)))
    return event


def unique_id(world):
    """An id that was posted at some time, or else an unknown one."""
    return expired_id(world) or pick(world, world.model.events) or "unknown"


def expired_id(world) -> str | None:
    """Now and then an id that has expired. It may have been posted again since."""
    if world.random.random() < 0.15:
        return pick(world, (entry.unique_id for entry in world.model.expired() if entry.content))
    return None


def id_to_revise(world):
    """Erased ids stay closed, even if a restore has cut their events off."""
    known = {**dict.fromkeys(world.model.erased), **world.model.events}
    return expired_id(world) or pick(world, known) or new_id(world)


def text(world, name):
    if is_edge(world):
        return world.random.choice(("", "unknown", "x" * LIMITS[name], "x" * (LIMITS[name] + 1)))
    return unique_id(world) if name == "unique_id" else world.random.choice(WORDS[name])


def integer(world, usual, *limits):
    if is_edge(world):
        return world.random.choice((-1, 0, 1, *limits, *(limit + 1 for limit in limits)))
    return world.random.choice(usual)


def sequence(world, *limits):
    end = world.model.end
    return integer(world, [pick(world, range(end + 1))], end, *limits)


def moment(world, name):
    if is_edge(world):
        return world.random.choice((*map(times.to_text, EDGE_TIMES), "", "2026-10-25", "10000-01-01", "x"))
    if name.startswith("recorded"):
        known = [entry.recorded_at for entry in world.model.log]
    else:
        known = [entry.start for entry in world.model.revisions()]
    near = (pick(world, known) or 0) + world.random.choice((-1, 0, 0, 1))
    return times.to_text(min(max(near, times.FIRST), times.LAST))


def term(world):
    if is_edge(world):
        return world.random.choice(("", "x" * 1024, "x" * 1025, "STRASSE", "Zu", "u\u0308", '"rows": 1200'))
    name = world.random.choice((*WORDS, "unique_id", "notes"))
    whole = world.random.choice(("error", "ok", "rows")) if name == "notes" else text(world, name)[:40]
    start = world.random.randrange(len(whole) // 2 + 1)
    part = whole[start : start + world.random.randint(2, 12)]
    return part.upper() if world.random.random() < 0.3 else part


def condition(world, name):
    if name in conditions.FLAGS:
        return world.random.random() < 0.8
    if name in conditions.TIMES:
        return moment(world, name)
    if name in conditions.DURATIONS:
        return integer(world, (0, 1, 2, 59, 60, 3600), conditions.LONGEST_DURATION)
    if name == "outcome":
        return choice(world, OUTCOMES)
    return text(world, name.removeprefix("not_"))


def filters(world):
    count = world.random.choice((0, 16, 17) if is_edge(world) else (1, 1, 2, 2, 2, 3))
    names = world.random.choices((*conditions.CONDITIONS, "until"), k=count)
    drawn = []
    for name in names:
        value = condition(world, "until_time" if name == "until" else name)
        drawn.append(name if name in conditions.FLAGS else f"{name}:{value}")
    return drawn


def choice(world, names):
    return world.random.choice(("", "unknown") if is_edge(world) else names)


def some(world, names):
    if is_edge(world):
        return world.random.choice(([], ["unknown"], names[0], list(names)))
    return world.random.sample(names, world.random.randint(1, 2))
