"""Servers of release 0.6.0 meet this release, with which they share no protocol.

Each is refused, nothing is lost, and the new side names the remedy, which works.
"""

import pytest
from support import releases
from support.cluster import GATEWAY, TIMEOUT
from support.harness import BINARY, until
from support.mixed_cluster import assert_understood

pytestmark = pytest.mark.long_only

REMEDY = "stop all servers"
NEW_GATEWAY = "b"


@pytest.fixture(scope="class")
def old(start_cluster):
    """Three nodes and a gateway of 0.6.0 with one event, and the commands of this release."""
    program = releases.program(releases.BY_VERSION["0.6.0"])
    cluster = start_cluster(binary=program)
    assert cluster.post("before").status == 200
    cluster.until_equal()
    cluster.binaries["cli"] = BINARY
    return cluster


def upgrade(cluster, member):
    cluster.stop(member)
    cluster.binaries[member] = BINARY
    cluster.start(member)


def until_logged(cluster, member, *texts):
    def is_logged():
        cluster.assert_running(member)
        return any(
            all(text in line for text in texts) for line in cluster.running[member].said().splitlines()
        )

    until(is_logged, TIMEOUT, f"member {member} logs {texts}")


def until_printed(cluster, *words):
    def output():
        text = " ".join(cluster.run(*words, to=NEW_GATEWAY, code=None).output.split())
        return REMEDY in text and text

    return until(output, TIMEOUT, f"{words} names the remedy", 0.2)


class TestOlderServer:
    def test_can_stop_rules_out_a_rolling_upgrade(self, old):
        done = old.run("doctor", "--can-stop", "3", code=1)
        assert "Do not stop node 3" in done.stdout
        assert REMEDY in done.stdout

    def test_a_new_gateway_names_the_remedy(self, old):
        upgrade(old, NEW_GATEWAY)
        until_logged(old, NEW_GATEWAY, "node refuses", REMEDY)
        for words in (("status",), ("doctor",), ("doctor", "--can-stop", "3")):
            until_printed(old, *words)
        assert old.post("refused", to=NEW_GATEWAY).status == 503

    def test_a_new_node_names_the_remedy_in_both_directions(self, old):
        upgrade(old, 3)
        until_logged(old, 3, "peer refuses", REMEDY)
        until_logged(old, 3, "refused a connection", "node 1 speaks protocol version 9", REMEDY)
        until_logged(old, 3, "refused a connection", "the gateway speaks protocol version 9", REMEDY)

    def test_the_old_majority_goes_on(self, old):
        until(lambda: old.post("old-majority").status == 200, TIMEOUT, "the old nodes take an event")

    def test_a_new_majority_names_the_old_node(self, old):
        upgrade(old, 2)
        until(lambda: old.post("new-majority", to=NEW_GATEWAY).status == 200, TIMEOUT, "an event is taken")
        for words in (("status",), ("doctor",), ("doctor", "--can-stop", "3"), ("upgrade", "status")):
            assert "too old for a rolling upgrade" in until_printed(old, *words)
        assert old.view(NEW_GATEWAY)[1]["protocol"] == 9

    def test_the_remedy_leaves_all_events_on_all_nodes(self, old):
        for process in old.running.values():
            assert_understood(process)
        old.stop_all()
        old.binaries.update({1: BINARY, GATEWAY: BINARY})
        old.start_all()
        old.until_equal()
        assert {row["unique_id"] for row in old.replay()} == {"before", "old-majority", "new-majority"}
        assert REMEDY not in old.run("doctor", code=None).output
