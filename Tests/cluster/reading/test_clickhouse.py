"""The recipe of docs/guides/clickhouse.md against ClickHouse's engine: after each run the copy equals Daybook."""

import contextlib
import json
import os
import secrets
import subprocess
from pathlib import Path

import pytest
from support.expiry import events, expire, expiring, record
from support.guides import guide, replaced
from support.harness import HERE, ROOT, require
from support.ports import allocate
from support.restoring import restore
from support.terminal import open_terminal

LOAD = "bash load-clickhouse"
# Of a run that deletes something, up to its first look at the old parts.
STATEMENTS = 10
COMPARED = (
    *("sequence", "revision", "recorded_at", "unique_id", "application", "script_name", "host_name"),
    *("file_name", "start_time_utc", "stop_time_utc", "duration_seconds", "outcome", "notes", "written_by"),
)
# Takes `--query SQL` and standard input as the real client does. Two variables inject faults: the call with
# the number FAIL_AT fails after its statement has run, and an INSERT stores only its last STORE_LAST rows.
CLIENT = """#!/bin/bash
set -euo pipefail
echo >> calls
{ printf '%s\\n' "${2-}"; tail -n "${STORE_LAST-+1}"; } |
    curl -sS --fail-with-body --data-binary @- http://127.0.0.1:PORT/
[[ ${FAIL_AT-} != "$(wc -l < calls)" && ! ( -v STORE_LAST && ${2-} == *JSONEachRow ) ]]
"""


def block(words):
    return guide(words, "clickhouse")


def example(name):
    return Path(ROOT, "docs/examples", name).read_text(encoding="utf-8")


class Recipe:
    """The guide's files in a terminal, between a Daybook and a ClickHouse."""

    def __init__(self, cluster, terminal, clickhouse_port):
        self.cluster = cluster
        self.terminal = terminal
        client = CLIENT.replace("PORT", str(clickhouse_port))
        terminal.write(".build/release/clickhouse-client", client).chmod(0o755)
        # The script has to notice HTTP errors without the terminal's help.
        terminal.write(".curlrc", 'noproxy = "*"\n')
        terminal.write("admin-token", cluster.admin_token).chmod(0o600)
        # Uncompressed, so that a search of the files finds what they hold.
        plain = {"SETTINGS fsync": "SETTINGS default_compression_codec = 'NONE', fsync"}
        terminal.write("daybook.sql", replaced(example("daybook.sql"), plain))
        terminal.write("load-clickhouse", replaced(example("load-clickhouse"), {":7400": f":{cluster.port}"}))
        terminal.run(block("token create"))

    def set_up(self):
        self.terminal.run(block("daybook.sql &&"))

    def select(self, sql):
        self.terminal.write(
            "select.sql", f"{sql} FORMAT JSONEachRow SETTINGS date_time_output_format = 'iso'"
        )
        return [json.loads(line) for line in self.terminal.run("clickhouse-client < select.sql").splitlines()]

    def loaded(self, table="revisions FINAL"):
        rows = self.select(f"SELECT * FROM daybook.{table} ORDER BY sequence")
        return compared([row | {"notes": json.loads(row["notes"] or "null")} for row in rows])

    def assert_equal(self):
        """The table has the revisions of a replay, and the view the events of a search."""
        assert self.loaded() == compared(events(self.cluster))
        search = self.cluster.call(
            "POST", "/api/v1/audit_events_fmp/index", {"application": "planox2", "page.size": 1000}
        )
        assert self.loaded("events") == compared(search["data"]["results"])

    def load(self):
        self.terminal.run(LOAD)
        self.assert_equal()

    def files_with(self, text):
        found = []
        # The engine removes merged parts meanwhile, and only os.walk passes over a folder that is gone.
        for folder, _, names in os.walk(self.terminal.directory / "clickhouse"):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    if text.encode() in Path(folder, name).read_bytes():
                        found.append(name)
        return found

    def post_personal(self):
        """Two revisions that have a new text in every attribute, which is also their unique_id."""
        text = secrets.token_hex(12)
        names = dict.fromkeys(("script_name", "host_name", "file_name"), text)
        for number in range(2):
            record(self.cluster, text, notes=[text, number], **names)
        return text

    def erase(self, unique_id):
        self.cluster.call("POST", "/v1/erasures", {"unique_id": unique_id, "reason": "a request"})


