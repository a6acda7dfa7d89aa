"""What the model knows of monitors and incidents, and what it expects of a job's runs."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

import times
from model import Entry, Model

# Only runs of this file are monitored. The other drawn runs are so old that they count as imported.
FILE: str = "Watched.fmp12"
# The file of jobs that miss runs and hang. Only their own monitors watch it.
TIMED_FILE: str = "Timed.fmp12"
# Good runs in a row after which a failure is no relapse.
STEADY_RUNS: int = 3
# A relapse counts for an hour, and clocks move by whole hours.
RELAPSE: int = 30 * times.MINUTE
# A failure opens its incident at once for 24 hours, and one clock may be an hour ahead.
RECENT: int = 22 * times.HOUR

Job = tuple[str, ...]


@dataclass
class Monitor:
    # As `GET /v1/monitors` has it, without what changes by itself.
    row: dict[str, Any]
    # Streaks from this sequence on have met no change of the rule, no dismissal and no cut of the log.
    undisturbed_from: int
    # Earlier incidents with its name are those of a deleted monitor.
    first_incident: int
    muted_until: int | None = None
    # As the monitor lists them, without what depends on the time. None of them ends during a run.
    quiet_times: list[dict[str, Any]] = field(default_factory=list)

    def job_of(self, entry: Entry) -> Job:
        """No host of these runs keeps a schedule, so a script's hosts are one job."""
        size: int = {"all": 0, "script": 2, "host": 3}[self.row["per"]]
        return tuple(entry.row[name] for name in ("application", "script_name", "host_name")[:size])

    def selects(self, entry: Entry) -> bool:
        is_watched: bool = entry.row.get("file_name") == FILE
        return is_watched and self.row.get("application") in (None, entry.owner)

    def jobs(self, model: Model) -> dict[Job, list[Entry]]:
        """The revisions of each job in the order of their starts, also removed ones."""
        found: dict[Job, list[Entry]] = {}
        for entry in sorted(filter(self.selects, model.log), key=lambda entry: entry.start):
            found.setdefault(self.job_of(entry), []).append(entry)
        return found


class Streak(NamedTuple):
    failures: list[Entry]
    # The successful run that has ended it.
    recovery: Entry | None


def has_failed(entry: Entry) -> bool:
    return bool(entry.row["outcome"] == "failed")


def is_certain(model: Model, entry: Entry) -> bool:
    """Whether the run has to count. A monitor may remember a removed or revised one, and ignore an old one."""
    is_untouched: bool = entry.state == "live" and len(model.events[entry.unique_id]) == 1
    return is_untouched and entry.recorded_at < entry.start + RECENT


def is_dismissed(model: Model, entry: Entry) -> bool:
    script: tuple[str, ...] = tuple(entry.row[name] for name in ("application", "file_name", "script_name"))
    return entry.sequence <= model.dismissals.get(script, -1)


def streaks(model: Model, monitor: Monitor) -> list[Streak]:
    return [each for runs in monitor.jobs(model).values() for each in streaks_of_job(model, monitor, runs)]


def streaks_of_job(model: Model, monitor: Monitor, runs: list[Entry]) -> list[Streak]:
    """The failures of each incident, and those that were too few for one, unless something has disturbed them.

    An incident that follows another within `STEADY_RUNS` good runs lasts until so many have come in a row.
    """
    needed: int = monitor.row["failures"]
    found: list[Streak] = []
    failures: list[Entry] = []
    is_known: bool = False
    good = streak = earlier = previous = 0
    for run in runs:
        if run.sequence < monitor.undisturbed_from or not is_certain(model, run):
            failures, is_known, good = [], False, 0
        elif has_failed(run):
            if good:
                if good < STEADY_RUNS and run.start - previous > RELAPSE:
                    # A relapse counts only within an hour.
                    failures, is_known = [], False
                earlier, streak = (streak if good < STEADY_RUNS else 0), 0
            good, streak, previous = 0, streak + 1, run.start
            failures += [run] if is_known else []
        else:
            good += 1
            is_known = is_known or good >= STEADY_RUNS
            is_held: bool = len(failures) >= needed and earlier >= needed and good < STEADY_RUNS
            if good > 1 and run.start - previous > RELAPSE and failures:
                # The clock may have ended it meanwhile.
                failures, is_known = [], False
            elif failures and not is_held:
                found.append(Streak(failures, run))
                failures = []
            elif is_held and run.start - previous > RELAPSE:
                # The clock ends it too, after an hour.
                failures, is_known = [], False
    return found + ([Streak(failures, None)] if failures and not good else [])


def must_be_open(model: Model, monitor: Monitor, runs: list[Entry], now: int) -> bool | None:
    """Whether the job has an open `failing` incident; None if either is right."""
    needed: int = monitor.row["failures"]
    last: list[Entry] = [run for run in runs if run.state != "erased"][-needed:]
    if not last:
        return False
    if not is_certain(model, last[-1]):
        return None
    if not has_failed(last[-1]):
        is_steady: bool = all(is_certain(model, run) and not has_failed(run) for run in runs[-STEADY_RUNS:])
        return False if is_steady else None
    if is_dismissed(model, last[-1]):
        return False
    # An incident that is open stays so with fewer or older failures.
    is_streak: bool = len(last) == needed and all(has_failed(run) and is_certain(model, run) for run in last)
    return True if is_streak and now < last[-1].start + RECENT else None
