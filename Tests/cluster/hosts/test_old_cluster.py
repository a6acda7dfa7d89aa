"""A cluster meets the one that was restored from it, on loopback. test_returning_hosts.py has real hosts."""

import contextlib
import shutil

import pytest
from support import frames
from support.cluster import TIMEOUT, Cluster
from support.harness import until
from support.wire import Connection

RESTORED = 6


def findings(cluster):
    return {row["finding"]: row for row in cluster.status()["findings"]}


@contextlib.contextmanager
def restored_in_place(source, old, directory):
    """A new cluster from the third node's log, with a single node at that one's address."""
    new = Cluster(directory, 1)
    new.address = lambda _: old.address(3)
    new.admin_token_file, new.genesis = new.data() / "admin-token", new.data() / "genesis"
    new.offline("restore", source, "--data", new.data(), "--keep-tokens", "--members", f"1={old.address(3)}")
    new.admin_token, new.token = new.admin_token_file.read_text().strip(), old.token
    with contextlib.closing(new):
        new.start_all()
        yield new


@pytest.fixture
def old(start_cluster):
    old = start_cluster()
    assert old.post("before").status == 200
    old.until_equal()
    old.stop(3)
    yield old
    old.close()


def test_both_sides_say_so_and_go_on(old, tmp_path):
    with restored_in_place(old.data(3), old, tmp_path / "new") as new:
        replaced = until(lambda: findings(old).get("cluster-replaced"), TIMEOUT, "the old cluster knows")
        until(lambda: "nodes 1 and 2" in findings(new).get("old-cluster-runs", {}).get("problem", ""), TIMEOUT, "the new one knows")
        for finding in (replaced, findings(new)["old-cluster-runs"]):
            assert finding["severity"] == "critical"
            assert "daybook recover" in finding["meaning"]
        assert "node-silent" not in findings(old)
        for cluster in (old, new):
            assert cluster.post("meanwhile").status == 200
            assert "restored" in cluster.run("doctor", code=1).stdout
            assert "127.0.0.1" not in cluster.ask("GET", "/v1/cluster", token=cluster.token).body.decode()
        assert new.post("only-in-the-new-one").status == 200
    # The restore was a mistake.
    assert "cluster-replaced" in findings(old)
    old.run("recover", new.data(), "--data", old.data(1))
    assert "only-in-the-new-one" in [row["unique_id"] for row in old.replay()]
    old.restart(3)
    until(lambda: "cluster-replaced" not in findings(old), TIMEOUT, "the finding ends")


def test_a_second_restore_still_knows_the_first_cluster(old, tmp_path):
    with restored_in_place(old.data(3), old, tmp_path / "first") as first:
        assert first.post("between").status == 200
    old.restart("a")
    with restored_in_place(first.data(), old, tmp_path / "second") as second:
        until(lambda: "old-cluster-runs" in findings(second), TIMEOUT, "the new cluster knows")
        until(lambda: "cluster-replaced" in findings(old), TIMEOUT, "the old cluster knows")


def test_only_who_has_the_parents_id_hears_of_the_restore(old, tmp_path):
    parent = frames.cluster_id(old)
    old.close()
    shutil.copytree(old.data(3), tmp_path / "source")
    with restored_in_place(tmp_path / "source", old, tmp_path / "new") as new:

        def refusal(cluster_id, **options):
            with Connection(old.port + 3) as connection:
                connection.send(frames.hello(cluster_id, **options))
                kind, payload = frames.read(connection)
            own = frames.cluster_id(new)
            assert kind == frames.REFUSAL and own not in payload and own.hex().encode() not in payload
            return payload

        stranger = refusal(bytes(range(16)))
        assert b"different clusters" in stranger and stranger[-1] == 0
        assert "old-cluster-runs" not in findings(new)
        # Release 0.6.0 gets the refusal that it knows, and is reported all the same.
        assert refusal(parent, versions=(3, 9))[-1] == 0
        until(lambda: "old-cluster-runs" in findings(new), TIMEOUT, "the new cluster knows")
        assert refusal(parent)[-1] == RESTORED
