#!/usr/bin/env python3
"""Logs that are cut, rotated and read again, by collectors that are killed, give each run once.

Tests/cluster/collect_resuming.py [--seed N] [--rounds N]
"""

import argparse
import contextlib
import itertools
import os
import random
import re
import shlex
import shutil
import signal
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from support.collecting import (
    Facts,
    Site,
    compare,
    dry_run,
    expected_facts,
    found_facts,
    note_of,
    sample_facts,
    site_at,
)
from support.harness import ROOT, Daybook, Suite, until
from support.log_folders import Write, apply, cut, one_rotation_each, sample_lines, writes
from support.server_logs import ACCESS, EVENT, HOUR, LOGS, ODD_NAMES, SCRIPT_EVENT, Line, Plan, simulate
from support.wire import equal, holds

# Later than all logs. The runs of the sample `windows` are recent then, and the others old.
NOW = "2026-11-03T16:00:00Z"
SOURCES = ("linux", "windows", "simulation")
# A schedule that is named like a session of Perform Script on Server is taken for one until Event.log is read.
NAMES = tuple(name for name in ODD_NAMES if " - " not in name)
HOST_NUMBERS = itertools.count(1)


class Case:
    """The logs of a new host, which has its own folder and state."""

    def __init__(self, site: Site, source: str, rng: random.Random, keeps_state: bool) -> None:
        self.site = site
        self.rng = rng
        self.host = f"fms{next(HOST_NUMBERS)}"
        self.folder = apply(site.directory / self.host / "Logs", [])
        self.flags = ("--state", str(self.folder.parent / "state")) if keeps_state else ()
        self.lines: list[Line]
        self.expected: list[Facts]
        if source == "simulation":
            plan = Plan(rng.randrange(10**6), self.host, duration=4 * HOUR, schedules=10, odd_names=NAMES)
            self.lines, runs = simulate(plan)
            self.expected = [expected_facts(run) for run in runs]
        else:
            self.lines, self.expected = sample_lines(source, self.host), sample_facts(source, self.host)
        self.writes = list(writes(self.lines, rng.random() < 0.5, one_rotation_each(self.lines, rng)))

    def read(self, is_complete: bool = False) -> None:
        """A folder in which no schedule has a line yet may be an error."""
        result = self.site.collect(self.folder, *self.flags)
        if is_complete or self.site.revisions(self.host):
            result.expect()
        holds(result.code in (0, 1, 4), str(result))

    def follow(self) -> Daybook:
        return self.site.follow(self.folder, *self.flags)

    def verify(self) -> None:
        """The runs are the expected ones, and reading again appends nothing."""
        compare(self.site.runs(self.host), self.expected, f"the runs of {self.host}")
        for flags in dict.fromkeys((self.flags, ())):
            with self.unchanged(f"reading again with {flags}"):
                equal(self.site.collect(self.folder, *flags).expect().rows[0]["refused"], 0, "refused")

    @contextlib.contextmanager
    def unchanged(self, what: str, may_add_due: bool = False) -> Iterator[None]:
        before = self.site.revisions(self.host)
        yield
        newest = {row["unique_id"]: row for row in before}
        for row in self.site.revisions(self.host)[len(before) :]:
            old, note = newest.get(row["unique_id"]), note_of(row)
            message = f"{what} appends {note} to {old and note_of(old)}"
            holds(may_add_due and note.pop("next_due", None), message)
            holds(old and (found_facts(old), note_of(old)) == (found_facts(row), note), message)

    def stop_and_verify(self, collector: Daybook) -> None:
        self.site.until_recorded(self.host, self.expected, collector)
        collector.process.terminate()
        equal(collector.wait(60), 0, "the exit code after SIGTERM")
        self.verify()

    def until_caught_up(self, collector: Daybook) -> None:
        self.site.until_recorded(self.host, [found_facts(row) for row in dry_run(self.folder)], collector)


def cut_and_resume(case: Case) -> None:
    for part in cut(case.writes, 6, case.rng):
        apply(case.folder, part)
        case.read()
    case.verify()


def copy_again_and_again(case: Case) -> None:
    """Each copy has new inodes."""
    for part in cut(case.writes, 5, case.rng):
        original = apply(case.folder.parent / "original", part)
        previous = case.folder.rename(case.folder.parent / "previous")
        shutil.copytree(original, case.folder)
        shutil.rmtree(previous)
        case.read()
    case.verify()


def copy_file_by_file(case: Case) -> None:
    """One log is ahead of the others whenever the collector reads."""
    for part in cut(case.writes, 3, case.rng):
        for log in case.rng.sample(LOGS, len(LOGS)):
            apply(case.folder, [write for write in part if write.log == log])
            case.read()
    case.verify()


