"""Logs that are cut, rotated and read again, by collectors that are killed, give each run once."""

import contextlib
import itertools
import os
import random
import re
import shlex
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.breakpoints import Breakpoint
from support.collecting import (
    compare,
    differences,
    dry_run,
    expected_facts,
    found_facts,
    note_of,
    sample_facts,
    site_at,
)
from support.harness import ROOT, SEED, read_text, until
from support.log_folders import apply, between_rotations, cut, one_rotation_each, sample_lines, writes
from support.program import Daybook
from support.server_logs import ACCESS, EVENT, HOUR, LOGS, ODD_NAMES, SCRIPT_EVENT, Plan, simulate

# Later than all logs. The runs of the sample `windows` are recent then, and the others old.
NOW = "2026-11-03T16:00:00Z"
SOURCES = ("linux", "windows", "simulation")
# A schedule that is named like a session of Perform Script on Server is taken for one until Event.log is read.
NAMES = tuple(name for name in ODD_NAMES if " - " not in name)


@pytest.fixture(scope="class")
def site(scratch):
    with site_at(scratch, NOW) as started:
        yield started


@pytest.fixture
def rng(request):
    """Other logs and cuts for each test."""
    return random.Random(f"{request.node.name} {SEED}")


def handles_sigterm(pid):
    masks = re.findall(r"Sig(?:Blk|Cgt):\t(\w+)", read_text(f"/proc/{pid}/status"))
    return any(int(mask, 16) >> (signal.SIGTERM - 1) & 1 for mask in masks)


class Case:
    """The logs of one host, with their folder and the collector's state."""

    def __init__(self, site, source, rng, keeps_state, host="fms1"):
        self.site = site
        self.rng = rng
        self.host = host
        self.folder = apply(site.directory / self.host / "Logs", [])
        self.flags = ("--state", str(self.folder.parent / "state")) if keeps_state else ()

        if source == "simulation":
            plan = Plan(rng.randrange(10**6), self.host, duration=4 * HOUR, schedules=10, odd_names=NAMES)
            self.lines, runs = simulate(plan)
            self.expected = [expected_facts(run) for run in runs]
        else:
            self.lines, self.expected = sample_lines(source, self.host), sample_facts(source, self.host)
        self.writes = list(writes(self.lines, rng.random() < 0.5, one_rotation_each(self.lines, rng)))

    def read(self, is_complete=False):
        """A folder in which no schedule has a line yet may be an error."""
        result = self.site.collect(self.folder, *self.flags, code=None)
        if is_complete or self.site.revisions(self.host):
            assert result.returncode == 0, result.stderr
        assert result.returncode in (0, 1, 4), str(result)

    def follow(self):
        return self.site.follow(self.folder, *self.flags)

    def verify(self):
        """The runs are the expected ones, and reading again appends nothing."""
        runs = self.site.runs(self.host)
        compare(runs, self.expected, f"the runs of {self.host}", keeps_names=bool(self.flags))
        # A read without the state would add the names that came late.
        for flags in [self.flags] if differences(runs, self.expected) else dict.fromkeys((self.flags, ())):
            with self.unchanged(f"reading again with {flags}"):
                assert self.site.collect(self.folder, *flags).rows[0]["refused"] == 0

    @contextlib.contextmanager
    def unchanged(self, what, may_add_due=False):
        before = self.site.revisions(self.host)
        yield
        newest = {row["unique_id"]: row for row in before}
        for row in self.site.revisions(self.host)[len(before) :]:
            old, note = newest.get(row["unique_id"]), note_of(row)
            message = f"{what} appends {note} to {old and note_of(old)}"
            assert may_add_due and note.pop("next_due", None), message
            assert old and (found_facts(old), note_of(old)) == (found_facts(row), note), message

    def stop_and_verify(self, collector):
        self.site.until_recorded(self.host, self.expected, collector)
        # An earlier collector may have recorded everything, so this one may only just be starting.
        until(lambda: handles_sigterm(collector.pid), 60, "the collector handles SIGTERM")
        collector.process.terminate()
        assert collector.wait(60) == 0, "the exit code after SIGTERM"
        self.verify()

    def until_caught_up(self, collector):
        self.site.until_recorded(self.host, [found_facts(row) for row in dry_run(self.folder)], collector)


@pytest.fixture(params=itertools.product(SOURCES, ("without", "with")), ids="{0[0]}-{0[1]}-state".format)
def case(request, site, rng):
    source, state = request.param
    return Case(site, source, rng, keeps_state=state == "with")


def with_first_schedule(case, count):
    """Parts of the logs, of which the first has a whole start of a run."""
    end = next(at for at, write in enumerate(case.writes) if b"\t148\t" in (write.content or b"")) + 1
    return [case.writes[:end], *cut(case.writes[end:], count - 1, case.rng)]


def follow_and_kill(case):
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


@pytest.mark.one_in(2)
def test_logs_are_followed_by_collectors_that_are_killed(case):
    follow_and_kill(case)


def test_collectors_of_several_hosts_post_at_once(site, rng):
    cases = [
        Case(site, source, random.Random(rng.random()), keeps_state, f"fms{number}")
        for number, (source, keeps_state) in enumerate(itertools.product(SOURCES, (False, True)))
    ]
    with ThreadPoolExecutor(len(cases)) as pool:
        list(pool.map(follow_and_kill, cases))


