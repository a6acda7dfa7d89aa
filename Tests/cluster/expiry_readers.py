#!/usr/bin/env python3
"""Readers after an expiry: they find what survived, learn what they missed, and can prove both."""

from __future__ import annotations

import csv
import io
import json
import subprocess
import sys
import tarfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.expiry import APPLICATION, ExpiryCluster, expiry_cluster
from support.harness import ROOT, Suite, until
from support.wire import Answer, equal, holds

OLD: list[str] = [f"old-{number}" for number in range(900)]
HELD: str = OLD[450]
NEW: list[str] = [f"new-{number}" for number in range(5)]
# A stream has a row for each gap between survivors, and for each slice.
RANGE_LIMIT: int = 20
OTHER_APPLICATION: str = "planoorder"


class Readers:
    """A log whose old events have expired, except for one hold inside a bulk entry."""

    def __init__(self, cluster: ExpiryCluster) -> None:
        self.cluster: ExpiryCluster = cluster
        cluster.call("POST", "/v1/subscriptions", {"name": "late", "from": 0})
        token: dict[str, object] = {
            "application": APPLICATION,
            "name": "own",
            "reach": "own",
            "permissions": ["events/replay", "events/export"],
        }
        cluster.post_singly(*OLD[:20])
        self.own: str = cluster.call("POST", "/api/v1/tokens/create", token)["data"]["token"]
        for start in range(20, len(OLD), 220):
            cluster.post(*OLD[start : start + 220])
        self.old: dict[str, Any] = {row["unique_id"]: row for row in cluster.rows()}
        cluster.command("hold", "add", HELD, "--reason", "court")
        cluster.post("last-old")
        cluster.advance(10)
        cluster.post_singly(*NEW)
        self.new: list[Any] = cluster.rows()[-len(NEW) :]
        self.horizon: int = self.new[0]["sequence"]
        self.gone: set[int] = {row["sequence"] for name, row in self.old.items() if name != HELD}
        cluster.expire(5)
        self.key: str = self.get("/tlog/vkey").body.decode().strip()

    def get(self, target: str, token: str | None = None) -> Answer:
        response: Answer = self.cluster.ask("GET", target, token=token)
        equal(response.status, 200, f"the status of {target} ({response.body[:300]!r})")
        return response

    def search(self, action: str, **parameters: object) -> Any:
        return self.cluster.call("POST", f"/api/v1/audit_events_fmp/{action}", parameters)["data"]

    def check_replay(self) -> None:
        response: Answer = self.get("/v1/events")
        equal([row["unique_id"] for row in response.lines], [HELD, *NEW], "the replayed events")
        equal(response.header("Daybook-Expired-Before"), str(self.horizon), "the header")
        later: Answer = self.get(f"/v1/events?from={self.horizon}")
        equal(later.header("Daybook-Expired-Before"), None, "the header of a replay after the bound")
        equal([row["unique_id"] for row in self.get("/v1/events?newest=6").lines], [HELD, *NEW], "the newest")
        for query, told in (
            ("newest=5", None),
            (f"newest=2&unique_id={NEW[0]}", str(self.horizon)),
            (f"newest=1&unique_id={OLD[3]}", str(self.horizon)),
        ):
            equal(self.get(f"/v1/events?{query}").header("Daybook-Expired-Before"), told, query)
        warning: str = self.cluster.execute("replay").stderr
        holds(f"(before sequence {self.horizon}) may have expired" in warning, warning)

    def check_ranges(self) -> None:
        for start in (0, self.old[OLD[100]]["sequence"]):
            rows: list[Any] = self.get(f"/v1/events?include_removed=true&from={start}").lines
            ranges: list[range] = [
                range(row["first_sequence"], row["sequence"] + 1) for row in rows if row.get("expired")
            ]
            told: set[int] = {sequence for part in ranges for sequence in part}
            holds(len(ranges) < RANGE_LIMIT, f"{len(ranges)} ranges")
            holds({one for one in self.gone if one >= start} <= told, f"{ranges} lack expired events")
            holds(min(told) >= start and self.old[HELD]["sequence"] not in told, f"{ranges} have too much")

    def check_reach(self) -> None:
        response: Answer = self.get("/v1/events?include_removed=true", self.own)
        equal([row.get("unique_id") for row in response.lines], [HELD, *NEW], "the rows")
        equal(response.header("Daybook-Expired-Before"), str(self.horizon), "the header")
        totals: Any = self.get("/v1/export?format=ndjson", self.own).lines[-1]["export"]
        equal(totals["left_out"], {"compacted": 0, "erased": 0}, "the counts")
        equal(totals["expired"]["before_sequence"], self.horizon, "the horizon")

    def check_searches(self) -> None:
        for order in ({"sort.order": "asc"}, {"sort.order": "desc"}, {"sort.by": "start_time"}):
            found: Any = self.search("index", **order)
            equal({row["unique_id"] for row in found["results"]}, {HELD, *NEW}, f"the results of {order}")
            equal(found["expired"]["before_sequence"], self.horizon, "the horizon of a search")
        counts: Any = self.search("counts", filters=[])
        equal((counts["count"], "expired" in counts), (len(NEW) + 1, True), "the count")
        recent: list[str] = [f"recorded_since:{self.new[0]['recorded_at']}"]
        holds("expired" not in self.search("index", filters=recent), "a recent period is called expired")
        holds("expired" in self.get("/v1/volume").json, "the volume does not mention the expiry")
        missing: Answer = self.cluster.ask("GET", f"/v1/events/{OLD[3]}?history=true")
        equal((missing.status, b"may have expired" in missing.body), (404, True), "an expired id")
        equal(
            self.cluster.status()["retention"]["oldest_event"]["sequence"],
            self.old[HELD]["sequence"],
            "oldest",
        )

    def check_subscription(self) -> None:
        page: Any = self.get("/v1/subscriptions/late/events").json
        equal([row["unique_id"] for row in page["events"]], [HELD, *NEW], "the page")
        equal(page["expired"]["before_sequence"], self.horizon, "the horizon of the page")
        told: Any = self.cluster.call("POST", "/api/v1/notifications/index", {"page.size": 50})["data"][
            "results"
        ]
        holds("subscription-compacted" in [row["state"] for row in told], f"the notifications: {told}")

    def check_files(self) -> None:
        for revisions in ("all", "newest", "history"):
            totals: Any = self.get(f"/v1/export?format=ndjson&revisions={revisions}").lines[-1]["export"]
            equal(totals["rows"], len(NEW) + 1, f"the rows of {revisions}")
            holds(len(self.gone) <= totals["left_out"]["expired"] < self.horizon, f"{totals}")
        summary: str = self.cluster.command("export").splitlines()[-1]
        holds("INCOMPLETE" in summary and " expired; events recorded through" in summary, summary)
        table: list[list[str]] = list(
            csv.reader(io.StringIO(self.cluster.command("export", "--include-removed")))
        )
        holds(any(cell.startswith("expired from ") for row in table for cell in row), f"{table}")

    def export(self, name: str, *flags: str) -> Path:
        path: Path = self.cluster.directory / f"{name}.tar"
        self.cluster.command("export", "-o", str(path), "--wait", "100", *flags)
        return path

    def verify(self, path: Path, code: int, *flags: str) -> str:
        """The verdict, on which both verifiers have to agree."""
        verdict: str = self.cluster.offline("verify", str(path), "--key", self.key, *flags, code=code).stdout
        command: list[str] = [sys.executable, f"{ROOT}/tools/verify_export.py", str(path), self.key, *flags]
        done: subprocess.CompletedProcess[str] = subprocess.run(
            command, capture_output=True, text=True, timeout=120, check=False
        )
        equal((done.returncode, done.stdout), (code, verdict), f"the Python verdict ({done.stderr})")
        return verdict

    def check_complete_tar(self) -> None:
        path: Path = self.export("complete", "--complete", "--until", str(self.horizon + len(NEW)))
        verdict: str = self.verify(path, 0, "--strict")
        expired: int = json.loads(members(path)["manifest.json"])["left_out"]["expired"]
        holds(expired >= len(self.gone) and f"\nleft out (expired): {expired}\n" in verdict, verdict)
        lines: bytes = members(path)["events-00001.ndjson"]
        holds(f'"{HELD}"'.encode() in lines and lines.count(b"\n") < 200, "the lines of the tar")
        verdict = self.verify(repack(path, "unproven", drop_removals), 1, "--strict")
        holds(f"not proven: left out (expired): {expired}\n" in verdict, verdict)
        verdict = self.verify(repack(path, "altered", alter_subtree), 1)
        holds("not those that were signed" in verdict, verdict)

    def check_periods(self) -> None:
        # Both ends of this period lie inside pruned runs.
        since, end = (self.old[OLD[number]]["recorded_at"] for number in (300, 600))
        period: tuple[str, ...] = ("--recorded-since", since, "--recorded-until", end)
        path: Path = self.export("period", "--complete", *period)
        self.verify(path, 0, "--strict", *period)
        holds(f'"{HELD}"'.encode() in members(path)["events-00001.ndjson"], "the held event is missing")
        plain: Path = self.export("plain", *period)
        holds(
            "not proven: left out (expired)" in self.verify(plain, 1, "--strict"), "a claim passes for proven"
        )
        later: Path = self.export("later", "--recorded-since", self.new[1]["recorded_at"])
        holds(b"expired" not in members(later)["manifest.json"], "released verifiers refuse this manifest")
        self.verify(later, 0)
        held: int = self.old[HELD]["sequence"]
        for query, advice in (
            (f"from={held + 9}", f"from={held}"),
            (f"until={held - 9}", f"until={held + 1}"),
        ):
            refusal: Answer = self.cluster.ask("GET", f"/v1/export?format=tar&{query}")
            equal(
                (refusal.status, f"use {advice}".encode() in refusal.body), (400, True), f"{refusal.body!r}"
            )

    def check_application(self) -> None:
        """Events of an application with a shorter period leave stubs between the others."""
        cluster: ExpiryCluster = self.cluster
        cluster.post("short-1", "short-2", "short-3", application=OTHER_APPLICATION)
        cluster.post("between")
        cluster.post("short-4", application=OTHER_APPLICATION)
        first: int = cluster.rows()[-5]["sequence"]
        cluster.advance(3)
        period: str = f"{OTHER_APPLICATION}:2"
        cluster.command("retention", "set", "--policy", "expire:365", "--period", period, "--confirm")
        until(lambda: "short-4" not in cluster.ids(), 120, "the application's events expire", 0.1)
        span: str = f"from={first}&until={first + 5}"
        events: list[Any] = self.get(f"/v1/events?include_removed=true&format=cloudevents&{span}").lines
        equal(
            [
                (row["type"].split(".")[3], row["data"].get("first_sequence"), int(row["id"]))
                for row in events
            ],
            [("expired", first, first + 2), ("recorded", None, first + 3), ("expired", first + 4, first + 4)],
            "the rows",
        )
        equal(
            self.get(f"/v1/export?format=ndjson&{span}").lines[-1]["export"]["left_out"]["expired"],
            4,
            "count",
        )
        path: Path = self.export("stubs", "--complete", "--from", str(first), "--until", str(first + 5))
        holds("\nleft out (expired): 4\n" in self.verify(path, 0, "--strict"), "the verdict lacks the stubs")


