#!/usr/bin/env python3
"""Legal holds for a case: what they keep under each policy, erasure, refusals, failover and restore."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from support.expiry import TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import ROOT, until
from support.named_checks import run_checks
from support.wire import equal, holds

OTHER: str = "planoorder"
CASE: str = "Müller 4711/26"
PAYROLL: tuple[str, ...] = ("--script", "Payroll")


def add(
    cluster: ExpiryCluster, *flags: str, name: str = CASE, code: int = 0
) -> subprocess.CompletedProcess[str]:
    return cluster.execute("hold", "add", "--case", name, "--reason", "audit", *flags, code=code)


def count(cluster: ExpiryCluster, name: str = CASE) -> int:
    return int(json.loads(cluster.command("hold", "count", name, "--json"))["events"])


def now(cluster: ExpiryCluster) -> str:
    return datetime.fromtimestamp(cluster.now(), UTC).isoformat()


def compact(cluster: ExpiryCluster, policy: str) -> list[str]:
    """The unique_ids of the revisions that are left. The dry run has to agree."""
    preview: Any = json.loads(cluster.command("compact", "--policy", policy, "--dry-run", "--json"))
    run: Any = json.loads(cluster.command("compact", "--policy", policy, "--wait", "--json"))
    cluster.await_settled()
    equal(preview["events_gone"], run["events_compacted"] + run["events_expired"], f"the dry run of {policy}")
    return cluster.ids()


def policies() -> None:
    """each policy keeps all revisions of an event with a covered one, until the hold is released"""
    with expiry_cluster() as cluster:
        cluster.post("first", script_name="Payroll")
        cluster.post("last", "free", script_name="Other")
        holds("covers 1 stored event now" in add(cluster, *PAYROLL).stdout, "the count")
        cluster.seal()
        cluster.post("first", "free", script_name="payroll")
        cluster.post("last", script_name="Payroll")
        cluster.advance(31)
        held: list[str] = ["first", "last", "first", "last"]
        equal(compact(cluster, "latest"), ["first", "last", "first", "free", "last"], "latest")
        equal(compact(cluster, "newer-than:30"), held, "newer-than")
        equal((compact(cluster, "expire:30"), count(cluster)), (held, 2), "expire")
        cluster.command("hold", "delete", "--case", CASE)
        cluster.advance(31)
        cluster.expire(30)
        equal(cluster.ids(), [], "after the release")
        records: list[Any] = cluster.ask("GET", "/v1/events?resource=administration").lines
        equal(
            [(row["action"], row["subject"]) for row in records if "holds" in row.get("action", "")],
            [("case_holds/create", CASE), ("case_holds/delete", CASE)],
            "the records of the hold",
        )


def conditions() -> None:
    """an event has to meet all conditions, and the period includes its start but not its end"""
    with expiry_cluster() as cluster:
        for day in range(7):
            cluster.post(f"ours-{day}", script_name="Payroll")
            cluster.post(f"theirs-{day}", application=OTHER, script_name="Payroll")
            cluster.post(f"other-{day}")
            cluster.seal()
            cluster.advance(1)
        times: dict[str, str] = {row["unique_id"]: row["recorded_at"] for row in cluster.rows()}
        period: tuple[str, ...] = ("--recorded-since", times["ours-1"], "--recorded-until", times["ours-3"])
        add(cluster, "--application", "planox2", *PAYROLL, *period)
        holds("covers 21 stored events" in add(cluster, name="all").stdout, "a count of several pages")
        cluster.command("hold", "delete", "--case", "all")
        holds("no stored event matches" in add(cluster, "--script", "Payrol", name="typo").stderr, "a typo")
        add(cluster, "--application", OTHER, "--recorded-since", now(cluster), name="future")
        cluster.post("later", application=OTHER)
        cluster.advance(31)
        equal(compact(cluster, "expire:30"), ["ours-1", "ours-2", "later"], "the events")


def erasure() -> None:
    """no kind of erasure takes an event with a covered revision, and each names the case"""
    with expiry_cluster() as cluster:
        cluster.post("held", script_name="Payroll", notes=["ada"])
        cluster.seal()
        cluster.post("held", "free-1", "free-2", notes=["ada"])
        add(cluster, *PAYROLL)
        single: Any = cluster.ask("POST", "/v1/erasures", {"unique_id": "held", "reason": "r"})
        holds(single.status == 409 and CASE in single.json["detail"], f"{single.body!r}")
        old: Any = cluster.ask("POST", "/api/v1/audit_events_fmp/erase", {"unique_id": "held", "reason": "r"})
        holds(old.status == 400 and CASE in old.body.decode(), f"{old.body!r}")
        batch: Any = cluster.call(
            "POST", "/v1/erasures/batch", {"unique_ids": ["held", "free-1"], "reason": "r"}
        )
        equal(
            [(row["outcome"], row.get("case")) for row in batch["results"]],
            [("held", CASE), ("erased", None)],
            "the batch",
        )
        search: tuple[str, ...] = ("erase", "--search", "ada", "--at-most", "2", "--reason", "r")
        holds(CASE in cluster.execute(*search, code=1).stderr, "the search does not name the case")
        equal(cluster.ids(), ["held", "held"], "the events")
        cluster.command("hold", "delete", "--case", CASE)
        cluster.command(*search)
        equal(cluster.ids(), [], "the events after the release")


def lists_and_refusals() -> None:
    """lists of unique_ids never show a case, and wrong holds are refused"""
    with expiry_cluster() as cluster:
        add(
            cluster,
            *PAYROLL,
            "--recorded-since",
            "2026-03-01",
            "--recorded-until",
            "2026-04-01T02:00:00+02:00",
        )
        listed: Any = json.loads(cluster.command("hold", "list", "--cases", "--json"))
        equal(
            [listed[name] for name in ("name", "script_name", "recorded_since", "recorded_until")],
            [CASE, "Payroll", "2026-03-01T00:00:00.000000Z", "2026-04-01T00:00:00.000000Z"],
            "the hold",
        )
        equal(cluster.call("GET", "/v1/holds"), {"holds": [], "more": False}, "the holds of unique_ids")
        plain: subprocess.CompletedProcess[str] = cluster.execute("hold", "list")
        holds(CASE not in plain.stdout and "1 case hold" in plain.stderr, f"{plain}")
        holds("1 case hold" in cluster.command("status"), "the status")
        cluster.execute("hold", "delete", CASE, code=1)
        for flags, message in (
            (PAYROLL, "covers other events"),
            (("--application", "nobody"), "no such application"),
            (("--recorded-since", "03/01/2026"), "a time such as"),
            (("--recorded-since", "2026-03-01", "--recorded-until", "2026-03-01"), "after recorded_since"),
        ):
            error: str = add(cluster, *flags, code=1).stderr
            holds(message in error, error)
        add(cluster, "--script", "", code=2)
        cluster.execute("hold", "add", "an-id", *PAYROLL, "--reason", "r", code=2)
        cluster.execute(
            "hold", "add", "--case", "two", "--script", "a", "--script", "b", "--reason", "r", code=2
        )
        for method in ("GET", "DELETE"):
            equal(cluster.ask(method, "/v1/case-holds/unknown").status, 404, method)
        for number in [*range(99), 0]:
            cluster.call("POST", "/v1/case-holds", {"name": f"case-{number}", "reason": "r"})
        holds("100 case holds" in add(cluster, name="one more", code=1).stderr, "the limit")


def failover() -> None:
    """a node that missed a hold and an expiry takes both over, and then leads"""
    with expiry_cluster(3) as cluster:
        cluster.post("held", script_name="Payroll")
        cluster.post("held", "free")
        away: int = next(node for node in cluster.nodes if node != cluster.status()["leader"])
        cluster.kill(away)
        add(cluster, *PAYROLL)
        cluster.advance(31)
        equal(compact(cluster, "expire:30"), ["held", "held"], "the events")
        cluster.start(away)
        until(
            lambda: cluster.ask("POST", "/v1/cluster/transfer", {"node": away}).status == 200,
            TIMEOUT,
            "the node leads",
            0.5,
        )
        cluster.await_settled()
        equal(
            cluster.ask("POST", "/v1/erasures", {"unique_id": "held", "reason": "r"}).status, 409, "erasure"
        )
        equal((compact(cluster, "latest"), count(cluster)), (["held", "held"], 1), "under the new leader")


def restore() -> None:
    """a hold is in force after a restore"""
    with expiry_cluster() as cluster:
        add(cluster, *PAYROLL)
        cluster.post("held", script_name="Payroll")
        cluster.post("free")
        backup: str = str(cluster.directory / "backup")
        cluster.command("backup", backup)
        cluster.kill()
        cluster.data().rename(cluster.directory / "lost")
        cluster.advance(31)
        cluster.offline("restore", backup, "--data", str(cluster.data()), "--keep-tokens")
        cluster.restart()
        equal((count(cluster), compact(cluster, "expire:30")), (1, ["held"]), "the events")


def before_upgrade() -> None:
    """a store of release 0.2.0 gets holds for a case with its upgrade"""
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
        cluster.restart()
        holds("daybook upgrade finish" in add(cluster, code=1).stderr, "the refusal")
        cluster.command("upgrade", "finish")
        add(cluster)
        ids: list[str] = cluster.ids()
        equal((count(cluster), compact(cluster, "expire:1")), (len(ids), ids), "the events")


CHECKS: tuple[Callable[[], None], ...] = (
    policies,
    conditions,
    erasure,
    lists_and_refusals,
    failover,
    restore,
    before_upgrade,
)

if __name__ == "__main__":
    sys.exit(run_checks(CHECKS))
