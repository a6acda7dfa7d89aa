"""What each file of tests costs. The record in Tests/costs.txt lets the slowest files start first."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from checks import ROOT

RECORD: Path = ROOT / "Tests" / "costs.txt"
HEADING: str = "  CPU s  elapsed s  file"


@dataclass
class Cost:
    cpu_seconds: float = 0
    elapsed_seconds: float = 0


def cost_table(costs: Mapping[str, Cost]) -> str:
    """One line for each file. The costliest come last, where a terminal still shows them."""
    rows = sorted(costs.items(), key=lambda row: (round(row[1].cpu_seconds), row[0]))
    lines = [f"{cost.cpu_seconds:7.0f}  {cost.elapsed_seconds:9.0f}  {file}" for file, cost in rows]
    return "\n".join([HEADING, *lines])


def recorded_costs(record: Path = RECORD) -> dict[str, Cost]:
    rows = (line.split(maxsplit=2) for line in record.read_text(encoding="utf-8").splitlines()[1:] if line)
    return {file: Cost(float(cpu), float(elapsed)) for cpu, elapsed, file in rows}


def record_costs(costs: Mapping[str, Cost], record: Path = RECORD) -> None:
    """Keeps the costs of files that did not run, unless they were deleted."""
    merged = {**recorded_costs(record), **costs}
    existing = {file: cost for file, cost in merged.items() if (ROOT / file).exists()}
    record.write_text(cost_table(existing) + "\n", encoding="utf-8")
