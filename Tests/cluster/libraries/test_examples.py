"""The programs of docs/examples. test_failures.py runs the readers through the failures of a cluster."""

import contextlib
import itertools
import sqlite3
import sys

import pytest
from support.cluster import TIMEOUT
from support.expiry import record
from support.guides import guide
from support.harness import ROOT, until
from support.library_drivers import PYTHON_PATH
from support.library_site import Example
from support.program import daybook
from support.restoring import restore
from support.swift_package import programs
from support.terminal import Terminal

STOP = {"stop_time": "2026-11-24T03:12:00Z", "notes": [{"outcome": "failed"}]}
FAILING_CURSOR = """
    CREATE TRIGGER failing BEFORE UPDATE ON position WHEN EXISTS (SELECT 1 FROM events WHERE unique_id = 'third')
    BEGIN SELECT RAISE(ABORT, 'the cursor cannot be stored'); END"""


@pytest.fixture
def reader(host, language):
    example = Example(language, host.client_variables(host.token), host.directory)
    yield example
    example.kill()


def search(host):
    rows = host.run("search", "--limit", "0", "--json", token=host.token).rows
    return {row["unique_id"]: row for row in rows}


def until_right(reader, host):
    expected = search(host)
    until(lambda: reader.table() == expected, TIMEOUT, "the table equals the search", 0.05)


def execute(reader, statement, *values):
    with contextlib.closing(sqlite3.connect(reader.folder / "events.db")) as database, database:
        return database.execute(statement, values).fetchall()


def test_a_producer_sends_what_it_has_spooled_in_an_outage(host, scratch, language):
    script = (sys.executable, f"{ROOT}/docs/examples/producer.py")
    binary, *words = (programs()["producer"],) if language == "swift" else script
    variables = PYTHON_PATH | host.client_variables(host.token)

    def produce():
        return daybook(*words, binary=binary, environment=variables, cwd=scratch).stdout

    host.stop()
    assert "waits in the spool" in produce()
    host.start_all()
    assert "is recorded" in produce()
    expected = [
        ("Open shop", "ok", [{"outcome": "ok"}]),
        ("Import orders", "running", []),
        ("Import orders", "ok", [{"rows": 3}, {"outcome": "ok"}]),
    ]
    assert [
        (row["script_name"], row["outcome"], row.get("notes", [])) for row in host.replay()
    ] == expected * 2


def test_a_row_is_stored_only_together_with_its_cursor(host, reader):
    record(host, "first")
    until_right(reader, host)
    execute(reader, FAILING_CURSOR)
    record(host, "second", "third", "fourth")
    assert reader.program.wait() != 0
    assert "the cursor cannot be stored" in reader.program.said()
    assert execute(reader, "SELECT unique_id FROM events ORDER BY sequence") == [("first",), ("second",)]
    execute(reader, "DROP TRIGGER failing")
    reader.start()
    until_right(reader, host)


def test_a_restart_row_after_the_cursor_is_obeyed_once(host, reader, scratch):
    record(host, "first", "second")
    host.run("backup", scratch / "backup")
    restore(host, scratch / "backup")
    until_right(reader, host)
    reader.kill()
    log = host.ask("GET", "/health/live").header("Daybook-Log")
    execute(reader, "UPDATE position SET cursor = ?", f"{log}:1:0")
    execute(reader, "INSERT INTO events VALUES (1000000, 'stale', ?)", '{"unique_id":"stale"}')
    record(host, "third")
    reader.start()
    until_right(reader, host)
    assert "stale" in reader.table("set_aside") and "third" not in reader.table("set_aside")


def test_the_guide_posts_what_a_restore_has_lost_and_nothing_outdated(host, reader, scratch):
    """Each run's revisions fall before the backup, between backup and restore, or after it, in every way."""
    revisions = ({}, {"notes": ["half"]}, {"notes": ["most"]}, STOP, STOP | {"notes": ["corrected"]})
    phases = (itertools.combinations_with_replacement("abc", count) for count in range(1, 6))
    runs = ["".join(run) for run in itertools.chain(*phases)]

    def post(phase):
        for number, members in enumerate(revisions):
            record(host, *(run for run in runs if run[number : number + 1] == phase), **members)
        until_right(reader, host)

    post("a")
    host.run("backup", scratch / "backup")
    record(host, "late-start", **STOP)
    post("b")
    restore(host, scratch / "backup")
    record(host, "late-start")
    post("c")
    terminal = Terminal(reader.folder, host.port)
    terminal.write("admin-token", host.admin_token).chmod(0o600)
    terminal.run(guide("FROM set_aside AS old", "replay"))
    wanted = {run: revisions[len(run) - 1].get("notes") for run in runs} | {"late-start": STOP["notes"]}
    assert {name: row.get("notes") or None for name, row in search(host).items()} == wanted
