#!/usr/bin/env python3
"""Expiry together with damage, races, catching up, released holds and readers without headers."""

from __future__ import annotations

import json
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from expiry_backup import back_up, proxy, says
from retention_setting import confirm
from support.expiry import APPLICATION, TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import until
from support.named_checks import run_checks
from support.stored_files import flip_stored, holding
from support.wire import Answer, ask, bearer, equal, holds

OTHER_APPLICATION: str = "planoorder"
WARNING: str = "may have expired"


def fill(cluster: ExpiryCluster) -> None:
    """Events that are 40 days old, and a new one."""
    cluster.post(*(f"old-{number}" for number in range(300)))
    cluster.seal()
    cluster.advance(40)
    cluster.post("new")
    cluster.seal()


def flip(directory: Path, pattern: str) -> str:
    """Damages the first such file, and returns its name."""
    path: Path = min(directory.glob(pattern))
    flip_stored(path, path.stat().st_size // 2)
    return path.name


def damaged_backups() -> None:
    """a backup repairs its damaged expired segments and its pruned tree, also in older dated backups"""
    with expiry_cluster(1, "--checkpoint-every-s", "1") as cluster:
        fill(cluster)
        cluster.expire(30)
        backup: Path = cluster.directory / "backup"
        back_up(cluster, backup.name)
        for pattern in ("0*.segment", "tree.nodes.*"):
            for flags in ((), ("--verify",)):
                name: str = flip(backup, pattern)
                done = back_up(cluster, backup.name, *flags)
                if pattern == "0*.segment":
                    says(done, f"{name} was damaged and copied anew")
                cluster.offline("verify", str(backup))
        dated: Path = cluster.directory / "dated"
        back_up(cluster, dated.name, "--keep", "3")
        older: Path = (dated / "latest").resolve()
        flip(older, "0*.segment")
        cluster.advance(1)
        says(back_up(cluster, dated.name, "--keep", "3"), "was damaged and copied anew")
        cluster.offline("verify", str(older))


def first_backup() -> None:
    """a first backup that an expiry overtakes gets its signed record"""
    with expiry_cluster(1, "--checkpoint-every-s", "1") as cluster:
        fill(cluster)
        back_up(cluster, "other")
        backup: Path = cluster.directory / "backup"
        with proxy(cluster, lambda: cluster.expire(30)) as address:
            cluster.execute("backup", str(backup), "--to", address)
        equal(holding(backup, b"old-"), [], "files with an expired unique_id")
        key: str = (backup / "log.vkey").read_text().strip()
        verdict: str = cluster.offline("verify", str(backup), "--key", key).stdout
        holds(" expired\n" in verdict and "the expiry of" not in verdict, verdict)


def fetched_horizon() -> None:
    """a node that has fetched its archive names the same horizon as the others"""

    def horizon() -> list[str | None]:
        response: Answer = cluster.ask("GET", "/v1/events")
        equal(response.status, 200, "the status of the replay")
        return [response.header(f"Daybook-Expired-{name}") for name in ("Before", "Through")]

    with expiry_cluster(3) as cluster:
        cluster.kill(3)
        cluster.await_ready()
        last: Any = cluster.post("old-1", "old-2", application=OTHER_APPLICATION)[-1]["data"]
        cluster.advance(40)
        cluster.post("new")
        confirm(cluster, "--policy", "expire:90", "--period", f"{OTHER_APPLICATION}:30")
        expected: list[str | None] = horizon()
        equal(expected[0], str(last["sequence"] + 1), "the horizon")
        cluster.start(3)
        cluster.await_settled()
        until(lambda: cluster.execute("transfer", "3", code=None).returncode == 0, TIMEOUT, "3 leads", 0.2)
        cluster.await_ready()
        equal(horizon(), expected, "the horizon of node 3")


def released_holds() -> None:
    """the unique_id of a released hold goes with its event, also from segments after the bound"""
    with expiry_cluster() as cluster:
        cluster.post("gone-1", "gone-2")
        cluster.command("hold", "add", "gone-1", "--reason", "a case")
        for number in range(5):
            cluster.advance(40 if number == 0 else 1)
            cluster.post(f"new-{number}")
            if number == 2:
                cluster.command("hold", "add", "gone-2", "--reason", "a case")
            cluster.seal()
        cluster.command("hold", "delete", "gone-1")
        cluster.command("hold", "delete", "gone-2")
        confirm(cluster, "--policy", "expire:30")
        equal(cluster.ids(), [f"new-{number}" for number in range(5)], "the events that stay")
        equal(holding(cluster.data(), b"gone-"), [], "files with an expired unique_id")
        rewritten: list[Path] = list(cluster.files().glob("0*.*.segment"))
        holds(len(rewritten) <= 4, f"segments without a hold were rewritten: {rewritten}")


def warnings() -> None:
    """search, report, and an EventSource of one application tell of expired events"""
    with expiry_cluster() as cluster:
        fill(cluster)
        cluster.post("newer")
        cluster.expire(30)
        for command in ("search", "search --count", "search --json", "report", "report recorded"):
            holds(WARNING in cluster.execute(*command.split()).stderr, f"no warning from {command}")
        recent: tuple[str, ...] = ("--filter", f"recorded_since:{cluster.rows()[0]['recorded_at']}")
        for words in (("search", *recent), ("report", *recent), ("search", "--limit", "1")):
            holds(WARNING not in cluster.execute(*words).stderr, f"a warning from {words}")
        token: dict[str, object] = {
            "application": APPLICATION,
            "name": "own",
            "reach": "own",
            "permissions": ["events/replay"],
        }
        own: str = cluster.call("POST", "/api/v1/tokens/create", token)["data"]["token"]

        def stream(query: str, secret: str) -> Answer:
            headers = [*bearer(secret), ("Accept", "text/event-stream"), ("Last-Event-ID", "9")]
            response: Answer = ask(cluster.port, "GET", f"/v1/events?{query}", b"", headers, TIMEOUT)
            equal(response.status, 200, "the status of the stream")
            return response

        response: Answer = stream("include_removed=true", own)
        name, _, data = response.body.split(b"\n\n")[0].partition(b"\ndata: ")
        equal(name, b"event: expired", "the first block")
        equal(str(json.loads(data)["before_sequence"]), response.header("Daybook-Expired-Before"), "it")
        for query, secret in (("", own), ("include_removed=true", cluster.token)):
            holds(b"event:" not in stream(query, secret).body, f"a named event with {query!r}")


def damaged_start() -> None:
    """a single node whose start meets a damaged expired segment names it, and starts with a good copy"""
    with expiry_cluster() as cluster:
        fill(cluster)
        cluster.kill()
        tables: dict[Path, bytes] = {path: path.read_bytes() for path in cluster.files().glob("*.index")}
        cluster.restart()
        cluster.expire(30)
        cluster.kill()
        # As after a crash before the index has lost the expired rows.
        for path in cluster.files().glob("*.index"):
            path.unlink()
        for path, table in tables.items():
            path.write_bytes(table)
        segment: Path = min(cluster.files().glob("0*.segment"))
        good: Path = Path(shutil.copy(segment, cluster.directory))
        flip(cluster.files(), segment.name)
        done = cluster.offline("serve", "--data", str(cluster.data()), *cluster.gateway_flags(), code=None)
        says(done, f"{segment.name} is damaged at offset")
        says(done, "restore a backup")
        shutil.copy(good, segment)
        cluster.restart()
        equal(cluster.ids(), ["new"], "the events")


CHECKS: tuple[Callable[[], None], ...] = (
    damaged_backups,
    first_backup,
    fetched_horizon,
    released_holds,
    warnings,
    damaged_start,
)

if __name__ == "__main__":
    sys.exit(run_checks(CHECKS))
