"""The guides for three hosts and for a load balancer, command by command; part of `package.py --fresh`.

Each host is a new Debian with its own systemd, sshd and network namespace. A fourth one is the operator's
desk and the balancer. The commands are read from the guides. The network has no way out.
"""

import contextlib
import json
import re
import shutil
import socket
import ssl
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from support.guides import guide
from support.harness import Suite, until
from support.load import Load, account_for
from support.machine import Booted, finished, own_network, run_in
from support.wire import CREATE, JSON_TYPE, Closed, Connection, bearer, equal, event, holds

HOSTS = DB1, DB2, DB3 = ("db1.example.com", "db2.example.com", "db3.example.com")
DESK = "audit.example.com"
ADDRESSES = {DB1: "10.0.0.1", DB2: "10.0.0.2", DB3: "10.0.0.3", DESK: "10.0.0.9"}
CLIENT = "10.0.0.100"
APT = "apt-get --quiet --yes --no-install-recommends"
ADMINISTRATOR = f"--to https://{DB2}:7400 --ca setup/ca.pem --token-file setup/admin-token"
PROCESSES = "systemctl show --property MainPID --value daybook-node daybook-gateway"


class Secure(Connection):
    """A connection with TLS to a gateway, or to the balancer."""

    def __init__(self, host: str, authority: Path) -> None:
        context = ssl.create_default_context(cafile=authority)
        plain = socket.create_connection((ADDRESSES[host], 443 if host == DESK else 7400), timeout=60)
        self.socket = context.wrap_socket(plain, server_hostname=host)
        self.input = b""


class Site:
    """The four systems, and the events that their cluster acknowledged."""

    def __init__(self, systems: dict[str, Booted]) -> None:
        self.systems = systems
        self.home = Path(systems[DESK].place, "root")
        self.acknowledged = []

    def run(self, script: str, host: str = DESK) -> str:
        return self.systems[host].run(f"cd /root\n{script}")

    def until_done(self, script: str, host: str = DESK) -> None:
        """Repeats a script until it succeeds."""
        failures = []

        def succeeds() -> bool:
            try:
                self.run(script, host)
            except AssertionError as failure:
                failures.append(failure)
                return False
            return True

        try:
            until(succeeds, 60, script, 0.3)
        except AssertionError:
            raise failures[-1] from None

    def until_well(self) -> None:
        self.until_done(f"daybook doctor {ADMINISTRATOR}")

    def connect(self, host: str) -> Secure:
        return Secure(host, self.home / "setup" / "ca.pem")

    def certificate(self, host: str) -> str:
        with self.connect(host) as connection:
            return connection.socket.getpeercert()["serialNumber"]

    @contextlib.contextmanager
    def load(self, name: str, *hosts: str) -> Iterator[Load]:
        """Posts before, during and after a block; then all that was ever acknowledged must be there."""
        with SecureLoad(self, name, hosts) as load:
            load.until_more(50)
            yield load
            load.until_more(50)
        equal(load.errors, [], "refused events")
        self.acknowledged += load.acknowledged
        token = (self.home / "setup" / "admin-token").read_text().strip()
        for host in hosts:
            with self.connect(host) as connection:
                answer = connection.ask("GET", "/v1/events?resource=all", headers=bearer(token))
            equal(answer.status, 200, f"the status of a replay from {host}")
            account_for(self.acknowledged, answer.lines)


class SecureLoad(Load):
    """Clients that go on to the next host when one fails."""

    def __init__(self, site: Site, name: str, hosts: tuple[str, ...]) -> None:
        super().__init__(None, (site.home / "token").read_text().strip(), name, clients=2)
        self.site = site
        self.hosts = hosts

    def post_all(self, name: str) -> None:
        number, turn, begun = 0, 0, time.monotonic()
        while not self.stopping.is_set():
            host = self.hosts[turn % len(self.hosts)]
            with contextlib.suppress(OSError, Closed), self.site.connect(host) as connection:
                while True:
                    posted = event(f"{name}-{number}", token=self.token)
                    answer = connection.ask("POST", CREATE, json.dumps(posted).encode(), JSON_TYPE)
                    if answer.status != 200:
                        break
                    self.took(posted, answer.json["data"], begun)
                    number, begun = number + 1, time.monotonic()
                    if self.stopping.is_set():
                        return
                if answer.status not in (429, 502, 503):
                    self.errors.append(answer.body.decode(errors="replace"))
                    return
            turn += 1
            self.again()


