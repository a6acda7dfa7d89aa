"""The simulator finds the planted bugs (tools/simulator/README.md)."""

import bug_zoo
from support.tools import numbers, run_tool

# These stored runs are short enough for the quick build, and each shows several bugs.
SHORT_RUNS = {("cluster", 1), ("delivery", 1), ("log", 1)}


def test_planted_bugs_are_found(planted_simulator, pytestconfig, record_property):
    if pytestconfig.getoption("long"):
        names = {bug.name for bug in bug_zoo.planted_bugs()} - bug_zoo.found_elsewhere()
        flags = []
    else:
        names = {name for name, run in bug_zoo.stored_findings().items() if (run.hunt, run.seed) in SHORT_RUNS}
        names.add("entry-wakes-nobody")
        # A search would take too long in the quick build.
        flags = ["--stored-only"]
    output = run_tool("tools/bug_zoo.py", planted_simulator, *flags, *(f"--only={name}" for name in sorted(names)))
    planted, found = numbers(r"(\d+) planted bugs, (\d+) found", output)
    assert found == planted == len(names) >= 10
    record_property("checks", found)
