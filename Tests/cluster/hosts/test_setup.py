"""`daybook setup`: three hosts from their archives alone, first starts, certificates that run out, settings."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import tarfile

import pytest
from support.harness import BINARY, read_text, until
from support.machine import require_namespaces
from support.ports import allocate
from support.program import Daybook, daybook
from support.wire import CREATE, event

HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
ARCHIVED = [
    *("ca.pem", "founding", "gateway.conf", "gateway.key", "gateway.pem", "genesis"),
    "genesis.target-key",
    *("genesis.tlog-key", "node.conf", "node.key", "node.pem", "web.key", "web.pem"),
]


class ServiceManager:
    """The socket of a service manager, by a path or an abstract name."""

    def __init__(self, name):
        self.name = name
        self.heard = []
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(name.replace("@", "\0", 1))
        self.socket.setblocking(False)

    def said(self):
        """All lines so far."""
        with contextlib.suppress(BlockingIOError):
            while True:
                self.heard += self.socket.recv(4096).decode().splitlines()
        return self.heard


class Host:
    """One of the hosts: its archive is unpacked into a directory in place of /etc/daybook."""

    def __init__(self, directory, number):
        self.address = HOSTS[number - 1]
        self.archive = f"{directory}/setup/{self.address}.tar"
        self.etc = f"{directory}/{number}/etc"
        self.data = f"{directory}/{number}/var"
        self.manager = ServiceManager(f"@daybook-{os.getpid()}-{number}")
        self.node = None
        os.makedirs(self.etc)
        os.makedirs(self.data)

    def unpack(self):
        subprocess.run(["tar", "-xf", self.archive, "-C", self.etc], check=True)
        # As daybook-node.service does.
        with contextlib.suppress(FileNotFoundError):
            shutil.move(f"{self.etc}/founding", f"{self.data}/founding")

    def settings(self, name):
        """The variables of node.conf or gateway.conf."""
        text = read_text(f"{self.etc}/{name}.conf").replace("/etc/daybook", self.etc)
        text = text.replace("/var/lib/daybook", self.data)
        return dict(line.split("=", 1) for line in text.splitlines() if line and line[0] != "#")

    def start_node(self):
        environment = {**self.settings("node"), "NOTIFY_SOCKET": self.manager.name}
        self.node = Daybook("node", "--data", f"{self.data}/node", environment=environment)

    def close(self):
        if self.node:
            self.node.end()
        self.manager.socket.close()


class Site:
    """Three hosts with a node each, and the gateway of the first."""

    def __init__(self, directory):
        self.port = allocate(2)
        self.setup = f"{directory}/setup"
        self.hosts = [Host(directory, number) for number in (1, 2, 3)]
        self.gateway = None
        self.manager = ServiceManager(f"{self.hosts[0].data}/notify")

    def close(self):
        if self.gateway:
            self.gateway.end()
        self.manager.socket.close()
        for host in self.hosts:
            host.close()

    def start_gateway(self):
        host = self.hosts[0]
        environment = {**host.settings("gateway"), "NOTIFY_SOCKET": self.manager.name}
        self.gateway = Daybook("gateway", "--genesis", f"{host.etc}/genesis", environment=environment)

    def status(self):
        to = ("--to", f"https://{HOSTS[0]}:{self.port}", "--ca", f"{self.setup}/ca.pem")
        return daybook("status", *to, "--token-file", f"{self.setup}/admin-token").output

    def ask(self, method, target, body=None):
        context = ssl.create_default_context(cafile=f"{self.setup}/ca.pem")
        token = read_text(f"{self.setup}/admin-token").strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        connection = http.client.HTTPSConnection(HOSTS[0], self.port, timeout=60, context=context)
        with contextlib.closing(connection):
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def post(self, name):
        """Repeats the post during an election, and returns its sequence."""

        def attempt():
            response = self.ask("POST", CREATE, json.dumps(event(name)))
            return response if response[0] != 503 else None

        status, body = until(attempt, 60, "a leader takes the event", 0.1)
        assert status == 200, body
        return json.loads(body)["data"]["sequence"]

    def until_replicated(self, name):
        """Posts an event, and waits until every node has it."""
        sequence = self.post(name)

        def all_have_it():
            nodes = json.loads(self.ask("GET", "/v1/cluster")[1])["nodes"]
            return all(node.get("next_sequence", 0) > sequence for node in nodes)

        until(all_have_it, 60, f"every node has {name}", 0.1)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.ask("GET", "/health/ready")[0] == 200
        return False


BAD_HOSTS = {
    "name-twice": (["--hosts", "a.example,b.example,A.example"], "a.example is named twice"),
    "address-twice": (["--hosts", "fd00::1,fd00:0::1,fd00::3"], "fd00:0::1 is named twice"),
    "address-twice-in-brackets": (["--hosts", "fd00::1,[fd00::1],fd00::3"], "fd00::1 is named twice"),
    "address-with-port": (["--hosts", "fd00::1,[fd00::2]:7401,fd00::3"], "has a port"),
    "space": (["--hosts", "a.example,b example,c.example"], '"b example" is not a valid host name'),
    "octet": (["--hosts", "a.example,10.0.0.256,c.example"], '"10.0.0.256" is not a valid host name'),
    "name-with-port": (["--hosts", "a.example:7401,b.example,c.example"], "has a port"),
    "two": (["--hosts", "a.example,b.example"], "two hosts are no safer than one"),
    "one": (["--hosts", "a.example"], "`daybook serve`"),
    "none": ([], "--hosts is missing"),
    "last-port": (["--hosts", ",".join(HOSTS), "--port", "65535"], "from 1 to 65534"),
}


@pytest.mark.parametrize(("flags", "reason"), BAD_HOSTS.values(), ids=BAD_HOSTS)
def test_bad_hosts_are_refused_in_one_sentence_and_nothing_is_written(scratch, flags, reason):
    said = daybook("setup", *flags, "--out", scratch / "never", code=2).output
    assert reason in said
    assert len(said.splitlines()) == 2, "a sentence and a hint"
    assert not (scratch / "never").exists()


def test_a_directory_that_exists_or_cannot_be_written_is_refused(scratch):
    words = ("setup", "--hosts", ",".join(HOSTS), "--out")
    (scratch / "file").touch()
    assert "already exists" in daybook(*words, scratch, code=2).output
    assert "/proc/setup cannot be written" in daybook(*words, "/proc/setup", code=4).output


class TestThreeHosts:
    @pytest.fixture(scope="class")
    @classmethod
    def site(cls, scratch):
        with contextlib.closing(Site(scratch)) as site:
            yield site

    def test_each_host_gets_an_archive_that_others_cannot_read(self, site):
        flags = ("--out", site.setup, "--port", str(site.port), "--days", "20")
        said = daybook("setup", "--hosts", ",".join(HOSTS), *flags).output
        assert "systemctl enable --now daybook-node daybook-gateway" in said
        for host in site.hosts:
            assert os.stat(host.archive).st_mode & 0o777 == 0o600
            with tarfile.open(host.archive) as archive:
                assert sorted(archive.getnames()) == ARCHIVED
                assert {file.mode for file in archive} == {0o640}
            host.unpack()

    def test_nodes_found_their_directories_and_a_gateway_takes_events_over_https(self, site):
        for host in site.hosts:
            host.start_node()
        site.start_gateway()
        until(site.is_ready, 60, "the gateway is ready")
        site.until_replicated("setup-1")
        for host in site.hosts:
            assert not os.path.exists(f"{host.data}/founding"), "the founding is allowed again"

    def test_the_service_manager_hears_who_serves(self, site):
        for manager in (site.manager, *(host.manager for host in site.hosts)):
            until(lambda manager=manager: "READY=1" in manager.said(), 60, f"{manager.name} hears READY=1")

    def test_a_lost_directory_is_not_founded_again_and_the_others_go_on(self, site):
        host = site.hosts[2]
        host.node.end()
        assert "STOPPING=1" in host.manager.said()
        os.rename(f"{host.data}/node", f"{host.data}/kept")
        host.start_node()
        assert host.node.wait(60) == 4
        assert "is gone" in host.node.said() and "daybook member remove" in host.node.said()
        assert not os.path.exists(f"{host.data}/node")
        site.post("setup-2")

    def test_the_node_starts_again_when_its_directory_is_back(self, site):
        host = site.hosts[2]
        os.rename(f"{host.data}/kept", f"{host.data}/node")
        host.start_node()
        site.until_replicated("setup-3")

    def test_status_metrics_and_logs_tell_of_certificates_that_run_out(self, site):
        def expiries():
            return site.ask("GET", "/metrics")[1].count("daybook_certificate_expiry_timestamp_seconds{")

        # Web, gateway, authority, and those of three nodes.
        until(lambda: expiries() == 6, 60, "the metrics have six certificates")
        said = site.status()
        assert said.count("runs out on") == 5, said
        for server in (site.gateway, site.hosts[0].node):
            until(lambda server=server: "a certificate runs out soon" in server.said(), 60, "a server warns")

    def test_a_reload_takes_renewed_certificates(self, site):
        said = daybook("tls", "renew", "--dir", site.setup).output
        assert said.count("valid until") == 9, said
        assert "nothing in" in daybook("tls", "renew", "--dir", site.setup).output
        for host in site.hosts:
            before = read_text(f"{host.etc}/node.conf")
            host.unpack()
            assert read_text(f"{host.etc}/node.conf") == before
            assert not os.path.exists(f"{host.data}/founding"), "a renewal allows a founding"
        for server in (site.gateway, *(host.node for host in site.hosts)):
            server.process.send_signal(signal.SIGHUP)
        until(
            lambda: any(line.startswith("MONOTONIC_USEC=") for line in site.manager.said()),
            60,
            "the service manager hears of the gateway's reload",
        )
        for host in site.hosts:
            until(lambda host=host: "reloaded the peer" in host.node.said(), 60, f"{host.address} reloads")
        site.hosts[0].node.end()
        site.hosts[0].start_node()
        site.until_replicated("setup-4")
        until(lambda: "runs out" not in site.status(), 60, "no old certificate is in use", 0.2)


def test_without_systemd_a_node_founds_once_and_only_if_it_can_remove_the_file(scratch):
    port, data, etc = allocate(2), scratch / "data", scratch / "etc"
    daybook("setup", "--hosts", ",".join(HOSTS), "--port", str(port), "--out", scratch / "setup")
    for folder in (data, etc):
        folder.mkdir()
    subprocess.run(["tar", "-xf", scratch / "setup" / f"{HOSTS[0]}.tar", "-C", etc], check=True)
    words = ("node", "--data", data / "node", "--founding", data / "founding", "--genesis", etc / "genesis")
    read_only = f'mount --bind -o ro {etc} {etc} && exec "$0" "$@"'
    require_namespaces("--mount")
    for _ in range(2):
        done = daybook("--mount", "sh", "-c", read_only, BINARY, *words, binary="unshare", code=4)
        assert "must be gone before the node runs" in done.stderr
        assert not (data / "node").exists()
    with Daybook(*words):
        until(lambda: (data / "node" / "identity").exists() and not (data / "founding").exists(), 60, "it founds")
    shutil.rmtree(data / "node")
    assert "is gone" in daybook(*words, code=4).stderr


SETTINGS = "# ours\nlisten = 127.0.0.1:1\nrequest-deadline-ms = 70\n\nallowed-origin=https://a.example\n"


@pytest.fixture
def genesis(scratch):
    daybook("setup", "--hosts", ",".join(HOSTS), "--out", scratch / "setup")
    return scratch / "setup" / "genesis"


def test_flags_come_before_variables_the_file_and_defaults(scratch, genesis):
    file = scratch / "settings"
    file.write_text(SETTINGS)
    flags = ("--config", file, "--genesis", genesis, "--listen", "127.0.0.1:2")
    said = daybook("config", "gateway", *flags, environment={"DAYBOOK_REQUEST_DEADLINE_MS": "80"}).output
    rows = {row.split()[0]: row.split()[1:] for row in said.splitlines()}
    assert rows["listen"] == ["127.0.0.1:2", "flag"]
    assert rows["request-deadline-ms"] == ["80", "DAYBOOK_REQUEST_DEADLINE_MS"]
    assert rows["allowed-origin"] == ["https://a.example", f"{file}:5"]
    assert rows["requests-per-second-per-token"] == ["5000", "default"]


def test_a_key_can_be_a_credential_of_systemd(scratch, genesis):
    host, credentials = genesis.with_name(HOSTS[0]), scratch / "credentials"
    credentials.mkdir()
    shutil.copy(host / "web.key", credentials / "tls-key")
    flags = ("--genesis", genesis, "--tls-certificate", host / "web.pem")
    said = daybook(
        "config", "gateway", *flags, environment={"CREDENTIALS_DIRECTORY": str(credentials)}
    ).output
    assert any(row.startswith("tls-key ") and row.endswith("credential") for row in said.splitlines()), said


def test_wrong_settings_are_named_with_what_may_be_meant(scratch):
    file = scratch / "settings"
    file.write_text(SETTINGS + "acess-log = -\ntlog-public = maybe\nloops = 0\n")
    said = daybook("config", "gateway", "--config", file, code=2).output
    for reason in ("did you mean access-log?", "true or false", "--loops takes", "--genesis is missing"):
        assert reason in said
    assert "did you mean access-log?" in daybook("gateway", "--config", file, code=2).output


@pytest.mark.parametrize("kind", ["node", "gateway", "serve"])
def test_the_example_is_a_file_of_settings_that_changes_nothing(scratch, genesis, kind):
    file = scratch / "settings"
    file.write_text(daybook("config", kind, "--example").output)
    flag = ("--genesis", genesis) if kind == "gateway" else ("--data", "x")
    assert f"{file}:" not in daybook("config", kind, *flag, "--config", file).output
