"""Events that Daybook's own commands post: log tables, server logs and jobs. Also pings."""

import csv
import json
from pathlib import Path
from typing import Any, NamedTuple

import failures
import values
from model import APPLICATIONS, CONTENT, Credential, Entry
from rows import compare_row
from support import log_folders, server_logs
from violations import expect, expect_status
from world import World

Event = dict[str, Any]


class Source(NamedTuple):
    words: list[object]
    application: str
    events: list[Event]


def content_of(row: Event) -> Event:
    return {name: row[name] for name in CONTENT if name in row}


def adopt(world: World, application: str, writer: Credential | None = None) -> list[Entry]:
    """Adds the revisions that a command has posted, by default as the administrator, to the model."""
    entries: list[Entry] = []
    for row in world.get(f"/v1/events?from={world.model.end}").lines:
        entry: Entry = world.model.add_revision(writer or world.admin, application, content_of(row), row)
        entry.is_from_command = True
        if row.get("alerts_suppressed"):
            entry.row["alerts_suppressed"] = True
        compare_row(row, entry)
        entries.append(entry)
    world.sync(entries)
    return entries


def expect_events(entries: list[Entry], events: list[Event], problem: str) -> None:
    found: list[str] = sorted(json.dumps(entry.content, sort_keys=True) for entry in entries)
    expect(found, sorted(json.dumps(event, sort_keys=True) for event in events), problem)


def new_path(world: World, kind: str) -> Path:
    return Path(world.directory) / f"{kind}-{world.next_number(kind)}"


def import_table(world: World) -> None:
    """A table without ids or hosts, with month names."""
    path: Path = new_path(world, "table")
    application: str = world.random.choice(APPLICATIONS)
    rows: list[list[str]] = [
        [f"{day}-Oct-2026 21:30:00", world.random.choice(values.WORDS["script_name"]), code, path.name]
        for day, code in enumerate(world.random.choices(("0", "301"), k=4), 21)
    ]
    repeats: int = world.random.choice((0, 0, 2))
    rows += [rows[-1]] * repeats
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([["When", "Script", "Error", "Batch"], *rows])
    is_suppressed: bool = world.random.random() < 0.5
    words: list[object] = ["append", path, "--application", application, "--derive-id", "--set", "duration=0s"]
    words += ["--columns", "start_time=When,script_name=Script", *["--no-alerts"] * is_suppressed]
    words += ["--set", "host_name=fms01", "--set", "file_name=Orders.fmp12", *["--keep-repeats"] * bool(repeats)]
    # Nothing takes the columns Error and Batch yet.
    world.command(*words, codes=(1,))
    expect(adopt(world, application), [], "a refused table is recorded")
    words.append("--other-to-notes")
    world.command(*words)
    entries: list[Entry] = adopt(world, application)
    found = [
        (row["start_time_utc"][:19], row["script_name"], row["outcome"], "alerts_suppressed" in row)
        for row in (entry.row for entry in entries)
    ]
    expected = [
        (f"2026-10-{when[:2]}T21:30:00", script, "ok" if code == "0" else "failed", is_suppressed)
        for when, script, code, _ in rows
    ]
    expect(found, expected, "a table gives other events")
    world.model.sources.append(Source(words, application, [content_of(entry.row) for entry in entries]))


def collect_logs(world: World) -> None:
    folder: Path = new_path(world, "logs")
    application: str = world.random.choice(APPLICATIONS)
    plan = server_logs.Plan(
        seed=world.random.randrange(10**6),
        host=folder.name,
        duration=server_logs.HOUR,
        schedules=2,
        period_minutes=(15, 30),
        clients=0,
        outages=1,
    )
    log_folders.apply(folder, log_folders.writes(server_logs.simulate(plan)[0]))
    words: list[object] = ["collect", "filemaker", folder, "--time-zone", plan.zone]
    preview: str = world.cluster.succeed(*words, "--dry-run", "--json", invariant="previews")
    events: list[Event] = [content_of(json.loads(line)) for line in preview.splitlines()]
    words += ["--application", application]
    world.command(*words)
    expect_events(adopt(world, application), events, "collected runs differ from their dry run")
    world.model.sources.append(Source(words, application, events))


def import_again(world: World) -> bool:
    """Records what has expired or was cut off by a restore, and nothing else."""
    model = world.model
    if not model.sources:
        world.random.choice((import_table, collect_logs))(world)
    source: Source = world.random.choice(model.sources)
    missing: list[Event] = [
        event for event in source.events if model.outcome(world.admin, event, None) == "appended"
    ]
    if source.words[0] == "collect":
        # It leaves alone what somebody else has recorded under a run's id.
        missing = [event for event in missing if not model.events.get(event["unique_id"])]
    world.command(*source.words)
    expect_events(adopt(world, source.application), missing, "a repeated import records other events")
    return True


def run_job(world: World) -> None:
    """Half of the jobs meet no gateway, and wait in the spool."""
    spool: Path = new_path(world, "spool")
    application: str = world.random.choice(APPLICATIONS)
    code: int = world.random.choice((0, 7))
    words: list[object] = ["run", "--spool", spool, "--application", application]
    job: list[object] = [
        "--script",
        "Import",
        "--host",
        "fms01",
        "--",
        "sh",
        "-c",
        f"printf done; exit {code}",
    ]
    is_down: bool = world.random.random() < 0.5
    if is_down:
        failures.stop(world, world.cluster.gateway)
    world.command(*words, "--wait", 0 if is_down else 2, *job, codes=(code,))
    if is_down:
        world.start_processes()
    world.command(*words, "--flush")
    entries: list[Entry] = adopt(world, application)
    found = [(entry.row["revision"], entry.row["outcome"]) for entry in entries]
    expect(found, [(1, "running"), (2, "failed" if code else "ok")], "a job has other revisions")
    note: Event = entries[1].row["notes"][0]
    expect((note["exit_code"], note["output"]), (code, "done"), "a job has a wrong note")


def ping_job(world: World) -> None:
    """The pings of one new job, with or without a `rid`."""
    application: str = world.random.choice(APPLICATIONS)
    host: str = f"pinger-{world.next_number('pinger')}"
    made: str = world.command(
        "token", "create", "--ping", "--application", application, "--name", host
    ).stdout
    key = Credential(host, made.strip(), application, False)
    rid: str = world.random.choice(("", "?rid=1"))
    epoch = world.epoch()
    expected: list[tuple[str, int, str]] = []
    # The revisions of the open runs, oldest first. Every start opens a run; other pings go to the newest.
    running: list[int] = []
    exists = False
    for ending in world.random.choices(("start", "start", "log", "0", "7", "fail"), k=5):
        expect_status(world.request(None, "POST", f"/ping/{key.token}/import/{ending}{rid}", b"done"), 200)
        if ending == "log" and not running:
            expected.append(("ping/log", 1, "ok"))
        elif not (rid and exists and (ending == "start" or not running)):
            outcome: str = {"start": "running", "log": "running", "0": "ok"}.get(ending, "failed")
            revision: int = running.pop() + 1 if running and ending != "start" else 1
            expected.append(("ping", revision, outcome))
            running += [revision] * (outcome == "running")
            exists = True
    rows: list[Event] = [entry.row for entry in adopt(world, application, key)]
    if world.epoch() == epoch:
        found = [(row["file_name"], row["revision"], row["outcome"]) for row in rows]
        expect(found, expected, "pings give other revisions")
