"""An erasure takes only what was named, by the same rules in a script and over HTTP."""

import shlex

import pytest
from support.wire import event

ANN = "ann@example.com"
REASON = ("--reason", "request 12")
NOTES = {
    "ann": f"mail to <{ANN}>.",
    "escaped": f"first line\n{ANN}",
    "joann": f"mail to jo{ANN}",
    "jo.ann": f"mail to jo.{ANN}",
    "abroad": f"mail to {ANN}.au",
    "bob": "mail to bob@example.com",
}


def post_all(server):
    server.append([event(name, notes=[note]) for name, note in NOTES.items()])


def left(server):
    return {row["unique_id"] for row in server.replay() if not row.get("erased")}


def preview(server, *selection):
    return server.run("erase", *selection, "--dry-run", "--json").json


@pytest.mark.parametrize("flag", ["--search", "--query"])
def test_the_printed_command_erases_what_has_the_text_only_inside_a_word(server, flag):
    post_all(server)
    server.run("export", "--search", f"jo{ANN}")
    done = server.run("erase", flag, ANN, "--filter", "host_name:fms-01", "--at-most", "9", *REASON, "--json")
    assert (done.json["erased"], done.json["inside_words"], done.json["records"]) == (2, 3, [])
    assert left(server) == {"joann", "jo.ann", "abroad", "bob"}

    assert "3 other events and 1 record or setting have the text only inside a word" in done.stderr
    command = shlex.split(done.stderr.split("To erase those too: daybook ")[1].splitlines()[0])
    assert command[-2:] == ["--at-most", "3"] and "--filter=host_name:fms-01" in command
    again = server.run(*command, "--json")
    assert left(server) == {"bob"} and again.json["records_erased"] == 1
    assert "inside a word" not in again.stderr


class TestSelections:
    def test_a_star_opens_its_end_of_the_text(self, server):
        post_all(server)
        for text, more in [(ANN, []), (f"*{ANN}", ["joann", "jo.ann"]), (f"{ANN}*", ["abroad"])]:
            expected = ["ann", "escaped", *more]
            for selection in [("--search", text), ("--query", text), ("--query", f"notes:{text}")]:
                assert preview(server, *selection)["unique_ids"] == expected, selection
            for name in ("search.term", "q"):
                rows = server.replay(f"purpose=erasure&{name}={text}")
                assert [row["unique_id"] for row in rows] == expected

    def test_a_phrase_in_the_notes_is_counted_inside_words_too(self, server):
        found = preview(server, "--query", 'notes:"mail to jo"')
        assert (found["unique_ids"], found["inside_words"]) == ([], 2)
        assert preview(server, "--query", 'notes:*"ail to jo"* OR id:none')["unique_ids"] == ["joann", "jo.ann"]

    def test_a_negated_text_spares_wherever_it_is(self, server):
        assert preview(server, "--query", f"mail -{ANN}")["unique_ids"] == ["bob"]

    def test_a_blank_text_is_refused(self, server):
        for text in ("", " ", "**"):
            server.run("erase", "--search", text, "--at-most", "9", *REASON, code=2)
            assert (
                server.ask("GET", f"/v1/events?purpose=erasure&search.term={text.replace(' ', '+')}").status
                == 400
            )
            assert (
                server.ask("POST", "/v1/erasures/records", {"search.term": text, "reason": "r"}).status == 400
            )
        server.run("erase", "--query", '" "', "--at-most", "9", *REASON, code=1)
        for name in ("host_name", "q"):
            assert server.ask("GET", f"/v1/events?purpose=erasure&{name}=").status == 400
        assert left(server) == set(NOTES)

    def test_a_reason_with_the_text_is_refused(self, server):
        reason = f"{ANN.upper()} asked"
        for selection in [("--search", ANN), ("--search", f"*{ANN}*"), ("--query", f"bob OR {ANN}")]:
            done = server.run("erase", *selection, "--at-most", "9", "--reason", reason, "--json", code=1)
            assert "--reason contains the text" in done.stderr
        for name in ("search.term", "q"):
            assert server.ask("POST", "/v1/erasures/records", {name: ANN, "reason": reason}).status == 400
        assert left(server) == set(NOTES)
        assert reason.encode() not in server.ask("GET", "/v1/events?resource=administration").body


def test_how_a_run_went_is_tested_on_its_current_revision(server):
    old, new = "2025-05-01T00:00:00Z", "2026-01-05T00:00:00Z"
    first = {"start_time": old, "notes": ["for ada"]}
    corrected = event("corrected", start_time=new, stop_time=new, host_name="kept")
    server.append([event("open", **first), event("corrected", **first), corrected])
    for selection in [
        ("--before", "2026-01-01"),
        ("--query", "started:<2026-01-01"),
        ("--search", "ada", "--before", "2026-01-01"),
        ("--query", "ada", "--filter", "running"),
        ("--filter", "not_host_name:kept"),
    ]:
        assert preview(server, *selection)["unique_ids"] == ["open"], selection
    assert preview(server, "--search", "ada", "--since", "2026-01-01")["unique_ids"] == ["corrected"]
