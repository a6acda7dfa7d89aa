"""Compaction, holds, erasure and deleted users by real processes: what the files hold.

Segments are small here, so that a few thousand events fill many.
"""

import contextlib
import hashlib
import json
import os
import re
from types import SimpleNamespace

import pytest
from support.breakpoints import Breakpoint
from support.cluster import SMALL_SEGMENTS
from support.files import flip
from support.harness import until
from support.offline import read_log
from support.operations import history, revision
from support.stored_files import NO_COMPRESSION, holding, plain_bytes
from support.wire import CREATE, ask, event, json_lines, post, replay

IDS = 60
NODES = (1, 2, 3)
SECRET, NOTE = "a-secret-Rumpelstilzchen", "ach-wie-gut-dass-niemand-weiss"


def compact(cluster, *arguments):
    return cluster.run("compact", "--wait", "--json", *arguments).json


def fill(cluster, turns):
    """Several revisions of every id; returns event and receipt of each."""
    events = [revision(number, turn) for turn in turns for number in range(IDS)]
    parts = (events[start : start + 500] for start in range(0, len(events), 500))
    receipts = [receipt for part in parts for receipt in cluster.append(part, token=cluster.token)]
    return list(zip(events, receipts, strict=True))


def digests(cluster, node):
    """The archived segments of a node's directory, by name: all but the last."""
    directory = cluster.data(node)
    names = sorted(
        name for name in os.listdir(directory) if re.fullmatch(r"[0-9]{20}(\.[0-9]+)?\.segment", name)
    )
    found = {}
    for name in names[:-1]:
        found[name] = hashlib.sha256(plain_bytes(os.path.join(directory, name))).hexdigest()
    return found


def same_digests(cluster):
    """Waits until all nodes have the same files; returns them."""
    found = [{}] * len(NODES)

    def are_same():
        try:
            found[:] = [digests(cluster, node) for node in NODES]
        except FileNotFoundError:
            # A node has replaced a file since it was listed.
            return False
        return found[0] and found[0] == found[1] == found[2]

    with contextlib.suppress(AssertionError):
        until(are_same, 60, "all nodes have the same segments")
    assert found[0]
    assert found[0] == found[1] == found[2]
    return found[0]


def files_with(cluster, text):
    """Names of the files of all nodes that hold the text."""
    return [f"node {node}: {name}" for node in NODES for name in holding(cluster.data(node), text.encode())]


def metric(cluster, name, node="[0-9]+"):
    text = ask(cluster.port, "GET", "/metrics").body.decode()
    return [
        float(value) for value in re.findall(rf'^{name}{{node="{node}"}} ([0-9.e+]+)$', text, re.MULTILINE)
    ]


@pytest.fixture(scope="class")
def seen(cluster):
    """The first posts with their receipts, and later the plan of the dry run."""
    return SimpleNamespace(posts=fill(cluster, range(12)), plan=None)


def unchanged_segments(cluster, node):
    """Names of full archived segments that were never compacted."""
    archived = cluster.view()[node].get("archived_through", 0)
    directory = cluster.data(node)
    return [
        name
        for name in os.listdir(directory)
        if re.fullmatch(r"[0-9]{20}\.segment", name)
        and int(name[:20]) <= archived
        and len(plain_bytes(os.path.join(directory, name))) > 64 * 1024
    ]


def has_fetched(cluster, node):
    """Whether the node took files or chunks from its peers since its start. No metric counts the files."""
    repaired_chunks = metric(cluster, "daybook_repair_chunks_total", node)
    return any(repaired_chunks) or "fetched from peers" in cluster.running[node].said()


@pytest.fixture(scope="class")
def absent(cluster):
    """The follower that is down during some runs."""
    return cluster.leader() % 3 + 1