def follow_and_kill(case: Case) -> None:
    first, *parts = with_first_schedule(case, 5)
    apply(case.folder, first)
    for part in parts:
        with case.follow() as collector:
            if case.rng.random() < 0.7:
                case.until_caught_up(collector)
            count = len(case.site.revisions(case.host))
            apply(case.folder, part)
            # Ends it while it posts, or before it has saved its state.
            if len(dry_run(case.folder)) > len(case.site.runs(case.host)):
                until(lambda known=count: len(case.site.revisions(case.host)) > known, 60, "a post", 0.002)
            collector.process.kill()
    with case.follow() as collector:
        case.stop_and_verify(collector)


def with_first_schedule(case: Case, count: int) -> list[list[Write]]:
    """Parts of the logs, of which the first has a whole start of a run."""
    end = next(at for at, write in enumerate(case.writes) if b"\t148\t" in (write.content or b"")) + 1
    return [case.writes[:end], *cut(case.writes[end:], count - 1, case.rng)]


def check_fewer_files(site: Site, rng: random.Random) -> None:
    case = Case(site, "simulation", rng, keeps_state=False)
    apply(case.folder, case.writes)
    case.read(is_complete=True)
    # A read that does not see that two schedules share a script may add the due time that a line states.
    for missing in ("Access*", "scriptEvent*", "[As]*", "*-old.log", "Event.log", "Access.log", "Event*"):
        fewer = Path(shutil.copytree(case.folder, case.folder.parent / "fewer"))
        for file in fewer.glob(missing):
            file.unlink()
        with case.unchanged(f"a read without {missing}", may_add_due=True):
            holds(site.collect(fewer).code in (0, 1), f"the exit code without {missing}")
        shutil.rmtree(fewer)
    for part in cut(case.writes, 4, rng)[:-1]:
        with case.unchanged("a read of an older copy", may_add_due=True):
            site.collect(apply(case.folder.parent / "older copy", part))


def check_more_files(site: Site, rng: random.Random) -> None:
    case = Case(site, "simulation", rng, keeps_state=False)
    for log in (EVENT, SCRIPT_EVENT, ACCESS):
        apply(case.folder, [write for write in case.writes if write.log == log])
        case.read(is_complete=True)
    case.verify()


def check_many_rotations(site: Site, is_following: bool, rng: random.Random) -> None:
    """Runs outlive the files with their starts."""
    case = Case(site, "simulation", rng, keeps_state=True)
    parts: list[list[Write]] = [[]]
    for write in writes(case.lines, False, rng.sample(range(len(case.lines)), 14)):
        if write.content is None and write in parts[-1]:
            parts.append([])
        parts[-1].append(write)
    unrotated = case.folder.parent / "unrotated"
    with contextlib.ExitStack() as stack:
        collector = None
        for part in parts:
            apply(case.folder, part)
            if not is_following:
                case.read(is_complete=True)
                continue
            collector = collector or stack.enter_context(case.follow())
            apply(unrotated, [write for write in part if write.content])
            site.until_recorded(case.host, [found_facts(row) for row in dry_run(unrotated)], collector)
    case.verify()


def check_many_runs(site: Site, rng: random.Random) -> None:
    """A first read of several batches, which is killed after one."""
    plan = Plan(rng.randrange(10**6), "busy", duration=8 * HOUR, period_minutes=(1,))
    lines, runs = simulate(plan)
    holds(len(runs) > 5000, f"only {len(runs)} runs")
    folder = site.directory / "busy"
    folder.mkdir()
    for log in LOGS:
        (folder / f"{log}.log").write_bytes(
            "".join(f"{line.text}\n" for line in lines if line.log == log).encode()
        )
    state = ("--state", str(site.directory / "busy.state"))
    with site.follow(folder, *state) as collector:
        first = "/v1/events?host_name=busy&newest=1"
        until(lambda: site.server.ask("GET", first).body, 60, "the first batch")
        collector.process.kill()
    site.collect(folder, *state).expect()
    compare(site.revisions("busy"), [expected_facts(run) for run in runs], "the revisions")


def check_outage(site: Site, rng: random.Random) -> None:
    case = Case(site, "simulation", rng, keeps_state=True)
    middle = len(case.writes) // 2
    apply(case.folder, case.writes[:middle])
    with case.follow() as collector:
        case.until_caught_up(collector)
        said = collector.said()
        site.stop_server()
        apply(case.folder, case.writes[middle:])
        until(lambda: collector.said() != said, 60, "the collector reports the outage")
        site.start_server()
        case.stop_and_verify(collector)


def check_unsent(site: Site, rng: random.Random) -> None:
    case = Case(site, "windows", rng, keeps_state=True)
    apply(case.folder, case.writes)
    site.stop_server()
    result = site.collect(case.folder, *case.flags, "--wait", "1")
    site.start_server()
    holds(result.code in range(1, 5) and result.errors, str(result))
    case.read(is_complete=True)
    case.verify()


