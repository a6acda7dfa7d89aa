"""The sample events go through posts, a leader's death, a compaction and a replay on three nodes."""

import json
from pathlib import Path

import pytest
from support.cluster import SMALL_SEGMENTS
from support.harness import FILES
from support.load import Load, account_for

EVENTS = [json.loads(line) for line in Path(FILES, "events-2k.ndjson").read_bytes().splitlines()]
FIELDS = ("script_name", "host_name", "file_name", "notes")


def by_id(rows):
    """The fields of each id's last row."""
    return {row["unique_id"]: [row.get(name) or None for name in FIELDS] for row in rows}


@pytest.mark.cluster(flags=SMALL_SEGMENTS)
class TestSampleEvents:
    def test_the_first_half_is_acknowledged(self, cluster):
        receipts = cluster.append(EVENTS[:1000], token=cluster.token)
        assert len(receipts) == 1000

    def test_no_acknowledged_event_is_lost_with_the_leader(self, cluster):
        with Load(cluster.port, cluster.token, "beside", clients=2) as load:
            load.until_more(20)
            leader = cluster.leader()
            cluster.kill(leader)
            load.until_more(20)
        assert load.errors == []
        cluster.restart(leader)
        account_for(
            load.acknowledged,
            [
                row if row.get("unique_id", "").startswith("beside") else {"sequence": row["sequence"]}
                for row in cluster.replay("resource=all")
            ],
        )

    def test_importing_the_whole_file_adds_only_the_second_half(self, cluster):
        result = cluster.run(
            "append", Path(FILES, "events-2k.ndjson"), "--date-order", "mdy", "--json", token=cluster.token
        ).json
        assert result["recorded"] + result["duplicates"] == len(EVENTS)
        assert result["duplicates"] >= 1000

    def test_a_compaction_removes_earlier_revisions(self, cluster):
        run = cluster.run("compact", "--wait", "--json").json
        assert run["state"] == "completed"
        assert run["events_compacted"] > 0

    @pytest.mark.parametrize("node", [1, 2, 3])
    def test_each_node_replays_the_newest_revisions(self, cluster, node):
        cluster.until_equal()
        cluster.make_leader(node)
        rows = [row for row in cluster.replay() if not row["unique_id"].startswith("beside")]
        assert by_id(rows) == by_id(EVENTS)
        assert len(rows) == len(by_id(EVENTS))