def members(path: Path) -> dict[str, bytes]:
    with tarfile.open(path) as archive:
        return {entry.name: file.read() for entry in archive if (file := archive.extractfile(entry))}


def repack(path: Path, name: str, edit: Callable[[dict[str, bytes]], None]) -> Path:
    """A copy with other contents and the same headers otherwise."""
    contents: dict[str, bytes] = members(path)
    edit(contents)
    original: bytes = path.read_bytes()
    copy: bytearray = bytearray()
    with tarfile.open(path) as archive:
        for entry in archive:
            if (content := contents.get(entry.name)) is not None:
                equal(len(content), entry.size, f"the size of {entry.name}")
                copy += original[entry.offset : entry.offset_data] + content + bytes(-len(content) % 512)
    path.with_stem(name).write_bytes(copy + bytes(1_024))
    return path.with_stem(name)


def drop_removals(contents: dict[str, bytes]) -> None:
    del contents["removals-00001.ndjson"]


def alter_subtree(contents: dict[str, bytes]) -> None:
    before, mark, after = contents["events-00001.ndjson"].partition(b'"subtree":"')
    contents["events-00001.ndjson"] = before + mark + (b"B" if after[:1] == b"A" else b"A") + after[1:]


def main() -> int:
    suite: Suite = Suite()
    with expiry_cluster(1, "--checkpoint-every-s", "1") as cluster:
        readers: Readers = Readers(cluster)
        for name, check in (
            ("a replay has the survivors, and a header if it begins before the bound", readers.check_replay),
            ("include_removed gives ranges, also from the middle of a run", readers.check_ranges),
            ("a reader of one application gets the horizon and no counts", readers.check_reach),
            ("searches, counts, reads and the status tell of the expiry", readers.check_searches),
            (
                "an overtaken subscription learns it from its page and a notification",
                readers.check_subscription,
            ),
            ("exports count expired events", readers.check_files),
            ("a complete export proves the expiry, and an edited one fails", readers.check_complete_tar),
            ("a period can begin and end among expired events", readers.check_periods),
            ("an application's expired events make ranges, and are proven", readers.check_application),
        ):
            with suite.check(name):
                check()
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
