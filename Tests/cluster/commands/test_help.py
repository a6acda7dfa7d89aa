"""The help, the names of commands and of things, and what `status` and `doctor` say on a terminal."""

import re

import pytest
from support.screen import run_on_terminal
from support.wire import event, json_lines


def listed(text):
    return re.findall(r"^  (\S+(?: \S+)?)  ", text, re.MULTILINE)


def test_the_help_fits_one_screen_and_begins_with_the_demo(box):
    text = box.run("--help").expect(0, "daybook help all").stdout
    assert len(text.splitlines()) < 24
    assert max(map(len, text.splitlines())) <= 80
    assert listed(text)[0] == "demo"
    assert set(listed(text)) < set(listed(box.run("help", "all").stdout))


def test_the_connection_flags_come_last_and_long_names_first(box):
    own, connection = box.run("help", "search").expect(0).stdout.split("\nconnection flags:\n")
    assert "\n  --query QUERY, -q  " in own
    assert re.findall(r"^  (--\S+)", connection, re.MULTILINE) == ["--to", "--token-file", "--ca", "--as"]


def test_a_noun_explains_its_verbs(box):
    assert "tokens show" in listed(box.run("tokens", "--help").expect(0).stdout)
    assert "token show" in listed(box.run("help", "token").expect(0).stdout)
    box.run("tls").expect(2, "tls make-ca")
    box.run("token", "frobnicate").expect(2, "expected one of: token create")
    box.run("incidents", "--help").expect(0, "\n  --monitor")


@pytest.fixture(scope="class")
def serving(box):
    with box.serving(box.root / "data"):
        (box.root / "events").write_bytes(json_lines([event("a", script_name="Backup"), event("b")]))
        box.run("append", box.root / "events", "--application", "planox2").expect(0)
        yield


def new_token(box, name):
    return box.run("token", "create", "--application", "planox2", "--name", name, "--json").json


@pytest.mark.usefixtures("serving")
class TestCommands:
    def test_every_noun_lists_alone_and_in_both_numbers(self, box):
        nouns = "token user role application notification incident hold target sink subscription member"
        for noun in (*nouns.split(), "monitor", "script", "event", "alert", "setting", "compaction"):
            box.run(noun).expect(0)
            box.run(f"{noun}s", "list", "--json").expect(0)
        for noun in nouns.split():
            box.run(f"{noun}s", "show", "absent").expect(1, f"no {noun} has this id or name")
        assert box.run("roles").stdout == box.run("role", "list").stdout
        assert box.run("event", "show", "a").expect(0).stdout == box.run("history", "a").stdout

    def test_q_is_the_query(self, box):
        assert box.run("search", "-q", "script:Backup", "--json").json["unique_id"] == "a"
        box.run("search", "-q", "a", "--query", "b").expect(2, "more than once")
        box.run("status", "-q", "a").expect(2, "unknown flag -q")

    def test_show_prints_one_row_of_the_list(self, box):
        box.run("hold", "add", "a", "--reason", "audit").expect(0)
        box.run("hold", "add", "--case", "4711", "--reason", "court").expect(0)
        box.run("sink", "create", "siem", f"http://{box.address}", "--kind", "webhook").expect(0)
        box.run("hold", "show", "a").expect(0, "reason: audit\n")
        box.run("hold", "show", "4711").expect(0, "reason: court\n")
        box.run("sink", "show", "siem").expect(0, "kind: webhook\n")
        box.run("member", "show", "1").expect(0, "reachable: yes\n")
        assert box.run("application", "show", "planox2", "--json").json["slug"] == "planox2"

    def test_a_name_that_two_tokens_have_revokes_neither(self, box):
        first, second = new_token(box, "Imports")["id"], new_token(box, "imports")["id"]
        refused = box.run("token", "delete", "imports").expect(2, first)
        assert second in refused.output
        box.run("token", "delete", first).expect(0)
        box.run("can", "imports").expect(0, f"token {second}")
        box.run("token", "delete", "imports").expect(0, f"revoked {second}")
        assert box.run("token", "show", second, "--json").json["revoked_at"]

    def test_an_id_wins_over_a_name(self, box):
        first = new_token(box, "first")["id"]
        new_token(box, first)
        assert box.run("token", "show", first, "--json").json["name"] == "first"

    def test_an_empty_name_or_a_secret_finds_no_token(self, box):
        secret = new_token(box, "secret")["token"]
        box.run("token", "create", "--application", "planox2").expect(0)
        box.run("token", "delete", "").expect(1, "no token")
        assert secret not in box.run("token", "delete", secret).expect(1, "no token").output

    def test_users_and_roles_are_found_by_name(self, box):
        name = ("--first-name", "Ada", "--last-name", "King", "--record", "client")
        box.run("user", "create", "ada@example.com", *name).expect(0)
        box.run("user", "update", "ada king", "--company", "Engines").expect(0)
        box.run("user", "show", "ada@example.com").expect(0, "Engines")
        box.run("user", "create", "king@example.com", *name).expect(0)
        box.run("user", "delete", "Ada King").expect(2, "king@example.com")
        box.run("role", "create", "planox2/auditor").expect(0)
        box.run("role", "delete", "auditor").expect(0, "deleted planox2/auditor")
        box.run("role", "delete", "client").expect(2, "planox2/client")

    def test_a_usual_word_leads_to_its_command_before_a_similar_spelling(self, box):
        meant = {"tail": "replay", "post": "append", "lag": "subscription list", "nodes": "status"}
        for words, command in (meant | {"host list": "member list", "host remove db2": "member delete"}).items():
            box.run(*words.split()).expect(2, f"did you mean {command}")

    def test_status_begins_with_a_sentence_on_a_terminal_only(self, box):
        brief = run_on_terminal(box, "status").expect(0, "free disk space: ").output
        assert brief.startswith(box.run("status", "--json").json["summary"]["headline"] + ".\nTo see whether your scripts")
        assert "TERM" not in brief and "in term" not in brief
        verbose = run_on_terminal(box, "status", "--verbose").expect(0, "COMMIT").output
        assert verbose.startswith("Accepting events, ")
        piped = box.run("status").expect(0, "\naccepts events: node 1 leads in term ").stdout
        assert piped.startswith("cluster ")
        assert re.search(r"NODE +ADDRESS +ROLE +TERM +COMMIT +APPLIED +LAG +FREE +DAYS LEFT", piped)

    def test_doctor_begins_with_its_verdict_on_a_terminal(self, box):
        output = run_on_terminal(box, "doctor").output
        assert output.startswith("Found ")
        assert "no backup is on record" in " ".join(output.split())
