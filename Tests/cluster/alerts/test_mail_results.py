"""What `mail show`, `doctor` and a post's response say about mail that does not get through."""

import pytest
from support.amounts import scaled
from support.harness import until
from support.monitored_runs import create_monitor, run
from support.smtp_alerts import alert, alerting, owed
from support.smtp_mock import HANG_UP, mock_server
from support.wire import CREATE, event, json_lines, sensitive

OPS, PAT = "ops@example.com", "pat@example.com"
SPAM = "550 5.7.1 spam"
# The mock's key for each stage, and the stage's name in a reason.
STAGES = {"EHLO": "EHLO", "MAIL": "MAIL FROM", "RCPT": "RCPT TO", "DATA": "DATA", ".": "the mail"}
CODES = ["421 4.3.2", "451 4.7.0", "452 4.5.3", "550", "550 5.1.1", "550 5.7.1", "554 5.2.2", "554 5.2.252"]
KINDS = ("mail-failing", "message-refused", "target-failing")


def diagnosis(server):
    """The kind and subject of each of `doctor`'s findings about mail."""
    rows = server.run("doctor", "--json", code=None).json["findings"]
    return {(row["finding"], row.get("subject", "")) for row in rows if row["finding"] in KINDS}


def last_mail(server):
    return server.call("GET", "/v1/mail").get("last_delivery", {"at": "", "text": ""})


def send_and_expect(server, rng, name, text):
    """Mails both addresses by a test or by a rule, and waits until the last attempt has this text."""
    before = last_mail(server)["at"]
    if rng.random() < 0.5:
        for address in (OPS, PAT):
            server.call("POST", "/v1/mail/test", {"email": address})
    else:
        alert(server, name)
    until(
        lambda: (last := last_mail(server))["at"] > before and text in last["text"],
        60,
        f"the last mail has {text}",
    )


def test_after_any_replies_the_last_attempt_is_shown_and_the_server_is_blamed(start_cluster, tls, rng):
    with mock_server(tls) as mock, alerting(start_cluster, *mock.flags, recipients=[OPS, PAT]) as server:
        create_monitor(server, "nightly", OPS)
        for step in range(scaled(64)):
            mock.replies = {}
            send_and_expect(server, rng, f"accepted-{step}", "delivered")
            until(lambda: ("mail-failing", "") not in diagnosis(server), 60, "the finding ends")
            assert server.run("mail", "show").stdout.endswith(" accepted\n")
            is_server_blamed = False
            for number in range(rng.randint(1, 3)):
                stage, code = rng.choice([*STAGES, "RCPT", ".", "."]), rng.choice([*CODES, HANG_UP])
                code = "554" if code == HANG_UP and stage != "." else code
                print(step, stage, code)
                mock.replies = {stage: code if code == HANG_UP else f"{code} no"}
                text = "no reply to the mail" if code == HANG_UP else f"(SMTP {code} to {STAGES[stage]})"
                server.append([run("nightly", f"job-{step}-{number}", host_name=f"host-{step}-{number}")])
                send_and_expect(server, rng, f"refused-{step}-{number}", text)
                assert text in server.run("mail", "show").stdout
                is_unknown = code == "550 5.1.1" and stage in ("RCPT", "DATA", ".")
                is_server_blamed |= not is_unknown
                expected = {("mail-failing", "")} if is_server_blamed else set()
                expected |= {("target-failing", OPS), ("target-failing", PAT)} if is_unknown else set()
                until(lambda expected=expected: diagnosis(server) == expected, 60, f"doctor finds {expected}")


def test_an_address_is_blamed_only_while_other_mail_gets_through(start_cluster, tls):
    with (
        mock_server(tls, replies={f"RCPT TO:<{PAT}>": "550 closed"}) as mock,
        alerting(start_cluster, *mock.flags, recipients=[OPS, PAT]) as server,
    ):
        server.run("mail", "test", PAT, code=1)
        assert diagnosis(server) == {("mail-failing", "")}
        server.run("mail", "test", OPS)
        server.run("mail", "test", PAT, code=1)
        assert diagnosis(server) == {("target-failing", PAT)}
        assert "(SMTP 550 to RCPT TO)" in server.run("mail", "show").stdout
        mock.replies["."] = "554 5.2.2 the sender's mailbox is full"
        for address in (OPS, PAT):
            server.run("mail", "test", address, code=1)
            assert diagnosis(server) == {("mail-failing", "")}


@pytest.mark.long_only
def test_the_message_about_a_lone_refusal_shows_that_other_mail_gets_through(start_cluster, tls):
    with mock_server(tls) as mock:
        mock.screen = lambda content: SPAM if b"alpha" in content else None
        server = start_cluster(serve=True, flags=mock.flags)
        create_monitor(server, "nightly", OPS, **{"from": PAT})
        server.run("monitor", "update", "nightly", "--clear", "query")
        server.append([run("nightly", "alpha")])
        until(lambda: diagnosis(server) == {("mail-failing", "")}, 60, "the server is blamed", 1)
        until(lambda: diagnosis(server) == {("message-refused", OPS)}, 300, "the message is blamed", 1)
        assert mock.messages
        mock.replies["."] = "554 5.2.252 not as this sender"
        server.run("mail", "test", OPS, "--from", PAT, code=1)
        assert diagnosis(server) == {("mail-failing", "")}


def test_an_unknown_address_in_the_first_mail_says_nothing_against_the_server(start_cluster, tls):
    with mock_server(tls, replies={"RCPT": "550 5.1.1 no"}) as mock:
        server = start_cluster(serve=True, flags=mock.flags)
        server.run("mail", "test", OPS, "--from", PAT, code=1)
        assert "SMTP 550 5.1.1" in server.run("mail", "show").stdout and diagnosis(server) == set()


@pytest.mark.parametrize("is_log_ahead", [False, True])
def test_a_post_or_registration_whose_mail_is_dropped_is_told_so(start_cluster, tls, is_log_ahead):
    def statuses(*events):
        kind = [("Content-Type", "application/x-ndjson")]
        return [
            line["status"] for line in server.ask("POST", "/v1/events", json_lines(events), None, kind).lines
        ]

    def failed(name):
        return event(name, application="planox2", script_name=name, notes=["an error"])

    with mock_server(tls, replies={"RCPT": "451 later"}) as mock:
        server = start_cluster(serve=True, flags=mock.flags, fake_clock=is_log_ahead)
        if is_log_ahead:
            server.advance(-0.5)
        crowd = ", ".join(f"ops{number}@example.com" for number in range(16))
        rules = f'from = {PAT}\nwelcome = on\nalert = notes contains "error" -> {crowd}\n'
        server.call("POST", "/api/v1/alerts/update", {"rules": rules})
        statuses(*(failed(f"filler-{number}") for number in range(63)))
        assert owed(server) == 1_000

        assert server.ask("POST", CREATE, failed("single")).json["status"] == "mandrill-email-failed"
        assert statuses(
            failed("first"), event("quiet", application="planox2"), failed("second"), failed("single")
        ) == [
            "mandrill-email-failed",
            "action-successful",
            "mandrill-email-failed",
            "action-successful",
        ]
        user = {"email": "ada@example.com", "password": "a-good-password"}
        server.call("POST", "/api/v1/users/create", user)
        session = sensitive(server.port, "sessions/create", user | {"application": "planox2"}).json["session"]
        names = {"token": session["token"], "first_name": "Ada", "last_name": "L"}
        assert (
            sensitive(server.port, "users/client_register", names).json["status"] == "mandrill-email-failed"
        )
