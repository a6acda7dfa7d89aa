"""Sinks and subscriptions as their lists show them."""

from typing import Any

from support.cluster import Cluster


def subscription(cluster: Cluster, name: str) -> Any:
    rows = cluster.call("GET", "/v1/cluster/subscriptions")["subscriptions"]
    return next(row for row in rows if row["name"] == name)


def sink(cluster: Cluster, name: str) -> Any:
    return next(row for row in cluster.call("GET", "/v1/sinks")["sinks"] if row["name"] == name)


def sink_port(cluster: Cluster) -> int:
    """Of the cluster's block of ports, one that no member uses."""
    return cluster.port + 10


def create_waiting_sink(cluster: Cluster, name: str, *flags: str, **options: Any) -> Any:
    """No gateway has its secret, so nothing is sent and its position stays."""
    address = f"http://127.0.0.1:{sink_port(cluster)}/"
    return cluster.run("sink", "create", name, address, "--kind", "webhook", *flags, **options)
