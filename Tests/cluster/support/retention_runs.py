"""Sets the retention of a cluster with a fake clock, and waits for the runs of its schedule."""

from datetime import datetime
from typing import Any

from support.cluster import TIMEOUT, Cluster
from support.fake_clock import HOUR
from support.harness import until


def is_recent(cluster: Cluster, run: Any) -> bool:
    """Whether the run began within the last hour."""
    assert cluster.clock, "the cluster was started without fake_clock"
    return datetime.fromisoformat(run["started_at"]).timestamp() > cluster.clock.now() - HOUR


def await_run(cluster: Cluster, after: int = 0) -> Any:
    """The status once a recent run has completed that began after the entry."""

    def finished() -> Any:
        status = cluster.status()
        run = status["compaction"]["run"]
        if not run or run["id"] <= after or run["state"] != "completed" or not status["serves"]:
            return None
        return is_recent(cluster, run) and status.get("retention", {}).get("next_run_at") and status

    status = until(finished, TIMEOUT, "a scheduled run completes", 0.05)
    cluster.until_settled()
    return status


def confirm(cluster: Cluster, *flags: str) -> Any:
    """Runs `retention set --confirm`, and returns the status after the run that it causes."""
    previous = (cluster.status()["compaction"]["run"] or {"id": 0})["id"]
    cluster.run("retention", "set", *flags, "--confirm")
    return await_run(cluster, previous)
