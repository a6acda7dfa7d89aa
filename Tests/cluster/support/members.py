"""Adding, promoting and listing the members of a cluster."""

from typing import Any

from support.cluster import TIMEOUT, Cluster
from support.harness import until


def members(cluster: Cluster) -> dict[int, Any]:
    return {row["id"]: row for row in cluster.run("member", "list", "--json").json["members"]}


def roles(cluster: Cluster) -> dict[int, str]:
    return {node: row["member"] for node, row in members(cluster).items()}


def add_node(cluster: Cluster, node: int, *flags: str) -> None:
    """The documented way: one command at the cluster, two at the new machine."""
    cluster.run("member", "add", str(node), "--address", cluster.address(node))
    cluster.init_node(node, "--join")
    cluster.start(node, *flags)


def promote(cluster: Cluster, node: int) -> None:
    def is_promoted() -> bool:
        return cluster.run("member", "promote", str(node), code=None).returncode == 0

    until(is_promoted, TIMEOUT, f"node {node} is promoted", 0.1)
