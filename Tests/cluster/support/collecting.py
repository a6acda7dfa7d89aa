"""Runs `daybook collect filemaker`, and compares the runs that it finds with the expected ones."""

import contextlib
import json
import math
import os
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from support.cluster import TIMEOUT, Cluster
from support.harness import ROOT, until
from support.log_folders import SAMPLES
from support.program import Daybook, Done, daybook
from support.server_logs import Run

sys.path.insert(0, str(Path(ROOT) / "cluster" / "drill"))
from faults import CLOCK, Faults, compile_shim

Row = dict[str, Any]
# What is compared of a run. A member that is None is left out.
Facts = dict[str, object]

APPLICATION = "planox2"
DEFAULT_FILE = "FileMaker Server"
EVALUATING = b"\ndaybook_gateway_monitors_evaluating 1\n"
IGNORED_CODES = (101, 401)
PERMISSIONS = ("audit_events_fmp/create", "audit_events_fmp/read", "events/suppress_alerts")
# The lines 126 of the sample `linux`, in UTC. The offset on such a line is not always that of the due time.
ANNOUNCED = {
    "Backup": "2026-10-25T23:00:00Z",
    "Nightly import": "2026-10-26T00:00:00Z",
    "Poll shop": "2026-10-25T03:05:00Z",
    "Mahnläufe": "2026-10-26T01:50:00Z",
}


def collect(folder: Path, *flags: str, environment: dict[str, str] | None = None, **options: Any) -> Done:
    """The collector gets no variables but PATH and `environment`. `options` are those of `daybook`."""
    __tracebackhide__ = True
    variables = {"PATH": os.environ["PATH"], **(environment or {})}
    return daybook("collect", "filemaker", folder, *flags, env=variables, **options)


def dry_run(folder: Path, *flags: str) -> list[Row]:
    return collect(folder, "--dry-run", "--json", *flags).rows


