#!/usr/bin/env python3
"""Column files on real nodes: the same answers as the scan, after damage too, and nothing erased in them."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

from support.expiry import APPLICATION, TIMEOUT, ExpiryCluster, expiry_cluster
from support.harness import until
from support.named_checks import run_checks
from support.stored_files import flip_stored, holding
from support.wire import equal, event, holds

RUNS: int = 1_500
BATCH: int = 60
QUERIES: tuple[str, ...] = (
    "",
    "outcome:running",
    "host:fm2 duration:>5s",
    '"error 301" OR müller',
    "SO-10000777",
    "RUN-123",
    "notes.rows:>800 -script:*3",
)
# Parts of a script name and of notes that only one event has.
SECRETS: tuple[bytes, ...] = (b"Rumpelstilzchen", b"Dornroeschen")


def run(number: int, is_finished: bool) -> Any:
    start: str = f"2026-03-{1 + number // 50:02}T10:00"
    fields: dict[str, object] = {
        "script_name": f"Step {number % 7}",
        "host_name": f"fm{number % 3}",
        "start_time": f"{start}:00Z",
    }
    if is_finished:
        text: str = "Error 301" if number % 50 == 0 else "Müller" if number % 70 == 1 else "done"
        fields["stop_time"] = f"{start}:{number % 11:02}Z"
        fields["notes"] = [{"order": f"SO-{10_000_000 + number}", "rows": number}, text]
    return event(f"run-{number}", application=APPLICATION, **fields)


def post_runs(cluster: ExpiryCluster) -> None:
    """Every tenth run never stops. The others stop one batch later, so links cross segments."""
    for first in range(0, RUNS + BATCH, BATCH):
        events: list[Any] = [run(n, False) for n in range(first, min(first + BATCH, RUNS))]
        events += [run(n, True) for n in range(max(first - BATCH, 0), first) if n % 10 != 9]
        equal({line["code"] for line in cluster.ask("POST", "/v1/events", events).lines}, {200}, "the codes")


def answers(cluster: ExpiryCluster) -> list[Any]:
    """For each query its figures, its search and its replay."""
    found: list[Any] = []
    for query in QUERIES:
        selection: dict[str, object] = {"application": APPLICATION, "q": query}
        grouping: dict[str, object] = {"by": ["script_name"], "every": "day", "value_buckets": True}
        counts: Any = cluster.call("POST", "/api/v1/audit_events_fmp/counts", selection | grouping)["data"]
        paging: dict[str, object] = {"count": True, "page.size": 5}
        page: Any = cluster.call("POST", "/api/v1/audit_events_fmp/index", selection | paging)["data"]
        equal(page["count"], counts["count"], f"the count of {query!r}")
        replayed: str = cluster.command("replay", "--query", query) if query in QUERIES[3:5] else ""
        found.append((counts, page["results"], replayed))
    return found


def column_files(cluster: ExpiryCluster, node: int = 1) -> list[Path]:
    return sorted(cluster.files(node).glob("*.columns"))


def await_columns(cluster: ExpiryCluster) -> None:
    until(
        lambda: all(node["columns"]["missing_segments"] == 0 for node in cluster.running_nodes()),
        TIMEOUT,
        "every segment has its columns",
        0.1,
    )


def damage() -> None:
    """columns give the scan's answers; missing, damaged and half-written files change none, and are rebuilt"""
    with expiry_cluster(1) as cluster:
        cluster.restart("--columns", "off")
        post_runs(cluster)
        expected: list[Any] = answers(cluster)
        equal([counts["count"] for counts, _, _ in expected[:2]], [RUNS, RUNS // 10], "the counts")
        holds(all(counts["count"] for counts, _, _ in expected), "a query finds nothing")
        holds(not column_files(cluster) and "columns" not in cluster.running_nodes()[0], "columns are on")
        cluster.restart()
        await_columns(cluster)
        equal(answers(cluster), expected, "the answers from columns")
        originals: dict[Path, bytes] = {path: path.read_bytes() for path in column_files(cluster)}
        holds(len(originals) >= 6, f"only {len(originals)} files")
        size: int = sum(map(len, originals.values()))
        equal(cluster.running_nodes()[0]["columns"]["bytes"], size, "the bytes in the status")
        cluster.kill()
        cluster.offline("verify", str(cluster.data()))
        cluster.offline("segment", "list", "--data", str(cluster.data()))
        missing, cut, flipped, footer, *_ = originals
        unfinished: Path = missing.rename(f"{missing}.new")
        cut.write_bytes(originals[cut][: len(originals[cut]) // 2])
        # In the codes of script names. Only a query that reads them can notice.
        flip_stored(flipped, 12)
        flip_stored(footer, len(originals[footer]) - 10)
        cluster.restart("--query-memory-mib", "1")
        equal(answers(cluster), expected, "the answers after damage")

        def is_rebuilt() -> bool:
            equal(answers(cluster), expected, "the answers during the rebuild")
            return all(path.exists() and path.read_bytes() == data for path, data in originals.items())

        until(is_rebuilt, TIMEOUT, "the files are rebuilt", 0.2)
        holds(not unfinished.exists(), "the half-written file is left")


def erasure() -> None:
    """no column file of any node holds erased or expired content, and a backup has none"""
    with expiry_cluster(3) as cluster:
        cluster.post("secret", script_name=SECRETS[0].decode(), notes=[SECRETS[1].decode()])
        post_runs(cluster)
        await_columns(cluster)
        for node in cluster.nodes:
            for text in SECRETS:
                files: list[str] = holding(cluster.files(node), text)
                holds(any(name.endswith(".columns") for name in files), f"{text!r} is only in {files}")
        before: list[Any] = answers(cluster)
        cluster.command("erase", "secret", "--reason", "asked for", "--wait")
        equal(holding(cluster.directory, *SECRETS), [], "the files with erased content")
        after: list[Any] = answers(cluster)
        equal(after[0][0]["count"], before[0][0]["count"] - 1, "the count after the erasure")
        await_columns(cluster)
        equal(answers(cluster), after, "the answers from the new files")
        cluster.command("backup", str(cluster.directory / "backup"))
        equal(list((cluster.directory / "backup").rglob("*.columns")), [], "column files in the backup")
        cluster.advance(10)
        cluster.expire(5)
        equal(holding(cluster.files(), b"SO-10000777"), [], "the files with expired content")


if __name__ == "__main__":
    sys.exit(run_checks([damage, erasure]))
