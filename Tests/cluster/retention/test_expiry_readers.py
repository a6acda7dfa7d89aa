"""Readers after an expiry: they find what survived, learn what they missed, and can prove both."""

import csv
import io
import json
import subprocess
import sys
import tarfile

import pytest
from support.expiry import APPLICATION, event_ids, events, expire, expiring, record, record_singly
from support.harness import ROOT, until
from support.signed_backups import FREQUENT_CHECKPOINTS

OLD = [f"old-{number}" for number in range(900)]
HELD = OLD[450]
NEW = [f"new-{number}" for number in range(5)]
# A stream has a row for each gap between survivors, and for each slice.
RANGE_LIMIT = 20
OTHER_APPLICATION = "planoorder"


class Readers:
    """A log whose old events have expired, except for one hold inside a bulk entry."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.call("POST", "/v1/subscriptions", {"name": "late", "from": 0})
        token = {
            "application": APPLICATION,
            "name": "own",
            "reach": "own",
            "permissions": ["events/replay", "events/export"],
        }
        record_singly(cluster, *OLD[:20])
        self.own = cluster.call("POST", "/api/v1/tokens/create", token)["data"]["token"]
        for start in range(20, len(OLD), 220):
            record(cluster, *OLD[start : start + 220])
        self.old = {row["unique_id"]: row for row in events(cluster)}
        cluster.run("hold", "add", HELD, "--reason", "court")
        record(cluster, "last-old")
        cluster.advance(10)
        record_singly(cluster, *NEW)
        self.new = events(cluster)[-len(NEW) :]
        self.horizon = self.new[0]["sequence"]
        self.gone = {row["sequence"] for name, row in self.old.items() if name != HELD}
        expire(cluster, 5)
        self.key = self.get("/tlog/vkey").body.decode().strip()

    def get(self, target, token=None):
        response = self.cluster.ask("GET", target, token=token)
        assert response.status == 200, f"the status of {target} ({response.body[:300]!r})"
        return response

    def search(self, action, **parameters):
        return self.cluster.call("POST", f"/api/v1/audit_events_fmp/{action}", parameters)["data"]

    def export(self, name, *flags):
        path = self.cluster.directory / f"{name}.tar"
        self.cluster.run("export", "-o", str(path), "--wait", "100", *flags)
        return path

    def verify(self, path, code, *flags):
        """The verdict, on which both verifiers have to agree."""
        verdict = self.cluster.offline("verify", str(path), "--key", self.key, *flags, code=code).stdout
        command = [sys.executable, f"{ROOT}/tools/verify_export.py", str(path), self.key, *flags]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        assert (done.returncode, done.stdout) == (code, verdict), f"the Python verdict ({done.stderr})"
        return verdict


def members(path):
    with tarfile.open(path) as archive:
        return {entry.name: file.read() for entry in archive if (file := archive.extractfile(entry))}


def repack(path, name, edit):
    """A copy with other contents and the same headers otherwise."""
    contents = members(path)
    edit(contents)
    original = path.read_bytes()
    copy = bytearray()
    with tarfile.open(path) as archive:
        for entry in archive:
            if (content := contents.get(entry.name)) is not None:
                assert len(content) == entry.size, f"the size of {entry.name}"
                copy += original[entry.offset : entry.offset_data] + content + bytes(-len(content) % 512)
    path.with_stem(name).write_bytes(copy + bytes(1_024))
    return path.with_stem(name)


def drop_removals(contents):
    del contents["removals-00001.ndjson"]


def alter_subtree(contents):
    before, mark, after = contents["events-00001.ndjson"].partition(b'"subtree":"')
    contents["events-00001.ndjson"] = before + mark + (b"B" if after[:1] == b"A" else b"A") + after[1:]


@pytest.fixture(scope="class")
def readers(cluster):
    return Readers(cluster)


@pytest.mark.cluster(**expiring(1, *FREQUENT_CHECKPOINTS))
class TestReadersAfterExpiry:
    def test_a_replay_has_the_survivors_and_names_the_bound(self, cluster, readers):
        response = readers.get("/v1/events")
        assert [row["unique_id"] for row in response.lines] == [HELD, *NEW]
        assert response.header("Daybook-Expired-Before") == str(readers.horizon)
        later = readers.get(f"/v1/events?from={readers.horizon}")
        assert later.header("Daybook-Expired-Before") is None
        assert [row["unique_id"] for row in readers.get("/v1/events?newest=6").lines] == [HELD, *NEW]
        for query, told in (
            ("newest=5", None),
            (f"newest=2&unique_id={NEW[0]}", str(readers.horizon)),
            (f"newest=1&unique_id={OLD[3]}", str(readers.horizon)),
        ):
            assert readers.get(f"/v1/events?{query}").header("Daybook-Expired-Before") == told, query
        warning = cluster.run("replay").stderr
        assert f"(before sequence {readers.horizon}) may have expired" in warning, warning

    def test_a_replay_of_one_event_has_no_ranges_of_others(self, readers):
        for more in ("", "&removals=true"):
            rows = readers.get(f"/v1/events?unique_id=absent&include_removed=true{more}").lines
            assert not [row for row in rows if row.get("expired")]

    def test_include_removed_gives_ranges_also_from_inside_a_run(self, readers):
        for start in (0, readers.old[OLD[100]]["sequence"]):
            rows = readers.get(f"/v1/events?include_removed=true&from={start}").lines
            ranges = [range(row["first_sequence"], row["sequence"] + 1) for row in rows if row.get("expired")]
            told = {sequence for part in ranges for sequence in part}
            assert len(ranges) < RANGE_LIMIT, f"{len(ranges)} ranges"
            assert {one for one in readers.gone if one >= start} <= told, f"{ranges} lack expired events"
            assert min(told) >= start and readers.old[HELD]["sequence"] not in told, f"{ranges} have too much"

    def test_a_reader_of_one_application_gets_the_horizon_and_no_counts(self, readers):
        response = readers.get("/v1/events?include_removed=true", readers.own)
        assert [row.get("unique_id") for row in response.lines] == [HELD, *NEW]
        assert response.header("Daybook-Expired-Before") == str(readers.horizon)
        totals = readers.get("/v1/export?format=ndjson", readers.own).lines[-1]["export"]
        assert totals["left_out"] == {"compacted": 0, "erased": 0}
        assert totals["expired"]["before_sequence"] == readers.horizon

    def test_searches_counts_reads_and_the_status_tell_of_the_expiry(self, cluster, readers):
        for order in ({"sort.order": "asc"}, {"sort.order": "desc"}, {"sort.by": "start_time"}):
            found = readers.search("index", **order)
            assert {row["unique_id"] for row in found["results"]} == {HELD, *NEW}, f"the results of {order}"
            assert found["expired"]["before_sequence"] == readers.horizon
        counts = readers.search("counts", filters=[])
        assert (counts["count"], "expired" in counts) == (len(NEW) + 1, True)
        recent = [f"recorded_since:{readers.new[0]['recorded_at']}"]
        assert "expired" not in readers.search("index", filters=recent), "a recent period is called expired"
        assert "expired" in readers.get("/v1/volume").json
        missing = cluster.ask("GET", f"/v1/events/{OLD[3]}?history=true")
        assert (missing.status, b"may have expired" in missing.body) == (404, True)
        assert cluster.status()["retention"]["oldest_event"]["sequence"] == readers.old[HELD]["sequence"]

    def test_an_overtaken_subscription_is_told(self, cluster, readers):
        page = readers.get("/v1/subscriptions/late/events").json
        assert [row["unique_id"] for row in page["events"]] == [HELD, *NEW]
        assert page["expired"]["before_sequence"] == readers.horizon
        told = cluster.call("POST", "/api/v1/notifications/index", {"page.size": 50})["data"]["results"]
        assert "subscription-compacted" in [row["state"] for row in told], f"the notifications: {told}"

    def test_exports_count_expired_events(self, cluster, readers):
        for revisions in ("all", "newest", "history"):
            totals = readers.get(f"/v1/export?format=ndjson&revisions={revisions}").lines[-1]["export"]
            assert totals["rows"] == len(NEW) + 1, f"the rows of {revisions}"
            assert len(readers.gone) <= totals["left_out"]["expired"] < readers.horizon
        said = cluster.run("export", "-o", cluster.directory / "runs.parquet").stderr
        assert "INCOMPLETE" in said and " expired; events recorded through" in said, said
        summary = cluster.run("export").stdout.splitlines()[-1]
        assert "INCOMPLETE" in summary and " expired; events recorded through" in summary, summary
        table = list(csv.reader(io.StringIO(cluster.run("export", "--include-removed").stdout)))
        assert any(cell.startswith("expired from ") for row in table for cell in row), f"{table}"

    def test_a_complete_export_proves_the_expiry_and_an_edited_one_fails(self, readers):
        path = readers.export("complete", "--complete", "--until", str(readers.horizon + len(NEW)))
        verdict = readers.verify(path, 0, "--strict")
        expired = json.loads(members(path)["manifest.json"])["left_out"]["expired"]
        assert expired >= len(readers.gone) and f"\nleft out (expired): {expired}\n" in verdict, verdict
        lines = members(path)["events-00001.ndjson"]
        assert f'"{HELD}"'.encode() in lines and lines.count(b"\n") < 200
        verdict = readers.verify(repack(path, "unproven", drop_removals), 1, "--strict")
        assert f"not proven: left out (expired): {expired}\n" in verdict, verdict
        verdict = readers.verify(repack(path, "altered", alter_subtree), 1)
        assert "not those that were signed" in verdict, verdict

    def test_a_period_can_begin_and_end_among_expired_events(self, cluster, readers):
        # Both ends of this period lie inside pruned runs.
        since, end = (readers.old[OLD[number]]["recorded_at"] for number in (300, 600))
        period = ("--recorded-since", since, "--recorded-until", end)
        path = readers.export("period", "--complete", *period)
        readers.verify(path, 0, "--strict", *period)
        assert f'"{HELD}"'.encode() in members(path)["events-00001.ndjson"]
        plain = readers.export("plain", *period)
        assert "not proven: left out (expired)" in readers.verify(plain, 1, "--strict")
        later = readers.export("later", "--recorded-since", readers.new[1]["recorded_at"])
        assert b"expired" not in members(later)["manifest.json"]
        readers.verify(later, 0)
        held = readers.old[HELD]["sequence"]
        for query, advice in (
            (f"from={held + 9}", f"from={held}"),
            (f"until={held - 9}", f"until={held + 1}"),
        ):
            refusal = cluster.ask("GET", f"/v1/export?format=tar&{query}")
            assert (refusal.status, f"use {advice}".encode() in refusal.body) == (400, True), (
                f"{refusal.body!r}"
            )

    def test_expired_events_of_an_application_make_proven_ranges(self, cluster, readers):
        """Events of an application with a shorter period leave stubs between the others."""
        record(cluster, "short-1", "short-2", "short-3", application=OTHER_APPLICATION)
        record(cluster, "between")
        record(cluster, "short-4", application=OTHER_APPLICATION)
        first = events(cluster)[-5]["sequence"]
        cluster.advance(3)
        period = f"{OTHER_APPLICATION}:2"
        cluster.run("retention", "set", "--policy", "expire:365", "--period", period, "--confirm")
        until(lambda: "short-4" not in event_ids(cluster), 120, "the application's events expire", 0.1)
        span = f"from={first}&until={first + 5}"
        rows = readers.get(f"/v1/events?include_removed=true&format=cloudevents&{span}").lines
        assert [
            (row["type"].split(".")[3], row["data"].get("first_sequence"), int(row["id"])) for row in rows
        ] == [("expired", first, first + 2), ("recorded", None, first + 3), ("expired", first + 4, first + 4)]
        assert readers.get(f"/v1/export?format=ndjson&{span}").lines[-1]["export"]["left_out"]["expired"] == 4
        path = readers.export("stubs", "--complete", "--from", str(first), "--until", str(first + 5))
        assert "\nleft out (expired): 4\n" in readers.verify(path, 0, "--strict")
