"""Comments and switches in files of settings; doctor's warnings about mail and backups."""

import re

import pytest
from support.harness import until
from support.ports import allocate
from support.program import daybook
from support.wire import event

RULES = 'from = audit@example.com\nalert = notes contains "never" -> ops@example.com\n'


def configured(directory, text):
    """The values that `serve` takes from the text, and the warnings."""
    (directory / "serve.conf").write_text(text)
    done = daybook("config", "serve", "--data", "data", "--config", "serve.conf", cwd=directory)
    rows = [re.split(r"  +", line) for line in done.stdout.splitlines()]
    return {row[0]: row[1] for row in rows}, done.stderr


def test_a_comment_after_a_value_is_no_part_of_it(scratch):
    text = "access-log = a.log # audit\nlisten = 127.0.0.1:1\t#local\nconsole-url = # none"
    values, warnings = configured(scratch, text)
    assert [values[name] for name in ("access-log", "listen", "console-url")] == ["a.log", "127.0.0.1:1", "-"]
    assert "serve.conf" not in warnings


def test_a_hash_in_quotes_or_inside_a_word_stays(scratch):
    cases = {'"a # b"': "a # b", "'a # b' # it's \"c\"": "a # b", "a#b": "a#b", "#a": "#a", '"': '"'}
    assert {text: configured(scratch, f"access-log = {text}\n")[0]["access-log"] for text in cases} == cases


def test_a_file_that_an_earlier_release_named_with_its_comment_stays_in_use(scratch):
    (scratch / "old.log # audit").touch()
    values, warnings = configured(scratch, "access-log = old.log # audit\n")
    assert values["access-log"] == "old.log # audit"
    assert "serve.conf:1" in warnings
    assert "exists" in warnings


def test_a_comment_that_systemd_takes_into_a_variable_gets_a_warning(scratch):
    assert "line of its own" in configured(scratch, "DAYBOOK_ACCESS_LOG=a.log # audit\n")[1]
    listen = {"DAYBOOK_LISTEN": f"127.0.0.1:{allocate(1)} # local"}
    errors = daybook("serve", "--data", scratch / "data", code=2, environment=listen).stderr
    assert "DAYBOOK_LISTEN" in errors
    assert "line of its own" in errors


@pytest.mark.parametrize(
    ("flag", "value", "code"),
    [
        ("--readers", "0", 2),
        ("--columns", "maybe", 2),
        ("--trusted-proxy", "nobody", 2),
        ("--heartbeat-every-s", "0", 2),
        ("--request-deadline-ms", "0", 4),
    ],
)
def test_serve_refuses_a_bad_value_before_it_creates_anything(tmp_path, flag, value, code):
    files = ("--data", tmp_path / "data", "--access-log", tmp_path / "access.log")
    assert flag in daybook("serve", *files, "--listen", "127.0.0.1:0", flag, value, code=code).stderr
    assert list(tmp_path.iterdir()) == []


def test_switches_are_read_in_any_case(scratch):
    cases = {"FALSE": "false", "True # yes": "true", "Off": "false", "ON": "true"}
    assert {text: configured(scratch, f"tlog-public = {text}\n")[0]["tlog-public"] for text in cases} == cases


@pytest.fixture(scope="class")
def spare_token(server):
    """Removes doctor's one finding about a new cluster."""
    server.run("token", "create", "--kind", "admin", "--name", "spare")


def set_rules(server):
    (rules := server.directory / "rules").write_text(RULES)
    server.run("alert", "set", rules)
    until(lambda: server.status()["mail"]["alerts"], 60, "the gateway has the rules")


@pytest.mark.usefixtures("spare_token")
class TestWarnings:
    def test_doctor_warns_of_events_without_any_backup_and_ends_with_0(self, server, scratch):
        server.append([event("first", application="planox2")])
        until(lambda: server.status()["backups"]["advice"], 60, "the status has the event")
        text = server.run("doctor").stdout
        assert "no backup is on record" in text
        assert "All is well" not in text
        server.run("backup", scratch / "backup")
        text = server.run("doctor").stdout
        assert text.startswith("All is well")
        assert "last backup: " in text

    def test_doctor_warns_of_mail_rules_without_a_mail_server_and_ends_with_0(self, server):
        set_rules(server)
        assert "All is well" not in server.run("doctor").stdout
        report = server.run("doctor", "--json").json
        assert report["findings"] == []
        assert "mail server" in " ".join(report["warnings"])


@pytest.mark.usefixtures("spare_token")
def test_doctor_does_not_warn_of_mail_rules_with_a_mail_server(server):
    server.restart(1, "--smtp-server", f"smtp://127.0.0.1:{allocate(1)}")
    set_rules(server)
    assert server.run("doctor").stdout.startswith("All is well")
