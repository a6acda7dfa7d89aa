"""Three hosts and a load balancer, for the guides that need real ones. Needs root.

Each host is a new Debian with its own systemd, sshd and network namespace. A fourth one is the operator's
desk and the balancer. The network has no way out.
"""

import contextlib
import json
import shutil
import socket
import ssl
import time
from collections.abc import Iterator
from pathlib import Path

from support.harness import until
from support.load import Load, account_for
from support.machine import Booted, finished, own_network, run_in
from support.wire import CREATE, JSON_TYPE, Closed, Connection, bearer, event

HOSTS = DB1, DB2, DB3 = ("db1.example.com", "db2.example.com", "db3.example.com")
DESK = "audit.example.com"
ADDRESSES = {DB1: "10.0.0.1", DB2: "10.0.0.2", DB3: "10.0.0.3", DESK: "10.0.0.9"}
CLIENT = "10.0.0.100"
APT = "apt-get --quiet --yes --no-install-recommends"
ADMINISTRATOR = f"--to https://{DB2}:7400 --ca setup/ca.pem --token-file setup/admin-token"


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
        assert load.errors == [], "refused events"
        self.acknowledged += load.acknowledged
        token = (self.home / "setup" / "admin-token").read_text().strip()
        for host in hosts:
            with self.connect(host) as connection:
                answer = connection.ask("GET", "/v1/events?resource=all", headers=bearer(token))
            assert answer.status == 200, f"the status of a replay from {host}"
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
