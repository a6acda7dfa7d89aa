#!/usr/bin/env python3
"""The cluster's retention setting, and `expire:DAYS` in commands, dry runs and schedules."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import Any

from support.expiry import DAY, HOUR, TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import ROOT, until
from support.named_checks import run_checks
from support.stored_files import is_compressed
from support.wire import equal, holds

OTHER: str = "planoorder"
PRICE: str = "it is recorded as new"


def await_run(cluster: ExpiryCluster, after: int = 0) -> Any:
    """The status once a run has completed that began within the last hour, and after the entry."""

    def finished() -> Any:
        status: Any = cluster.status()
        run: Any = status["compaction"]["run"]
        if not run or run["id"] <= after or run["state"] != "completed" or not status["serves"]:
            return None
        is_recent: bool = datetime.fromisoformat(run["started_at"]).timestamp() > cluster.now() - HOUR
        return is_recent and status.get("retention", {}).get("next_run_at") and status

    status: Any = until(finished, TIMEOUT, "a scheduled run completes", 0.05)
    cluster.await_settled()
    return status


def confirm(cluster: ExpiryCluster, *flags: str) -> Any:
    previous: int = (cluster.status()["compaction"]["run"] or {"id": 0})["id"]
    cluster.command("retention", "set", *flags, "--confirm")
    return await_run(cluster, previous)


def pass_days(cluster: ExpiryCluster, days: int) -> Any:
    """A little more, so that a run with this interval is due."""
    cluster.advance(days + 0.05)
    return await_run(cluster)


def shown(cluster: ExpiryCluster, *names: str) -> list[Any]:
    setting: Any = json.loads(cluster.command("retention", "show", "--json"))
    return [setting[name] for name in names]


def dry_run() -> None:
    """the dry run of an expiry counts what its run removes, and states the price"""
    with expiry_cluster() as cluster:
        cluster.post("revised", "old", "held")
        cluster.call("POST", "/v1/holds", {"unique_id": "held", "reason": "case"})
        cluster.seal()
        cluster.post_singly("open")
        cluster.advance(31)
        cluster.post("revised", "young", script_name="again")
        done = cluster.execute("compact", "--policy", "expire:30", "--dry-run", "--json")
        holds(PRICE in done.stderr, f"the price is not stated: {done.stderr}")
        equal((json.loads(done.stdout)["events_gone"], len(cluster.ids())), (3, 6), "the dry run")
        run: Any = cluster.expire(30)
        equal((run["policy"], run["events_expired"], run["events_compacted"]), ("expire", 2, 1), "the run")
        equal(cluster.ids(), ["held", "revised", "young"], "what stays")
        metrics: str = cluster.ask("GET", "/metrics").body.decode()
        holds('daybook_node_events_expired_total{node="1"} 2' in metrics, "the metric")
        # Places in the archive are no longer numbers of sealed segments.
        again: Any = json.loads(cluster.command("compact", "--policy", "expire:30", "--dry-run", "--json"))
        equal(again["events_gone"], 0, "a second dry run")


def stored_bytes() -> None:
    """a dry run gives the bytes of a compressed segment as they are on the disk"""
    with expiry_cluster(1, "--uncompressed-segments", "2") as cluster:
        ids: list[str] = [f"e-{number}" for number in range(100)]
        cluster.post(*ids, notes=["x" * 300])
        for number in range(3):
            cluster.seal()
            cluster.post(*ids[:50], script_name=f"revision {number}")
        cluster.seal()

        def first_segment() -> Path:
            return min(cluster.files().glob("0*.segment"))

        until(lambda: is_compressed(first_segment()), TIMEOUT, "the segment is compressed")
        row: Any = json.loads(cluster.command("compact", "--dry-run", "--json"))["segments"][0]
        equal(row["bytes_before"], first_segment().stat().st_size, "the bytes before")
        cluster.command("compact", "--wait")
        until(lambda: is_compressed(first_segment()), TIMEOUT, "the output is compressed")
        # Checksums differ, because the run's entry is not that of the dry run.
        holds(abs(row["bytes_after"] - first_segment().stat().st_size) < 100, f"the bytes after: {row}")


def preview_and_periods() -> None:
    """a preview changes nothing, and a confirmed setting applies each application's period"""
    with expiry_cluster() as cluster:
        cluster.post("old")
        cluster.advance(40)
        cluster.post("kept")
        cluster.post("short", application=OTHER)
        cluster.advance(10)
        cluster.post("young", application=OTHER)
        flags: tuple[str, ...] = ("--policy", "expire:30", "--period", f"{OTHER}:7")
        before: list[Any] = cluster.ask("GET", "/v1/events?resource=all").lines
        done = cluster.execute("retention", "set", *flags)
        holds("2 events would go" in done.stdout and PRICE in done.stderr, done.stdout + done.stderr)
        equal(cluster.ask("GET", "/v1/events?resource=all").lines, before, "the log after a preview")
        equal(shown(cluster, "source"), [None], "the setting after a preview")
        confirm(cluster, *flags)
        equal(cluster.ids(), ["kept", "young"], "what stays")
        holds(OTHER not in json.dumps(cluster.status()["retention"]), "the status names an application")
        confirm(cluster, "--every", "7d")
        expected: list[Any] = ["expire:30", 7 * DAY, [f"{OTHER}:7"]]
        equal(shown(cluster, "policy", "every_seconds", "periods"), expected, "values that were left out")
        for command in ("status", "doctor"):
            text: str = " ".join(cluster.execute(command, code=None).stdout.split())
            holds("expire:30 every 7d" in text and "the cluster's setting" in text, text)
        pass_days(cluster, 7)
        equal(cluster.ids(), ["kept"], "what stays a week later")
        rows: list[Any] = cluster.ask("GET", "/v1/events?resource=administration").lines
        changes: list[Any] = [row["details"] for row in rows if row.get("action") == "retention/set"]
        equal([change["every_seconds"] for change in changes], [DAY, 7 * DAY], "the administrative events")


