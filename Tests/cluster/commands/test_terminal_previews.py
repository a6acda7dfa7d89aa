"""On a terminal, commands show what an erasure would take and what a new user would see."""

import json

import pytest
from support.screen import run_on_terminal
from support.wire import event


@pytest.fixture(scope="class")
def filled(box):
    """Events that belong to no application."""
    events = [
        event("ann", notes=[{"customer": "ann@example.com", "name": "Müller\x85"}]),
        event("joann", notes=["mail to joann@example.com"]),
        event("pay", script_name="Payroll", notes=["ann@example.com"]),
    ]
    with box.serving(box.fresh("data")):
        (box.root / "events.ndjson").write_text("".join(json.dumps(each) + "\n" for each in events))
        box.run("append", box.root / "events.ndjson").expect(0)
        yield


@pytest.mark.usefixtures("filled")
class TestTerminal:
    def test_a_preview_shows_the_matching_text(self, box):
        done = run_on_terminal(box, "erase", "-q", "ann@example.com", "--dry-run")
        done.expect(0, "Payroll").expect(0, "1 other event has the text only inside a word")
        done = run_on_terminal(box, "erase", "--search", "*ann@example.com", "--dry-run")
        done.expect(0, "matches: mail to joann@example.com")
        for query in ("customer:ann@example.com", "notes.customer:ann@example.com"):
            done = run_on_terminal(box, "erase", "-q", query, "--dry-run").expect(0, "1 event would be")
            assert "inside a word" not in done.output

    def test_a_preview_does_not_count_held_events(self, box):
        box.run("hold", "add", "ann", "--reason", "audit").expect(0)
        box.run("hold", "add", "--case", "7", "--script", "Payroll", "--reason", "audit").expect(0)
        words = ("erase", "-q", "*ann@example.com", "--dry-run")
        done = run_on_terminal(box, *words).expect(0, "\n1 event would be erased")
        done.expect(0, "2 events stay").expect(0, "--at-most 3")
        assert done.output.count("would not be erased") == 2
        assert box.run(*words).expect(0).stdout.startswith("ann\njoann\npay\n")

    def test_search_shows_escaped_letters(self, box):
        run_on_terminal(box, "search").expect(0, "Müller\\u0085")

    def test_hints(self, box):
        box.run("import").expect(2, "did you mean append?")
        box.run("user", "revoke", "bob@example.com").expect(2, "--access none")
        box.run("search", "order", "48213").expect(2, "--query 'order 48213'")
        box.run("search", "--since", "2026-03-01", "--before", "2026-03-01").expect(2, "period is empty")

    def test_access_to_an_application_without_the_events_is_warned_of(self, box):
        (box.root / "password").write_text("correct horse battery staple\n")
        flags = ("--access", "viewer", "--password-file", box.root / "password")
        run_on_terminal(box, "user", "create", "bob@example.com", *flags).expect(0, "will see no events")
        run_on_terminal(box, "user", "update", "bob@example.com", "--access", "none").expect(0, "can no longer log in")
        (box.root / "own.ndjson").write_text(json.dumps(event("own")) + "\n")
        box.run("append", box.root / "own.ndjson", "--application", "planox2").expect(0)
        done = run_on_terminal(box, "user", "create", "eve@example.com", *flags).expect(0)
        assert "will see no events" not in done.output
