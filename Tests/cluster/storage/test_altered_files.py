"""Edits that no majority can repair: status, doctor and a notification say so, and no good copy is lost."""

import re
import shutil

import pytest
from support import altered_nodes as altered
from support.files import holds_text
from support.harness import until
from support.mutations import edit_record
from support.outages import until_said
from support.wire import ask, event


def expect_alarm(cluster, node, words, is_readable=True):
    """Everything that an operator looks at names the node and has the `words`."""

    def is_notified():
        reasons = [row["reason"] for row in altered.notifications(cluster, "files-altered")]
        return any(reason.startswith(f"node {node}") and words in reason for reason in reasons)

    def has_alteration():
        row = cluster.view()[node]
        return "alteration" in row and words in row["alteration"]

    until(is_notified, 60, f"a notification of node {node} says {words!r}", 0.3)
    until(has_alteration, 60, f"the status of node {node} says {words!r}")
    assert re.search(f"critical: Node {node} .*has altered files.*{words}", cluster.run("status").stdout)
    assert f'daybook_node_altered{{node="{node}"}} 1' in ask(cluster.port, "GET", "/metrics").body.decode()
    if is_readable:
        assert node in [row["node"] for row in altered.records(cluster, "nodes/alarm")]
    assert "files-altered" in cluster.run("doctor", "--json", code=None).stdout


@pytest.fixture(scope="class")
def sequences(cluster):
    """Of events in a compacted segment that all nodes have."""
    return [receipt["sequence"] for receipt in altered.compacted_events(cluster, tuple(cluster.founders))]


def expect_no_compaction_of(cluster, segment):
    """The compaction fails on the edit, or passes over the segment if the scrubber met the edit first."""
    node = cluster.running[1]
    earlier = node.said().count("event=compacted")
    cluster.run("compact")

    def has_ended():
        return (
            "takes no part in a compaction" in node.said() or node.said().count("event=compacted") > earlier
        )

    until(has_ended, 60, "the compaction ends")
    assert list(cluster.data(1).glob(segment.name[:20] + "*.segment")) == [segment]


@pytest.mark.cluster(nodes=1)
def test_no_compaction_takes_a_stub_forged_under_a_running_node(cluster, sequences):
    cluster.append([event("invoice-9", notes=["paid 201"])], token=cluster.token)
    segment = edit_record(cluster.data(1), sequences[5], altered.hide(sequences[5]))
    expect_no_compaction_of(cluster, segment)
    expect_alarm(cluster, 1, "was changed", is_readable=False)


@pytest.mark.cluster(nodes=1)
def test_no_compaction_takes_an_event_edited_with_the_manifest(cluster, sequences):
    cluster.append([event("invoice-9", notes=["paid 201"])], token=cluster.token)
    segment = altered.forge(cluster, (1,), sequences[5], altered.pay_more)
    expect_no_compaction_of(cluster, segment)
    expect_alarm(cluster, 1, "was changed")


def test_a_node_refuses_outputs_that_its_tree_contradicts(cluster, sequences):
    cluster.kill(3)
    cluster.leader()
    cluster.run("erase", "invoice-30", "--reason", "test", "--wait", code=3)
    altered.forge(cluster, (1, 2), sequences[5], altered.pay_more)
    cluster.start(3)
    until_said(cluster, 3, "contradict the tree: keeps its own")
    assert not holds_text(cluster.data(3), "paid 999")
    until(
        lambda: re.search("Node 3 .*has altered files", cluster.run("status").stdout),
        60,
        "status has the alarm",
        0.3,
    )


@pytest.fixture(scope="class")
def good_copy(cluster, sequences, scratch):
    cluster.kill(1)
    copy = shutil.copytree(cluster.data(1), scratch / "good")
    cluster.restart(1)
    return copy


@pytest.mark.cluster(nodes=1, environment=altered.SCRUB_OFTEN)
class TestOneNode:
    def test_an_edited_event_raises_the_alarm_and_has_no_proof(self, cluster, sequences, good_copy):
        altered.forge(cluster, (1,), sequences[5], altered.pay_more)
        assert cluster.ask("GET", f"/tlog/proof?sequence={sequences[5]}", token=cluster.token).status != 200
        expect_alarm(cluster, 1, f"event {sequences[5]} was changed")

    def test_a_stub_without_a_removal_record_raises_the_alarm(self, cluster, sequences, good_copy):
        cluster.kill(1)
        shutil.rmtree(cluster.data(1))
        shutil.copytree(good_copy, cluster.data(1))
        cluster.stop_all()
        cluster.start_all()
        altered.forge(cluster, (1,), sequences[5], altered.hide(sequences[5]))
        expect_alarm(cluster, 1, "no removal record")


@pytest.mark.cluster(environment=altered.SCRUB_OFTEN)
class TestThreeNodes:
    def test_the_third_node_keeps_an_event_that_two_hide(self, cluster, sequences):
        altered.forge(cluster, (1, 2), sequences[123], altered.hide(sequences[123]))
        for node in (1, 2):
            expect_alarm(cluster, node, "")
        assert holds_text(cluster.data(3), "invoice-123"), "the last copy is gone"

    def test_nodes_that_all_have_the_same_edit_say_so_and_go_on(self, cluster, sequences):
        altered.forge(cluster, (1, 2, 3), sequences[7], altered.pay_more)
        for node in (1, 2, 3):
            expect_alarm(cluster, node, f"event {sequences[7]} was changed")
        assert altered.records(cluster, "nodes/repair") == []