# The systems


def prepare(debian: str, place: Path, old: str, new: str) -> None:
    """What all hosts have before the guide begins: names, ssh for root, and downloaded packages."""
    finished(["cp", "--archive", debian, str(place)])
    shutil.copy(old, place / "older.deb")
    shutil.copy(new, place / "newer.deb")
    names = "".join(f"{address} {host}\n" for host, address in ADDRESSES.items())
    script = f"""{APT} install openssh-server
        {APT} install --download-only /older.deb haproxy
        ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
        cp ~/.ssh/id_ed25519.pub ~/.ssh/authorized_keys
        echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > ~/.ssh/known_hosts
        echo '{names}127.0.0.1 localhost' > /etc/hosts
        : > /etc/resolv.conf"""
    run_in(str(place), "sh", "-ec", script)


@contextlib.contextmanager
def booted_site(prepared: Path) -> Iterator[Site]:
    with own_network(), contextlib.ExitStack() as stack:
        finished(["ip", "link", "add", "name", "site", "up", "type", "bridge"])
        # A bridge would take the lowest hardware address of its ports, and change it as they come.
        finished(["ip", "link", "set", "site", "address", "02:00:00:00:00:01"])
        finished(["ip", "address", "add", f"{CLIENT}/24", "dev", "site"])
        systems = {}
        for host, address in ADDRESSES.items():
            place = str(prepared.with_name(host.split(".")[0]))
            finished(["cp", "--archive", str(prepared), place])
            systems[host] = stack.enter_context(Booted(place, "--network-bridge=site"))
            ip = ["nsenter", "--target", systems[host].leader, "--net", "ip"]
            finished([*ip, "address", "add", f"{address}/24", "dev", "host0"])
            finished([*ip, "link", "set", "host0", "up"])
            systems[host].run(f"{APT} install /older.deb")
        yield Site(systems)


# The guides


def set_up(site: Site) -> None:
    site.run(guide("setup --hosts db1"))
    for host in HOSTS:
        site.run(guide("scp setup/db1.example.com.tar").replace(DB1, host))
        if host != DB1:
            site.until_done(guide("status --to https://db1"))
    site.run(guide("--name spare"))
    site.run(f"daybook token create --application planox2 --out token {ADMINISTRATOR}")
    for host in HOSTS:
        with site.load(f"first-{host}", host):
            site.until_well()


def upgrade(site: Site) -> None:
    with site.load("upgrade", *HOSTS) as load:
        for host in HOSTS:
            before = site.run(PROCESSES, host).split()
            site.run(f"{APT} install /newer.deb", host)
            after = site.run(PROCESSES, host).split()
            holds(not {"0", *before} & set(after), f"processes of {host}: {before}, then {after}")
            site.until_well()
            load.until_more(50)
    site.run(f"daybook upgrade finish {ADMINISTRATOR}")


def back_up(site: Site) -> None:
    site.run("mkdir -p /var/lib/prometheus/node-exporter", DB3)
    site.run(guide("scp backup-token", "backup"))
    site.run("daybook verify /var/backups/daybook", DB3)
    metrics = site.run("runuser -u nobody cat /var/lib/prometheus/node-exporter/daybook_backup.prom", DB3)
    events = int(re.search(r"(?m)^daybook_backup_events\S* (\d+)", metrics)[1])
    holds(events >= len(site.acknowledged), f"{events} of {len(site.acknowledged)} events")
    site.run("test -f /usr/share/doc/daybook/examples/backup.conf", DB3)


def renew(site: Site) -> None:
    before = {host: site.certificate(host) for host in HOSTS}
    processes = [site.run(PROCESSES, host) for host in HOSTS]

    def renewed() -> list[str]:
        return [host for host in HOSTS if site.certificate(host) != before[host]]

    # Nothing is due, and the archives that found nodes still lie there.
    site.run(guide("daybook-renew.timer"))
    site.run("test ! -e /etc/daybook/founding", DB1)
    equal(renewed(), [], "renewed too early")
    with site.load("renewal", *HOSTS):
        site.run("systemctl stop ssh", DB2)
        site.run("echo DAYBOOK_WITHIN=3650 >> /etc/daybook/renew.conf; ! systemctl start daybook-renew")
        until(lambda: renewed() == [DB1, DB3], 60, "two hosts have new certificates", 0.2)
        site.run("systemctl start ssh", DB2)
        site.run("sed -i /^DAYBOOK_WITHIN/d /etc/daybook/renew.conf; systemctl start daybook-renew")
        until(lambda: DB2 in renewed(), 60, "the third host has new certificates", 0.2)
    equal([site.run(PROCESSES, host) for host in HOSTS], processes, "the processes")
    equal(list(site.home.glob("setup/*.tar")), [], "archives")


