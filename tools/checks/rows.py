"""The rows of tools/test."""

import contextlib
import json
import re
import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path

from checks.amounts import Amounts, sample_begin
from checks.log import ROOT, Failed, Log
from checks.schedule import Lane, Row

# Scripts of Tests/cluster; Tests/cluster/README.md says what each is for.
OWN_ROWS = set("clients sinks console tlog package monitoring smtp openapi hostile endurance upgrade".split())
# Those that mostly wait for timers.
WAITING_CHECKS = [
    "mail",
    "minority",
    "members",
    "repair",
    "backup",
    "disk_full",
    "streams",
    "subscriptions",
    "node_health",
    "differing",
    "receipts",
]
CLUSTER_CHECKS = sorted(
    {path.stem for path in ROOT.glob("Tests/cluster/*.py")} - OWN_ROWS - set(WAITING_CHECKS)
)
CLOSING_LINE = re.compile(r"^(\d+) passed, (\d+) failed(?:, \d+ skipped)?$", re.MULTILINE)
TEST_SUMMARY = re.compile(r"Test run with (\d+) tests? .*?(passed|failed) after")
FAILED_TEST = re.compile(r"^✘ Test (?!case |run ).* failed after [\d.]+ seconds", re.MULTILINE)
SEED_COUNTS = re.compile(
    r"^(\d+) seeds, ([\d.]+) cluster-hours, (\d+) crashes, (\d+) disk faults, (\d+) violations$",
    re.MULTILINE,
)
CRASH_COUNTS = re.compile(
    r"^crash points: (\d+) distinct states, (\d+) crashes during recovery, (\d+) violations$",
    re.MULTILINE,
)
MODEL_COUNTS = re.compile(r"^(\d+) states, depth (\d+), 0 violations$", re.MULTILINE)
ZOO_COUNTS = re.compile(r"^(\d+) planted bugs, (\d+) found$", re.MULTILINE)
DRILL_COUNTS = re.compile(
    r"^(\d+) scenarios, \d+ seconds, (\d+) events acknowledged, (\d+) lost, (\d+) duplicated, "
    r"(\d+) reordered, (\d+) altered(?:; (\d+) skipped)?$",
    re.MULTILINE,
)
FAILOVER_LINE = re.compile(r"^ *without service in (\d+) rounds: .*$", re.MULTILINE)
# Nobody steps through these builds, and nobody changes them file by file: without what that needs they
# take a quarter less.
PLAIN = (
    *("-debug-info-format", "none", "-Xswiftc", "-whole-module-optimization"),
    *("-Xswiftc", "-num-threads", "-Xswiftc", "2"),
    *("-Xswiftc", "-no-emit-module-separately-wmo", "-Xswiftc", "-index-ignore-system-modules"),
)
# The one build of the tests has the planted bugs as switches, for the tests that plant them.
TEST_BUILD = ("--scratch-path", ".build/tests", *PLAIN)
TEST_ENVIRONMENT = {"DAYBOOK_PLANTED_BUGS": "1"}


def matched(pattern: re.Pattern[str], output: str, what: str) -> re.Match[str]:
    found = list(pattern.finditer(output))
    if not found:
        raise Failed(f"the output does not say {what}")
    return found[-1]


def counted(output: str) -> int:
    """What the closing line `N passed, N failed` of a script says."""
    passed, failed = map(int, matched(CLOSING_LINE, output, "how many checks passed").groups())
    if failed or not passed:
        raise Failed(f"{failed} of {passed + failed} failed", passed, max(failed, 1))
    return passed


def command(*arguments: str, needs_python: bool = False, seconds: int = 900) -> Callable[[Log], int]:
    """A check by a command that counts its own checks."""

    def check(log: Log) -> int:
        if needs_python:
            log.run("tools/setup", "--python")
        return counted(log.run(*arguments, seconds=seconds, expected=None))

    return check


# The tree


def setup(log: Log) -> int:
    log.run("tools/setup")
    return 1


def formatted(log: Log) -> int:
    if log.run(
        "swift", "format", "lint", "--strict", "-r", "Sources", "Tests", "tools", "Package.swift"
    ).strip():
        raise Failed("swift format has remarks")
    return 1


def tidy(log: Log) -> int:
    log.run("tools/tidy", "--self-test")
    log.run("tools/tidy")
    return 1


def python(log: Log) -> int:
    log.run("tools/setup", "--python")
    log.run(".venv/bin/ruff", "check")
    log.run(".venv/bin/mypy")
    return 2