@pytest.mark.cluster(flags=SMALL_SEGMENTS)
@pytest.mark.usefixtures("seen")
class TestCompaction:
    def test_a_hold_is_added_listed_and_refused_to_others(self, cluster):
        mistyped = cluster.run("hold", "add", "Id-7", "--reason", "case 4711")
        assert "warning: the hold may cover nothing" in mistyped.stderr
        cluster.run("hold", "delete", "Id-7")
        assert "warning" not in cluster.run("hold", "add", "id-7", "--reason", "case 4711").stderr
        rows = [json.loads(line) for line in cluster.run("hold", "list", "--json").stdout.splitlines()]
        assert [(row["unique_id"], row["reason"]) for row in rows] == [("id-7", "case 4711")]
        assert (
            "permission-denied"
            in cluster.run("hold", "add", "id-8", "--reason", "r", code=1, token=cluster.token).stderr
        )

    def test_a_dry_run_says_what_would_go_and_changes_nothing(self, cluster, seen):
        cluster.until_equal()
        before = [digests(cluster, node) for node in NODES]
        plan = seen.plan = cluster.run("compact", "--dry-run", "--json").json
        assert plan["events_gone"] > 100, f"events that go: {plan['events_gone']}"
        assert plan["bytes_after"] < plan["bytes_before"]
        assert [digests(cluster, node) for node in NODES] == before

    def test_a_run_leaves_less_and_the_same_on_all_nodes(self, cluster, seen):
        result = compact(cluster)
        assert result["state"] == "completed"
        assert result["events_compacted"] >= seen.plan["events_gone"]
        assert result["bytes_after"] < result["bytes_before"]
        files = same_digests(cluster)
        assert any(".1.segment" in name for name in files), f"generation 1: {sorted(files)}"
        print(
            f"{result['segments']} segments, {result['events_compacted']} events, "
            f"{result['bytes_before']} -> {result['bytes_after']} bytes"
        )

    def test_a_second_run_has_nothing_to_take_away(self, cluster):
        again = compact(cluster)
        assert (again["state"], again["events_compacted"]) == ("completed", 0)

    def test_a_repeated_post_of_a_removed_revision_gets_its_first_receipt(self, cluster, seen):
        for sent, receipt in seen.posts[::97]:
            answer = post(cluster.port, CREATE, {**sent, "token": cluster.token})
            assert answer.json["data"].items() >= {**receipt, "duplicate": True}.items()

    def test_history_names_what_was_compacted_away(self, cluster):
        """History names what was compacted away; what is held is all there."""
        rows = history(cluster, "id-3")
        assert len(rows) == 12
        assert [row.get("compacted", False) for row in sorted(rows, key=lambda row: row["revision"])] == [
            True
        ] * 11 + [False]
        assert not any(row.get("compacted") for row in history(cluster, "id-7"))
        told = cluster.run("history", "id-3").stdout
        assert told.count("(compacted away)") == 11, f"rows that say so: {told}"

    def test_replay_shows_the_newest_revisions_and_all_held_ones(self, cluster):
        rows = replay(cluster.port, cluster.token)
        ids = [row["unique_id"] for row in rows]
        assert len(ids) == IDS - 1 + 12
        assert len(set(ids)) == IDS

    def test_status_and_metrics_say_what_was_done(self, cluster):
        assert "completed" in cluster.run("status").stdout

        def have_counted():
            return [count >= 100 for count in metric(cluster, "daybook_node_events_compacted_total")] == [
                True
            ] * 3

        until(have_counted, 60, "each of the three nodes counts 100 compacted events")

    def test_an_erasure_is_refused_under_a_hold(self, cluster):
        assert "held" in cluster.run("erase", "id-7", "--reason", "r", code=1).stderr
        cluster.run("hold", "remove", "id-7")

    def test_an_erasure_hides_at_once(self, cluster):
        cluster.run("hold", "add", SECRET, "--reason", "case 1")
        cluster.append([event(SECRET, notes=[NOTE, turn]) for turn in range(3)], token=cluster.token)
        fill(cluster, range(20, 24))
        cluster.append([event(SECRET, notes=[NOTE, "newest"])], token=cluster.token)
        cluster.run("hold", "remove", SECRET)
        assert files_with(cluster, NOTE)
        cluster.run("erase", SECRET, "--reason", "request 12")
        rows = history(cluster, SECRET)
        assert rows and all(row.get("erased") for row in rows), f"{rows}"
        assert NOTE not in json.dumps(replay(cluster.port, cluster.token))
        answer = post(cluster.port, CREATE, event(SECRET, notes=["new"], token=cluster.token)).json
        assert (answer["code"], answer["data"].get("erased")) == (200, True)

    def test_append_goes_past_events_of_an_erased_id(self, cluster):
        path = os.path.join(cluster.directory, "events")
        with open(path, "wb") as file:
            file.write(json_lines([event("before"), event(SECRET, notes=["new"]), event("after")]))
        told = cluster.run("append", "--json", path, token=cluster.token).json
        assert (told["recorded"], told["erased"]) == (2, 1)

    def test_an_erasure_leaves_no_byte_in_any_file(self, cluster):
        cluster.run("erase", SECRET, "--reason", "request 12", "--wait")
        until(lambda: not files_with(cluster, NOTE), 60, "no file holds the note")
        assert files_with(cluster, NOTE) == []
        assert files_with(cluster, SECRET) == []
        same_digests(cluster)
        until(
            lambda: metric(cluster, "daybook_node_erasures_pending") == [0, 0, 0], 60, "no erasure is pending"
        )

    def test_the_erase_route_does_the_same_for_administrators_alone(self, cluster):
        cluster.append([event("another-secret", notes=[NOTE])], token=cluster.token)
        path = "/api/v1/audit_events_fmp/erase"
        request = {"unique_id": "another-secret", "reason": "request 13"}
        assert post(cluster.port, path, {**request, "token": cluster.token}).status == 403
        answer = post(cluster.port, path, {**request, "token": cluster.admin_token})
        assert (answer.status, answer.json["data"]) == (200, {"erased": True, "events": 1})
        until(lambda: not files_with(cluster, NOTE), 60, "no file holds the note")

    def test_a_deleted_user_leaves_all_files_and_others_stay(self, cluster):
        old, new, name = "rapunzel@example.com", "princess@example.com", "von-dem-Turm"
        password = os.path.join(cluster.directory, "password")
        with open(password, "w", encoding="utf-8") as file:
            file.write("let-down-your-hair\n")
        user = cluster.run("user", "create", old, "--last-name", name, "--json").json["id"]
        cluster.run("user", "create", "witch@example.com")
        fill(cluster, range(50, 54))
        cluster.run("user", "update", user, "--email", new, "--password-file", password)
        fill(cluster, range(54, 58))
        for text in (old, new, name):
            assert files_with(cluster, text), f"{text} is in files"
        told = cluster.run("user", "delete", user, "--wait").stdout
        assert "no file of a node that answers" in told, told
        until(lambda: not files_with(cluster, name), 60, "no file holds the name")
        for text in (old, new, name):
            assert files_with(cluster, text) == [], f"files with {text}"
        assert files_with(cluster, "witch@example.com")
        same_digests(cluster)

    @pytest.mark.parametrize("turn", range(4), ids=["follower", "leader", "follower-again", "leader-again"])
    def test_all_ends_equal_after_a_kill_during_a_run(self, cluster, turn):
        leader = cluster.leader()
        victim = leader if turn % 2 else leader % 3 + 1
        cluster.until_settled()
        # Only outputs have a generation in their names. Compression would write earlier ones again.
        output = Breakpoint(cluster.directory, "write", "0*.*.segment*")
        cluster.restart(victim, environment=output.environment | NO_COMPRESSION)
        cluster.make_leader(leader)
        fill(cluster, range(100 + 4 * turn, 104 + 4 * turn))
        with cluster.spawn("compact") as command:
            with output.holding(cluster.running[victim], f"node {victim} writes an output"):
                cluster.kill(victim)
            # A leader may have died before it responded.
            command.wait()
        cluster.restart(victim)
        cluster.until_ready()

        def all_know():
            return all(
                node["compaction"]["run"] != 0 for node in cluster.view().values() if node["reachable"]
            )

        def is_over():
            return cluster.run("status", "--json").json["compaction"]["run"]["state"] != "under-way"

        until(all_know, 60, "all know the run")
        until(is_over, 60, "the run is over")
        assert compact(cluster)["state"] == "completed"
        same_digests(cluster)

    def test_a_node_with_a_damaged_input_gets_good_files_from_the_others(self, cluster):
        node = cluster.leader() % 3 + 1
        fill(cluster, range(150, 162))
        cluster.until_equal()
        # Damage to a segment that is not archived yet would be repaired by the start.
        names = until(lambda: unchanged_segments(cluster, node), 60, "a segment is archived")
        cluster.kill(node)
        directory = cluster.data(node)
        # Of those that were never compacted, the one that holds most: much of it will go.
        name = max(names, key=lambda name: (len(plain_bytes(os.path.join(directory, name))), name))
        path = os.path.join(directory, name)
        flip(path, len(plain_bytes(path)) // 2)
        # Compression would find the damage first, and have it repaired.
        cluster.restart(node, environment=NO_COMPRESSION)
        cluster.until_ready()
        assert compact(cluster)["state"] == "completed"
        same_digests(cluster)
        # Either the run meets the damage and the node fetches its outputs, or another reader meets it first
        # and the node fetches the chunk. In both orders the good bytes come from its peers.
        until(lambda: has_fetched(cluster, node), 60, f"node {node} fetches outputs or repairs {name}")
        # A running node may write while its files are read.
        until(lambda: not read_log(directory)[1], 60, f"the files of node {node} have no damage")

    def test_a_node_that_was_down_catches_up_to_the_same_files(self, cluster, absent):
        cluster.kill(absent)
        for turn in range(3):
            fill(cluster, range(200 + 8 * turn, 208 + 8 * turn))
            compact(cluster)
        cluster.restart(absent)
        cluster.until_equal()
        same_digests(cluster)

    def test_the_returned_node_shows_the_same_events_when_it_leads(self, cluster, absent):
        rows = cluster.replay("resource=all")
        cluster.make_leader(absent)
        kept = cluster.replay("resource=all")
        assert kept[: len(rows)] == rows