def lose_disk(site: Site) -> None:
    with site.load("disk", *HOSTS):
        # The root of a new file system belongs to root.
        site.run("systemctl stop daybook-node; rm -r /var/lib/daybook; mkdir /var/lib/daybook", DB1)
        site.run("! systemctl start daybook-node", DB1)
        site.until_done("journalctl --unit daybook-node | grep -e --join", DB1)
        site.run("systemctl stop daybook-node; chown root: /var/lib/daybook", DB1)
        join_again(site)


def lose_host(site: Site) -> None:
    with site.load("host", *HOSTS):
        site.run(guide("remove_data", "installing") + f"{APT} install /newer.deb", DB1)
        site.run(guide("setup/genesis*", "members"))
        join_again(site)
    # Now every majority needs the new disk.
    site.run("systemctl stop daybook-node", DB2)
    with site.load("majority", DB1):
        site.run("systemctl start daybook-node", DB2)


def join_again(site: Site) -> None:
    *steps, promotion = guide("runuser", "members").replace("\\\n", "").splitlines()
    site.run("\n".join(steps))
    site.until_done(f"{steps[0]}\n{promotion}")
    site.until_well()


def balance(site: Site) -> None:
    site.run(f"{APT} install haproxy\n" + guide("tls issue", "load-balancer"))
    settings = guide("listen daybook", "load-balancer")
    site.run(f"cat >> /etc/haproxy/haproxy.cfg <<'END'\n{settings}END\nsystemctl restart haproxy")
    for host in HOSTS:
        site.run(guide("TRUSTED_PROXY", "load-balancer").replace(DB1, host))
        site.run(": > /var/log/daybook/access.log", host)
    site.until_done(guide("daybook status", "load-balancer"))
    with site.load("balancer", DESK) as load:
        for host in HOSTS:
            site.until_done(f"grep -qF {CLIENT} /var/log/daybook/access.log", host)
        retries = load.retries
        site.run("systemctl kill --signal KILL daybook-gateway; systemctl stop daybook-gateway", DB1)
        load.until_more(500, 60)
    equal(load.retries, retries, "requests that clients had to repeat")


def purge(site: Site) -> None:
    traces = "find /etc /usr /var -name '*daybook*' -prune; getent passwd daybook | cut -d: -f1"
    for host in ADDRESSES:
        site.run("rm -f /etc/haproxy/daybook-ca.pem\n" + guide("remove_data", "installing"), host)
        kept = ["/var/backups/daybook", "daybook"] if host == DB3 else []
        equal(site.run(traces, host).split(), kept, f"what is left on {host}")
        equal(site.run("systemctl list-units --quiet --state active 'daybook*'", host), "", "active units")


STEPS = {
    "the guide's commands make a cluster that takes events over TLS": set_up,
    "an upgrade host by host under load asks nothing and loses nothing": upgrade,
    "the backup service copies all events, and the node exporter can read its metrics": back_up,
    "the renewal service replaces certificates under load, later on a host that was down": renew,
    "a node whose disk is lost refuses to start, and joins again": lose_disk,
    "a host that is installed anew joins again and votes": lose_host,
    "clients of the load balancer do not notice a killed gateway": balance,
    "a purge leaves nothing but the backups and their owner": purge,
}


def three_hosts(suite: Suite, debian: str, old: str, new: str) -> None:
    """`debian` is the directory of a new system, which stays unchanged; `old` and `new` are packages."""
    with tempfile.TemporaryDirectory(prefix="daybook-hosts-") as scratch:
        prepared = Path(scratch, "prepared")
        prepare(debian, prepared, old, new)
        with booted_site(prepared) as site:
            for name, step in STEPS.items():
                with suite.check(f"three hosts: {name}"):
                    step(site)
            suite.note(f"{len(site.acknowledged)} acknowledged events")
