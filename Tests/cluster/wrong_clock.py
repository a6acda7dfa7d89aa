#!/usr/bin/env python3
"""A leader whose clock a majority contradicts hands over, and dates no event in the future."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

from support import harness
from support.harness import Suite, until
from support.lines import LinedCluster
from support.wire import CREATE, ask, bearer, equal, event, holds, post

sys.path.insert(0, str(Path(harness.ROOT) / "cluster" / "drill"))
from faults import Faults, compile_shim

HOUR = 3600
HANDS_OVER = "hands over: its clock differs"
WARNS = "leads although its clock differs"


class ClockedCluster(LinedCluster):
    """Each node has a wall clock that the test sets."""

    def __init__(self) -> None:
        self.clocks: dict[int, Faults] = {}
        self.library = ""
        self.offsets_at_start: dict[int, int] = {}
        # No election on a busy machine: only a handover moves the leader.
        super().__init__(node_flags=("--election-timeout-ms", "2000"))

    def start(self, node: int, *more: str, environment: dict[str, str] | None = None) -> None:
        self.library = self.library or compile_shim(self.scratch.name)
        self.clocks[node] = Faults(f"{self.scratch.name}/clock-{node}")
        self.clocks[node].clock(self.offsets_at_start.get(node, 0))
        super().start(node, *more, environment=self.clocks[node].environment(self.library))

    def seconds_ahead(self, unique_id: str) -> float:
        """Posts an event, and compares its `recorded_at` with the real time."""

        def recorded_at() -> str | None:
            if post(self.port(), CREATE, event(unique_id, token=self.token)).status not in (200, 201):
                return None
            found = ask(self.port(), "GET", f"/v1/events/{unique_id}", headers=bearer(self.admin_token))
            return str(found.json["recorded_at"]) if found.status == 200 else None

        return datetime.fromisoformat(until(recorded_at, 60, "a post")).timestamp() - time.time()


def hands_over(cluster: ClockedCluster, seconds: int) -> int:
    """Sets the leader's clock wrong. Returns that node, once another one leads."""
    old: int = cluster.leader()
    cluster.clocks[old].clock(seconds)
    until(lambda: HANDS_OVER in cluster.log(old) and cluster.leader() != old, 60, "the handover")
    return old


def main() -> int:
    suite = Suite()
    with ClockedCluster() as cluster:
        with suite.check("a delayed line does not make a clock seem wrong"):
            distant, near = {1, 2, 3} - {cluster.leader()}
            cluster.delay(distant, (near, cluster.leader()), 3)
            for _ in range(12):
                time.sleep(0.5)
                ahead = [node.get("clock_ahead_ms") or 0 for node in cluster.view()["nodes"]]
                holds(max(map(abs, ahead)) < 2500, f"the clocks are ahead by {ahead} ms")
            cluster.heal()

        with suite.check("a leader whose clock is behind hands over, and a transfer to it is refused"):
            old = hands_over(cluster, -HOUR)
            refused = cluster.cli("transfer", str(old))
            equal(refused.returncode, 1, "the code of the transfer")
            holds("its clock differs" in refused.stderr, refused.stderr)
            cluster.clocks[old].clock(0)
            cluster.make_leader(old)

        with suite.check("a leader whose clock jumps ahead dates no event in the future, and hands over"):
            wrong = cluster.leader()
            cluster.clocks[wrong].clock(HOUR)
            ahead = cluster.seconds_ahead("after-the-jump")
            holds(ahead < 60, f"the event is {ahead} s in the future")
            until(lambda: cluster.leader() != wrong, 60, "the handover")

        with suite.check("the only node that the gateway reaches leads with its wrong clock, and warns"):
            cluster.cut("a", [node for node in (1, 2, 3) if node != wrong])
            until(lambda: WARNS in cluster.log(wrong), 60, "the warning")
            ahead = cluster.seconds_ahead("at-the-wrong-clock")
            holds(ahead < 60, f"the event is {ahead} s in the future")
            equal(cluster.leader(), wrong, "the leader")

        with suite.check("after a start of all nodes, a first leader with a wrong clock dates no event in the future"):
            for node in (1, 2, 3):
                cluster.kill(node)
            cluster.heal()
            cluster.offsets_at_start[wrong] = HOUR
            cluster.node_flags = ("--election-timeout-ms", "500")
            links = cluster.log("a").count(f"linked node={wrong}")
            cluster.start(wrong)
            until(lambda: cluster.log("a").count(f"linked node={wrong}") > links, 60, "the gateway's link")
            cluster.node_flags = ("--election-timeout-ms", "5000")
            voter, late = {1, 2, 3} - {wrong}
            cluster.cut(wrong, late)
            with ThreadPoolExecutor() as pool:
                posted = pool.submit(cluster.seconds_ahead, "after-the-start")
                cluster.start(late)
                cluster.start(voter)
                until(lambda: "event=leader" in cluster.log(wrong) or posted.done(), 60, "the election")
                cluster.heal()
                holds(posted.result() < 60, f"the event is {posted.result()} s in the future")
    return int(suite.finish())


if __name__ == "__main__":
    sys.exit(main())