class Site:
    """A server with one monitor over all scripts, and collectors for it. All have the same clock."""

    def __init__(self, server: Cluster, directory: Path, clock: Faults, variables: dict[str, str]) -> None:
        self.server = server
        self.directory = directory
        self.clock = clock
        self.environment = variables | {
            "DAYBOOK_TO": server.url,
            "DAYBOOK_TOKEN_FILE": self.make_token("collector", PERMISSIONS),
        }

    def make_token(self, name: str, permissions: Sequence[str]) -> str:
        path = str(self.directory / f"{name}.token")
        flags = [word for permission in permissions for word in ("--permission", permission)]
        self.server.run(
            "token", "create", "--application", APPLICATION, "--name", name, "--out", path, *flags
        )
        return path

    def jump_clock(self, seconds: int) -> None:
        self.clock.clock(self.clock.get(CLOCK) // 10**9 + seconds)

    def advance_clock(self, seconds: int) -> None:
        """A jump would be an outage, so it takes small steps. The command makes the monitors see each."""
        for _ in range(seconds // 4):
            self.jump_clock(4)
            self.server.call("POST", "/v1/monitors/everything/unmute")

    def collect(self, folder: Path, *flags: str, code: int | None = 0) -> Done:
        __tracebackhide__ = True
        return collect(folder, "--json", *flags, environment=self.environment, code=code)

    def follow(self, folder: Path, *flags: str) -> Daybook:
        return Daybook("collect", "filemaker", str(folder), "--follow", *flags, environment=self.environment)

    def revisions(self, host: str) -> list[Row]:
        return self.server.replay(f"host_name={host}")

    def runs(self, host: str) -> list[Row]:
        """The newest revision of each."""
        return list({row["unique_id"]: row for row in self.revisions(host)}.values())

    def until_recorded(self, host: str, expected: Sequence[Facts], collector: Daybook) -> None:
        def is_over() -> bool:
            return collector.has_exited() or not differences(self.runs(host), expected, keeps_names=True)

        with contextlib.suppress(AssertionError):
            until(is_over, 60, "the runs are recorded", 0.1)
        assert not collector.has_exited(), f"the collector has exited: {collector.said()[-600:]}"
        compare(self.runs(host), expected, f"the runs of {host}", keeps_names=True)


@contextlib.contextmanager
def site_at(directory: Path, moment: str, *flags: str) -> Iterator[Site]:
    """A new site whose clock shows `moment`. Its server must be healthy at the end."""
    clock = Faults(f"{directory}/clock")
    # Monitors report no missed run in the first 15 minutes of a server.
    clock.clock(math.ceil(milliseconds(moment) / 1000 - time.time()) - 1200)
    variables = clock.environment(compile_shim(directory))
    with Cluster(directory / "server", serve=True, flags=flags, environment=variables) as server:
        site = Site(server, directory, clock, variables)
        server.run("monitor", "create", "everything", "--all-scripts")
        until(lambda: EVALUATING in server.ask("GET", "/metrics").body, TIMEOUT, "monitors are evaluated")
        site.advance_clock(1200)
        yield site
        server.assert_healthy()


def milliseconds(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1000)


def time_text(moment: int | str | None) -> str | None:
    if moment is None:
        return None
    seconds = (milliseconds(moment) if isinstance(moment, str) else moment) / 1000
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


def note_of(row: Row) -> Row:
    assert len(row["notes"]) == 1, "the number of notes"
    return dict(row["notes"][0])


def found_facts(row: Row) -> Facts:
    note, steps = note_of(row), Counter[int]()
    for step in note.get("steps", []):
        steps[step["code"]] += step["count"]
    facts = {name: note.get(name) for name in ("schedule", "outcome", "ending", "last_code", "started_by")}
    facts |= {
        "host": row["host_name"],
        "script": row["script_name"],
        "file": row["file_name"],
        "start": time_text(row["start_time"]),
        "stop": time_text(row.get("stop_time")),
        "abort_id": note.get("message_id") if note.get("ending") == "aborted" else None,
        "steps": dict(steps) or None,
        "over_limit": note.get("over_limit") or None,
    }
    return {name: value for name, value in facts.items() if value is not None}


def expected_facts(run: Run) -> Facts:
    has_failed = run.ending in ("aborted", "lost") or run.last_code not in (None, *IGNORED_CODES)
    is_running = run.ending == "running"
    facts: Facts = {
        "schedule": run.schedule,
        "outcome": None if is_running else "failed" if has_failed else "ok",
        "ending": None if is_running else run.ending,
        "last_code": run.last_code,
        "started_by": run.started_by,
        "host": run.host,
        "script": run.script or run.schedule,
        "file": run.file or DEFAULT_FILE,
        "start": time_text(run.start),
        "stop": time_text(run.stop),
        "abort_id": run.abort_id,
        "steps": dict(run.step_codes) or None,
        "over_limit": run.over_limit or None,
    }
    return {name: value for name, value in facts.items() if value is not None}


def sample_facts(sample: str, host: str | None = None) -> list[Facts]:
    """The runs of a sample's expected.ndjson, which are model-labelled."""
    runs = []
    for case in map(json.loads, (SAMPLES / sample / "expected.ndjson").read_text().splitlines()):
        if case["outcome"] == "missed":
            continue
        # The sample has no Access.log, but a step error names this schedule's file.
        file = "Stock" if (sample, case["schedule"]) == ("windows", "Sync") else case["file"]
        run = Run(host or case["host"], case["schedule"], case["script"], file, milliseconds(case["start"]))
        run.stop = case["stop"] and milliseconds(case["stop"])
        run.ending, run.abort_id, run.last_code = case["outcome"], case.get("id"), case.get("last_error")
        run.step_codes = Counter({int(code): count for code, count in case.get("step_errors", {}).items()})
        run.over_limit, run.started_by = case.get("over_limit", False), case.get("by")
        runs.append(expected_facts(run))
    return runs


def differences(rows: Sequence[Row], expected: Sequence[Facts], keeps_names: bool = False) -> list[str]:
    """With `keeps_names`, a run may lack a name that a note of its schedule has."""

    def key(facts: Facts) -> tuple[str, str]:
        return str(facts["start"]), str(facts.get("schedule") or facts["script"])

    found, wanted = ({key(facts): facts for facts in each} for each in (map(found_facts, rows), expected))
    lines = [f"{len(rows)} runs for {len(found)} starts"] if len(rows) != len(found) else []
    for member in ("script", "file") if keeps_names else ():
        late = {note["schedule"]: note[member] for note in map(note_of, rows) if member in note}
        for facts in found.values():
            if facts[member] == (DEFAULT_FILE if member == "file" else facts.get("schedule")):
                facts[member] = late.get(facts.get("schedule"), facts[member])
    for name in sorted(found.keys() | wanted.keys()):
        if name not in found or name not in wanted:
            lines.append(f"{name}: {'missing' if name in wanted else 'unexpected'}")
            continue
        lines += [
            f"{name}: {member} is {found[name].get(member)!r}, not {wanted[name].get(member)!r}"
            for member in sorted(found[name].keys() | wanted[name].keys())
            if found[name].get(member) != wanted[name].get(member)
        ]
    return lines


def compare(rows: Sequence[Row], expected: Sequence[Facts], what: str, keeps_names: bool = False) -> None:
    lines = differences(rows, expected, keeps_names)
    assert not lines, f"{what}: {len(lines)} differences in {len(expected)} runs\n" + "\n".join(lines[:8])
