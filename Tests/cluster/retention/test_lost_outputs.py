"""Erasures and compactions go on after every node with the last compaction's files was removed.

Of five nodes, two can neither make nor fetch the files. The other three die and are removed one by one.
"""


import pytest
from support.cluster import FULL_TOKEN, SMALL_SEGMENTS
from support.files import holds_text
from support.harness import until
from support.no_room import no_room
from support.removal_records import causes
from support.wire import CREATE, event, post, replay

# What the lost compactions removed: notes of erased events, a unique_id that was held, and a user.
GONE = ("first-note", "second-note", "once-held-id", "leaver@example.com")


def until_level(cluster, member):
    def values():
        return [row[member] for row in cluster.status()["nodes"]]

    newest = max(values())
    until(lambda: min(values()) >= newest, 60, f"all nodes have {member} {newest}")


def record(cluster, unique_id, note):
    body = event(unique_id, token=cluster.token, notes=[note])
    until(lambda: post(cluster.port, CREATE, body).status == 200, 60, f"{unique_id} is recorded")


def fill(cluster, name):
    """Posts more than two segments."""
    for number in range(7):
        record(cluster, f"{name}-{number}", "x" * 60000)
        until_level(cluster, "next_sequence")


def erase(cluster, unique_id):
    """Returns when a majority has removed the bytes."""
    index = cluster.run("erase", unique_id, "--reason", "request", "--json").json.get("log_index", 0)

    def is_done():
        view = cluster.status()
        if 3 in cluster.running and view["leader"] in (4, 5):
            # A leader begins no compaction while it lacks the last one.
            cluster.run("transfer", "3", code=None)
        state = view.get("compaction", {})
        return bool(state.get("pending_erasures") == 0 and state["done_through"] > index)

    until(is_done, 60, f"{unique_id} is erased")


def restart(cluster, node, environment):
    cluster.kill(node)
    # It could not fetch an archive, so it must not fall behind.
    cluster.restart(node, environment=environment)
    record(cluster, f"restart-{node}", "restarted")
    until_level(cluster, "next_sequence")


def remove(cluster, node):
    until(
        lambda: cluster.run("member", "remove", str(node), code=None).returncode == 0,
        60,
        f"{node} is removed",
        0.1,
    )


@pytest.fixture(scope="class")
def lost_outputs(cluster):
    """Leaves nodes 4 and 5, of which only 5 has the first compaction, and neither the later ones."""
    environment = no_room(cluster.directory)
    # Restarted nodes get the longer default timeout, so that they rarely lead.
    cluster.election_ms = None
    for unique_id, note in (("first", GONE[0]), (GONE[2], GONE[1]), ("third", "third-note")):
        record(cluster, unique_id, note)
    fill(cluster, "before")
    cluster.run("hold", "add", GONE[2], "--reason", "case")
    cluster.run("hold", "remove", GONE[2])
    fill(cluster, "between")
    cluster.run("user", "create", GONE[3])
    restart(cluster, 4, environment)
    erase(cluster, "first")
    until(lambda: not holds_text(cluster.data(5), GONE[0]), 60, "node 5 has the first compaction")
    restart(cluster, 5, environment)
    cluster.run("user", "delete", GONE[3])
    erase(cluster, GONE[2])
    # After two more SEALs, a restart no longer applies the entries of these compactions.
    fill(cluster, "after")
    until_level(cluster, "archived_through")
    for node in (1, 2, 3):
        cluster.kill(node)
        remove(cluster, node)
    for node in (4, 5):
        assert holds_text(cluster.data(node), GONE[1]), f"node {node} lacks the compaction"
        cluster.start(node)


@pytest.mark.cluster(nodes=5, flags=SMALL_SEGMENTS, election_ms=400, token_flags=FULL_TOKEN)
@pytest.mark.usefixtures("lost_outputs")
class TestLostOutputs:
    def test_a_later_erasure_completes(self, cluster):
        record(cluster, "later", "later")
        erase(cluster, "third")

    def test_the_erasures_and_the_deletion_whose_files_were_lost_complete(self, cluster):
        for text in (*GONE, "third-note"):
            until(
                lambda: not any(holds_text(cluster.data(node), text) for node in (4, 5)),  # noqa: B023
                60,
                f"{text} is in no file",
            )

    def test_a_run_completes_and_no_other_event_was_lost(self, cluster):
        assert cluster.run("compact", "--wait", "--json").json["state"] == "completed"
        kept = [row["unique_id"] for row in replay(cluster.port, cluster.token) if not row.get("erased")]
        filled = [f"{name}-{number}" for name in ("before", "between", "after") for number in range(7)]
        assert sorted(kept) == sorted([*filled, "restart-4", "restart-5", "later"])

    def test_the_stubs_are_recorded_again(self, cluster):
        for node in (4, 5):
            until(lambda: causes(cluster.data(node)), 60, f"node {node} has stubs")  # noqa: B023
            assert None not in causes(cluster.data(node)), f"node {node} has stubs without a record"
        assert "outputs-lost" in cluster.run("replay", "--resource", "administration").stdout

    def test_readers_of_removals_are_told_to_start_again(self, cluster):
        rows = replay(cluster.port, cluster.token, "removals=true&from=1")
        assert [row["restart"] for row in rows if "restart" in row] == [{"reason": "outputs-lost"}]
