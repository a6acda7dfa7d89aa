"""tools/bench/space measures a store before and after a compaction."""

from pathlib import Path

from support.harness import BINARY, ROOT
from support.program import daybook


def test_each_kind_of_file_is_measured_without_preallocated_bytes(tmp_path):
    options = ("--runs", "500", "--program", BINARY, "--folder", tmp_path, "--json")
    (result,) = daybook(*options, binary=Path(ROOT, "tools/bench/space"), timeout=900).json["programs"]
    for figures in (result["before"], result["after"]):
        assert min(figures.values()) > 0, figures
        assert figures["total"] < 1_000 and figures["preallocated_mib"] >= 16
    assert list(tmp_path.glob("daybook-space-*")) == []
