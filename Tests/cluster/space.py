#!/usr/bin/env python3
"""Where the disk space goes: the figures against `du`, growth, previews, and what an expiry frees."""

from __future__ import annotations

import hashlib
import json
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from support.expiry import DAY, TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import Suite, until
from support.named_checks import run_checks
from support.stored_files import holding, is_compressed
from support.wire import equal, event, holds

PARTS: dict[str, str] = {
    "segments": "segment_bytes",
    "index": "index_bytes",
    "tree": "tree_bytes",
    "other": "other_bytes",
    "preallocated": "preallocated_bytes",
}
COMPRESS_ALL: tuple[str, ...] = ("--uncompressed-segments", "0")
PREFIX: str = "expiring-"


def post(cluster: ExpiryCluster, numbers: range, batch: int = 250, noise: int = 64) -> None:
    """Each event has a note with `noise` bytes that do not compress."""
    for start in range(0, len(numbers), batch):
        events: list[Any] = [
            event(
                f"{PREFIX}{number}",
                application="planox2",
                notes=[hashlib.shake_128(b"%d" % number).hexdigest(noise)],
            )
            for number in numbers[start : start + batch]
        ]
        equal({line["code"] for line in cluster.ask("POST", "/v1/events", events).lines}, {200}, "the codes")


def du(cluster: ExpiryCluster, *patterns: str) -> int:
    """Of the files that match, or else of the node's directory."""
    paths: list[str] = [str(path) for pattern in patterns for path in cluster.files().glob(pattern)]
    command: list[str] = ["du", "--block-size=1", "--total", *(paths if patterns else [str(cluster.files())])]
    # A file may be removed meanwhile.
    return int(subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()[-2])


def await_compressed(cluster: ExpiryCluster) -> None:
    def is_done() -> bool:
        node: Any = cluster.status()["nodes"][0]
        through: int = node["archived_through"]
        if node["columns"]["missing_segments"]:
            return False
        try:
            return all(
                int(path.name[:20]) > through or path.stat().st_size <= 4_096 or is_compressed(path)
                for path in cluster.files().glob("0*.segment")
            )
        except FileNotFoundError:
            return False

    until(is_done, TIMEOUT, "the archive is compressed, and has its columns", 0.1)


def measured(cluster: ExpiryCluster) -> Any:
    """The node's status, once its total and its parts are those of `du`."""

    def agrees() -> Any:
        node: Any = cluster.status()["nodes"][0]
        space: Any = node.get("space")
        if not space or space["total_bytes"] != du(cluster):
            return None
        found: list[int] = [space["segment_bytes"] + space["preallocated_bytes"], space["index_bytes"]]
        expected: list[int] = [du(cluster, "*.segment"), du(cluster, "*.index", "*.places", "*.columns")]
        return found == expected and space["tree_bytes"] == du(cluster, "tree*") and node

    return until(agrees, TIMEOUT, "the status agrees with du", 0.25)


def used(node: Any) -> int:
    return int(node["space"]["total_bytes"] - node["space"]["preallocated_bytes"])


def near(found: float, expected: float, share: float, what: str) -> None:
    holds(abs(found - expected) <= share * expected, f"{what}: {found}, not about {expected}")


def parts() -> None:
    """the parts add up to what du says, in the status, its JSON and the metrics"""
    with expiry_cluster(1, *COMPRESS_ALL) as cluster:
        post(cluster, range(1_000))
        cluster.seal()
        await_compressed(cluster)
        cluster.post("in the open segment")
        node: Any = measured(cluster)
        space: Any = node["space"]
        equal(sum(space[name] for name in PARTS.values()), space["total_bytes"], "the sum of the parts")
        holds(all(space[name] > 0 for name in PARTS.values()), f"an empty part: {space}")
        near(node["log_bytes"], space["segment_bytes"], 0.2, "log_bytes")
        holds("growth_seconds" not in space and "days_left" not in node, f"growth in the first hour: {node}")
        line: str = next(
            line for line in cluster.command("status").splitlines() if line.startswith("disk 1: ")
        )
        holds(all(part in line for part in PARTS) and line.endswith("; growth unknown"), line)

        def metrics_agree() -> bool:
            metrics: str = cluster.ask("GET", "/metrics").body.decode()
            now: Any = cluster.status()["nodes"][0]["space"]
            return all(
                f'daybook_node_disk_used_bytes{{node="1",part="{part}"}} {now[name]}\n' in metrics
                for part, name in PARTS.items()
            )

        until(metrics_agree, TIMEOUT, "the metrics have the same parts", 0.25)


