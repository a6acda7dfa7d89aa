"""The rows of tools/test, in the order in which a lane takes them."""

import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace

from checks import clusters, inputs, swift, tree
from checks.amounts import LONG, ROUND, SAMPLE, Amounts
from checks.clusters import script
from checks.log import Log
from checks.results import Result
from checks.schedule import Lane, Row, select

# Scripts of Tests/cluster that mostly wait for timers, the longest first.
WAITING_SCRIPTS = (
    *("monitors", "incident_messages", "token_expiry", "jobs_spool"),
    *("sinks", "mail", "minority", "repair", "members", "streams", "subscriptions", "endurance"),
    *("many_erasures", "syslog_ng", "sink_skips", "can_stop", "cut_links", "slow_uploads"),
    *("disk_full", "smtp", "exim", "node_health", "differing", "receipts", "complete_exports"),
)
# Other long ones start first, so that none of them runs alone at the end.
SLOW_SCRIPTS = (
    *("console", "console_admin", "console_scripts", "console_truth", "contract", "openapi", "package"),
    *("exports", "hostile", "backup"),
)


def can_build() -> bool:
    """Whether builds can start while tools/setup installs the rest."""
    if not (shutil.which("swift") and shutil.which("pkg-config")):
        return False
    libraries: list[str] = ["openssl", "zlib", "libzstd"]
    return subprocess.run(["pkg-config", "--exists", *libraries], check=False).returncode == 0


def build_rows() -> list[Row]:
    needs = () if can_build() else ("setup",)
    rows = [
        Row("setup", tree.setup),
        Row("test-build", swift.test_build, needs, Lane.BACKGROUND),
        # The clusters wait for the release, so nothing else is to slow it down.
        Row("previous", swift.previous, (*needs, "release"), Lane.BACKGROUND),
    ]
    return rows if "DAYBOOK_TEST_BINARY" in os.environ else [*rows, Row("release", swift.release, needs)]


def program_row(name: str, check: Callable[[Log], Result], *more_inputs: str) -> Row:
    return Row(name, check, ("setup", "release"), inputs=(*inputs.PROGRAM, *more_inputs))


def script_rows(amounts: Amounts) -> list[Row]:
    """One row for each script in Tests/cluster."""
    arguments = {
        "openapi": ["--seconds", str(amounts.openapi_seconds)],
        "forged_stores": [str(amounts.store_mutants), str(ROUND * amounts.store_mutants)],
        "forgeries": ["--mutants", str(amounts.forgeries), "--seed", str(ROUND)],
        "endurance": ["--seconds", str(amounts.stream_seconds)],
        "hostile": ["--timed"] if amounts.is_timed else ["--seconds", "1", "--part", str(ROUND)],
    }
    first = (*SLOW_SCRIPTS, *WAITING_SCRIPTS)
    names = {path.stem for path in inputs.CLUSTER_TESTS.glob("*.py")}
    rows = []
    for name in (*first, *sorted(names - set(first))):
        check = script(f"Tests/cluster/{name}.py", *arguments.get(name, []), seconds=3600)
        files = inputs.script_inputs(inputs.CLUSTER_TESTS / f"{name}.py")
        row = Row(f"cluster-{name.replace('_', '-')}", check, ("setup", "release"), inputs=files)
        if name in arguments:
            row = replace(row, inputs=(*files, inputs.AMOUNTS))
        if name in WAITING_SCRIPTS:
            row = replace(row, lane=Lane.WAITING)
        if name in ("upgrade", "count_figures"):
            row = replace(row, needs=(*row.needs, "previous"))
        if name == "hostile" and amounts.is_timed:
            row = replace(row, lane=Lane.ALONE)
        rows.append(row)
    return rows


def simulation_row(name: str, check: Callable[[Log], Result]) -> Row:
    return Row(name, check, ("test-build",), Lane.BACKGROUND, inputs.SIMULATIONS)


def simulation_rows(amounts: Amounts) -> list[Row]:
    return [
        simulation_row("seeds", swift.seeds(amounts.seeds, amounts.covers)),
        simulation_row("delivery-seeds", swift.seeds(amounts.delivery_seeds, amounts.covers, "--delivery")),
        simulation_row("crash-points", swift.crash_points(amounts)),
        simulation_row("model-check", swift.model_check(amounts)),
    ]


def default_rows() -> list[Row]:
    return [
        *build_rows(),
        Row("format", tree.formatted, ("setup",), inputs=("*.swift", ".swift-format", "tools/checks/tree.py")),
        Row("tidy", tree.tidy, ("setup",), inputs=inputs.EVERYTHING),
        Row("python", tree.python, ("setup",), inputs=inputs.EVERYTHING),
        Row("javascript", tree.javascript, ("setup",), inputs=("Sources/Front/CConsole/*", "tools/*")),
        Row("units", tree.units, ("setup",)),
        Row("tools", tree.tools, ("setup",)),
        # Not in the background: some of them run servers with real timers.
        Row("tests", swift.tests, ("test-build",), inputs=inputs.SWIFT_TESTS),
        program_row("model", script("Tests/model/run.py"), "Tests/model/*", "docs/reference/outcome.md"),
        program_row("drill", clusters.drill(SAMPLE), inputs.AMOUNTS),
        *script_rows(SAMPLE),
        program_row("conformance", script("tools/conformance/run")),
        simulation_row("bug-zoo", swift.bug_zoo),
        *simulation_rows(SAMPLE),
    ]


def long_rows() -> list[Row]:
    """What the default run leaves out, or takes a sample of."""
    needs = ("setup", "release")
    rows = [
        Row("model", script("Tests/model/run.py", "--fresh", "--seconds", "1800", seconds=3600), needs),
        *select(script_rows(LONG), ["cluster-openapi", "cluster-endurance", "cluster-hostile"]),
        # It builds that release first.
        Row("cluster-upgrade", script("Tests/cluster/upgrade.py", "--from", "0.1.0", seconds=3600), needs),
        Row("steady", script("tools/bench/steady"), needs),
        *simulation_rows(LONG),
        Row("fuzz", script("tools/fuzz", "--seconds", "60", seconds=14_400), ("setup",), Lane.BACKGROUND),
        Row("races", swift.sanitized("thread", "LinuxTests|ServerTests"), ("setup",)),
        # Where the unsafe code is; the fuzzers' build has it under this sanitizer too.
        Row("addresses", swift.sanitized("address", "LinuxTests|CryptoTests|CompressionTests"), ("setup",)),
        Row("drill", clusters.drill(LONG), needs, Lane.ALONE),
        Row("drill-failover", clusters.drill_failover, needs, Lane.ALONE),
    ]
    return select([*build_rows(), *rows], [row.name for row in rows])
