#!/usr/bin/env python3
"""TLS failures give their reason and a remedy that helps; certificates of a public authority."""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from support.guides import guide
from support.harness import BINARY, Daybook, Skip, Suite, until
from support.ports import allocate
from support.wire import equal, holds

PORT = allocate(1)
URL = f"https://127.0.0.1:{PORT}"
DAY = 86_400
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
# The system trusts the public root.
SYSTEM = {"SSL_CERT_FILE": "root.pem"}
CA_SETTINGS = """
[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = any
[any]
commonName = optional
"""


def openssl(command: str) -> None:
    done = subprocess.run(
        ["openssl", *command.split()], capture_output=True, text=True, timeout=60, check=False
    )
    equal(done.returncode, 0, f"openssl {command}: {done.stderr}")


def daybook(command: str, code: int | None = 0, **variables: str) -> str:
    """Standard output and error."""
    done = subprocess.run(
        [BINARY, *command.split()],
        env={**os.environ, **variables},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    if code is not None:
        equal(done.returncode, code, f"the exit code of {command}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def make_authorities() -> None:
    openssl(f"req -x509 {NEW_KEY} -subj /CN=PublicRoot -keyout root.key -out root.pem")
    openssl(f"req -x509 {NEW_KEY} -subj /CN=PublicR1 -CA root.pem -CAkey root.key -keyout r1.key -out r1.pem")
    Path("ca.cnf").write_text(CA_SETTINGS)
    Path("index").touch()
    daybook("tls make-ca --dir own")
    daybook("tls issue --dir own --web --host 127.0.0.1")


def issue(name: str, start: float, end: float, host: str = "IP:127.0.0.1") -> None:
    """A public certificate as certbot stores it, valid between two days counted from now."""
    first, last = (
        time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * DAY)) for day in (start, end)
    )
    Path(name).mkdir()
    openssl(
        f"req {NEW_KEY} -subj /CN={name} -addext subjectAltName={host} -keyout {name}/privkey.pem -out request"
    )
    openssl(
        f"ca -batch -notext -config ca.cnf -cert r1.pem -keyfile r1.key -in request -out {name}/cert.pem "
        f"-startdate {first} -enddate {last}"
    )
    Path(name, "fullchain.pem").write_text(Path(name, "cert.pem").read_text() + Path("r1.pem").read_text())


@contextlib.contextmanager
def gateway(certificate: str, key: str = "") -> Iterator[Daybook]:
    key = key or str(Path(certificate).with_name("privkey.pem"))
    flags = f"--data data --listen 127.0.0.1:{PORT} --tls-certificate {certificate} --tls-key {key}"
    with Daybook("serve", *flags.split()) as server:
        until(lambda: fetch("/health/ready"), 120, "the server is ready")
        yield server


def fetch(target: str) -> str:
    context = ssl.create_default_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
    )
    with contextlib.suppress(OSError), opener.open(URL + target, timeout=60) as response:
        return str(response.read().decode())
    return ""


def findings(flags: str = "", **variables: str) -> dict[str, Any]:
    said = daybook(f"doctor --json --to {URL} --token-file data/admin-token {flags}", None, **variables)
    return {finding["finding"]: finding for finding in json.loads(said)["findings"]}


def expect_failure(reason: str, remedy: str, flags: str = "", **variables: str) -> None:
    said = daybook(f"status --to {URL} --token-file data/admin-token {flags}", 3, **variables)
    holds(reason in said, f"{reason} in {said}")
    finding = findings(flags, **variables)["gateway-silent"]
    holds(reason in finding["problem"] and remedy in finding["meaning"], f"{finding}")
    holds("restart" not in finding["command"], f"{finding}")


def files(suite: Suite) -> None:
    openssl("pkcs12 -export -in fresh/cert.pem -inkey fresh/privkey.pem -passout pass:secret -out web.pfx")
    openssl("pkey -in fresh/privkey.pem -aes256 -passout pass:secret -out encrypted.key")
    cases = [
        ("missing.pem", "fresh/privkey.pem", "certificate missing.pem: No such file or directory (ENOENT)"),
        ("fresh/cert.pem", "missing.key", "key missing.key: No such file or directory (ENOENT)"),
        ("fresh", "fresh/privkey.pem", "(EISDIR)"),
        ("web.pfx", "web.pfx", "openssl pkcs12 -in FILE -nokeys"),
        ("fresh/cert.pem", "web.pfx", "openssl pkcs12 -in FILE -nocerts"),
        ("fresh/cert.pem", "encrypted.key", "the key is encrypted"),
        ("fresh/privkey.pem", "fresh/cert.pem", "holds no certificate"),
        ("fresh/cert.pem", "fresh/cert.pem", "holds no private key"),
        ("fresh/cert.pem", "root.key", "key values mismatch"),
    ]
    with suite.check("a file that cannot be used is named with the reason"):
        for certificate, key, reason in cases:
            flags = f"--data unused --listen 127.0.0.1:{PORT} --tls-certificate {certificate} --tls-key {key}"
            said = daybook(f"serve {flags}", 4)
            holds(reason in said and "pass phrase" not in said, f"{reason} in {said}")
        said = daybook(f"status --to {URL} --ca missing.pem", 4, DAYBOOK_TOKEN="x")
        holds("authority missing.pem: No such file" in said, said)
    with suite.check("root's `config` finds what the service's user cannot read"):
        if os.geteuid() != 0:
            raise Skip("only root can check for another user")
        command = "config serve --data unused --tls-certificate fresh/cert.pem --tls-key fresh/privkey.pem"
        Path("fresh").chmod(0o700)
        said = daybook(f"{command} --user nobody", 2)
        holds("nobody cannot read fresh/cert.pem: Permission denied (EACCES)" in said, said)
        for path in (".", "fresh", "fresh/cert.pem", "fresh/privkey.pem"):
            Path(path).chmod(0o755)
        daybook(f"{command} --user nobody")


