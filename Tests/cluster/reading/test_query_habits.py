"""Queries with the habits of other tools, in reads, erasures and whatever stores a query."""

from urllib.parse import unquote, urlencode

import pytest
from support.wire import event

INDEX = "/api/v1/audit_events_fmp/index"
EVENTS = [
    event(
        "locked", script_name="A", host_name="fm1", start_time="2026-01-05T08:00Z", notes=["record is locked"]
    ),
    event("coded", script_name="A", host_name="fm2", start_time="2026-06-05T08:00Z", notes=[{"error": 301}]),
    event(
        "pasted",
        script_name="A",
        host_name="fm2",
        start_time="2026-06-05T09:00Z",
        notes=["Error:301 on host=fm1"],
    ),
    event("bare", host_name="fm3", start_time="2026-06-06T08:00Z", script_name="Weekly Import"),
]
EVENTS[-1].pop("notes", None)


@pytest.fixture(scope="class")
def server(start_cluster):
    server = start_cluster(serve=True)
    server.append(EVENTS)
    yield server
    server.assert_healthy()


def search(server, query):
    return server.call("POST", INDEX, {"q": query})["data"]


@pytest.mark.parametrize(
    ("query", "ids"),
    [
        ("host=fm1", "locked"),
        ("NOT host=fm1", "bare coded pasted"),
        ("error:301", "coded pasted"),
        ("-error:301", "bare locked"),
        ("locked or 301", "coded locked pasted"),
        ("*", "bare coded locked pasted"),
        ("-notes:*", "bare"),
        ("started:2026-01", "locked"),
        ("started:>=2026-06-05 08:30", "bare pasted"),
    ],
)
def test_a_clear_habit_finds_what_was_meant_and_says_how_it_was_read(server, query, ids):
    found = search(server, query)
    assert sorted(row["unique_id"] for row in found["results"]) == ids.split()
    assert "hint" not in found
    assert search(server, found["read_as"])["results"] == found["results"]
    for command in (("search", "--count"), ("replay",), ("export",), ("report", "hosts")):
        said = server.run(*command, "--query", query).stderr
        # Commands add an offset to each date.
        assert f"read as {found['read_as']}" in said or ("2026" in query and "read as " in said and "+00:00" in said)


def test_a_doubtful_habit_keeps_its_result_and_gets_a_hint(server):
    found = search(server, "record is locked or ü")
    assert (found["results"], found["hint"]["query"]) == ([], "record is locked OR ü")
    replay = server.ask("GET", "/v1/events?" + urlencode({"q": "record is locked or ü"}))
    assert unquote(replay.header("Daybook-Query-Hint")).endswith("try record is locked OR ü")


def test_an_empty_result_gets_a_hint_and_another_one_none(server):
    assert "try script:*Import*" in server.run("search", "--query", "script:Import").stderr
    assert server.run("search", "--query", "host:fm1").stderr == ""
    assert "--query outcome:failed" in server.run("search", "outcome:failed").stderr.replace("'", "")
    assert "--query" not in server.run("search", "absent").stderr
    assert "--query outcome:failed" in server.run("search", "failed").stderr.replace("'", "")
    assert "cannot select by revision" in search(server, "revision:2")["hint"]["message"]
    assert "cannot select by the token" in server.run("search", "-q", "written_by:ann", code=1).stderr
    # Months and years stand for all their days, but only after a field of Daybook's.
    for typed, meant in (
        ("started:2024-02", "started:(>=2024-02-01 <=2024-02-29)"),
        ("recorded:>2025", "recorded:>2025-12-31"),
        ("started:2025..2026-04", "started:(>=2025-01-01 <=2026-04-30)"),
        ("time:2025", '(notes.time:2025 OR "time:2025")'),
    ):
        assert search(server, typed)["read_as"] == meant


def test_an_erasure_first_shows_what_it_understood(server):
    words = ("--query", "NOT host=fm1 started:<2026-06-06", "--filter", "since:2026-06-05 08:30")
    done = server.run("erase", *words, "--dry-run")
    assert (
        "(started:>=2026-06-05T08:30:00+00:00) AND (NOT host:fm1 AND started:<2026-06-06T00:00:00+00:00)"
        in (done.stderr)
    )
    assert done.stdout.splitlines()[0] == "pasted"
    assert "spares nothing" not in done.stderr


def test_an_erasure_warns_of_an_excluded_name_that_no_event_has(server):
    done = server.run("erase", "--query=-host:fm1 -script:Weekly", "--dry-run")
    assert "NOT script:Weekly spares nothing" in done.stderr
    assert done.stderr.count("spares nothing") == 1
    assert done.stdout.splitlines()[:3] == ["coded", "pasted", "bare"]


@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        (("--query", "NOT record not found"), 1, 'try NOT "record not found"'),
        (("--query", "started:<11/01/2026"), 2, "more than one date"),
        (("--query", "locked NOT host:fm1 OR host:fm2"), 1, "parentheses"),
        (("--query", "(host!=fm1 OR host!=fm2)"), 1, "try NOT host:fm1 AND NOT host:fm2"),
        (("--query=-host:fm",), 1, "NOT host:fm spares nothing"),
        (("--filter", "not_host_name:FM1"), 1, "not_host_name:FM1 spares nothing"),
        (("--filter", "until:6m"), 2, "minutes or months"),
        (("--filter", "until:11/01/2026"), 2, "more than one date"),
        (("--query", "outcome:failed", "--query", "host:fm1"), 2, "--query is given more than once"),
        (("--search", "locked", "--at-most", "1"), 2, "--at-most is given more than once"),
    ],
)
def test_an_erasure_refuses_what_it_may_have_misunderstood(server, words, code, text):
    assert text in server.run("erase", *words, "--at-most", "9", "--reason", "r", code=code).stderr
    assert search(server, "*")["results"][3]


def test_a_monitor_stores_the_translation_and_refuses_a_doubtful_query(server):
    assert server.run("monitor", "create", "m", "--query", "host=fm1", "--json").json["query"] == "host:fm1"
    for words in (("monitor", "create", "n"), ("monitor", "update", "m"), ("subscription", "create", "n")):
        assert "try host:fm1 OR host:fm2" in server.run(*words, "--query", "host:(fm1 fm2)", code=1).stderr
