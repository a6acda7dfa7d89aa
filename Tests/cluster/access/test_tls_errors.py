"""TLS failures give their reason and a remedy that helps; certificates of a public authority."""

import os
import re
import signal
import subprocess
import time
from pathlib import Path

import pytest
from support.guides import guide
from support.harness import require, until
from support.https import HTTPSCluster
from support.ports import allocate
from support.program import daybook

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


OWN_FILES = ("own/web-127.0.0.1.pem", "own/web-127.0.0.1.key")


def openssl(command):
    words = [require("openssl"), *command.split()]
    done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, f"openssl {command}: {done.stderr}"


def issue(name, start, end, host="IP:127.0.0.1"):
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


@pytest.fixture(autouse=True)
def authorities(scratch, monkeypatch):
    """In the working directory: a public root with an intermediate, its certificate `fresh`, and an own CA."""
    monkeypatch.chdir(scratch)
    openssl(f"req -x509 {NEW_KEY} -subj /CN=PublicRoot -keyout root.key -out root.pem")
    openssl(f"req -x509 {NEW_KEY} -subj /CN=PublicR1 -CA root.pem -CAkey root.key -keyout r1.key -out r1.pem")
    Path("ca.cnf").write_text(CA_SETTINGS)
    Path("index").touch()
    daybook("tls", "make-ca", "--dir", "own")
    daybook("tls", "issue", "--dir", "own", "--web", "--host", "127.0.0.1")
    issue("fresh", -0.1, 5.9)


@pytest.fixture
def serve(start_cluster):
    def start(certificate, key=None):
        flags = (
            "--tls-certificate",
            certificate,
            "--tls-key",
            key or Path(certificate).with_name("privkey.pem"),
        )
        return start_cluster(HTTPSCluster, serve=True, gateway_flags=flags)

    return start


def reaching(server):
    return "--to", server.url, "--token-file", server.admin_token_file


def findings(server, *flags, environment=None):
    report = daybook("doctor", "--json", *reaching(server), *flags, code=None, environment=environment).json
    return {finding["finding"]: finding for finding in report["findings"]}


def expect_failure(server, reason, remedy, *flags, environment=SYSTEM):
    assert reason in daybook("status", *reaching(server), *flags, code=3, environment=environment).output
    finding = findings(server, *flags, environment=environment)["gateway-silent"]
    assert reason in finding["problem"]
    assert remedy in finding["meaning"]
    assert "restart" not in finding["command"].split()


def test_a_file_that_cannot_be_used_is_named_with_the_reason():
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
    address = f"127.0.0.1:{allocate(1)}"
    for certificate, key, reason in cases:
        files = ("--tls-certificate", certificate, "--tls-key", key)
        output = daybook("serve", "--data", "unused", "--listen", address, *files, code=4).output
        assert reason in output
        assert "pass phrase" not in output
    flags = ("--to", f"https://{address}", "--ca", "missing.pem")
    done = daybook("status", *flags, code=4, environment={"DAYBOOK_TOKEN": "x"})
    assert "authority missing.pem: No such file" in done.output


def test_config_as_root_finds_what_the_user_of_the_service_cannot_read():
    if os.geteuid() != 0:
        pytest.skip("only root can check for another user")
    files = ("--tls-certificate", "fresh/cert.pem", "--tls-key", "fresh/privkey.pem")
    command = ("config", "serve", "--data", "unused", *files, "--user", "nobody")
    Path("fresh").chmod(0o700)
    assert "nobody cannot read fresh/cert.pem: Permission denied (EACCES)" in daybook(*command, code=2).output
    for path in (".", "fresh", "fresh/cert.pem", "fresh/privkey.pem"):
        Path(path).chmod(0o755)
    daybook(*command)


def test_an_expired_certificate_is_explained(serve):
    issue("expired", -90, -1)
    expect_failure(serve("expired/fullchain.pem"), "certificate has expired", "daybook tls renew")


def test_a_missing_intermediate_is_explained(serve):
    expect_failure(serve("fresh/cert.pem"), 'the issuer "PublicR1" is not among', "fullchain.pem")


def test_a_certificate_for_another_name_is_explained(serve):
    issue("other", -1, 89, "DNS:other.example")
    expect_failure(serve("other/fullchain.pem"), "mismatch", "other names")


def test_a_forgotten_ca_flag_is_explained(serve):
    expect_failure(serve(*OWN_FILES), 'the issuer "daybook cluster"', "ca.pem with --ca", environment=None)


def test_plain_http_at_a_gateway_with_tls_is_explained(serve):
    server = serve(*OWN_FILES)
    finding = findings(server, "--to", f"http://127.0.0.1:{server.port}")["gateway-silent"]
    assert "Use https://" in finding["meaning"]
    assert server.url in finding["command"]


def test_a_login_keeps_a_relative_ca_as_an_absolute_path(serve, scratch):
    home = {"XDG_CONFIG_HOME": str(scratch / "home")}
    daybook("login", "own", *reaching(serve(*OWN_FILES)), "--ca", "own/ca.pem", environment=home)
    daybook("status", "--as", "own", environment=home, cwd="/")


def test_a_public_certificate_fails_with_a_private_ca_and_works_with_both(serve):
    server = serve("fresh/fullchain.pem")
    expect_failure(server, "is not in own/ca.pem", "Leave out --ca", "--ca", "own/ca.pem")
    Path("both.pem").write_text(Path("own/ca.pem").read_text() + Path("root.pem").read_text())
    daybook("backup", "copy", *reaching(server), environment={"DAYBOOK_CA": "both.pem"})


def test_a_fresh_certificate_for_six_days_is_no_finding(serve):
    server = serve("fresh/fullchain.pem")
    found = findings(server, environment=SYSTEM)
    assert found == {}
    assert "runs out" not in server.log()
    times = dict(
        re.findall(r"(?m)^daybook_certificate_(\w+)_timestamp_seconds\S+ (\d+)", server.fetch("/metrics"))
    )
    assert round((int(times["expiry"]) - int(times["warning"])) / DAY, 1) == 1.5


def test_an_overdue_certificate_is_a_finding_until_the_deploy_hook_replaces_it(serve):
    issue("overdue", -5, 1)
    hook = (
        guide("--deploy-hook", "tls").split("<<'END'\n")[1].split("END\n")[0].replace("/etc/daybook", "own")
    )

    def deploy(lineage):
        # No service manager runs here; its reload is the SIGHUP below.
        script = "systemctl() { :; }\n" + hook
        subprocess.run(["sh", "-c", script], env={**os.environ, "RENEWED_LINEAGE": lineage}, check=True)

    deploy("overdue")
    server = serve("own/public.pem", "own/public.key")
    finding = findings(server, environment=SYSTEM)["certificate-runs-out"]
    assert "PublicR1" in finding["meaning"]
    assert "daybook tls" not in finding["command"]
    deploy("fresh")
    os.kill(server.pid(), signal.SIGHUP)
    until(
        lambda: "certificate-runs-out" not in findings(server, environment=SYSTEM), 60, "it is renewed", 0.2
    )
