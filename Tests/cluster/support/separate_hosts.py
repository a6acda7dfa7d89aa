"""A cluster whose hosts each run a `daybook node` and a `daybook gateway`, on loopback."""

from pathlib import Path
from typing import Any

from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.members import promote
from support.serve_hosts import gateway_of


class SeparateHosts(Cluster):
    """Starts as one member, and grows like `ServeHosts`. Host 1 has gateway a, host 2 has b, and so on."""

    def __init__(self, directory: Path, **options: Any) -> None:
        super().__init__(directory, 1, gateway_flags=("--request-deadline-ms", "60000"), **options)

    def start_gateway(self, host: int, node: int | None = None) -> None:
        """The gateway takes the host's node for member `node`, as on a host whose own name means loopback."""
        self.start(gateway_of(host), "--nodes", f"{node or host}={self.address(host)}")

    def until_serving(self, node: int) -> None:
        until(lambda: self.has_leader(gateway_of(node)), TIMEOUT, f"host {node} serves")

    def grow(self, *nodes: int) -> None:
        """Adds hosts as voters."""
        for node in nodes:
            self.run("member", "add", str(node), "--address", self.address(node))
            self.init_node(node, "--join")
            self.start(node)
            self.start_gateway(node)
        for node in nodes:
            self.until_serving(node)
            promote(self, node)
            self.founders.append(node)
