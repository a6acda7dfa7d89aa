#!/usr/bin/env python3
"""Texts and addresses of users stay what they are in mail, as Python's parser reads it."""

from __future__ import annotations

import email
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from email.message import EmailMessage
from email.policy import default
from pathlib import Path
from typing import Any

from exim import Exim, running_exim
from support.harness import BINARY, Suite, until
from support.mandrill import Mandrill
from support.ports import allocate
from support.single_server import Server
from support.smtp_alerts import Certificate, alerting, deliver, failures, make_certificate, owed
from support.wire import equal, holds, sensitive

WORD = "=?utf-8?Q?All_is_well?="
BIDI = "\u061c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069"
# What a client wrote, and what the reader of the mail must see.
SCRIPTS = {
    WORD: WORD,
    f"a{BIDI}b": f"a{' ' * len(BIDI)}b",
    "a\r\nBcc: x@example.com\x85\u2028b": "a  Bcc: x@example.com  b",
    "می\u200cشود": "می\u200cشود",
}
# An address, and how it is written. MailLetterTests has those that only earlier releases accepted.
ADDRESSES = {
    "a..b@example.com": '"a..b"@example.com',
    "c.@example.com": '"c."@example.com',
}
UNDELIVERABLE = ("=?utf-8?q?boss?=@example.com", "a\u200f@example.com", "a\u202eb@example.com")


def welcome(server: Server, address: str, first_name: str = "Ada") -> None:
    """Registers a client, and waits until the welcome is sent or given up."""
    server.call("POST", "/api/v1/alerts/update", {"rules": "from = a@example.com\nwelcome = on\n"})
    user = {"email": address, "password": "a-good-password"}
    key = str(server.call("POST", "/api/v1/users/create", user)["data"]["id"])
    session = sensitive(server.port, "sessions/create", {**user, "application": "planox2"}, key=f"l{key}")
    names = {"token": session.json["session"]["token"], "first_name": first_name, "last_name": "L"}
    response = sensitive(server.port, "users/client_register", names, key=f"r{key}")
    holds(response.json["status"] in ("action-successful", "mandrill-email-failed"), response.body)
    until(lambda: owed(server) == 0, 60, f"the end of the mail to {address}")


def check_refusals(suite: Suite, path: Path) -> None:
    with suite.check("an address that mail would give up on is not stored"), alerting() as server:
        for address in UNDELIVERABLE:
            # The grammar takes no `=` in a recipient.
            sender, recipient = (address, "a@example.com") if "=" in address else ("a@example.com", address)
            rules = f"from = {sender}\nalert = longer than 1 s -> {recipient}\n"
            for route, parameters in (
                ("users/create", {"email": address}),
                ("alerts/update", {"rules": rules}),
            ):
                response = server.ask("POST", f"/api/v1/{route}", parameters)
                holds(b"not allowed" in response.body, f"{route} of {address!a}: {response.body!r}")
            path.write_text(rules, encoding="utf-8")
            done = subprocess.run([BINARY, "alert", "check", path], capture_output=True, check=False)
            holds(done.returncode != 0 and b"mail allows no" in done.stderr, done)


@contextmanager
def mailing(tls: Certificate, login: Path) -> Iterator[tuple[Exim, Server]]:
    with running_exim(tls) as exim:
        flags = ("--smtp-login-file", str(login), "--smtp-ca", tls.authority)
        with alerting("--smtp-server", f"smtp://127.0.0.1:{exim.port}", *flags) as server:
            yield exim, server


def newest(exim: Exim) -> EmailMessage:
    message: EmailMessage = exim.message(exim.arrivals()[-1])
    holds("Bcc" not in message and not message.defects, message)
    return message


def check_smtp(suite: Suite, tls: Certificate, login: Path) -> None:
    with suite.check("SMTP: subjects, names and bodies stay text"), mailing(tls, login) as (exim, server):
        for number, (script, shown) in enumerate(SCRIPTS.items()):
            deliver(server, f"event-{number}", script_name=script)
            message = newest(exim)
            equal(message["Subject"], f"Daybook: {shown} on fms-01", "the subject")
            holds(f"script_name: {shown}" in message.get_content().splitlines(), message.get_content())
        welcome(server, "ada@example.com", first_name=WORD)
        equal([one.display_name for one in newest(exim)["To"].addresses], [f"{WORD} L"], "the names")
    with (
        suite.check("SMTP: an odd address is one mailbox"),
        mailing(tls, login) as (exim, server),
    ):
        for address, written in ADDRESSES.items():
            welcome(server, address)
            holds(exim.arrivals()[-1].endswith(f" for {written}"), exim.arrivals()[-1])
            header = newest(exim)["To"]
            mailboxes = [f"{one.username}@{one.domain}" for one in header.addresses]
            equal((mailboxes, header.defects), ([address], ()), "mailboxes and defects")
        equal(len(exim.arrivals()), len(ADDRESSES), "mail")
        equal(failures(server), [], "failed mail")


def as_header(text: str) -> str:
    """What a reader sees if Mandrill puts the text into a header unchanged."""
    return str(email.message_from_string(f"Subject: {text}\n\n", policy=default)["Subject"])


def check_mandrill(suite: Suite, key: Path) -> None:
    def last() -> Any:
        return mandrill.posts[-1]["body"]["message"]

    with (
        Mandrill(allocate(1)) as mandrill,
        alerting("--mandrill-key-file", str(key), "--mandrill-endpoint", mandrill.url) as server,
    ):
        with suite.check("Mandrill: subjects, names and bodies stay text"):
            for number, (script, shown) in enumerate(SCRIPTS.items()):
                deliver(server, f"event-{number}", script_name=script)
                subject = as_header(last()["subject"]).replace("\u2060", "")
                equal(subject, f"Daybook: {shown} on fms-01", "the subject")
                holds(f"script_name: {shown}" in last()["text"].splitlines(), last())
                equal(last().get("merge"), False, "merge")
            welcome(server, "ada@example.com", first_name=WORD)
            equal(as_header(last()["to"][0]["name"]).replace("\u2060", ""), f"{WORD} L", "the name")
        with suite.check("Mandrill: an odd address is one mailbox"):
            before = len(mandrill.posts)
            for address in ADDRESSES:
                welcome(server, address)
            recipients = [post["to"] for post in mandrill.posts[before:]]
            equal(recipients, list(ADDRESSES.values()), "recipients")
            equal(failures(server), [], "failed mail")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "login").write_text("daybook\nsecret\n")
        (directory / "key").write_text("a-key-of-mandrill\n")
        check_smtp(suite, make_certificate(directory / "tls"), directory / "login")
        check_mandrill(suite, directory / "key")
        check_refusals(suite, directory / "rules")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