def compared(rows):
    return [{name: row.get(name) for name in COMPARED} for row in rows]


def contents(rows):
    names = (*COMPARED[3:-1], "revision", "updated_in")
    return [{name: row.get(name) for name in names} for row in rows]


@pytest.fixture(params=["clickhouse-oldest", "clickhouse"])
def recipe(request, start_cluster):
    python = Path(ROOT, ".build", request.param, "bin/python")
    if not python.exists():
        pytest.skip("chDB is not installed")
    require("curl")
    cluster, port = start_cluster(**expiring()), allocate(1)
    with open_terminal(cluster.port) as terminal:
        command = [python, "-I", Path(HERE, "support/clickhouse_engine.py")]
        command += [terminal.directory / "clickhouse", str(port)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as engine:
            try:
                assert engine.stdout.readline() == "ready\n", "ClickHouse does not start"
                yield Recipe(cluster, terminal, port)
            finally:
                engine.kill()


def test_each_run_adds_only_the_new_revisions_and_the_view_has_the_newest(recipe):
    cluster = recipe.cluster
    recipe.set_up()
    record(cluster, "a", "b", script_name="Import", stop_time=None)
    recipe.load()
    record(cluster, "a", script_name="Import", notes=[{"rows": 12, "outcome": "failed"}])
    record(cluster, "c", script_name="Prüfen", notes=[{"rows": 5}, 'x"\\\n\n;\0😀', [[{}]]])
    record(
        cluster, "far", script_name="Prüfen", start_time="1900-01-02", stop_time="2299-12-30", notes=[10**30]
    )
    recipe.terminal.run(f"{LOAD} --new-only")
    recipe.assert_equal()
    counts = [list(row.values()) for row in recipe.select(block("JSONExtractInt"))]
    assert counts == [["Import", 2, 1, 12], ["Prüfen", 2, 0, 5]]
    recipe.terminal.run("clickhouse-client --query 'SYSTEM STOP MERGES'")
    recipe.load()
    assert len(recipe.loaded("revisions")) == 5, "a run without news has stored rows"
    record(cluster, "far", start_time="1900-01-02", notes=["a late start"])
    recipe.load()
    record(cluster, "further", start_time="0001-01-02", stop_time="9999-12-30")
    recipe.terminal.run(LOAD)
    further = recipe.loaded()[-1]
    is_oldest = recipe.select("SELECT version() AS version")[0]["version"].startswith("25.8.")
    days = ("1900-01-01", "2299-12-31") if is_oldest else ("0001-01-02", "9999-12-30")
    assert (further["start_time_utc"][:10], further["stop_time_utc"][:10]) == days


def test_recent_events_are_found_without_reading_the_older_ones(recipe):
    recipe.set_up()
    recipe.terminal.run(
        """clickhouse-client --query "INSERT INTO daybook.revisions (sequence, recorded_at, unique_id)
        SELECT number, toDateTime('2026-01-01', 'UTC') + number,
            if(number < 1000, 'old', toString(number % 300)) FROM numbers(200000)" """
    )
    recent = "SELECT sequence FROM daybook.recent(since = '2026-01-03 07:25:00') ORDER BY sequence"
    recipe.terminal.run("clickhouse-client --query 'SET max_rows_to_read = 50000'")
    assert recipe.terminal.exit_code("clickhouse-client --query 'SELECT count() FROM daybook.events'") != 0
    assert [int(row["sequence"]) for row in recipe.select(recent)] == list(range(199_700, 200_000))


def test_erased_events_leave_the_files_and_a_token_that_misses_erasures_fails(recipe):
    early, archived, recent = (recipe.post_personal() for _ in range(3))
    record(recipe.cluster, "kept", notes=["kept for good"])
    recipe.erase(early)
    recipe.set_up()
    recipe.assert_equal()
    assert recipe.files_with(archived)
    assert recipe.files_with(recent)
    recipe.cluster.run("erase", archived, "--reason", "a request", "--wait")
    recipe.erase(recent)
    recipe.terminal.run(LOAD)
    for text in (early, archived, recent):
        assert recipe.files_with(text) == []
    assert recipe.files_with("kept for good")
    recipe.assert_equal()
    recipe.terminal.run("rm clickhouse.token\n" + replaced(block("token create"), {"all": "own"}))
    assert recipe.terminal.exit_code(LOAD) != 0
    assert "Erasures are not listed" in recipe.terminal.output


def test_compacted_and_expired_revisions_are_deleted_and_held_ones_stay(recipe):
    cluster = recipe.cluster
    record(cluster, "first", "held", "reposted", "revised", notes=["replaced by a revision"])
    record(cluster, "first", "reposted", "revised")
    old = recipe.post_personal()
    cluster.run("hold", "add", "held", "--reason", "a case")
    recipe.set_up()
    cluster.run("compact", "--policy", "latest", "--wait")
    cluster.until_settled()
    recipe.load()
    assert len(recipe.loaded()) == 5
    cluster.advance(40)
    record(cluster, "revised", notes=["again"])
    expire(cluster, 30)
    record(cluster, "reposted")
    recipe.load()
    kept = [(row["unique_id"], row["revision"]) for row in recipe.loaded()]
    assert kept == [("held", 1), ("revised", 3), ("reposted", 1)]
    assert recipe.files_with(old) == []


@pytest.mark.parametrize("recipe", ["clickhouse"], indirect=True)
@pytest.mark.one_in(3)
def test_an_interrupted_run_is_completed_by_the_next(recipe):
    """It stored part of its rows, or stopped after any statement."""
    recipe.set_up()
    record(recipe.cluster, "a", "b", "c")
    partly = recipe.post_personal()
    record(recipe.cluster, "d")
    assert recipe.terminal.exit_code(f"STORE_LAST=4 {LOAD}") != 0, "a failed INSERT goes unnoticed"
    assert [row["unique_id"] for row in recipe.loaded()] == [partly, partly, "d"]
    recipe.erase(partly)
    recipe.load()
    assert recipe.files_with(partly) == []
    for call in range(1, STATEMENTS + 1):
        text = recipe.post_personal()
        recipe.terminal.run(f"{LOAD} --new-only")
        recipe.erase(text)
        record(recipe.cluster, f"new-{call}")
        assert recipe.terminal.exit_code(f"rm calls; FAIL_AT={call} {LOAD}") != 0, f"call {call} may fail"
        recipe.load()
        assert recipe.files_with(text) == [], f"after a stop at call {call}"


def test_after_a_restore_the_script_stops_and_the_guide_saves_the_lost_events(recipe, scratch):
    require("jq")
    cluster = recipe.cluster
    cluster.call("POST", "/api/v1/applications/update", {"slug": "planox2", "time_zone": "Europe/Vienna"})
    record(cluster, "saved", stop_time=None)
    cluster.run("backup", scratch / "backup")
    record(
        cluster, "saved", notes=[{"outcome": "failed"}, 'x"\\\n\t\0😀', 10**30, [[{}]]], updated_in="Import"
    )
    record(cluster, "local", start_time="2026-07-01 02:00:00.25", stop_time=None, notes=None)
    record(
        cluster, 'utc "ü"\\', start_time="2026-01-01T01:00:00Z", stop_time="2026-01-01T01:00:05Z", notes=[]
    )
    lost = events(cluster)[1:]
    recipe.set_up()
    before = recipe.loaded()
    restore(cluster, scratch / "backup")
    record(cluster, *(f"other-{number}" for number in range(10)))
    assert recipe.terminal.exit_code(LOAD) != 0
    assert "error: 409" in recipe.terminal.output
    assert recipe.loaded() == before
    recipe.terminal.run(block("> lost.ndjson"))
    recipe.terminal.run(block("append lost.ndjson"))
    assert contents(events(cluster)[11:]) == contents(lost)
    recipe.terminal.run(block("DROP DATABASE"))
    recipe.assert_equal()
