#!/usr/bin/env python3
"""Alerts to Debian's Exim: by STARTTLS with LOGIN alone, by TLS with PLAIN, and through a proxy."""

from __future__ import annotations

import contextlib
import email
import os
import re
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from email.policy import default
from pathlib import Path
from unittest.mock import patch

from support.harness import ROOT, Skip, Suite, until
from support.outbound import Tinyproxy
from support.ports import allocate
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
from support.wire import equal, holds

UNPACKED = Path(ROOT) / ".build" / "exim"
PROGRAM = UNPACKED / "usr" / "sbin" / "exim4"
# Exim does not run as root.
NOBODY = 65534
EVENTS = 12
# It only queues mail, and looks up no name.
CONFIGURATION = """
primary_hostname = exim.test
spool_directory = {directory}/spool
log_file_path = {directory}/spool/%slog
keep_environment =
local_interfaces = 127.0.0.1
daemon_smtp_ports = {port} : {secure_port}
tls_on_connect_ports = {secure_port}
tls_certificate = {directory}/chain.pem
tls_privatekey = {directory}/key.pem
auth_advertise_hosts = ${{if def:tls_in_cipher {{*}}}}
smtputf8_advertise_hosts = *
allow_utf8_domains = true
smtp_accept_max = 0
queue_only = true
log_selector = +received_recipients
print_topbitchars = true
acl_smtp_rcpt = recipient

begin acl
recipient:
  deny    !authenticated = *
          message = relay not permitted
  deny    local_parts = gone
          message = 550 5.1.1 no such user
  accept

begin authenticators
login:
  driver = plaintext
  public_name = LOGIN
  server_prompts = Username:: : Password::
  server_advertise_condition = ${{if eq{{$received_port}}{{{port}}}}}
  server_condition = ${{if eq{{$auth1 $auth2}}{{${{readfile{{{directory}/account}}}}}}}}
# Without server_prompts it needs the login within the AUTH command.
plain:
  driver = plaintext
  public_name = PLAIN
  server_advertise_condition = ${{if eq{{$received_port}}{{{secure_port}}}}}
  server_condition = ${{if eq{{$auth2 $auth3}}{{${{readfile{{{directory}/account}}}}}}}}
"""


class Exim:
    def __init__(self, directory: Path, tls: Certificate) -> None:
        self.directory = directory
        self.port = allocate(2)
        self.secure_port = self.port + 1
        user, group = (NOBODY, NOBODY) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
        configuration = CONFIGURATION.format(
            directory=directory, port=self.port, secure_port=self.secure_port
        )
        for name, text in {
            "exim.conf": configuration,
            "chain.pem": Path(tls.chain).read_text(),
            "key.pem": Path(tls.key).read_text(),
            "account": "daybook secret",
            "passwd": f"root:x:0:0::/:/bin/false\nDebian-exim:x:{user}:{group}::/:/bin/false\n",
            "group": f"root:x:0:\nDebian-exim:x:{group}:\n",
        }.items():
            (directory / name).write_text(text)
            (directory / name).chmod(0o644)
        directory.chmod(0o755)
        (directory / "spool").mkdir()
        os.chown(directory / "spool", user, group)
        libraries = [*UNPACKED.glob("usr/lib/*-linux-gnu"), *UNPACKED.glob("lib/*-linux-gnu")]
        self.environment = {
            "LD_LIBRARY_PATH": ":".join(map(str, libraries)),
            "LD_PRELOAD": "libnss_wrapper.so",
            "NSS_WRAPPER_PASSWD": str(directory / "passwd"),
            "NSS_WRAPPER_GROUP": str(directory / "group"),
        }
        self.command = [str(PROGRAM), "-C", str(directory / "exim.conf")]

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def arrivals(self) -> list[str]:
        """The log's line for each mail that it has accepted."""
        lines = (self.directory / "spool" / "mainlog").read_text(encoding="utf-8").splitlines()
        return [line for line in lines if " <= " in line]

    def message(self, arrival: str) -> email.message.EmailMessage:
        command = [*self.command, "-Mvc", arrival.split()[2]]
        content = subprocess.run(command, env=self.environment, check=True, capture_output=True, timeout=60)
        return email.message_from_string(content.stdout.decode(), policy=default)


@contextlib.contextmanager
def running_exim(tls: Certificate) -> Iterator[Exim]:
    if not PROGRAM.exists():
        raise Skip("Exim is not unpacked: run tools/setup --checks")
    with tempfile.TemporaryDirectory() as name, tempfile.TemporaryFile() as output:
        exim = Exim(Path(name), tls)
        with subprocess.Popen(
            [*exim.command, "-bdf"], env=exim.environment, stdout=output, stderr=output
        ) as process:
            try:
                until(lambda: process.poll() is not None or exim.is_listening(), 60, "Exim listens")
                output.seek(0)
                holds(process.poll() is None, f"Exim does not start: {output.read().decode()}")
                yield exim
            finally:
                process.terminate()


