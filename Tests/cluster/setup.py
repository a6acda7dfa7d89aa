#!/usr/bin/env python3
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
import sys
import tarfile
import tempfile

from support.harness import BINARY, Daybook, Suite, read_text, until
from support.ports import allocate
from support.wire import CREATE, equal, event, holds

PORT = allocate(10)
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
ARCHIVED = [
    *("ca.pem", "founding", "gateway.conf", "gateway.key", "gateway.pem", "genesis"),
    *("genesis.tlog-key", "node.conf", "node.key", "node.pem", "web.key", "web.pem"),
]


def daybook(*arguments, expected=0, **environment):
    done = subprocess.run(
        [BINARY, *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
        env={**os.environ, **environment},
        check=False,
    )
    equal(done.returncode, expected, f"daybook {' '.join(arguments)}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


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

    def node(self, **more):
        environment = {**self.settings("node"), "NOTIFY_SOCKET": self.manager.name, **more}
        return Daybook("node", "--data", f"{self.data}/node", environment=environment)

    def gateway(self, manager):
        environment = {**self.settings("gateway"), "NOTIFY_SOCKET": manager.name}
        return Daybook("gateway", "--genesis", f"{self.etc}/genesis", environment=environment)


class Service:
    """The running cluster as its clients see it."""

    def __init__(self, directory):
        self.setup = f"{directory}/setup"
        self.flags = ["--to", f"https://{HOSTS[0]}:{PORT}", "--ca", f"{self.setup}/ca.pem"]
        self.flags += ["--token-file", f"{self.setup}/admin-token"]

    def ask(self, method, target, body=None):
        context = ssl.create_default_context(cafile=f"{self.setup}/ca.pem")
        connection = http.client.HTTPSConnection(HOSTS[0], PORT, timeout=60, context=context)
        token = read_text(f"{self.setup}/admin-token").strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        connection.request(method, target, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()

    def post(self, name):
        status, body = self.ask("POST", CREATE, json.dumps(event(name)))
        equal(status, 200, body)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.ask("GET", "/health/ready")[0] == 200
        return False


def bad_input(suite, directory):
    new = f"{directory}/never"
    cases = [
        (["--hosts", "a.example,b.example,A.example"], "a.example is named twice"),
        (["--hosts", "fd00::1,fd00:0::1,fd00::3"], "fd00:0::1 is named twice"),
        (["--hosts", "fd00::1,[fd00::1],fd00::3"], "fd00::1 is named twice"),
        (["--hosts", "fd00::1,[fd00::2]:7401,fd00::3"], "has a port"),
        (["--hosts", "a.example,b example,c.example"], '"b example" is not a valid host name'),
        (["--hosts", "a.example,10.0.0.256,c.example"], '"10.0.0.256" is not a valid host name'),
        (["--hosts", "a.example:7401,b.example,c.example"], "has a port"),
        (["--hosts", "a.example,b.example"], "two hosts are no safer than one"),
        (["--hosts", "a.example"], "`daybook serve`"),
        ([], "--hosts is missing"),
        (["--hosts", ",".join(HOSTS), "--port", "65535"], "from 1 to 65534"),
    ]
    with suite.check("hosts that cannot be are refused in one sentence, and nothing is written"):
        for flags, reason in cases:
            said = daybook("setup", *flags, "--out", new, expected=2)
            holds(reason in said, f"{flags}: {said}")
            equal(len(said.splitlines()), 2, f"lines with the hint of {said}")
            holds(not os.path.exists(new), "a directory was made")
    with suite.check("a directory that exists, and one that cannot be written"):
        said = daybook("setup", "--hosts", ",".join(HOSTS), "--out", directory, expected=2)
        holds("already exists" in said, said)
        said = daybook("setup", "--hosts", ",".join(HOSTS), "--out", "/proc/setup", expected=4)
        holds("/proc/setup cannot be written" in said, said)


def unpack(suite, directory, hosts):
    with suite.check("setup makes an archive with what each host needs, for nobody else to read"):
        said = daybook(
            *("setup", "--hosts", ",".join(HOSTS), "--out", f"{directory}/setup"),
            *("--port", str(PORT), "--days", "20"),
        )
        holds("systemctl enable --now daybook-node daybook-gateway" in said, said)
        for host in hosts:
            equal(os.stat(host.archive).st_mode & 0o777, 0o600, "the archive's mode")
            with tarfile.open(host.archive) as archive:
                equal(sorted(archive.getnames()), ARCHIVED, "the files")
                equal({file.mode for file in archive}, {0o640}, "their modes")
            host.unpack()


def first_start(suite, service, hosts, nodes, gateways):
    with suite.check("three nodes found their directories, and a gateway takes events over HTTPS"):
        nodes += [host.node() for host in hosts]
        manager = ServiceManager(f"{hosts[0].data}/notify")
        gateways.append((hosts[0].gateway(manager), manager))
        until(service.is_ready, 60, "the gateway is ready")
        service.post("setup-1")
        for host in hosts:
            holds(not os.path.exists(f"{host.data}/founding"), "the founding is allowed again")
    with suite.check("the service manager hears who serves"):
        for known in (manager, *(host.manager for host in hosts)):
            until(lambda known=known: "READY=1" in known.said(), 60, "READY=1")
    with suite.check("a directory that is lost is not founded again, and the others go on"):
        nodes[2].end()
        holds("STOPPING=1" in hosts[2].manager.said(), hosts[2].manager.heard)
        os.rename(f"{hosts[2].data}/node", f"{hosts[2].data}/kept")
        with hosts[2].node() as empty:
            equal(empty.wait(60), 4, "the exit code")
            holds("is gone" in empty.said() and "daybook member remove" in empty.said(), empty.said())
        holds(not os.path.exists(f"{hosts[2].data}/node"), "a directory was made")
        service.post("setup-2")
    with suite.check("it starts again when it is back"):
        os.rename(f"{hosts[2].data}/kept", f"{hosts[2].data}/node")
        nodes[2] = hosts[2].node()
        until(lambda: "linked" in nodes[2].said(), 60, "a link")


def certificates(suite, service, hosts, nodes, gateway, manager):
    def expiries():
        return service.ask("GET", "/metrics")[1].count("daybook_certificate_expiry_timestamp_seconds{")

    with suite.check("status, metrics and logs tell of certificates that run out"):
        # Web, gateway, authority, and those of three nodes.
        until(lambda: expiries() == 6, 60, "six certificates")
        said = daybook("status", *service.flags)
        equal(said.count("runs out on"), 5, f"certificates in {said}")
        for process in (gateway, nodes[0]):
            until(lambda process=process: "a certificate runs out soon" in process.said(), 60, "a warning")
    with suite.check("they are renewed, and a reload takes them"):
        said = daybook("tls", "renew", "--dir", service.setup)
        equal(said.count("valid until"), 9, said)
        said = daybook("tls", "renew", "--dir", service.setup)
        holds("nothing in" in said, said)
        for host in hosts:
            shutil.copy(f"{host.etc}/node.conf", f"{host.etc}/kept")
            host.unpack()
            equal(read_text(f"{host.etc}/node.conf"), read_text(f"{host.etc}/kept"), "the settings")
            holds(not os.path.exists(f"{host.data}/founding"), "a renewal allows a founding")
        for process in (gateway, *nodes):
            process.process.send_signal(signal.SIGHUP)
        until(lambda: any(line.startswith("MONOTONIC_USEC=") for line in manager.said()), 60, "a reload")
        for process in nodes:
            until(lambda process=process: "reloaded the peer" in process.said(), 60, "a reload")
        nodes[0].end()
        nodes[0] = hosts[0].node()
        until(lambda: "linked" in nodes[0].said(), 60, "a link with new certificates")
        service.post("setup-3")
        until(lambda: "runs out" not in daybook("status", *service.flags), 60, "no old certificate", 0.2)


def settings(suite, directory):
    file = f"{directory}/gateway.settings"
    with suite.check("flags come before variables, those before the file, and that before defaults"):
        with open(file, "w", encoding="utf-8") as text:
            text.write("# ours\nlisten = 127.0.0.1:1\nrequest-deadline-ms = 70\n\nallowed-origin=https://a.example\n")
        said = daybook(
            *("config", "gateway", "--config", file, "--genesis", f"{directory}/setup/genesis"),
            *("--listen", "127.0.0.1:2"),
            DAYBOOK_REQUEST_DEADLINE_MS="80",
        )
        rows = {row.split()[0]: row.split()[1:] for row in said.splitlines()}
        equal(rows["listen"], ["127.0.0.1:2", "flag"], "listen")
        equal(rows["request-deadline-ms"], ["80", "DAYBOOK_REQUEST_DEADLINE_MS"], "the deadline")
        equal(rows["allowed-origin"], ["https://a.example", f"{file}:5"], "the origin")
        equal(rows["requests-per-second-per-token"], ["5000", "default"], "the rate")
    with suite.check("a key can be a credential of systemd"):
        host = f"{directory}/setup/{HOSTS[0]}"
        os.mkdir(f"{directory}/credentials")
        shutil.copy(f"{host}/web.key", f"{directory}/credentials/tls-key")
        flags = ["--genesis", f"{directory}/setup/genesis", "--tls-certificate", f"{host}/web.pem"]
        said = daybook("config", "gateway", *flags, CREDENTIALS_DIRECTORY=f"{directory}/credentials")
        holds(any(row.startswith("tls-key ") and row.endswith("credential") for row in said.splitlines()), said)
    with suite.check("what is wrong is named, with what may be meant"):
        with open(file, "a", encoding="utf-8") as text:
            text.write("acess-log = -\ntlog-public = maybe\nloops = 0\n")
        said = daybook("config", "gateway", "--config", file, expected=2)
        for reason in ("did you mean access-log?", "true or false", "--loops takes", "--genesis is missing"):
            holds(reason in said, f"{reason} in {said}")
        said = daybook("gateway", "--config", file, expected=2)
        holds("did you mean access-log?" in said, said)
    with suite.check("the example is a file of settings that changes nothing"):
        for server in ("node", "gateway", "serve"):
            with open(file, "w", encoding="utf-8") as text:
                text.write(daybook("config", server, "--example"))
            flag = ["--genesis", f"{directory}/setup/genesis"] if server == "gateway" else ["--data", "x"]
            said = daybook("config", server, *flag, "--config", file)
            holds(f"{file}:" not in said, said)


def main():
    suite = Suite()
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as ending:
        nodes, gateways = [], []
        ending.callback(lambda: [process.end() for process in [*nodes, *(pair[0] for pair in gateways)]])
        hosts = [Host(directory, number) for number in (1, 2, 3)]
        service = Service(directory)
        bad_input(suite, directory)
        unpack(suite, directory, hosts)
        first_start(suite, service, hosts, nodes, gateways)
        certificates(suite, service, hosts, nodes, *gateways[0])
        settings(suite, directory)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
