"""The end of the output of tools/test: each failure and skip, and the counts."""

from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

from checks.costs import Cost

# pytest's exit code after a whole run with failures.
TESTS_FAILED: int = 1


@dataclass
class Totals:
    allows_skips: bool
    passed: int = 0
    failures: list[str] = field(default_factory=list)
    skips: list[str] = field(default_factory=list)
    costs: dict[str, Cost] = field(default_factory=dict)

    def add_pytest_run(self, report: Path, exit_code: int) -> None:
        """Reads a JUnit report. A test with the property `checks` stands for that many."""
        failures_before = len(self.failures)
        # A test that Ctrl-C interrupted has an entry without a name.
        for case in ElementTree.parse(report).iterfind(".//testcase[@name]") if report.exists() else ():
            self.add_cost(case)
            problems = [child for child in case if child.tag in ("failure", "error")]
            skip = case.find("skipped")
            if problems:
                self.failures.append(describe(case, problems[0]))
            elif skip is None:
                checks = case.find("properties/property[@name='checks']")
                self.passed += 1 if checks is None else int(checks.attrib["value"])
            elif self.allows_skips:
                self.skips.append(describe(case, skip))
            else:
                self.failures.append(f"{describe(case, skip)} (CI allows no skip)")
        if exit_code and (exit_code != TESTS_FAILED or len(self.failures) == failures_before):
            self.failures.append(f"pytest exited with {exit_code}")

    def add_cost(self, case: ElementTree.Element) -> None:
        cpu = case.find("properties/property[@name='cpu']")
        if cpu is not None:
            cost = self.costs.setdefault(case.attrib["file"], Cost())
            cost.cpu_seconds += float(cpu.attrib["value"])
            cost.elapsed_seconds += float(case.attrib["time"])

    def __str__(self) -> str:
        lines = [f"skipped: {skip}" for skip in self.skips] + [f"failed: {one}" for one in self.failures]
        counts = f"{self.passed} passed, {len(self.failures)} failed, {len(self.skips)} skipped"
        return "\n".join([*lines, counts])


def describe(case: ElementTree.Element, outcome: ElementTree.Element) -> str:
    reason = outcome.get("message", "").partition("\n")[0][:200]
    return f"{case.get('file', case.get('classname'))}: {case.get('name')} -- {reason}"
