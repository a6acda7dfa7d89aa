"""A start that arrives after its stop hides the result from no reader, and no policy parts the two."""

import pytest
from support.dated_backups import undated
from support.expiry import APPLICATION, expiring, record
from support.operations import history
from support.restoring import restore
from support.wire import CREATE, event

STOP = {"stop_time": "2026-11-24T03:12:25Z", "notes": [{"outcome": "failed"}]}
CURRENT = {"batch": 1, "archived": 1, "corrected": 3, "rerun": 2, "reopened": 3}


def marks(receipt):
    return tuple(receipt.get(name) for name in ("revision", "current", "current_revision", "compacted"))


def exported(cluster, query):
    rows = cluster.ask("GET", f"/v1/export?format=ndjson&{query}").lines
    return [(row["unique_id"], row["revision"]) for row in rows if "unique_id" in row]


def readable(cluster, unique_id):
    return [row["revision"] for row in cluster.replay(f"unique_id={unique_id}") if "start_time" in row]


def check_readers(cluster):
    search, counts = (
        cluster.call("POST", f"/api/v1/audit_events_fmp/{action}", {"application": APPLICATION})["data"]
        for action in ("index", "counts")
    )
    assert sorted((row["unique_id"], row["revision"]) for row in search["results"]) == sorted(CURRENT.items())
    assert (counts["count"], counts["running"]) == (5, 2)
    assert sorted(exported(cluster, "revisions=newest")) == sorted(CURRENT.items())
    assert {name: cluster.call("GET", f"/v1/events/{name}")["revision"] for name in CURRENT} == CURRENT
    assert [row.get("current") for row in history(cluster, "batch")] == [None, False, False]


@pytest.mark.cluster(**expiring())
class TestLateStarts:
    def test_the_leader_marks_them_wherever_the_stop_is(self, cluster):
        record(cluster, "archived", **STOP)
        cluster.seal()
        cluster.restart()
        assert marks(*record(cluster, "archived")) == (2, False, 1, None)
        posts = (STOP, {}, {"start_time": "2026-11-24T04:11:25+01:00"})
        receipts = cluster.append([event("batch", application=APPLICATION, **post) for post in posts])
        assert [receipt.get("current_revision") for receipt in receipts] == [None, 1, 1]

    def test_deliberate_revisions_become_current(self, cluster):
        record(cluster, "corrected", "rerun", "reopened", **STOP)
        record(cluster, "corrected", "reopened")
        assert marks(*record(cluster, "reopened", **STOP, expected_revision=2)) == (1, None, None, None)
        # A client that read the event knows only the stop's number.
        assert marks(*record(cluster, "reopened", expected_revision=1)) == (3, None, None, None)
        stale = event("reopened", application=APPLICATION, notes=["again"], expected_revision=1)
        assert cluster.ask("POST", CREATE, stale).status == 400
        record(cluster, "corrected", stop_time=STOP["stop_time"])
        record(cluster, "rerun", start_time="2026-11-25T03:11:25Z")
        assert marks(*record(cluster, "corrected", **STOP)) == (1, False, 3, None)

    def test_readers_agree_in_memory_and_in_the_archive(self, cluster):
        check_readers(cluster)
        cluster.seal()
        check_readers(cluster)
        assert exported(cluster, "revisions=history") == exported(cluster, "revisions=all")

    def test_latest_keeps_the_stop_also_of_a_start_without_a_mark(self, cluster):
        cluster.run("compact", "--wait")
        kept = {name: [revision] for name, revision in CURRENT.items()} | {"reopened": [1, 3]}
        assert {name: readable(cluster, name) for name in CURRENT} == kept
        assert marks(*record(cluster, "batch")) == (2, False, 1, True)
        check_readers(cluster)

    def test_a_restore_rebuilds_the_marks_from_stubs(self, cluster, scratch):
        cluster.run("backup", undated(scratch / "backup"))
        cluster.offline("verify", scratch / "backup")
        restore(cluster, scratch / "backup")
        check_readers(cluster)

    @pytest.mark.parametrize("policy", ["newer-than", "expire"])
    def test_a_stop_stays_as_long_as_its_late_start(self, cluster, policy):
        pair, alone = f"{policy}-pair", f"{policy}-alone"
        record(cluster, pair, alone, **STOP)
        cluster.advance(10)
        record(cluster, pair)
        for kept in ([1, 2], []):
            cluster.run("compact", "--policy", f"{policy}:5", "--wait")
            assert (readable(cluster, pair), readable(cluster, alone)) == (kept, [])
            cluster.advance(10)
        assert "current" not in record(cluster, alone)[0], "a removed stop hides a start"
