"""Erasures and monitors while a cluster moves from the release 0.7.0, whose defaults were others."""

from support.cluster import GATEWAY
from support.harness import BINARY, until
from support.mixed_cluster import NEW, NODES, OLD, Mixed
from support.releases import BY_VERSION

ERASE = ("erase", "--search", "ann", "--at-most", "9", "--reason", "request 12", "--json")


def test_old_servers_erase_no_part_of_a_word_and_doctor_names_old_monitors(scratch):
    with Mixed(scratch, BY_VERSION["0.7.0"]) as cluster:
        for name in ("ann", "joann"):
            assert cluster.post(name).status == 200
        for name, query in [("split", "host:fm1"), ("meant", "script:a*"), ("single", "script:Backup")]:
            cluster.call("POST", "/v1/monitors", {"name": name, "query": query})
        cluster.binaries["cli"] = BINARY
        assert "too old to match whole words" in cluster.run(*ERASE, code=1).stderr

        cluster.change(GATEWAY, NEW)
        cluster.until_ready()
        refused = cluster.ask("GET", "/v1/events?purpose=erasure&search.term=ann")
        assert (refused.status, refused.json["reason"]) == (503, "older-release")
        assert "The monitor split counts all its scripts as one job" in cluster.run("doctor", code=None).stdout
        assert cluster.status()["alerting"]["spanning_monitors"] == ["meant", "split"]
        assert cluster.release(cluster.leader()) == OLD
        cluster.run("monitor", "update", "split", "--per", "script")

        for node in NODES:
            cluster.change(node, NEW)
        until(lambda: cluster.run("upgrade", "finish", code=None).returncode == 0, 60, "the upgrade", 0.3)
        assert cluster.run(*ERASE).json["erased"] == 1
        assert cluster.status()["alerting"]["spanning_monitors"] == ["meant"]
        cluster.run("monitor", "update", "meant", "--per", "all")
        assert "spanning_monitors" not in cluster.status()["alerting"]
