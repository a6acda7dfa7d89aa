"""A cluster whose hosts each run one `daybook serve`, on loopback."""

import shutil
from pathlib import Path
from typing import Any

from support.cluster import TIMEOUT, USUAL_TOKEN, Cluster, Member
from support.harness import until
from support.members import promote
from support.program import Word

# The files that `host join` installs, besides `joining`.
SHARED_FILES = (
    *("tls/ca.key", "tls/ca.pem", "tls/peer-ca.key", "tls/peer-ca.pem"),
    *("genesis.tlog-key", "genesis.target-key", "genesis"),
)
SHARED_NAME = "audit.example.test"


def gateway_of(node: int) -> str:
    return "abcdefghij"[node - 1]


class ServeHosts(Cluster):
    """Starts as one member, and grows without invitations. Host 1 has gateway a, host 2 has b, and so on."""

    def __init__(self, directory: Path, **options: Any) -> None:
        super().__init__(directory, **{"serve": True, "token_flags": USUAL_TOKEN} | options)
        self.genesis = self.data() / "genesis"
        self.is_member = False

    def create(self) -> None:
        super().create()
        self.cluster_id = self.status()["cluster_id"]
        self.is_member = True
        self.restart()
        self.run("member", "move", "1", "--address", self.address(1))

    def arguments(self, member: Member) -> list[Word]:
        if isinstance(member, str) or not self.is_member:
            return super().arguments(member)
        return [
            *("serve", "--data", self.data(member), "--request-deadline-ms", "60000"),
            *("--listen", f"127.0.0.1:{self.gateway_port(gateway_of(member))}"),
            *("--host-name", f"db{member}.example.test", "--shared-name", SHARED_NAME),
            *("--node-listen", self.listen(member), *self.gateway_flags, *self.flags),
        ]

    def install(self, node: int) -> None:
        """Leaves the host's directory as `host join` does."""
        (self.data(node) / "tls").mkdir(parents=True)
        (self.data(node) / "joining").write_text(f"joining node {node} of cluster {self.cluster_id}\n")
        for name in SHARED_FILES:
            shutil.copy(self.data() / name, self.data(node) / name)

    def until_serving(self, node: int) -> None:
        def serves() -> bool:
            self.assert_running(node)
            return self.has_leader(gateway_of(node))

        until(serves, TIMEOUT, f"host {node} serves")

    def grow(self, *nodes: int) -> None:
        """Adds hosts as voters."""
        for node in nodes:
            self.run("member", "add", str(node), "--address", self.address(node))
            self.install(node)
            self.start(node)
        for node in nodes:
            self.until_serving(node)
            promote(self, node)
            self.founders.append(node)
