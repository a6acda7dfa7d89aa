"""`daybook export` writes the format that its file's name says, and the columns that the console has."""

import csv
import json

import pytest
from support.guides import guide
from support.wire import event


@pytest.fixture(scope="class")
def runs(server):
    start = event("run", application="planox2")
    notes = [{"error": 301, "message": "Record is in use"}, "twice; -3 in stock"]
    server.append([start, start | {"stop_time": start["start_time"], "notes": notes}])
    return server


class TestExportFiles:
    @pytest.mark.parametrize("name", ["runs.arrow", "runs.csv.gz", "runs.tsv", "runs.xlsx"])
    def test_an_ending_that_is_no_format_needs_the_flag(self, runs, tmp_path, name):
        assert "--format" in runs.run("export", "-o", tmp_path / name, code=2).stderr
        assert not list(tmp_path.iterdir())
        runs.run("export", "-o", tmp_path / name, "--format", "csv")
        assert (tmp_path / name).read_text(encoding="utf-8-sig").startswith("sequence,")

    @pytest.mark.parametrize(
        ("name", "start"), [("a.jsonl", "{"), ("a.NDJSON", "{"), ("v1.2/runs", "sequence,")]
    )
    def test_the_ending_gives_the_format(self, runs, tmp_path, name, start):
        path = tmp_path / name
        path.parent.mkdir(exist_ok=True)
        runs.run("export", "-o", path)
        assert path.read_text(encoding="utf-8-sig").startswith(start)

    def test_the_reason_is_a_column_as_it_is_over_http(self, runs):
        text = runs.run("export", "--revisions", "newest", "--columns", "outcome,reason", text=False).stdout
        assert text == runs.ask("GET", "/v1/export?revisions=newest&columns=outcome,reason").body
        row = next(csv.DictReader(text.decode("utf-8-sig").splitlines()))
        assert (row["outcome"], row["reason"]) == ("failed", "error 301: Record is in use")
        assert "outcome, reason" in runs.run("export", "--columns", "cause", code=2).stderr

    def test_the_recipe_for_programs_gives_one_exact_line_for_each_run(self, runs, tmp_path):
        *words, name = guide("-o runs.ndjson", "exports").split()[1:]
        runs.run(*words, tmp_path / name)
        (row,) = map(json.loads, (tmp_path / name).read_text().splitlines())
        assert (row["outcome"], row["notes"][1]) == ("failed", "twice; -3 in stock")
