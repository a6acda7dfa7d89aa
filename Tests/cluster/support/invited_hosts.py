"""Booted hosts that grow into a cluster by invitations, and their clients. Needs root."""

import contextlib
import itertools
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.guides import guide, replaced
from support.harness import until
from support.load import Load
from support.machine import enter_network
from support.ntfy import Ntfy
from support.packaging import Packages
from support.single_host import SingleHost
from support.three_hosts import ADDRESSES, DB1, DESK, HOSTS, Secure, Site

SHARED_NAME = "audit.example.com"
COPY = "copy.example.com"
NAMES = {**{host: ADDRESSES[host] for host in HOSTS}, COPY: "10.0.0.4", "desk.example.com": "10.0.0.9"}


class LoopbackLoad(Load):
    """A client on the host itself, which knows only http://127.0.0.1:7400."""

    def __init__(self, member: SingleHost, token: str) -> None:
        super().__init__(7400, token, "local", clients=1)
        self.holder = member.host.holder

    def post_all(self, name: str) -> None:
        enter_network(self.holder)
        super().post_all(name)


class InvitedSite(Site):
    """The desk only runs jobs. It resolves the shared name to the three hosts, the first host first."""

    def __init__(self, network: Network, packages: Packages, phone: Ntfy) -> None:
        desk = network.new_host("desk.example.com")
        super().__init__({DESK: desk})
        self.network, self.packages, self.phone = network, packages, phone
        self.members: dict[str, SingleHost] = {}
        self.job_numbers = itertools.count()
        self.ended_jobs: list[str] = []
        # Jobs that left their report in the spool, for a later one to send.
        self.deferred_jobs: list[str] = []
        desk.install(packages.deb)
        desk.run("\n".join(f"echo {ADDRESSES[host]} {SHARED_NAME} >> /etc/hosts" for host in HOSTS))

    def new_host(self, name: str) -> SingleHost:
        """Boots a new Debian with the package."""
        member = self.members[name] = SingleHost(self.network, self.packages, self.phone, self.home, name)
        self.systems[name] = member.host
        member.host.install(self.packages.deb)
        return member

    def lose(self, *names: str) -> None:
        for name in names:
            self.members.pop(name).host.cut_power()

    def go_live(self) -> str:
        """Gives the first host a monitor of all scripts, and the desk a token, which is returned."""
        first = self.members[DB1]
        first.host.run(f"echo DAYBOOK_SINK_ALLOW={CLIENT} >> /etc/daybook/serve.conf")
        first.start()
        first.host.run(f"echo {self.phone.url('phone')} > url")
        first.daybook("target create phone --kind ntfy < url")
        first.daybook("monitor create everything --all-scripts --notify ntfy:phone")
        token = first.daybook("token create --application planox2 2> /dev/null").strip()
        self.run(f"umask 077; echo {token} > token")
        return token

    def invite(self, inviter: str, command: str, *names: str) -> str:
        """Runs the command, pastes each of its lines on its host, and returns the last host's last line."""
        said = self.run(command, inviter)
        print(said)
        lines = [line for line in said.splitlines() if line.startswith("daybook-invitation:")]
        for name, line in zip(names, lines, strict=True):
            said = self.run(f"echo {line} | {guide('host join', 'cluster')}", name)
            print(said)
        return said.splitlines()[-1]

    # The cluster's state

    @property
    def survivor(self) -> SingleHost:
        return next(iter(self.members.values()))

    def connect(self, host: str) -> Secure:
        return Secure(host, self.home / "ca.pem")

    def admin_token(self) -> str:
        return self.survivor.host.run("cat /var/lib/daybook/admin-token").strip()

    def until_well(self) -> None:
        for name in self.members:
            self.until_done("daybook doctor --token-file /var/lib/daybook/admin-token", name)

    def rows(self, command: str) -> list[Any]:
        return [json.loads(line) for line in self.survivor.daybook(f"{command} 2> /dev/null").splitlines()]

    def voters(self) -> list[str]:
        members = self.rows("member list --json")[0]["members"]
        return sorted(each["address"].partition(":")[0] for each in members if each["member"] == "voter")

    # Jobs

    def run_job(self) -> None:
        name = f"job-{next(self.job_numbers)}"
        command = replaced(guide("daybook run", "cluster"), {"Hello": f"{name} --spool spool"})
        if said := self.run(command + "grep -rl job- spool || true"):
            self.deferred_jobs.append(f"{name}: {said}")
        self.ended_jobs.append(name)

    @contextlib.contextmanager
    def jobs(self) -> Iterator[None]:
        """Runs jobs during the block. All must be reported, while the hosts are as the block left them."""
        stopping = threading.Event()

        def repeat() -> None:
            while not stopping.wait(1):
                self.run_job()

        def all_are_reported() -> bool:
            self.run_job()
            rows = self.rows("replay")
            return {row["script_name"] for row in rows if row.get("stop_time")} >= set(self.ended_jobs)

        with ThreadPoolExecutor(1) as pool:
            runner = pool.submit(repeat)
            try:
                yield
            finally:
                stopping.set()
            runner.result()
        until(all_are_reported, DEADLINE_SECONDS, "all jobs are reported", 1)
