"""Gateways find members that were added or moved, and say what to do when they find none."""

import re
import sys

from support.harness import Suite, until
from support.lines import NODES, LinedCluster
from support.wire import holds


def takes_posts(cluster, gateway):
    cluster.until_ready(gateway)
    until(lambda: cluster.post(f"at-{gateway}", gateway) == 200, 60, f"gateway {gateway} takes a post")


def change_members(cluster, *arguments):
    """Repeats the command: on a busy machine its outcome may be unknown."""

    def done():
        result = cluster.cli("member", *arguments)
        return result.returncode == 0 or re.search("already-member|unknown-member", result.stderr)

    until(done, 60, f"member {' '.join(arguments)}")


def replace(cluster, old, new):
    change_members(cluster, "add", str(new), "--address", cluster.address(new))
    cluster.make(new, "--join")
    cluster.start(new)
    cluster.promote(new)
    cluster.make_leader(new)
    change_members(cluster, "remove", str(old))


def linked(cluster, gateway):
    return {node["id"] for node in cluster.view(gateway)["nodes"] if node["reachable"]}


def check_all(suite, cluster):
    with suite.check("a gateway that was cut off while a node was replaced finds the new leader"):
        cluster.isolate("b")
        until(lambda: not linked(cluster, "b"), 60, "gateway b has lost its links")
        replace(cluster, 3, 4)
        cluster.heal()
        takes_posts(cluster, "b")

    with suite.check("a restarted gateway finds it too, and drops the removed node that still runs"):
        cluster.make_leader(4)
        cluster.kill("b")
        cluster.start_gateway(name="b")
        takes_posts(cluster, "b")
        until(lambda: linked(cluster, "b") == {1, 2, 4}, 60, "gateway b is linked to the members alone")

    with suite.check("a single follower tells a restarted gateway where a founder has moved"):
        cluster.kill(2)
        change_members(cluster, "move", "2", "--address", cluster.address(7))
        cluster.start(2, "--listen", cluster.listen(7))
        cluster.make_leader(2)
        applied = max(node["applied"] for node in cluster.view()["nodes"])
        until(
            lambda: all(node["applied"] >= applied for node in cluster.view()["nodes"]),
            60,
            "all nodes know the new address",
        )
        cluster.kill("b")
        # Without a leader, no handover can hide that the gateway misses node 2.
        cluster.cut(NODES, NODES)
        until(lambda: not cluster.view()["serves"], 60, "no node leads")
        cluster.start_gateway(name="b")
        until(lambda: "event=linked node=2" in cluster.log("b"), 60, "gateway b reaches node 2")
        cluster.heal()
        takes_posts(cluster, "b")

    with suite.check("a gateway without a founder names --nodes, and any one member is enough for it"):
        cluster.heal()
        cluster.kill("b")
        cluster.kill(3)
        cluster.cut("b", 1)
        cluster.start_gateway(name="b")
        until(lambda: "--nodes ID=HOST:PORT" in cluster.log("b"), 60, "the gateway's log names --nodes")
        done = cluster.cli("transfer", "4", to="b")
        holds("--nodes ID=HOST:PORT" in done.stderr, f"the command's error: {done.stderr}")
        cluster.kill("b")
        cluster.heal()
        cluster.make_leader(2)
        cluster.start_gateway("--nodes", f"4={cluster.address(4)}", name="b")
        takes_posts(cluster, "b")


def main():
    suite = Suite()
    with LinedCluster(gateways="ab") as cluster:
        check_all(suite, cluster)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
