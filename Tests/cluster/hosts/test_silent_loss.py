"""A host vanishes without a word, or returns at another address: `replay --follow`, and the guide's HAProxy.

Gateways stand for the hosts. They have names in a name server, on a network of the test's own.
"""

import contextlib
import http.client
import json
import signal
import ssl
import subprocess
import time

import pytest
from support.cluster import TIMEOUT, Cluster
from support.guides import guide, replaced
from support.harness import accepts, require, until
from support.machine import finished, own_network, require_namespaces
from support.program import Daybook
from support.wire import CREATE, event

# The names of gateways b, c and d.
NAMES = {"b": "db1.example.com", "c": "db2.example.com", "d": "db3.example.com"}
PORT = 7400
# Debian's defaults, which the guide's lines follow.
HAPROXY_DEFAULTS = "defaults\n    timeout connect 5000\n    timeout client 50000\n    timeout server 50000\n"
# HAProxy's default for how long it keeps an address that the name server does not confirm.
HOLD_SECONDS = 30


class Hosts(Cluster):
    """One node with its gateway a, and three gateways that serve HTTPS."""

    def __init__(self, directory):
        super().__init__(directory, nodes=1)
        self.addresses = {gateway: f"127.0.0.{11 + number}" for number, gateway in enumerate(NAMES)}
        self.authority = self.directory / "ca.pem"
        self.services = contextlib.ExitStack()

    def create(self):
        super().create()
        self.offline("tls", "make-ca", "--dir", self.directory)
        names = [word for name in ("127.0.0.1", "127.0.0.11", "127.0.0.12", *NAMES.values()) for word in ("--host", name)]
        self.offline("tls", "issue", "--dir", self.directory, "--web", *names)
        self.certificate, self.key = (self.directory / f"web-127.0.0.1.{kind}" for kind in ("pem", "key"))
        for gateway in NAMES:
            self.start(gateway)
        self.write_names(NAMES)
        options = ("--keep-in-foreground", "--no-resolv", "--no-hosts", "--conf-file=/dev/null", "--pid-file=", "--user=root")
        self.name_server = self.service(require("dnsmasq"), *options, "--local=/example.com/", f"--addn-hosts={self.directory}/names")
        until(lambda: accepts(53), TIMEOUT, "the name server runs")

    def close(self):
        self.services.close()
        super().close()

    def arguments(self, member):
        if member not in NAMES:
            return super().arguments(member)
        tls = ("--tls-certificate", self.certificate, "--tls-key", self.key)
        return ["gateway", "--listen", f"{self.addresses[member]}:{PORT}", "--genesis", self.genesis, *tls]

    def service(self, *words):
        log = self.services.enter_context((self.directory / "logs" / "services.log").open("ab"))
        process = self.services.enter_context(subprocess.Popen(words, stdout=log, stderr=log))
        self.services.callback(process.kill)
        return process

    def write_names(self, gateways):
        (self.directory / "names").write_text("".join(f"{self.addresses[one]} {NAMES[one]}\n" for one in gateways))

    def start_balancer(self):
        both = self.directory / "audit.pem"
        both.write_text(self.key.read_text() + self.certificate.read_text())
        paths = {"/etc/haproxy/audit.pem": str(both), "/etc/haproxy/daybook-ca.pem": str(self.authority)}
        settings = self.directory / "haproxy.cfg"
        settings.write_text(HAPROXY_DEFAULTS + replaced(guide("listen daybook", "load-balancer"), paths))
        (self.directory / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        script = f"mount --bind {self.directory}/resolv.conf /etc/resolv.conf; exec {require('haproxy')} -db -f {settings}"
        self.balancer = self.service("unshare", "--mount", "sh", "-ec", script)
        until(self.takes_posts, TIMEOUT, "the balancer takes posts", 0.2)

    def connect(self):
        context = ssl.create_default_context(cafile=self.authority)
        return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", 443, timeout=TIMEOUT, context=context))

    def send_post(self, connection, unique_id):
        connection.request("POST", CREATE, json.dumps(event(unique_id, token=self.token)), {"Content-Type": "application/json"})

    def takes_posts(self):
        with contextlib.suppress(OSError, http.client.HTTPException), self.connect() as connection:
            self.send_post(connection, "probe")
            return connection.getresponse().status == 200

    def follow(self, to):
        words = ("replay", "--follow", "--to", to, "--ca", self.authority)
        return self.services.enter_context(Daybook(*words, environment={"DAYBOOK_TOKEN": self.token}))

    def drop_packets(self, gateway):
        address = self.addresses[gateway]
        rules = f"chain lost {{ type filter hook input priority 0; ip daddr {address} drop; ip saddr {address} drop; }}"
        finished([require("nft"), f"table ip loss {{ {rules}; }}"])


@pytest.fixture
def hosts(tmp_path):
    require_namespaces("--mount", "--net")
    with own_network():
        finished(["ip", "link", "set", "lo", "up"])
        with Hosts(tmp_path) as started:
            yield started


def followed(reader):
    return [json.loads(line)["unique_id"] for line in reader.said().splitlines() if line.startswith("{") and line.endswith("}")]


def until_read(readers, unique_id):
    until(lambda: all(unique_id in followed(one) or one.has_exited() for one in readers), 2 * TIMEOUT, f"{unique_id} is read", 0.1)
    assert [one.said() for one in readers if one.has_exited()] == []


def test_readers_and_posts_go_on_at_another_host(hosts):
    # All that begins now is served by gateway b.
    for gateway in "cd":
        hosts.stop(gateway)
    hosts.start_balancer()
    log = hosts.directory / "logs" / "services.log"
    until(lambda: all(f"daybook/{name} is DOWN" in log.read_text() for name in ("db2", "db3")), TIMEOUT, "only b is up")
    readers = [hosts.follow(f"https://127.0.0.11:{PORT},https://127.0.0.12:{PORT}"), hosts.follow("https://127.0.0.1:443")]
    until_read(readers, "probe")
    with hosts.connect() as kept:
        hosts.send_post(kept, "before")
        assert json.load(kept.getresponse())["code"] == 200
        hosts.start("c")
        hosts.drop_packets("b")
        # The post has to end, so that its client can repeat it.
        hosts.send_post(kept, "during")
        with contextlib.suppress(ConnectionError):
            assert kept.getresponse().status in (200, 502, 503)
    until(hosts.takes_posts, TIMEOUT, "the balancer takes posts again", 0.2)
    assert hosts.post("after").status == 200
    until_read(readers, "after")
    assert [followed(one) for one in readers] == [[row["unique_id"] for row in hosts.replay()]] * 2


def test_the_balancer_follows_the_name_server_and_outlasts_it(hosts):
    hosts.start_balancer()
    hosts.drop_packets("b")
    for gateway in "cd":
        hosts.stop(gateway)
    hosts.addresses["c"] = "127.0.0.22"
    hosts.start("c")
    # The lost host's name is deleted.
    hosts.write_names("cd")
    hosts.name_server.send_signal(signal.SIGHUP)
    until(hosts.takes_posts, TIMEOUT, "the balancer finds the new address", 0.2)
    hosts.balancer.kill()
    hosts.balancer.wait()
    hosts.start_balancer()
    hosts.name_server.kill()
    end = time.monotonic() + HOLD_SECONDS + 10

    def has_outlasted():
        assert hosts.takes_posts()
        return time.monotonic() > end

    until(has_outlasted, TIMEOUT, "the balancer works without a name server", 1)
