"""Seeded histories of FileMaker and cron jobs: healthy ones, and ones with a planted problem.

What is true of a history follows from how it was made. This file shares nothing with the detection or
with the samples of `daybook demo`, and must not be tuned to their output. Times are Unix seconds.
"""

from __future__ import annotations

import itertools
import math
import random
import statistics
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from zoneinfo import ZoneInfo

MINUTE, HOUR, DAY = 60, 3600, 86400
PROBLEMS = ("failing", "overdue", "hung", "slower")
WEEKDAYS = (0, 1, 2, 3, 4)
FAILURE_NOTES: tuple[object, ...] = (
    {"outcome": "failed", "error": 301, "message": "Record is in use"},
    {"exit_code": 2},
    {"last_error": 802},
    {"status": "error"},
    "Import failed: the file is missing",
    "Fehler 401",
)
HARMLESS_NOTES: tuple[object, ...] = (
    None,
    None,
    {"outcome": "ok"},
    {"exit_code": 0},
    "Finished with no errors",
    "Last error: 0",
)
# Schedule: (how often it is chosen, days of history). Frequent jobs are rare and short, to save time.
SCHEDULES: dict[str, tuple[float, int]] = {
    "daily": (12, 56),
    "daily in the changing hour": (5, 56),
    "weekdays": (10, 56),
    "six days": (2, 56),
    "some weekdays": (3, 63),
    "twice a day": (3, 45),
    "weekly": (5, 91),
    "every few days": (2, 70),
    "daily by UTC": (3, 56),
    "every few hours": (2, 42),
    "fixed interval": (1.5, 42),
    "office hours": (3, 42),
    "hourly": (0.7, 21),
    "every few minutes": (0.4, 4),
    "monthly": (3, 330),
    "weekdays by UTC": (1, 56),
    "pause between runs": (1, 28),
    "people": (8, 56),
    "morning habit": (2, 56),
}
# The detection does not promise to know when these are due.
UNPREDICTABLE = ("monthly", "weekdays by UTC", "pause between runs", "people", "morning habit")
FREQUENT = ("hourly", "every few minutes", "office hours", "pause between runs", "fixed interval")
DAILY = ("daily", "daily in the changing hour", "weekdays", "six days", "daily by UTC")
REGULAR = tuple(name for name in SCHEDULES if name not in UNPREDICTABLE)
WITH_BASELINE = (*DAILY, "some weekdays", "twice a day", "every few hours", "office hours", "people")


@dataclass
class Run:
    due: float
    start: float
    seconds: float
    host: str = "fms-01"
    failed: bool = False

    @property
    def stop(self) -> float:
        return self.start + self.seconds


@dataclass
class History:
    """One script as it stands at `now`. A run whose stop is after `now` is open."""

    zone: ZoneInfo
    now: float
    schedule: str
    variant: str
    problem: str | None
    jitter: float
    usual_seconds: float
    runs: list[Run] = field(default_factory=list)
    # Problems that follow from the planted one, and so are right whether reported or not.
    consequences: tuple[str, ...] = ()
    has_stop_times: bool = True

    def finished(self) -> list[Run]:
        return [run for run in self.runs if run.stop <= self.now]

    def between(self, first_days_ago: float, last_days_ago: float) -> list[Run]:
        first, last = self.now - first_days_ago * DAY, self.now - last_days_ago * DAY
        return [run for run in self.runs if first <= run.start < last]

    def is_slower(self, factor: float, seconds: float) -> bool:
        """Compares the medians of the last 7 days and of the 4 weeks before."""
        recent = [run.seconds for run in self.between(7, 0) if run.stop <= self.now]
        before = [run.seconds for run in self.between(35, 7) if run.stop <= self.now]
        if len(recent) < 3 or len(before) < 3:
            return False
        new, old = statistics.median(recent), statistics.median(before)
        return new >= factor * old and new >= old + seconds

    def events(self, name: str, application: str, rng: random.Random) -> Iterator[dict[str, object]]:
        failure, success = rng.choice(FAILURE_NOTES), rng.choice(HARMLESS_NOTES)
        for number, run in enumerate(self.runs):
            event: dict[str, object] = {
                "unique_id": f"{name}-{number}",
                "application": application,
                "script_name": name,
                "file_name": "Office.fmp12",
                "host_name": run.host,
                "start_time": time_text(run.start),
            }
            if run.stop <= self.now:
                if self.has_stop_times:
                    event["stop_time"] = time_text(run.stop)
                note = failure if run.failed else success if self.has_stop_times else {"outcome": "ok"}
                if note is not None:
                    event["notes"] = [note]
            yield event


