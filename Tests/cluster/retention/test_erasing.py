"""Erasures in a row while the index is merged, segments are compacted and backed up, and a client
posts: every node goes on, and every event answers.

The first erasure seals the segment that makes a merge of index tables due. With --long the events are so
many that the merge takes several steps; ForgettingTests covers those steps in every run.
"""

import json
from types import SimpleNamespace

import pytest
from support.amounts import scaled
from support.dated_backups import undated
from support.harness import until
from support.load import Load
from support.operations import history
from support.wire import ask, bearer, event

SEGMENT_BYTES = scaled(7 * 1024 * 1024)
SEGMENTS = 7
REQUEST_EVENTS = scaled(2000)
NODES = (1, 2, 3)
SECRETS = [f"secret-{number}" for number in range(10)]
# Compaction has a low priority, so on a busy machine its few seconds of work take minutes.
COMPACTION_SECONDS = 1800


def segment_count(cluster):
    return min(node["segments"] for node in cluster.view().values())


def fill(cluster):
    """Posts until seven segments are sealed, with a revision of each secret in every request; returns how
    many other events that took."""
    template = json.dumps(event("UNIQUE", notes=["NOTE"]))
    headers = [*bearer(cluster.token), ("Content-Type", "application/x-ndjson")]
    count = 0
    while segment_count(cluster) <= SEGMENTS:
        names = [f"e-{count + place}" for place in range(REQUEST_EVENTS)]
        body = "\n".join(
            template.replace("UNIQUE", name).replace("NOTE", str(count)) for name in names + SECRETS
        )
        answer = ask(cluster.port, "POST", "/v1/events", body.encode(), headers, timeout=60)
        assert answer.status == 200
        count += len(names)
    return count


@pytest.fixture(scope="class")
def busy(cluster, scratch):
    """The filled cluster, with a client that posts and a backup that has begun."""
    count = fill(cluster)
    print(f"{count} events")
    pids = [cluster.pid(node) for node in NODES]
    with (
        Load(cluster.port, cluster.token, "client", clients=1) as load,
        cluster.spawn("backup", undated(scratch / "kept")) as backup,
    ):
        yield SimpleNamespace(count=count, pids=pids, load=load, backup=backup)


@pytest.mark.cluster(flags=("--segment-bytes", str(SEGMENT_BYTES)))
class TestErasuresInARow:
    def test_ids_are_erased_beside_compactions(self, cluster, busy, amounts):
        for secret in SECRETS[: amounts.erasures]:
            busy.load.until_more(1)
            # One that is under way from the round before is as good.
            with cluster.spawn("compact") as compaction:
                cluster.run("erase", secret, "--reason", "request 12", "--wait", timeout=COMPACTION_SECONDS)
                compaction.wait(COMPACTION_SECONDS)
            assert [cluster.pid(node) for node in NODES] == busy.pids

    def test_the_backup_beside_them_is_whole_or_says_that_files_changed(self, busy):
        assert busy.backup.wait() == 0 or "try again" in busy.backup.said(), busy.backup.said()

    def test_every_event_responds_and_erased_ones_only_as_erased(self, cluster, busy, amounts):
        load, count = busy.load, busy.count
        load.stop()
        assert load.errors == []
        assert load.acknowledged
        for name in [f"e-{place}" for place in range(0, count, count // 50)]:
            assert [row["unique_id"] for row in history(cluster, name)] == [name]
        for sent in load.acknowledged[:: max(1, len(load.acknowledged) // 50)]:
            assert [row["sequence"] for row in history(cluster, sent.unique_id)] == [sent.sequence]
        for secret in SECRETS[: amounts.erasures]:
            assert all(row.get("erased") for row in history(cluster, secret)), secret
        until(
            lambda: len({node["archived_through"] for node in cluster.view().values()}) == 1,
            60,
            "all nodes have archived the same",
        )
