"""What a newcomer types first either works, or says what to type."""

import os
import pty
import re
import select

import pytest
from support.program import Daybook
from support.sandbox import HANG_SECONDS
from support.screen import run_on_terminal
from support.wire import event, json_lines, sensitive

PASSWORD = "a good password"


@pytest.fixture(scope="class")
def password(box):
    """The file with the password, beside a running server."""
    (box.root / "password").write_text(PASSWORD)
    with box.serving(box.root / "data"):
        yield box.root / "password"


def log_in(box, email):
    body = {"email": email, "password": PASSWORD, "application": "*", "view": "full"}
    return sensitive(box.port, "sessions/create", body).json


def run_as(box, email, *words):
    (token := box.root / "session").write_text(log_in(box, email)["data"]["token"])
    return box.run(*words, "--token-file", token)


def read_until(screen, text):
    shown = b""
    while text not in shown:
        assert select.select([screen], [], [], HANG_SECONDS)[0], shown
        shown += os.read(screen, 4096)
    return shown


@pytest.mark.usefixtures("password")
class TestUsers:
    def test_a_cluster_administrator_can_work_at_once(self, box, password):
        box.run("user", "add", "ada@example.com", "--cluster-administrator", "--password-file", password).expect(0)
        run_as(box, "ada@example.com", "token", "create", "--application", "planox2", "--name", "hers").expect(0)

    def test_a_demotion_lists_and_revokes_the_tokens_of_the_user(self, box):
        words = ("user", "update", "ada@example.com", "--access", "viewer")
        assert "hers" in box.run(*words).expect(0, "They still work").stdout
        box.run(*words, "--revoke-tokens").expect(0, "revoked ")
        assert "hers" not in box.run(*words).expect(0).output

    def test_a_record_that_gives_no_role_says_so(self, box):
        box.run("user", "update", "ada@example.com", "--record", "employee").expect(0, "gives no role")

    def test_a_suspension_leaves_no_rights(self, box):
        box.run("user", "update", "ada@example.com", "--cluster-administrator").expect(0)
        user = box.run("user", "update", "ada@example.com", "--access", "none", "--json").json
        assert (user["suspended"], user["roles"], user["cluster_administrator"]) == (True, [], False)

    def test_a_terminal_asks_for_the_password(self, box):
        screen, terminal = pty.openpty()
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
        words = ("user", "add", "bob@example.com", "--access", "viewer")
        with Daybook(*words, env=box.environment, start_new_session=True, **streams) as command:
            shown = b""
            for prompt in (b"not shown", b"again"):
                shown += read_until(screen, prompt)
                os.write(screen, PASSWORD.encode() + b"\n")
            shown += read_until(screen, b"bob@example.com")
            assert command.wait() == 0
        os.close(screen)
        os.close(terminal)
        assert PASSWORD.encode() not in shown
        assert log_in(box, "bob@example.com")["data"]["application"] == "planox2"

    def test_a_terminal_names_the_access(self, box):
        listed = run_on_terminal(box, "users", "ls").expect(0, "no access").output
        for shown in (listed, run_on_terminal(box, "user", "show", "bob@example.com").output):
            assert "viewer of planox2" in shown and "liaison" not in shown
        box.run("user", "list").expect(0, "planox2/liaison")

    def test_an_update_keeps_the_application_of_the_user(self, box):
        words = ("user", "update", "bob@example.com", "--json", "--access")
        box.run(*words, "viewer", "--application", "planoauth").expect(0)
        assert box.run(*words, "editor").json["roles"] == ["planoauth/employee"]

    def test_a_variable_sets_no_access(self, box):
        words = ("user", "update", "bob@example.com", "--first-name", "Bob", "--json")
        assert box.run(*words, DAYBOOK_ACCESS="none").json["suspended"] is False

    def test_a_terminal_is_told_which_server_is_changed(self, box):
        run_on_terminal(box, "user", "rm", "bob@example.com").expect(0, f"using the server at http://{box.address}")


@pytest.mark.usefixtures("password")
class TestEvents:
    def test_progress_is_erased_before_the_next_line(self, box):
        rows = [event("march", start_time="2026-03-15T00:00:00Z"), *[event("bad", start_time="soon")] * 30]
        (path := box.root / "events.ndjson").write_bytes(json_lines(rows))
        shown = run_on_terminal(box, "append", path, "--application", "planox2").expect(1, "more refused").output
        after_progress = re.findall(r"events?, \d+/s(?:  ETA [\d:]+)?(.?)", shown)
        assert after_progress and set(after_progress) == {"\r"}, shown

    def test_a_month_is_its_first_day_and_variables_select_nothing(self, box):
        box.run("search", "--since", "2026-03", "--before", "2026-04", "--json").expect(0, '"march"')
        box.run("search", "--json", DAYBOOK_SINCE="2026-04-01", DAYBOOK_BEFORE="2026-01-01").expect(0, '"march"')

    def test_a_name_with_a_space_gets_quotes_in_the_hint(self, box):
        for flags in ((), ("--query",)):
            box.run("search", *flags, "script:Stock sync").expect(0, """--query 'script:"Stock sync"'""")

    def test_other_words_lead_to_search(self, box):
        for word in ("logs", "failed"):
            box.run(word).expect(2, "did you mean search")

    def test_a_login_needs_a_name_and_is_suggested_later(self, box):
        flags = ("--to", f"http://{box.address}", "--token-file", box.root / "data/admin-token")
        box.run("login", *flags).expect(2, "NAME is missing")
        box.run("login", "prod", *flags).expect(0)
        box.run("status", DAYBOOK_TOKEN_FILE="").expect(2, "--as prod")


def test_the_greeting_of_a_server_displaces_no_line_of_its_log(box):
    screen, terminal = pty.openpty()
    words = ("serve", "--data", box.root / "greeting")
    with Daybook(*words, env=box.environment, stdout=terminal, stderr=terminal) as server:
        shown = read_until(screen, b"Ctrl-C")
        server.end()
    while select.select([screen], [], [], 0)[0]:
        shown += os.read(screen, 4096)
    os.close(screen)
    os.close(terminal)
    assert b"dropped lines" not in shown
