"""Booted hosts behind a shared name, and a client that has only curl. Needs root."""

import itertools
import json
import re
import shutil
from pathlib import Path
from typing import Any

from support.booted import DEADLINE_SECONDS, Booted, Network
from support.harness import require, until
from support.invited_hosts import SHARED_NAME
from support.machine import finished
from support.outbound import Certificate
from support.single_host import ADMINISTRATOR
from support.three_hosts import ADDRESSES, HOSTS
from support.wire import CREATE, event

DATA = "/var/lib/daybook"
SETTINGS = "/etc/daybook/serve.conf"
SHARED_LINES = "".join(f"{ADDRESSES[name]} {SHARED_NAME}\n" for name in HOSTS)


def nft(host: Booted, rules: str) -> None:
    finished(["nsenter", "--target", host.holder, "--net", require("nft"), rules])


def close_web_port(host: Booted) -> None:
    nft(host, "table ip wall { chain input { type filter hook input priority 0; iif eth0 tcp dport 7400 drop; }; }")


def status(host: Booted) -> Any:
    """None without a response, as while an excluded host moves its port to loopback."""
    output = host.run(f"daybook status --json {ADMINISTRATOR} || true")
    if output.startswith("{"):
        return json.loads(output)
    print(f"status on {host.name}: {output}")
    return None


def until_found(host: Booted, name: str) -> Any:
    def found() -> Any:
        view = status(host)
        return view and next((row for row in view["findings"] if row["finding"] == name), None)

    return until(found, DEADLINE_SECONDS, f"{host.name} finds {name}", 0.5)


class ClientSite:
    def __init__(self, network: Network, package: Path) -> None:
        self.network, self.package, self.directory = network, package, network.directory
        self.company = Certificate.make(self.directory, "Company")
        self.desk = network.new_host("desk.example.com")
        self.write_names(self.desk)
        self.hosts = [self.new_host(name) for name in HOSTS]
        self.numbers = itertools.count()
        self.token = ""

    def new_host(self, name: str) -> Booted:
        host = self.network.new_host(name)
        host.install(self.package)
        host.run(f"systemctl mask daybook-backup.timer; systemctl start ssh; hostname {name.partition('.')[0]}")
        self.write_names(host)
        return host

    def write_names(self, host: Booted, shared: str = SHARED_LINES, domain: str = ".example.com") -> None:
        """As on Debian, a host's own name means 127.0.1.1, and only it knows its short name."""
        short = host.name.partition(".")[0]
        others = "".join(f"{at} {name}\n" for name, at in self.network.addresses.items() if name != host.name)
        names = f"127.0.0.1 localhost\n127.0.1.1 {host.name} {short}\n{others}".replace(".example.com", domain)
        host.path("/etc/hosts").write_text(names + shared)

    def reset(self, domain: str = ".example.com") -> None:
        """Leaves a new store on the first host, and none on the others."""
        for host in self.hosts:
            nft(host, "flush ruleset")
            self.write_names(host, domain=domain)
            host.run(f"systemctl stop daybook-serve; rm -rf {DATA}/* /etc/daybook/*; touch {SETTINGS}")
        self.token = self.hosts[0].run(f"""systemctl start daybook-serve
            daybook token create --application planox2 {ADMINISTRATOR} 2> /dev/null""").strip()

    def certify(self, host: Booted, *names: str, age_days: int = 0) -> None:
        """Puts a new certificate of the company into the host's company.pem and company.key."""
        made = Certificate.make(self.directory, "web", self.company, ",".join(f"DNS:{name}" for name in names), age_days)
        for file in (made.pem, made.key):
            shutil.copy(file, host.path(f"/etc/daybook/company{file.suffix}"))

    def use_company_certificate(self, host: Booted, *names: str, age_days: int = 0) -> None:
        self.certify(host, *names, age_days=age_days)
        host.run(f"""printf 'DAYBOOK_TLS_%s=/etc/daybook/company.%s\\n' CERTIFICATE pem KEY key >> {SETTINGS}
            systemctl restart daybook-serve""")

    @property
    def own_authority(self) -> Path:
        return self.hosts[0].path(f"{DATA}/tls/ca.pem")

    def trust(self, *authorities: Path) -> None:
        (self.desk.home / "ca.pem").write_text("".join(file.read_text() for file in authorities))

    @staticmethod
    def join(invitation: str, *hosts: Booted, flags: str = "") -> str:
        """Returns the last host's output."""
        lines = re.findall(r"(?m)^daybook-invitation:.*", invitation)
        return [host.run(f"echo {line} | daybook host join {flags}") for host, line in zip(hosts, lines, strict=True)][-1]

    def grow(self, flags: str = "") -> str:
        invitation = self.hosts[0].run(f"daybook host invite {HOSTS[1]} {HOSTS[2]} --name {SHARED_NAME}")
        return self.join(invitation, *self.hosts[1:], flags=flags)

    def post(self, flags: str = "") -> str:
        """Posts by the shared name, and returns the event's id. curl repeats a post only after a timeout or 5xx."""
        name = f"posted-{next(self.numbers)}"
        body = json.dumps(event(name, token=self.token))
        self.desk.run(f"""curl -fsS --cacert ca.pem --connect-timeout 9 --retry 5 {flags} --json '{body}' \
            https://{SHARED_NAME}:7400{CREATE}""")
        return name

    def until_whole(self, clients: str | None = None) -> None:
        """Waits until each host says that the nodes can spare one, and gives that state of the clients."""

        def agree() -> bool:
            views = [status(host) for host in self.hosts]
            return all(
                view and view["survives_node_loss"] and clients in (None, view.get("clients", {}).get("state"))
                for view in views
            )

        for host in self.hosts:
            host.until_done(f"daybook status {ADMINISTRATOR}")
        until(agree, DEADLINE_SECONDS, f"the cluster is whole, with clients {clients}", 0.5)