def refusals() -> None:
    """longer periods, unknown applications and applications' tokens are refused"""
    with expiry_cluster() as cluster:
        cluster.call("POST", "/api/v1/applications/create", {"slug": "shop"})
        for flags, code, words in (
            (("--policy", "expire:30", "--period", "shop:31"), 1, "longer than the cluster's"),
            (("--policy", "latest", "--period", "shop:1"), 1, "only with the policy expire"),
            (("--policy", "expire:30", "--period", "shops:1"), 1, "no such application"),
            (("--policy", "expire:30", "--period", "shop:none"), 2, "has no period"),
            (("--policy", "expire:0"), 2, "--policy must be"),
            (("--every", "24h"), 2, "--policy is missing"),
        ):
            error: str = cluster.execute("retention", "set", *flags, "--confirm", code=code).stderr
            holds(words in error, error)
        valid: dict[str, Any] = {"policy": "expire:30", "every_seconds": 60, "confirm": True}
        for wrong in (
            {"every_seconds": 59},
            {"every_seconds": None},
            {"periods": ["shop:1", "shop:2"]},
            {"periods": [f"shop:{2**64 - 1}"]},
        ):
            equal(cluster.ask("POST", "/v1/retention", valid | wrong).status, 400, f"the status of {wrong}")
        path: Path = cluster.directory / "token"
        owner: tuple[str, ...] = ("--application", OTHER, "--name", "all", "--permission", "*")
        cluster.command("token", "create", *owner, "--out", str(path))
        for method in ("GET", "POST", "DELETE"):
            body: object = valid if method == "POST" else None
            equal(cluster.ask(method, "/v1/retention", body, path.read_text().strip()).status, 403, method)
        equal(shown(cluster, "source"), [None], "the setting after refusals")

        confirm(cluster, "--policy", "expire:30", "--period", "shop:7")
        holds(
            "longer" in cluster.execute("retention", "set", "--policy", "expire:6", code=1).stderr, "shorter"
        )
        refused = cluster.ask("POST", "/api/v1/applications/delete", {"slug": "shop"})
        holds(refused.status == 400 and b"retention period" in refused.body, f"{refused.body!r}")
        confirm(cluster, "--period", "shop:none")
        cluster.call("POST", "/api/v1/applications/delete", {"slug": "shop"})


def clock_jump() -> None:
    """on a single node a shortened setting applies at once, and a clock jump holds all periods back"""
    with expiry_cluster() as cluster:
        cluster.post("old")
        cluster.advance(100)
        confirm(cluster, "--policy", "expire:365")
        status: Any = confirm(cluster, "--policy", "expire:30", "--period", f"{OTHER}:10")
        equal((cluster.ids(), status["retention"]["held_back"]), ([], False), "after shortening")
        cluster.post("a")
        cluster.post("b", application=OTHER)
        for _ in range(2):
            status = pass_days(cluster, 400)
            equal((cluster.ids(), status["retention"]["held_back"]), (["a", "b"], True), "after a jump")
            cluster.restart()
        until(
            lambda: "catch up: daybook retention set --confirm" in cluster.command("status"),
            TIMEOUT,
            "advice",
        )
        equal((confirm(cluster)["retention"]["held_back"], cluster.ids()), (False, []), "once confirmed")


def open_revision() -> None:
    """a revision in the open segment keeps the stub of an expiring one"""
    with expiry_cluster() as cluster:
        confirm(cluster, "--policy", "expire:30", "--every", "35d")
        first: Any = cluster.post("a")[0]
        for day in ("b", "c"):
            cluster.advance(10)
            cluster.post(day)
            cluster.seal()
        cluster.post("a", notes=[2])
        pass_days(cluster, 15)
        equal(cluster.ids(), ["b", "c", "a"], "the events that stay")
        equal(cluster.post("a")[0]["data"]["sequence"], first["data"]["sequence"], "a repeated post's sequence")


