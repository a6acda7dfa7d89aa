"""tools/bench/search works with each option, and notices wrong counts. Nothing is asserted about speed."""

import functools
from pathlib import Path

import pytest
from support.harness import ROOT
from support.program import daybook


@pytest.fixture(scope="class")
def search(scratch):
    if not Path(ROOT, ".build/clickhouse/bin/python").exists():
        pytest.skip("chDB is not installed")
    options = ("--runs", "1000", "--rounds", "1", "--folder", scratch)
    return functools.partial(daybook, *options, binary=Path(ROOT, "tools/bench/search"), timeout=1_800)


class TestKeptStore:
    def test_all_systems_agree_on_single_posts_and_a_missed_ratio_fails(self, search):
        done = search("--singly", "--within", "0", code=1)
        assert "geometric mean" in done.stdout and "Daybook: segment" in done.stdout, done.stderr

    def test_a_kept_store_is_used_again_and_a_wrong_count_fails(self, search, scratch):
        search("--singly", "--cold")
        (events,) = scratch.glob("*/events.ndjson")
        events.write_text("".join(events.read_text().splitlines(keepends=True)[10:]))
        assert "the counts differ" in search(code=1).stderr


def test_three_nodes_under_posts_answer_the_queries_about_distinct_scripts(search):
    done = search("--nodes", "3", "--posting", "20", "--scripts", "1000", "--query", "--json")
    result = done.json["programs"][0]
    assert len(result["questions"]) == 11
    assert result["posting"]["posts_per_second"] > 0
