"""tools/bench/wide compares two programs. Nothing is asserted about their speed."""

from pathlib import Path
from types import SimpleNamespace

import pytest
import wide_table
from support import releases
from support.harness import BINARY, ROOT
from support.program import daybook
from wide_survey import Result


def survey(**rounds):
    results = [
        Result(name, 10, "rows", "", False, 0, seconds, 0, 0, 0)
        for name in rounds
        for seconds in rounds[name]
    ]
    return SimpleNamespace(results=results)


def test_the_median_round_decides_whether_a_row_is_a_fifth_slower():
    before = survey(noisy=[1, 1, 1], slower=[1, 1, 9], close=[1, 1, 1])
    after = survey(noisy=[9, 1, 1], slower=[1.25, 0.5, 1.25], close=[1.15, 1.15, 1.15], new=[9, 9, 9])
    assert wide_table.slower([before, after]) == ["slower"]


@pytest.mark.long_only
def test_replayed_rows_equal_those_of_the_previous_release_byte_for_byte():
    programs = ("--program", releases.program(releases.PREVIOUS), "--program", BINARY)
    result = daybook(*programs, "--only", "same", binary=Path(ROOT, "tools/bench/wide"), timeout=900)
    assert "equal bytes: same.full-as-filled,same.posted-as-filled," in result.stderr
