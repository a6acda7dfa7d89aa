#!/usr/bin/env python3
"""Alerts by SMTP where libcurl's defaults would be wrong: logins, TLS, refusals, tokens. See also exim.py."""

from __future__ import annotations

import email
import os
import re
import sys
import tempfile
from email.policy import default
from pathlib import Path
from unittest.mock import patch

from support.harness import Daybook, Suite, until
from support.smtp_alerts import (
    DEVELOPERS,
    Certificate,
    alert,
    alerting,
    deliver,
    failures,
    make_certificate,
    owed,
    refusal,
)
from support.smtp_mock import HANG_UP, SILENCE, mock_server, token_endpoint
from support.wire import equal, holds

INSECURE = "--insecure-plain-mail"
SECRET = "a&b=c+ü~secret"


def check_logins(suite: Suite, tls: Certificate, login: tuple[str, str]) -> None:
    with (
        suite.check("PLAIN is chosen over CRAM-MD5 and NTLM, and a silent QUIT does not hold the mail back"),
        mock_server(tls, "AUTH NTLM CRAM-MD5 LOGIN PLAIN", replies={"QUIT": SILENCE}) as mock,
        alerting(*mock.flags, *login) as server,
    ):
        deliver(server, "one")
        equal(mock.logins, [("PLAIN", "\0daybook\0secret")], "logins")
        equal(mock.commands[0], "EHLO example.com", "the greeting")
        equal(len(mock.messages), 1, "messages")
    no_login = "the server offers no login by PLAIN or LOGIN"
    for name, offer, replies, reason in (
        ("no AUTH", (), {}, no_login),
        ("other mechanisms", ("AUTH CRAM-MD5",), {}, f"{no_login}, only by CRAM-MD5"),
        ("no EHLO", (), {"EHLO": "502 5.5.1 say HELO"}, "SMTP 502 5.5.1 to EHLO"),
    ):
        with (
            suite.check(f"a server with {name} gets no mail without the configured login"),
            mock_server(tls, *offer, replies=replies) as mock,
            alerting(*mock.flags, *login) as server,
        ):
            equal(refusal(server), reason, "the reason")
            equal(mock.verbs(), {"EHLO"}, "commands")


def check_encryption(suite: Suite, tls: Certificate, login: tuple[str, str], stranger: Certificate) -> None:
    authority = ("--smtp-ca", tls.authority)
    with (
        suite.check(f"{INSECURE} still uses STARTTLS where it is offered"),
        mock_server(tls, "STARTTLS", "AUTH PLAIN") as mock,
        alerting(*mock.flags, *login, INSECURE) as server,
    ):
        deliver(server, "one")
        equal(mock.verbs(only_clear=True), {"EHLO", "STARTTLS"}, "commands in the clear")
        equal((len(mock.logins), len(mock.messages)), (1, 1), "logins and messages")
    refused = {"STARTTLS": "454 4.7.0 not now"}
    with (
        suite.check("mail without a login goes on in the clear after a refused STARTTLS"),
        mock_server(tls, "STARTTLS", replies=refused) as mock,
        alerting(*mock.flags) as server,
    ):
        deliver(server, "one")
        equal(len(mock.messages), 1, "messages")
    for name, certificate, offer, replies, flags, reason in (
        ("a refused STARTTLS", tls, ("STARTTLS",), refused, (), "SMTP 454 4.7.0 to STARTTLS"),
        ("--smtp-ca and no STARTTLS", tls, (), {}, authority, "the server does not offer STARTTLS"),
        ("another authority", stranger, ("STARTTLS",), {}, authority, "TLS: certificate verify failed"),
    ):
        with (
            suite.check(f"with {name} no login is sent, despite {INSECURE}"),
            mock_server(certificate, *offer, "AUTH PLAIN", replies=replies) as mock,
            alerting(*mock.flags, *login, *flags, INSECURE) as server,
        ):
            found = refusal(server)
            holds(found.startswith(reason), found)
            equal(mock.verbs() - {"STARTTLS"}, {"EHLO"}, "commands")


def check_refusals(suite: Suite, tls: Certificate) -> None:
    cases = {
        "gone@example.com": ("550 5.1.1 <gone@example.com>", "given-up", "SMTP 550 5.1.1 to RCPT TO"),
        "busy@example.com": ("451 4.3.0 later", "retrying", "SMTP 451 4.3.0 to RCPT TO"),
        "far@example.com": ("550-5.7.1 no\r\n550 5.7.1 relay", "retrying", "SMTP 550 5.7.1 to RCPT TO"),
        "a@müller.test": (
            "250 ok",
            "retrying",
            "an address is not ASCII, and the server does not offer SMTPUTF8",
        ),
    }
    replies = {f"RCPT TO:<{address}>": case[0] for address, case in cases.items()}
    with (
        suite.check("each recipient has an outcome of its own, and only an unknown one is given up"),
        mock_server(tls, replies=replies) as mock,
        alerting(*mock.flags, recipients=[*cases, DEVELOPERS]) as server,
    ):
        alert(server, "one")
        until(lambda: len(failures(server)) == 4 and owed(server) == 3, 60, "five outcomes")
        rows = {row["recipient"]: row for row in failures(server)}
        equal(
            {address: (row["state"], row["reason"]) for address, row in rows.items()},
            {address: case[1:] for address, case in cases.items()},
            "the notifications",
        )
        holds("refused for good" in rows["gone@example.com"]["message"], rows["gone@example.com"])
        equal([recipient for recipient, _ in mock.messages], [DEVELOPERS], "messages")
        holds(all(command.isascii() for command in mock.commands), mock.commands)
        holds("gone@" not in server.process.said(), "an address is in the log")
    for reply, reason in (
        ("554 5.7.1 spam", "SMTP 554 5.7.1 to the mail"),
        (HANG_UP, "no reply to the mail: "),
    ):
        with (
            suite.check(f"a mail is kept after '{reply}' at its end"),
            mock_server(tls, replies={".": reply}) as mock,
            alerting(*mock.flags) as server,
        ):
            found = refusal(server)
            holds(found.startswith(reason), found)