def handshakes(suite: Suite) -> None:
    with suite.check("an expired certificate"):
        issue("expired", -90, -1)
        with gateway("expired/fullchain.pem"):
            expect_failure("certificate has expired", "Renew", **SYSTEM)
    with suite.check("a missing intermediate"), gateway("fresh/cert.pem"):
        expect_failure('the issuer "PublicR1" is not among', "fullchain.pem", **SYSTEM)
    with suite.check("a certificate for another name"):
        issue("other", -1, 89, "DNS:other.example")
        with gateway("other/fullchain.pem"):
            expect_failure("mismatch", "other names", **SYSTEM)
    with gateway("own/web-127.0.0.1.pem", "own/web-127.0.0.1.key"):
        with suite.check("a forgotten --ca"):
            expect_failure('the issuer "daybook cluster"', "ca.pem with --ca")
        with suite.check("http:// at a gateway with TLS"):
            finding = findings(f"--to http://127.0.0.1:{PORT}")["gateway-silent"]
            holds("Use https://" in finding["meaning"] and URL in finding["command"], f"{finding}")
        with suite.check("a login keeps a relative --ca as an absolute path"):
            home = str(Path("home").resolve())
            daybook(
                f"login own --to {URL} --ca own/ca.pem --token-file data/admin-token", XDG_CONFIG_HOME=home
            )
            with contextlib.chdir("/"):
                daybook("status --as own", XDG_CONFIG_HOME=home)


def public(suite: Suite) -> None:
    with gateway("fresh/fullchain.pem") as server:
        with suite.check("a public certificate with a private --ca; a file with both authorities works"):
            expect_failure("is not in own/ca.pem", "Leave out --ca", "--ca own/ca.pem", **SYSTEM)
            Path("both.pem").write_text(Path("own/ca.pem").read_text() + Path("root.pem").read_text())
            daybook(f"backup copy --to {URL} --token-file data/admin-token", DAYBOOK_CA="both.pem")
        with suite.check("a fresh certificate for six days is no finding"):
            found = findings(**SYSTEM)
            holds("token-single" in found and "certificate-runs-out" not in found, f"{found}")
            holds("runs out" not in server.said(), server.said())
            times = dict(
                re.findall(
                    r"^daybook_certificate_(\w+)_timestamp_seconds\S+ (\d+)", fetch("/metrics"), re.MULTILINE
                )
            )
            equal(round((int(times["expiry"]) - int(times["warning"])) / DAY, 1), 1.5, "days of warning")
    with suite.check("an overdue one is, and the guide's deploy hook replaces it"):
        issue("overdue", -5, 1)
        block = guide("--deploy-hook", "tls")
        hook = block.split("<<'END'\n")[1].split("END\n")[0].replace("/etc/daybook", "own")
        # No service manager runs here; its reload is the SIGHUP below.
        script = "systemctl() { :; }\n" + hook
        subprocess.run(["sh", "-c", script], env={**os.environ, "RENEWED_LINEAGE": "overdue"}, check=True)
        with gateway("own/public.pem", "own/public.key") as server:
            finding = findings(**SYSTEM)["certificate-runs-out"]
            holds("PublicR1" in finding["meaning"] and "daybook tls" not in finding["command"], f"{finding}")
            subprocess.run(["sh", "-c", script], env={**os.environ, "RENEWED_LINEAGE": "fresh"}, check=True)
            server.process.send_signal(signal.SIGHUP)
            until(lambda: "certificate-runs-out" not in findings(**SYSTEM), 60, "the new certificate", 0.2)


def main() -> int:
    suite = Suite()
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        make_authorities()
        issue("fresh", -0.1, 5.9)
        files(suite)
        handshakes(suite)
        public(suite)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
