#!/usr/bin/env python3
"""Alerts by SMTP: to the server of aiosmtpd, by STARTTLS with a login, and by TLS from the beginning."""

from __future__ import annotations

import email
import json
import os
import ssl
import subprocess
import sys
import tempfile
from email.message import EmailMessage
from email.policy import default
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session
from support.harness import BINARY, Cluster, Daybook, Suite, until
from support.ports import allocate
from support.wire import CREATE, ask, equal, event, holds, post

PORT = allocate(20)
GATEWAY, RELAY, SECURE = PORT + 9, PORT + 10, PORT + 11
RULES = 'from = Prüfung <audit@example.com>\nalert = notes contains "error" -> devs@example.com, gone@example.com\n'


class Relay:
    """Keeps the mail that it gets."""

    def __init__(self) -> None:
        self.mails: list[EmailMessage] = []

    async def handle_RCPT(
        self, _server: SMTP, _session: Session, envelope: Envelope, address: str, _options: list[str]
    ) -> str:
        if address.startswith("gone@"):
            return "550 5.1.1 there is nobody"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: SMTP, _session: Session, envelope: Envelope) -> str:
        content = envelope.content
        self.mails.append(email.message_from_bytes(content, policy=default))  # type: ignore[arg-type]
        return "250 OK"


def judge(_server: SMTP, _session: Session, _envelope: Envelope, _mechanism: str, data: object) -> AuthResult:
    # Not handled: it is the server that answers.
    return AuthResult(success=data == LoginPassword(b"daybook", b"secret"), handled=False)


def daybook(*words: str) -> None:
    subprocess.run([BINARY, *words], check=True, capture_output=True, timeout=60)


def notifications(cluster: Cluster) -> list[tuple[str, str, str]]:
    body = json.dumps({"token": cluster.admin_token}).encode()
    answer = ask(PORT, "POST", "/api/v1/notifications/index", body, [("Content-Type", "application/json")])
    return [(row["recipient"], row["state"], row["reason"]) for row in answer.json["data"]["results"]]


def check(suite: Suite, cluster: Cluster, directory: Path, relay: Relay) -> None:
    genesis = os.path.join(cluster.directory, "genesis")
    (directory / "login").write_text("daybook\nsecret\n")
    (directory / "wrong").write_text("daybook\nguess\n")
    authority = ["--smtp-ca", str(directory / "tls" / "ca.pem")]

    def gateway(server: str, *flags: str) -> Daybook:
        return Daybook(
            "gateway",
            "--genesis",
            genesis,
            "--listen",
            f"127.0.0.1:{GATEWAY}",
            "--smtp-server",
            server,
            *flags,
        )

    with suite.check("a login that is refused keeps the mail, and its words are not told"):
        with gateway(f"smtp://127.0.0.1:{RELAY}", "--smtp-login-file", str(directory / "wrong"), *authority):
            answer = post(
                PORT, CREATE, event("one", token=cluster.token, notes=["an error: Übung"]), timeout=60
            )
            equal(
                answer.json["status"], "mandrill-email-failed", "the status of the event, which is recorded"
            )
            until(lambda: any("AUTH" in row[2] for row in notifications(cluster)), 60, "the reason")
        equal(relay.mails, [], "mail")
    login = ["--smtp-login-file", str(directory / "login"), *authority]
    with (
        suite.check("by STARTTLS and a login mail arrives whole; an address without anybody is given up"),
        gateway(f"smtp://127.0.0.1:{RELAY}", *login),
    ):
        until(lambda: len(relay.mails) == 1, 60, "the mail")
        mail = relay.mails[0]
        equal((mail["From"], mail["To"]), ("Prüfung <audit@example.com>", "devs@example.com"), "whose it is")
        holds("unique_id: one\n" in mail.get_content(), mail.get_content())
        given = ("gone@example.com", "given-up", "SMTP 550 to RCPT TO")
        until(lambda: given in notifications(cluster), 60, f"a notification: {notifications(cluster)}")
    with suite.check("by TLS from the beginning, and never to a server that another authority certifies"):
        with gateway(f"smtps://127.0.0.1:{SECURE}", *authority):
            post(PORT, CREATE, event("two", token=cluster.token, notes=["an error"]), timeout=60)
            until(lambda: len(relay.mails) == 2, 60, "the mail")
        with gateway(f"smtps://127.0.0.1:{SECURE}") as stranger:
            post(PORT, CREATE, event("three", token=cluster.token, notes=["an error"]), timeout=60)
            until(lambda: "TLS: " in stranger.said(), 60, "a refused attempt")
        equal(len(relay.mails), 2, "mail")


def main() -> int:
    suite = Suite()
    relay = Relay()
    with Cluster(PORT, suite=suite) as cluster, tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        daybook("tls", "make-ca", "--dir", str(directory / "tls"))
        daybook("tls", "issue", "--dir", str(directory / "tls"), "--web", "--host", "127.0.0.1")
        (directory / "rules").write_text(RULES)
        token = os.path.join(cluster.directory, "admin-token")
        daybook(
            "alert",
            "set",
            str(directory / "rules"),
            "--to",
            f"http://127.0.0.1:{PORT}",
            "--token-file",
            token,
        )
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        certificate = directory / "tls" / "web-127.0.0.1"
        context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
        starting = Controller(
            relay,
            hostname="127.0.0.1",
            port=RELAY,
            tls_context=context,
            require_starttls=True,
            authenticator=judge,
            auth_required=True,
        )
        secure = Controller(relay, hostname="127.0.0.1", port=SECURE, ssl_context=context)
        starting.start()
        secure.start()
        try:
            check(suite, cluster, directory, relay)
        finally:
            starting.stop()
            secure.stop()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