def javascript(log: Log) -> int:
    log.run("tools/setup", "--types")
    log.run(".venv/bin/oxlint", "--deny", "correctness", "Sources/CConsole/files")
    log.run("tsc", "--project", "tools/checks/tsconfig.json")
    if not (ROOT / ".build" / "eslint").exists():
        log.note("skipped: ESLint, which needs micromamba")
        return 2
    log.run(
        *("micromamba", "run", "--prefix", str(ROOT / ".build" / "eslint")),
        *("eslint", "--config", "tools/checks/eslint.config.mjs", "Sources/CConsole/files"),
    )
    return 3


def console(log: Log) -> int:
    """The console in Chromium; says so where there is none."""
    log.run("tools/setup", "--python")
    with contextlib.suppress(Failed):
        log.run("tools/setup", "--browser")
    return counted(log.run(".venv/bin/python", "Tests/cluster/console.py", seconds=600, expected=None))


def units(log: Log) -> int:
    """The systemd units are well-formed and shut in; says so where there is no systemd."""
    files = sorted((ROOT / "cluster" / "systemd").glob("*.service"))
    if shutil.which("systemd-analyze") is None:
        log.note(f"{len(files)} units skipped: no systemd-analyze here")
        return 1
    with tempfile.TemporaryDirectory() as copies:
        for file in files:
            # The program need not be installed where the units are checked.
            copy = Path(copies, file.name)
            copy.write_text(file.read_text().replace("/usr/bin/daybook", "/bin/true"))
            if log.run("systemd-analyze", "verify", str(copy)).strip():
                raise Failed(f"systemd has remarks about {file.name}")
            log.run("systemd-analyze", "security", "--offline=true", "--threshold=20", str(copy))
    return len(files)


# Builds and unit tests


def release(log: Log) -> int:
    log.run("tools/build", "daybook", "bench", "parse-requests")
    if "libswift" in log.run("ldd", ".build/release/daybook"):
        raise Failed("the release depends on a Swift library")
    if not log.run(".build/release/daybook", "version", seconds=10).strip():
        raise Failed("daybook version says nothing")
    return 1


def test_build(log: Log) -> int:
    log.run("swift", "build", "--build-tests", *TEST_BUILD, environment=TEST_ENVIRONMENT)
    return 1


def previous(log: Log) -> int:
    """Builds the previous release, for the check of upgrades."""
    log.run("python3", "-m", "support.releases", environment={"PYTHONPATH": "Tests/cluster"})
    return 1


def swift_test(log: Log, *arguments: str, environment: dict[str, str]) -> int:
    output = log.run("swift", "test", *arguments, environment=environment, expected=None)
    count, verdict = matched(TEST_SUMMARY, output, "how many tests ran").groups()
    failed = len(FAILED_TEST.findall(output))
    if verdict != "passed" or int(count) == 0:
        raise Failed(f"{failed} of {count} tests failed", int(count) - failed, max(failed, 1))
    return int(count)


def tests(log: Log) -> int:
    return swift_test(log, "--skip-build", *TEST_BUILD, environment=TEST_ENVIRONMENT)


def sanitized(sanitizer: str, targets: str) -> Callable[[Log], int]:
    """Runs tests with a sanitizer; nothing but what they need is built with it."""

    def check(log: Log) -> int:
        return swift_test(
            log,
            *("--sanitize", sanitizer, "--scratch-path", f".build/{sanitizer}", *PLAIN),
            environment={"DAYBOOK_TESTS": targets, "ASAN_OPTIONS": "detect_leaks=0"},
        )

    return check


# Simulations


def simulator(log: Log) -> int:
    log.run("tools/simulate", "--seeds", "1")
    return 1


def seeds(amounts: Amounts) -> Callable[[Log], int]:
    def check(log: Log) -> int:
        total = 0
        coverage = ["--coverage"] if amounts.covers else []
        for first in (1, 10_000_000 + sample_begin(amounts.seeds)):
            output = log.run(
                *("tools/simulate", "--seeds", str(amounts.seeds), "--from", str(first), *coverage),
                seconds=14_400,
                expected=None,
            )
            counts = matched(SEED_COUNTS, output, "how many seeds ran")
            log.note(f"from {first}: {counts[0]}")
            if int(counts[1]) != amounts.seeds or int(counts[5]):
                raise Failed(counts[0])
            if "never reached" in output:
                raise Failed("a rare situation was never reached")
            total += int(counts[1])
        return total

    return check