def check_texts(suite: Suite, tls: Certificate) -> None:
    with (
        suite.check("subjects arrive as they were written, in short lines; the text has CRLF"),
        mock_server(tls) as mock,
        alerting(*mock.flags) as server,
    ):
        for number, script in enumerate(("Übung " * 11, "x" * 80, "=?utf-8?Q?a?=")):
            deliver(server, f"event-{number}", script_name=script)
            content = mock.messages[number][1]
            holds(all(len(line) <= 76 for line in content.split(b"\r\n") if b"=?" in line), content)
            message = email.message_from_bytes(content, policy=default)
            equal(message["Subject"], f"Daybook: {script} on fms-01", "the subject")
            text = message.get_content()
            holds(f"unique_id: event-{number}\r\n" in text and "\n" not in text.replace("\r\n", ""), text)


def check_oauth(suite: Suite, tls: Certificate, directory: Path) -> None:
    def flags(url: str, secret: str = SECRET) -> list[str]:
        (directory / "oauth").write_text(f"audit@example.com\nclient-1\n{secret}\n", encoding="utf-8")
        return [
            *("--smtp-oauth-file", str(directory / "oauth"), "--smtp-oauth-url", url),
            *("--smtp-oauth-scope", "https://example.com/.default"),
            *("--smtp-oauth-ca", tls.authority, "--smtp-ca", tls.authority),
        ]

    with (
        suite.check("a token is fetched once, replaced after a refusal, and renewed when it expires"),
        mock_server(tls, "STARTTLS", "AUTH PLAIN OAUTHBEARER XOAUTH2") as mock,
        token_endpoint(tls, mock, SECRET) as endpoint,
        alerting(*mock.flags, *flags(endpoint.url)) as server,
    ):
        deliver(server, "one")
        deliver(server, "two")
        form = {"client_id": "client-1", "client_secret": SECRET, "scope": "https://example.com/.default"}
        equal(endpoint.requests, [{"grant_type": "client_credentials", **form}], "token requests")
        response = f"user=audit@example.com\x01auth=Bearer {mock.tokens.pop()}\x01\x01"
        equal(mock.logins, [("XOAUTH2", response)] * 2, "logins")
        endpoint.lifetime_seconds = 1
        alert(server, "three")
        until(lambda: owed(server) == 0, 60, "a second attempt")
        deliver(server, "four")
        equal(
            (len(endpoint.requests), len(mock.logins), len(mock.messages)), (3, 5, 4), "tokens, logins, mail"
        )
        log = server.process.said()
        holds("AUTH failed" in log and "token-" not in log and SECRET not in log, log)
    for offer, secret, reason in (
        ("AUTH PLAIN", SECRET, "the server offers no login by XOAUTH2, only by PLAIN"),
        ("AUTH XOAUTH2", "wrong", "no OAuth token: HTTP 401 invalid_client"),
    ):
        with (
            suite.check(f"mail is kept, and no other login tried: {reason}"),
            mock_server(tls, "STARTTLS", offer) as mock,
            token_endpoint(tls, mock, SECRET) as endpoint,
            alerting(*mock.flags, *flags(endpoint.url, secret)) as server,
        ):
            equal(refusal(server), reason, "the reason")
            equal((mock.logins, mock.messages), ([], []), "logins and messages")
    with suite.check("OAuth flags that would expose the secret or have no effect are refused"):
        for more, message in (
            (flags("http://127.0.0.1:1/token"), "takes https://"),
            ([*flags("https://127.0.0.1:1/token"), INSECURE], "cannot be used with"),
            (["--smtp-oauth-scope", "x"], "requires --smtp-oauth-file"),
        ):
            data = ("--data", str(directory / "data"), "--listen", "127.0.0.1:0")
            with Daybook("serve", *data, "--smtp-server", "smtp://127.0.0.1:1", *more) as process:
                holds(process.wait(60) != 0 and message in process.said(), process.said())


def check_library(tls: Certificate, directory: Path) -> None:
    with mock_server(tls) as mock:
        with alerting(*mock.flags) as server:
            deliver(server, "one")
            path = re.findall(r"/\S+/libcurl\.so\S*", Path(f"/proc/{server.process.pid}/maps").read_text())[0]
        # A copy that does not list the protocol stands in for Fedora's libcurl-minimal.
        (directory / "libcurl.so.4").write_bytes(Path(path).read_bytes().replace(b"smtp\0", b"none\0"))
        with patch.dict(os.environ, LD_LIBRARY_PATH=str(directory)), alerting(*mock.flags) as server:
            until(lambda: "libcurl-minimal" in server.process.said(), 60, "a warning at the start")
            reason = refusal(server)
        holds(reason.startswith("this libcurl has no smtp: install libcurl"), reason)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        tls, stranger = make_certificate(directory / "tls"), make_certificate(directory / "stranger")
        (directory / "login").write_text("daybook\nsecret\n")
        login = ("--smtp-login-file", str(directory / "login"))
        check_logins(suite, tls, login)
        check_encryption(suite, tls, login, stranger)
        check_refusals(suite, tls)
        check_texts(suite, tls)
        check_oauth(suite, tls, directory)
        with suite.check(
            "with a libcurl without SMTP the gateway runs, keeps the mail and says what to install"
        ):
            check_library(tls, directory)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
