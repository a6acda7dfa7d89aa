"""Every stub has a removal record: after runs, erasures, dead leaders, an upgrade and restores."""

import contextlib

import pytest
from support import releases
from support.cluster import FULL_TOKEN, SMALL_SEGMENTS, TIMEOUT
from support.dated_backups import undated
from support.harness import BINARY, until
from support.removal_records import ACTION, causes, removal_records
from support.served_directory import ServedDirectory

NODES = (1, 2, 3)
# More segments than one compaction step takes.
MANY = 10
OPTIONS = {"flags": SMALL_SEGMENTS, "election_ms": 400, "token_flags": FULL_TOKEN}


def insist(cluster, *arguments):
    """Repeats the command until it succeeds: a leader may be lost at any time."""

    def attempt():
        done = cluster.run(*arguments, code=None)
        return done.returncode == 0 and done

    return until(attempt, TIMEOUT, f"{arguments} succeeds", 0.1)


def record(cluster, unique_id, note):
    until(lambda: cluster.post(unique_id, notes=[note]).status == 200, TIMEOUT, f"{unique_id} is recorded")


def fill(cluster, name, segments):
    """Segments that each hold two revisions of one event."""
    for number in range(segments):
        for note in ("begun", "ended"):
            record(cluster, f"{name}-{number}", note)
        until(lambda: cluster.ask("POST", "/v1/cluster/seal").status == 200, TIMEOUT, "the segment is sealed")


def all_rows(cluster):
    return insist(cluster, "replay", "--resource", "all").rows


def await_causes(cluster, expected):
    """Waits until the segments with stubs have records with these causes, on every node."""
    for node in NODES:
        with contextlib.suppress(AssertionError):
            until(lambda: causes(cluster.data(node)) == expected, 60, "")  # noqa: B023
        assert causes(cluster.data(node)) == expected, f"the causes on node {node}"


def upgrade(cluster):
    cluster.close()
    cluster.binary = BINARY
    cluster.start_all()


def replace_leader(cluster):
    leader = cluster.leader()
    cluster.kill(leader)
    cluster.start(leader)


@pytest.fixture(scope="class")
def backup(cluster, scratch):
    insist(cluster, "backup", undated(scratch / "backup"))
    return scratch / "backup"


@pytest.mark.cluster(**OPTIONS)
class TestRemovalRecords:
    def test_a_run_that_removes_nothing_writes_no_record(self, cluster):
        record(cluster, "alone", "only")
        insist(cluster, "compact", "--wait")
        assert removal_records(all_rows(cluster)) == []
        retention = until(lambda: cluster.status().get("retention"), TIMEOUT, "a leader reports")
        assert retention["segments_to_record"] == 0

    def test_a_run_records_each_segment_once_also_if_its_leader_dies(self, cluster):
        fill(cluster, "job", MANY)
        insist(cluster, "hold", "add", "job-0", "--reason", "case")
        insist(cluster, "compact")
        replace_leader(cluster)
        await_causes(cluster, ["latest"] * (MANY - 1))
        insist(cluster, "compact", "--wait")
        records = removal_records(all_rows(cluster))
        assert sum(len(record["ranges"]) for record in records) == MANY - 1
        assert {record["baseline"] for record in records} == {"complete"}

    def test_an_erasure_moves_a_compacted_revision_to_the_other_bitmap(self, cluster):
        insist(cluster, "erase", "job-1", "--reason", "request", "--wait")
        await_causes(cluster, ["erasure"] + ["latest"] * (MANY - 2))

    @pytest.mark.parametrize(
        ("field", "value", "segments"),
        [("action", ACTION, MANY - 1), ("unique_id", "job-3", 3)],
        ids=["first-record", "inside-a-segment"],
    )
    def test_a_log_that_is_restored_without_its_records_gets_new_ones(
        self, cluster, scratch, backup, field, value, segments
    ):
        end = next(row["sequence"] for row in all_rows(cluster) if row.get(field) == value)
        data = scratch / f"restored-{end}"
        cluster.offline("restore", backup, "--data", data, "--until", str(end))
        assert causes(data) == [None] * segments
        with ServedDirectory(data) as restored:

            def has_baseline():
                return any(
                    "baseline" in one for one in removal_records(restored.replay("resource=administration"))
                )

            until(has_baseline, TIMEOUT, "a record says that the baseline is complete")
        assert causes(data) == ["restored"] * segments


@pytest.mark.long_only
def test_stubs_of_an_old_release_are_recorded_once_also_if_the_leader_dies(start_cluster):
    program = releases.program(releases.BY_VERSION["0.2.0"])
    cluster = start_cluster(binary=program, **OPTIONS)
    fill(cluster, "old", MANY)
    insist(cluster, "compact", "--wait")
    insist(cluster, "erase", "old-1", "--reason", "request", "--wait")
    upgrade(cluster)
    replace_leader(cluster)
    await_causes(cluster, ["before-upgrade"] * MANY)
    record(cluster, "old-0", "revised again")
    insist(cluster, "compact", "--wait")
    await_causes(cluster, ["latest"] + ["before-upgrade"] * (MANY - 1))
    records = removal_records(all_rows(cluster))
    assert sum(len(record["ranges"]) for record in records) == MANY + 1
    assert "baseline" not in records[0] and "baseline" in records[-2], f"the baseline's end: {records}"