def expired_history() -> None:
    """an expiry by hand that removes the schedule's last order does not lift the guard"""
    with expiry_cluster(1, "--compact-every", "7d", "--compact-policy", "expire:30") as cluster:
        await_run(cluster)
        cluster.advance(3)
        cluster.post("a")
        cluster.expire(1)
        cluster.kill()
        cluster.advance(400)
        cluster.restart()
        equal((await_run(cluster)["retention"]["held_back"], cluster.ids()), (True, ["a"]), "after a jump")


def flags_and_failover() -> None:
    """the setting overrides the flags on every leader, and clearing it asks before they apply"""
    with expiry_cluster(3, "--compact-every", "24h", "--compact-policy", "expire:5") as cluster:
        holds(await_run(cluster)["retention"]["source"] == "flags", "the source without a setting")
        leader: int = confirm(cluster, "--policy", "expire:30")["leader"]
        cluster.post("a")
        cluster.seal()
        cluster.kill(leader)
        until(lambda: cluster.status()["leader"] not in (None, leader), TIMEOUT, "another node leads")
        cluster.start(leader)
        pass_days(cluster, 10)
        equal(cluster.ids(), ["a"], "what the setting keeps")
        holds("overrides node 1's flags: expire:5" in cluster.command("status"), "the status")
        holds("expire:5" in cluster.execute("retention", "clear", code=1).stderr, "the refusal")
        equal(shown(cluster, "source"), ["setting"], "the source after the refusal")
        cluster.command("retention", "clear", "--confirm")
        pass_days(cluster, 1)
        equal((cluster.ids(), shown(cluster, "source")), ([], ["flags"]), "under the flags")


def restore() -> None:
    """a restored setting is suspended, with the flags, until it is confirmed"""
    with expiry_cluster() as cluster:
        confirm(cluster, "--policy", "expire:30")
        cluster.post("a")
        backup: str = str(cluster.directory / "backup")
        cluster.command("backup", backup)
        cluster.kill()
        cluster.data().rename(cluster.directory / "lost")
        cluster.advance(100)
        done = cluster.offline("restore", backup, "--data", str(cluster.data()), "--keep-tokens")
        holds("(expire:30) is suspended" in " ".join(done.stdout.split()), done.stdout)
        cluster.restart("--compact-every", "1m", "--compact-policy", "expire:1")
        names: tuple[str, ...] = ("policy", "suspended_by", "next_run_at")
        equal(shown(cluster, *names), ["expire:30", "restore", None], "the setting")
        holds("retention-suspended" in cluster.execute("doctor", "--json", code=1).stdout, "the doctor")
        equal(cluster.ids(), ["a"], "the events of the backup")
        equal((confirm(cluster)["retention"]["suspended_by"], cluster.ids()), (None, []), "once confirmed")


def before_upgrade() -> None:
    """under older rules expiry and the setting are refused, and a schedule of expiries waits"""
    with expiry_cluster() as cluster:
        cluster.kill()
        shutil.rmtree(cluster.data())
        archive: Path = Path(ROOT, "Tests/Recorded/released/eb5b249/store.tar.xz")
        subprocess.run(
            ["tar", "--no-same-owner", "-xf", archive, "-C", cluster.directory, "data"], check=True
        )
        (cluster.directory / "data").rename(cluster.data())
        cluster.token = cluster.token_file.read_text(encoding="ascii").strip()
        cluster.advance(3_650)
        cluster.restart("--compact-every", "24h", "--compact-policy", "expire:1")
        for command in ("compact", "compact --dry-run", "retention set", "retention set --confirm"):
            error: str = cluster.execute(*command.split(), "--policy", "expire:30", code=1).stderr
            holds("daybook upgrade finish" in error, error)
        holds("suspended: expire needs `daybook upgrade finish`" in cluster.command("status"), "the status")
        count: int = len(cluster.ids())
        cluster.command("upgrade", "finish")
        equal(await_run(cluster)["compaction"]["run"]["policy"], "expire", "the run after the upgrade")
        holds(len(cluster.ids()) < count, "no event has expired")


def idle_store() -> None:
    """the runs of an idle store expire their own entries"""
    with expiry_cluster() as cluster:
        confirm(cluster, "--policy", "expire:1")
        cluster.post("a")

        def peak(runs: int) -> tuple[int, int]:
            nodes: list[Any] = [pass_days(cluster, 1)["nodes"][0] for _ in range(runs)]
            return max(node["log_bytes"] for node in nodes), max(node["segments"] for node in nodes)

        (early_bytes, early_count), _, (late_bytes, late_count) = peak(6), peak(4), peak(6)
        holds(late_count <= early_count, f"{early_count} segments became {late_count}")
        holds(late_bytes <= 1.2 * early_bytes, f"{early_bytes} bytes became {late_bytes}")


CHECKS: tuple[Callable[[], None], ...] = (
    dry_run,
    stored_bytes,
    preview_and_periods,
    refusals,
    clock_jump,
    open_revision,
    expired_history,
    flags_and_failover,
    restore,
    before_upgrade,
    idle_store,
)

if __name__ == "__main__":
    sys.exit(run_checks(CHECKS))