def check_accounting(exim: Exim, flags: list[str]) -> None:
    known = [DEVELOPERS, "jörg@müller.test"]
    (exim.directory / "account").write_text("daybook another")
    with alerting(*flags, recipients=[*known, "gone@example.com"]) as server:
        for number in range(EVENTS):
            alert(server, f"event-{number}", script_name="Übung")
        until(lambda: len(failures(server)) == 3 * EVENTS, 60, "a failed attempt for each mail")
        equal(
            {(row["state"], row["reason"]) for row in failures(server)},
            {("retrying", "SMTP 535 to AUTH")},
            "rows",
        )
        equal(exim.arrivals(), [], "mail with a wrong password")
        (exim.directory / "account").write_text("daybook secret")
        until(lambda: owed(server) == 0, 300, "all mail is settled")
        rows = failures(server)
    equal(
        [(row["recipient"], row["state"], row["reason"]) for row in rows],
        [("gone@example.com", "given-up", "SMTP 550 5.1.1 to RCPT TO")] * EVENTS,
        "mail that was given up",
    )
    received = []
    for arrival in exim.arrivals():
        recipient, message = arrival.split()[-1], exim.message(arrival)
        protocol = "esmtpsa" if recipient.isascii() else "utf8esmtpsa"
        holds(f" P={protocol} " in arrival and " A=login " in arrival, arrival)
        equal(message["From"], "Prüfung <audit@example.com>", "the sender")
        equal(message["Subject"], "Daybook: Übung on fms-01", "the subject")
        received.append((recipient, *re.findall(r"unique_id: (\S+)", message.get_content())))
    expected = [(recipient, f"event-{number}") for recipient in known for number in range(EVENTS)]
    equal(sorted(received), sorted(expected), "mail in Exim's queue")


def check_proxy(exim: Exim, flags: list[str], directory: Path) -> None:
    with Tinyproxy(directory, [exim.port]) as proxy:
        starting = ["--smtp-server", f"smtp://127.0.0.1:{exim.port}", *flags]
        with patch.dict(os.environ, ALL_PROXY=proxy.url, smtp_proxy=proxy.url, no_proxy=""):
            with alerting(*starting) as server:
                deliver(server, "direct")
            equal(proxy.requests, [], "requests because of the environment")
            os.environ["no_proxy"] = "*"
            with alerting(*starting, "--outbound-proxy", proxy.url) as server:
                deliver(server, "proxied")
        closed = ["--smtp-server", f"smtps://127.0.0.1:{exim.secure_port}", *flags]
        with alerting(*closed, "--outbound-proxy", proxy.url) as server:
            reason = refusal(server)
    equal(reason, f"the proxy answered HTTP 403 to CONNECT 127.0.0.1:{exim.secure_port}", "the reason")
    peers = [re.findall(r" \[([\d.]+)\] P=esmtpsa ", line) for line in exim.arrivals()]
    equal(peers, [["127.0.0.1"], [Tinyproxy.SOURCE]], "where the mail came from")


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        tls = make_certificate(directory / "tls")
        (directory / "login").write_text("daybook\nsecret\n")
        login, authority = ["--smtp-login-file", str(directory / "login")], ["--smtp-ca", tls.authority]
        with (
            suite.check(
                "LOGIN alone: after a wrong password each mail arrives once, or is reported as given up"
            ),
            running_exim(tls) as exim,
        ):
            check_accounting(exim, ["--smtp-server", f"smtp://127.0.0.1:{exim.port}", *login, *authority])
        with (
            suite.check("a forgotten login keeps the mail, and is named"),
            running_exim(tls) as exim,
            alerting("--smtp-server", f"smtp://127.0.0.1:{exim.port}", *authority) as server,
        ):
            equal(
                refusal(server),
                "SMTP 550 to RCPT TO; the server offers a login, and none is set",
                "the reason",
            )
        with (
            suite.check("PLAIN by TLS from the start, and only to a server whose certificate is trusted"),
            running_exim(tls) as exim,
        ):
            secure = ["--smtp-server", f"smtps://127.0.0.1:{exim.secure_port}", *login]
            with alerting(*secure, *authority) as server:
                deliver(server, "one")
            with alerting(*secure, "--insecure-plain-mail") as server:
                reason = refusal(server)
            holds(reason.startswith("TLS: certificate verify failed") and "--smtp-ca" in reason, reason)
            equal([" A=plain " in line for line in exim.arrivals()], [True], "mail")
        with (
            suite.check("mail uses a proxy only by the flag, and is kept if that refuses"),
            running_exim(tls) as exim,
        ):
            check_proxy(exim, [*login, *authority], directory)
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
