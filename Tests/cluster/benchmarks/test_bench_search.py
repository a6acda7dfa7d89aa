"""tools/bench/search works with each option, and notices wrong counts. Nothing is asserted about speed."""

import functools
from pathlib import Path

import pytest
from support.harness import BINARY, ROOT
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


@pytest.mark.long_only
def test_two_programs_are_measured_live_on_copies_of_one_store(search, scratch):
    def kept_files():
        return {path: path.stat().st_mtime_ns for path in scratch.glob("*/daybook-1-bulk/**/*")}

    brief = ("--seconds", "0", "--limit", "0", "--json")
    alone = search("--live-only", *brief).json
    assert (len(alone["programs"]), len(alone["live"])) == (0, 1)
    before = kept_files()
    both = search("--live", "--program", BINARY, "--program", BINARY, "--readers", "0.2", *brief).json
    assert before and kept_files() == before
    assert [result["mean_ratio"] > 0 for result in both["programs"]] == [True, True]
    assert [len(result["beside_readers"]) for result in both["programs"]] == [1, 1]
    for result in both["live"]:
        settled, erased, without = result["cases"]
        assert settled["posts"] > 0 and erased["report_ratio"] > 0
        assert erased["erasure_s"] > 0 and without["posts"] > 0


def test_three_nodes_under_posts_answer_the_queries_about_distinct_scripts(search):
    done = search("--nodes", "3", "--posting", "20", "--scripts", "1000", "--query", "--json")
    result = done.json["programs"][0]
    assert len(result["questions"]) == 12
    assert result["reduced_mean_ratio"] > 0
    assert result["posting"]["posts_per_second"] > 0