def test_logs_are_cut_rotated_and_resumed_at_random_bytes(case):
    for part in cut(case.writes, 6, case.rng):
        apply(case.folder, part)
        case.read()
    case.verify()


def test_logs_are_copied_again_and_again(case):
    """Each copy has new inodes."""
    for part in cut(case.writes, 5, case.rng):
        original = apply(case.folder.parent / "original", part)
        previous = case.folder.rename(case.folder.parent / "previous")
        shutil.copytree(original, case.folder)
        shutil.rmtree(previous)
        case.read()
    case.verify()


def test_logs_are_copied_file_by_file(case):
    """One log is ahead of the others whenever the collector reads."""
    for part in cut(case.writes, 3, case.rng):
        for log in case.rng.sample(LOGS, len(LOGS)):
            apply(case.folder, [write for write in part if write.log == log])
            case.read()
    case.verify()


def test_fewer_files_or_an_older_copy_never_replace_a_richer_revision(site, rng):
    case = Case(site, "simulation", rng, keeps_state=False)
    apply(case.folder, case.writes)
    case.read(is_complete=True)
    # A read that does not see that two schedules share a script may add the due time that a line states.
    for missing in ("Access*", "scriptEvent*", "[As]*", "*-old.log", "Event.log", "Access.log", "Event*"):
        fewer = Path(shutil.copytree(case.folder, case.folder.parent / "fewer"))
        for file in fewer.glob(missing):
            file.unlink()
        with case.unchanged(f"a read without {missing}", may_add_due=True):
            assert site.collect(fewer, code=None).returncode in (0, 1), f"the exit code without {missing}"
        shutil.rmtree(fewer)
    for part in cut(case.writes, 4, rng)[:-1]:
        with case.unchanged("a read of an older copy", may_add_due=True):
            site.collect(apply(case.folder.parent / "older copy", part), code=None)


def test_more_files_complete_the_runs(site, rng):
    case = Case(site, "simulation", rng, keeps_state=False)
    for log in (EVENT, SCRIPT_EVENT, ACCESS):
        apply(case.folder, [write for write in case.writes if write.log == log])
        case.read(is_complete=True)
    case.verify()


@pytest.mark.parametrize("is_following", [False, True], ids=["state", "follow"])
def test_runs_are_carried_through_many_rotations(site, rng, is_following):
    """Runs outlive the files with their starts."""
    case = Case(site, "simulation", rng, keeps_state=True)
    parts = between_rotations(writes(case.lines, False, rng.sample(range(len(case.lines)), 14)))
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


def test_thousands_of_runs_are_each_recorded_once_although_the_collector_is_killed(site, rng):
    """A first read of several batches, which is killed after one."""
    plan = Plan(rng.randrange(10**6), "busy", duration=8 * HOUR, period_minutes=(1,))
    lines, runs = simulate(plan)
    assert len(runs) > 5000, f"only {len(runs)} runs"
    folder = site.directory / "busy"
    folder.mkdir()
    for log in LOGS:
        (folder / f"{log}.log").write_bytes(
            "".join(f"{line.text}\n" for line in lines if line.log == log).encode()
        )
    state = ("--state", str(site.directory / "busy.state"))
    sending = Breakpoint(site.directory, "write", "socket:*")
    libraries = f"{sending.environment['LD_PRELOAD']} {site.environment['LD_PRELOAD']}"
    environment = site.environment | sending.environment | {"LD_PRELOAD": libraries}
    with (
        Daybook("collect", "filemaker", folder, "--follow", *state, environment=environment) as collector,
        sending.holding(collector, "the first batch is recorded", lambda: site.revisions("busy")),
    ):
        collector.end(signal.SIGKILL)
    assert len(site.runs("busy")) < len(runs)
    site.collect(folder, *state)
    compare(site.revisions("busy"), [expected_facts(run) for run in runs], "the revisions")


def test_a_damaged_state_is_reported(site, rng):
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
        result = site.collect(case.folder, *case.flags, code=None)
        if result.returncode == 0:
            compare(site.runs(case.host), case.expected, "the runs")
        assert result.returncode in (0, 1, 2) and str(state) in result.stderr, str(result)


def test_the_command_of_the_systemd_unit_records_runs_and_ends_cleanly(site, rng):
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
        assert collector.wait(60) == 0, "the exit code after SIGTERM"
    assert os.listdir(state), "no state was saved"
    assert {file: file.stat().st_mtime_ns for file in (folder, *folder.iterdir())} == before, (
        "the logs' times"
    )


def test_following_outlasts_an_outage_of_the_gateway(site, rng):
    case = Case(site, "simulation", rng, keeps_state=True)
    middle = len(case.writes) // 2
    apply(case.folder, case.writes[:middle])
    with case.follow() as collector:
        case.until_caught_up(collector)
        said = collector.said()
        site.server.kill()
        apply(case.folder, case.writes[middle:])
        until(lambda: collector.said() != said, 60, "the collector reports the outage")
        site.server.start_all()
        case.stop_and_verify(collector)


def test_runs_that_could_not_be_sent_go_with_the_next_read(site, rng):
    case = Case(site, "windows", rng, keeps_state=True)
    apply(case.folder, case.writes)
    site.server.kill()
    result = site.collect(case.folder, *case.flags, "--wait", "1", code=None)
    site.server.start_all()
    assert result.returncode in range(1, 5) and result.stderr, str(result)
    case.read(is_complete=True)
    case.verify()
