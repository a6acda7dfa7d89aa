"""`compaction list`: it has the runs that the log records, keeps their results, and counts what is gone."""

from typing import Any

from model import Entry
from violations import Violation, brief, expect
from world import World, target


def listed(world: World) -> list[Any]:
    """All pages, newest first."""
    limit, runs = world.random.choice((1, 3, 100)), []
    page = world.get(target("/v1/compactions", {"limit": limit})).json
    while True:
        expect(len(page["runs"]) <= limit, True, "a page of runs is too long")
        runs += page["runs"]
        if page["next"] is None:
            return runs
        page = world.get(target("/v1/compactions", {"limit": limit, "before": page["next"]})).json


def check_counts(world: World, start: int, lost: list[Entry]) -> list[Any]:
    """The runs from the sequence `start` on have removed `lost`. Returns them, newest first."""

    def ended() -> list[Any] | None:
        runs = [run for run in listed(world) if run["sequence"] >= start]
        violation.detail = brief(runs)
        return runs if runs and all(run["ended_at"] for run in runs) else None

    violation = Violation("truthful", "the list lacks the end of a run")
    runs: list[Any] = world.wait(ended, violation)
    count = sum(bool(entry.content) for entry in lost)
    expect(sum(run["revisions_removed"] for run in runs), count, "the list of runs miscounts", "truthful")
    world.record.readers["removals listed"] += bool(count)
    return runs


def check_list(world: World, runs: list[Any]) -> None:
    """The model must know of all compactions."""
    model = world.model
    begun = [entry for entry in model.log if entry.row.get("action") == "compactions/create"]
    recorded = [(entry.sequence, entry.row["written_by"]) for entry in begun if entry.state == "live"]
    found = [(run["sequence"], run["written_by"]) for run in reversed(runs)]
    expect(found, recorded, "the list has other runs than the log", "truthful")
    for run in (run for run in runs if run["ended_at"] or run["sequence"] in model.runs):
        figures = {name: run[name] for name in run if name != "written_by_name"}
        expect(figures, model.runs.setdefault(run["sequence"], figures), "a past run changes", "truthful")