def check_damaged_state(site: Site, rng: random.Random) -> None:
    """Either the state is refused by name, or the result is right."""
    case = Case(site, "simulation", rng, keeps_state=True)
    middle = len(case.writes) // 2
    apply(case.folder, case.writes[:middle])
    case.read()
    state = Path(case.flags[1])
    saved = state.read_bytes()
    apply(case.folder, case.writes[middle:])
    at = rng.randrange(len(saved))
    for damaged in (saved[:at], saved[:at] + bytes([saved[at] ^ 1]) + saved[at + 1 :], rng.randbytes(300)):
        state.write_bytes(damaged)
        result = site.collect(case.folder, *case.flags)
        if result.code == 0:
            compare(site.runs(case.host), case.expected, "the runs")
        holds(result.code in (0, 1, 2) and str(state) in result.errors, str(result))


def check_unit(site: Site, rng: random.Random) -> None:
    """Expands the unit's command as systemd does."""
    case = Case(site, "linux", rng, keeps_state=False)
    unit = Path(ROOT, "cluster/systemd/daybook-collect@.service").read_text().replace("\\\n", " ")
    folder = apply(case.folder.parent / "FileMaker Server" / "Logs", case.writes)
    state, credentials = (apply(case.folder.parent / name, []) for name in ("state", "credentials"))
    environment = dict(site.environment)
    shutil.copy(
        environment.pop("DAYBOOK_TOKEN_FILE"), credentials / re.findall(r"LoadCredential=(\w+):", unit)[0]
    )
    environment |= {
        "LOG_FOLDER": str(folder),
        "STATE_DIRECTORY": str(state),
        "CREDENTIALS_DIRECTORY": str(credentials),
    }
    words = shlex.split(re.findall(r"(?m)^ExecStart=(.*)", unit)[0])[1:]
    words = [re.sub(r"\$\{(\w+)\}", lambda name: environment[name[1]], word) for word in words]
    before = {file: file.stat().st_mtime_ns for file in (folder, *folder.iterdir())}
    with Daybook(*words, environment=environment) as collector:
        site.until_recorded(case.host, case.expected, collector)
        collector.process.send_signal(signal.SIGTERM)
        equal(collector.wait(60), 0, "the exit code after SIGTERM")
    holds(os.listdir(state), "no state was saved")
    equal({file: file.stat().st_mtime_ns for file in (folder, *folder.iterdir())}, before, "the logs' times")


def run_round(suite: Suite, site: Site, seed: int) -> None:
    checks: dict[str, Callable[[random.Random], None]] = {
        "fewer files or an older copy never replace a richer revision": partial(check_fewer_files, site),
        "more files complete the runs": partial(check_more_files, site),
        "the state carries runs through many rotations": partial(check_many_rotations, site, False),
        "--follow carries runs through many rotations": partial(check_many_rotations, site, True),
        "thousands of runs are each recorded once, although the collector is killed": partial(
            check_many_runs, site
        ),
        "a damaged state is reported": partial(check_damaged_state, site),
        "the command of the systemd unit records runs, and ends cleanly": partial(check_unit, site),
    }
    ways = {
        "followed by collectors that are killed": follow_and_kill,
        "cut, rotated and resumed at random bytes": cut_and_resume,
        "copied again and again": copy_again_and_again,
        "copied file by file": copy_file_by_file,
    }
    for way, source, keeps_state in itertools.product(ways, SOURCES, (False, True)):
        name = f"{source}, {way}, {'with' if keeps_state else 'without'} --state"
        checks[name] = partial(run_case, ways[way], site, source, keeps_state)
    # Followers mostly wait, so several run at once.
    with ThreadPoolExecutor(6) as pool:
        results = {
            name: pool.submit(check, random.Random(f"{name} {seed}")) for name, check in checks.items()
        }
        for name, result in results.items():
            with suite.check(f"{name} (seed {seed})"):
                result.result()
    with suite.check(f"--follow outlasts an outage of the gateway (seed {seed})"):
        check_outage(site, random.Random(seed))
    with suite.check(f"runs that could not be sent go with the next read (seed {seed})"):
        check_unsent(site, random.Random(seed))


def run_case(
    way: Callable[[Case], None], site: Site, source: str, keeps_state: bool, rng: random.Random
) -> None:
    way(Case(site, source, rng, keeps_state))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int)
    parser.add_argument("--rounds", type=int, default=1)
    options = parser.parse_args()
    suite = Suite(options.seed)
    for seed in range(suite.seed, suite.seed + options.rounds):
        with site_at(NOW) as site:
            run_round(suite, site, seed)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
