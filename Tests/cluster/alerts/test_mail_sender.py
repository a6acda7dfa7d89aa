"""Who sends a monitor's mail when flags name the mail server."""

import email
from email.policy import default

import pytest
from support.guides import guide, replaced
from support.harness import until
from support.monitored_runs import create_monitor, run
from support.smtp_mock import mock_server, token_endpoint

PAT, MAILBOX, STORED = "pat@example.com", "daybook@example.com", "Audit <audit@example.com>"


def senders(mock):
    return [email.message_from_bytes(content, policy=default)["From"] for _, content in mock.messages]


def mail_findings(server):
    return [row["problem"] for row in server.status()["findings"] if row["finding"] == "mail-failing"]


@pytest.mark.parametrize("stored", [STORED, None], ids=["after-mail-set", "without-mail-set"])
def test_the_guides_oauth_recipe_sends_a_monitors_mail(start_cluster, scratch, tls, stored):
    with (
        mock_server(tls, "STARTTLS", "AUTH PLAIN XOAUTH2") as mock,
        token_endpoint(tls, mock, "secret") as endpoint,
    ):
        trust = {"SSL_CERT_FILE": tls.authority}
        server = start_cluster(serve=True, flags=("--sink-allow", "127.0.0.1"), environment=trust)
        if stored:
            server.run("mail", "set", *mock.flags, "--user", MAILBOX, "--from", stored, input="a password")
            create_monitor(server, "nightly", PAT)
        (scratch / "oauth").write_text(f"{MAILBOX}\nclient\nsecret\n")
        places = {
            "smtp://smtp.office365.com": mock.flags[1],
            "/etc/daybook/smtp-oauth": str(scratch / "oauth"),
            "https://login.microsoftonline.com/TENANT/oauth2/v2.0/token": endpoint.url,
        }
        (scratch / "serve.conf").write_text(replaced(guide("DAYBOOK_SMTP_OAUTH_FILE", "chat"), places))
        server.restart(1, "--config", scratch / "serve.conf")
        if not stored:
            create_monitor(server, "nightly", PAT)
        server.append([run("nightly", "Import")])
        until(lambda: mock.messages or mail_findings(server), 60, "an attempt")
        server.run("mail", "test", PAT)
        assert senders(mock) == [stored or MAILBOX] * 2
        assert {mechanism for mechanism, _ in mock.logins} == {"XOAUTH2"}
        assert f"sender in use: {stored or MAILBOX}\n" in server.run("mail", "show").stdout
        assert mail_findings(server) == []


def test_a_missing_sender_is_found_before_any_mail_and_each_remedy_works(start_cluster, tls, login):
    with mock_server(tls, "AUTH PLAIN") as mock:
        server = start_cluster(serve=True, flags=(*mock.flags, *login))
        assert mail_findings(server) == []
        server.run("mail", "set", *mock.flags, "--from", STORED)
        create_monitor(server, "nightly", PAT)
        server.run("mail", "delete")
        (problem,) = mail_findings(server)
        assert "needs a sender" in problem and "needs a sender" in server.run("mail", "show").stdout
        assert mock.commands == []

        server.run("mail", "set", *mock.flags, "--from", STORED)
        assert mail_findings(server) == []
        server.run("monitor", "test", "nightly")
        server.call("POST", "/api/v1/alerts/update", {"rules": "from = Rules <rules@example.com>\n"})
        server.run("monitor", "test", "nightly")
        server.run("monitor", "update", "nightly", "--from", MAILBOX)
        server.run("monitor", "test", "nightly")
        assert senders(mock) == [STORED, "Rules <rules@example.com>", MAILBOX]