def crash_points(amounts: Amounts) -> Callable[[Log], int]:
    def check(log: Log) -> int:
        scripts = amounts.crash_scripts
        output = log.run(
            *("tools/simulate", "--crash-points", str(scripts)),
            *("--from", str(1 + sample_begin(scripts))),
            seconds=3600,
            expected=None,
        )
        states, recoveries, violations = map(int, matched(CRASH_COUNTS, output, "its counts").groups())
        if states < 300 * scripts or recoveries < 30 * scripts or violations:
            raise Failed(f"{states} states, {recoveries} crashes in recovery, {violations} violations")
        return states + recoveries

    return check


def model_check(amounts: Amounts) -> Callable[[Log], int]:
    def check(log: Log) -> int:
        states = str(amounts.model_states)
        output = log.run("tools/simulate", "--model-check", "--states", states, seconds=3600)
        counts = matched(MODEL_COUNTS, output, "how many states it saw")
        if int(counts[1]) < amounts.model_states * 0.9:
            raise Failed(f"only {counts[1]} states")
        return 1

    return check


def bug_zoo(log: Log) -> int:
    output = log.run("tools/simulate", "--zoo", seconds=2400, expected=None)
    planted, found = map(int, matched(ZOO_COUNTS, output, "how many bugs are found").groups())
    if planted < 40 or found != planted:
        raise Failed(f"{found} of {planted} planted bugs are found", found, max(1, planted - found))
    return found


# Real processes


def clients(log: Log) -> int:
    """Clients and a proxy of others; says what is not installed here."""
    log.run("tools/setup", "--clients")
    # Large, and not for every system: what cannot be had is skipped.
    with contextlib.suppress(Failed):
        log.run("tools/setup", "--browser")
    output = log.run("python3", "Tests/cluster/clients.py", seconds=600, expected=None)
    log.note(matched(re.compile(r"^\d+ skipped$", re.MULTILINE), output, "what it skipped")[0])
    return counted(output)


def with_programs(log: Log, option: str, *arguments: str) -> int:
    """A check with programs of others, which `tools/setup` installs; says what it skips without them."""
    with contextlib.suppress(Failed):
        log.run("tools/setup", option)
    output = log.run(*arguments, seconds=900, expected=None)
    if skipped := re.search(r"^skipped: .*$", output, re.MULTILINE):
        log.note(skipped[0])
    return counted(output)


def sinks(log: Log) -> int:
    log.run("tools/setup", "--python")
    return with_programs(log, "--syslog", ".venv/bin/python", "Tests/cluster/sinks.py")


def signed_tree(log: Log) -> int:
    with contextlib.suppress(Failed):
        log.run("tools/setup", "--witness")
    return with_programs(log, "--go", "python3", "Tests/cluster/tlog.py")


def packages(log: Log) -> int:
    return with_programs(log, "--packages", "python3", "Tests/cluster/package.py")


def monitoring(log: Log) -> int:
    return with_programs(log, "--monitoring", "python3", "Tests/cluster/monitoring.py")


def upgrade(log: Log) -> int:
    """Nodes of the previous release beside new ones; says so where the history does not have it."""
    output = log.run("python3", "Tests/cluster/upgrade.py", expected=None)
    if skipped := re.search(r"^\d+ skipped: .*$", output, re.MULTILINE):
        log.note(skipped[0])
        return 1
    return counted(output)


def drilled(log: Log, *arguments: str) -> tuple[int, str]:
    """Runs scenarios with real processes in network namespaces; returns how many ran, and the output."""
    output = log.run("tools/drill", *arguments, seconds=1800, expected=None)
    counts = matched(DRILL_COUNTS, output, "what became of the events")
    log.note(counts[0])
    run, events, *broken, skipped = (int(count or 0) for count in counts.groups())
    if any(broken) or (run and not events) or (not run and not skipped) or "FAILED" in output:
        raise Failed("a promise was broken")
    return run, output


def drill(amounts: Amounts) -> Callable[[Log], int]:
    def check(log: Log) -> int:
        log.run("tools/setup", "--drill")
        log.run("tools/drill", "--self-test", seconds=60)
        names = sorted(path.stem for path in (ROOT / "cluster" / "scenarios").glob("*.txt"))
        if amounts.drills:
            begin = sample_begin(amounts.drills, len(names))
            names = (names + names)[begin : begin + amounts.drills]
        chosen = [word for name in names for word in ("--scenario", name)]
        return max(drilled(log, "--seconds", str(amounts.drill_seconds), *chosen)[0], 1)

    return check


