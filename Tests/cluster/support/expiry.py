"""Clusters with small segments under a fake clock, for tests of retention."""

import contextlib
from pathlib import Path
from typing import Any

from support.cluster import Cluster
from support.wire import event

SEGMENT_BYTES = 65_536
APPLICATION = "planox2"


def expiring(nodes: int = 1, *flags: str) -> dict[str, Any]:
    """The options of such a cluster. One node is `daybook serve`. Every start of a node gets `flags`."""
    return {
        "nodes": nodes,
        "serve": nodes == 1,
        "flags": ("--segment-bytes", str(SEGMENT_BYTES), *flags),
        "gateway_flags": () if nodes == 1 else ("--request-deadline-ms", "60000"),
        "election_ms": None,
        "token_flags": (),
        "fake_clock": True,
    }


def record(cluster: Cluster, *ids: str, application: str = APPLICATION, **fields: object) -> list[Any]:
    """Posts the events in one request and returns their receipts. Other `fields` make a revision."""
    return cluster.append([event(unique_id, application=application, **fields) for unique_id in ids])


def record_singly(cluster: Cluster, *ids: str, application: str = APPLICATION, **fields: object) -> list[Any]:
    """Like `record`, with one entry for each event."""
    return [record(cluster, unique_id, application=application, **fields)[0] for unique_id in ids]


def events(cluster: Cluster) -> list[Any]:
    """The replayed events of applications."""
    return [row for row in cluster.replay() if "unique_id" in row]


def event_ids(cluster: Cluster) -> list[str]:
    return [row["unique_id"] for row in events(cluster)]


def expire(cluster: Cluster, days: int) -> Any:
    """Runs `expire:DAYS` to its end and returns the run's JSON."""
    run = cluster.run("compact", "--policy", f"expire:{days}", "--wait", "--json").json
    cluster.until_settled()
    return run


def file_sizes(directory: Path) -> dict[str, int]:
    """Bytes by relative path. A running node may remove files meanwhile."""
    sizes = {}
    for path in sorted(directory.rglob("*")):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                sizes[str(path.relative_to(directory))] = path.stat().st_size
    return sizes
