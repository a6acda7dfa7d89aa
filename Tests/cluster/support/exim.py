"""Debian's Exim on loopback. tools/setup --checks unpacks it into .build/exim."""

from __future__ import annotations

import contextlib
import email
import os
import subprocess
import tempfile
from collections.abc import Iterator
from email.policy import default
from pathlib import Path
from unittest import SkipTest

from support.harness import ROOT, accepts, until
from support.ports import allocate
from support.smtp_alerts import Certificate

UNPACKED = Path(ROOT) / ".build" / "exim"
PROGRAM = UNPACKED / "usr" / "sbin" / "exim4"
# Exim does not run as root.
NOBODY = 65534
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
        raise SkipTest("Exim is not unpacked: run tools/setup --checks")
    # Exim's user cannot enter a test's scratch directory.
    with tempfile.TemporaryDirectory() as name, tempfile.TemporaryFile() as output:
        exim = Exim(Path(name), tls)
        with subprocess.Popen(
            [*exim.command, "-bdf"],
            stdin=subprocess.DEVNULL,
            env=exim.environment,
            stdout=output,
            stderr=output,
        ) as process:
            try:
                until(lambda: process.poll() is not None or accepts(exim.port), 60, "Exim listens")
                output.seek(0)
                assert process.poll() is None, f"Exim does not start: {output.read().decode()}"
                yield exim
            finally:
                process.terminate()