def drill_failover(amounts: Amounts) -> Callable[[Log], int]:
    """Leaders killed and their disks hung, one after the other."""

    def check(log: Log) -> int:
        log.run("tools/setup", "--drill")
        seconds = str(amounts.failover_seconds)
        run, output = drilled(log, "--scenario", "failover", "--seconds", seconds)
        if not run:
            return 1
        rounds = matched(FAILOVER_LINE, output, "how long nobody led")
        log.note(rounds[0].strip())
        if int(rounds[1]) < amounts.failover_rounds:
            raise Failed(f"fewer than {amounts.failover_rounds} rounds")
        return int(rounds[1])

    return check


def bench(log: Log) -> int:
    output = log.run(
        *("tools/bench/run", "--clients", "8", "--seconds", "1", "--modes", "single,bulk,replay"),
        *("--json", "--ports", "7900"),
        seconds=300,
    )
    runs = json.loads(output[output.index("{") :])["runs"]
    if {run["mode"] for run in runs} != {"single", "bulk", "replay"}:
        raise Failed("a mode is missing from the result")
    if any(run["events_per_second"] <= 0 for run in runs):
        raise Failed("a mode moved no events")
    return 1


# Rows of which `tools/test --long` runs more; of the others there is no more.
LONG_ROWS = {
    "openapi",
    "drill",
    "drill-failover",
    "endurance",
    "seeds",
    "crash-points",
    "model-check",
    "fuzz",
}


def all_rows(amounts: Amounts) -> list[Row]:
    """In the order in which a lane takes them: what others need comes first."""

    def cluster(name: str, check: Callable[[Log], int], *needs: str) -> Row:
        return Row(name, check, needs=("release", *needs))

    def patient(name: str, check: Callable[[Log], int]) -> Row:
        return Row(name, check, needs=("release",), lane=Lane.PATIENCE)

    def processors(name: str, check: Callable[[Log], int], *needs: str) -> Row:
        return Row(name, check, needs=("setup", *needs), lane=Lane.PROCESSORS)

    def script(name: str, lane: Lane = Lane.CLUSTERS) -> Row:
        check = command("python3", f"Tests/cluster/{name}.py")
        return Row(f"cluster-{name.replace('_', '-')}", check, needs=("release",), lane=lane)

    seconds = str(amounts.openapi_seconds)
    return [
        Row("setup", setup),
        processors("release", release),
        Row("format", formatted, needs=("setup",)),
        Row("tidy", tidy),
        Row("python", python, needs=("setup",)),
        Row("javascript", javascript, needs=("python",)),
        Row("units", units),
        processors("test-build", test_build),
        processors("tests", tests, "test-build"),
        processors("simulator", simulator),
        processors("previous", previous),
        *map(script, CLUSTER_CHECKS),
        cluster("clients", clients),
        patient("sinks", sinks),
        *(script(name, Lane.PATIENCE) for name in WAITING_CHECKS),
        cluster("console", console),
        cluster("cluster-tlog", signed_tree),
        cluster("packages", packages),
        cluster("monitoring", monitoring),
        cluster("smtp", command(".venv/bin/python", "Tests/cluster/smtp.py", needs_python=True)),
        cluster("conformance", command(".venv/bin/python", "tools/conformance/run", needs_python=True)),
        cluster(
            "openapi",
            command(
                *(".venv/bin/python", "Tests/cluster/openapi.py", "--seconds", seconds),
                needs_python=True,
            ),
        ),
        # These judge latencies, so they come when no other cluster runs any more.
        script("hostile"),
        cluster("drill", drill(amounts)),
        cluster("drill-failover", drill_failover(amounts)),
        patient(
            "endurance",
            command(
                *("python3", "Tests/cluster/endurance.py", "--seconds", str(amounts.stream_seconds)),
                seconds=amounts.stream_seconds + 300,
            ),
        ),
        cluster("bench", bench),
        cluster("cluster-upgrade", upgrade, "previous"),
        processors("bug-zoo", bug_zoo, "simulator"),
        processors("seeds", seeds(amounts), "simulator"),
        processors("crash-points", crash_points(amounts), "simulator"),
        processors("model-check", model_check(amounts), "simulator"),
        processors("races", sanitized("thread", "LinuxTests|ServerTests")),
        # Where the unsafe code is; the fuzzers' build has it under this sanitizer too.
        processors("addresses", sanitized("address", "LinuxTests|CryptoTests|CompressionTests")),
        processors("fuzz", command("tools/fuzz", "--seconds", str(amounts.fuzz_seconds), seconds=3600)),
    ]
