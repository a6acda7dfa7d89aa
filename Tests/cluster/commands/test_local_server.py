"""Commands find the server on their host by the file that it publishes."""

import contextlib
import os
import shutil
import signal

import pytest
from support.harness import until
from support.outbound import Certificate
from support.ports import allocate
from support.program import Daybook, daybook


class Host:
    """A server with a company's certificate for another name."""

    def __init__(self, root):
        self.root, self.file, self.port = root, root / "address", allocate(2)
        self.authority = Certificate.make(root, "company")
        self.certificate = self.issue()
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(root)}
        self.variables["DAYBOOK_ADDRESS_FILE"] = str(self.file)

    def issue(self):
        return Certificate.make(self.root, "web", self.authority, "DNS:audit.example.com")

    @contextlib.contextmanager
    def serving(self):
        flags = ("--tls-certificate", self.certificate.pem, "--tls-key", self.certificate.key)
        flags += ("--listen", f"127.0.0.1:{self.port}", "--election-timeout-ms", "50")
        with Daybook("serve", "--data", self.root / "data", *flags, env=self.variables) as server:
            until(lambda: "daybook serves" in server.said(), 120, "the server listens")
            assert self.is_found()
            until(lambda: self.run("token", "list", code=None).returncode == 0, 120, "the server is ready")
            yield server

    def run(self, *words, code=0, **variables):
        variables["DAYBOOK_TOKEN_FILE"] = str(self.root / "data/admin-token")
        return daybook(*words, code=code, env=self.variables | variables)

    def is_found(self, **variables):
        """Asks a command that names its server without connecting."""
        return f"https://127.0.0.1:{self.port}/" in self.run("filemaker", "scripts", **variables).stderr


@pytest.fixture
def host(scratch):
    return Host(scratch)


def test_commands_and_logins_follow_a_new_certificate_and_a_new_port(host):
    with host.serving() as server:
        host.run("login", "here")
        before = host.file.read_text()
        host.issue()
        host.run("status")
        server.process.send_signal(signal.SIGHUP)
        until(lambda: host.file.read_text() != before, 60, "the new certificate is published")
        assert f"https://127.0.0.1:{host.port}: one server" in host.run("doctor", code=None).stdout
    host.port += 1
    with host.serving():
        host.run("token", "list", "--as", "here")


def test_the_backups_token_is_no_spare_for_the_administrators(host):
    with host.serving():
        host.run("token", "create", "--kind", "admin", "--permission", "cluster/backup")
        assert "only one administrator token" in host.run("doctor").stdout


def test_a_named_address_wins_and_gets_the_usual_checks(host):
    with host.serving():
        assert not host.is_found(DAYBOOK_TO=f"http://127.0.0.1:{host.port + 1}")
        named = ("--to", f"https://127.0.0.1:{host.port}")
        assert "certificate" in host.run("token", "list", *named, code=3).stderr


def test_another_certificate_than_the_published_one_is_refused(host):
    with host.serving():
        host.file.write_text(f"https://127.0.0.1:{host.port}\n{'0' * 64}\n")
        assert "certificate" in host.run("token", "list", code=3).stderr


def test_only_the_file_of_a_running_server_counts(host, scratch):
    with host.serving() as server:
        (scratch / "link").symlink_to(host.file)
        shutil.copy(host.file, scratch / "copy")
        os.mkfifo(scratch / "pipe")
        for name in ("link", "copy", "pipe"):
            assert not host.is_found(DAYBOOK_ADDRESS_FILE=str(scratch / name)), name
        host.file.chmod(0o666)
        assert not host.is_found()
        host.file.chmod(0o644)
        assert host.is_found()
        server.end(signal.SIGKILL)
    assert host.file.exists() and not host.is_found()
