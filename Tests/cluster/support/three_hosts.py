"""Three hosts and a load balancer, for the guides that need real ones. Needs root.

Each host is a new Debian with its own systemd, sshd and network namespace. A fourth one is the operator's
desk and the balancer. The network has no way out.
"""

import contextlib
import json
import socket
import ssl
import time
from collections.abc import Iterator
from pathlib import Path

from support.booted import Booted, Network
from support.load import PAUSE_SECONDS, Load, account_for
from support.wire import CREATE, JSON_TYPE, Closed, Connection, bearer, event

HOSTS = DB1, DB2, DB3 = ("db1.example.com", "db2.example.com", "db3.example.com")
DESK = "audit.example.com"
ADDRESSES = {DB1: "10.0.0.1", DB2: "10.0.0.2", DB3: "10.0.0.3", DESK: "10.0.0.9"}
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
        self.home = systems[DESK].home
        self.acknowledged = []

    def run(self, script: str, host: str = DESK) -> str:
        return self.systems[host].run(script)

    def until_done(self, script: str, host: str = DESK) -> None:
        self.systems[host].until_done(script)

    def until_well(self) -> None:
        self.until_done(f"daybook doctor {ADMINISTRATOR}")

    def connect(self, host: str) -> Secure:
        return Secure(host, self.home / "setup" / "ca.pem")

    def admin_token(self) -> str:
        return (self.home / "setup" / "admin-token").read_text().strip()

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
        token = self.admin_token()
        for host in hosts:
            with self.connect(host) as connection:
                answer = connection.ask("GET", "/v1/events?resource=all", headers=bearer(token))
            assert answer.status == 200, f"the status of a replay from {host}"
            # Unlike the load's events, a run of `daybook run` has two revisions.
            rows = [
                {"sequence": row["sequence"]} if row.get("unique_id", "").startswith("run-") else row
                for row in answer.lines
            ]
            account_for(self.acknowledged, rows)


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
                    if self.stopping.wait(PAUSE_SECONDS if self.count() > self.burst_end else 0):
                        return
                if answer.status not in (429, 502, 503):
                    self.errors.append(answer.body.decode(errors="replace"))
                    return
            turn += 1
            self.again()


@contextlib.contextmanager
def booted_site(base: Path, directory: Path, package: Path) -> Iterator[Site]:
    """The hosts as the guide finds them: with names, ssh for root, and the package."""
    with Network(base, directory, ADDRESSES) as network:
        systems = {host: network.new_host(host) for host in ADDRESSES}
        for system in systems.values():
            system.run("systemctl enable --now ssh")
            system.install(package)
        yield Site(systems)