def time_text(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


# Due times


def wall_time(day: date, minute: int, zone: ZoneInfo, like_cron: bool) -> float:
    """Cron runs a skipped time at the gap's end and a doubled one first. Others take the later hour."""
    wanted = datetime(day.year, day.month, day.day, minute // 60, minute % 60, tzinfo=zone)
    earlier, later = sorted(wanted.replace(fold=fold).timestamp() for fold in (0, 1))
    if earlier == later or not like_cron:
        return later
    is_skipped = datetime.fromtimestamp(later, zone).hour != wanted.hour
    return later - wanted.minute * MINUTE if is_skipped else earlier


def calendar_plan(
    schedule: str, anchor: datetime, rng: random.Random
) -> tuple[Callable[[date], bool], list[int]]:
    """The days and the minutes of the day. Most schedules are due at `anchor` if its day is one of theirs."""
    minute = anchor.hour * 60 + anchor.minute
    minutes, weekdays = [minute], tuple(range(7))
    if schedule == "every few days":
        step = rng.choice((2, 3, 5))
        return lambda day: (day - anchor.date()).days % step == 0, minutes
    if schedule == "monthly":
        return rng.choice(
            (
                lambda day: day.day == 1,
                lambda day: day.day == 15,
                lambda day: (day + timedelta(days=1)).day == 1,
                lambda day: day.weekday() == 0 and day.day <= 7,
            )
        ), minutes
    if schedule == "daily in the changing hour":
        minutes = [rng.choice((60, 90, 120, 135, 150, 150, 180))]
    elif schedule in ("weekdays", "weekdays by UTC"):
        weekdays = WEEKDAYS
    elif schedule == "six days":
        weekdays = (*WEEKDAYS, 5)
    elif schedule == "some weekdays":
        weekdays = rng.choice(((0, 2, 4), (1, 3), (5, 6), (1, 2, 3, 4, 5), (6, 0, 1, 2, 3)))
    elif schedule == "weekly":
        weekdays = (rng.choice((anchor.weekday(), rng.randrange(7))),)
    elif schedule == "twice a day":
        minutes = [minute, (minute + rng.choice((300, 450, 720))) % 1440]
    elif schedule == "every few hours":
        step = rng.choice((240, 360, 480))
        minutes = list(range(minute % step, 1440, step))
    elif schedule == "office hours":
        weekdays = rng.choice((WEEKDAYS, WEEKDAYS, (*WEEKDAYS, 5), weekdays))
        minutes = list(range(rng.randint(7, 9) * 60, rng.randint(16, 19) * 60, rng.choice((30, 60, 60, 120))))
    return lambda day: day.weekday() in weekdays, sorted(minutes)


def starts_by_people(schedule: str, days: list[date], zone: ZoneInfo, rng: random.Random) -> list[float]:
    rate = rng.choice((0.2, 0.6, 1.5, 4))
    starts: list[float] = []
    for day in days:
        morning = wall_time(day, 8 * 60, zone, True)
        if schedule == "morning habit":
            if day.weekday() < 5 and rng.random() < 0.7:
                starts.append(morning + rng.lognormvariate(math.log(HOUR), 0.7))
            continue
        offset = 0.0
        while (offset := offset + rng.expovariate(rate if day.weekday() < 5 else rate / 15)) < 1:
            starts.append(morning + offset * 10 * HOUR)
            while rng.random() < 0.2:
                starts.append(starts[-1] + rng.uniform(30, 600))
    return starts


def due_times(history: History, anchor: float, rng: random.Random) -> list[float]:
    schedule, now = history.schedule, history.now
    length = SCHEDULES[schedule][1]
    zone = ZoneInfo("UTC") if schedule.endswith("by UTC") else history.zone
    today = datetime.fromtimestamp(now, zone).date()
    days = [today - timedelta(days=back) for back in range(length, -1, -1)]
    steps = {"hourly": (60,), "every few minutes": (5, 10, 15), "fixed interval": (150, 300, 420, 720)}
    if schedule in steps:
        step = rng.choice(steps[schedule]) * MINUTE
        dues = [anchor + step * n for n in range(-length * DAY // step, DAY // step + 1)]
    elif schedule == "pause between runs":
        pause, dues = rng.choice((2, 3, 6)) * HOUR, [now - length * DAY]
        while dues[-1] < now:
            dues.append(dues[-1] + pause + history.usual_seconds * rng.uniform(0.7, 1.4))
    elif schedule in ("people", "morning habit"):
        dues = starts_by_people(schedule, days, zone, rng)
    else:
        is_due, minutes = calendar_plan(schedule, datetime.fromtimestamp(anchor, zone), rng)
        like_cron = rng.random() < 0.6
        dues = [wall_time(day, minute, zone, like_cron) for day in days if is_due(day) for minute in minutes]
    return sorted({due for due in dues if due <= now})


def fill(history: History, rng: random.Random, anchor: float | None = None, host: str = "fms-01") -> None:
    """Adds ordinary runs. Half of the schedules were due just now, where mistakes are most likely."""
    if anchor is None:
        anchor = history.now - rng.uniform(0, rng.choice((20 * MINUTE, 3 * HOUR, DAY, DAY)))
    spread = rng.choice((0.03, 0.1, 0.2))
    for due in due_times(history, anchor // 300 * 300, rng):
        seconds = history.usual_seconds * rng.lognormvariate(0, spread)
        history.runs.append(Run(due, due + rng.uniform(0, history.jitter), seconds, host))
    settle(history)


def settle(history: History) -> None:
    history.runs = sorted((run for run in history.runs if run.start <= history.now), key=lambda r: r.start)


def scale(runs: list[Run], factor: float) -> None:
    for run in runs:
        run.seconds *= factor


def add_hosts(history: History, rng: random.Random) -> None:
    for number in range(2, rng.randint(2, 3) + 1):
        fill(history, rng, host=f"fms-{number:02}")


def add_manual_runs(history: History, rng: random.Random) -> None:
    for _ in range(max(1, min(6, len(history.runs) // 10))):
        start = rng.uniform(history.runs[0].start, history.now)
        history.runs.append(Run(start, start, history.usual_seconds))
    settle(history)


# Healthy look-alikes


def vary_durations(history: History, rng: random.Random) -> None:
    variant = history.variant
    if variant == "wide durations":
        spread = rng.uniform(0.4, 0.9)
        for run in history.runs:
            run.seconds *= rng.lognormvariate(0, spread)
    elif variant == "two-humped durations":
        share = rng.choice((0.1, 0.2, 0.35, 0.5, 0.8))
        scale([run for run in history.runs if rng.random() < share], rng.uniform(4, 15))
    elif variant == "long run once a week":
        long_day, zone = rng.randrange(7), history.zone
        scale([r for r in history.runs if datetime.fromtimestamp(r.due, zone).weekday() == long_day], 8)
    elif variant == "one slow run":
        scale(history.finished()[-1:], rng.uniform(2, 2.5))
    elif variant == "slowdown that is over":
        scale(history.between(rng.uniform(14, 20), 9), rng.uniform(3, 8))
    elif variant == "got faster":
        scale(history.between(999, rng.uniform(3, 20)), rng.uniform(2, 6))
    elif variant == "slightly slower":
        scale(history.between(8, 0), rng.uniform(1.1, 1.4))
    elif variant == "slower by a few seconds":
        scale(history.runs, 0.8 / history.usual_seconds)
        scale(history.between(8, 0), rng.uniform(3, 6))


def vary_runs(history: History, rng: random.Random) -> None:
    variant, runs, now = history.variant, history.runs, history.now
    if variant == "old failures":
        for run in history.finished()[:-3]:
            run.failed = rng.random() < 0.15
    elif variant == "failure, then a good retry":
        last = history.finished()[-1]
        start = last.stop + rng.uniform(MINUTE, 20 * MINUTE)
        if start + history.usual_seconds < now:
            last.failed = True
            runs.append(Run(start, start, history.usual_seconds))
    elif variant == "outage that is over":
        end = len(runs) - rng.randint(2, max(2, len(runs) // 2))
        del runs[max(1, end - rng.randint(1, max(1, len(runs) // 8))) : end]
    elif variant == "young":
        history.runs = rng.choice((runs[-rng.randint(1, 7) :], history.between(rng.uniform(2, 14), 0)))
    elif variant == "rescheduled":
        shift = rng.choice((-5, -2, -0.5, 1, 3)) * HOUR
        for run in history.between(999, rng.uniform(10, 25)):
            run.start += shift
    elif variant == "several hosts":
        add_hosts(history, rng)
    elif variant == "any host of a pool":
        for run in runs:
            run.host = rng.choice(("worker-1", "worker-2", "worker-3"))
    elif variant == "also started by hand":
        add_manual_runs(history, rng)
    elif variant == "no longer needed":
        history.runs = history.between(999, rng.uniform(7, 30))
    elif variant == "lost stop, while later runs finish":
        last = history.finished()[-1].start
        for run in [run for run in runs if last - run.start > DAY][-1:]:
            run.seconds = math.inf
    elif variant == "no stop times":
        history.has_stop_times = False


# Variant: (how often it is chosen, its schedules).
EVERY = tuple(SCHEDULES)
HEALTHY: dict[str, tuple[float, tuple[str, ...]]] = {
    "plain": (12, EVERY),
    "long and running now": (3, DAILY),
    "wide durations": (2, EVERY),
    "two-humped durations": (2, EVERY),
    "long run once a week": (1, DAILY),
    "one slow run": (1, EVERY),
    "slowdown that is over": (1, WITH_BASELINE),
    "got faster": (1, WITH_BASELINE),
    "slightly slower": (1, WITH_BASELINE),
    "slower by a few seconds": (1, WITH_BASELINE),
    "old failures": (2, EVERY),
    "failure, then a good retry": (1, DAILY),
    "outage that is over": (2, REGULAR),
    "young": (3, EVERY),
    "rescheduled": (1, DAILY),
    "several hosts": (2, (*DAILY, "weekly", "people")),
    "any host of a pool": (1, (*DAILY, "every few hours", "people")),
    "also started by hand": (2, REGULAR),
    "no longer needed": (0.5, ("people",)),
    "no stop times": (0.5, EVERY),
    "lost stop, while later runs finish": (1, EVERY),
}


def make_healthy(history: History, rng: random.Random) -> bool:
    anchor = None
    if history.variant == "long and running now":
        history.usual_seconds = rng.uniform(0.5, 5) * HOUR
        anchor = history.now - history.usual_seconds * rng.uniform(0.3, 0.95)
    fill(history, rng, anchor)
    if len(history.finished()) < 4:
        return False
    vary_durations(history, rng)
    vary_runs(history, rng)
    settle(history)
    return bool(history.runs) and (anchor is None or history.runs[-1].stop > history.now)


# Planted problems. Each function says whether the history has its problem beyond doubt.


def plant_failing(history: History, rng: random.Random) -> bool:
    if history.variant == "on all hosts":
        add_hosts(history, rng)
    finished = history.finished()
    count = {"last run": 1, "since the first run": len(finished)}.get(history.variant, rng.randint(3, 8))
    for run in finished[-count:]:
        run.failed = True
    scale(finished[-count:], rng.choice((1, 0.05)))
    if history.variant == "while the next run is open":
        start = history.now - min(history.usual_seconds / 2, MINUTE)
        history.runs.append(Run(start, start, 2 * MINUTE))
    return bool(finished) and max(finished, key=lambda run: run.stop).failed


def plant_overdue(history: History, rng: random.Random) -> bool:
    now, zone = history.now, history.zone
    gaps = [b.due - a.due for a, b in itertools.pairwise(history.runs)] or [0]

    def is_clearly_late(due: float) -> bool:
        offsets = {datetime.fromtimestamp(due + shift, zone).utcoffset() for shift in (-2 * HOUR, 2 * HOUR)}
        grace = min(max(statistics.median(gaps) / 12, 5 * MINUTE), 2 * HOUR)
        return now - due > grace + 5 * MINUTE + 3 * history.jitter + HOUR * (len(offsets) - 1)

    late = [run.due for run in history.runs if is_clearly_late(run.due)]
    if history.variant == "dead for days":
        since = now - rng.uniform(2, 14) * DAY
        late = [due for due in late if due > since][:1]
    if not late:
        return False
    history.runs = [run for run in history.runs if run.due < late[-1]]
    if len(history.runs) < 10:
        return False
    if history.variant == "on one of several hosts":
        add_hosts(history, rng)
    elif history.variant == "after an earlier miss":
        del history.runs[-rng.randint(15, 25)]
    elif history.variant == "after runs by hand":
        add_manual_runs(history, rng)
        history.runs = [run for run in history.runs if run.start < late[-1] - 6 * HOUR]
    return True


def plant_hung(history: History, rng: random.Random) -> bool:
    if history.variant == "on one of several hosts":
        add_hosts(history, rng)
    longest = max((run.seconds for run in history.runs), default=0)
    limit = 1.2 * max(3 * longest, longest + 10 * MINUTE)
    if len(earlier := [run for run in history.runs if history.now - run.start > limit]) < 10:
        return False
    hung = earlier[-1]
    hung.seconds = math.inf
    # FileMaker does not start a schedule whose last run is still going.
    history.runs = [run for run in history.runs if run.host != hung.host or run.start <= hung.start]
    history.consequences = () if history.schedule in ("people", "morning habit") else ("overdue",)
    return True


def plant_slower(history: History, rng: random.Random) -> bool:
    if history.variant == "on all hosts":
        add_hosts(history, rng)
    elif history.variant == "with wide durations":
        for run in history.runs:
            run.seconds *= rng.lognormvariate(0, 0.4)
    if history.variant == "gradually":
        for run in history.between(14, 0):
            run.seconds *= 1.15 ** (14 - (history.now - run.start) / DAY)
    else:
        factor = rng.uniform(2.5, 3.5) if history.variant == "about threefold" else rng.uniform(4, 12)
        scale(history.between(rng.uniform(5, 12), 0), factor)
    # Until enough slow runs have finished, an open one is far beyond the usual duration too.
    if len(history.finished()) < len(history.runs):
        history.consequences = ("hung",)
    return len(history.between(35, 7)) >= 8 and history.is_slower(2.3, 15)


Plant = Callable[[History, random.Random], bool]
PLANTED: dict[str, tuple[Plant, dict[str, tuple[str, ...]]]] = {
    "failing": (
        plant_failing,
        {
            "last run": EVERY,
            "several runs": EVERY,
            "since the first run": (*DAILY, "weekly"),
            "on all hosts": DAILY,
            "while the next run is open": (*DAILY, "people"),
        },
    ),
    "overdue": (
        plant_overdue,
        {
            "one miss": REGULAR,
            "dead for days": REGULAR,
            "on one of several hosts": (*DAILY, "weekly"),
            "after an earlier miss": (*DAILY, "office hours", "hourly"),
            "after runs by hand": DAILY,
        },
    ),
    "hung": (plant_hung, {"last run": EVERY, "on one of several hosts": DAILY}),
    "slower": (
        plant_slower,
        {
            "about threefold": WITH_BASELINE,
            "many times": WITH_BASELINE,
            "gradually": WITH_BASELINE,
            "with wide durations": WITH_BASELINE,
            "on all hosts": DAILY,
        },
    ),
}


def generate(problem: str | None, zone: ZoneInfo, now: float, rng: random.Random) -> History:
    """A history with that problem, or a healthy one. Drafts that leave doubt are drawn again."""
    while True:
        if problem is None:
            variant = rng.choices(list(HEALTHY), [weight for weight, _ in HEALTHY.values()])[0]
            schedules = HEALTHY[variant][1]
        else:
            variant, schedules = rng.choice(list(PLANTED[problem][1].items()))
        schedule = rng.choices(schedules, [SCHEDULES[name][0] for name in schedules])[0]
        is_frequent = schedule in FREQUENT
        jitter = rng.choice((1, 3, 20, 45) if is_frequent else (1, 1, 3, 20, 120, 600, 1800))
        usual_seconds = math.exp(rng.uniform(0, math.log(90 if is_frequent else 1800)))
        history = History(zone, now, schedule, variant, problem, jitter, usual_seconds)
        if problem is None:
            if make_healthy(history, rng):
                return history
            continue
        fill(history, rng)
        if PLANTED[problem][0](history, rng):
            settle(history)
            return history
