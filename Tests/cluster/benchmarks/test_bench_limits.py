"""tools/bench/limits fills, counts and judges its rows. Nothing is asserted about their costs."""

from pathlib import Path

import pytest
from support.harness import ROOT
from support.ports import allocate
from support.program import daybook


def rows(*options, code):
    port, tool = str(allocate(10)), Path(ROOT, "tools", "bench", "limits")
    done = daybook(*options, "--json", "--ports", port, binary=tool, code=None, timeout=1_800)
    found = {row["name"]: row for row in done.rows}
    errors = {name: row["error"] for name, row in found.items() if row["error"]}
    assert done.returncode == code, f"{errors} {done.stderr}"
    assert not Path(ROOT, ".cluster", port).exists(), "the cluster was left behind"
    return found


@pytest.mark.long_only
def test_every_default_row_finishes_at_a_small_scale_and_reaches_the_lowest_limits():
    found = rows("--scale", "0.001", "--row-seconds", "600", code=0)
    assert [name for name, row in found.items() if not row["verdicts"]] == []
    assert [level["items"] for level in found["users"]["levels"]] == [0, 10, 100]
    past = {name: row["past_limit"] for name, row in found.items() if row["past_limit"]}
    assert past == {"applications": "refused", "sinks": "refused"}


def test_a_row_that_runs_out_of_time_is_unfinished():
    row = rows("--only", "revoked-tokens", "--row-seconds", "2", code=1)["revoked-tokens"]
    assert (row["state"], row["verdicts"]) == ("unfinished", [])
