"""What disks do to nodes: power cuts of all at once, a torn end, two processes.

Loss of unsynced writes is the simulator's subject; here real files are written by real processes.
"""

import os
import signal

import pytest
from support.files import segments
from support.harness import until
from support.load import Load, account_for
from support.outages import follower, send_signal, until_said


@pytest.fixture(scope="class")
def acknowledged():
    return []


class TestPowerCuts:
    @pytest.mark.parametrize("turn", [1, 2, 3, 4, 5])
    def test_nothing_is_lost_when_all_nodes_are_killed_under_load(self, cluster, rng, acknowledged, turn):
        with Load(cluster.port, cluster.token, f"cut-{turn}") as load:
            load.until_more(rng.randint(50, 600))
            send_signal(cluster, signal.SIGKILL, 1, 2, 3)
            load.stopping.set()
            until(lambda: not cluster.running_nodes(), 60, "the nodes are gone")
            cluster.start_all()
        assert load.errors == []
        acknowledged += load.acknowledged
        cluster.until_ready()
        account_for(acknowledged, cluster.replay("resource=all"))
        print(f"{len(acknowledged)} events acknowledged over {turn} power cuts")

    def test_a_torn_write_at_the_end_of_the_log_is_cut_and_logged(self, cluster):
        """The first sector of an entry behind the last one, as a power cut leaves it."""
        node = follower(cluster)
        cluster.kill(node)
        path = segments(cluster.data(node))[-1]
        with open(path, "r+b") as file:
            end = -(-len(file.read().rstrip(b"\0")) // 8) * 8
            head = b"\x01\x02\0\0" + (2056).to_bytes(4, "little") + bytes(40) + (2000).to_bytes(4, "little")
            file.seek(end)
            file.write((head + b"torn" * 128)[: 512 - end % 512])
        cluster.restart(node)
        cluster.until_equal()
        until_said(cluster, node, "cut a torn write")
        until_said(cluster, node, os.path.basename(path))


class TestDataDirectories:
    """A data directory is one process's own, and a foreign or empty one nobody's."""

    def test_a_second_process_on_a_data_directory_is_refused(self, cluster):
        done = cluster.offline("node", "--data", cluster.data(1), "--listen", cluster.address(7), code=None)
        assert done.returncode > 0
        assert "in use" in done.output
        assert cluster.post("on").status == 200

    def test_a_directory_without_a_node_is_refused(self, cluster, scratch):
        empty = scratch / "empty"
        empty.mkdir()
        done = cluster.offline("node", "--data", empty, "--listen", "127.0.0.1:0", code=None)
        assert done.returncode > 0
        assert "init node" in done.output
        assert os.listdir(empty) in ([], ["lock"])

    def test_no_node_is_made_in_the_directory_of_another(self, cluster):
        words = ("init", "node", "--genesis", cluster.genesis, "--node", "2", "--data", cluster.data(3))
        assert cluster.offline(*words, code=None).returncode > 0
