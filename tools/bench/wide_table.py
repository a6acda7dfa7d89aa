"""The table of tools/bench/wide: the median round of each row, beside its yardstick or the first program's."""

import dataclasses
import json
from collections.abc import Iterator

from wide_survey import Result, Survey

# A row counts as slower from this multiple of the first program's time on.
SLOWER: float = 1.2


def medians(survey: Survey) -> dict[str, Result]:
    rounds: dict[str, list[Result]] = {}
    for result in survey.results:
        rounds.setdefault(result.name, []).append(result)
    return {name: sorted(found, key=cost)[len(found) // 2] for name, found in rounds.items()}


def cost(result: Result) -> float:
    return result.seconds / max(result.count, 1)


def rows(surveys: list[Survey]) -> Iterator[tuple[int, Result, float | None, str]]:
    """Yields the number of a program, its result, and its cost as a multiple of something, with that thing's name."""
    tables = [medians(survey) for survey in surveys]
    for name in dict.fromkeys(name for table in reversed(tables) for name in table):
        for number, table in enumerate(tables, 1):
            if result := table.get(name):
                other = tables[0].get(name if number > 1 else f"yardstick.{result.yardstick}")
                ratio = cost(result) / cost(other) if other else None
                yield number, result, ratio, "program 1" if number > 1 else result.yardstick


def slower(surveys: list[Survey]) -> list[str]:
    return [
        result.name for number, result, ratio, _ in rows(surveys) if number > 1 and (ratio or 0) >= SLOWER
    ]


def show(surveys: list[Survey], as_json: bool) -> None:
    if not as_json:
        print(
            f"{'':36}{'count':>9}{'client':>16}{'server':>8}{'elapsed':>8}{'MB':>8}{'a second':>16}{'cost':>16}"
        )
    for number, result, ratio, other in rows(surveys):
        if as_json:
            print(json.dumps(dataclasses.asdict(result) | {"program": number, "ratio": ratio, "of": other}))
            continue
        print(
            f"{result.name:34}{number:2}{result.count:>9,} {result.unit:7}{result.client_seconds:8.3f}"
            f"{result.server_seconds:8.3f}{result.elapsed_seconds:8.2f}"
            f"{result.client_megabytes:6}/{result.server_megabytes:<5}{1 / cost(result):>12,.1f} "
            f"{'elapsed' if result.is_elapsed else 'CPU':7}" + (f"{ratio:8.2f} x {other}" if ratio else "")
        )
