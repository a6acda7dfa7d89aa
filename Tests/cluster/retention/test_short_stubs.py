"""Compacted segments store no whole content digest, and still recognise every repeat."""

import pytest
from support.dated_backups import undated
from support.expiry import expiring, record
from support.forged_store import AUDIT, COMPACTED, SALT, ForgedStore
from support.restoring import restore

IDS = ("one", "two", "three")
NOTES, SAME_NOTES = [{"b": "ü", "a": 1}], [{"a": 1, "b": "ü"}]
STOP = "2026-11-24T03:12:25Z"
SHORT_STUB = 8


def post_runs(cluster, notes):
    receipts = record(cluster, *IDS, notes=notes) + record(cluster, *IDS, notes=notes, stop_time=STOP)
    names = ("sequence", "revision", "recorded_at", "leaf_hash", "salt")
    return [[receipt[name] for name in names] for receipt in receipts]


@pytest.mark.cluster(**expiring())
def test_repeats_get_their_first_receipts_also_from_a_rebuilt_index(cluster, scratch):
    first = post_runs(cluster, NOTES)
    # The second run makes stubs of records whose digests the first one omitted.
    for policy, kept in (("latest", 3), ("newer-than:5", 0)):
        cluster.advance(10)
        cluster.run("compact", "--policy", policy, "--wait")
        assert post_runs(cluster, SAME_NOTES) == first
        backup = scratch / f"backup-{kept}"
        cluster.run("backup", undated(backup))
        store = ForgedStore(backup)
        assert [event.stored[SALT - 32 : SALT] for event in store.events(AUDIT)] == [bytes(32)] * kept
        assert [event.stored[5] for event in store.events(COMPACTED)] == [SHORT_STUB] * (6 - kept)
        restore(cluster, backup)
        assert post_runs(cluster, SAME_NOTES) == first
    assert [receipt["revision"] for receipt in record(cluster, *IDS, notes=["other"])] == [3, 3, 3]