def growth() -> None:
    """growth is that of the last week on the disk, also after a restart"""
    with expiry_cluster(1, *COMPRESS_ALL) as cluster:
        # This burst is too old to count.
        post(cluster, range(2_000))
        cluster.seal()
        await_compressed(cluster)
        before: int = used(measured(cluster))
        for step in range(1, 3):
            cluster.advance(4)
            post(cluster, range(2_000 * step, 2_000 * step + 1_000))
            cluster.seal()
        await_compressed(cluster)
        daily: float = (used(measured(cluster)) - before) / 8
        cluster.restart()
        node: Any = measured(cluster)
        near(node["space"]["growth_seconds"], 8 * DAY, 0.01, "the period")
        near(node["space"]["bytes_per_day"], daily, 0.2, "the growth")
        equal(node["bytes_per_day"], node["space"]["bytes_per_day"], "the older member")
        holds(" a day, measured over 8 days\n" in cluster.command("status"), "the status names the period")


def expire_everything(count: int, batch: int, noise: int) -> None:
    """An empty store takes about 100 KB in blocks, so this one needs well over 1 MB."""
    with expiry_cluster(1, *COMPRESS_ALL) as cluster:
        post(cluster, range(count), batch, noise)
        cluster.seal()
        await_compressed(cluster)
        cluster.advance(10)
        before: Any = measured(cluster)
        holds(holding(cluster.data(), PREFIX.encode()) != [], "the search finds no unique_id")
        policies: list[Any] = json.loads(cluster.command("status", "--space", "--days", "5", "--json"))[
            "policies"
        ]
        equal([row["policy"] for row in policies], ["latest", "newer-than:5", "expire:5"], "the policies")
        equal([row["events_gone"] for row in policies], [0, count, count], "the events that would go")
        run: Any = cluster.expire(5)
        after: Any = measured(cluster)
        Suite.note(f"{used(before)} bytes became {used(after)}")
        holds(used(after) <= used(before) / 10, f"{before['space']} became {after['space']}")
        holds(after["log_bytes"] < 16 * count, f"{after['log_bytes']} bytes are left of {count} events")
        equal(holding(cluster.data(), PREFIX.encode()), [], "the files with an expired unique_id")
        freed: int = before["log_bytes"] - after["log_bytes"]
        near(run["bytes_before"] - run["bytes_after"], freed, 0.1, "the bytes that the run reports")
        promised: int = policies[2]["segment_bytes_freed"] + policies[2]["index_and_tree_bytes_freed"]
        near(promised, used(before) - used(after), 0.25, "the bytes that the preview reports")


def bulk() -> None:
    """expiring all events of bulk posts frees 90%, as previewed, and leaves no unique_id"""
    expire_everything(6_000, 250, 64)


def single() -> None:
    """the same with one event in each post"""
    expire_everything(1_200, 1, 1_000)


def arguments() -> None:
    """--space takes its days from the schedule, and refuses bad ones"""
    with expiry_cluster() as cluster:
        cluster.post("a")
        holds("expire:90" in cluster.command("status", "--space"), "the default days")
        cluster.command("retention", "set", "--policy", "expire:400", "--confirm")
        until(lambda: cluster.status()["retention"].get("policy"), TIMEOUT, "the status has the setting")
        holds("newer-than:400" in cluster.command("status", "--space"), "the days of the setting")
        holds(
            "--days needs --space" in cluster.execute("status", "--days", "5", code=2).stderr, "--days alone"
        )
        for days in ("0", "36501", "x"):
            holds("1 to 36500" in cluster.execute("status", "--space", "--days", days, code=2).stderr, days)


CHECKS: tuple[Callable[[], None], ...] = (parts, growth, bulk, single, arguments)

if __name__ == "__main__":
    sys.exit(run_checks(CHECKS))
